// Owns: what `pawl start` does when the disk fills up completely. LevelDB can't go on after a failed write, so the node fails as it does
// for any disk error. But this cause can be watched: the process waits for space, and starts the node again from what is on disk.
// (F1) Nothing of the failed node is used again.

import type { Door } from "../../api/http/startup-server.ts";
import { PawlError, messageOf } from "../../base/errors.ts";
import { shortageOf, unlimitedSpace, type FreeSpace } from "../../base/freespace.ts";
import { diskReserve, limits } from "../../limits.ts";
import type { RunningNode } from "../../node.ts";
import type { System } from "../../system.ts";

export type Life = Omit<RunningNode, "client">;

export type RestartParts = {
  readonly system: System;
  readonly freeSpace: () => Promise<FreeSpace>;
  readonly start: (door: Door | undefined) => Promise<Life>;
  /** Answers callers while there is no node. */
  readonly openDoor: (refusal: PawlError) => Promise<Door | undefined>;
  readonly complain: (error: PawlError) => void;
};

/** Of the disk's reserve: what must be free for the first start. It doubles with each start that runs out of space. */
const FIRST_SHARE = 1 / 8;

/** Undefined for other failures, and for a disk that shows free space, as under a quota: then there is nothing to wait for. */
export async function fullDiskError(error: unknown, freeSpace: RestartParts["freeSpace"]): Promise<PawlError | undefined> {
  // LevelDB reports only the system's text.
  if (!/ENOSPC|No space left on device/.test(messageOf(error))) return undefined;
  const shortage = shortageOf(await freeSpace().catch(() => unlimitedSpace), diskReserve);
  return shortage === undefined ? undefined : new PawlError("io", `the data directory's disk is full (${shortage})`, { cause: error });
}

/** The node, over all the lives that a full disk gives it. */
export function outlastingFullDisks(first: Life, parts: RestartParts): Omit<Life, "discard"> {
  const lives = new Lives(first, parts);
  return {
    apiAddress: first.apiAddress,
    failed: lives.lastFailure(),
    stop: () => lives.stop(),
    abandon: () => lives.current?.abandon(),
    isAnswering: () => lives.current?.isAnswering() ?? true,
    isLogStuck: () => (lives.current ?? first).isLogStuck(),
  };
}

class Lives {
  /** Undefined while the process waits for space. */
  current: Life | undefined;
  private readonly parts: RestartParts;
  private restart: Promise<void> | undefined;
  private isStopping = false;

  constructor(first: Life, parts: RestartParts) {
    this.current = first;
    this.parts = parts;
  }

  /** Settles only with a failure that no restart can mend. */
  async lastFailure(): Promise<unknown> {
    while (this.current !== undefined) {
      const error = await this.current.failed;
      const full = this.isStopping ? undefined : await fullDiskError(error, this.parts.freeSpace);
      if (full === undefined || this.isStopping) return error;
      await (this.restart = this.replace(this.current, full));
    }
    return new Promise(() => undefined);
  }

  async stop(): Promise<void> {
    this.isStopping = true;
    await this.restart;
    await this.current?.stop();
  }

  private async replace(failed: Life, full: PawlError): Promise<void> {
    const { complain, openDoor, start, freeSpace } = this.parts;
    const refusal = new PawlError("unavailable", `${full.message}. This node restarts automatically when you free some space`);
    complain(refusal);
    // Callers whose outcome is unknown must hear that.
    await this.pause(limits.lastAnswersMs);
    failed.abandon();
    await this.discard(failed, full);
    for (let share = FIRST_SHARE; this.current === undefined; share = Math.min(1, 2 * share)) {
      const door = await openDoor(refusal);
      await this.untilFree(share);
      if (this.isStopping) return door?.close();
      try {
        this.current = await start(door);
      } catch (error) {
        if ((await fullDiskError(error, freeSpace)) === undefined) throw error;
      }
    }
  }

  /** (F1) A node that doesn't let go ends the process after all. */
  private async discard(failed: Life, full: PawlError): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      const timer = this.parts.system.after(limits.stopMaxMs, () => reject(full));
      failed
        .discard()
        .finally(() => timer.cancel())
        .then(resolve, reject);
    });
    this.current = undefined;
  }

  private async untilFree(share: number): Promise<void> {
    do await this.pause(limits.diskCheckMs);
    while (!this.isStopping && shortageOf(await this.parts.freeSpace().catch(() => unlimitedSpace), diskReserve, share) !== undefined);
  }

  private pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.parts.system.after(ms, resolve));
  }
}
