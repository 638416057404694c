// Plays every kind of read and bulk operation on a worst input, and finds the longest turn of each by a meter's time.

import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import { Queries, type StateQuery } from "../../src/cluster/answers/queries.ts";
import type { ColdPages } from "../../src/cluster/answers/stores.ts";
import { queuesFor } from "../../src/cluster/overview.ts";
import { OperationRunner } from "../../src/cluster/upkeep/operations.ts";
import { Planner } from "../../src/planner/planner.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { limits } from "../../src/limits.ts";
import { realSystem, type System } from "../../src/system.ts";
import { HOUR, Machine } from "../jobs/machine.ts";
import { Cluster, type OperateChange } from "../planner/operating.ts";
import { historyOf } from "./answering.ts";
import type { WorstInput } from "./worst-inputs.ts";

/** Its time is both the clock that the code reads and the measure of a turn. It is told of the rows read, and the answers sent. */
export type Meter = { nowMs(): number; read(row: Uint8Array): void; send(answer: unknown): void };

/** Later turns of a long read or operation only repeat the first ones. */
const STEPS_MAX = 8;
const PLANS = 3;
const IDLE = { isQuiet: true, idleMs: 0 };
const TURNS_MAX = 20_000;

function questionsAbout({ filter, select, more = [] }: WorstInput, nowMs: number): StateQuery[] {
  const [limit, { label, moreLabels, search, jobType, namespaces }] = [limits.pageMax, filter];
  const byJob = { label, moreLabels, search, jobType };
  return [
    { kind: "job", jobId: "job-0", withActions: true, withDetails: true },
    { kind: "graph", jobId: "job-0" },
    { kind: "jobs", filter, limit },
    { kind: "jobs", filter: { ...filter, isWide: true }, limit: limits.payloadPageMax, withDetails: true, recent: limits.recentMax },
    ...(["name", "next_run", "-time"] as const).map((sort) => ({ kind: "jobs", filter, sort, limit }) as const),
    { kind: "job_counts", filter, byStatus: "all" },
    { kind: "suggestions", field: "label", filter, limit: limits.suggestionsDefault },
    { kind: "operation_preview", action: "cancel", select, final: true },
    { kind: "executions", filter: { ...byJob, namespaces }, limit },
    { kind: "execution_counts", filter: byJob },
    { kind: "dead_letters", filter: byJob, limit },
    { kind: "dead_letters", filter: byJob, sort: "time", limit },
    { kind: "failures", filter: byJob, isByType: true },
    { kind: "events", after: { index: 0, at: 0 }, limit },
    { kind: "job_types" },
    { kind: "forecast", fromMs: nowMs, toMs: nowMs + 24 * HOUR },
    ...more,
  ];
}

export class Turns {
  /** By what was asked for, in milliseconds. */
  readonly longest = new Map<string, number>();
  private readonly input: WorstInput;
  private readonly meter: Meter;
  private readonly cluster: Cluster;
  private readonly system: System;
  private readonly cold: ColdPages;
  private waiting: (() => void)[] = [];
  /** What the test itself has taken. */
  private ownMs = 0;

  private constructor(input: WorstInput, meter: Meter, cluster: Cluster) {
    this.input = input;
    this.meter = meter;
    this.cluster = cluster;
    const { machine } = cluster;
    this.system = {
      ...realSystem,
      monotonicMs: () => this.nowMs,
      wallMs: () => machine.clockMs,
      soon: (run) => void this.waiting.push(run),
    };
    const get = machine.cold.get.bind(machine.cold);
    machine.cold.get = (key) => {
      const row = get(key);
      if (row !== undefined) meter.read(row);
      return row;
    };
    this.cold = { page: (range) => this.page(range) };
  }

  static async on(input: WorstInput, size: number, meter: Meter): Promise<Turns> {
    const cluster = new Cluster(new Machine({ jobsMax: Math.max(20_000, Math.ceil(limits.classesWithKeysMax * size)), liveMax: 20_000 }));
    cluster.machine.entry([{ kind: "raiseVersion", to: NEWEST_STATE_VERSION }]);
    await input.fill(cluster, size);
    return new Turns(input, meter, cluster);
  }

  private get nowMs(): number {
    return this.meter.nowMs() - this.ownMs;
  }

  /** The database finds a page on another thread. */
  private async page(range: Parameters<ColdPages["page"]>[0]): Promise<[string, Uint8Array][]> {
    await new Promise<void>(this.system.soon);
    const beganMs = this.meter.nowMs();
    let bytes = 0;
    const rows = await this.cluster.machine.cold.page(range);
    this.ownMs += this.meter.nowMs() - beganMs;
    return rows.filter(([, row]) => (bytes += row.length) - row.length < (range.maxBytes ?? Infinity));
  }

  private async turn(name: string, work: () => void): Promise<void> {
    const beganMs = this.nowMs;
    work();
    await new Promise(setImmediate);
    this.longest.set(name, Math.max(this.longest.get(name) ?? 0, this.nowMs - beganMs));
  }

  private goOn(): void {
    for (const run of this.waiting.splice(0)) run();
  }

  private async answer(name: string, ask: () => Promise<unknown>): Promise<void> {
    let [isDone, answered] = [false, Promise.resolve()];
    await this.turn(name, () => {
      answered = ask().then((answer) => this.meter.send(answer));
      answered.catch(() => undefined).finally(() => (isDone = true));
    });
    while (!isDone || this.waiting.length > 0) await this.turn(name, () => this.goOn());
    await answered;
  }

  /** As a caller who may see only one namespace, so that every item is checked. */
  async read(): Promise<void> {
    const { machine } = this.cluster;
    const { state } = machine;
    const queries = new Queries(state, historyOf(machine), this.cold, this.system);
    const [reader, grants] = [1, ["operator@default"]];
    state.principals.put({ index: 1, kind: "token", name: "team", madeAtMs: 0, madeBy: "admin", number: reader, grants });
    for (const query of questionsAbout(this.input, machine.clockMs)) {
      await this.answer([query.kind, "sort" in query ? `by ${query.sort}` : []].flat().join(" "), () =>
        queries.answer({ ...query, reader }),
      );
    }
    const [core, leader] = [{ replica: { state }, queries } as never, { now: async () => undefined }];
    for (const each of [0, reader])
      await this.answer("queues", () => queuesFor({ kind: "queues", limit: limits.pageMax, reader: each }, core, leader));
    await this.answer("held back", () => queries.heldBack.of(undefined, undefined));
    await this.answer("slowest types", () => queries.jobTypes.slowest(limits.timedTypesMax));
    await this.answer("demand", () =>
      queries.demands.of({ kind: "demand", tags: [], aheadMs: HOUR }, { now: async () => ({ needs: [] }) as never }),
    );
  }

  /** Takes the first steps of the operation, while the planner looks at the jobs that are due. */
  async operate(request: Omit<OperateChange, "kind" | "select">): Promise<void> {
    const { cluster } = this;
    const { machine } = cluster;
    const { state, wheel } = machine;
    const name = `${request.action}${request.isDry === true ? ", dry" : ""}`;
    const book = new ScheduleBook(state);
    const runner = new OperationRunner({ state, cold: this.cold }, book, this.system, (error) => Promise.reject(error as Error));
    const number = cluster.begin({ ...request, select: this.input.select });
    const planner = new Planner(
      state,
      wheel,
      book,
      0,
      () => true,
      () => 0.5,
    );
    planner.withheld.stops = runner.stops;
    while (wheel.advance(machine.clockMs));
    for (let left = runner.stops.isEmpty ? 0 : PLANS; left > 0; left--) {
      await this.turn(`${name}, withheld`, () => planner.plan(machine.clockMs, 0, limits.entryItemsMin));
    }
    for (let [steps, turns] = [0, 0]; steps < STEPS_MAX && turns < TURNS_MAX && cluster.of(number).endedAtMs === 0; turns++) {
      await this.turn(name, () => (this.goOn(), runner.tick(this.nowMs, machine.clockMs, IDLE)));
      if (runner.nextWakeMs(this.nowMs, IDLE) > this.nowMs + 1 && !runner.isReady) break;
      if (!runner.isReady) continue;
      let commands: ReturnType<OperationRunner["take"]> = [];
      await this.turn(name, () => (commands = runner.take(machine.clockMs, Number.NEGATIVE_INFINITY)));
      await this.turn(`${name}, applied`, () => machine.entry(commands));
      runner.settled(0);
      steps++;
    }
    if (cluster.of(number).endedAtMs === 0) cluster.change({ kind: "end_operation", number });
  }

  async all(): Promise<ReadonlyMap<string, number>> {
    await this.read();
    await this.operate({ action: "cancel", isDry: true });
    for (const action of ["pause", "resume", "redrive", "trigger", "wake", "cancel"] as const) await this.operate({ action });
    return this.longest;
  }
}
