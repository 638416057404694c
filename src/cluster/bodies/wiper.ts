// Wipes erased data from this member's disk (H35): from the files of bodies, history and output, from the state's database, and from the
// log. No file is changed in place. A new one is written, a checkpoint or the log switches to it, and only then is the old one removed.
// Every step can be repeated, so a member that restarts simply begins again.

import { PawlError } from "../../base/errors.ts";
import type { Parts } from "../../base/parts.ts";
import { segmentOf } from "../../jobs/bodies.ts";
import type { State } from "../../jobs/state.ts";
import { erasedNote, type Erasure } from "../../jobs/tables/erasures.ts";
import { erasureLimits } from "../../limits/erasure.ts";
import type { StateStage } from "../../storage/copies/statestage.ts";
import type { Kv } from "../../storage/disk.ts";
import type { HistoryStore } from "../../storage/history.ts";
import type { RaftLog } from "../../storage/log.ts";
import type { System, Timer } from "../../system.ts";
import type { OutputErasure, OutputLeft } from "../../worker/types.ts";
import type { Checkpointer } from "../upkeep/checkpointer.ts";
import { wipeOutput } from "./output-wipe.ts";

export type WiperParts = {
  readonly state: State;
  readonly history: HistoryStore;
  readonly log: RaftLog;
  readonly kv: Kv;
  readonly stage: Pick<StateStage, "copy" | "discard">;
  readonly checkpointer: Pick<Checkpointer, "hurry" | "index">;
  readonly space: { readonly isLow: boolean };
  readonly system: System;
  readonly eraseOutput: (erasure: OutputErasure) => Promise<OutputLeft>;
  /** Gives the replica a turn, in which a checkpoint can begin. */
  wake(): void;
  wiped(index: number): void;
  failed(error: unknown): void;
};

class Stopped extends Error {}

export class Wiper {
  private readonly parts: WiperParts;
  private wipedIndex = 0;
  private isStopped = false;
  private wiping: Promise<void> | undefined;
  private waiting: { readonly timer: Timer | undefined; readonly stop: () => void } | undefined;

  constructor(parts: WiperParts) {
    this.parts = parts;
  }

  /** Called in every turn. */
  look(): void {
    const { erasures } = this.parts.state;
    if (erasures.size === 0 || this.wiping !== undefined || this.isStopped || erasures.wipeIndex <= this.wipedIndex) return;
    this.wiping = this.wipe(erasures.wipeIndex).then(
      () => void (this.wiping = undefined),
      (error: unknown) => (error instanceof Stopped ? undefined : this.parts.failed(error)),
    );
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    this.waiting?.timer?.cancel();
    this.waiting?.stop();
    await this.wiping;
  }

  private async wipe(upTo: number): Promise<void> {
    const { state, log, stage, checkpointer } = this.parts;
    const erasures = [...state.erasures.rows.values()].filter(({ wipeIndex }) => wipeIndex > this.wipedIndex);
    const staged = stage.copy;
    await this.wipeBodies(erasures);
    await this.wipeHistory(erasures);
    await this.wipeOutput(erasures);
    while (checkpointer.index < upTo) await this.checkpoint();
    await this.wipeState();
    log.roll();
    while (log.isRolling) await this.checkpoint(erasureLimits.waitMs);
    await log.idle();
    // The log has moved on since, so a snapshot that was partly received before won't be continued.
    while (staged !== undefined && stage.copy === staged) await stage.discard().catch((error: unknown) => this.unlessBusy(error));
    this.wipedIndex = upTo;
    this.parts.wiped(upTo);
  }

  private async wipeBodies(erasures: readonly Erasure[]): Promise<void> {
    const { bodies } = this.parts.history;
    const erased = erasures.flatMap((each) => each.bodies);
    for (const [segment, own] of Map.groupBy(erased, ([place]) => segmentOf(place))) {
      // A body that is fetched later could come from a member that hasn't wiped it.
      await this.until(() => own.every(([place]) => bodies.holeAt(place) === undefined));
      await this.work(bodies.erase(segment, new Map(own)));
    }
    const isGone = bodies.watchRemovals();
    while (!isGone()) await this.checkpoint(erasureLimits.waitMs);
  }

  private async wipeHistory(erasures: readonly Erasure[]): Promise<void> {
    const { history } = this.parts;
    const ordinals = new Set(erasures.flatMap((each) => each.ordinals));
    await this.until(() => ordinals.size === 0 || history.hole === undefined);
    await this.work(history.rewriteNotes(ordinals, erasedNote));
    await this.checkpoint();
  }

  private wipeOutput(erasures: readonly Erasure[]): Promise<void> {
    const { state, history } = this.parts;
    const search = (parts: Parts): Promise<void> => this.until(() => history.hole === undefined).then(() => this.work(parts));
    const erased = erasures.flatMap((each) => each.sequences);
    return wipeOutput({ state, history, search, erase: (erasure) => this.eraseOutput(erasure) }, erased);
  }

  private async eraseOutput(erasure: OutputErasure): Promise<readonly number[]> {
    for (;;) {
      const left = await this.stoppable<OutputLeft>(
        (resolve) => void this.parts.eraseOutput(erasure).then(resolve, (error: unknown) => this.parts.failed(error)),
      );
      if (left !== undefined) return left;
      await this.pause(erasureLimits.pollMs);
    }
  }

  /**
   * LevelDB keeps old values until it merges their file with one from a higher level. A table that was written straight to the lowest level
   * has none above it, so a checkpoint comes between the two steps. The last one deletes the files that a reader kept alive.
   */
  private async wipeState(): Promise<void> {
    const { kv, space } = this.parts;
    await this.until(() => !space.isLow);
    const isPurged = kv.purgeValues?.();
    while (isPurged?.() === false) await this.checkpoint();
    await kv.writeOut();
    await this.checkpoint();
    await kv.reclaim("!", "\u{10ffff}", Number.POSITIVE_INFINITY);
    await this.checkpoint();
    await kv.writeOut();
  }

  /** Waits for a checkpoint that begins after this call. */
  private async checkpoint(afterMs = 0): Promise<void> {
    await this.pause(afterMs);
    const isTaken = this.parts.checkpointer.hurry();
    this.parts.wake();
    await this.until(isTaken, erasureLimits.sliceMs);
  }

  /** A new file takes room before the old one goes. */
  private async work(parts: Parts): Promise<void> {
    const { system, space } = this.parts;
    for (let isDone = false; !isDone;) {
      await this.pause(erasureLimits.sliceMs);
      await this.until(() => !space.isLow);
      const endMs = system.monotonicMs() + erasureLimits.sliceMs;
      do isDone = parts.next().done === true;
      while (!isDone && system.monotonicMs() < endMs);
    }
  }

  private async until(isMet: () => boolean, everyMs: number = erasureLimits.waitMs): Promise<void> {
    while (!isMet()) await this.pause(everyMs);
  }

  private unlessBusy(error: unknown): Promise<void> {
    if (!(error instanceof PawlError) || error.code !== "conflict") throw error;
    return this.pause(erasureLimits.waitMs);
  }

  private pause(forMs: number): Promise<void> {
    return this.stoppable((resolve) => this.parts.system.after(forMs, resolve));
  }

  private stoppable<T = void>(begin: (resolve: (value: T) => void) => Timer | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.isStopped) return reject(new Stopped());
      this.waiting = { timer: begin(resolve), stop: () => reject(new Stopped()) };
    });
  }
}
