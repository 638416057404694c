// Gives back the room of old copies while a disk is low, and paces the work that makes them (H49). A payload that moves to a body or to a
// dead letter is written at once. Its old copy stays in a block, a file of values or a table, until that is rewritten.

import type { Command } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import { BLOCK_JOBS, definitionOf, withoutDeparted, type Definitions } from "../../jobs/tables/definitionrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { limits } from "../../limits.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { spaceLimits } from "../../limits/space.ts";
import type { Kv } from "../../storage/disk.ts";
import type { ColdRows } from "../../storage/state/coldrows.ts";
import { piecesOf, tableBytesIn } from "../../storage/key-spans.ts";
import type { DeadRange } from "../../storage/state/deadranges.ts";
import type { DiskSpace } from "./diskspace.ts";
import type { Rewriter } from "./rewriter.ts";
import type { Parts } from "../../base/parts.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";

export type ReclaimerParts = {
  readonly state: State;
  readonly kv: Pick<Kv, "reclaim" | "writeOut" | "tables" | "shrinkValues">;
  readonly cold: Pick<ColdRows, "totalBytes" | "oldCopies" | "dead">;
  readonly store: { isReclaimPaced: boolean };
  readonly bodies: { readonly totalBytes: number };
  readonly space: Pick<
    DiskSpace,
    | "stepBytes"
    | "compactionBytes"
    | "scaledFreeBytes"
    | "free"
    | "isLow"
    | "lacksMajority"
    | "isExhausted"
    | "isAnyExhausted"
    | "isAnyBehind"
    | "wrote"
  >;
  readonly rewriter: Pick<Rewriter, "start" | "checkpoint" | "read" | "pause" | "until">;
  /** Gives the replica a turn. */
  wake(): void;
};

/** What the leader's work asks before it moves payloads. */
export type DiskPace = Pick<Reclaimer, "stepBytes" | "mustWait" | "mayFile" | "startsMax" | "planned">;
type Lead = { add(command: Command): void };

/** An entry moves only a quarter of a step, in case its jobs are larger than expected. */
export function bytesPerEntry(pace: DiskPace | undefined): number {
  return (pace?.stepBytes ?? Infinity) / 4;
}

/** How many jobs of this one's size an entry may move. */
export function jobsPerEntry(state: State, job: number, pace: DiskPace | undefined): number {
  const bytes = bytesPerEntry(pace);
  return bytes === Infinity ? Infinity : Math.ceil(bytes / definitionOf(state, job).specJson.length);
}

export class Reclaimer {
  /** How much may be written before its old copies have gone. Infinity while all disks have room. */
  stepBytes = Infinity;
  private readonly parts: ReclaimerParts;
  private leading: { readonly lead: Lead; readonly blocks: StaleBlocks } | undefined;
  /** The old copies have gone for this much of `writtenBytes`. */
  private settledBytes = 0;
  private seenBytes = 0;
  private tidiedIndex = 0;
  private tidyAtMs = 0;
  /** When starts were last allowed, and `writtenBytes` then. */
  private started = { atMs: 0, bytes: 0 };
  /** What the end of a run may move, by the runs that were planned lately. */
  private runBytes = 0;

  constructor(parts: ReclaimerParts) {
    this.parts = parts;
  }

  get writtenBytes(): number {
    return this.parts.cold.totalBytes + this.parts.bodies.totalBytes;
  }

  get isBehind(): boolean {
    return this.writtenBytes - this.settledBytes >= this.stepBytes;
  }

  private get isAnyBehind(): boolean {
    return this.stepBytes !== Infinity && (this.isBehind || this.parts.space.isAnyBehind);
  }

  /** Whether archiving and bulk deletions wait. */
  get mustWait(): boolean {
    return this.isAnyBehind || this.parts.space.isExhausted;
  }

  /** No job waits for filing, so it also rests for a follower that has no room left. */
  get mayFile(): boolean {
    return !this.mustWait && !this.parts.space.isAnyExhausted;
  }

  /**
   * How many runs the next entry may start. Their ends can move payloads too, but due jobs must run, so starts only slow down. They
   * don't for a follower that the cluster can do without.
   */
  startsMax(nowMs: number): number {
    const { state, space } = this.parts;
    if (this.stepBytes === Infinity || !(space.isLow || space.lacksMajority)) return Infinity;
    const [perEntry, runs] = [this.typicalJobsPerEntry(), Math.ceil(this.stepBytes / 4 / this.runBytes)];
    // All running jobs may end at once, so their payloads should fit into a step.
    const isCrowded = state.nodes.rows.reduce((sum, { running }) => sum + running, 0) >= 2 * runs;
    if (runs === Infinity || (!isCrowded && !this.isAnyBehind)) return Math.min(perEntry, runs);
    const pauseMs = isCrowded ? Infinity : ((this.writtenBytes - this.started.bytes) / this.stepBytes) * spaceLimits.slowStepMs;
    if (nowMs < this.started.atMs + Math.min(pauseMs, spaceLimits.slowPauseMaxMs)) return 0;
    this.started = { atMs: nowMs, bytes: this.writtenBytes };
    const atSlowRate = Math.floor((4 * runs * spaceLimits.slowPauseMaxMs) / spaceLimits.slowStepMs);
    return Math.max(Math.min(spaceLimits.slowStartsMax, Math.ceil(runs / 4)), Math.min(perEntry, atSlowRate));
  }

  /** Takes the wheel's items of an entry. A recurring job keeps its payload where it is. */
  planned(items: Uint32Array): void {
    if (this.stepBytes === Infinity || items.length === 0) return;
    const { state } = this.parts;
    const stride = Math.ceil(items.length / spaceLimits.slowStartsMax);
    let [bytes, count] = [0, 0];
    for (let at = 0; at < items.length; at += stride, count++) {
      const slot = state.liveOfItem(items[at] as number);
      const job = slot === 0 ? (items[at] as number) : (state.live.job[slot] as number);
      if (state.jobs.has(job, jobFlags.oneShot)) bytes += definitionOf(state, job).specJson.length;
    }
    this.runBytes += (bytes / count - this.runBytes) * Math.min(1, items.length / spaceLimits.slowStartsMax);
  }

  /** Bounds an entry before the size of its jobs is known, by the smaller of two in the table. */
  private typicalJobsPerEntry(): number {
    const { state } = this.parts;
    const { pool } = state.jobs;
    if (this.stepBytes === Infinity || pool.count === 0) return Infinity;
    const samples = [1, 2].map((thirds) => pool.nextUsed(Math.floor((pool.end * thirds) / 3)) || pool.nextUsed(0));
    return Math.max(...samples.map((job) => jobsPerEntry(state, job, this)));
  }

  /** Called in every turn. */
  look(nowMs: number, lead: Lead | undefined): void {
    const { state, space, rewriter } = this.parts;
    const [newBytes, hadRoom] = [this.writtenBytes - this.seenBytes, this.stepBytes === Infinity];
    this.seenBytes += newBytes;
    space.wrote(newBytes);
    this.stepBytes = space.stepBytes;
    this.parts.store.isReclaimPaced = this.stepBytes !== Infinity;
    if (hadRoom) this.settledBytes = this.seenBytes;
    if (this.stepBytes === Infinity) return void (this.leading = undefined);
    if (hadRoom) this.begin();
    if (lead !== this.leading?.lead) this.leading = lead && { lead, blocks: new StaleBlocks(state) };
    const isTidying = nowMs >= this.tidyAtMs && state.appliedIndex !== this.tidiedIndex;
    if (!isTidying && this.seenBytes - this.settledBytes < this.stepBytes / 2) return;
    this.tidyAtMs = nowMs + spaceLimits.tidyMs;
    rewriter.start(this, () => this.round(isTidying));
  }

  /** What was counted while there was room may have gone long ago, so it justifies no long compaction. */
  private begin(): void {
    this.tidiedIndex = 0;
    this.parts.cold.oldCopies.extract((range) => !this.isCheap(range));
  }

  /** With `isTidying`, it also takes small amounts, where that is cheap. */
  private async round(isTidying: boolean): Promise<void> {
    const { state, space, rewriter } = this.parts;
    const { leading } = this;
    const dueBytes = this.writtenBytes - this.settledBytes;
    if (isTidying) this.tidiedIndex = space.isExhausted ? 0 : state.appliedIndex;
    if (dueBytes >= this.stepBytes * spaceLimits.leastShare) await rewriter.checkpoint();
    await this.giveBack(isTidying);
    for (let from: number | undefined = 0; from !== undefined && leading !== undefined && this.mayScrub(leading.lead);) {
      const batch: BlockBatch = { keys: [], bytes: 0, next: from };
      await rewriter.read(leading.blocks.gather(batch, this.stepBytes / 2));
      if (batch.keys.length > 0) await this.scrub(leading.lead, batch, isTidying);
      from = batch.next;
    }
    this.settledBytes = Math.min(this.writtenBytes, this.settledBytes + dueBytes);
  }

  private get mayWork(): boolean {
    return this.stepBytes !== Infinity && this.parts.space.free.bytes >= spaceLimits.reclaimMinBytes;
  }

  private mayScrub(lead: Lead): boolean {
    return this.leading?.lead === lead && this.mayWork;
  }

  /** Blocks are replicated, so only an entry can rewrite them. */
  private async scrub(lead: Lead, { keys, bytes }: BlockBatch, isTidying: boolean): Promise<void> {
    const { state, space, rewriter } = this.parts;
    await rewriter.until(() => !space.isAnyBehind, erasureLimits.sliceMs);
    const { scrubs } = state.removals;
    lead.add({ kind: "scrubRows", keys, lostRuns: [] });
    this.parts.wake();
    await rewriter.until(() => state.removals.scrubs > scrubs || this.leading?.lead !== lead, erasureLimits.sliceMs);
    await rewriter.checkpoint();
    await this.giveBack(isTidying);
    this.settledBytes += bytes;
  }

  private async giveBack(isTidying: boolean): Promise<void> {
    const { kv, cold, space, rewriter } = this.parts;
    const cheapBytes = (): number => (isTidying ? this.stepBytes * spaceLimits.leastShare : Infinity);
    const isDue = (range: DeadRange): boolean => range.bytes >= this.stepBytes / 2 || (range.bytes >= cheapBytes() && this.isCheap(range));
    while (this.mayWork) {
      space.compactionBytes = cold.oldCopies.some(isDue) ? await this.compactionBytes() : 0;
      for (const range of space.isExhausted ? [] : cold.oldCopies.extract(isDue)) await this.compact(range);
      // This also covers small rows, such as those that expire.
      const dead = space.scaledFreeBytes < spaceLimits.compactionBytes ? undefined : cold.dead.worst();
      if (dead !== undefined && this.isCheap(dead)) await this.compact(dead);
      if (kv.shrinkValues?.({ deadMaxBytes: this.stepBytes, cheapBytes: cheapBytes(), movedMaxBytes: this.stepBytes / 2 }) !== true) return;
      await rewriter.checkpoint();
    }
  }

  /** A compaction can't be stopped when room runs out. Its largest part is the first, which copies LevelDB's two top levels at once. */
  private async compactionBytes(): Promise<number> {
    const { kv, space } = this.parts;
    if (space.scaledFreeBytes >= spaceLimits.compactionBytes) return 0;
    if (space.scaledFreeBytes >= spaceLimits.exhaustedBytes) await kv.writeOut();
    return (kv.tables?.().tables ?? []).reduce((sum, { level, bytes }) => sum + (level <= 1 ? bytes : 0), spaceLimits.reclaimMinBytes);
  }

  private isCheap(range: DeadRange): boolean {
    return tableBytesIn(this.parts.kv.tables?.().tables ?? [], range) <= range.bytes * limits.deadRewriteMax;
  }

  /** In pieces, because LevelDB copies all tables that a few small files of deletions cover before it removes any. */
  private async compact(range: DeadRange): Promise<void> {
    const { kv, rewriter } = this.parts;
    for (const { from, to } of piecesOf(kv.tables?.().tables ?? [], range, Math.max(this.stepBytes / 2, spaceLimits.compactedMinBytes))) {
      if (this.stepBytes === Infinity) return;
      await kv.reclaim(from, to, Infinity);
      await rewriter.pause(0);
    }
  }
}

// Finds the blocks of definitions that still hold the payloads of jobs that have left them (H49). The job table shows which blocks have
// lost a job, so only those are read, and each only once for each loss.

/** `bytes` is what rewriting the blocks writes. `next` is the block to go on with, or undefined after the last one. */
type BlockBatch = { readonly keys: string[]; bytes: number; next: number | undefined };

const BLOCKS_PER_PART = 256;

class StaleBlocks {
  private readonly state: Definitions;
  /** By block, its signature when it was last read. */
  private readonly seen = new Map<number, number>();

  constructor(state: Definitions) {
    this.state = state;
  }

  /** The caller must have the batch rewritten, since its blocks aren't found again. */
  *gather(batch: BlockBatch, maxBytes: number): Parts {
    const { state } = this;
    for (let block = batch.next ?? 0, readBytes = 0; block * BLOCK_JOBS < state.jobs.pool.end; batch.next = ++block) {
      if (readBytes >= maxBytes || batch.keys.length >= limits.forgetKeysMax) return;
      if (block % BLOCKS_PER_PART === 0) yield;
      const signature = this.signatureOf(block);
      if (signature === 0 || signature === this.seen.get(block)) continue;
      this.seen.set(block, signature);
      const key = coldKeys.definitionBlock(block);
      const row = state.cold.get(key, "once");
      const rest = row && withoutDeparted(state, key, row);
      if (row !== undefined && rest !== undefined && row.length - rest.length >= spaceLimits.staleMinBytes) {
        batch.keys.push(key);
        batch.bytes += rest.length;
        readBytes += row.length;
      }
      yield;
    }
    batch.next = undefined;
  }

  /** 0 for a block that is whole or gone. Generations tell it from an earlier block with its number. */
  private signatureOf(block: number): number {
    const { jobs } = this.state;
    let [members, generations] = [0, 0];
    for (let place = 0; place < BLOCK_JOBS; place++) {
      const job = block * BLOCK_JOBS + place;
      if (!jobs.has(job, jobFlags.inBlock)) continue;
      members |= 1 << place;
      generations += jobs.generation[job] as number;
    }
    return members === 2 ** BLOCK_JOBS - 1 ? 0 : generations * 2 ** BLOCK_JOBS + members;
  }
}
