// Asks the leader how many runs are waiting. Requests are throttled and shared between callers. The result is undefined if the leader
// doesn't respond in time.

import type { Waits } from "../../../jobs/views.ts";
import { limits } from "../../../limits.ts";
import type { System, Timer } from "../../../system.ts";

const REQUEST = "waits?";
const RESPONSE = "waits!";

export type WaitsIo = {
  readonly system: System;
  leader(): string | undefined;
  /** Returns the local counts if this node is the leader. */
  own(queues?: readonly string[]): Waits | undefined;
  send(to: string, message: readonly unknown[]): boolean;
};

type PendingRequest = { readonly atMs: number; readonly waits: Promise<Waits | undefined> };

export class LeaderWaits {
  private readonly io: WaitsIo;
  private asked: PendingRequest | undefined;
  private last = 0;
  private readonly pending = new Map<unknown, (waits: Waits | undefined) => void>();

  constructor(io: WaitsIo) {
    this.io = io;
  }

  /** The counts of the named `queues` are exact, however many others there are. */
  async now(queues?: readonly string[]): Promise<Waits | undefined> {
    const all = this.io.own() ?? (await this.askForAll());
    return queues !== undefined && all?.isSampled === true ? (this.io.own(queues) ?? this.ask(queues)) : all;
  }

  private askForAll(): Promise<Waits | undefined> {
    const nowMs = this.io.system.monotonicMs();
    if (this.asked === undefined || nowMs - this.asked.atMs >= limits.waitsAskMs) this.asked = { atMs: nowMs, waits: this.ask() };
    return this.asked.waits;
  }

  private ask(queues?: readonly string[]): Promise<Waits | undefined> {
    const { io } = this;
    const [leader, number] = [io.leader(), ++this.last];
    if (leader === undefined || !io.send(leader, [REQUEST, number, ...(queues ? [queues] : [])])) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const tell = (waits: Waits | undefined): void => {
        this.pending.delete(number);
        timer.cancel();
        resolve(waits);
      };
      const timer: Timer = io.system.after(limits.waitsAskMs, () => tell(undefined));
      this.pending.set(number, tell);
    });
  }

  /** Handles a peer's message. Returns false if the message isn't about waiting runs. */
  take(from: string, [kind, number, body]: readonly unknown[]): boolean {
    if (kind === REQUEST)
      this.io.send(from, [RESPONSE, number, JSON.stringify(this.io.own(Array.isArray(body) ? body : undefined) ?? null)]);
    if (kind === RESPONSE && typeof body === "string") this.pending.get(number)?.((JSON.parse(body) as Waits | null) ?? undefined);
    return kind === REQUEST || kind === RESPONSE;
  }
}
