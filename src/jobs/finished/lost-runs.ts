// A backup has the details of past runs, but not the records that say whose they are. After a restore nobody can read those details, and
// an erasure can't tell which of them belong to its jobs, so it takes them all (H35h). The same goes for history that was given up.
// The exception is a finished job's last result, which names its job and can still be read.

import { rangeAt, union, type Ranges } from "../../base/ranges.ts";
import { supports } from "../../base/state-versions.ts";
import { timeOfTokenFloor } from "../../base/token.ts";
import { limits } from "../../limits.ts";
import { decodeAbout, encodeAbout, ownPlaces, withoutValues, type About } from "../about.ts";
import { branchOf, predecessorsOf } from "../lineage.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { storedEnded } from "../tables/endedrows.ts";
import { settingNames } from "../tables/settings.ts";

/** Spares erasures a look at the runs that come after this restore. */
export function noteLostRuns(state: State): void {
  if (supports(state, "erasures")) state.settings.put(settingNames.lostRuns, String(state.lastSequence));
}

/** No record that a restore left behind ended after this time. It is 0 without a restore. */
export function restoredByMs(state: State): number {
  const { settings } = state;
  const restoredMs = predecessorsOf(state).findLast(({ reason }) => reason === "restore")?.untilMs;
  if (restoredMs !== undefined || branchOf(state) === 0 || settings.get(settingNames.lostRuns) === "") return restoredMs ?? 0;
  return timeOfTokenFloor(Number(settings.get(settingNames.inheritedTokens)));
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
  const about = decodeAbout(value);
  return state.live.find(sequence) === 0 && withoutDetails(state, about) !== undefined && !isLastResult(state, sequence, about)
    ? sequence
    : undefined;
}

export function isLastResult(state: State, sequence: number, about: About): boolean {
  const lastOf = about.lastOf ?? about.filed?.[2];
  const ended = lastOf === undefined ? undefined : storedEnded(state, lastOf);
  return ended !== undefined && ended.removal !== "erased" && (ended.outline?.detailsOf ?? ended.lastRun) === sequence;
}

/** Of a run that the history doesn't find: whether its record may have been lost, rather than expired. */
export function mayHaveLostRecord(state: State, sequence: number): boolean {
  return sequence <= lastLostSequence(state) || (state.historySink.holes?.all.length ?? 0) > 0;
}

/** The last run whose record may have been lost, or 0. */
export function lastLostSequence(state: State): number {
  if ((state.historySink.holes?.all.length ?? 0) > 0) return state.lastSequence;
  return Number(state.settings.get(settingNames.lostRuns) || (branchOf(state) === 0 ? 0 : state.lastSequence));
}

/** Of a record that the history doesn't return: whether its job may have earlier runs that haven't expired. */
export function mayHideRuns(state: State, ordinal: number): boolean {
  return isLostRecord(state, ordinal) || branchOf(state) !== 0;
}

/** The values that are in files join the next wipe, or are dropped if none is left to begin. */
export function scrubLostRuns(state: State, sequences: readonly number[]): void {
  const { cold, erasures, segments } = state;
  const places: number[] = [];
  for (const sequence of sequences) {
    const stored = cold.get(coldKeys.about(sequence));
    const about = stored && decodeAbout(stored);
    const scrubbed = about && withoutDetails(state, about);
    if (scrubbed === undefined) continue;
    cold.put(coldKeys.about(sequence), encodeAbout(scrubbed));
    if (scrubbed.filed === undefined) places.push(...ownPlaces(about));
  }
  if (places.length === 0) return;
  const next = [...erasures.rows.values()].find(({ wipeIndex }) => wipeIndex === 0);
  const ranges = places.map((from) => ({ from, to: from + 1 }));
  if (next === undefined) segments.dropEarly(union(ranges, []));
  else erasures.put({ ...next, bodies: [...next.bodies, ...places.map((place) => [place, []] as const)] });
}

/** Keeps what a redrive needs, and filed values of other jobs. Returns undefined if there is nothing to take. */
function withoutDetails({ erasures }: State, { aside, ...about }: About): About | undefined {
  const isSpared = about.filed !== undefined && !erasures.hasJob(about.filed[2] ?? "");
  return (isSpared ? undefined : withoutValues(about)) ?? (aside && about);
}
