// Tracks chains of dependent jobs. Each chain starts at a root job. Each run in a chain covers a range of the root job's runs, called its
// span (spans.ts). The span is stored in the run's `about` row. A run with no upstream job covers only itself, so its span isn't stored.
// Since state version 3.

import { supports } from "../../base/state-versions.ts";
import { decodeAbout, encodeAbout, KEPT, type About, type EndRef } from "../about.ts";
import { mergeEnds, unnumbered, withEnd, type DueSpan, type End } from "./spans.ts";
import { countingEnds } from "../../definition/spec.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { isFailure, jobFlags } from "../tables/jobtable.ts";
import { isJoin, isReady, noEnds, type Chain, type Edge } from "./table.ts";
import { limits } from "../../limits.ts";
import { endings } from "../history.ts";
import { isStopped } from "../schedules/refresh.ts";
import { setAnew } from "../unsure.ts";
import { awaitsEnd } from "../schedules/after-end.ts";

/** Returns a dependent job's chain. Older versions stored no chains, so missing chains are computed here, upstream jobs first. */
export function chainOf(state: State, job: number): Chain | undefined {
  const { links } = state;
  const follower = links.followerOf(job);
  if (follower === undefined || follower.chain !== undefined || !supports(state, "numberedChainRuns")) return follower?.chain;
  const lacksChain = (each: number): boolean => links.followerOf(each) !== undefined && links.followerOf(each)?.chain === undefined;
  // Iterative, because a long chain could overflow the call stack.
  for (const path = [job]; path.length > 0;) {
    const each = path.at(-1) as number;
    const before = links.edgesOf(each).find(({ upstream }) => lacksChain(upstream));
    if (before === undefined) links.setChain(path.pop() as number, newChain(state, links.edgesOf(each)));
    else path.push(before.upstream);
  }
  return follower.chain;
}

/** The condition bits that mark an impossible chain, in which the same run of the root job must both succeed and fail. */
const CONTRADICTION = (1 << countingEnds.indexOf("success")) | (1 << countingEnds.indexOf("failure"));

/** Builds a job's chain. Finished upstream jobs are ignored when picking the root, since they match any run of any root job. */
export function newChain(state: State, edges: readonly Edge[]): Chain {
  const roots = new Set(edges.map(({ upstream }) => (upstream === 0 ? "" : rootKey(state, upstream))));
  const asks = edges.reduce((bits, { upstream, on }) => bits | (chainOf(state, upstream)?.asks || 1 << on), 0);
  const [first = ""] = roots.size === 1 && (asks & CONTRADICTION) !== CONTRADICTION ? roots : [];
  return { first, asks: first === "" ? 0 : asks, done: 0, last: unnumbered, skippedFrom: 0 };
}

function rootKey(state: State, job: number): string {
  const first = chainOf(state, job)?.first;
  if (first) return first;
  const { uid, jobId } = definitionOf(state, job);
  return `${uid} ${jobId}`;
}

export function spanOf(state: State, job: number, sequence: number): DueSpan {
  const { links, jobs, live, cold } = state;
  if (!supports(state, "numberedChainRuns")) return unnumbered;
  const isInMemory = sequence > links.unnotedSequence && live.find(sequence) !== 0 && jobs.has(job, jobFlags.followed);
  const stored = isInMemory ? undefined : cold.get(coldKeys.about(sequence));
  const known = links.spans.get(sequence) ?? (stored && decodeAbout(stored).spans?.[0]);
  return known ?? (chainOf(state, job)?.first ? unnumbered : { from: sequence, to: sequence });
}

export function addAbout(state: State, slot: number, about: About): void {
  const sequence = state.live.sequence[slot] as number;
  state.cold.add(coldKeys.about(sequence), encodeAbout(about));
  state.links.lastAboutSequence = state.lastSequence;
  const isFollowed = state.jobs.has(state.live.job[slot] as number, jobFlags.followed);
  if (about.spans !== undefined && isFollowed) state.links.spans.set(sequence, about.spans[0]);
}

// Decides which upstream outcomes satisfy a dependency, and when a dependent job is ready. Only the newest upstream run counts:
// - A completed run satisfies `success` and `completion`, and resets `failure` to unmet.
// - A run that failed or has an unknown outcome satisfies `failure` and `completion`, and resets `success`.
// - A cancelled run satisfies `completion`, and resets the other two conditions.
// - A missed or skipped run changes nothing, except that a one-off job that was missed satisfies `completion`.
// A join (a job with several upstream jobs; see spans.ts) never resets a dependency. It ignores outcomes that don't satisfy the condition.
// (F1) A job is released to run once all its dependencies are met. The dependencies then stay met, though a newer matching outcome can
//      replace an older outcome.
// (F2) If an upstream job's final run doesn't satisfy a dependency, the dependent job waits only as long as that run can be redriven.

const COMPLETED = endings.indexOf("completed");
const FAILED = endings.indexOf("failed");
const CANCELLED = endings.indexOf("cancelled");
const MISSED = endings.indexOf("missed");

/** Whether an outcome satisfies the condition `on`. Returns undefined if the run changes nothing. */
function satisfies(on: number, ending: number, isOneOff = false): boolean | undefined {
  if (ending % KEPT === COMPLETED) return on !== 1;
  if (isFailure(ending)) return on !== 0;
  return ending === CANCELLED || (ending === MISSED && isOneOff) ? on === 2 : undefined;
}

/** Whether a missed run of the job is its outcome. Otherwise, one expired item would cost a group its summary. */
export function endsIfMissed(state: State, job: number): boolean {
  return state.jobs.has(job, jobFlags.oneShot) && supports(state, "missedItems");
}

/** Whether the job will never start another run on its own. Ignores runs in progress. */
export function isOver(state: State, job: number): boolean {
  const { jobs, links } = state;
  if (jobs.dueAtMs[job] !== 0 || jobs.has(job, jobFlags.paused) || isStopped(state, job)) return false;
  if (awaitsEnd(state, job)) return false;
  if (state.everyNode.keeps(job, state.version)) return false;
  return !jobs.has(job, jobFlags.follows) || links.isOver(job);
}

/** Whether no run takes over from the one that is ending. If the next run is queued already, the job has no due time to show for it. */
export function isLastRun(state: State, job: number): boolean {
  return isOver(state, job) && (state.jobs.liveCount[job] === 1 || !supports(state, "queuedSuccessors"));
}

/** Passes an upstream job's outcome to a dependent job. If `end.ordinal` is 0, it only signals that no more outcomes will come. */
export function hear(state: State, follower: number, job: number, end: End, isNewest: boolean): void {
  const { jobs, links } = state;
  const row = links.followerOf(follower);
  const edge = row?.edges.find(({ upstream }) => upstream === job);
  if (row === undefined || edge === undefined) return;
  const done = (row.chain ?? chainOf(state, follower))?.done ?? 0;
  const wasReleased = isReady(row);
  const isGood = end.ordinal === 0 ? undefined : satisfies(edge.on, end.ending, endsIfMissed(state, job));
  if (!isJoin(row)) links.setEnds(edge, newestOf(edge.ends, end, isGood, wasReleased));
  else if (isGood && (end.to > done || done === 0)) links.setEnds(edge, endsOfJoin(state, edge.ends, end, wasReleased));
  const isLast = isNewest && jobs.liveCount[job] === 0 && isOver(state, job);
  if (isLast && !awaitsRedrive(state, edge)) links.detach(follower, edge);
  links.keep(follower);
  if (!wasReleased && isReady(row)) release(state, follower);
}

/**
 * Keeps the newest upstream outcome that meets the dependency's condition. An outcome that fails the condition resets the dependency to
 * unmet, unless the dependent job has already been released to run (F1).
 */
function newestOf(ends: readonly End[], end: End, isGood: boolean | undefined, isReleased: boolean): readonly End[] {
  if (isGood) return [ends[0] === undefined ? end : mergeEnds(ends[0], end)];
  return isGood === undefined || isReleased ? ends : noEnds;
}

/**
 * Adds an outcome to a join (a job with several upstream jobs). An outcome that can be traced to a run of the root job replaces any
 * untraceable outcomes. But if the join has already been released to run, it keeps its untraceable outcomes too (F1).
 */
function endsOfJoin({ links }: State, ends: readonly End[], end: End, isReleased: boolean): readonly End[] {
  const numbered = ends.filter(({ to }) => to !== 0);
  if (end.to === 0) return numbered.length === 0 ? [end] : ends;
  const hasRoom = numbered.length < limits.endsPerDependencyMax && links.extraEnds < limits.extraEndsMax;
  return [...ends.filter(({ to }) => to === 0 && isReleased), ...withEnd(numbered, end, hasRoom)];
}

/**
 * Whether the dependency is waiting for a redrive of the upstream job's final run (F2). This can be true even if an earlier run met its
 * condition.
 */
function awaitsRedrive({ jobs, version }: State, { upstream, on, ends }: Edge): boolean {
  return (
    jobs.has(upstream, jobFlags.dead) && (ends.length === 0 || (supports(version, "numberedChainRuns") && satisfies(on, FAILED) === false))
  );
}

/**
 * Returns the span (spans.ts) of a triggered or redriven run. `repeated` is the run being redriven or, for a trigger, the job's newest run.
 * A run of a root job normally starts a new span. But once the root job's schedule is over, its `completion` dependents won't run again, so
 * they could never match a new span. In that case, the span of `repeated` is reused.
 */
export function spansByHand(state: State, job: number, repeated: number, isRedrive: boolean): readonly [DueSpan] | undefined {
  const chain = chainOf(state, job);
  if (chain?.first && isRedrive && repeated !== 0) return [spanOf(state, job, repeated)];
  if (chain?.first) return [chain.skippedFrom === 0 ? chain.last : { from: chain.skippedFrom, to: chain.done }];
  return supports(state, "numberedChainRuns") && repeated !== 0 && isOver(state, job) ? [spanOf(state, job, repeated)] : undefined;
}

/** Links a new job to a finished upstream job. If the condition isn't met and `isRedrivable` is set, the job waits for a redrive (F2). */
export function edgeAfter(upstream: number, on: number, [ordinal, ending]: EndRef, isRedrivable: boolean, isOneOff: boolean): Edge {
  if (ordinal !== 0 && satisfies(on, ending, isOneOff)) return { upstream: 0, on, ends: [{ ordinal, ending, ...unnumbered }] };
  return { upstream: isRedrivable ? upstream : 0, on, ends: noEnds };
}

export function release(state: State, job: number): void {
  const { jobs } = state;
  if (jobs.has(job, jobFlags.paused) || jobs.dueAtMs[job] !== 0) return;
  jobs.dueAtMs[job] = Math.max(state.clockMs, (jobs.lastAtMs[job] as number) + 1);
  setAnew(state, job);
  state.armJob(job);
  jobs.rows.touch(job);
}
