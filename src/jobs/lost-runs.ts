// A backup has the details of past runs, but not the records that say whose they are. After a restore nobody can read those details, and
// an erasure can't tell which of them belong to its jobs, so it takes them all (H35h). The same goes for history that was given up.
// The exception is a finished job's last result, which names its job and can still be read.

import { rangeAt, union, type Ranges } from "../base/ranges.ts";
import { supports } from "../base/state-versions.ts";
import { limits } from "../limits.ts";
import { decodeAbout, encodeAbout, withoutValues } from "./about.ts";
import { branchOf } from "./lineage.ts";
import type { State } from "./state.ts";
import { coldKeys } from "./tables/cold.ts";
import { storedEnded } from "./tables/endedrows.ts";
import { settingNames } from "./tables/settings.ts";

/** Spares erasures a look at the runs that come after this restore. */
export function noteLostRuns(state: State): void {
  if (supports(state, "erasures")) state.settings.put(settingNames.lostRuns, String(state.lastSequence));
}

export function givenUpRecords({ settings }: State): Ranges {
  return JSON.parse(settings.get(settingNames.lostRecords) || "[]") as Ranges;
}

/** Of a record that the history doesn't return: whether it was lost, rather than expired. Its job may then have earlier ones. */
export function isLostRecord(state: State, ordinal: number): boolean {
  return ordinal !== 0 && [state.historySink.holes?.all ?? [], givenUpRecords(state)].some((lost) => rangeAt(lost, ordinal) !== undefined);
}

/** Each member takes them out of its holes. If there are too many ranges, the state forgets the oldest of those it had. */
export function giveUpRecords(state: State, records: Ranges): void {
  state.settings.put(settingNames.lostRecords, JSON.stringify(union(givenUpRecords(state).slice(-limits.lostRangesMax), records)));
  noteLostRuns(state);
}

/** The last run whose record may have been given up, or 0. */
export function lastGivenUpSequence({ settings }: State): number {
  return settings.get(settingNames.lostRecords) === "" ? 0 : Number(settings.get(settingNames.lostRuns));
}

/** The run whose details this row holds, if a restore may have taken its record. Only the history can tell whether it did. */
export function possiblyLostRun(state: State, key: string, value: Uint8Array): number | undefined {
  if ((branchOf(state) === 0 && lastGivenUpSequence(state) === 0) || !key.startsWith(coldKeys.abouts)) return undefined;
  if (key > coldKeys.about(Number(state.settings.get(settingNames.lostRuns) || state.lastSequence))) return undefined;
  const sequence = Number.parseInt(key.slice(coldKeys.abouts.length), 16);
  return state.live.find(sequence) === 0 && withoutDetails(value) !== undefined && !isLastResult(state, sequence, value)
    ? sequence
    : undefined;
}

function isLastResult(state: State, sequence: number, value: Uint8Array): boolean {
  const { lastOf } = decodeAbout(value);
  const ended = lastOf === undefined ? undefined : storedEnded(state, lastOf);
  return ended !== undefined && ended.removal !== "erased" && (ended.outline?.detailsOf ?? ended.lastRun) === sequence;
}

/** Of a run that the history doesn't find: whether its record may have been lost, rather than expired. */
export function mayHaveLostRecord(state: State, sequence: number): boolean {
  const lastLost = Number(state.settings.get(settingNames.lostRuns) || (branchOf(state) === 0 ? 0 : state.lastSequence));
  return sequence <= lastLost || (state.historySink.holes?.all.length ?? 0) > 0;
}

export function scrubLostRun({ cold }: State, sequence: number): void {
  const stored = cold.get(coldKeys.about(sequence));
  const scrubbed = stored && withoutDetails(stored);
  if (scrubbed !== undefined) cold.put(coldKeys.about(sequence), scrubbed);
}

/** Keeps what a redrive needs. Returns undefined if there is nothing to take. */
function withoutDetails(value: Uint8Array): Uint8Array | undefined {
  const { aside, ...about } = decodeAbout(value);
  const rest = withoutValues(about) ?? (aside && about);
  return rest && encodeAbout(rest);
}
