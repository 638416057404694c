// Waits for many job results over a few connections. A job can't be added to a long poll that is already open. So once a few long polls are
// open, further `result()` calls share a short poll. Transient failures are retried for as long as any call is waiting.

import { PawlError } from "../base/errors.ts";
import { worthRetrying } from "../client/caller.ts";
import { libraryLimits } from "../limits/library.ts";
import type { System } from "../system.ts";
import { hasCode } from "./errors.ts";
import { API, type ClusterLink } from "./link.ts";
import type { OutcomeSource, PendingResult, WireOutcome } from "./outcomes.ts";

type Kind = "full" | "partial" | "short";
type Poll = { readonly kind: Kind; readonly waiters: Set<PendingResult>; readonly stop: AbortController };

const { waitersPerPollMax, partialPollsMax, longPollMs, shortPollMs, fullPollPauseMs, pollRetryMs } = libraryLimits;

export class ResultPolls implements OutcomeSource {
  readonly system: System;
  readonly waiters = new Set<PendingResult>();
  private readonly link: ClusterLink;
  private readonly idle = new Set<PendingResult>();
  private readonly polls = new Set<Poll>();
  private isScheduled = false;

  constructor(link: ClusterLink) {
    this.link = link;
    this.system = link.system;
  }

  add(waiter: PendingResult): void {
    this.waiters.add(waiter);
    this.idle.add(waiter);
    this.schedule();
  }

  remove(waiter: PendingResult): void {
    this.waiters.delete(waiter);
    this.idle.delete(waiter);
    for (const { waiters, stop } of this.polls) if (waiters.delete(waiter) && waiters.size === 0) stop.abort();
  }

  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.system.soon(() => {
      this.isScheduled = false;
      for (let kind = this.nextKind(); kind !== undefined; kind = this.nextKind()) {
        void this.run({ kind, waiters: new Set([...this.idle].slice(0, waitersPerPollMax)), stop: new AbortController() });
      }
    });
  }

  private nextKind(): Kind | undefined {
    if (this.idle.size === 0) return undefined;
    if (this.idle.size >= waitersPerPollMax) return "full";
    const count = (wanted: Kind): number => [...this.polls].filter(({ kind }) => kind === wanted).length;
    if (count("partial") < partialPollsMax) return "partial";
    return count("short") === 0 ? "short" : undefined;
  }

  private async run(poll: Poll): Promise<void> {
    const { kind, waiters, stop } = poll;
    this.polls.add(poll);
    for (const waiter of waiters) this.idle.delete(waiter);
    await this.ask([...waiters], kind === "short" ? shortPollMs : longPollMs, stop.signal);
    const pauseMs = Math.floor((fullPollPauseMs * waiters.size) / waitersPerPollMax);
    if (pauseMs > 0) await this.link.sleep(pauseMs, stop.signal);
    this.polls.delete(poll);
    for (const waiter of waiters) this.idle.add(waiter);
    this.schedule();
  }

  private async ask(waiters: readonly PendingResult[], waitMs: number, signal: AbortSignal): Promise<void> {
    const body = { jobs: waiters.map(({ id, receipt, seen }) => ({ job_id: id, receipt, seen })), wait: `${waitMs}ms` };
    try {
      const call = { method: "POST", path: `${API}/results`, body, waitMs, signal } as const;
      const { results } = await this.link.json<{ results: (WireOutcome & { index: number })[] }>(call);
      for (const outcome of results) waiters[outcome.index]?.update(outcome);
    } catch (error) {
      if (hasCode(error, "invalid", "too_large") && waiters.length > 1) {
        // One waiter's invalid receipt must not fail the other waiters, so keep halving the list until that waiter is isolated.
        const half = waiters.length >> 1;
        for (const part of [waiters.slice(0, half), waiters.slice(half)]) await this.ask(part, 0, signal);
        return;
      }
      if (!isTemporary(error)) return waiters.forEach((waiter) => waiter.fail(error));
      await this.link.sleep(pollRetryMs, signal);
    }
  }
}

function isTemporary(error: unknown): boolean {
  return error instanceof PawlError && worthRetrying.has(error.code);
}
