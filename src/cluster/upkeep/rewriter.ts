// Paces a member's slow work on its files, and sees that it never causes a shortage of disk space (H49). A new file takes room before the
// old one goes. So rewrites run one at a time, start only if they fit, and are dropped if room runs out.

import type { Parts, Rewrite } from "../../base/parts.ts";
import { limits } from "../../limits.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import { spaceLimits } from "../../limits/space.ts";
import type { System, Timer } from "../../system.ts";
import type { Checkpointer } from "./checkpointer.ts";
import type { DiskSpace } from "./diskspace.ts";

type RewriterParts = {
  readonly checkpointer: Pick<Checkpointer, "hurry">;
  readonly space: Pick<DiskSpace, "isLow" | "scale" | "freeBytesNow">;
  readonly system: Pick<System, "monotonicMs" | "after">;
  /** Gives the replica a turn, in which a checkpoint can begin. */
  wake(): void;
  failed(error: unknown): void;
};

/** A file that doesn't fit can shrink or expire meanwhile. */
const CHECKS_PER_ATTEMPT = 8;

/** Every wait rejects with this once the replica stops. */
class Stopped extends Error {}

export class Rewriter {
  private readonly parts: RewriterParts;
  private readonly waits = new Set<() => void>();
  private readonly tasks = new Map<object, Promise<void>>();
  private isStopped = false;
  private isBusy = false;

  constructor(parts: RewriterParts) {
    this.parts = parts;
  }

  /** Does nothing while the owner's last task is under way. A task waits only through this class, so that it can be stopped. */
  start(owner: object, task: () => Promise<void>): void {
    if (this.isStopped || this.tasks.has(owner)) return;
    const failed = (error: unknown): void => (error instanceof Stopped ? undefined : this.parts.failed(error));
    const ended = task().then(() => void this.tasks.delete(owner), failed);
    this.tasks.set(owner, ended);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    for (const stop of this.waits) stop();
    await Promise.all(this.tasks.values());
  }

  /** Starts again until it has fitted. `lacks` is told how many more bytes it waits for, and 0 once it goes on. */
  async run(begin: () => Rewrite, lacks: (bytes: number) => void = () => undefined): Promise<void> {
    for (let bytes = await this.attempt(begin()); bytes > 0; bytes = await this.attempt(begin())) {
      // This removes the files that were replaced so far.
      await this.checkpoint();
      await this.pause(limits.diskCheckMs);
      await this.untilFits(bytes, lacks, CHECKS_PER_ATTEMPT);
    }
    lacks(0);
  }

  /** Returns 0 if it has finished, or else the size of the file that didn't fit above `floorBytes`. */
  async attempt(rewrite: Rewrite, floorBytes?: number): Promise<number> {
    while (this.isBusy) await this.pause(erasureLimits.sliceMs);
    this.isBusy = true;
    try {
      const bytes = await this.whileItFits(rewrite, this.parts.space.scale * (floorBytes ?? this.floorBytes));
      rewrite.return();
      return bytes;
    } finally {
      this.isBusy = false;
    }
  }

  private async whileItFits(rewrite: Rewrite, floorBytes: number): Promise<number> {
    for (let bytes = 0; ;) {
      await this.pause(erasureLimits.sliceMs);
      const { done, value } = this.slice(rewrite);
      if (done === true) return 0;
      if (value !== undefined) bytes = value;
      const { scale } = this.parts.space;
      const neededBytes = value === undefined ? marginFor(bytes, scale) : roomFor(bytes, scale);
      if (bytes > 0 && (await this.parts.space.freeBytesNow()) < floorBytes + neededBytes) return bytes;
    }
  }

  /** For work that can't be dropped once it has begun. */
  async untilFits(bytes: number, lacks: (bytes: number) => void, checksMax = Infinity): Promise<void> {
    for (let checks = 0; checks < checksMax; checks++) {
      const { scale } = this.parts.space;
      const lackedBytes = Math.max(0, scale * this.floorBytes + roomFor(bytes, scale) - (await this.parts.space.freeBytesNow()));
      lacks(lackedBytes);
      if (lackedBytes === 0) return;
      await this.pause(limits.diskCheckMs);
    }
  }

  /** A disk that is low refuses new jobs anyway, and an erasure must not have to wait for that to end. */
  private get floorBytes(): number {
    return this.parts.space.isLow ? limits.diskReserveBytes / 2 : limits.diskReserveBytes;
  }

  /** For work that takes no room. */
  async read(parts: Parts): Promise<void> {
    do await this.pause(erasureLimits.sliceMs);
    while (this.slice(parts).done !== true);
  }

  private slice(parts: Rewrite): IteratorResult<number | void, void> {
    const { system } = this.parts;
    for (const endMs = system.monotonicMs() + erasureLimits.sliceMs; ;) {
      const part = parts.next();
      if (part.done === true || part.value !== undefined || system.monotonicMs() >= endMs) return part;
    }
  }

  /** Waits for a checkpoint that begins after this call. */
  async checkpoint(afterMs = 0): Promise<void> {
    await this.pause(afterMs);
    const isTaken = this.parts.checkpointer.hurry();
    this.parts.wake();
    await this.until(isTaken, erasureLimits.sliceMs);
  }

  async until(isMet: () => boolean, everyMs: number = erasureLimits.waitMs): Promise<void> {
    while (!isMet()) await this.pause(everyMs);
  }

  pause(forMs: number): Promise<void> {
    return this.stoppable((resolve) => this.parts.system.after(forMs, resolve));
  }

  stoppable<T = void>(begin: (resolve: (value: T) => void) => Timer | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.isStopped) return reject(new Stopped());
      const stop = (): void => {
        timer?.cancel();
        reject(new Stopped());
      };
      this.waits.add(stop);
      const timer = begin((value) => {
        this.waits.delete(stop);
        resolve(value);
      });
    });
  }
}

function marginFor(bytes: number, scale: number): number {
  return Math.min(bytes, scale * spaceLimits.marginBytes);
}

/** The second margin is for what others write meanwhile. */
function roomFor(bytes: number, scale: number): number {
  return bytes + 2 * marginFor(bytes, scale);
}
