// Checks the promise of a fair queue (H36): while a key has a run that could start, no other key of its priority starts two. Starts that
// the leader had already proposed when that run appeared don't count, and neither do those on nodes that couldn't have run it.

import { mayRun, sharedObstacle } from "../../src/jobs/apply/admission.ts";
import type { State } from "../../src/jobs/state.ts";
import type { ShardClass } from "../../src/jobs/tables/classes.ts";
import type { KeyId } from "../../src/jobs/keys/ids.ts";
import type { NodeRow } from "../../src/jobs/tables/nodes.ts";
import { demand } from "./oracle.ts";
import { keyNameOf } from "./places.ts";
import { waitersIn } from "./turns.ts";

type Wait = { readonly key: KeyId | undefined; readonly fromIndex: number; readonly ahead: Set<string>; classes: ShardClass[] };

export class Fairness {
  /** How many starts went ahead of a waiting key. */
  counted = 0;
  private readonly state: State;
  private readonly entriesInFlight: number;
  private waits = new Map<string, Wait>();

  constructor(state: State, entriesInFlight: number) {
    this.state = state;
    this.entriesInFlight = entriesInFlight;
  }

  /** Goes on with the same replica after its restart. */
  movedTo(state: State): Fairness {
    return Object.assign(new Fairness(state, this.entriesInFlight), { counted: this.counted, waits: this.waits });
  }

  /** Called after each entry is applied. */
  entry(): void {
    const { state, waits: before } = this;
    this.waits = new Map();
    const waiters = waitersIn(state);
    // A run that waits for its own key may reserve it, and so hold back the key's other runs. Its rate may have opened by the
    // time of the next plan.
    const full = waitersIn(state, { withThrottled: true }).filter(
      ({ job, shared }) => sharedObstacle(state, shared, state.keyOf(job), state.clockMs) === "key",
    );
    const fullKeys = new Set(full.map(({ job }) => state.keyOf(job)));
    for (const { job, shared } of waiters) {
      if (!shared.queue.isFair || fullKeys.has(state.keyOf(job)) || isBehindBackoff(state, job)) continue;
      const name = this.nameOf(job);
      const { fromIndex = state.appliedIndex + this.entriesInFlight, ahead = new Set<string>() } = before.get(name) ?? {};
      this.waits.set(name, { key: state.keyOf(job), fromIndex, ahead, classes: [...(this.waits.get(name)?.classes ?? []), shared] });
    }
  }

  started(slot: number): void {
    const { state } = this;
    const job = state.live.job[slot] as number;
    const { queue, lane } = state.classOf(job);
    const node = state.nodes.withSession(state.live.session[slot] as number) as NodeRow;
    const name = this.nameOf(job);
    this.waits.delete(name);
    for (const [other, { key, fromIndex, ahead, classes }] of this.waits) {
      // This start may have used up its key for the other priorities.
      if (key !== undefined && key === state.keyOf(job) && classes.some((each) => isUsedUp(state, each, key))) this.waits.delete(other);
      const competes = classes.some((each) => each.queue.name === queue.name && each.lane === lane && mayRun(node, each.spec));
      if (!competes || state.appliedIndex <= fromIndex) continue;
      demand(!ahead.has(name), "I47", `${name} started twice while ${other} waited`);
      ahead.add(name);
      this.counted++;
    }
  }

  private nameOf(job: number): string {
    const { queue, lane } = this.state.classOf(job);
    return `${queue.name} ${lane} ${keyNameOf(this.state, job) ?? "no key"}`;
  }
}

/** A run keeps its place in its key's order during a backoff (H46). */
function isBehindBackoff(state: State, job: number): boolean {
  const { live, clockMs } = state;
  const key = state.keyOf(job);
  if (key === undefined || state.keptPlaces.withKey(key).size === 0) return false;
  for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
    if (state.keyOf(live.job[slot] as number) === key && live.awaitsAttempt(slot) && (live.timerAtMs[slot] as number) > clockMs)
      return true;
  }
  return false;
}

function isUsedUp(state: State, shared: ShardClass, key: KeyId): boolean {
  return sharedObstacle(state, shared, key, state.clockMs) === "key" || state.keys.opensAtMs(key, shared) > state.clockMs;
}
