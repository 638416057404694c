// Handles requests to skip a run of an every-node job (H26, H27). The job itself (the parent) and its per-node copies have different due
// times because of jitter, so each stores the skip under its own due time. Only the copies' skips take effect. The parent keeps its skips
// so that copies created later can inherit them.

import { supports } from "../../base/state-versions.ts";
import { delayOf, jitterOf } from "../../definition/jitter.ts";
import { settingsOf } from "../definition.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { isAhead, NEXT_RUN, type SkipRow } from "../schedules/skips.ts";

/** Converts a parent's due times to those of its copies. */
export class CopyTimes {
  readonly jitterMs: number;
  readonly ownDelayMs: number;
  private readonly state: State;

  constructor(state: State, parent: number) {
    this.state = state;
    this.jitterMs = jitterOf(settingsOf(definitionOf(state, parent)).schedule);
    this.ownDelayMs = delayOf(state.jobs.idHash[parent] as number, this.jitterMs);
  }

  /** How much later a copy is due than its parent. Negative if it is due earlier. */
  shiftOf(copy: number): number {
    return delayOf(this.state.jobs.idHash[copy] as number, this.jitterMs) - this.ownDelayMs;
  }

  on(copy: number, atMs: number): number {
    return atMs === NEXT_RUN ? atMs : atMs + this.shiftOf(copy);
  }

  /** A cutoff for the parent's due times. Any due time up to the cutoff has passed for every copy, whatever the copy's jitter. */
  get passedMs(): number {
    return this.state.clockMs + this.ownDelayMs - this.jitterMs;
  }
}

/**
 * Returns the time up to which the job's due times have been recorded. A skip after this time must be kept even if it is in the past,
 * because an overdue job hasn't reached that skip yet.
 */
export function recordedUntilMs({ version, jobs, clockMs }: State, job: number): number {
  return !supports(version, "trackedCopies") ? clockMs : Math.min(clockMs, ((jobs.dueAtMs[job] as number) || Number.POSITIVE_INFINITY) - 1);
}

/** Adds the parent's skip at `atMs` to all copies, or removes it from them. The copies' past due times must already be recorded. */
export function passSkipOn(state: State, parent: number, atMs: number, skip: SkipRow | undefined): void {
  const { everyNode, skips, clockMs } = state;
  const times = new CopyTimes(state, parent);
  for (const copy of everyNode.copiesOf(parent)) {
    const ownMs = times.on(copy, atMs);
    if (!isAhead(ownMs, clockMs)) continue;
    const others = skips.of(copy).filter((each) => each.atMs !== ownMs && isAhead(each.atMs, recordedUntilMs(state, copy)));
    skips.set(copy, skip === undefined ? others : [...others, { ...skip, atMs: ownMs }]);
  }
}

/** Gives a new copy its parent's skips. A "next run" skip isn't inherited, because it doesn't apply to nodes that join later. */
export function inheritSkips(state: State, parent: number, copy: number): void {
  const { skips } = state;
  if (!skips.has(parent)) return;
  const times = new CopyTimes(state, parent);
  const inherited = skips.of(parent).flatMap((skip) => (skip.atMs === NEXT_RUN ? [] : { ...skip, atMs: times.on(copy, skip.atMs) }));
  skips.set(copy, inherited);
}

/** Returns the skips that can still take effect. A parent's skip is included as long as it could affect any copy. */
export function upcomingSkips(state: State, job: number): SkipRow[] {
  const passedMs = state.everyNode.isParent(job) ? new CopyTimes(state, job).passedMs : state.clockMs;
  return state.skips.of(job).filter(({ atMs }) => isAhead(atMs, passedMs));
}

export function copiesWithOwnSkips(state: State, parent: number): number[] {
  if (!state.everyNode.isParent(parent)) return [];
  const times = new CopyTimes(state, parent);
  return state.everyNode.copiesOf(parent).filter((copy) => {
    const inherited = state.skips
      .of(parent)
      .map(({ atMs }) => times.on(copy, atMs))
      .filter((atMs) => isAhead(atMs, state.clockMs));
    return (
      inherited.join() !==
      upcomingSkips(state, copy)
        .map(({ atMs }) => atMs)
        .join()
    );
  });
}

/** Whether any copy still has this "next run" skip from its parent. */
export function isPending({ everyNode, skips }: State, parent: number, { askedAtMs }: SkipRow): boolean {
  return everyNode.someCopy(parent, (copy) => skips.ofNext(copy, NEXT_RUN)?.askedAtMs === askedAtMs);
}

/** Called after a due time is recorded. If the job is a copy, drops its parent's expired skips. */
export function dropPassedOfParent(state: State, job: number): void {
  const { everyNode, jobs, skips } = state;
  const parent = skips.rows.size === 0 ? undefined : everyNode.copies.get(job)?.parent;
  // Keep a one-shot job's skip, because a node that joins later still gets a copy and must skip the run too.
  if (parent === undefined || !skips.has(parent) || jobs.has(job, jobFlags.oneShot)) return;
  if ((skips.of(parent)[0] as SkipRow).atMs > state.clockMs) return;
  const { passedMs } = new CopyTimes(state, parent);
  const left = skips.of(parent).filter((skip) => (skip.atMs === NEXT_RUN ? isPending(state, parent, skip) : skip.atMs > passedMs));
  if (left.length < skips.of(parent).length) skips.set(parent, left);
}
