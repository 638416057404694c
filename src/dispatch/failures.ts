// The leader's evidence that a node fails runs that other nodes complete, by namespace, job type and placement. A type is tracked
// only from its first failure, so a cluster without failures pays nothing.
// - Bad payloads and pinned jobs never complete elsewhere, so they confirm nothing.
// - When a target is down, or a type often fails, every node has failures. None is then a witness against another.

import type { ClassSpec } from "../definition/spec.ts";
import { fitnessLimits } from "../limits/fitness.ts";

/** One session's results with one job type. */
export class ResultTally {
  /** Failures since its last success, how many different runs they were, and how many of those a witness has completed since. */
  streak = 0;
  runs = 0;
  confirmed = 0;
  streakSinceMs = 0;
  failedAtMs = Number.NEGATIVE_INFINITY;
  completedAtMs = Number.NEGATIVE_INFINITY;
  trialAtMs = Number.NEGATIVE_INFINITY;
  /** How many runs could have been its trial since the last one. */
  runsSinceTrial = 0;
  /** How many last attempts it has got as a suspect. */
  lastResorts = 0;
  /** Like `runs`, up to `oftenRuns`. This outlasts the counts, because another node's runs may take long. */
  failingRuns = 0;
  private recent = 0;
  private recentFailures = 0;

  count(isFailure: boolean, nowMs: number): void {
    if (this.recent >= fitnessLimits.recentAttempts) [this.recent, this.recentFailures] = [this.recent / 2, this.recentFailures / 2];
    this.recent++;
    this.recentFailures += Number(isFailure);
    if (!isFailure) {
      [this.streak, this.runs, this.confirmed, this.lastResorts, this.completedAtMs] = [0, 0, 0, 0, nowMs];
      return;
    }
    if (this.streak++ === 0) this.streakSinceMs = nowMs;
    this.failedAtMs = nowMs;
  }

  get isFailing(): boolean {
    return this.failingRuns > 0;
  }

  get isWitness(): boolean {
    return this.recentFailures <= fitnessLimits.witnessFailureShare * this.recent;
  }

  get isSuspect(): boolean {
    return this.streak >= fitnessLimits.suspectFailures && this.confirmed >= fitnessLimits.suspectConfirmations;
  }

  /** Whether last attempts should avoid it, as long as there is a witness. */
  get isDoubted(): boolean {
    return this.isSuspect || this.runs >= fitnessLimits.doubtRuns;
  }

  get endedAtMs(): number {
    return Math.max(this.failedAtMs, this.completedAtMs);
  }

  hasExpired(nowMs: number): boolean {
    const keptMs = this.isSuspect ? fitnessLimits.suspectKeptMs : fitnessLimits.evidenceKeptMs;
    return nowMs - this.endedAtMs >= keptMs;
  }

  forgetCounts(): void {
    [this.streak, this.runs, this.confirmed, this.lastResorts, this.recent, this.recentFailures] = [0, 0, 0, 0, 0, 0];
  }
}

export type FailingType = {
  readonly namespace: string;
  readonly jobType: string;
  readonly tallies: Map<number, ResultTally>;
  hasWorkflows: boolean;
};
type Failure = { readonly tally: ResultTally; readonly atMs: number };

const names = new WeakMap<ClassSpec, string>();

export function typeName(spec: ClassSpec): string {
  let name = names.get(spec);
  // With the tags in the name, a pinned job's failures say nothing about other jobs of its type.
  if (name === undefined) names.set(spec, (name = [spec.namespace ?? "default", spec.jobType, ...spec.placement.tags].join(" ")));
  return name;
}

export class Failures {
  readonly types = new Map<string, FailingType>();
  /** Whether a node has become doubted or suspect, or has stopped being so. The reader resets it. */
  hasNews = false;
  /** Rises whenever a node starts or stops failing a type. */
  version = 0;
  /** Each run's latest failure, in two generations, because removing the oldest key of a large map is slow. */
  private failedRuns = new Map<number, Failure>();
  private olderRuns = new Map<number, Failure>();

  failed(spec: ClassSpec, session: number, sequence: number, nowMs: number, isWorkflow = false): void {
    const { types } = this;
    const name = typeName(spec);
    if (!types.has(name) && types.size < fitnessLimits.failingTypesMax) {
      types.set(name, { namespace: spec.namespace ?? "default", jobType: spec.jobType, tallies: new Map(), hasWorkflows: false });
    }
    const type = types.get(name);
    if (type !== undefined) type.hasWorkflows ||= isWorkflow;
    const tally = this.count(name, session, true, nowMs);
    if (tally === undefined) return;
    const before = this.failureInStreak(sequence);
    if (before?.tally !== tally && ++tally.runs === fitnessLimits.doubtRuns) this.hasNews = true;
    this.noteFailingRuns(tally, Math.max(tally.failingRuns, Math.min(tally.runs, fitnessLimits.oftenRuns), 1));
    if (2 * this.failedRuns.size >= fitnessLimits.failedRunsMax) [this.olderRuns, this.failedRuns] = [this.failedRuns, new Map()];
    this.failedRuns.set(sequence, { tally, atMs: nowMs });
  }

  completed(spec: ClassSpec, session: number, sequence: number, nowMs: number): void {
    const witness = this.count(typeName(spec), session, false, nowMs);
    const failure = witness?.isWitness === true ? this.failureInStreak(sequence) : undefined;
    if (failure === undefined) return;
    if (++failure.tally.confirmed === fitnessLimits.suspectConfirmations) this.hasNews = true;
  }

  private noteFailingRuns(tally: ResultTally, runs: number): void {
    if (tally.failingRuns !== runs) this.version++;
    tally.failingRuns = runs;
  }

  /** The run's latest failure, unless that node has succeeded since. */
  private failureInStreak(sequence: number): Failure | undefined {
    const failure = this.failedRuns.get(sequence) ?? this.olderRuns.get(sequence);
    return failure !== undefined && failure.tally.streak > 0 && failure.atMs >= failure.tally.streakSinceMs ? failure : undefined;
  }

  private count(name: string, session: number, isFailure: boolean, nowMs: number): ResultTally | undefined {
    const tallies = this.types.get(name)?.tallies;
    if (tallies === undefined) return undefined;
    let tally = tallies.get(session);
    if (tally === undefined) tallies.set(session, (tally = new ResultTally()));
    const { isDoubted } = tally;
    if (!isFailure) this.noteFailingRuns(tally, 0);
    tally.count(isFailure, nowMs);
    this.hasNews ||= isDoubted !== tally.isDoubted;
    return tally;
  }

  /** Drops old evidence, and that of ended sessions. */
  expire(isOpen: (session: number) => boolean, nowMs: number): void {
    for (const [name, { tallies }] of this.types) {
      for (const [session, tally] of tallies) {
        if (!isOpen(session) || (tally.hasExpired(nowMs) && !tally.isFailing)) tallies.delete(session);
        else if (tally.hasExpired(nowMs)) tally.forgetCounts();
      }
      const keptMs = (tally: ResultTally): number => (tally.isFailing ? fitnessLimits.failingKeptMs : fitnessLimits.suspectKeptMs);
      if ([...tallies.values()].some((tally) => nowMs - tally.failedAtMs < keptMs(tally))) continue;
      this.types.delete(name);
      this.version++;
    }
    if (this.types.size === 0 && this.failedRuns.size > 0) [this.olderRuns, this.failedRuns] = [new Map(), new Map()];
  }
}
