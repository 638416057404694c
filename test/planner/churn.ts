// Fuzzes a leader and its replicas without running a cluster. It makes random changes, keeps several entries in flight, loses entries, and
// causes failovers and restarts. It checks that:
// - Nothing throws.
// - A restarted replica agrees with a replica that never restarted.
// - The counters match the rows.
// - Everything that was due eventually runs.

import assert from "node:assert/strict";
import { Queries } from "../../src/cluster/answers/queries.ts";
import { OperationRunner } from "../../src/cluster/upkeep/operations.ts";
import { executionId } from "../../src/base/token.ts";
import { awaitsResume } from "../../src/jobs/apply/admission.ts";
import { applyEntry } from "../../src/jobs/apply/apply.ts";
import type { Command } from "../../src/jobs/command.ts";
import { ResultWriter, resultOutcome } from "../../src/jobs/items.ts";
import type { State } from "../../src/jobs/state.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { queuesIn } from "../../src/jobs/views/queues.ts";
import { executionWaitsFor, jobWaitsFor } from "../../src/jobs/views/waiting.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { overdueNotices } from "../../src/planner/overdue.ts";
import { Planner, type Planned } from "../../src/planner/planner.ts";
import { CalendarRefresh } from "../../src/planner/schedules/refresh.ts";
import { agedRows } from "../../src/planner/retention.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { realSystem, type System } from "../../src/system.ts";
import { MemoryHistory } from "../../src/testing/cluster.ts";
import { entryOf, HOUR, Machine, NOON } from "../jobs/machine.ts";
import { pick, seeded, type Random } from "../schedule/random.ts";
import { Changes, nodeIds, queueNames, usedIn } from "./churnchanges.ts";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";

type Entry = { readonly data: Uint8Array; readonly planned: Planned | undefined; readonly hasStep: boolean };
type Leader = {
  readonly planner: Planner;
  readonly runner: OperationRunner;
  readonly refresh: CalendarRefresh;
  readonly book: ScheduleBook;
  readonly sinceMs: number;
};

const outcomes = ["completed", "completed", "completed", "completed", "failed", "timeout", "cancelled", "notStarted"] as const;
const DRAIN_ENTRIES_SPARE = 1_000;

export class Churn {
  private readonly random: Random;
  private readonly changes: Changes;
  /** The leader's replica, which is restarted occasionally. */
  private machine: Machine;
  /** A second replica, which applies the same entries as the leader but never restarts. */
  private readonly witness: Machine;
  private readonly history = new MemoryHistory();
  private readonly system: System;
  private readonly queries: Queries;
  private readonly inFlight: Entry[] = [];
  private leader: Leader;
  private nowMs = NOON;
  private incarnation = 0;

  /** `scale` multiplies the table sizes. At 50, more jobs come due than the planner can read in one pass. */
  constructor(seed: number, scale = 1) {
    const random = seeded(seed);
    const capacity = { jobsMax: scale * pick(random, [8, 40, 300]), liveMax: scale * pick(random, [6, 60, 1_000]) };
    this.random = random;
    this.changes = new Changes(random, capacity.jobsMax, scale);
    this.machine = new Machine(capacity);
    this.witness = new Machine(capacity);
    this.witness.state.historySink = this.history;
    const now = (): number => this.nowMs;
    this.system = { ...realSystem, wallMs: now, monotonicMs: now, soon: (run): void => queueMicrotask(run) };
    this.queries = new Queries(this.witness.state, this.history, this.witness.cold, this.system);
    const bootstrap = { kind: "bootstrap", clusterId: "churn", idSpace: "abcdefgh", ...capacity, shard: 0 } as const;
    this.apply(entryOf([bootstrap, { kind: "raiseVersion", to: 2 + random(NEWEST_STATE_VERSION - 1) }], this.nowMs));
    this.leader = this.elected();
    this.openAll();
  }

  /** Runs `steps` random steps, and returns the number of attempts that started. */
  async play(steps: number): Promise<number> {
    const { random } = this;
    const [maxInFlight, endsOneIn, stepMs] = [1 + random(6), pick(random, [1, 3, 20, 200]), pick(random, [20, 200, 1_000])];
    for (let step = 0; step < steps; step++) {
      this.nowMs += random(100) === 0 ? random(40_000) : random(stepMs);
      const requests = Array.from({ length: pick(random, [0, 0, 1, 1, 2, 10]) }, () => this.changes.next(this.state, this.nowMs));
      this.propose(this.upkeep(), requests, this.results(endsOneIn), pick(random, [1, 5, 100, 4_096]));
      this.look();
      while (this.inFlight.length > random(maxInFlight + 1)) this.commit();
      if (random(150) === 0) this.failOver();
      await (random(25) === 0 ? this.query() : undefined);
    }
    this.commitAll();
    this.drain();
    return this.state.tokenCounter;
  }

  private get state(): State {
    return this.machine.state;
  }

  private elected(): Leader {
    const { state, wheel, cold } = this.machine;
    const book = new ScheduleBook(state);
    const sinceMs = this.nowMs;
    const planner = new Planner(
      state,
      wheel,
      book,
      sinceMs,
      () => true,
      () => 0.5,
      () => sinceMs,
    );
    const runner = new OperationRunner({ state, cold }, book, this.system, assert.ifError);
    return { planner, runner, refresh: new CalendarRefresh(state, book), book, sinceMs };
  }

  /** Builds an entry in the same order as the real leader. The log refuses one entry in twenty. */
  private propose(own: readonly Command[], requests: readonly Plannable[], results: Uint8Array | undefined, budget: number): void {
    const {
      state,
      nowMs,
      leader: { planner, runner, refresh, book, sinceMs },
    } = this;
    while (this.machine.wheel.advance(nowMs));
    const commands: Command[] = results === undefined ? [...own] : [{ kind: "results", items: results }, ...own];
    if (state.links.tellings.size > 0) commands.push({ kind: "tell" });
    const refreshed = refresh.look(nowMs, state.appliedIndex + this.inFlight.length, () => false);
    if (refreshed) commands.push(refreshed);
    for (const change of requests) {
      const { settle, command } = planChange(state, book, change, undefined, nowMs, sinceMs);
      if (settle) commands.push({ kind: "plan", items: settle });
      commands.push(command);
    }
    runner.tick(nowMs, nowMs);
    const steps = runner.take(nowMs, sinceMs);
    commands.push(...steps);
    const planned = planner.plan(nowMs, nowMs, budget, results);
    if (planned?.timeouts) commands.push({ kind: "results", items: planned.timeouts });
    if (planned?.plan) commands.push({ kind: "plan", items: planned.plan });
    const entry = { data: entryOf(commands, nowMs, 10), planned, hasStep: steps.length > 0 };
    if (refreshed === undefined && this.random(20) === 0) this.settle(entry);
    else this.inFlight.push(entry);
  }

  private settle({ planned, hasStep }: Entry): void {
    if (hasStep) this.leader.runner.settled(0);
    if (planned) this.leader.planner.settled(planned);
  }

  private commit(): void {
    const entry = this.inFlight.shift() as Entry;
    this.apply(entry.data);
    this.settle(entry);
    this.look();
  }

  private apply(data: Uint8Array): void {
    for (const { state } of [this.machine, this.witness]) applyEntry(state, state.appliedIndex + 1, data);
  }

  /** Elects a new leader. Only some of the entries in flight are committed. */
  private failOver(): void {
    for (const { data } of this.inFlight.splice(0).slice(0, this.random(4))) this.apply(data);
    this.compare();
    if (this.random(8) === 0) this.restore();
    if (this.random(2) === 0) this.machine = this.machine.restarted();
    this.leader = this.elected();
  }

  private restore(): void {
    const {
      random,
      nowMs,
      state: { tokenCounter },
    } = this;
    const how = { reason: pick(random, ["restore", "forced"] as const), catchUp: random(2) === 0 };
    this.apply(entryOf([{ kind: "restored", ...how, clusterId: "heir", atMs: nowMs, tokenFloor: tokenCounter }], nowMs));
    this.openAll();
  }

  private commitAll(): void {
    while (this.inFlight.length > 0) this.commit();
    this.compare();
  }

  /** Picks random maintenance commands. The history cutoff is set to tomorrow, so that every finished job counts as expired. */
  private upkeep(): Command[] {
    const { random, state, nowMs } = this;
    const draw = random(400);
    if (draw === 0) return [{ kind: "raiseVersion", to: NEWEST_STATE_VERSION }];
    if (draw === 1) return [{ kind: "dropHistory", beforeDay: Math.ceil(NOON / (24 * HOUR)) }];
    if (draw < 10) return [agedRows(state, [...this.machine.cold.rows])].filter((each) => each !== undefined);
    if (draw < 20) return [...overdueNotices(state, nowMs)].filter((each) => each !== undefined);
    return draw < 30 ? this.nodeChange() : [];
  }

  private nodeChange(): Command[] {
    const { random, state } = this;
    const node = pick(random, nodeIds);
    const session = state.nodes.find(node)?.session ?? 0;
    if (session !== 0 && random(2) === 0) return [{ kind: "nodeLost", session }];
    const { live } = state;
    const kept = usedIn(live.pool).filter((slot) => live.session[slot] === session && random(2) === 0);
    const held = kept.map((slot) => ({ sequence: live.sequence[slot] as number, token: live.token[slot] as number }));
    const tags = random(2) === 0 ? ["gpu"] : [];
    return [{ kind: "nodeUp", node, incarnation: ++this.incarnation, slots: pick(random, [1, 4, 50]), tags, held }];
  }

  /** Picks random results. Some may duplicate a result in flight, as happens when a node resends an unacknowledged result. */
  private results(oneIn: number, always?: "completed"): Uint8Array | undefined {
    const { random, state, nowMs } = this;
    const { live } = state;
    const writer = new ResultWriter();
    for (const slot of usedIn(live.pool)) {
      if (!state.occupies(slot) || random(oneIn) !== 0) continue;
      const outcome = resultOutcome[always ?? pick(random, outcomes)];
      const retryAtMs = random(2) === 0 ? 0 : nowMs + random(2_000);
      writer.add(live.sequence[slot] as number, live.token[slot] as number, outcome, nowMs, nowMs, retryAtMs, "");
    }
    return writer.count === 0 ? undefined : writer.take();
  }

  private look(): void {
    const { state } = this;
    queuesIn(state, this.leader.planner.waits(this.nowMs), { kind: "queues", limit: 100 }, [...state.groups.queues.keys()]);
  }

  private async query(): Promise<void> {
    const {
      queries,
      nowMs,
      witness: { state },
    } = this;
    for (const job of usedIn(state.jobs.pool)) jobWaitsFor(state, job);
    for (const slot of usedIn(state.live.pool)) executionWaitsFor(state, slot);
    const jobId = this.changes.jobId();
    await queries.answer({ kind: "jobs", filter: {}, limit: 20, recent: 3 });
    await queries.answer({ kind: "executions", filter: {}, limit: 20 });
    await queries.answer({ kind: "dead_letters", filter: {}, limit: 20 });
    await queries.answer({ kind: "events", after: undefined, limit: 20 });
    await queries.answer({ kind: "forecast", fromMs: nowMs, toMs: nowMs + 60_000 });
    for (const kind of ["job", "graph"] as const) await queries.answer({ kind, jobId });
    for (const kind of ["nodes", "operations", "alerts", "namespaces"] as const) await queries.answer({ kind });
  }

  /** Compares the replicas. Also checks that the counters are the same after a restart, which recomputes them from the rows. */
  private compare(): void {
    const { state } = this.witness;
    assert.deepEqual(this.state.hash(), state.hash());
    assert.deepEqual(countersOf(state), countersOf(this.witness.restarted().state));
  }

  /** Brings every node up with capacity for any job, and removes all pauses and queue limits. */
  private openAll(): void {
    const put = (name: string, text: string): Command => ({ kind: "put", key: undefined, name, text });
    const offer = JSON.stringify({ cpuMilli: 4_000, memoryMib: 1_024 });
    const nodes = nodeIds.flatMap((node): Command[] => [
      { kind: "nodeUp", node, incarnation: ++this.incarnation, slots: 8, tags: ["gpu"], held: [] },
      put(settingNames.offer(node), offer),
      put(settingNames.nodeHalt(node), ""),
    ]);
    const queues = queueNames.flatMap((name) => [put(settingNames.queue(name), ""), put(settingNames.queueHalt(name), "")]);
    const own = ["default", "default:own"].map((name) => put(settingNames.ownQueue(name), ""));
    this.apply(entryOf([...nodes, ...queues, ...own, put(settingNames.halt, "")], this.nowMs));
  }

  /**
   * Pauses every job, and checks that all live executions finish without a failover. This proves that the planner hasn't lost track of any
   * execution.
   */
  private drain(): void {
    this.openAll();
    // Allow plenty of entries, because executions that share a key run one after another.
    for (let left = 3 * this.state.capacity.liveMax + DRAIN_ENTRIES_SPARE; left > 0; left--) {
      const { jobs, live, operations } = this.state;
      const enabled = usedIn(jobs.pool).filter((job) => jobs.enabled(job));
      const withheld = usedIn(live.pool)
        .filter((slot) => awaitsResume(this.state, slot))
        .map((slot) => executionId(this.state.idSpace, live.sequence[slot] as number));
      const active = [...operations.rows.values()].filter(({ endedAtMs }) => endedAtMs === 0);
      if (enabled.length + active.length + live.pool.count === 0) return this.compare();
      this.nowMs += 200;
      const requests = [
        ...active.map(({ number }): Plannable => ({ kind: "end_operation", number })),
        ...enabled.map((job): Plannable => ({ kind: "pause", jobId: definitionOf(this.state, job).jobId })),
      ];
      for (const id of withheld) requests.push({ kind: "cancel_execution", executionId: id });
      this.propose([], requests, this.results(1, "completed"), 4_096);
      while (this.inFlight.length > 0) this.commit();
    }
    assert.fail(`${this.state.live.pool.count} executions never end: ${JSON.stringify(this.leader.planner.waits(this.nowMs))}`);
  }
}

function countersOf({ groups, keys, nodes, jobs, live, classes }: State): unknown {
  const byName = (all: Iterable<{ name: string; running: number; classes: number }>): string[] =>
    [...all].map(({ name, running, classes: count }) => `${name} ${running} ${count}`).sort();
  return {
    keys: keys.running,
    queues: byName(groups.rows),
    classes: classes.size,
    spaces: [...groups.spaces.values()].flatMap(({ name, runs }) => (runs === 0 ? [] : `${name} ${runs}`)).sort(),
    live: [...live.counts].slice(1),
    nodes: nodes.rows.map(({ running, cpuMilli, memoryMib }) => [running, cpuMilli, memoryMib]),
    jobs: usedIn(jobs.pool).map((job) => [jobs.running[job], jobs.liveCount[job]]),
  };
}
