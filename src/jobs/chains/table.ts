// The dependency graph, and what each dependent is still waiting for. The graph is stored in the database. It is also kept in memory,
// because it is read whenever a run ends.
// - A dependent receives each upstream outcome once, in order. An outcome that meets the dependent's condition is kept until a run uses it.
// - Most dependents keep only the newest outcome of each upstream job. A join keeps a few, because it needs outcomes that all stem from the
//   same run of the root job (spans.ts).
// - Notifying many dependents takes several log entries. Progress is stored as a job number, since job numbers survive restarts.

import { BugError } from "../../base/errors.ts";
import { commonSpan, endFor, mergeEnds, noEnd, unnumbered, type DueSpan, type End } from "./spans.ts";
import { coldKeys, type ColdRows } from "../tables/cold.ts";
import { SortedNumbers } from "../tables/sortednumbers.ts";
import { ByteReader, ByteWriter } from "../../base/bytes.ts";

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

// Defines and encodes the stored rows. If a row doesn't refer to a run of the root job (spans.ts), it keeps the format of
// state version 2.

/** A dependency on one upstream job. */
export type Edge = {
  /** The upstream job's number, or 0 once it can produce no more outcomes. */
  upstream: number;
  /** Which upstream outcomes satisfy this dependency, as an index into `countingEnds`. */
  readonly on: number;
  /** Outcomes that match `on` and that no run has consumed yet, oldest first. Only a join keeps more than one. */
  ends: readonly End[];
};

/** A job's position and progress in its chain. */
export type Chain = {
  /** The root job, as "uid id". If the upstream paths lead to more than one root, this is empty and the job is its own root. */
  readonly first: string;
  /** How the root job must end for this job to run. This is a bit mask over `countingEnds`, combined from all upstream paths. */
  readonly asks: number;
  /** The newest root run for which this job has consumed outcomes. */
  done: number;
  /** The span of this job's newest run. */
  last: DueSpan;
  /** The oldest root run that was skipped since `last`, or 0 if none was. */
  skippedFrom: number;
};

/** A dependent job. Rows from before state version 3 get their `chain` on first use. */
type FollowerRow = { readonly edges: readonly Edge[]; chain: Chain | undefined };

/** Outcomes that a job's dependents haven't all received yet. Delivery of `ends[0]` resumes at job number `from`. */
type FanOut = { from: number; readonly ends: End[]; isStored: boolean };

export const noEnds: readonly End[] = [];

const PLAIN = 1;
const NUMBERED = 2;
const scratch = new ByteWriter(1_024);

function encodeFollower({ edges, chain }: FollowerRow): Uint8Array {
  scratch.u8(chain === undefined ? PLAIN : NUMBERED);
  if (chain !== undefined) {
    scratch.string(chain.first);
    scratch.u8(chain.asks);
    for (const run of [chain.done, chain.last.from, chain.last.to, chain.skippedFrom]) scratch.u48(run);
  }
  for (const { upstream, on, ends } of edges) {
    scratch.u32(upstream);
    if (chain === undefined) {
      scratch.u8(on | ((ends[0]?.ending ?? 0) << 4));
      scratch.u48(ends[0]?.ordinal ?? 0);
    } else {
      scratch.u8(on | (ends.length << 4));
      for (const end of ends) writeEnd(end, NUMBERED);
    }
  }
  return scratch.copy();
}

function decodeFollower(value: Uint8Array): FollowerRow {
  const input = new ByteReader(value);
  const form = input.u8();
  const chain = form === PLAIN ? undefined : readChain(input);
  const edges: Edge[] = [];
  while (input.left > 0) {
    const upstream = input.u32();
    const bits = input.u8();
    const ends =
      form === PLAIN
        ? [{ ordinal: input.u48(), ending: bits >>> 4, ...unnumbered }].filter(({ ordinal }) => ordinal !== 0)
        : Array.from({ length: bits >>> 4 }, () => readEnd(input, form));
    edges.push({ upstream, on: bits & 15, ends: ends.length === 0 ? noEnds : ends });
  }
  return { edges, chain };
}

function encodeFanOut({ from, ends }: FanOut): Uint8Array {
  const form = ends.some(({ to }) => to !== 0) ? NUMBERED : PLAIN;
  scratch.u8(form);
  scratch.u32(from);
  for (const end of ends) writeEnd(end, form);
  return scratch.copy();
}

function decodeFanOut(value: Uint8Array): FanOut {
  const input = new ByteReader(value);
  const form = input.u8();
  const from = input.u32();
  const ends: End[] = [];
  while (input.left > 0) ends.push(readEnd(input, form));
  return { from, ends, isStored: true };
}

function writeEnd({ ordinal, ending, from, to }: End, form: number): void {
  scratch.u48(ordinal);
  scratch.u8(ending);
  if (form === PLAIN) return;
  scratch.u48(from);
  scratch.u48(to);
}

function readEnd(input: ByteReader, form: number): End {
  return { ordinal: input.u48(), ending: input.u8(), ...(form === PLAIN ? unnumbered : readSpan(input)) };
}

function readChain(input: ByteReader): Chain {
  return { first: input.string(), asks: input.u8(), done: input.u48(), last: readSpan(input), skippedFrom: input.u48() };
}

function readSpan(input: ByteReader): DueSpan {
  return { from: input.u48(), to: input.u48() };
}
