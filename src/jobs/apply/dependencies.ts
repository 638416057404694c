// Owns: what the ends of a job mean for those that run after it: which of them count, and when one has all that it waits for. Whom an entry
// tells of an end, and how those leave that can never run, is executions.ts's, what is remembered of it tables/links.ts's.
//
//   newest end of the one before     success    failure    completion
//   completed                        counts     clears     counts
//   failed or unknown                clears     counts     counts
//   cancelled                        clears     clears     counts
//   missed, skipped                  as before  as before  as before
//
// Nothing clears the ends of a join: an end for that run just never comes (spans.ts).
// (F1) Who has all that it waits for is released: from then on only newer ends that count change what it will name.
// (F2) One that has run for the last time, and does not count, is waited for as long as it may be redriven. Then nobody waits any more.

import { limits } from "../../limits.ts";
import { KEPT, type EndRef } from "../about.ts";
import { endings } from "../history.ts";
import { isStopped } from "../refresh.ts";
import { merged, unnumbered, withEnd, type DueSpan, type End } from "../spans.ts";
import type { State } from "../state.ts";
import { isFailure, jobFlags } from "../tables/jobtable.ts";
import { noEnds, type Edge } from "../tables/linkrows.ts";
import { isJoin, isReady } from "../tables/links.ts";
import { setAnew } from "../unsure.ts";
import { chainOf, spanOf } from "./chains.ts";
import { awaitsEnd } from "./afterend.ts";

const COMPLETED = endings.indexOf("completed");
const FAILED = endings.indexOf("failed");
const CANCELLED = endings.indexOf("cancelled");

/** Whether an end releases those that run after it so; undefined where there was no execution. */
function counts(on: number, ending: number): boolean | undefined {
  if (ending % KEPT === COMPLETED) return on !== 1;
  if (isFailure(ending)) return on !== 0;
  return ending === CANCELLED ? on === 2 : undefined;
}

/** Whether nothing makes the job run any more, unless somebody does: what it still runs aside. */
export function isOver(state: State, job: number): boolean {
  const { jobs, links } = state;
  if (jobs.dueAtMs[job] !== 0 || jobs.has(job, jobFlags.paused) || isStopped(state, job)) return false;
  if (awaitsEnd(state, job)) return false;
  if (state.everyNode.keeps(job, state.version)) return false;
  return !jobs.has(job, jobFlags.follows) || links.isOver(job);
}

/** What an end says to one that runs after the job, the newest or one before it; ordinal 0: nothing but that there will be no other. */
export function hear(state: State, follower: number, job: number, end: End, isNewest: boolean): void {
  const { jobs, links } = state;
  const row = links.followerOf(follower);
  const edge = row?.edges.find(({ upstream }) => upstream === job);
  if (row === undefined || edge === undefined) return;
  const done = (row.chain ?? chainOf(state, follower))?.done ?? 0;
  const wasReleased = isReady(row);
  const isGood = end.ordinal === 0 ? undefined : counts(edge.on, end.ending);
  if (!isJoin(row)) links.setEnds(edge, newestOf(edge.ends, end, isGood, wasReleased));
  else if (isGood && (end.to > done || done === 0)) links.setEnds(edge, endsOfJoin(state, edge.ends, end, wasReleased));
  const isLast = isNewest && jobs.liveCount[job] === 0 && isOver(state, job);
  if (isLast && !awaitsRedrive(state, edge)) links.detach(follower, edge);
  links.keep(follower);
  if (!wasReleased && isReady(row)) release(state, follower);
}

/** (F1) */
function newestOf(ends: readonly End[], end: End, isGood: boolean | undefined, isReleased: boolean): readonly End[] {
  if (isGood) return [ends[0] === undefined ? end : merged(ends[0], end)];
  return isGood === undefined || isReleased ? ends : noEnds;
}

/** An end without a number gives way to one that has a number, unless the join is due because of it (F1). */
function endsOfJoin({ links }: State, ends: readonly End[], end: End, isReleased: boolean): readonly End[] {
  const numbered = ends.filter(({ to }) => to !== 0);
  if (end.to === 0) return numbered.length === 0 ? [end] : ends;
  const hasRoom = numbered.length < limits.endsPerDependencyMax && links.extraEnds < limits.extraEndsMax;
  return [...ends.filter(({ to }) => to === 0 && isReleased), ...withEnd(numbered, end, hasRoom)];
}

/** (F2) An unused end of an earlier run is no reason to give up on the last one. */
function awaitsRedrive({ jobs, version }: State, { upstream, on, ends }: Edge): boolean {
  return jobs.has(upstream, jobFlags.dead) && (ends.length === 0 || (version > 2 && counts(on, FAILED) === false));
}

/**
 * What a run is for that somebody asks for. `repeated`: the run that is redriven, or the job's newest one. A first job begins a new
 * count, unless it is over: those after it that only needed it to end will not run again.
 */
export function spansByHand(state: State, job: number, repeated: number, isRedrive: boolean): readonly [DueSpan] | undefined {
  const chain = chainOf(state, job);
  if (chain?.first && isRedrive && repeated !== 0) return [spanOf(state, job, repeated)];
  if (chain?.first) return [chain.skippedFrom === 0 ? chain.last : { from: chain.skippedFrom, to: chain.done }];
  return state.version > 2 && repeated !== 0 && isOver(state, job) ? [spanOf(state, job, repeated)] : undefined;
}

/** What a new job finds of one before it that is over: `isRedrivable` as in F2. */
export function edgeAfter(upstream: number, on: number, [ordinal, ending]: EndRef, isRedrivable: boolean): Edge {
  if (ordinal !== 0 && counts(on, ending)) return { upstream: 0, on, ends: [{ ordinal, ending, ...unnumbered }] };
  return { upstream: isRedrivable ? upstream : 0, on, ends: noEnds };
}

/** A job that has all that it waits for is due now. */
export function release(state: State, job: number): void {
  const { jobs } = state;
  if (jobs.has(job, jobFlags.paused) || jobs.dueAtMs[job] !== 0) return;
  jobs.dueAtMs[job] = Math.max(state.clockMs, (jobs.lastAtMs[job] as number) + 1);
  setAnew(state, job);
  state.armJob(job);
  jobs.rows.touch(job);
}
