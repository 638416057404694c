// Sends an attempt's checkpoints to the log, at most one per second. If several are saved in between, the newest wins.
// (C2) If possible, the last checkpoint is committed before a failure is reported, so the next attempt resumes from that checkpoint.
// (C3) If checkpoints can't be saved, the attempt continues, and a single warning is added to its output.

import { messageOf, PawlError } from "../base/errors.ts";
import type { SavedProgress } from "../jobs/about.ts";
import { limits } from "../limits.ts";
import type { System, Timer } from "../system.ts";
import type { StepDisplay } from "../handler/host.ts";
import type { StepInProgress } from "../jobs/results.ts";

/** Resolves once the checkpoint is committed. */
export type SendCheckpoint = (executionId: string, tokenCounter: number, progress: SavedProgress) => Promise<void>;

/** If a checkpoint is rejected with one of these codes, all later checkpoints will be rejected too. */
const FATAL_CODES: ReadonlySet<string> = new Set(["stale_token", "conflict", "not_found", "upgrade_pending"]);

export class Checkpoints {
  private readonly system: System;
  private readonly send: (progress: SavedProgress) => Promise<void>;
  private readonly warn: (text: string) => void;
  private newest: string | undefined;
  private sending: Promise<void> | undefined;
  private timer: Timer | undefined;
  private sentAtMs = Number.NEGATIVE_INFINITY;
  private sent = 0;
  private isOver = false;
  private hasWarned = false;

  constructor(system: System, send: (progress: SavedProgress) => Promise<void>, warn: (text: string) => void) {
    this.system = system;
    this.send = send;
    this.warn = warn;
  }

  save(text: string): void {
    if (this.isOver) return;
    this.newest = text;
    this.sendSoon();
  }

  /** Flushes the last checkpoint after the attempt has failed (C2). */
  async settle(): Promise<void> {
    await this.sending;
    this.timer?.cancel();
    if (this.newest !== undefined) await this.sendNow();
    this.end();
  }

  end(): void {
    this.isOver = true;
    this.newest = undefined;
    this.timer?.cancel();
  }

  private sendSoon(): void {
    if (this.sending !== undefined || this.timer !== undefined) return;
    const waitMs = this.sentAtMs + limits.progressEveryMs - this.system.monotonicMs();
    if (waitMs <= 0) return void this.sendNow();
    this.timer = this.system.after(waitMs, () => {
      this.timer = undefined;
      this.sendSoon();
    });
  }

  private sendNow(): Promise<void> {
    const text = this.newest as string;
    this.newest = undefined;
    this.sentAtMs = this.system.monotonicMs();
    this.sending = this.send({ text, serial: ++this.sent })
      .catch((error: unknown) => this.refused(text, error))
      .then(() => {
        this.sending = undefined;
        if (this.newest !== undefined && !this.isOver) this.sendSoon();
      });
    return this.sending;
  }

  private refused(text: string, error: unknown): void {
    if (!this.hasWarned) this.warn(messageOf(error));
    this.hasWarned = true;
    if (error instanceof PawlError && FATAL_CODES.has(error.code)) this.end();
    else this.newest ??= text;
  }
}

// Passes on a handler's progress, at a limited rate, and its current step.

/** Sends the newest value once per interval. Each call checks the clock, as timers don't fire while a handler blocks the event loop. */
export function throttledProgress(system: System, send: (text: string) => void): (text: string) => void {
  let newest = "";
  let nextAtMs = Number.NEGATIVE_INFINITY;
  let timer: Timer | undefined;
  const flush = (): void => {
    timer?.cancel();
    timer = undefined;
    nextAtMs = system.monotonicMs() + limits.progressShareMs;
    send(newest);
  };
  return (text) => {
    newest = text;
    const waitMs = nextAtMs - system.monotonicMs();
    if (waitMs <= 0) flush();
    else timer ??= system.after(waitMs, flush);
  };
}

export function stepDisplay(system: System, send: (step: StepInProgress | null) => void): StepDisplay {
  const wallMs = (sinceMs: number): number => Math.round(system.wallMs() - (system.monotonicMs() - sinceMs));
  return { system, show: (step) => send(step === undefined ? null : { name: step.name, startedAtMs: wallMs(step.sinceMs) }) };
}
