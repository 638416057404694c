// The dependency graph, and what each dependent is still waiting for. The graph is stored in the database. It is also kept in memory,
// because it is read whenever a run ends.
// - A dependent receives each upstream outcome once, in order. An outcome that meets the dependent's condition is kept until a run uses it.
// - Most dependents keep only the newest outcome of each upstream job. A join keeps a few, because it needs outcomes that all stem from the
//   same run of the root job (spans.ts).
// - Notifying many dependents takes several log entries. Progress is stored as a job number, since job numbers survive restarts.

import { BugError } from "../../base/errors.ts";
import { commonSpan, endFor, mergeEnds, noEnd, type DueSpan, type End } from "../spans.ts";
import { coldKeys, type ColdRows } from "./cold.ts";
import { decodeFollower, decodeFanOut, encodeFollower, encodeFanOut, noEnds } from "./linkrows.ts";
import type { Chain, Edge, FollowerRow, FanOut } from "./linkrows.ts";
import { SortedNumbers } from "./sortednumbers.ts";

const noFollowers = new SortedNumbers();
const unlinked: FollowerRow = { edges: [], chain: undefined };

/** The upstream outcomes that a run consumes, and the span of root runs that it covers. A root job has no span. */
export type ConsumedEnds = { readonly ends: readonly End[]; readonly span: DueSpan | undefined };

export class LinkTable {
  private readonly cold: ColdRows;
  private readonly rows = new Map<number, FollowerRow>();
  private readonly followers = new Map<number, SortedNumbers>();
  readonly tellings = new Map<number, FanOut>();
  /**
   * Caches the span (spans.ts) of each live execution whose job has dependents. The cache isn't replicated, and executions with sequence
   * numbers up to `unnotedSequence` may be missing from it.
   */
  readonly spans = new Map<number, DueSpan>();
  unnotedSequence = 0;
  /** No live execution with a higher sequence number has an "about" row. Not replicated: a bound that is too high costs only lookups. */
  lastAboutSequence = 0;
  count = 0;
  /** How many extra outcomes are waiting to be consumed. The first outcome on each edge doesn't count as extra. */
  extraEnds = 0;
  /** How many more dependents the current log entry may notify. Reset for each entry. */
  budget = 0;
  /** The newest execution whose result has been stored. */
  keptOf = 0;
  /** Jobs whose dependents will be notified next. Only set during a fan-out. */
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

  /** Whether the job has several upstream jobs that all share one root. */
  isJoin(job: number): boolean {
    return isJoin(this.rows.get(job) ?? unlinked);
  }

  followersOf(job: number): Pick<SortedNumbers, "length" | "from" | "first" | "last"> {
    return this.followers.get(job) ?? noFollowers;
  }

  /** The number of dependent jobs that can still run. */
  get size(): number {
    return this.rows.size;
  }

  jobs(): Iterable<number> {
    return this.rows.keys();
  }

  /** Whether this job has an acceptable outcome from each upstream job. In a join, all must stem from one run of the root job. */
  isReleased(job: number): boolean {
    return isReady(this.rows.get(job) ?? unlinked);
  }

  /**
   * Whether the job can never run again. Either an upstream job has no outcomes left, or the job is a join whose remaining outcomes come
   * from different runs of the root job.
   */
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

  /** Persists the job's edges. */
  keep(job: number): void {
    this.cold.put(coldKeys.after(job), encodeFollower(this.rows.get(job) ?? unlinked));
  }

  /**
   * Consumes the upstream outcomes that made a job ready. If the job doesn't run now (`isRun` is false), the span of its next run is
   * extended to cover these outcomes too.
   */
  use(job: number, isRun: boolean): ConsumedEnds {
    const follower = this.rows.get(job) ?? unlinked;
    const { edges, chain } = follower;
    const common = isJoin(follower) ? readySpan(follower) : undefined;
    const used = edges.map(({ ends }) => (common === undefined ? ends[0] : endFor(ends, common.to)) ?? noEnd);
    for (const edge of edges) this.setEnds(edge, common === undefined ? noEnds : edge.ends.filter(({ to }) => to > common.to));
    const span = chain?.first ? advance(chain, common ?? used[0] ?? noEnd, isRun) : undefined;
    if (!this.isOver(job)) this.keep(job);
    return { ends: used, span };
  }

  /** Unlinks an upstream job that can produce no more outcomes. */
  detach(job: number, edge: Edge): void {
    this.unfollow(edge.upstream, job);
    edge.upstream = 0;
  }

  /** Removes all of a job's dependencies and returns its former upstream jobs. */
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

  /** Queues an outcome for the job's dependents. If an outcome with the same `ending` is still waiting, the two are merged. */
  tell(job: number, end: End): void {
    const telling = this.tellings.get(job);
    if (telling === undefined) {
      this.tellings.set(job, { from: 1, ends: [end], isStored: false });
      return;
    }
    const same = telling.ends.findIndex(({ ending }, at) => at > 0 && ending === end.ending);
    const [earlier] = same > 0 ? telling.ends.splice(same, 1) : [];
    telling.ends.push(earlier === undefined ? end : mergeEnds(earlier, end));
  }

  /** Dequeues the first outcome after all dependents have received it. Returns true if the queue is now empty. */
  told(job: number): boolean {
    const telling = this.tellings.get(job) as FanOut;
    telling.ends.shift();
    telling.from = 1;
    if (telling.ends.length > 0) return false;
    this.forgetTelling(job);
    return true;
  }

  /** Persists the progress of a fan-out that this log entry can't finish. */
  keepTelling(job: number): void {
    const telling = this.tellings.get(job);
    if (telling === undefined) return;
    telling.isStored = true;
    this.cold.put(coldKeys.telling(job), encodeFanOut(telling));
  }

  forgetTelling(job: number): void {
    if (this.tellings.get(job)?.isStored) this.cold.del(coldKeys.telling(job));
    this.tellings.delete(job);
  }

  restoreEdges(job: number, value: Uint8Array): void {
    this.hold(job, decodeFollower(value));
  }

  restoreTelling(job: number, value: Uint8Array): void {
    this.tellings.set(job, decodeFanOut(value));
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

/** Records that the job has consumed this span of root runs. Returns the span, extended to cover any root runs skipped before it. */
function advance(chain: Chain, { from, to }: DueSpan, isRun: boolean): DueSpan {
  const span = { from: chain.skippedFrom === 0 ? from : Math.min(from, chain.skippedFrom), to };
  chain.done = Math.max(chain.done, to);
  chain.skippedFrom = isRun ? 0 : span.from;
  if (isRun) chain.last = span;
  return span;
}
