// Builds the tables of the README, the design document and docs/edge.md from the recorded figures, so that they follow each measurement.

import { recordedTable } from "../test/chaos/on-time/record.ts";
import { PAYLOAD_BYTES } from "./aged/plan.ts";
import { estimateNeeds, sizeText } from "./capacity.ts";
import { shown } from "./figure.ts";
import { APPLICATION, COMPARISON, FLEET, readRecord, RECORDS } from "./record.ts";
import { COLUMNS, recorded } from "./summary.ts";

type Table = [head: readonly string[], rows: readonly (readonly string[])[]];

const MIB = 2 ** 20;
const RETENTION_DAYS = 30;
const THREE_NODES = "pawl, three nodes";
const FLEET_WAIT = "Fleet at 1,157 jobs/s, from enqueue to the handler";
const IDLE_WAIT = "A idle, from enqueue to the handler, p50";
const MEMORY = "5 1,000,000 future jobs, memory of one replica";
/** Assumptions, which docs/design.md states. */
const POSTGRES = { rowBytes: 250, indexBytes: 150, logMib: 1_024 };

export function headlineTable(): Table {
  const row = (name: string, record: string, figure: string, best: typeof Math.max): string[] => {
    const values = COLUMNS.slice(0, 3).map((side) => recorded(record, figure, side));
    return [name, ...values.map((value) => (value === best(...values) ? `**${shown(value)}**` : shown(value)))];
  };
  const rows = [
    row("Jobs of 1 KB, handled a second", RECORDS, "Records of 1 KB, handled", Math.max),
    row("Jobs of 30 KB, handled a second", RECORDS, "Records of 30 KB, handled", Math.max),
    row("Submitted a second, in bulk", COMPARISON, "1 bulk submit", Math.max),
    row("Submitted a second, one after another", APPLICATION, "B one caller, enqueued", Math.max),
    row("Median wait when idle, ms", APPLICATION, IDLE_WAIT, Math.min),
    row("Median wait on 100 busy workers, ms", FLEET, `${FLEET_WAIT}, p50`, Math.min),
    row("Memory for a million future jobs, MiB per copy", COMPARISON, MEMORY, Math.min),
  ];
  return [["Workload", "One node", "Three nodes", "BullMQ"], rows];
}

function verdict(...checks: readonly boolean[]): string {
  return checks.every(Boolean) ? "met" : checks.some(Boolean) ? "**partly met**" : "**missed**";
}

function volumeRows(): string[][] {
  const [alone = 0, day = 0] = ["day-1", "day-3"].map((record) => recorded(record, "completed in the second half"));
  const calculated = recorded("day-3", "calculated: what that thread allows");
  const sizes = readRecord("aged-growth")?.figures.map(({ of = "" }) => /^([\d,]+) jobs$/.exec(of)?.[1] ?? "0") ?? [];
  const kept = Math.max(...sizes.map((size) => Number(size.replaceAll(",", ""))));
  const fleet = recorded("hundred", "completed in the second half");
  const fleetMinutes = readRecord("hundred")?.options.minutes ?? 3;
  const schedules = recorded("scale-3", "schedules");
  const memoryMib = recorded("scale-3", "own memory of a node", "while firing");
  const runs = recorded("sustained", "completed");
  return [
    [
      "100 million jobs a day of 1 KB, each retried twice: 1,157 a second",
      `${shown(alone)} a second on one node, and ${shown(day)} on three. Calculated for three machines: up to ${shown(calculated)}`,
      // Arrivals are random, so their number varies a little.
      verdict(alone >= 0.99 * 1_157, day >= 0.99 * 1_157),
    ],
    ["Kept for 30 days: three billion finished jobs", `${shown(kept)} small ones, on one node`, verdict(kept >= 3e9)],
    ["100 workers at that rate", `${shown(fleet)} such jobs a second, for ${fleetMinutes} minutes`, verdict(fleet >= 1_157)],
    ["10 million schedules", `${shown(schedules)}, in ${shown(memoryMib)} MiB on each member`, verdict(schedules >= 1e7)],
    ["50,000 recurring runs a second", `${shown(runs)} no-ops a second, for ten minutes`, verdict(runs >= 50_000)],
  ];
}

/** The most seconds in a column of the table of faults. */
function worstSeconds(column: string): number {
  const { head, rows } = recordedTable();
  const cells = rows.map((row) => row[head.indexOf(column)]?.split(",")[0] ?? "");
  return Math.max(...(cells.join(" ").match(/[\d.]+/g) ?? []).map(Number));
}

function timeRows(): string[][] {
  const idleMs = recorded(APPLICATION, IDLE_WAIT, THREE_NODES);
  const [busyRate, busyMs] = [shown(recorded("submit-3", "sent")), recorded("submit-3", "p50")];
  const lateMs = recorded("sustained", "lateness p95");
  const burstS = recorded("burst", "time to complete all");
  const [laterS, anyS] = [worstSeconds("Latest start of later jobs"), worstSeconds("Latest start")];
  return [
    [
      "A job is scheduled within 10 ms",
      `when idle, it starts after a median of ${shown(idleMs)} ms. At ${busyRate} jobs a second, confirming it takes ${shown(busyMs)} ms`,
      verdict(idleMs <= 10, busyMs <= 10),
    ],
    [
      "A run starts within a second of its time",
      `${shown(lateMs)} ms at p95 for those recurring runs, but a million that are due at once take ${shown(burstS)} s`,
      verdict(lateMs <= 1_000, burstS <= 1),
    ],
    [
      "It starts within ten seconds during a fault",
      `at most ${laterS} s, after 0.5 to 3 s for noticing the fault. A run that had already gone to that node took up to ${anyS} s`,
      verdict(laterS <= 10, anyS <= 10),
    ],
    ["99.99 % availability", `no enqueue took more than ${worstSeconds("Longest `enqueue`")} s during those faults`, "**not measured**"],
  ];
}

export function requirementTable(): Table {
  return [
    ["Requirement", "Measured", "Result"],
    [...volumeRows(), ...timeRows()],
  ];
}

function costRows(name: string, perDay: number): string[][] {
  const workload = { jobs: perDay / 100, runsPerDay: 0, oneShotsPerDay: perDay, peak: 0 };
  const { clusters, memoryMib, diskMib } = estimateNeeds({ ...workload, payloadBytes: PAYLOAD_BYTES, retentionDays: RETENTION_DAYS });
  const { rowBytes, indexBytes, logMib } = POSTGRES;
  const otherMemoryMib = recorded(COMPARISON, MEMORY, "pg-boss");
  const otherDiskMib = logMib + (RETENTION_DAYS * perDay * (PAYLOAD_BYTES + rowBytes + indexBytes)) / MIB;
  return [
    [name, "Pawl", String(3 * clusters), sizeText(memoryMib), sizeText(diskMib)],
    ["", "PostgreSQL", "3", sizeText(otherMemoryMib), sizeText(otherDiskMib)],
  ];
}

export function costTable(): Table {
  const rows = [...costRows("10,000", 1e4), ...costRows("1 million", 1e6), ...costRows("100 million, beyond what was measured", 1e8)];
  return [["Jobs a day", "System", "Machines", "Memory of each", "Disk of each"], rows];
}

export function oneLeaderTable(): Table {
  const rows = [
    ["Recurring no-ops, run by the members", shown(recorded("sustained", "completed"))],
    [
      "Small one-off jobs of half a second, on 100 workers of five slots",
      shown(recorded("scaling", "completed", "3 members, 100 workers")),
    ],
    ["One-off jobs of 1 KB that each fail twice, on four workers", shown(recorded("day-3", "completed in the second half"))],
  ];
  return [["Work", "Completed a second"], rows];
}

export function smallMachineTable(): Table {
  const sizes = (...figures: readonly string[]): string[] => figures.map((figure) => `${shown(recorded("edge", figure))} MiB`);
  const loaded = `${shown(recorded("edge", "schedules"))} schedules`;
  const rows = [
    ["Empty and idle", ...sizes("own memory while empty and idle", "data directory while empty")],
    [loaded, ...sizes("own memory while they fire, highest", "data directory with the schedules")],
  ];
  return [["Node", "Memory", "Data"], rows];
}
