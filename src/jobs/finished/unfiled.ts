// Lists what may yet leave the state for the files (H52): finished jobs whose rows hold their definitions, and runs that were still
// needed when the leader passed them. A summary stays listed while its group may need a new one.

import { utf8Bytes, utf8Text } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { filingLimits } from "../../limits/filing.ts";
import type { FilingProgress } from "../erasures/commands.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { settingNames } from "../tables/settings.ts";

export type WaitingRuns = { readonly atMs: number; readonly sequences: readonly number[] };

const START: FilingProgress = { sequence: 0, oldSequence: 0, oldAfter: "", gaps: 0, crossedGaps: 0 };
const NO_BYTES = new Uint8Array(0);

export function filingProgress({ settings }: State): FilingProgress {
  const text = settings.get(settingNames.filing);
  return text === "" ? START : (JSON.parse(text) as FilingProgress);
}

export function noteFiling(state: State, progress: Partial<FilingProgress>): void {
  state.settings.put(settingNames.filing, JSON.stringify({ ...filingProgress(state), ...progress }));
}

export function listJob(state: State, jobId: string): void {
  if (supports(state, "filing")) state.cold.put(coldKeys.unfiledJob(jobId), NO_BYTES);
}

export function unlistJob(state: State, jobId: string): void {
  const key = coldKeys.unfiledJob(jobId);
  if (supports(state, "filing") && state.cold.get(key) !== undefined) state.cold.del(key);
}

/** When to look again at something that has been needed since `sinceMs`. */
export function recheckTime({ clockMs }: State, sinceMs: number): number {
  const { recheckMinMs, recheckMaxMs } = erasureLimits;
  return Math.ceil(clockMs + Math.min(recheckMaxMs, Math.max(recheckMinMs, (clockMs - sinceMs) / limits.keepSteps)));
}

export function listWaitingRuns(state: State, runs: WaitingRuns): void {
  if (runs.sequences.length === 0) return;
  const key = coldKeys.unfiledRun(recheckTime(state, runs.atMs), `${runs.sequences[0]}`);
  const stored = state.cold.get(key);
  const sequences = [...new Set([...runs.sequences, ...(stored ? decodeWaitingRuns(stored).sequences : [])])];
  state.cold.put(key, utf8Bytes(JSON.stringify({ ...runs, sequences })));
}

export function decodeWaitingRuns(value: Uint8Array): WaitingRuns {
  return JSON.parse(utf8Text(value)) as WaitingRuns;
}

type Lifetime = readonly [fromMs: number, toMs: number];

function lapsesOf({ cold }: State, jobId: string): readonly Lifetime[] {
  const stored = cold.get(coldKeys.lapsed(jobId));
  return stored === undefined ? [] : (JSON.parse(utf8Text(stored)) as { lapses: Lifetime[] }).lapses;
}

/** Notes that a job's `keep` has ended, while some of its runs are left to the leader's search. Another job may have its id by then. */
export function noteLapse(state: State, jobId: string, lifetime: Lifetime): void {
  const lapses = [...lapsesOf(state, jobId).filter(([, toMs]) => toMs !== lifetime[1]), lifetime].slice(-filingLimits.lapsesMax);
  const atMs = Math.max(...lapses.map(([, toMs]) => toMs));
  state.cold.put(coldKeys.lapsed(jobId), utf8Bytes(JSON.stringify({ atMs, lapses })));
  noteFiling(state, { lapsedAtMs: Math.max(atMs, filingProgress(state).lapsedAtMs ?? 0) });
}

export function hasLapsed(state: State, jobId: string, atMs: number): boolean {
  return atMs <= (filingProgress(state).lapsedAtMs ?? 0) && lapsesOf(state, jobId).some(([fromMs, toMs]) => fromMs <= atMs && atMs <= toMs);
}
