// Owns: which jobs run after which, and what they still wait for. Kept in memory whole, since each end of a job asks for it; a row of a job
// that runs after others is a cold row besides, from which all of it is laid back. What the ends do is apply/dependencies.ts's.
// - A job is told of each end of those before it once, in the order of the ends, and remembers those that count until a run uses
//   them: the newest of each, or a few of each if it is a join, which waits for ends that are for the same run (spans.ts).
// - Many are told by several entries: how far they are is a row too, and followers stand in the order of their numbers, which no restart
//   changes.

import { BugError } from "../../base/errors.ts";
import { commonSpan, endFor, merged, noEnd, type DueSpan, type End } from "../spans.ts";
import { coldKeys, type ColdRows } from "./cold.ts";
import { decodeFollower, decodeTelling, encodeFollower, encodeTelling, noEnds } from "./linkrows.ts";
import type { Chain, Edge, FollowerRow, Telling } from "./linkrows.ts";
import { SortedNumbers } from "./sortednumbers.ts";

const nobody = new SortedNumbers();
const unlinked: FollowerRow = { edges: [], chain: undefined };

/** The ends that a run uses, and what it is for; no span where the job is a first job. */
export type Used = { readonly ends: readonly End[]; readonly span: DueSpan | undefined };

export class LinkTable {
  private readonly cold: ColdRows;
  private readonly rows = new Map<number, FollowerRow>();
  private readonly followers = new Map<number, SortedNumbers>();
  readonly tellings = new Map<number, Telling>();
  /** What live executions of followed jobs are for, as their `about` rows say. Complete after `unnotedSequence`. Not state. */
  readonly spans = new Map<number, DueSpan>();
  unnotedSequence = 0;
  count = 0;
  /** Unused ends beyond the first of each edge. */
  extraEnds = 0;
  /** Followers that the present entry may still tell. Set when an entry begins. */
  budget = 0;
  /** The newest execution whose result is kept. */
  keptOf = 0;
  /** Jobs whose followers are told next, while some are told. */
  queue: number[] | undefined;

  constructor(cold: ColdRows) {
    this.cold = cold;
  }

  edgesOf(job: number): readonly Edge[] {
    return this.rows.get(job)?.edges ?? [];
  }

  followerOf(job: number): FollowerRow | undefined {
    return this.rows.get(job);
  }

  /** Whether the job runs after several others whose paths all begin at one job. */
  isJoin(job: number): boolean {
    return isJoin(this.rows.get(job) ?? unlinked);
  }

  followersOf(job: number): Pick<SortedNumbers, "length" | "from" | "first" | "last"> {
    return this.followers.get(job) ?? nobody;
  }

  /** Jobs that run after others, and may again. */
  get size(): number {
    return this.rows.size;
  }

  /** All that run after others. */
  jobs(): Iterable<number> {
    return this.rows.keys();
  }

  /** Whether every job before it has had an end that counts; for a join, an end for the same run. */
  isReleased(job: number): boolean {
    return isReady(this.rows.get(job) ?? unlinked);
  }

  /** Whether one before it can have no further end, and a run has used the last; or the last ends of a join have no run in common. */
  isOver(job: number): boolean {
    const edges = this.edgesOf(job);
    if (edges.some(({ upstream, ends }) => upstream === 0 && ends.length === 0)) return true;
    return edges.length > 1 && edges.every(({ upstream }) => upstream === 0) && !this.isReleased(job);
  }

  add(job: number, follower: FollowerRow): void {
    this.hold(job, follower);
    this.cold.add(coldKeys.after(job), encodeFollower(follower));
  }

  setChain(job: number, chain: Chain): void {
    (this.rows.get(job) as FollowerRow).chain = chain;
    this.keep(job);
  }

  setEnds(edge: Edge, ends: readonly End[]): void {
    this.extraEnds += Math.max(1, ends.length) - Math.max(1, edge.ends.length);
    edge.ends = ends.length === 0 ? noEnds : ends;
  }

  /** What was changed of its edges is stored. */
  keep(job: number): void {
    this.cold.put(coldKeys.after(job), encodeFollower(this.rows.get(job) ?? unlinked));
  }

  /** A released job uses its ends, and waits for others from then on. If that makes no run, its next run catches up on this one. */
  use(job: number, isRun: boolean): Used {
    const follower = this.rows.get(job) ?? unlinked;
    const { edges, chain } = follower;
    const common = isJoin(follower) ? readySpan(follower) : undefined;
    const used = edges.map(({ ends }) => (common === undefined ? ends[0] : endFor(ends, common.to)) ?? noEnd);
    for (const edge of edges) this.setEnds(edge, common === undefined ? noEnds : edge.ends.filter(({ to }) => to > common.to));
    const span = chain?.first ? advance(chain, common ?? used[0] ?? noEnd, isRun) : undefined;
    if (!this.isOver(job)) this.keep(job);
    return { ends: used, span };
  }

  /** No further end of the one before it can come. */
  detach(job: number, edge: Edge): void {
    this.unfollow(edge.upstream, job);
    edge.upstream = 0;
  }

  /** The job runs after nobody any more. Returns whom it followed until now. */
  remove(job: number): number[] {
    const edges = this.edgesOf(job);
    if (edges.length === 0) return [];
    const left = edges.map(({ upstream }) => upstream).filter((upstream) => upstream !== 0);
    for (const upstream of left) this.unfollow(upstream, job);
    for (const edge of edges) this.setEnds(edge, noEnds);
    this.rows.delete(job);
    this.count -= edges.length;
    this.cold.del(coldKeys.after(job));
    return left;
  }

  /** One more end that followers have to know of. Of many that wait to be told the newest of each kind stands for all. */
  tell(job: number, end: End): void {
    const telling = this.tellings.get(job);
    if (telling === undefined) {
      this.tellings.set(job, { from: 1, ends: [end], isStored: false });
      return;
    }
    const same = telling.ends.findIndex(({ ending }, at) => at > 0 && ending === end.ending);
    const [earlier] = same > 0 ? telling.ends.splice(same, 1) : [];
    telling.ends.push(earlier === undefined ? end : merged(earlier, end));
  }

  /** All followers know of the first end. Returns whether they know of all. */
  told(job: number): boolean {
    const telling = this.tellings.get(job) as Telling;
    telling.ends.shift();
    telling.from = 1;
    if (telling.ends.length > 0) return false;
    this.forgetTelling(job);
    return true;
  }

  /** Stores how far a telling is that this entry does not finish. */
  keepTelling(job: number): void {
    const telling = this.tellings.get(job);
    if (telling === undefined) return;
    telling.isStored = true;
    this.cold.put(coldKeys.telling(job), encodeTelling(telling));
  }

  forgetTelling(job: number): void {
    if (this.tellings.get(job)?.isStored) this.cold.del(coldKeys.telling(job));
    this.tellings.delete(job);
  }

  /** Load: a row as it was stored. */
  restoreEdges(job: number, value: Uint8Array): void {
    this.hold(job, decodeFollower(value));
  }

  restoreTelling(job: number, value: Uint8Array): void {
    this.tellings.set(job, decodeTelling(value));
  }

  private hold(job: number, follower: FollowerRow): void {
    this.rows.set(job, follower);
    this.count += follower.edges.length;
    for (const { upstream, ends } of follower.edges) {
      this.extraEnds += Math.max(0, ends.length - 1);
      if (upstream !== 0) this.follow(upstream, job);
    }
  }

  private follow(upstream: number, job: number): void {
    const followers = this.followers.get(upstream) ?? new SortedNumbers();
    if (followers.length === 0) this.followers.set(upstream, followers);
    followers.add(job);
  }

  private unfollow(upstream: number, job: number): void {
    const followers = this.followers.get(upstream);
    if (followers?.remove(job) !== true) throw new BugError(`job ${job} does not follow ${upstream}`);
    if (followers.length === 0) this.followers.delete(upstream);
  }
}

export function isJoin({ edges, chain }: FollowerRow): boolean {
  return edges.length > 1 && Boolean(chain?.first);
}

export function isReady(follower: FollowerRow): boolean {
  const { edges } = follower;
  return edges.length > 0 && edges.every(({ ends }) => ends.length > 0) && (!isJoin(follower) || readySpan(follower) !== undefined);
}

function readySpan({ edges, chain }: FollowerRow): DueSpan | undefined {
  const done = chain?.done ?? 0;
  return commonSpan(
    edges.map(({ ends }) => ends),
    done === 0 ? 0 : done + 1,
  );
}

/** Returns the span with what was skipped before it. */
function advance(chain: Chain, { from, to }: DueSpan, isRun: boolean): DueSpan {
  const span = { from: chain.skippedFrom === 0 ? from : Math.min(from, chain.skippedFrom), to };
  chain.done = Math.max(chain.done, to);
  chain.skippedFrom = isRun ? 0 : span.from;
  if (isRun) chain.last = span;
  return span;
}
