// Keeps a run's place in its key's order through the backoffs that count toward its retries (H46). Sleeps, waits and other retries give
// the place up, because nothing bounds them.

import { supports } from "../../base/state-versions.ts";
import { hasKeyOrder } from "./order.ts";
import type { State } from "../state.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { KeyId } from "./ids.ts";

/** Called when a run begins such a backoff. One that has given up its place ranks by the start of its last attempt. */
export function keepPlace(state: State, slot: number): void {
  const { live, keptPlaces } = state;
  const job = live.job[slot] as number;
  if (!supports(state, "orderedBackoffs") || !hasKeyOrder(state, job) || keptPlaces.of(slot) !== undefined) return;
  const firstMs = live.isOfPast(slot) ? live.queuedAtMs(slot) : (live.scheduledAtMs[slot] as number);
  const hasKeptIt = (live.attempt[slot] as number) - live.lossesOf(slot) <= 1;
  keptPlaces.add(slot, { key: state.keyOf(job) as KeyId, sinceMs: hasKeptIt ? firstMs : (live.startedAtMs[slot] as number) });
}

export function giveUpPlace({ keptPlaces, keys }: State, slot: number): void {
  const place = keptPlaces.drop(slot);
  if (place !== undefined) keys.noteFreed(place.key);
}

/** Called when a job has got another key, queue or priority. */
export function movePlaces(state: State, job: number): void {
  const { jobs, live, keptPlaces } = state;
  if (!jobs.has(job, jobFlags.oneShot)) return;
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    const place = keptPlaces.of(slot);
    giveUpPlace(state, slot);
    if (place !== undefined && hasKeyOrder(state, job)) keptPlaces.add(slot, { ...place, key: state.keyOf(job) as KeyId });
  }
}
