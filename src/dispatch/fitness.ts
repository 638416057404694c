// Answers "can this node take new work?" from everything that the leader knows (H57). It only steers new runs: leases, adoption and
// every-node copies go by the desk's `usable` alone.

import type { ClassSpec } from "../definition/spec.ts";
import { resultOutcome } from "../jobs/items.ts";
import type { State } from "../jobs/state.ts";
import { isWorkflow, logOf, waitsOf } from "../jobs/workflows/rules.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import type { UnfitNode } from "../jobs/views/unfit-nodes.ts";
import { fitnessLimits } from "../limits/fitness.ts";
import { Symptoms, type Delay, type SymptomMessage } from "./symptoms.ts";

export interface Leases {
  usable(session: number, nowMs: number): boolean;
  /** The member through which a worker was last heard. */
  gateOf(session: number): string | undefined;
  /** Whether a member's beats have stopped. One that is leaving still serves its workers. */
  isQuiet(session: number, nowMs: number): boolean;
  /** Whether a worker has missed a heartbeat. */
  isOverdue(session: number, nowMs: number): boolean;
}

/** What is known of one node, or of the member that a worker calls. */
type Signs = { readonly isGone: boolean; readonly delay: Delay | undefined };
type Fitness = "gone" | "last_choice" | "fit";
/** The sessions that keep failing one job type, and those that speak against them. */
type Verdict = { readonly type: FailingType; readonly doubted: ReadonlyMap<number, ResultTally>; readonly witnesses: ReadonlySet<number> };
type Logs = { readonly commit: number; readonly peers: readonly { readonly id: string; readonly match: number }[] };

/** An attempt that goes to sleep has done its part. */
const SUCCESSES: readonly number[] = [resultOutcome.completed, resultOutcome.warned, resultOutcome.snoozed];
const NONE: readonly NodeRow[] = [];

export function fitnessOf(own: Signs, member: Signs | undefined): Fitness {
  if (own.isGone) return "gone";
  return own.delay !== undefined || member?.isGone === true || member?.delay !== undefined ? "last_choice" : "fit";
}

/**
 * A job that gives up has judged its payload, which says nothing about the node. A workflow gives up at a step's final failure, and
 * goes to sleep when a step has failed.
 */
function hasFailed(state: State, slot: number, outcome: number): boolean {
  if (outcome === resultOutcome.failed || outcome === resultOutcome.timeout) return true;
  if (!isWorkflow(state, slot)) return false;
  const log = outcome === resultOutcome.snoozed ? logOf(state, slot) : undefined;
  if (log === undefined) return outcome === resultOutcome.gaveUp;
  return waitsOf(log).some(({ kind, attempt }) => kind === "retry" && attempt === state.live.attempt[slot]);
}

export class NodeFitness {
  /** Rises whenever `isLastChoice` or `shunned` would answer differently. */
  version = 0;
  private readonly failures = new Failures();
  private readonly symptoms = new Symptoms();
  private readonly state: State;
  private readonly leases: Leases;
  private lastChoices: ReadonlySet<number> = new Set();
  /** The workers that are last choices only until their next heartbeat. That is too brief for health to mention. */
  private readonly absent = new Set<number>();
  private verdicts: ReadonlyMap<string, Verdict> = new Map();
  private doubted: ReadonlySet<number> = new Set();
  private summary = "";
  private nowMs = 0;
  private reviewAtMs = Number.NEGATIVE_INFINITY;

  constructor(state: State, leases: Leases) {
    this.state = state;
    this.leases = leases;
  }

  /** `gate` is the member that passed the message on, if it is about a worker. */
  reported(from: string, { session, symptom, forMs }: SymptomMessage, nowMs: number, gate: string | undefined): void {
    if (this.state.nodes.withSession(session)?.id !== from) return;
    const isCurrent = this.leases.gateOf(session) === gate;
    if (symptom === "hung_up") this.symptoms.hungUp(session, isCurrent);
    else if (isCurrent) this.symptoms.delayed(session, { kind: symptom, forMs }, nowMs);
    this.reviewAtMs = nowMs;
  }

  exited(member: string): void {
    const session = this.state.nodes.find(member)?.session ?? 0;
    if (session !== 0) this.symptoms.gone.add(session);
    this.reviewAtMs = Number.NEGATIVE_INFINITY;
  }

  heard(session: number, hasMoved: boolean): void {
    if (this.symptoms.heard(session) || (hasMoved && this.lastChoices.has(session))) this.reviewAtMs = Number.NEGATIVE_INFINITY;
  }

  /** The attempt in `slot` has this result. */
  ended(slot: number, outcome: number, nowMs: number): void {
    const { state, failures } = this;
    const isFailure = hasFailed(state, slot, outcome);
    if (!isFailure && failures.types.size === 0) return;
    const [session, sequence] = [state.live.session[slot] as number, state.live.sequence[slot] as number];
    if (isFailure) failures.failed(state.classOfLive(slot), session, sequence, nowMs, isWorkflow(state, slot));
    else if (SUCCESSES.includes(outcome)) failures.completed(state.classOfLive(slot), session, sequence, nowMs);
  }

  sessionClosed(session: number): void {
    this.symptoms.forget(session);
  }

  /** Called in every turn of the leader, before it plans. */
  review(nowMs: number, logs?: () => Logs): void {
    this.nowMs = nowMs;
    const isDue = nowMs >= this.reviewAtMs;
    if (!isDue && !this.failures.hasNews) return;
    this.failures.hasNews = false;
    const { lastChoices, verdicts } = this;
    const { rows } = this.state.nodes;
    // A sole member has nobody to compare itself with.
    if (rows.length === 1 && rows[0]?.worker === undefined && this.failures.types.size + lastChoices.size + verdicts.size === 0) return;
    if (isDue) this.reviewSigns(logs?.());
    this.verdicts = this.judgeFailures();
    if (lastChoices.size + verdicts.size + this.lastChoices.size + this.verdicts.size === 0) return;
    this.doubted = new Set([...this.verdicts.values()].flatMap(({ doubted }) => [...doubted.keys()]));
    const judged = [...this.verdicts].map(([name, { doubted, witnesses }]) => [name, [...doubted.keys()], [...witnesses]]);
    const summary = JSON.stringify([[...this.lastChoices], judged]);
    if (summary !== this.summary) this.version++;
    this.summary = summary;
  }

  private reviewSigns(logs: Logs | undefined): void {
    const { nowMs } = this;
    const { nodes } = this.state;
    const { commit = 0, peers = [] } = logs ?? {};
    this.reviewAtMs = nowMs + fitnessLimits.reviewMs;
    const members = peers.map(({ id, match }) => ({ session: nodes.find(id)?.session ?? 0, match })).filter(({ session }) => session !== 0);
    this.symptoms.compareLogs(members, commit, nowMs);
    this.lastChoices = this.findLastChoices();
    this.failures.expire((session) => nodes.withSession(session) !== undefined, nowMs);
  }

  private signsOf(session: number): Signs {
    return { isGone: this.symptoms.gone.has(session), delay: this.symptoms.delayOf(session, this.nowMs) };
  }

  private memberSigns(id: string): Signs {
    const session = this.state.nodes.find(id)?.session ?? 0;
    const signs = this.signsOf(session);
    return this.leases.isQuiet(session, this.nowMs) ? { ...signs, isGone: true } : signs;
  }

  private findLastChoices(): ReadonlySet<number> {
    const found = new Set<number>();
    const members = new Map<string, Signs>();
    if (this.absent.size > 0) this.absent.clear();
    for (const { session } of this.state.nodes.rows) {
      if (session === 0) continue;
      const gate = this.leases.gateOf(session);
      if (gate !== undefined && !members.has(gate)) members.set(gate, this.memberSigns(gate));
      const fitness = fitnessOf(this.signsOf(session), gate === undefined ? undefined : members.get(gate));
      const isAbsent = fitness === "fit" && (this.symptoms.missing.has(session) || this.leases.isOverdue(session, this.nowMs));
      if (isAbsent) this.absent.add(session);
      if (isAbsent || fitness === "last_choice") found.add(session);
    }
    return found;
  }

  private judgeFailures(): ReadonlyMap<string, Verdict> {
    const { failures, state, nowMs } = this;
    const verdicts = new Map<string, Verdict>();
    for (const [name, type] of failures.types) {
      const doubted = new Map<number, ResultTally>();
      for (const [session, tally] of type.tallies) if (tally.isDoubted) doubted.set(session, tally);
      if (doubted.size === 0) continue;
      const hasSuspect = [...doubted.values()].some(({ isSuspect }) => isSuspect);
      const sinceMs = Math.min(...[...doubted.values()].map(({ streakSinceMs }) => streakSinceMs));
      // Bad payloads look just like a broken node, until another node completes something.
      const speaks = (session: number): boolean => {
        const tally = type.tallies.get(session);
        return tally === undefined ? hasSuspect : tally.isWitness && (hasSuspect || tally.completedAtMs >= sinceMs);
      };
      const sessions = state.nodes.rows.map(({ session }) => session);
      const witnesses = new Set(sessions.filter((each) => !doubted.has(each) && this.leases.usable(each, nowMs) && speaks(each)));
      if (witnesses.size > 0) verdicts.set(name, { type, doubted, witnesses });
    }
    return verdicts;
  }

  isGone(session: number): boolean {
    return this.symptoms.gone.size > 0 && this.symptoms.gone.has(session);
  }

  isLastChoice(session: number): boolean {
    return this.lastChoices.has(session);
  }

  /** Rises whenever `isFailing` would answer differently. */
  get failingVersion(): number {
    return this.failures.version;
  }

  /** Whether the node has failed this many of its latest runs of the type. */
  isFailing(session: number, needs: ClassSpec, runs = 1): boolean {
    return (this.failures.types.get(typeName(needs))?.tallies.get(session)?.failingRuns ?? 0) >= runs;
  }

  /** Of the nodes that are eligible for these runs, those to keep them from: at most half, and none without a witness among the rest. */
  shunned(needs: ClassSpec, eligible: () => readonly NodeRow[]): readonly NodeRow[] {
    const verdict = this.verdicts.size === 0 ? undefined : this.verdicts.get(typeName(needs));
    const nodes = verdict === undefined ? NONE : eligible();
    if (verdict === undefined || !nodes.some(({ session }) => verdict.witnesses.has(session))) return NONE;
    const streakOf = ({ session }: NodeRow): number => verdict.doubted.get(session)?.streak ?? 0;
    const worstFirst = nodes.filter(({ session }) => verdict.doubted.has(session)).sort((one, other) => streakOf(other) - streakOf(one));
    return worstFirst.slice(0, Math.floor(nodes.length / 2));
  }

  /**
   * Whether a shunned node may get a run that can afford to fail: as its next `trial`, ahead of the others of the `nodeCount` eligible
   * nodes, or as `overflow` when they are full. Until it is suspect, bad payloads may explain its failures. So it gets all overflow, and
   * is the `last_resort` of a run with one attempt now and then. So is a suspect, ever more rarely, because its outage may be over.
   */
  admits(session: number, needs: ClassSpec, as: "trial" | "overflow" | "last_resort", nodeCount: number): boolean {
    const verdict = this.verdicts.get(typeName(needs));
    const tally = verdict?.doubted.get(session);
    if (verdict === undefined || tally === undefined) return false;
    const isRested = this.nowMs - Math.max(tally.failedAtMs, tally.trialAtMs) >= fitnessLimits.lastResortEveryMs * 2 ** tally.lastResorts;
    // Any attempt can be a workflow's last, unless the node's failures have proved to be in steps.
    const mayBeLast = as === "last_resort" || (verdict.type.hasWorkflows && !tally.isSuspect);
    // By time alone, every run of a rare job would be a trial (H57f).
    if (as === "trial" && ++tally.runsSinceTrial <= nodeCount) return false;
    const isDue = mayBeLast ? as !== "trial" && isRested : this.isTrialDue(tally) || (as === "overflow" && !tally.isSuspect);
    if (!isDue) return false;
    [tally.trialAtMs, tally.runsSinceTrial] = [this.nowMs, 0];
    if (mayBeLast && tally.isSuspect) tally.lastResorts++;
    return true;
  }

  private isTrialDue({ trialAtMs }: ResultTally): boolean {
    return this.nowMs - trialAtMs >= fitnessLimits.trialEveryMs;
  }

  /** Whether a job may start there in its own entry (H29). Only the planner starts trials, so none may while a busy type's is due. */
  takesNewJobs(session: number): boolean {
    if (this.lastChoices.has(session) || this.doubted.has(session)) return false;
    for (const { type, doubted } of this.verdicts.values()) {
      const isDue = [...doubted.values()].some((tally) => tally.isSuspect && this.isTrialDue(tally));
      if (isDue && [...type.tallies.values()].some((tally) => this.nowMs - tally.endedAtMs < fitnessLimits.busyTypeMs)) return false;
    }
    return true;
  }

  /** For health, metrics and `job why`. */
  get unfit(): UnfitNode[] {
    const { nodes } = this.state;
    const found: UnfitNode[] = [];
    for (const { id, session } of nodes.rows) {
      if (!this.leases.usable(session, this.nowMs)) continue;
      const { isGone, delay } = this.signsOf(session);
      if (isGone) found.push({ id, reason: "gone" });
      else if (delay !== undefined) found.push({ id, reason: delay.kind, forMs: Math.round(delay.forMs) });
      else if (this.lastChoices.has(session) && !this.absent.has(session)) found.push({ id, reason: "member" });
      for (const { type, doubted } of this.doubted.has(session) ? this.verdicts.values() : []) {
        const tally = doubted.get(session);
        if (tally === undefined || !tally.isDoubted) continue;
        const { streak: failures, confirmed } = tally;
        found.push({ id, reason: "failing", namespace: type.namespace, jobType: type.jobType, failures, confirmed });
      }
    }
    return found;
  }
}

// The leader's evidence that a node fails runs that other nodes complete, by namespace, job type and placement. A type is tracked
// only from its first failure, so a cluster without failures pays nothing.
// - Bad payloads and pinned jobs never complete elsewhere, so they confirm nothing.
// - When a target is down, or a type often fails, every node has failures. None is then a witness against another.

/** One session's results with one job type. */
class ResultTally {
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

type FailingType = {
  readonly namespace: string;
  readonly jobType: string;
  readonly tallies: Map<number, ResultTally>;
  hasWorkflows: boolean;
};
type Failure = { readonly tally: ResultTally; readonly atMs: number };

const names = new WeakMap<ClassSpec, string>();

function typeName(spec: ClassSpec): string {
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
