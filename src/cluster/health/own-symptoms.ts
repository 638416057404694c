// What a member tells the leader about its own delays (H57). The core thread sends the beats, but the main thread runs the jobs.

import { delayOf, type SymptomMessage } from "../../dispatch/symptoms.ts";
import { limits } from "../../limits.ts";
import { fitnessLimits } from "../../limits/fitness.ts";
import type { Freshness } from "../members/contact.ts";

type Member = { readonly freshness: Freshness };

/** Called with each beat. */
export function ownSymptom(
  { freshness }: Member,
  mainThread: MainThreadProbe | undefined,
  session: number,
  nowMs: number,
): SymptomMessage | undefined {
  const delay = delayOf(mainThread?.blockedMs(nowMs) ?? 0, nowMs - freshness.behindSinceMs);
  return delay && { kind: "symptom", session, symptom: delay.kind, forMs: delay.forMs };
}

export class MainThreadProbe {
  private readonly ask: () => void;
  private lookedAtMs = Number.NEGATIVE_INFINITY;
  private askedAtMs = Number.NEGATIVE_INFINITY;
  private waitedMs: number | undefined;

  /** `ask` makes the main thread call `answered`. */
  constructor(ask: () => void) {
    this.ask = ask;
  }

  /** A gap of more than a beat between two calls means that the whole process was paused, which doesn't count. */
  blockedMs(nowMs: number): number {
    if (this.waitedMs !== undefined) this.waitedMs += Math.min(nowMs - this.lookedAtMs, 1.5 * limits.beatMs);
    else if (nowMs - this.askedAtMs >= fitnessLimits.probeEveryMs) {
      [this.askedAtMs, this.waitedMs] = [nowMs, 0];
      this.ask();
    }
    this.lookedAtMs = nowMs;
    return this.waitedMs ?? 0;
  }

  /** A message that the main thread sent on its own is as good as an answer, and spares it the next question. */
  heard(nowMs: number): void {
    this.askedAtMs = nowMs;
  }

  answered(): void {
    this.waitedMs = undefined;
  }
}
