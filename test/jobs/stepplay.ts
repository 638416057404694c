// Fixture for runs with durable steps. After each action, it checks the step usage counters against the stored rows, and checks that a
// restarted replica has the same state.

import assert from "node:assert/strict";
import { executionId } from "../../src/base/token.ts";
import type { ClassSpec, JobSpec, WhenSpec } from "../../src/definition/spec.ts";
import type { StepRecord, Snooze } from "../../src/definition/steps.ts";
import type { State } from "../../src/jobs/state.ts";
import { stepsAtStart } from "../../src/jobs/workflows/rules.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { decodeDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { liveState, runKind } from "../../src/jobs/tables/livetable.ts";
import { limits } from "../../src/limits.ts";
import { Play } from "./copyplay.ts";
import { at, fieldsOf, HOUR, Machine, spec } from "./machine.ts";

export function liveSlots({ live }: State): number[] {
  const slots = [];
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) slots.push(slot);
  return slots;
}

/** Checks that every step row belongs to a live run or a dead letter, and that the counters match the rows. */
export function checkStepRows(state: State, rows: ReadonlyMap<string, Uint8Array>): void {
  const { live, steps } = state;
  const slots = liveSlots(state).filter((slot) => live.kindOf(slot) !== runKind.plain);
  const under = (prefix: string): string[] => [...rows.keys()].filter((key) => key.startsWith(prefix));
  const letters = under(coldKeys.deadLetter("")).map((key) => decodeDeadLetter(rows.get(key) as Uint8Array));
  const owners = [...slots.map((slot) => live.sequence[slot] as number), ...letters.flatMap((each) => (each.steps ? [each.sequence] : []))];
  const logs = owners.map((sequence) => steps.find(sequence) ?? assert.fail(`run ${sequence} has lost its steps`));
  const pages = logs.flatMap((log) => Array.from({ length: log.pages }, (_, page) => coldKeys.stepPage(log.root, page)));
  assert.deepEqual(new Set(under("steps/")), new Set([...owners.map(coldKeys.stepLog), ...pages]));
  const count = (kind: number): number => slots.filter((slot) => live.kindOf(slot) === kind).length;
  const bytes = logs.flatMap((log) => steps.stepsOf(log)).reduce((sum, { value }) => sum + Buffer.byteLength(value), 0);
  const tied = under(coldKeys.ties).map((key) => state.ties.of(Number.parseInt(key.slice(coldKeys.ties.length), 16)));
  const mailboxes = [...logs.map(({ extras }) => extras), ...tied].flatMap((each) =>
    each?.mailbox ? state.mailboxes.find(each.mailbox) : [],
  );
  const mail = mailboxes.flatMap(({ key, unread }) => [coldKeys.mailbox(key), ...unread.map(({ number }) => coldKeys.signal(key, number))]);
  assert.deepEqual(under(coldKeys.mailbox("")).sort(), mail.sort());
  const unreadBytes = mailboxes.flatMap(({ unread }) => unread).reduce((sum, signal) => sum + signal.bytes, 0);
  assert.deepEqual(steps.total, { runs: count(runKind.durable), waiting: count(runKind.waiting), bytes: bytes + unreadBytes });
  for (let job = 1; job < state.jobs.pool.end; job++) {
    const own = slots.filter((slot) => live.job[slot] === job);
    assert.equal(live.suspendedOfJob.get(job), own.filter((slot) => live.isSuspended(slot)).length);
    assert.equal(live.sleepersOfJob.get(job), own.filter((slot) => live.state[slot] === liveState.sleeping).length);
  }
}

export class StepPlay extends Play {
  constructor(members = ["a"], liveMax = 10, version?: number) {
    super(members, new Machine({ jobsMax: 20, liveMax }), version);
    this.machine.entry([{ kind: "bootstrap", clusterId: "here", idSpace: "x", ...this.state.capacity, shard: 0 }]);
  }

  get state(): State {
    return this.machine.state;
  }

  override keep(): void {
    if (!this.state.everyNode.isEmpty) super.keep();
    const other = this.machine.restarted();
    for (const { state, cold } of [this.machine, other]) checkStepRows(state, cold.rows);
    assert.deepEqual(other.state.hash(), this.state.hash());
  }

  /** Creates a job, lets the planner start it, and returns its run's slot. */
  run(jobId = "j", policy: Partial<ClassSpec> = {}, when: WhenSpec = at(this.machine.clockMs)): number {
    const job = spec(when, { timeoutMs: 24 * HOUR, ...policy }, { namespace: policy.namespace ?? "default" });
    this.machine.create(jobId, job, this.machine.clockMs);
    this.leader.settle();
    return this.machine.only(jobId);
  }

  update(job: JobSpec): void {
    const ref = this.machine.ref("j");
    assert.equal(this.machine.one({ kind: "update", key: undefined, ref, nextDueMs: 0, reschedule: false, ...fieldsOf(job) }).kind, "done");
  }

  trigger(jobId = "j"): number {
    assert.equal(this.ask({ kind: "trigger", jobId }), "triggered");
    this.after(0);
    return this.machine.liveOf(jobId).at(-1) as number;
  }

  /** Advances the clock and runs the planner. Returns the states of all live runs, oldest first. */
  after(ms: number): string {
    const { sequence } = this.state.live;
    this.leader.pass(ms);
    this.leader.monotonicMs += limits.rereadMs;
    this.leader.settle();
    this.keep();
    const slots = liveSlots(this.state).sort((one, other) => (sequence[one] as number) - (sequence[other] as number));
    return slots.map((slot) => this.machine.stateOf(slot)).join(" ");
  }

  /**
   * Stores steps for the run in `slot`. Returns "stored", or the error code of the first write that was refused. An undefined entry stores
   * no step, and only asks for room to store steps.
   */
  write(slot: number, steps: readonly (StepRecord | undefined)[], token = this.state.live.token[slot] as number): string {
    const writes = steps.map((step) => ({ sequence: this.state.live.sequence[slot] as number, token, step }));
    const reply = this.machine.one({ kind: "storeSteps", key: undefined, session: 0, writes });
    this.keep();
    assert.ok(reply.kind === "done");
    return reply.refused?.[0]?.code ?? "stored";
  }

  store(slot: number, name: string, value = "1", token?: number): string {
    return this.write(slot, [{ name, kind: "step", value, durationMs: 0 }], token);
  }

  askForRoom(slot: number): string {
    return this.write(slot, [undefined]);
  }

  sleep(slot: number, snooze: Snooze = { name: "nap", forMs: HOUR }): void {
    this.machine.result(slot, "snoozed", 0, JSON.stringify(snooze));
  }

  /** Fails the attempt. If the run has retries left, its next attempt is due after `retryInMs`. */
  fail(slot: number, retryInMs = 0): void {
    this.machine.result(slot, "failed", this.machine.clockMs + retryInMs, "boom");
  }

  idOf(slot: number): string {
    return executionId(this.state.idSpace, this.state.live.sequence[slot] as number);
  }

  keyOf(slot: number): string {
    return stepsAtStart(this.state, slot)?.key ?? this.idOf(slot);
  }

  /** The steps that a restarted node would give the run's next attempt. */
  stored(slot: number): string[] {
    return stepsAtStart(this.machine.restarted().state, slot)?.stored.map(({ name, value }) => `${name}=${value}`) ?? [];
  }

  get endings(): string {
    this.keep();
    return this.machine.history.map(({ how, note }) => (note === "" ? how : `${how}: ${note}`)).join(", ");
  }
}
