// Owns: whose a container is, as its labels say, and removing those that nobody watches any more (H6h).
// - Only what is surely left behind is removed: what has the id of this data directory, which one process has at a time, before that
//   process starts anything; and what a process made that was seen from here and has ended. Others share the engine.

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, readlinkSync, statSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import type { System } from "../../system.ts";
import type { RunContext, RunLogFields } from "../executor.ts";
import { processTable } from "../shell/processes.ts";
import type { Engine } from "./engine.ts";

export type Labels = Readonly<Record<string, string>>;
/** `id`: of the data directory. `maker`: the boot of the machine, what processes this one sees, its number and its start. */
export type Owner = { readonly id: string; readonly maker: string };

const OWNER = "pawl.owner";
const MAKER = "pawl.process";
const JOB = "pawl.job";
const EXECUTION = "pawl.execution";

let bootSession: string | undefined;

export function randomId(system: System): string {
  return Math.floor(system.random() * 2 ** 48)
    .toString(16)
    .padStart(12, "0");
}

/** The id of a data directory is drawn once and stays in it. */
export function ownerIn(dataDir: string, system: System): Owner {
  const file = join(dataDir, "containers");
  // A full disk may have left the file empty.
  const isDrawn = existsSync(file) && statSync(file).size > 0;
  if (!isDrawn) writeFileSync(file, randomId(system) + randomId(system), { mode: 0o600, flush: true });
  return { id: readFileSync(file, "utf8").trim(), maker: makerOf(process.pid) ?? "" };
}

export function labelsOf({ id, maker }: Owner, { jobId, executionId }: Pick<RunContext, "jobId" | "executionId">): Labels {
  return { [OWNER]: id, [MAKER]: maker, [JOB]: jobId, [EXECUTION]: executionId };
}

/** Empty if the process has ended, and undefined if the system can't tell. */
export function makerOf(pid: number): string | undefined {
  try {
    return process.platform === "linux" ? makerFromProc(pid) : makerFromPs(pid);
  } catch {
    return undefined;
  }
}

function makerFromProc(pid: number): string {
  const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  const found = processTable().read(pid);
  return found?.hasEnded === false ? [boot, readlinkSync("/proc/self/ns/pid"), pid, found.startedAt].join(" ") : "";
}

function makerFromPs(pid: number): string | undefined {
  // Every process must read the same start time, whatever its own time zone and language.
  const options = { encoding: "utf8", env: { PATH: "/bin:/usr/bin:/sbin:/usr/sbin", TZ: "UTC0" } } as const;
  const { status, stdout, stderr } = spawnSync("ps", ["-o", "stat=", "-o", "lstart=", "-p", String(pid)], options);
  if (status === null || stderr !== "") return undefined;
  const [state = "", ...startedAt] = stdout.trim().split(/\s+/);
  if (state === "" || state.startsWith("Z")) return "";
  // A Mac's host name changes with its network, so it is only the fallback.
  bootSession ??= spawnSync("sysctl", ["-n", "kern.bootsessionuuid"], options).stdout?.trim() || hostname();
  return [bootSession, process.platform, pid, ...startedAt].join(" ");
}

/** Undefined when the process that made a container can't be seen from here. */
function isMakerAlive(labels: Labels, own: Owner): boolean | undefined {
  const maker = labels[MAKER] ?? "";
  const [boot = "", space = "", pid] = maker.split(" ");
  if (boot === "" || !own.maker.startsWith(`${boot} ${space} `)) return undefined;
  const current = makerOf(Number(pid));
  return current === undefined ? undefined : current === maker;
}

function isLeft(labels: Labels, own: Owner, mayBeCopy: boolean): boolean {
  const isAlive = isMakerAlive(labels, own);
  if (labels[OWNER] !== own.id) return isAlive === false;
  return !(mayBeCopy && isAlive === true && labels[MAKER] !== own.maker);
}

type Listed = { readonly Id: string; readonly Labels: Labels | null };

/**
 * To be called before `own` starts anything. Returns the executions whose containers were removed. `mayBeCopy`: the directory may be a
 * copy of one that a running node uses, with the same id.
 */
export async function removeLeft(engine: Engine, own: Owner, mayBeCopy = false): Promise<RunLogFields[]> {
  const filters = JSON.stringify({ label: [OWNER] });
  const all = (await engine.ask("/containers/json", { query: { all: "true", filters } })) as readonly Listed[];
  const left = all.filter(({ Labels: labels }) => isLeft(labels ?? {}, own, mayBeCopy));
  for (const { Id: id } of left) await removeContainer(engine, id);
  return left.map(({ Labels: labels }) => ({ jobId: labels?.[JOB], executionId: labels?.[EXECUTION] ?? "" }));
}

/** For a container that the engine may or may not have made for `own`. */
export async function removeIfOwn(engine: Engine, name: string, own: Owner): Promise<void> {
  try {
    const { Config: config } = (await engine.ask(`/containers/${name}/json`)) as { readonly Config?: Pick<Listed, "Labels"> };
    if (config?.Labels?.[OWNER] === own.id && config.Labels[MAKER] === own.maker) await removeContainer(engine, name);
  } catch (error) {
    if ((error as { readonly status?: number }).status !== 404) throw error;
  }
}

/** Ends it if it runs. One that has gone, or is going, is no failure. */
export async function removeContainer(engine: Engine, name: string): Promise<void> {
  try {
    await engine.ask(`/containers/${name}`, { method: "DELETE", query: { force: "true", v: "true" } });
  } catch (error) {
    if (![404, 409].includes((error as { readonly status?: number }).status ?? 0)) throw error;
  }
}
