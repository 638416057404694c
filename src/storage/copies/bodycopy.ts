// A copy of the state with every body that it names, for a backup (H34). The bodies come after the state, as further chunks whose keys a
// state never has. So the file keeps its form, and the `pawl backup` of earlier releases can still download and verify it.

import { PawlError } from "../../base/errors.ts";
import { difference, type Range, type Ranges } from "../../base/ranges.ts";
import { limits } from "../../limits.ts";
import type { BodyBatch, BodyStore } from "../bodies.ts";
import type { KvOp } from "../disk.ts";
import { opBytes, type Chunk, type CopyEnd } from "../state/copychunk.ts";
import type { StateCopy } from "./statecopy.ts";

const KEY = "d/bodies";

export function isBodies(op: KvOp): op is Extract<KvOp, { put: string }> {
  return "put" in op && op.put === KEY;
}

/** What is left to send once the state is whole. The last range is next. */
type Rest = { readonly copy: string; readonly ranges: Range[]; number: number; end: CopyEnd };

/** Keeps the bodies readable that exist now, and a wipe from ending. */
export class PinnedBodies {
  private readonly bodies: BodyStore;
  private readonly repaired: () => Promise<void>;
  private readonly unpin: () => void;
  private isAborted = false;

  /** `repaired` waits until the node lacks no body, after a read has met damage. */
  constructor(bodies: BodyStore, repaired: () => Promise<void>) {
    this.bodies = bodies;
    this.repaired = repaired;
    this.unpin = bodies.pin(() => (this.isAborted = true));
  }

  mustHold(): void {
    if (this.isAborted) throw new PawlError("unavailable", "the backup was aborted to free disk space; start a new one");
  }

  async read(range: Range): Promise<BodyBatch> {
    this.mustHold();
    const read = (): BodyBatch | undefined => (this.isAborted ? undefined : this.bodies.batch(range, limits.copyChunkBytes));
    const batch = read() ?? (await this.repaired().then(read));
    if (batch === undefined || this.isAborted || this.bodies.isGivenUp(range))
      throw new PawlError("history_incomplete", "the bodies of some finished jobs were lost during the backup; start a new one");
    return batch;
  }

  end(): void {
    this.isAborted = true;
    this.unpin();
  }
}

export class BodyCopy {
  private readonly state: Pick<StateCopy, "next" | "end">;
  private readonly bodies: BodyStore;
  private readonly pinned: PinnedBodies;
  private readonly shared: Ranges;
  private rest: Rest | undefined;

  /** It leaves out the `shared` places. */
  constructor(
    state: Pick<StateCopy, "next" | "end">,
    bodies: BodyStore,
    repaired = (): Promise<void> => Promise.resolve(),
    shared: Ranges = [],
  ) {
    this.state = state;
    this.bodies = bodies;
    this.pinned = new PinnedBodies(bodies, repaired);
    this.shared = shared;
  }

  /** As StateCopy.next(). */
  async next(): Promise<Chunk | undefined> {
    this.pinned.mustHold();
    if (this.rest !== undefined) return this.nextBodies(this.rest);
    const chunk = await this.state.next();
    if (chunk?.end === undefined) return chunk;
    // The state was whole in this turn, so the newest durable checkpoint is still the one that was copied.
    const ranges = difference(this.bodies.durable.named, this.shared).toReversed();
    this.rest = { copy: chunk.copy, ranges, number: chunk.number, end: chunk.end };
    return ranges.length === 0 ? chunk : { ...chunk, end: undefined };
  }

  private async nextBodies(rest: Rest): Promise<Chunk | undefined> {
    const range = rest.ranges.pop();
    if (range === undefined) return void this.end();
    const batch = await this.pinned.read(range);
    if (batch.to < range.to) rest.ranges.push({ from: batch.to, to: range.to });
    const op = { put: KEY, value: batch.bytes };
    rest.end = { ...rest.end, ops: rest.end.ops + 1, bytes: rest.end.bytes + opBytes(op) };
    return { copy: rest.copy, number: ++rest.number, ops: [op], end: rest.ranges.length === 0 ? rest.end : undefined };
  }

  end(): void {
    this.state.end();
    this.pinned.end();
  }
}
