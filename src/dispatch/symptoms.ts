// The leader's memory of what is wrong with nodes that still count as up. Each symptom ends by itself, so no message has to revoke one.

import { fitnessLimits } from "../limits/fitness.ts";

/** A member's main thread hasn't answered, or it hasn't stored and applied what is committed. */
export type Delay = { readonly kind: "blocked" | "behind"; readonly forMs: number };
/** What a member tells the leader of its own session, or of a worker whose last open call has ended without a response. */
export type SymptomMessage = {
  readonly kind: "symptom";
  readonly session: number;
  readonly symptom: Delay["kind"] | "hung_up";
  readonly forMs: number;
};

type MemberLog = { readonly session: number; readonly match: number };

/** Returns what a member should report, if anything. */
export function delayOf(blockedMs: number, behindMs: number): Delay | undefined {
  if (blockedMs >= fitnessLimits.symptomMinMs) return { kind: "blocked", forMs: blockedMs };
  return behindMs >= fitnessLimits.symptomMinMs ? { kind: "behind", forMs: behindMs } : undefined;
}

/** Everything is keyed by session, so a restarted node begins without symptoms. */
export class Symptoms {
  /** Sessions whose process has exited or hung up, until they are heard again. */
  readonly gone = new Set<number>();
  /** Workers that hung up at one member after another had heard them. They have exited or moved, and a heartbeat will tell which. */
  readonly missing = new Set<number>();
  /** Workers that were heard again after that. They replace their open calls, so their hang-ups elsewhere mean nothing. */
  private readonly movers = new Set<number>();
  private readonly delays = new Map<number, Delay & { readonly seenAtMs: number }>();
  /** The commit index that each member has to reach next, and since when. */
  private goals = new Map<number, { readonly index: number; readonly sinceMs: number }>();

  hungUp(session: number, isAtCurrentMember: boolean): void {
    if (isAtCurrentMember) this.gone.add(session);
    else if (!this.movers.has(session)) this.missing.add(session);
  }

  /** Returns whether the node was thought to be gone. */
  heard(session: number): boolean {
    if (this.missing.delete(session)) this.movers.add(session);
    return this.gone.delete(session);
  }

  delayed(session: number, delay: Delay, nowMs: number): void {
    const known = this.delayOf(session, nowMs);
    const forMs = known?.kind === delay.kind ? Math.max(known.forMs, delay.forMs) : delay.forMs;
    if (known?.kind !== "blocked" || delay.kind === "blocked") this.delays.set(session, { kind: delay.kind, forMs, seenAtMs: nowMs });
  }

  delayOf(session: number, nowMs: number): Delay | undefined {
    const delay = this.delays.get(session);
    if (delay === undefined || nowMs - delay.seenAtMs < fitnessLimits.symptomKeptMs[delay.kind]) return delay;
    this.delays.delete(session);
    return undefined;
  }

  /** Times how long each member takes to acknowledge what is committed. A member can't see a slow link. */
  compareLogs(members: readonly MemberLog[], commit: number, nowMs: number): void {
    const before = this.goals;
    if (before.size === 0 && members.every(({ match }) => match >= commit)) return;
    this.goals = new Map();
    for (const { session, match } of members.filter((each) => each.match < commit)) {
      const known = before.get(session);
      const goal = known !== undefined && match < known.index ? known : { index: commit, sinceMs: nowMs };
      this.goals.set(session, goal);
      const delay = delayOf(0, nowMs - goal.sinceMs);
      if (delay !== undefined) this.delayed(session, delay, nowMs);
    }
  }

  forget(session: number): void {
    this.gone.delete(session);
    this.missing.delete(session);
    this.movers.delete(session);
    this.delays.delete(session);
  }
}
