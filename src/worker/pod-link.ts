// Reports an attempt's pod to the cluster: which pod it is, and why it is waiting (H31). The worker retries each write until the cluster
// accepts or rejects it, or the attempt ends.

import type { Alternative, PodAttempt, PodRef, PodTakeover, PodWrite } from "../jobs/pods/types.ts";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";
import type { PodHost } from "./executor.ts";
import { cut } from "./results.ts";

/** Resolves with whether the write was accepted, or with undefined if that is unknown. */
export type WritePod = (write: PodWrite) => Promise<boolean | undefined>;

export function isWritten(error: { readonly code: string } | undefined): boolean | undefined {
  if (error === undefined) return true;
  return error.code === "stale_token" ? false : undefined;
}

type PodStart = Omit<PodAttempt, "adoptions"> & {
  readonly timeoutMs: number;
  readonly takeover: PodTakeover | undefined;
  readonly alternative: Alternative | undefined;
};

type PodIo = {
  readonly system: Pick<System, "after">;
  readonly write: WritePod;
  /** The attempt's signal. */
  readonly signal: AbortSignal;
  /** Called if the cluster rejects the pod because this worker no longer owns the attempt. */
  refused(): void;
};

export class PodLink {
  readonly host: PodHost;
  /** Whether the cluster may have recorded a pod for this attempt. */
  mayBeBound: boolean;
  private readonly attempt: PodAttempt;
  private readonly io: PodIo;
  private readonly released = new AbortController();
  private serial = 0;
  private waiting = "";
  private isReporting = false;
  private hasEnded = false;

  constructor({ sequence, token, timeoutMs, takeover, alternative }: PodStart, io: PodIo) {
    this.attempt = { sequence, token, adoptions: takeover?.adoptions ?? 0 };
    this.io = io;
    this.mayBeBound = takeover !== undefined;
    this.host = {
      adopted: takeover?.pod,
      overdueSinceMs: takeover !== undefined && takeover.leftMs <= 0 ? takeover.startAtMs + timeoutMs : undefined,
      alternative,
      released: this.released.signal,
      bind: (pod) => this.bind(pod),
      waiting: (reason) => void this.report(cut(reason).toWellFormed()),
    };
  }

  get isWaiting(): boolean {
    return this.waiting !== "";
  }

  end(): void {
    this.hasEnded = true;
  }

  release(reason: Error): void {
    this.end();
    this.released.abort(reason);
  }

  private async bind({ namespace, name, uid }: PodRef): Promise<boolean> {
    const { signal } = this.io;
    this.mayBeBound = true;
    while (!signal.aborted && !this.hasEnded) {
      const isBound = await this.write({ namespace, name, uid });
      if (isBound === true) return !signal.aborted;
      if (isBound === undefined) await this.pause();
      else if (!signal.aborted) this.io.refused();
    }
    return false;
  }

  private async report(reason: string): Promise<void> {
    let stored: string | undefined = this.waiting;
    this.waiting = reason;
    if (this.isReporting) return;
    this.isReporting = true;
    while (stored !== this.waiting && !this.hasEnded) {
      const sent: string = this.waiting;
      stored = (await this.write()) === undefined ? undefined : sent;
      await this.pause();
    }
    this.isReporting = false;
  }

  private write(pod?: PodRef): Promise<boolean | undefined> {
    return this.io.write({ ...this.attempt, serial: ++this.serial, pod, waiting: this.waiting });
  }

  private pause(): Promise<void> {
    return new Promise((resolve) => this.io.system.after(limits.podWriteMs, resolve));
  }
}
