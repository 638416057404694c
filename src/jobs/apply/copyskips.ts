// Skips of a job that runs on every node (H26, H27). The parent keeps a skip at the time when it would be due itself, and each copy gets
// one at its own time for that run, which jitter moves. Only the copies' skips ever take effect; the parent's are for later copies.

import { delayOf, jitterOf } from "../../definition/jitter.ts";
import { specOf } from "../definition.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { isAhead, NEXT_RUN, type SkipRow } from "../tables/skips.ts";

/** How the times of a parent relate to those of its copies. */
export class CopyTimes {
  readonly jitterMs: number;
  /** How much later than its schedule says the parent would be due. */
  readonly ownDelayMs: number;
  private readonly state: State;

  constructor(state: State, parent: number) {
    this.state = state;
    this.jitterMs = jitterOf(specOf(definitionOf(state, parent)).schedule);
    this.ownDelayMs = delayOf(state.jobs.idHash[parent] as number, this.jitterMs);
  }

  /** How much later than the parent a copy is due; less than 0 if it is earlier. */
  shiftOf(copy: number): number {
    return delayOf(this.state.jobs.idHash[copy] as number, this.jitterMs) - this.ownDelayMs;
  }

  on(copy: number, atMs: number): number {
    return atMs === NEXT_RUN ? atMs : atMs + this.shiftOf(copy);
  }

  /** The parent's times up to this one have passed for every copy that it could have. */
  get passedMs(): number {
    return this.state.clockMs + this.ownDelayMs - this.jitterMs;
  }
}

/** Gives all copies the parent's skip at `atMs`, or takes it from them. The caller has made sure that passed due times have records. */
export function passSkipOn(state: State, parent: number, atMs: number, skip: SkipRow | undefined): void {
  const { everyNode, jobs, skips, clockMs } = state;
  const times = new CopyTimes(state, parent);
  for (const copy of everyNode.copiesOf(parent)) {
    const ownMs = times.on(copy, atMs);
    if (!isAhead(ownMs, clockMs)) continue;
    // The copy of an absent node may still be due, and then needs the skips that have passed.
    const passedMs = state.version < 4 ? clockMs : Math.min(clockMs, ((jobs.dueAtMs[copy] as number) || Number.POSITIVE_INFINITY) - 1);
    const others = skips.of(copy).filter((each) => each.atMs !== ownMs && isAhead(each.atMs, passedMs));
    skips.set(copy, skip === undefined ? others : [...others, { ...skip, atMs: ownMs }]);
  }
}

/** A new copy gets the parent's skips. One for "the next run" was meant for the nodes that were there, so it doesn't get that. */
export function inheritSkips(state: State, parent: number, copy: number): void {
  const { skips } = state;
  if (!skips.has(parent)) return;
  const times = new CopyTimes(state, parent);
  const timed = skips.of(parent).filter(({ atMs }) => atMs !== NEXT_RUN);
  skips.set(
    copy,
    timed.map((skip) => ({ ...skip, atMs: times.on(copy, skip.atMs) })),
  );
}

/** The skips that can still take effect: for a parent, on any node. */
export function skipsAhead(state: State, job: number): SkipRow[] {
  const passedMs = state.everyNode.isParent(job) ? new CopyTimes(state, job).passedMs : state.clockMs;
  return state.skips.of(job).filter(({ atMs }) => isAhead(atMs, passedMs));
}

/** The copies that would skip other runs if they had only their parent's skips. */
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
      skipsAhead(state, copy)
        .map(({ atMs }) => atMs)
        .join()
    );
  });
}

/** Whether a copy has yet to skip its next run because the parent was told to. */
export function isPending({ everyNode, skips }: State, parent: number, { askedAtMs }: SkipRow): boolean {
  return everyNode.someCopy(parent, (copy) => skips.ofNext(copy, NEXT_RUN)?.askedAtMs === askedAtMs);
}

/** A due time of a job has its record. If it is a copy, its parent drops the skips that are over. */
export function dropPassedOfParent(state: State, job: number): void {
  const { everyNode, jobs, skips } = state;
  const parent = skips.rows.size === 0 ? undefined : everyNode.copies.get(job)?.parent;
  // A node that joins late still gets a job that runs once, and must skip it too.
  if (parent === undefined || !skips.has(parent) || jobs.has(job, jobFlags.oneShot)) return;
  if ((skips.of(parent)[0] as SkipRow).atMs > state.clockMs) return;
  const { passedMs } = new CopyTimes(state, parent);
  const left = skips.of(parent).filter((skip) => (skip.atMs === NEXT_RUN ? isPending(state, parent, skip) : skip.atMs > passedMs));
  if (left.length < skips.of(parent).length) skips.set(parent, left);
}
