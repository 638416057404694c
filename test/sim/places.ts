// Checks that limits are respected, by recounting the state's rows (I10, I12):
// - No run starts if that would exceed a rate limit, or the concurrency limit of a job, key or queue.
// - Only HTTP and email alerts run beyond a node's slots, and only on a member (I110). Requests that are five seconds old don't count.
// - Nothing starts during a pause or on a drained node.
// - After every log entry, the state's counters match its rows.

import { isDeepStrictEqual } from "node:util";
import { ownMax } from "../../src/definition/spec.ts";
import { ignoring, type State } from "../../src/jobs/state.ts";
import { rateOf, type Rate } from "../../src/definition/rate.ts";
import { specOf } from "../../src/jobs/definition.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { demand } from "./oracle.ts";
import type { Turns } from "./turns.ts";
import { supports } from "../../src/base/state-versions.ts";
import { origin } from "../../src/jobs/apply/executions.ts";

type Starts = { readonly rate: Rate; readonly atMs: number[] };

export class Places {
  private readonly state: State;
  /** The times at which each queue, and each key with a rate, started runs. They are cleared whenever a queue's rate limit changes. */
  private readonly starts = new Map<string, Starts>();

  private constructor(state: State) {
    this.state = state;
  }

  /** Checks every start that is applied to this state. */
  static watch(state: State, turns: Turns): void {
    const checker = new Places(state);
    const started = (slot: number): void => {
      checker.started(slot);
      turns.started(slot);
    };
    state.watcher = { ...ignoring, started };
  }

  private started(slot: number): void {
    const { state } = this;
    const { live, jobs, groups, settings, nodes } = state;
    const job = live.job[slot] as number;
    const { spec, queue, own, isStrict } = state.classOf(job);
    const key = keyNameOf(state, job);
    const of = `job ${job} (${spec.overlap}, ${spec.maxConcurrent})`;
    demand(
      settings.halt === undefined && queue.halt === undefined && own?.halt === undefined,
      "I12",
      `${of} started in ${queue.name}, which is paused`,
    );
    demand(nodes.withSession(live.session[slot] as number)?.halt === undefined, "I12", `${of} started at a node that drains`);
    const slots = runningIn(state);
    const running = (fits: (other: number) => boolean): number => slots.filter((other) => fits(live.job[other] as number)).length;
    const ofJob = running((other) => other === job);
    const isBackfill = live.originOf(slot) === origin.backfill;
    const isLimited = isStrict || (supports(state, "strictSkip") && !isBackfill);
    demand(!isLimited || ofJob <= ownMax(spec), "I12", `${ofJob} of ${of} run`);
    const keyed = key === undefined ? 0 : running((other) => keyNameOf(state, other) === key);
    demand(keyed <= (spec.maxConcurrent ?? 1), "I12", `${keyed} run with ${key}, ${spec.maxConcurrent} may`);
    const max = queue.settings?.maxConcurrent ?? Number.POSITIVE_INFINITY;
    const inQueue = running((other) => (state.classOf(other).spec.queue ?? "default") === queue.name);
    demand(inQueue <= max, "I12", `${inQueue} of ${queue.name} run, ${max} may`);
    demand(jobs.pool.has(job) && groups.queues.get(queue.name) === queue, "I12", `${of} is in a queue that nobody knows`);
    const node = nodes.withSession(live.session[slot] as number);
    const here = slots.filter((other) => live.session[other] === live.session[slot]);
    const isMessage = (run: number): boolean =>
      state.alerts.rows.has(live.job[run] as number) && ["http", "email"].includes(state.classOfLive(run).jobType);
    const messages = isMessage(slot) ? 2 : Math.min(2, here.filter(isMessage).length);
    const spare = state.version >= 7 && node?.worker === undefined ? messages : 0;
    const held = here.filter((run) => !hasFreedItsSlot(state, run)).length;
    demand(held <= (node?.slots ?? 0) + spare, "I110", `${of} is run ${held} on ${node?.id}, which has ${node?.slots} slots`);
    const cpuMilli = here.reduce((sum, other) => sum + (state.classOfLive(other).resources?.cpuMilli ?? 0), 0);
    demand(cpuMilli <= (node?.offer?.cpuMilli ?? 0), "I12", `${node?.id} runs what needs ${cpuMilli} thousandths of a processor`);
    const owners = running((other) => state.classOf(other).own === own);
    demand(owners <= (own?.settings?.maxConcurrent ?? owners), "I12", `${owners} of ${queue.name} run, more than its owner allows`);
    for (const row of own === undefined ? [queue] : [queue, own]) this.isWithinRate(row.name, row.settings?.rate);
    if (key === undefined || spec.rate === undefined) return;
    const name = `${key} ${spec.rate}`;
    this.isWithinRate(name, this.starts.get(name)?.rate ?? rateOf(spec.rate, spec.burst));
  }

  private isWithinRate(name: string, rate: Rate | undefined): void {
    if (rate === undefined) return void this.starts.delete(name);
    const known = this.starts.get(name);
    const starts = known?.rate === rate ? known : { rate, atMs: [] };
    this.starts.set(name, starts);
    const { clockMs } = this.state;
    starts.atMs.push(clockMs);
    const recent = starts.atMs.filter((atMs) => atMs > clockMs - rate.perMs && atMs <= clockMs).length;
    const max = rate.count + rate.burst;
    demand(recent <= max, "I12", `${recent} of ${name} started in ${rate.perMs} ms, ${max} may`);
  }
}

function hasFreedItsSlot(state: State, slot: number): boolean {
  const isRequest = state.classOfLive(slot).jobType === "http" && !state.alerts.rows.has(state.live.job[slot] as number);
  return isRequest && state.version >= 8 && state.clockMs - (state.live.startedAtMs[slot] as number) >= 5_000;
}

/** Checks that a replica's queue and key counters match its rows, as they must after every entry and restart. */
export function groupsAgree(state: State, where: string): void {
  const queues = new Map<string, number>();
  const keys = new Map<string, number>();
  const add = (counts: Map<string, number>, name: string): void => void counts.set(name, (counts.get(name) ?? 0) + 1);
  for (const slot of runningIn(state)) {
    const job = state.live.job[slot] as number;
    add(queues, state.classOf(job).queue.name);
    add(queues, state.classOf(job).own?.name ?? "");
    const key = state.keyOf(job);
    if (key !== undefined) add(keys, key);
  }
  for (const { name, running } of state.groups.rows) {
    const count = queues.get(name) ?? 0;
    demand(running === count, "I3", `${where}: ${name} counts ${running} running, rows say ${count}`);
  }
  const requests = new Set(runningIn(state).filter((slot) => state.classOfLive(slot).jobType === "http"));
  demand(isDeepStrictEqual(requests, new Set(state.requests.targets.keys())), "I3", `${where}: the running requests differ from the rows`);
  demand(isDeepStrictEqual(keys, state.keys.running), "I3", `${where}: the counts of running keys differ from the rows`);
}

/** From the job's definition, so that it doesn't depend on the id in its row. */
export function keyNameOf(state: State, job: number): string | undefined {
  return specOf(definitionOf(state, job)).class.concurrencyKey;
}

function runningIn(state: State): number[] {
  const { live } = state;
  const slots: number[] = [];
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) if (state.occupies(slot)) slots.push(slot);
  return slots;
}
