// Chooses a worker for each attempt that has a pod but no worker (H31).

import { mayAdopt } from "../jobs/pods/apply.ts";
import type { Adoption } from "../jobs/pods/types.ts";
import type { State } from "../jobs/state.ts";
import { limits } from "../limits.ts";

/**
 * Finds the attempts whose worker can't reach Kubernetes, and returns their slots in `state.live`. An attempt is included only if another
 * worker could take over its pod. So if no worker can reach Kubernetes, every pod stays with its current worker.
 */
export function strandedPods(state: State, isUsable: (session: number) => boolean): number[] {
  const { live, pods, nodes } = state;
  const workers = nodes.rows.filter(({ worker, session }) => worker?.offer.pool !== undefined && session !== 0);
  const cutOff = new Set(workers.filter(({ offer }) => offer?.withdrawn?.includes("container")).map(({ session }) => session));
  const others = workers.filter(({ session }) => !cutOff.has(session) && isUsable(session));
  if (cutOff.size === 0 || others.length === 0) return [];
  return [...pods.rows.keys()]
    .map((sequence) => live.find(sequence))
    .filter((slot) => cutOff.has(live.session[slot] as number) && others.some((node) => mayAdopt(state, slot, node)))
    .slice(0, limits.adoptionsAtOnceMax);
}

/**
 * Assigns each orphaned pod to the least busy worker that can adopt it. As a last resort, even a drained worker is used, because the pod's
 * outcome would otherwise be lost.
 */
export function planAdoptions(state: State, orphans: readonly number[], isUsable: (session: number) => boolean): Adoption[] {
  const { live, pods, nodes } = state;
  const workers = nodes.rows
    .filter(({ worker, session }) => worker?.offer.pool !== undefined && isUsable(session))
    .map((node) => ({ node, load: node.running + (node.halt === undefined ? 0 : limits.slotsMax) }));
  const planned: Adoption[] = [];
  for (const slot of orphans) {
    const worker = workers.sort((a, b) => a.load - b.load).find(({ node }) => mayAdopt(state, slot, node));
    if (worker === undefined) continue;
    worker.load++;
    const [sequence, token] = [live.sequence[slot] as number, live.token[slot] as number];
    planned.push({ sequence, token, adoptions: pods.of(sequence)?.adoptions ?? 0, session: worker.node.session });
    if (planned.length === limits.adoptionsAtOnceMax) break;
  }
  return planned;
}
