// Owns: whether disks are nearly full, and which changes are refused then. LevelDB does not recover from a full disk, so the last of it is
// kept for what must go on: what is due is fired, results are written, jobs are cancelled, leaders are elected.
// (S1) A node refuses growth from its callers while its own disk is low; a leader refuses it also from other nodes, while its own disk is
//      low or those that are not make no majority. What is refused was put into no entry.
// (S2) It ends by itself when space has been freed, a good deal above where it began, so that it does not flicker.

import { scaleOf, shortageOf, unlimitedSpace } from "../../base/freespace.ts";
import type { DiskForecast, DiskStep, FreeSpace } from "../../base/freespace.ts";
import { messageOf, PawlError } from "../../base/errors.ts";
import type { Change } from "../../jobs/views.ts";
import { diskReserve, diskReserveEnd, limits } from "../../limits.ts";
import { spaceLimits } from "../../limits/space.ts";
import type { Membership } from "../../raft/types.ts";
import type { System, Timer } from "../../system.ts";
import { DiskGrowth } from "./disk-growth.ts";

/** What makes a cluster larger than it was: to be said of every change. To pause and to cancel are ways out. */
const grows: Readonly<Record<Change["kind"], boolean>> = {
  manage_begin: false, manage_step: false, replace: true,
  create: true, create_many: true, update: true, trigger: true, redrive: true, put_aside: false, mute: false, skip: false, save: false,
  supersede: false,
  principal: false, record: false, secret: false, calendar: false, operate: false, end_operation: false, backfill: true, grow: false,
  store_steps: false, wake: false, pod: false, release: false, wake_job: false, summarize: true, give_up_bodies: false, signal: true,
  erase: false, free_space: false,
  cancel: false, pause: false, resume: false, cancel_execution: false, confirm_clock: false, lower_clock: false, set: false,
};
const growth: ReadonlySet<string> = new Set(Object.entries(grows).flatMap(([kind, isGrowth]) => (isGrowth ? [kind] : [])));

export type DiskSpaceParts = {
  readonly self: string;
  readonly system: System;
  readonly freeSpace: () => Promise<FreeSpace>;
  readonly membership: () => Pick<Membership, "voters">;
  readonly alarm: (message: string) => void;
  readonly measured?: (free: FreeSpace, forecast: DiskForecast | undefined) => void;
};

/** `keptUpAtMs` is when it was last not behind. */
type LowDisk = { readonly step: DiskStep; readonly atMs: number; readonly keptUpAtMs: number };

export class DiskSpace {
  /** As last seen. */
  free = unlimitedSpace;
  /** The room that a compaction is waiting for (reclaimer.ts). */
  compactionBytes = 0;
  readonly growth = new DiskGrowth();
  private shortage: string | undefined;
  private readonly parts: DiskSpaceParts;
  private readonly told = new Map<string, LowDisk>();
  private unseenBytes = 0;
  private timer: Timer | undefined;
  /** Infinity during a look. */
  private seenAtMs = Infinity;
  private stopped = false;

  constructor(parts: DiskSpaceParts) {
    this.parts = parts;
  }

  /** Looks now, and from then on again and again. */
  async watch(): Promise<void> {
    this.timer?.cancel();
    this.seenAtMs = Infinity;
    this.unseenBytes = 0;
    try {
      this.seen(await this.parts.freeSpace());
    } catch (error) {
      this.parts.alarm(`can't check free disk space: ${messageOf(error)}`);
    }
    this.seenAtMs = this.parts.system.monotonicMs();
    if (!this.stopped) this.timer = this.parts.system.after(limits.diskCheckMs, () => void this.watch(), "roughly");
  }

  /** A backlog can write more than the reserve between two timed looks. */
  wrote(bytes: number): void {
    this.unseenBytes += bytes;
    if (this.unseenBytes >= this.free.bytes * spaceLimits.unseenShare && this.seenAtMs !== Infinity) void this.watch();
  }

  stop(): void {
    this.stopped = true;
    this.timer?.cancel();
  }

  private seen(free: FreeSpace): void {
    this.free = free;
    this.growth.add(this.parts.system.monotonicMs(), free.bytes, this.scale);
    this.parts.measured?.(free, this.growth.forecast);
    const wasLow = this.isLow;
    this.shortage = shortageOf(free, wasLow ? diskReserveEnd : diskReserve, this.scale);
    if (this.isLow === wasLow) return;
    const refusing = `nearly full: new jobs, updates and triggers are refused until space is freed (${this.shortage})`;
    this.parts.alarm(`the disk is ${this.isLow ? refusing : "no longer nearly full"}`);
  }

  /** For work that writes much between two checks. `watch` reports a failure. */
  async freeBytesNow(): Promise<number> {
    return (await this.parts.freeSpace().catch(() => this.free)).bytes;
  }

  /** Below 1 on a small disk, whose reserve is smaller by this factor. */
  get scale(): number {
    return scaleOf(this.free);
  }

  /** What a large disk would have free if it were as close to its reserve. */
  get scaledFreeBytes(): number {
    return this.free.bytes / this.scale;
  }

  get isLow(): boolean {
    return this.shortage !== undefined;
  }

  /** Only a drop may take what is left. */
  get isExhausted(): boolean {
    return this.scaledFreeBytes < spaceLimits.exhaustedBytes || (this.isLow && this.free.bytes < this.compactionBytes);
  }

  private get ownStepBytes(): number {
    const { stepShare, stepMinBytes, stepMaxBytes } = spaceLimits;
    return Math.max(stepMinBytes, Math.min(stepMaxBytes, Math.floor(this.free.bytes * stepShare)));
  }

  /** The smallest step of the disks that are known to be low, or Infinity (reclaimer.ts). */
  get stepBytes(): number {
    let bytes = this.isLow ? this.ownStepBytes : Infinity;
    for (const [id, { step }] of this.told) if (this.isShort(id)) bytes = Math.min(bytes, step[0]);
    return bytes;
  }

  /** Whether to wait for another member. One whose disk hangs must not slow the cluster for long. */
  get isAnyBehind(): boolean {
    return [...this.told].some(([id, { step: [, isBehind], atMs, keptUpAtMs }]) => {
      return isBehind && this.isShort(id) && atMs - keptUpAtMs < spaceLimits.behindMaxMs;
    });
  }

  get isAnyExhausted(): boolean {
    return [...this.told].some(([id, { step: [, , isExhausted] }]) => isExhausted && this.isShort(id));
  }

  /** What this node says in its beats. */
  report(reclaimer?: { readonly isBehind: boolean }): false | DiskStep {
    return this.isLow && [this.ownStepBytes, reclaimer?.isBehind === true, this.isExhausted];
  }

  /** What another node says of its disk, with each beat to its leader. */
  heard(node: string, step: false | DiskStep): void {
    if (step === false) return void this.told.delete(node);
    const atMs = this.parts.system.monotonicMs();
    const before = step[1] && this.isShort(node) ? this.told.get(node) : undefined;
    this.told.set(node, { step, atMs, keptUpAtMs: before?.keptUpAtMs ?? atMs });
  }

  /** Why a change is refused now (S1). Only a leader hears of others' disks. */
  refusal(change: { readonly kind: string; readonly change?: { readonly kind: string } | undefined }): PawlError | undefined {
    if (!growth.has((change.change ?? change).kind)) return undefined;
    if (this.isLow) return full(`the disk of node ${this.parts.self} is nearly full (${this.shortage})`);
    // A small reserve is used up sooner. Looking more often only while jobs arrive lets an idle node sleep.
    if (this.scale < 1 && this.parts.system.monotonicMs() - this.seenAtMs > this.scale * spaceLimits.busyCheckMs) void this.watch();
    return this.lacksMajority ? full("too many disks are nearly full: the nodes with free space aren't a majority") : undefined;
  }

  /** Whether the members with room are no majority. */
  get lacksMajority(): boolean {
    return this.parts.membership().voters.some((set) => set.filter((id) => this.isShort(id)).length * 2 >= set.length);
  }

  /** As far as it is known here. */
  isShort(id: string): boolean {
    if (id === this.parts.self) return this.isLow;
    const told = this.told.get(id);
    return told !== undefined && this.parts.system.monotonicMs() - told.atMs < limits.diskToldMaxMs;
  }
}

function full(why: string): PawlError {
  const next = "free up space, for example with `pawl cluster free-space` (space is checked every few seconds)";
  return new PawlError("disk_full", `${why}; ${next}`);
}
