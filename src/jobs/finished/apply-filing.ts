// Moves definitions and the values of runs from the state into the files (H52). The leader says whose a run is, and that no dependent
// needs it. Everything else is decided here, from the state alone.

import type { ByteReader } from "../../base/bytes.ts";
import { mayBeItemId } from "../../base/derived-ids.ts";
import { DAY_MS } from "../../base/duration.ts";
import { rangeAt } from "../../base/ranges.ts";
import { limits } from "../../limits.ts";
import { filingLimits } from "../../limits/filing.ts";
import { decodeAbout, encodeAbout, valuesOf, withoutValues, type About } from "../about.ts";
import { indexEntry, segmentOf, traitTerms } from "./bodies.ts";
import { decodeDefinition, settingsOf, specDigest, specOf, type Definition, type Ended } from "../definition.ts";
import { outlineOf } from "./row.ts";
import type { FilingPlan, PastRun } from "../erasures/commands.ts";
import { itemsOf } from "../families/relatives.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { findDeadLetter } from "../dead-letters/table.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { findDeleted, findJob } from "../tables/job-ids.ts";
import { changeEnded, findEnded, storedEnded } from "../tables/endedrows.ts";
import { decodeLeftovers, keepEndOf, type RunLeftovers } from "./leftovers.ts";
import { dayOf, detailsPlace, dropKeep, isFixedJob, noteMove } from "./placing.ts";
import { decodeWaitingRuns, hasLapsed, listJob, listWaitingRuns, noteFiling, unlistJob } from "./unfiled.ts";
import { dropValues, isKept, mayRun } from "./apply-leftovers.ts";
import { hasAged } from "../apply/applyretention.ts";

/** `isAtRisk` says that a dependent which was overlooked would lose the result, rather than read it from a file. */
export type Fate =
  | { readonly kind: "stays" | "waits"; readonly isAtRisk?: undefined }
  | { readonly kind: "goes"; readonly isAtRisk: true }
  | { readonly kind: "inBody"; readonly isAtRisk: boolean; readonly place: number }
  | { readonly kind: "filed"; readonly isAtRisk: boolean; readonly untilMs?: number };

const [STAYS, WAITS]: readonly [Fate, Fate] = [{ kind: "stays" }, { kind: "waits" }];
const NO_BYTES = new Uint8Array(0);

export function applyFile(state: State, body: ByteReader): void {
  const { listed = [], jobs = [], runs = [], lost = [], waiting = [], done = [], progress } = JSON.parse(body.string()) as FilingPlan;
  const { cold } = state;
  for (const jobId of listed) listJob(state, jobId);
  for (const [jobId, ordinal] of jobs) fileJob(state, jobId, ordinal);
  const [gone, sequences] = [[...lost], [...waiting]];
  for (const run of runs) {
    const kind = fileRun(state, run);
    if (kind === "goes") gone.push(run.sequence);
    if (kind === "waits") sequences.push(run.sequence);
  }
  dropValues(state, gone);
  let atMs = state.clockMs;
  for (const key of done) {
    const list = cold.get(key);
    if (list === undefined) continue;
    atMs = Math.min(atMs, decodeWaitingRuns(list).atMs);
    cold.del(key);
  }
  listWaitingRuns(state, { atMs, sequences });
  if (progress !== undefined) noteFiling(state, progress);
  state.removals.filings++;
}

function fileJob(state: State, jobId: string, ordinal: number): void {
  const ended = storedEnded(state, jobId);
  if (ended !== undefined && ended.ordinal !== ordinal) return;
  unlistJob(state, jobId);
  if (ended === undefined || !mayLeave(state, jobId, ended)) return;
  const definition = decodeDefinition(ended.definition);
  const [spec, { lastRun = 0, keptUntilMs }] = [settingsOf(definition), ended];
  const details = lastRun === 0 ? undefined : state.cold.get(coldKeys.about(lastRun));
  const own = { jobId, terms: traitTerms(spec), definition: ended.definition, details: details ?? NO_BYTES };
  const place = state.segments.addExtra(dayOf(state, ended), own, state, keptUntilMs);
  const digest = ended.status === "cancelled" || spec.schedule.kind === "at" ? undefined : specDigest(jobId, definition.specJson);
  const other = spec.schedule.kind === "at" ? undefined : { schedule: spec.schedule, digest };
  const outline = { ...outlineOf(definition, spec, place, details === undefined ? 0 : lastRun, state.version), other };
  dropKeep(state, jobId, ended);
  noteMove(state, ended, place);
  changeEnded(state, jobId, ended, { ...ended, outline, keptUntilMs: undefined, lastRun: undefined });
  state.removals.filed++;
}

/** Apply needs the definition of a summary to run it again, and that of a schedule which has run out to set it again. */
function mayLeave(state: State, jobId: string, ended: Ended): boolean {
  const { outline, removal, place, keptUntilMs, status } = ended;
  if ((outline ?? removal) !== undefined || place === undefined || hasAged(state, ended) || mayRun(state, jobId)) return false;
  const spec = specOf(decodeDefinition(ended.definition));
  if (isFixedJob(state, jobId, spec) || itemsOf(spec) !== undefined || !isKept(state, ended, state.clockMs)) return false;
  const { kind } = spec.schedule;
  // A dependent's digest would outlast its `keep`.
  return kind === "at" || (status === "cancelled" && kind !== "alert") || (kind === "after" && keptUntilMs === undefined);
}

function fileRun(state: State, run: PastRun): Fate["kind"] {
  const key = coldKeys.about(run.sequence);
  const stored = state.cold.get(key, "once");
  const about = stored && decodeAbout(stored);
  const rest = about && withoutValues(about);
  if (about === undefined || rest === undefined) return "stays";
  const fate = fateOf(state, run, about);
  if (fate.kind !== "inBody" && fate.kind !== "filed") return fate.kind;
  const [{ lastOf: _, ...links }, hasResult] = [rest, about.result === undefined ? 0 : 1] as const;
  if (fate.kind === "filed") {
    const own = { ...indexEntry(run.jobId, []), details: encodeAbout({ atMs: about.atMs, ...valuesOf(about) }) };
    const place = state.segments.addExtra(Math.floor(about.atMs / DAY_MS), own, state, fate.untilMs);
    state.cold.put(key, encodeAbout({ ...links, filed: [place, hasResult, run.jobId] }));
  } else if (Object.keys(links).length === 1) state.cold.del(key);
  else state.cold.put(key, encodeAbout({ ...links, filed: [fate.place, hasResult] }));
  state.removals.filed++;
  return fate.kind;
}

export function isSmall(about: About): boolean {
  return (about.result?.length ?? 0) <= filingLimits.smallChars && JSON.stringify(valuesOf(about)).length <= filingLimits.smallChars;
}

/** What becomes of a finished run's values, unless a dependent needs them. */
export function fateOf(state: State, run: PastRun, about: About): Fate {
  const { jobId, sequence } = run;
  if (about.atMs < state.historyFromDay * DAY_MS) return STAYS;
  if (state.deadLetters > 0 && findDeadLetter(state, jobId)?.sequence === sequence) return WAITS;
  const job = findJob(state, jobId);
  const ended = job === 0 ? findEnded(state, jobId) : undefined;
  if (ended?.status === "cancelled" && findDeleted(state, jobId) !== 0) return WAITS;
  const place =
    about.lastOf === undefined && ended?.outline?.detailsOf !== sequence ? undefined : detailsPlace(state, jobId, sequence, ended);
  const segment = place === undefined ? undefined : state.segments.get(segmentOf(place));
  if (place !== undefined && about.filed === undefined && rangeAt(segment?.lost ?? [], place) === undefined) {
    const isAtRisk = segment === undefined || (segment.untilMs ?? segment.dropped) !== undefined;
    return fateIfClaimed(state, run, segment?.untilMs) ?? { kind: "inBody", place, isAtRisk };
  }
  if (hasLapsed(state, jobId, about.atMs)) return { kind: "goes", isAtRisk: true };
  const isOver = ended !== undefined && !isKept(state, ended, state.clockMs);
  if (isOver) return about.atMs >= decodeDefinition(ended.definition).createdAtMs ? { kind: "goes", isAtRisk: true } : STAYS;
  if (about.filed !== undefined) return STAYS;
  const untilMs = ended && keepEndOf(state, ended);
  if (ended !== undefined && untilMs !== undefined) return fateUnderKeep(state, run, ended, untilMs);
  // Nobody knows yet when its `keep` will end, and taking single runs out of a file means rewriting it.
  return isSmall(about) || (job !== 0 && hasKeep(state, definitionOf(state, job))) ? STAYS : { kind: "filed", isAtRisk: false };
}

function fateUnderKeep(state: State, run: PastRun, ended: Ended, untilMs: number): Fate {
  if (ended.outline !== undefined && run.ordinal === ended.ordinal)
    return fateIfClaimed(state, run, untilMs) ?? { kind: "filed", untilMs, isAtRisk: true };
  // A job that finished before state version 6 has listed no leftovers, so nothing else will take these.
  return leftoversOf(state, { ...run, ordinal: ended.ordinal }, untilMs) === undefined ? WAITS : STAYS;
}

function hasKeep(state: State, definition: Definition): boolean {
  const spec = settingsOf(definition);
  return (spec.keep ?? state.groups.spaces.get(spec.namespace)?.keep) !== undefined && !isFixedJob(state, definition.jobId, spec);
}

function leftoversOf({ cold }: State, { jobId, ordinal }: PastRun, untilMs: number): RunLeftovers | undefined {
  const stored = cold.get(coldKeys.leftover(untilMs, `${jobId}/${ordinal}`), "once");
  return stored && (decodeLeftovers(stored) as RunLeftovers);
}

/** A dependent may have claimed the result since the leader looked. A summary can do so until the item's `keep` ends (H44). */
function fateIfClaimed(state: State, run: PastRun, untilMs: number | undefined): Fate | undefined {
  if (untilMs === undefined) return undefined;
  if (untilMs <= state.clockMs) return WAITS;
  const leftovers = leftoversOf(state, run, untilMs);
  if (leftovers !== undefined && mayBeItemId(run.jobId, limits.upstreamsMax)) return STAYS;
  const { readers = [] } = leftovers ?? {};
  return readers !== "many" && readers.some((jobId) => mayRun(state, jobId)) ? WAITS : undefined;
}
