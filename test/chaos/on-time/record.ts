// The record of a whole run, in bench/records/, and the table that bench/measured/faults.md shows of it.

import { readFileSync } from "node:fs";
import { fileOf, type BenchRecord } from "../../../bench/record.ts";
import { lastingFault } from "./faults.ts";
import { HTTP_JOBS, missedAims, type Figures, type Outcome } from "./figures.ts";

export const RECORD = "on-time";

type OnTimeRecord = Omit<BenchRecord, "figures"> & { readonly figures: readonly Outcome[] };

const head = ["Fault", "Longest `enqueue`", "Latest start", "Latest start of later jobs", "Repeated", "Never ran", "Health check"];

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

/** Each cell has the worst of the libraries' figures, and then that of the HTTP jobs. */
export function rowOf(outcome: Outcome): string[] {
  const fault = lastingFault(outcome.fault);
  const { [HTTP_JOBS]: http, ...libraries } = outcome.applications;
  const worst = (figure: keyof Figures): number => Math.max(...Object.values(libraries).map((each) => each[figure]));
  const both = (figure: keyof Figures, show: (value: number) => string = String): string =>
    [worst(figure), ...(http ? [http[figure]] : [])].map(show).join(" / ");
  const isUnfinished = Object.values(outcome.applications).some((each) => each.stillWaiting > 0);
  const health = Object.entries(outcome.healthMs).map(([code, afterMs]) => `\`${code}\` after ${seconds(afterMs)}`);
  return [
    missedAims(outcome, fault).length === 0 ? fault.title : `${fault.title} (**misses an aim**)`,
    seconds(worst("longestCallMs")) + (worst("failedCalls") === 0 ? "" : `, and ${worst("failedCalls")} failed`),
    both("latestStartMs", seconds) + (isUnfinished ? ", and some still waited" : ""),
    fault.backlog ? "" : `${both("latestLaterStartMs", seconds)}, from ${seconds(outcome.windowMs)} on`,
    both("repeated"),
    both("neverRan"),
    health.join(", ") || "nothing",
  ];
}

export function recordedTable(): { readonly head: string[]; readonly rows: string[][]; readonly caption: string } {
  const { figures, date, commit, machine, loadBefore, loadAfter } = JSON.parse(readFileSync(fileOf(RECORD), "utf8")) as OnTimeRecord;
  const network = figures[0]?.network === "namespaces" ? "in network namespaces, with TLS" : "on loopback, without TLS";
  const where = `${machine.processor}, ${machine.cores} cores, load ${loadBefore} → ${loadAfter}`;
  const caption = `*One trial of each fault by \`npm run on-time\`, ${network}: ${date.slice(0, 10)}, commit ${commit}, ${where}.*`;
  return { head, rows: figures.map(rowOf), caption };
}
