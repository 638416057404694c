// Finds the job that a run waits for because of their key's order (H46), by the rules of lines/key-order.ts. It reads only replicated
// rows, so any member can answer. Keys have no index, so it scans their column.

import { needsOf } from "../apply/admission.ts";
import { isExclusive, keepsKeyOrder, placeMs } from "../keys/order.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { KeyId } from "../keys/ids.ts";
import type { Blocker } from "../views.ts";
import { eligibleNodes, executionWaitsFor, jobWaitsFor, keyName } from "./waiting.ts";

const ROWS_PER_STEP = 32_768;

/** A job's run that is due and hasn't started, or keeps its place during a backoff. `slot` is 0 if it has no execution yet. */
type WaitingRun = { readonly job: number; readonly slot: number; readonly sinceMs: number; readonly arrival: number };

export class EarlierJobSearch {
  /** The earliest job found so far. */
  blocker: Blocker | undefined;
  private readonly state: State;
  private readonly key: KeyId;
  private readonly own: WaitingRun;
  private readonly generation: number | undefined;
  private earliest: WaitingRun;
  private nextRow = 1;

  private constructor(state: State, own: WaitingRun) {
    this.state = state;
    this.key = state.keyOf(own.job) as KeyId;
    this.own = this.earliest = own;
    this.generation = state.jobs.generation[own.job];
  }

  /** Undefined unless the job has a waiting run that keeps its key's order. */
  static for(state: State, job: number): EarlierJobSearch | undefined {
    const own = job === 0 ? undefined : waitingRunOf(state, job);
    return own && !isInBackoff(state, own.slot) && keepsKeyOrder(state, job, own.slot) ? new EarlierJobSearch(state, own) : undefined;
  }

  /** Returns true at the end. Entries are applied between steps. */
  step(): boolean {
    const { state, own } = this;
    const { end } = state.jobs.pool;
    if (this.nextRow >= end || !state.jobs.has(own.job, jobFlags.used) || state.jobs.generation[own.job] !== this.generation) return true;
    const to = Math.min(end, this.nextRow + ROWS_PER_STEP);
    const job = state.keys.firstRowWith(this.key, this.nextRow, to);
    this.nextRow = job === 0 ? to : job + 1;
    const run = job === 0 ? undefined : waitingRunOf(state, job);
    if (run !== undefined && goesBefore(run, this.earliest) && this.holdsBack(run)) {
      const { jobId } = definitionOf(state, job);
      const what = state.keptPlaces.of(run.slot) === undefined ? "hasn't started" : "waits to retry";
      const text = `the earlier job ${jobId} with its concurrency key ${keyName(state, job)} ${what}`;
      [this.earliest, this.blocker] = [run, { kind: "key_order", text, jobId }];
    }
    return false;
  }

  private holdsBack({ job, slot }: WaitingRun): boolean {
    const { state, key, own } = this;
    const [shared, { queue, lane }] = [state.classOf(job), state.classOf(own.job)];
    // Whoever may read the waiting job may read this one only if both are in one namespace.
    if (state.keyOf(job) !== key || state.spaceOf(job) !== state.spaceOf(own.job)) return false;
    if (!isExclusive(shared) || shared.queue !== queue || shared.lane !== lane) return false;
    if (isInBackoff(state, slot)) return true;
    if (slot !== 0 && state.live.needsSteps(slot) && state.keptPlaces.of(slot) === undefined) return false;
    const wait = slot === 0 ? jobWaitsFor(state, job) : executionWaitsFor(state, slot);
    // One that waits for nothing is about to start, or waits for a still earlier one.
    if (wait?.reason !== "slot") return false;
    return eligibleNodes(state, slot === 0 ? shared.spec : needsOf(state, slot)).some(({ slots }) => slots > 0);
  }
}

function waitingRunOf(state: State, job: number): WaitingRun | undefined {
  const { jobs, live, clockMs } = state;
  if (!jobs.has(job, jobFlags.used) || !jobs.enabled(job)) return undefined;
  const [slot, arrival] = [jobs.liveHead[job] as number, state.keys.arrivals[job] as number];
  if (slot !== 0 && live.awaitsAttempt(slot) && ((live.timerAtMs[slot] as number) <= clockMs || isInBackoff(state, slot))) {
    const keepsPlace = live.attempt[slot] === 0 ? !live.isOfPast(slot) : keepsKeyOrder(state, job, slot);
    return { job, slot, sinceMs: keepsPlace ? placeMs(state, slot) : (live.timerAtMs[slot] as number), arrival };
  }
  const sinceMs = jobs.dueAtMs[job] as number;
  return sinceMs !== 0 && sinceMs <= clockMs ? { job, slot: 0, sinceMs, arrival } : undefined;
}

function isInBackoff({ keptPlaces, live, clockMs }: State, slot: number): boolean {
  return keptPlaces.of(slot) !== undefined && (live.timerAtMs[slot] as number) > clockMs;
}

function goesBefore(one: WaitingRun, other: WaitingRun): boolean {
  return one.sinceMs < other.sinceMs || (one.sinceMs === other.sinceMs && one.arrival < other.arrival);
}
