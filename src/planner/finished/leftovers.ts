// What the leader proposes for the leftovers of jobs whose `keep` has ended, and for jobs that finished without a trace (H50).

import { decodeAbout, withoutValues } from "../../jobs/about.ts";
import { mayRun, mustWait, untracedOf } from "../../jobs/finished/apply-leftovers.ts";
import { rowTerms, traitTerms } from "../../jobs/finished/bodies.ts";
import { decodeDefinition, settingsOf } from "../../jobs/definition.ts";
import type { LeftoversPlan, TracePlan } from "../../jobs/erasures/commands.ts";
import { mayHideRuns } from "../../jobs/finished/lost-runs.ts";
import { endings } from "../../jobs/history.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { storedEnded } from "../../jobs/tables/endedrows.ts";
import { decodeLeftovers, type RunLeftovers } from "../../jobs/finished/leftovers.ts";
import { rangeOf } from "../../jobs/finished/segments.ts";
import { traceOf } from "../../jobs/erasures/traces.ts";
import { extrasOf, type RecordOf } from "../../jobs/views/abouts.ts";
import { unlessMissing } from "../../jobs/views/bodies.ts";
import { limits } from "../../limits.ts";
import { awaitsSummarizing } from "./needs.ts";
import { findDeadLetter } from "../../jobs/dead-letters/table.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { findJob } from "../../jobs/tables/job-ids.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";

/** How many more rows and records one turn may read. */
type Budget = { left: number };

/** Plans the first of these rows, which are all due. */
export function planLeftovers(state: State, recordOf: RecordOf, rows: readonly [string, Uint8Array][], nowMs: number): LeftoversPlan[] {
  const budget: Budget = { left: limits.forgetKeysMax };
  const needs = new Map<string, boolean>();
  const isNeeded = (jobId: string): boolean => {
    if (!needs.has(jobId)) needs.set(jobId, mayRun(state, jobId) || atOnce(awaitsSummarizing(state, jobId)));
    return needs.get(jobId) === true;
  };
  const plans: LeftoversPlan[] = [];
  for (const [key, value] of rows) {
    const leftovers = decodeLeftovers(value);
    const hasRuns = !("block" in leftovers) && !mustWait(state, leftovers, nowMs, isNeeded) && !isAwaited(state, leftovers, budget);
    const runs = hasRuns ? unlessMissing(() => runsOf(state, recordOf, leftovers, budget)) : "missing";
    plans.push(runs === "missing" ? { key } : { key, ...runs });
    if ("block" in leftovers) budget.left -= BLOCK_COST;
    if (budget.left <= 0 || needs.size >= READERS_PER_TURN) break;
  }
  return plans;
}

/** Whether a downstream job has yet to run for this run of a recurring job, is running for it, or can be redriven for it. */
function isAwaited(state: State, { jobId, ordinal, isOneRun }: RunLeftovers, budget: Budget): boolean {
  const { jobs, live, links } = state;
  const job = isOneRun ? findJob(state, jobId) : 0;
  if (job === 0) return false;
  const followers = links.followersOf(job);
  budget.left -= 1 + followers.length;
  const follows = (sequence: number | undefined): boolean =>
    sequence !== undefined && extrasOf(state, sequence)?.after?.some(([own]) => own === ordinal) === true;
  const needs = (follower: number): boolean => {
    for (let slot = jobs.liveHead[follower] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
      if (follows(live.sequence[slot])) return true;
    }
    if (jobs.has(follower, jobFlags.dead) && follows(findDeadLetter(state, definitionOf(state, follower).jobId)?.sequence)) return true;
    return links.edgesOf(follower).some(({ ends }) => ends.some((end) => end.ordinal === ordinal));
  };
  return links.tellings.has(job) || followers.first(followers.length).some(needs);
}

const BLOCK_COST = 8;
const READERS_PER_TURN = 250;

function atOnce<T>(steps: Generator<undefined, T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

function runsOf(state: State, recordOf: RecordOf, leftovers: RunLeftovers, budget: Budget): Omit<LeftoversPlan, "key"> {
  const hasValues = (sequence: number): boolean => {
    const stored = state.cold.get(coldKeys.about(sequence), "once");
    return stored !== undefined && withoutValues(decodeAbout(stored)) !== undefined;
  };
  const sequences = leftovers.sequence ? [leftovers.sequence] : [];
  if (leftovers.isOneRun) return { sequences };
  for (let next = leftovers.ordinal; next !== 0;) {
    if (budget.left-- <= 0) return { sequences, next };
    const record = recordOf(next);
    if (record === undefined)
      return { sequences, ...(leftovers.createdAtMs !== undefined && mayHideRuns(state, next) && { hasGap: true }) };
    const isTaken = record.sequence !== leftovers.sequence && hasValues(record.sequence);
    // The failures that led to this stay may have had no `keep` of their own, and they gave nobody a result.
    if (next <= (leftovers.after ?? 0) && (!isTaken || endings[record.ending] === "completed")) break;
    if (isTaken) sequences.push(record.sequence);
    next = record.previous;
  }
  return { sequences };
}

/** Returns undefined if every job has its trace, or if this node must first fetch a body. */
export function planTraces(state: State): TracePlan | undefined {
  const untraced = untracedOf(state);
  if (untraced === undefined) return undefined;
  const { from, to } = untraced;
  const segment = state.segments.list().find((each) => each.untilMs !== undefined && rangeOf(each).to > from);
  if (segment === undefined) return { from, next: to, traces: [] };
  const traces: TracePlan["traces"][number][] = [];
  let next = Math.max(from, rangeOf(segment).from);
  const end = Math.min(to, rangeOf(segment).to, next + limits.forgetKeysMax / 4);
  for (let bytes = 0; next < end && bytes < limits.agingPageBytes; next++) {
    const body = state.bodies.body(next);
    if (body === undefined) break;
    const ended = storedEnded(state, body.jobId);
    const definition = ended?.outline === undefined ? ended?.definition : ended.outline.body === next ? body.definition : undefined;
    if (ended?.place === undefined || ended.removal !== undefined || !definition?.length) continue;
    const spec = settingsOf(decodeDefinition(definition));
    const trace = traceOf(state, body.jobId, spec, [...rowTerms(spec), ...(ended.outline ? [] : traitTerms(spec))]);
    if (trace.digests !== "") traces.push({ ...trace, place: ended.place });
    bytes += definition.length + body.details.length + trace.digests.length;
  }
  return next === from ? undefined : { from, next, traces };
}
