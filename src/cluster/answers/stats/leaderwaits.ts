// Asks the leader how many runs are waiting. Requests are throttled and shared between callers. The result is undefined if the leader
// doesn't respond in time.
// (W2) Many teams may poll for their own counts, so the leader caches the result. The longer it took to compute, the longer it is kept.

import type { Waits } from "../../../jobs/views.ts";
import { limits } from "../../../limits.ts";
import type { System, Timer } from "../../../system.ts";

const REQUEST = "waits?";
const RESPONSE = "waits!";

export type WaitsIo = {
  readonly system: System;
  leader(): string | undefined;
  /** Returns the local counts if this node is the leader. */
  own(): Waits | undefined;
  send(to: string, message: readonly unknown[]): boolean;
};

type PendingRequest = { readonly number: number; readonly atMs: number; readonly waits: Promise<Waits | undefined> };

export class LeaderWaits {
  private readonly io: WaitsIo;
  private asked: PendingRequest | undefined;
  private looked: { readonly waits: Waits; readonly untilMs: number } | undefined;
  private last = 0;
  private tell: (waits: Waits | undefined) => void = () => undefined;

  constructor(io: WaitsIo) {
    this.io = io;
  }

  now(): Promise<Waits | undefined> {
    const { io } = this;
    const own = io.own();
    if (own !== undefined) return Promise.resolve(own);
    const nowMs = io.system.monotonicMs();
    if (this.asked === undefined || nowMs - this.asked.atMs >= limits.waitsAskMs) {
      this.asked = { number: ++this.last, atMs: nowMs, waits: this.ask(this.last) };
    }
    return this.asked.waits;
  }

  /** Like `now`, but the result is cached even when this node is the leader (W2). */
  forTeams(): Promise<Waits | undefined> {
    const { system } = this.io;
    const beganMs = system.monotonicMs();
    if (this.looked !== undefined && beganMs < this.looked.untilMs) return Promise.resolve(this.looked.waits);
    const waits = this.io.own();
    if (waits === undefined) return this.now();
    const endedMs = system.monotonicMs();
    this.looked = { waits, untilMs: endedMs + limits.countsRest * (endedMs - beganMs) };
    return Promise.resolve(waits);
  }

  private ask(number: number): Promise<Waits | undefined> {
    const { io } = this;
    const leader = io.leader();
    if (leader === undefined || !io.send(leader, [REQUEST, number])) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const timer: Timer = io.system.after(limits.waitsAskMs, () => resolve(undefined));
      this.tell = (waits) => {
        timer.cancel();
        resolve(waits);
      };
    });
  }

  /** Handles a peer's message. Returns false if the message isn't about waiting runs. */
  take(from: string, [kind, number, text]: readonly unknown[]): boolean {
    if (kind === REQUEST) this.io.send(from, [RESPONSE, number, JSON.stringify(this.io.own() ?? null)]);
    if (kind === RESPONSE && number === this.last && typeof text === "string") this.tell((JSON.parse(text) as Waits | null) ?? undefined);
    return kind === REQUEST || kind === RESPONSE;
  }
}
