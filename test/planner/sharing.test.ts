// Tests scheduling order: queue weights, limits per job, key and queue, and the handling of overlapping or missed runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec } from "../../src/definition/spec.ts";
import type { State } from "../../src/jobs/state.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { firstDue, ScheduleBook } from "../../src/planner/schedulebook.ts";
import { at, Machine, NOON, SECOND, spec, type UpOptions } from "../jobs/machine.ts";
import { Leader } from "./leader.ts";

const MINUTE = 60 * SECOND;
const everyTen = { kind: "every", everyMs: 10 * SECOND, anchorMs: NOON } as const;

type Started = { readonly jobId: string; readonly atMs: number; readonly sequence: number };

/** A cluster at state version 2 whose executions run until the test ends them. */
class Play {
  readonly leader: Leader;
  readonly machine: Machine;
  readonly started: Started[] = [];

  constructor(up: UpOptions = {}, machine = new Machine({ jobsMax: 3_000, liveMax: 1_000 })) {
    this.leader = new Leader(machine);
    this.machine = machine;
    machine.entry([{ kind: "raiseVersion", to: 2 }]);
    machine.up("n", { slots: 100, ...up });
    const { state } = machine;
    state.watcher = { ...state.watcher, started: (slot) => this.noted(state, slot) };
  }

  private noted(state: State, slot: number): void {
    const job = state.live.job[slot] as number;
    const jobId = [...this.ids].findLast(([, number]) => number === job)?.[0] ?? "";
    this.started.push({ jobId, atMs: state.live.scheduledAtMs[slot] as number, sequence: state.live.sequence[slot] as number });
  }

  private readonly ids = new Map<string, number>();

  add(jobId: string, schedule: Parameters<typeof spec>[0], part: Partial<ClassSpec> = {}): void {
    this.machine.create(jobId, spec(schedule, part), firstDue(schedule, this.machine.clockMs - 1));
    this.ids.set(jobId, this.machine.job(jobId));
  }

  set(name: string, value: object | undefined): void {
    this.machine.one({ kind: "put", key: undefined, name, text: value === undefined ? "" : JSON.stringify(value) });
  }

  /** Advances the clock in steps, and lets the leader plan after each. */
  pass(ms: number, stepMs = SECOND): void {
    for (let left = ms; left > 0; left -= stepMs) {
      this.leader.pass(Math.min(stepMs, left));
      this.leader.settle();
    }
  }

  /** Completes the job's running executions through the leader. */
  complete(jobId: string): void {
    this.end(this.machine.liveOf(jobId).filter((slot) => this.machine.state.occupies(slot)));
  }

  end(slots: readonly number[]): void {
    const results = this.machine.resultsOf(slots, "completed");
    this.leader.apply(this.leader.plan(results), results);
    this.leader.settle();
  }

  /** Finds the job's runs that have started since the last call. Returns their scheduled times in seconds after noon. */
  dueOf(jobId: string): number[] {
    const due = this.started.filter((each) => each.jobId === jobId).map(({ atMs }) => (atMs - NOON) / SECOND);
    this.started.length = 0;
    return due;
  }

  get records(): string[] {
    const { history } = this.machine;
    const countOf = ({ rangeCount }: (typeof history)[number]): string => (rangeCount > 1 ? ` x${rangeCount}` : "");
    const text = history.map((row) => `${row.how} ${(row.scheduledAtMs - NOON) / SECOND}${countOf(row)}`);
    history.length = 0;
    return text;
  }
}

/** Plans and applies a change, as a leader would. */
function change({ machine, leader }: Play, requested: Plannable): void {
  const { state, clockMs } = machine;
  const { settle, command } = planChange(state, new ScheduleBook(state), requested, undefined, clockMs, leader.servedSinceMs);
  machine.entry([...(settle === undefined ? [] : [{ kind: "plan", items: settle } as const]), command]);
}

/** Returns the slots of all running executions. */
function running({ machine: { state } }: Play): number[] {
  const { pool } = state.live;
  const slots: number[] = [];
  for (let slot = pool.nextUsed(0); slot !== 0; slot = pool.nextUsed(slot)) if (state.occupies(slot)) slots.push(slot);
  return slots;
}

test("1,000 busy queues of equal weight each get one of every 1,000 starts", () => {
  const queues = 1_000;
  const play = new Play({ slots: 1 });
  for (let i = 0; i < 2 * queues; i++) play.add(`j${i}`, at(NOON + 1 + (i % 7)), { queue: `q${i % queues}` });
  play.pass(SECOND);
  const { state } = play.machine;
  const order: string[] = [];
  state.watcher = { ...state.watcher, started: (slot) => void order.push(state.classOf(state.live.job[slot] as number).queue.name) };
  while (state.live.pool.count > 0) play.end([state.live.pool.nextUsed(0)]);
  assert.equal(order.length, 2 * queues - 1);
  assert.equal(new Set(order.slice(0, queues - 1)).size, queues - 1, "nobody has a second turn before all had one");
});

test("weights: a queue of weight 3 gets three times the starts", () => {
  const play = new Play({ slots: 4 });
  play.set(settingNames.queue("big"), { weight: 3 });
  for (let i = 0; i < 300; i++) play.add(`j${i}`, at(NOON + 1), { queue: i % 2 === 0 ? "big" : "small" });
  play.pass(SECOND);
  for (let round = 0; round < 30; round++) for (const { jobId } of play.started.slice(-4)) play.complete(jobId);
  const big = play.started.slice(0, 80).filter(({ jobId }) => Number(jobId.slice(1)) % 2 === 0).length;
  assert.ok(Math.abs(big - 60) <= 1, `${big} of 80`);
});

test("a queue that was idle takes turns with the others, and gets no credit for its idle time", () => {
  const play = new Play({ slots: 1 });
  const { state } = play.machine;
  const next = (): void => play.end([state.live.pool.nextUsed(0)]);
  for (let i = 0; i < 60; i++) play.add(`busy-${i}`, at(NOON + 1), { queue: "busy" });
  play.pass(SECOND);
  for (let i = 0; i < 30; i++) next();
  for (let i = 0; i < 20; i++) play.add(`late-${i}`, at(NOON + SECOND + 1), { queue: "late" });
  play.pass(SECOND);
  play.started.length = 0;
  for (let i = 0; i < 10; i++) next();
  const late = play.started.filter(({ jobId }) => jobId.startsWith("late")).length;
  assert.ok(late >= 4 && late <= 6, `${late} of 10`);
});

test("overlap queue: the newest overdue run starts when there is room, and earlier ones are one range", () => {
  const play = new Play();
  play.leader.servedSinceMs = NOON - 1;
  play.add("a", everyTen, { overlap: "queue" });
  play.pass(45 * SECOND);
  assert.deepEqual([play.dueOf("a"), play.records], [[0], []]);
  play.complete("a");
  assert.deepEqual([play.dueOf("a"), play.records], [[40], ["completed 0", "skipped 10 x3"]]);
});

test("overlap cancel_running: the oldest run is asked to stop, and the new one starts only after it has ended", () => {
  const play = new Play();
  play.leader.servedSinceMs = NOON - 1;
  play.add("a", everyTen, { overlap: "cancel_running" });
  play.pass(15 * SECOND);
  const slot = play.machine.only("a");
  assert.equal(play.machine.stateOf(slot), "cancelling");
  assert.deepEqual(play.dueOf("a"), [0]);
  const results = play.machine.resultsOf([slot], "cancelled");
  play.leader.apply(play.leader.plan(results), results);
  play.leader.settle();
  assert.deepEqual([play.dueOf("a"), play.records], [[10], ["cancelled 0"]]);
});

test("max_concurrent: two run, each other one waits for its turn and none is skipped", () => {
  const play = new Play();
  play.leader.servedSinceMs = NOON - 1;
  play.add("a", everyTen, { overlap: "allow", maxConcurrent: 2 });
  play.pass(35 * SECOND);
  assert.deepEqual(play.dueOf("a"), [0, 10]);
  play.complete("a");
  assert.deepEqual(
    [play.dueOf("a"), play.records],
    [
      [20, 30],
      ["completed 0", "completed 10"],
    ],
  );
});

test("a concurrency key applies across jobs, and waiting runs start in the order they were due", () => {
  const play = new Play();
  const keyed = { concurrencyKey: "default/c7", maxConcurrent: 1 };
  for (const [i, jobId] of ["b", "c", "a"].entries()) play.add(jobId, at(NOON + 1 + i), keyed);
  play.add("free", at(NOON + 9), {});
  play.pass(SECOND);
  assert.deepEqual(
    play.started.map(({ jobId }) => jobId),
    ["b", "free"],
  );
  play.complete("b");
  play.complete("c");
  assert.deepEqual(
    play.started.map(({ jobId }) => jobId),
    ["b", "free", "c", "a"],
  );
  const { running } = play.machine.state.keys;
  assert.deepEqual([...running.values()], [1]);
  play.complete("a");
  assert.equal(running.size, 0, "a key that no job has is forgotten");
});

test("a rate limit holds across failovers, and nothing starts in a paused queue or on a drained node", () => {
  const play = new Play();
  play.set(settingNames.queue("mail"), { weight: 1, rate: { count: 60, perMs: MINUTE, burst: 5 } });
  for (let i = 0; i < 200; i++) play.add(`j${i}`, at(NOON + 1), { queue: "mail" });
  const counts: number[] = [];
  for (let second = 0; second < 60; second++) {
    if (second % 6 === 0) play.leader.elect();
    play.pass(SECOND);
    counts.push(play.started.length);
  }
  assert.equal(counts[0], 6, "the burst, and one");
  assert.ok((counts.at(-1) as number) <= 65 && (counts.at(-1) as number) >= 60, `${counts.at(-1)} in a minute`);
  const halt = { reason: "", by: "admin", atMs: NOON };
  for (const name of [settingNames.queueHalt("mail"), settingNames.nodeHalt("n"), settingNames.halt]) {
    play.set(name, halt);
    const before = play.started.length;
    play.pass(5 * SECOND);
    assert.equal(play.started.length, before, name);
    play.set(name, undefined);
    play.pass(5 * SECOND);
    assert.ok(play.started.length > before, `${name} is over`);
  }
});

test("a settings change based on a stale value is refused", () => {
  const { machine } = new Play();
  const put = (weight: number, from?: string): string => {
    const reply = machine.one({ kind: "put", key: undefined, name: settingNames.queue("etl"), text: JSON.stringify({ weight }), from });
    return reply.kind === "refused" ? reply.code : reply.kind;
  };
  assert.deepEqual([put(2, ""), put(3, ""), put(3, '{"weight":2}'), put(4)], ["done", "conflict", "done", "done"]);
});

test("resources: a node gets no more than it offers, and nothing until it makes an offer", () => {
  const play = new Play();
  const needs = { resources: { cpuMilli: 1_500, memoryMib: 100 } };
  for (const jobId of ["a", "b", "c"]) play.add(jobId, at(NOON + 1), needs);
  play.pass(SECOND);
  assert.equal(play.started.length, 0);
  play.set(settingNames.offer("n"), { cpuMilli: 4_000, memoryMib: 250 });
  play.pass(SECOND);
  assert.equal(play.started.length, 2);
  const again = play.machine.restarted().state.nodes.find("n");
  assert.deepEqual([again?.cpuMilli, again?.memoryMib, again?.offer?.cpuMilli], [3_000, 200, 4_000]);
  play.complete("a");
  assert.equal(play.started.length, 3);
});

/** Returns how a job that runs every ten seconds catches up after an outage of `awayMs`. Each run finishes immediately. */
function catchUp(misfire: ClassSpec["misfire"], awayMs: number): { ran: number; records: string[] } {
  const play = new Play();
  play.add("a", everyTen, { overlap: "skip", misfire });
  play.leader.pass(awayMs);
  play.leader.servedSinceMs = NOON + awayMs;
  play.leader.settle();
  for (let runs = 0; runs < 50 && play.machine.liveOf("a").length > 0; runs++) play.complete("a");
  return { ran: play.started.length, records: play.records.filter((text) => !text.startsWith("completed")) };
}

test("H9: runs missed in a short outage catch up in order; after a long one the misfire policy decides for all", () => {
  const within = { withinMs: MINUTE, max: 100 };
  for (const policy of ["fire_once", "fire_all", "skip"] as const) {
    assert.deepEqual(catchUp({ policy, ...within }, 29 * SECOND), { ran: 3, records: [] }, policy);
  }
  const away = 299 * SECOND;
  assert.deepEqual(catchUp({ policy: "fire_once", ...within }, away), { ran: 1, records: ["missed 0 x29"] });
  assert.deepEqual(catchUp({ policy: "fire_all", ...within }, away), { ran: 30, records: [] });
  assert.deepEqual(catchUp({ policy: "fire_all", withinMs: MINUTE, max: 10 }, away), { ran: 10, records: ["missed 0 x20"] });
  assert.deepEqual(catchUp({ policy: "skip", ...within }, away), { ran: 6, records: ["missed 0 x24"] });
});

test("H9: runs missed while a queue or the cluster was paused catch up as after an outage", () => {
  for (const name of [settingNames.halt, settingNames.queueHalt("mail")]) {
    const play = new Play();
    play.leader.servedSinceMs = NOON - 1;
    play.set(name, { reason: "", by: "admin", atMs: NOON });
    play.add("a", everyTen, { queue: "mail", overlap: "skip" });
    play.pass(299 * SECOND);
    assert.deepEqual([play.started.length, play.records], [0, []]);
    play.set(name, undefined);
    play.leader.elect();
    play.leader.settle();
    play.complete("a");
    assert.deepEqual([play.dueOf("a"), play.records], [[290], ["missed 0 x29", "completed 290"]], name);
    const { state } = play.machine.restarted();
    assert.deepEqual([state.settings.halt, state.groups.queue("mail").halt], [undefined, undefined]);
  }
});

test("H9: a catch-up run also waits for a run created while its entry was in flight", () => {
  const play = new Play();
  play.add("a", { ...everyTen, anchorMs: NOON + SECOND }, { overlap: "skip" });
  play.leader.pass(2 * SECOND);
  const planned = play.leader.plan();
  const { machine } = play;
  // Simulate an entry that was proposed before the outage but is only committed now.
  machine.clockMs = NOON;
  machine.one({ kind: "trigger", key: undefined, ref: machine.ref("a") });
  machine.clockMs = NOON + 2 * SECOND;
  play.leader.apply(planned);
  play.leader.settle();
  assert.deepEqual([play.started.length, play.records], [1, []], "the trigger runs alone");
  play.complete("a");
  assert.deepEqual([play.started.length, play.records], [2, ["completed 0"]]);
});

test("H1f: a run waiting when its job changes still runs, after the current one", () => {
  for (const overlap of ["queue", "skip"] as const) {
    const play = new Play();
    const { machine, leader } = play;
    leader.servedSinceMs = NOON - 1;
    play.add("a", everyTen, { overlap });
    play.pass(5 * SECOND);
    leader.pass(20 * SECOND);
    const { state, clockMs } = machine;
    const { settle, command } = planChange(state, new ScheduleBook(state), { kind: "pause", jobId: "a" }, undefined, clockMs, NOON - 1);
    const replies = machine.entry([{ kind: "plan", items: settle as Uint8Array }, command]);
    assert.equal(replies[1]?.kind === "done" && replies[1].status, "paused");
    leader.settle();
    assert.equal(state.jobs.running[machine.job("a")], 1);
    assert.equal(machine.restarted().state.jobs.running[machine.job("a")], state.jobs.running[machine.job("a")], "also after a restart");
    leader.pass(SECOND);
    play.complete("a");
    const expected =
      overlap === "queue"
        ? [
            [0, 20],
            ["skipped 10", "completed 0"],
          ]
        : [[0], ["skipped 10 x2", "completed 0"]];
    assert.deepEqual([play.dueOf("a"), play.records], expected);
  }
});

test("H9: a queue's resume time survives a restart", () => {
  const play = new Play();
  play.add("a", everyTen, { queue: "mail" });
  play.set(settingNames.queueHalt("mail"), { reason: "", by: "admin", atMs: NOON });
  play.pass(MINUTE);
  play.set(settingNames.queueHalt("mail"), undefined);
  for (const { state } of [play.machine, play.machine.restarted()]) assert.equal(state.settings.resumedAtMsOf("mail"), NOON + MINUTE);
});

test("H9: resuming when not paused changes nothing", () => {
  const play = new Play();
  for (const name of [settingNames.queueHalt("mail"), settingNames.halt]) {
    play.set(name, { reason: "", by: "admin", atMs: NOON });
    play.set(name, undefined);
    const { settings } = play.machine.state;
    const before = settings.get(name);
    play.pass(MINUTE);
    play.set(name, undefined);
    assert.equal(settings.get(name), before);
  }
});

test("queues that were paused once leave room for other settings", () => {
  const play = new Play();
  for (let i = 0; i < limits.settingsMax + 10; i++) {
    const name = settingNames.queueHalt(`q${i}`);
    play.set(name, { reason: "", by: "admin", atMs: NOON });
    play.set(name, undefined);
  }
  play.set(settingNames.queue("mail"), { weight: 3 });
  assert.equal(play.machine.state.groups.queue("mail").settings?.weight, 3);
});

test("a raised rate limit applies at once", () => {
  const play = new Play();
  play.set(settingNames.queue("mail"), { weight: 1, rate: { count: 1, perMs: 24 * 60 * MINUTE, burst: 0 } });
  for (let i = 0; i < 5; i++) play.add(`j${i}`, at(NOON + 1), { queue: "mail" });
  play.pass(5 * SECOND);
  assert.equal(play.started.length, 1);
  play.set(settingNames.queue("mail"), { weight: 1, rate: { count: 60, perMs: MINUTE, burst: 0 } });
  play.pass(5 * SECOND);
  assert.equal(play.started.length, 5);
});

test("H12: a run of an older definition uses its resources, without futile proposals, blocking others or losing its turn", () => {
  const play = new Play();
  const { leader, machine } = play;
  leader.servedSinceMs = NOON - 1;
  play.set(settingNames.offer("n"), { cpuMilli: 4_000, memoryMib: 1_000 });
  const needs = (memoryMib: number): Partial<ClassSpec> => ({ resources: { cpuMilli: 0, memoryMib } });
  const requested = { large: 5_000, small: 600, second: 600 };
  for (const [jobId, memoryMib] of Object.entries(requested)) play.add(jobId, at(NOON + 1), needs(memoryMib));
  play.pass(2 * SECOND);
  assert.deepEqual(
    play.started.map(({ jobId }) => jobId),
    ["small"],
  );
  change(play, { kind: "update", jobId: "large", patch: { class: needs(100) } });
  change(play, { kind: "update", jobId: "second", patch: { class: needs(5_000) } });
  assert.equal(leader.settle(20), 0, "there is nothing to propose");
  play.add("other", at(machine.clockMs + 1), needs(100));
  play.pass(SECOND);
  play.complete("small");
  assert.deepEqual(
    play.started.map(({ jobId }) => jobId),
    ["small", "other", "second"],
  );
});

test("H17e: a blocked priority doesn't save up turns", () => {
  const play = new Play({ slots: 1 });
  play.add("never", at(NOON + 1), { priority: "high", placement: { tags: ["gpu"], mode: "any" } });
  for (let i = 0; i < 400; i++) play.add(`m${i}`, at(NOON + 2), { priority: "medium" });
  play.pass(SECOND);
  const next = (): void => play.end([play.machine.state.live.pool.nextUsed(0)]);
  for (let i = 0; i < 200; i++) next();
  for (let i = 0; i < 400; i++) play.add(`h${i}`, at(play.machine.clockMs + 1), { priority: "high" });
  play.pass(SECOND);
  play.started.length = 0;
  for (let i = 0; i < 100; i++) next();
  const high = play.started.filter(({ jobId }) => jobId.startsWith("h")).length;
  assert.ok(Math.abs(high - 80) <= 2, `${high} of 100`);
});

test("waiting counts survive a job's deletion", () => {
  const play = new Play();
  const { machine, leader } = play;
  leader.servedSinceMs = NOON - 1;
  play.add("a", everyTen, { overlap: "queue" });
  play.pass(15 * SECOND);
  assert.equal(leader.planner?.waits(machine.clockMs).queues["default"]?.count, 1);
  change(play, { kind: "cancel", jobId: "a", running: "leave" });
  machine.result(running(play)[0] as number, "completed");
  assert.equal(machine.state.live.pool.count, 0);
  assert.deepEqual(leader.planner?.waits(machine.clockMs).queues, {});
});

test("cancel_running: a job still runs if the wait for a slot is longer than its interval", () => {
  const play = new Play({ slots: 1 });
  play.leader.servedSinceMs = NOON - 1;
  play.add("a", everyTen, { overlap: "cancel_running" });
  for (let i = 0; i < 4; i++) play.add(`other${i}`, everyTen, { overlap: "queue" });
  for (let round = 0; round < 40; round++) {
    play.pass(15 * SECOND);
    play.end(running(play));
  }
  const runs = play.dueOf("a").length;
  assert.ok(runs >= 7, `${runs} of 40 starts`);
});

test("H9: changing a job while the cluster is paused causes no more catch-up runs than resuming would", () => {
  const play = new Play();
  play.leader.servedSinceMs = NOON - 1;
  play.set(settingNames.halt, { reason: "", by: "admin", atMs: NOON });
  play.add("a", everyTen, { overlap: "allow" });
  play.pass(299 * SECOND);
  change(play, { kind: "trigger", jobId: "a" });
  play.set(settingNames.halt, undefined);
  play.pass(SECOND);
  assert.deepEqual([play.dueOf("a"), play.records], [[299, 290, 300], ["missed 0 x29"]]);
});

test("H13: times from a wrong clock block nothing once it is set back", () => {
  const play = new Play();
  const { machine } = play;
  play.add("a", { ...everyTen, anchorMs: NOON + 1 }, { queue: "mail", overlap: "allow" });
  play.set(settingNames.queue("mail"), { weight: 1, rate: { count: 60, perMs: MINUTE, burst: 0 } });
  const years = 10 * 365 * 24 * 60 * MINUTE;
  machine.clockMs += years;
  for (const name of [settingNames.halt, settingNames.queueHalt("mail")]) {
    play.set(name, { reason: "", by: "admin", atMs: NOON });
    play.set(name, undefined);
  }
  machine.state.groups.queue("mail").started(machine.clockMs);
  machine.clockMs = NOON;
  machine.one({ kind: "lowerClock", toMs: NOON });
  const { settings, groups } = machine.state;
  assert.deepEqual([settings.resumedAtMs, settings.resumedAtMsOf("mail")], [NOON, NOON]);
  assert.ok(groups.queue("mail").opensAtMs() <= NOON + SECOND);
});

test("resources: no more is proposed for a node than it has left", () => {
  const play = new Play();
  play.set(settingNames.offer("n"), { cpuMilli: 4_000, memoryMib: 250 });
  for (let i = 0; i < 50; i++) play.add(`j${i}`, at(NOON + 1), { resources: { cpuMilli: 0, memoryMib: 100 } });
  play.leader.pass(SECOND);
  assert.equal(play.leader.plan()?.count, 2);
});

test("rate limit: no more runs are proposed than may start, even after idling", () => {
  const play = new Play();
  play.set(settingNames.queue("mail"), { weight: 1, rate: { count: 60, perMs: MINUTE, burst: 4 } });
  for (let i = 0; i < 50; i++) play.add(`j${i}`, at(NOON + 1), { queue: "mail" });
  play.leader.pass(SECOND);
  assert.equal(play.leader.plan()?.count, 5);
});

test("due order holds when the head of a line is rescheduled", () => {
  const play = new Play({ slots: 1 });
  const { machine } = play;
  play.add("runs", at(NOON + 1));
  play.pass(SECOND);
  const line = (timeoutMs: number): Partial<ClassSpec> => ({ timeoutMs });
  for (let i = 0; i < 10; i++) play.add(`a${i}`, at(NOON + SECOND + (i === 0 ? 1 : 10 + i)), line(1_000));
  play.add("moved", at(NOON + SECOND + 2), line(2_000));
  play.add("last", at(NOON + SECOND + 900), line(3_000));
  play.pass(SECOND);
  play.add("early", at(NOON + SECOND + 3), line(4_000));
  play.pass(SECOND);
  change(play, { kind: "update", jobId: "moved", patch: { schedule: at(machine.clockMs + MINUTE) } });
  play.started.length = 0;
  for (let i = 0; i < 3; i++) play.end(running(play));
  assert.deepEqual(
    play.started.map(({ jobId }) => jobId),
    ["a0", "moved", "early"],
  );
});
