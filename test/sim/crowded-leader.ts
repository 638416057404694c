// A leader whose plans have tiny budgets, so that a few hundred jobs are a crowd. It keeps entries in flight, fails over, and plans as
// seldom as a real leader does. It checks that no slot stays idle for long while a run could take it (H17h).

import assert from "node:assert/strict";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { hasRoom, isFull, mayStart, sharedObstacle } from "../../src/jobs/apply/admission.ts";
import { ResultWriter, resultOutcome } from "../../src/jobs/items.ts";
import { hasRunRoom } from "../../src/jobs/run-room.ts";
import type { State } from "../../src/jobs/state.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { planLimits } from "../../src/limits/planning.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { jobOf } from "../../src/planner/lines/line-index.ts";
import type { Planned } from "../../src/planner/planner.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { at, HOUR, Machine, spec } from "../jobs/machine.ts";
import { Leader } from "../planner/leader.ts";
import { pick, seeded, type Random } from "../schedule/random.ts";

/** How an attempt ends. `waitMs` is the backoff after a failure. */
export type Script = {
  readonly runMs: number;
  readonly outcome?: keyof typeof resultOutcome;
  readonly waitMs?: number;
  readonly error?: string;
};
type Attempt = Script & { readonly startedAtMs: number; isReported: boolean };
type Entry = { readonly planned: Planned | undefined; readonly results: Uint8Array | undefined };

const IDLE_MAX_MS = 2_000;
const ENTRY_MS = 10;
const SURVEY_MS = 500;
const PLANS_WITHOUT_ENTRY_MAX = 1_000;

export class CrowdedLeader {
  readonly random: Random;
  machine = new Machine({ jobsMax: 2_500, liveMax: 500 });
  failovers = 0;
  /** One in this many entries ends the leadership. */
  failoverOdds = Number.POSITIVE_INFINITY;
  mayRestart = true;
  /** By the part of a job's id before its first dot. */
  readonly scripts = new Map<string, (attempt: number) => Script>();
  onStart: (name: string) => void = () => undefined;
  betweenPlans: () => void = () => undefined;
  private leader: Leader;
  private readonly attempts = new Map<number, Attempt>();
  private readonly inFlight: Entry[] = [];
  /** Since when each of these items could have started. */
  private readonly idleSinceMs = new Map<number, number>();
  private surveyedAtMs = 0;
  private plansWithoutEntry = 0;
  private made = 0;

  constructor(seed: number) {
    const random = (this.random = seeded(seed));
    const few = (): number => pick(random, [4, 8, 16]);
    const [gates, idleWakes] = [few() / 2, few() / 2];
    Object.assign(planLimits, { reads: 32, readsBehind: 64, readsPerLine: 4, opens: few(), splits: few() });
    Object.assign(planLimits, { gates, idleWakes, scans: 6 * gates + 2 * idleWakes, fewHeld: 0 });
    Object.assign(limits, { parkedLooksMax: few() / 4, queuedEarlyMax: pick(random, [0, 8, 100]), openKeyLinesMax: few() / 4 });
    this.machine.entry([{ kind: "raiseVersion", to: pick(random, [8, 9, 9]) }]);
    this.leader = this.lead();
  }

  get state(): State {
    return this.machine.state;
  }

  get nowMs(): number {
    return this.machine.clockMs;
  }

  private lead(): Leader {
    const { state } = this;
    const started = (slot: number): void => {
      const job = state.live.job[slot] as number;
      const name = this.idOf(job).replace(/^.*:|\..*$/g, "");
      const script = this.scripts.get(name)?.(state.live.attempt[slot] as number) ?? { runMs: 20 + this.random(60) };
      this.attempts.set(slot, { ...script, startedAtMs: this.nowMs, isReported: false });
      this.onStart(name);
    };
    state.watcher = { ...state.watcher, started };
    return Object.assign(new Leader(this.machine), { servedSinceMs: 0 });
  }

  idOf(job: number): string {
    return definitionOf(this.state, job).jobId;
  }

  node(name: string, slots: number, tags: readonly string[], types: readonly string[] = []): void {
    this.machine.up(name, { slots, tags });
    this.set(settingNames.offer(name), { cpuMilli: 4_000, memoryMib: 1_024, types: ["noop", ...types] });
  }

  set(name: string, value: object | undefined): void {
    const reply = this.machine.one({ kind: "put", key: undefined, name, text: value === undefined ? "" : JSON.stringify(value) });
    assert.equal(reply.kind, "done");
  }

  add(name: string, policy: Partial<ClassSpec>, dueMs = this.nowMs): string {
    const jobId = `${name}.${++this.made}`;
    const job = spec(at(dueMs), { timeoutMs: 24 * HOUR, ...policy }, { namespace: policy.namespace ?? "default" });
    assert.equal(this.machine.create(jobId, job, dueMs).kind, "done");
    return jobId;
  }

  /** Returns whether the change was made. */
  change(change: Plannable): boolean {
    const { settle, command } = planChange(this.state, new ScheduleBook(this.state), change, undefined, this.nowMs, 0);
    return this.machine.entry(settle ? [{ kind: "plan", items: settle }, command] : [command]).at(-1)?.kind === "done";
  }

  /** Ends the running attempts of the job with this id, or the jobs with this name. */
  finish(name: string): void {
    for (const [slot, attempt] of this.attempts) {
      if (`${this.idOf(this.state.live.job[slot] as number)}.`.startsWith(`${name}.`)) this.attempts.set(slot, { ...attempt, runMs: 0 });
    }
  }

  /** Whether a job with this name is due, and has no run yet. */
  hasDue(name: string): boolean {
    const { pool } = this.state.jobs;
    for (let job = pool.nextUsed(0); job !== 0; job = pool.nextUsed(job)) {
      if (this.machine.wheel.isDue(job) && this.idOf(job).startsWith(`${name}.`)) return true;
    }
    return false;
  }

  /** Lets time pass in which nobody plans. */
  age(ms: number): void {
    this.leader.pass(ms);
    this.idleSinceMs.clear();
  }

  pass(ms: number): void {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs;) this.step();
  }

  until(what: string, isDone: () => boolean, maxMs = 60_000): void {
    for (const untilMs = this.nowMs + maxMs; !isDone(); this.step()) assert.ok(this.nowMs < untilMs, `${what} took too long`);
  }

  private step(): void {
    const { leader, inFlight } = this;
    this.betweenPlans();
    const results = this.takeResults();
    const planned = leader.plan(results, 8);
    const hasEntry = (planned ?? results) !== undefined;
    if (hasEntry) inFlight.push({ planned, results });
    const isBusy = inFlight.length > 0;
    while (inFlight.length > (hasEntry ? this.random(3) : 0)) this.apply(inFlight.shift() as Entry);
    if (hasEntry && this.failoverOdds < Number.POSITIVE_INFINITY && this.random(this.failoverOdds) === 0) this.failOver();
    const isBehind = leader.planner?.isBehind === true;
    this.plansWithoutEntry = isBehind && !isBusy ? this.plansWithoutEntry + 1 : 0;
    assert.ok(this.plansWithoutEntry < PLANS_WITHOUT_ENTRY_MAX, "the leader plans without rest, and starts nothing");
    this.leader.pass(isBusy ? ENTRY_MS : isBehind ? 1 : this.restMs());
    this.checkIdleness();
  }

  private restMs(): number {
    let restMs: number = limits.rereadMs;
    for (const { startedAtMs, runMs } of this.attempts.values()) restMs = Math.min(restMs, startedAtMs + runMs - this.nowMs);
    return Math.max(1, restMs);
  }

  private takeResults(): Uint8Array | undefined {
    const { nowMs, state } = this;
    const writer = new ResultWriter();
    for (const [slot, attempt] of this.attempts) {
      const { startedAtMs, runMs, outcome = "completed", waitMs, error = "", isReported } = attempt;
      if (isReported || startedAtMs + runMs > nowMs) continue;
      attempt.isReported = true;
      const [sequence, token] = [state.live.sequence[slot] as number, state.live.token[slot] as number];
      writer.add(sequence, token, resultOutcome[outcome], startedAtMs, nowMs, waitMs === undefined ? 0 : nowMs + waitMs, error);
    }
    return writer.count === 0 ? undefined : writer.take();
  }

  private apply({ planned, results }: Entry): void {
    this.leader.apply(planned, results);
    for (const [slot, { isReported }] of this.attempts) if (isReported && !this.state.occupies(slot)) this.attempts.delete(slot);
    for (const item of this.idleSinceMs.keys()) if (!this.couldStart(item)) this.idleSinceMs.delete(item);
  }

  /** The entries in flight are lost. The new leader may have restarted, and then knows only what is stored. */
  private failOver(): void {
    this.failovers++;
    this.inFlight.length = 0;
    this.idleSinceMs.clear();
    for (const attempt of this.attempts.values()) attempt.isReported = false;
    if (this.mayRestart && this.random(3) === 0) this.machine = this.machine.restarted();
    this.leader = this.lead();
  }

  private checkIdleness(): void {
    const { nowMs, state, idleSinceMs } = this;
    if (nowMs - this.surveyedAtMs < SURVEY_MS) return;
    this.surveyedAtMs = nowMs;
    for (let item = 1; item < state.memory.items; item++) {
      if (!this.couldStart(item)) idleSinceMs.delete(item);
      else if (!idleSinceMs.has(item)) idleSinceMs.set(item, nowMs);
      else if (nowMs - (idleSinceMs.get(item) as number) > IDLE_MAX_MS) {
        const job = jobOf(state, item);
        assert.fail(`${this.idOf(job)} could have started for ${IDLE_MAX_MS} ms: it is in ${state.classOf(job).queue.name}`);
      }
    }
  }

  /** Judges by the replicated state alone. */
  private couldStart(item: number): boolean {
    const { state, nowMs } = this;
    if (!this.machine.wheel.isDue(item)) return false;
    const slot = state.liveOfItem(item);
    if (slot !== 0) return state.nodes.rows.some((node) => mayStart(state, slot, node));
    const shared = state.classOf(item);
    if (isFull(state, item, shared.spec) || !hasRunRoom(state, item)) return false;
    return (
      sharedObstacle(state, shared, state.keyOf(item), nowMs) === undefined && state.nodes.rows.some((node) => hasRoom(node, shared.spec))
    );
  }
}
