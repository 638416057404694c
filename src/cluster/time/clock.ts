// Owns: which time the leader may propose. Wall clocks decide when a job is due and nothing else; one wrong clock must not move the
// replicated one (H13). Which time a node goes by that has no others is singlenode.ts's.
// (T1) The leader's time goes on with its monotonic clock from the newest entry; further ahead only when a majority of wall clocks
//      agree with its own.
// (T2) While they do not, nothing is fired and no due time is computed; nor while its own clock is far from the median of all, behind
//      it as well as ahead, and another node could do better: until that one leads, jobs would be late by as much.
// (T3) Every replica knows from the entries since when somebody has looked after due times without a break: while any wait, a leader
//      writes an entry every few seconds, if only to say so. What a leader planned and never got into the log does not count, or the next
//      one would know of another break than it, and judge otherwise of what was missed.
// (T4) Time in which nothing was due is no break, though no entry tells of it: a leader knows that he looked. Who leads next may take
//      the end of that time for one; nothing had waited then, so that he only catches up what he could as well have skipped.
// (T5) A gap of a few seconds, such as an election, is a break only for jobs whose `misfire.within` is shorter than it.

import type { System } from "../../system.ts";
import { limits } from "../../limits.ts";
import { clockDoubt, exactTimeAlone, ownTime, timeAlone, type ClockBase } from "./singlenode.ts";
import { offsetsOf, SkewAlarm } from "./skew.ts";
import { healthLimits } from "../../limits/health.ts";

export type Reading = { readonly nowMs: number; readonly trusted: boolean };

/** A node's wall clock, as heard at a monotonic time of this node: it is projected from there, so that a step of the own clock shows. */
type Sample = { readonly wallMs: number; readonly atMs: number };

type Gap = { readonly seconds: number; readonly endMs: number };

/**
 * Since when due times were looked after without a break, and until when (T3). `gaps` are the short ones since then (T5), oldest first.
 * Each is shorter than the one before it, in whole seconds, so there are only a few.
 */
type Service = { readonly sinceMs: number; readonly untilMs: number; readonly gaps: readonly Gap[] };

const none: Service = { sinceMs: Number.NEGATIVE_INFINITY, untilMs: Number.NEGATIVE_INFINITY, gaps: [] };

/** With one more entry: behind a gap service begins anew, and so it does where the clock was set back to before it. */
function withEntry({ sinceMs, untilMs, gaps }: Service, clockMs: number): Service {
  if (clockMs < sinceMs || clockMs - untilMs > limits.servedGapMs) return { sinceMs: clockMs, untilMs: clockMs, gaps: [] };
  if (clockMs < untilMs) return { sinceMs, untilMs, gaps: gaps.map((gap) => ({ ...gap, endMs: Math.min(gap.endMs, clockMs) })) };
  if (clockMs - untilMs <= limits.servedGapMinMs) return { sinceMs, untilMs: clockMs, gaps };
  const seconds = Math.ceil((clockMs - untilMs) / 1_000);
  return { sinceMs, untilMs: clockMs, gaps: [...gaps.filter((gap) => gap.seconds > seconds), { seconds, endMs: clockMs }] };
}

export class TrustedClock {
  private readonly system: System;
  private readonly self: string;
  private others: readonly string[] = [];
  private quorum = 1;
  private baseMs = 0;
  private baseMonotonicMs = 0;
  private confirmed = false;
  private readonly samples = new Map<string, Sample>();
  private readonly recentSkews = new Map<string, readonly number[]>();

  private readonly skew: SkewAlarm;
  /** By the entries that were applied; with this leader's that are on their way; with the one that it is planning. */
  private inLog = none;
  private onItsWay = none;
  private planned = none;
  /** Until when this node's clock counts as far from the others'. */
  private farUntilMs = Number.NEGATIVE_INFINITY;

  constructor(system: System, self: string, alarm: (message: string) => void) {
    this.system = system;
    this.self = self;
    this.skew = new SkewAlarm(alarm);
  }

  /** Whose clocks count from now on. */
  setVoters(voters: readonly string[]): void {
    this.others = voters.filter((id) => id !== this.self);
    this.quorum = Math.floor(voters.length / 2) + 1;
    if (!this.isAlone) this.baseMs = Math.floor(this.baseMs);
  }

  /**
   * An entry with this clock was applied; it was made at `monotonicMs` of this node, or just now if by another. After it the replicated
   * clock shows `replicatedMs`: less, if the entry set it back.
   */
  applied(clockMs: number, monotonicMs: number, replicatedMs = clockMs): void {
    this.inLog = withEntry(this.inLog, Math.min(clockMs, replicatedMs));
    if (replicatedMs < clockMs || this.inLog.untilMs >= this.onItsWay.untilMs) this.planned = this.onItsWay = this.inLog;
    this.goOn(clockMs, monotonicMs, replicatedMs);
  }

  /** This node leads from now on: what it had on its way in an earlier term may never have become an entry (T3). */
  leads(): void {
    this.planned = this.onItsWay = this.inLog;
  }

  /** Nothing is due now (T4). */
  rests(): void {
    const { nowMs, trusted } = this.read();
    if (!trusted || nowMs - this.inLog.untilMs < limits.servedBeatMs) return;
    this.planned = this.onItsWay = this.inLog = { ...this.inLog, untilMs: nowMs };
  }

  /** What is due at this time is being looked after; it counts once that is proposed (T3). */
  plans(clockMs: number): void {
    this.planned = withEntry(this.onItsWay, clockMs);
  }

  /** This leader has proposed an entry with this clock at `monotonicMs`. */
  proposed(clockMs: number, monotonicMs: number): void {
    this.planned = this.onItsWay = withEntry(this.onItsWay, clockMs);
    if (!this.isAlone) return this.goOn(clockMs, monotonicMs, clockMs);
    // No wall clock may be there to correct this node, so an entry must cost it no time, not even the fraction that was rounded off.
    const [wallMs, nowMs] = [Math.floor(this.system.wallMs()), this.system.monotonicMs()];
    const exactMs = Math.max(clockMs, exactTimeAlone({ baseMs: this.baseMs, elapsedMs: nowMs - this.baseMonotonicMs }, wallMs, false));
    this.goOn(exactMs, nowMs, exactMs);
  }

  private goOn(clockMs: number, monotonicMs: number, replicatedMs: number): void {
    this.confirmed = false;
    if (clockMs < this.baseMs && replicatedMs >= clockMs) return;
    if (this.isAlone && clockMs === this.baseMs && replicatedMs >= clockMs && clockMs > 0) return;
    this.baseMs = Math.min(clockMs, replicatedMs);
    this.baseMonotonicMs = monotonicMs;
  }

  /** For a job with this `misfire.within` (T3, T5). */
  servedSinceMs(withinMs = Number.POSITIVE_INFINITY): number {
    const { sinceMs, gaps } = this.planned;
    return gaps.findLast(({ seconds }) => seconds * 1_000 > withinMs)?.endMs ?? sinceMs;
  }

  /** What this node's wall clock shows, if a majority of all agrees with it; undefined if not. */
  agreedWallMs(): number | undefined {
    const wallMs = Math.floor(this.system.wallMs());
    return this.agreed(this.system.monotonicMs(), wallMs) ? wallMs : undefined;
  }

  heard(node: string, wallMs: number): void {
    const nowMs = this.system.monotonicMs();
    const earlier = this.wallOf(node, nowMs) === undefined ? [] : (this.recentSkews.get(node) ?? []);
    this.recentSkews.set(node, [...earlier, Math.round(wallMs - this.system.wallMs())].slice(-healthLimits.skewSamples));
    this.samples.set(node, { wallMs, atMs: nowMs });
    const offsets = offsetsOf(this.walls(nowMs).set(this.self, this.system.wallMs()));
    this.skew.look(offsets, nowMs);
    const isFar = Math.abs(offsets.get(this.self) ?? 0) > limits.clockSkewMaxMs && this.better() !== undefined;
    this.farUntilMs = isFar ? nowMs + limits.clockSampleMaxMs : Number.NEGATIVE_INFINITY;
  }

  /** An operator says that this node's wall clock is right, however far it is ahead: now, not for ever; the next entry ends it. */
  confirm(): void {
    this.confirmed = true;
  }

  read(): Reading {
    const wallMs = Math.floor(this.system.wallMs());
    const nowMs = this.system.monotonicMs();
    if (this.isAlone) {
      const since = { baseMs: this.baseMs, elapsedMs: nowMs - this.baseMonotonicMs };
      return { nowMs: timeAlone(since, wallMs, this.confirmed), trusted: true };
    }
    // A cluster whose clock was never set has no time to go on from.
    const allowedMs = this.baseMs === 0 ? 0 : Math.floor(this.baseMs + (nowMs - this.baseMonotonicMs));
    if (wallMs <= allowedMs) return { nowMs: Math.max(wallMs, this.baseMs), trusted: nowMs >= this.farUntilMs };
    if (this.agreed(nowMs, wallMs) && (this.baseMs === 0 || this.confirmed || wallMs - allowedMs <= limits.clockMaxGapMs)) {
      return { nowMs: wallMs, trusted: true };
    }
    return { nowMs: allowedMs, trusted: this.baseMs > 0 && wallMs - allowedMs <= limits.clockAgreementMs };
  }

  private get isAlone(): boolean {
    return this.others.length === 0;
  }

  /** What a node that has no others counts from. */
  get base(): ClockBase | undefined {
    return this.isAlone ? { clockMs: this.baseMs, monotonicMs: this.baseMonotonicMs } : undefined;
  }

  /** The time of a node that has no others, while it distrusts its machine's clock. */
  ownMs(): number | undefined {
    const { base, system } = this;
    return base && ownTime(base, system.monotonicMs(), system.wallMs());
  }

  /** What is wrong with the clock of a node that has no others; undefined when it is followed. */
  doubt(): string | undefined {
    return this.isAlone ? clockDoubt(this.read().nowMs, this.system.wallMs()) : undefined;
  }

  /** Whether what read() says is far behind this node's wall clock: no majority agrees with that yet. */
  get isBehind(): boolean {
    return !this.isAlone && this.system.wallMs() - this.read().nowMs > limits.clockSkewAlarmMs;
  }

  private agreed(nowMs: number, wallMs: number): boolean {
    let agreeing = 1;
    for (const id of this.others) {
      const other = this.wallOf(id, nowMs);
      if (other !== undefined && Math.abs(other - wallMs) <= limits.clockAgreementMs) agreeing++;
    }
    return agreeing >= this.quorum;
  }

  /** What another node's wall clock shows now; undefined when it was not heard of late. */
  private wallOf(id: string, nowMs: number): number | undefined {
    const sample = this.samples.get(id);
    return sample && nowMs - sample.atMs < limits.clockSampleMaxMs ? sample.wallMs + (nowMs - sample.atMs) : undefined;
  }

  /** How far another node's wall clock is ahead of this one's; undefined when it was not heard of late. */
  skewMs(id: string): number | undefined {
    const wallMs = this.wallOf(id, this.system.monotonicMs());
    return wallMs === undefined ? undefined : Math.round(wallMs - this.system.wallMs());
  }

  /** The smallest skew of the last few beats, because a delayed beat makes a good clock look slow. */
  steadySkewMs(id: string): number | undefined {
    if (this.skewMs(id) === undefined) return undefined;
    return this.recentSkews.get(id)?.reduce((least, each) => (Math.abs(each) < Math.abs(least) ? each : least));
  }

  /** The wall clocks of the other nodes that were heard of late. */
  private walls(nowMs: number): Map<string, number> {
    const walls = new Map<string, number>();
    for (const id of this.others) {
      const wallMs = this.wallOf(id, nowMs);
      if (wallMs !== undefined) walls.set(id, wallMs);
    }
    return walls;
  }

  /** Another node whose wall clock agrees with a majority, to hand leadership to; undefined when none is known. */
  better(): string | undefined {
    const walls = this.walls(this.system.monotonicMs());
    const near = (wallMs: number): number =>
      [...walls.values()].filter((other) => Math.abs(other - wallMs) <= limits.clockAgreementMs).length;
    return [...walls.keys()].find((id) => near(walls.get(id) as number) >= this.quorum);
  }
}
