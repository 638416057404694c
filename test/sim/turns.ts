// Checks that only a limited number of later runs overtake a waiting run (I18, docs/sharing.md). The limit protects the oldest waiting run
// in two cases:
// - The run is waiting only for a concurrency key.
// - The run can use just one node, and is waiting only for capacity on that node.
// A job that starts in the entry that creates it may overtake no waiting run at all (I32).

import { awaitsResume, hasRoom, isFull, runsMost, sharedObstacle } from "../../src/jobs/apply/admission.ts";
import type { State } from "../../src/jobs/state.ts";
import { pauseOf, type ShardClass } from "../../src/jobs/tables/classes.ts";
import type { KeyId } from "../../src/jobs/keys/ids.ts";
import type { NodeRow } from "../../src/jobs/tables/nodes.ts";
import { eligibleNodes } from "../../src/jobs/views/waiting.ts";
import { limits } from "../../src/limits.ts";
import { demand } from "./oracle.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";

/** A run that is waiting to start. Its `name` stays the same when it changes from a due job into a queued execution. */
export type Waiter = { readonly job: number; readonly name: string; readonly sinceMs: number; readonly shared: ShardClass };
type Oldest = Waiter & { readonly firstAtMs: number; overtakes: number };

/**
 * A grace period during which later runs may still overtake a waiting run. It is needed because the leader checks reservations only every
 * 100 ms, and can't withdraw runs that it has already proposed.
 */
const SLACK_MS = 1_500;
const IN_FLIGHT_MAX = 4;

/** Returns the due runs that could start if nothing else were running, oldest first. */
export function waitersIn(state: State, { withThrottled = false } = {}): Waiter[] {
  const { jobs, live, clockMs } = state;
  const waiters: Waiter[] = [];
  for (let job = jobs.pool.nextUsed(0); job !== 0; job = jobs.pool.nextUsed(job)) {
    const sinceMs = jobs.dueAtMs[job] as number;
    if (sinceMs === 0 || sinceMs > clockMs || isFull(state, job, state.classOf(job).spec)) continue;
    waiters.push({ job, name: `job ${job} due at ${sinceMs}`, sinceMs, shared: state.classOf(job) });
  }
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    const job = live.job[slot] as number;
    if (!live.awaitsAttempt(slot) || (live.timerAtMs[slot] as number) > clockMs || runsMost(state, slot, state.classOf(job))) continue;
    if (awaitsResume(state, slot)) continue;
    const sinceMs = (live.attempt[slot] === 0 && !live.isOfPast(slot) ? live.scheduledAtMs[slot] : live.timerAtMs[slot]) as number;
    const name = live.originOf(slot) === 0 ? `job ${job} due at ${sinceMs}` : `execution ${live.sequence[slot]} due at ${sinceMs}`;
    waiters.push({ job, name, sinceMs, shared: state.classOf(job) });
  }
  const isThrottled = ({ job, shared }: Waiter): boolean =>
    !withThrottled && shared.hasKey && state.keys.opensAtMs(state.keyOf(job) as KeyId, shared) > clockMs;
  const canStart = (waiter: Waiter): boolean =>
    pauseOf(waiter.shared) === undefined && eligibleNodes(state, waiter.shared.spec).length > 0 && !isThrottled(waiter);
  return state.settings.halt === undefined ? waiters.filter(canStart).sort((one, other) => one.sinceMs - other.sinceMs) : [];
}

export class Turns {
  /** The number of overtaking runs that were counted against the limit. */
  counted = 0;
  private readonly state: State;
  /** For each key or node, the run that has waited for it the longest. */
  private oldest = new Map<object | string, Oldest>();

  constructor(state: State) {
    this.state = state;
  }

  /** Called on failover. Forgets how often each waiting run was overtaken, since the new leader starts without any reservations. */
  forget(): void {
    this.oldest.clear();
  }

  /** Called after each entry is applied. */
  entry(): void {
    const { state } = this;
    const before = this.oldest;
    const seen = new Set<object | string>();
    this.oldest = new Map();
    for (const waiter of waitersIn(state)) {
      const [key, { spec }] = [state.keyOf(waiter.job), waiter.shared];
      const nodes = eligibleNodes(state, spec);
      // In a fair queue, the keys' turns decide who gets a node (fairness.ts).
      const [only] = nodes.length === 1 && spec.resources !== undefined && !waiter.shared.queue.isFair ? nodes : [];
      const hasQueue = sharedObstacle(state, waiter.shared, undefined, state.clockMs) === undefined;
      const hasKey = sharedObstacle(state, waiter.shared, key, state.clockMs) !== "key";
      const hasNode = nodes.some((node) => !seen.has(node) && hasRoom(node, spec));
      for (const [place, hasRest] of [
        [key, hasQueue && hasNode],
        [only, hasQueue && hasKey && key === undefined],
      ] as const) {
        if (place === undefined || seen.has(place) || !hasRest) continue;
        const known = before.get(place);
        this.oldest.set(place, known?.name === waiter.name ? known : { ...waiter, firstAtMs: state.clockMs, overtakes: 0 });
      }
      if (key !== undefined) seen.add(key);
      if (state.clockMs - waiter.sinceMs >= SLACK_MS) for (const node of nodes) seen.add(node);
    }
  }

  /** Called once an execution has started and counts toward its key and node. */
  started(slot: number): void {
    const { state } = this;
    const { live } = state;
    const [key, { spec }] = [state.keyOf(live.job[slot] as number), state.classOf(live.job[slot] as number)];
    const node = state.nodes.withSession(live.session[slot] as number) as NodeRow;
    const sinceMs = live.scheduledAtMs[slot] as number;
    const isNew = (job: number): boolean => definitionOf(state, job).uid === state.appliedIndex;
    const overtaken = isNew(live.job[slot] as number) ? waitersIn(state).find(({ job }) => !isNew(job)) : undefined;
    demand(overtaken === undefined, "I32", `a new job overtook ${overtaken?.name}`);
    const withKey = key && this.oldest.get(key);
    if (withKey && sharedObstacle(state, withKey.shared, key, state.clockMs) === "key") this.overtaken(withKey, sinceMs, "key");
    const onNode = this.oldest.get(node);
    if (onNode && spec.resources !== undefined && !hasRoom(node, onNode.shared.spec)) this.overtaken(onNode, sinceMs, "node");
  }

  private overtaken(oldest: Oldest, sinceMs: number, what: string): void {
    if (sinceMs <= oldest.sinceMs || this.state.clockMs - oldest.firstAtMs < limits.claimAfterMs + SLACK_MS) return;
    this.counted++;
    const isWithin = ++oldest.overtakes <= limits.overtakesMax + IN_FLIGHT_MAX;
    demand(isWithin, "I18", `${oldest.overtakes} later runs took the ${what} of ${oldest.name}, after it was the oldest for ten seconds`);
  }
}
