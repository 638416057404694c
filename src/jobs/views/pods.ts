// Views of the attempts that run as Kubernetes pods, for users and for workers (H31).

import { parseToken } from "../../base/token.ts";
import { limits } from "../../limits.ts";
import { acceptsJob, hasResources, lacksDefaultTemplate, matchesTags, needsOf } from "../apply/admission.ts";
import { isPausedSinceRestore, lastInheritedToken } from "../lineage.ts";
import type { Alternative, EndedAnswer, PodTakeover, PodView } from "../pods/types.ts";
import type { State } from "../state.ts";
import { liveState } from "../tables/livetable.ts";
import type { WaitingFor } from "../views.ts";
import { listedNodes } from "./nodes.ts";

const UNUSED = { cpuMilli: 0, memoryMib: 0 };

export function showPod({ pods, live }: State, slot: number): { readonly pod: PodView } | undefined {
  const row = pods.of(live.sequence[slot] as number);
  return row?.pod && { pod: { ...row.pod, pool: row.pool, adoptions: row.adoptions } };
}

export function podWait({ pods, live }: State, slot: number): WaitingFor | undefined {
  const row = pods.of(live.sequence[slot] as number);
  if (row === undefined) return undefined;
  if (live.session[slot] === 0) return { reason: "adoption", text: `waits for a worker to take over its pod, in the pool ${row.pool}` };
  return row.waiting === "" ? undefined : { reason: "pod", text: `waits for its pod: ${row.waiting}` };
}

/** The slots of the attempts that have a pod but no worker. */
export function orphansOf({ pods, live }: State): number[] {
  return [...pods.rows.keys()].map((sequence) => live.find(sequence)).filter((slot) => live.session[slot] === 0);
}

export function takeoverOf({ pods, live, clockMs }: State, slot: number, secrets: number): PodTakeover | undefined {
  const row = pods.of(live.sequence[slot] as number);
  if (row?.pod === undefined) return undefined;
  const leftMs = (live.timerAtMs[slot] as number) - limits.timeoutGraceMs - limits.podStopMs - clockMs;
  const isCancelled = live.state[slot] === liveState.cancelling;
  return { pod: row.pod, adoptions: row.adoptions, startAtMs: live.startedAtMs[slot] as number, leftMs, isCancelled, secrets };
}

/**
 * Whether a node outside the attempt's worker pool could take this run. Nodes count even while they are busy, drained or restarting. A
 * member that is down counts only as "possible", because it may have been removed permanently.
 */
export function alternativeFor(state: State, slot: number): Alternative | undefined {
  const pool = state.pods.of(state.live.sequence[slot] as number)?.pool;
  const needs = needsOf(state, slot);
  const others = listedNodes(state, state.clockMs)
    .filter(({ worker, offer, slots }) => worker?.offer.pool !== pool && slots > 0 && hasResources({ offer, ...UNUSED }, needs))
    .filter((node) => acceptsJob(node, needs) && matchesTags(node, needs.placement) && !lacksDefaultTemplate(node, needs));
  if (others.length === 0) return undefined;
  return others.some(({ worker, session }) => (worker ? worker.offer.pool === undefined : session !== 0)) ? "certain" : "possible";
}

/**
 * Returns the fencing tokens in `tokens` whose attempts have ended. A restored cluster reports no tokens until it is resumed, because the
 * original cluster may still be running those attempts.
 */
export function endedTokens(state: State, tokens: readonly string[]): EndedAnswer {
  const { live, idSpace } = state;
  const about = { kind: "ended_tokens", idSpace, inheritedUpTo: lastInheritedToken(state) } as const;
  if (isPausedSinceRestore(state)) return { ...about, ended: [], isOnHold: true };
  const ended = new Map<number, string>();
  for (const text of tokens.filter((each) => /^[1-9]\d{0,18}$/.test(each))) {
    const { counter, shard } = parseToken(text);
    if (shard === state.shard && counter <= state.tokenCounter) ended.set(counter, text);
  }
  // Leave out the tokens of attempts that are still running. The table may hold a million sleeping runs, and indexOf() skips them much
  // faster than a loop over the rows would.
  for (const open of [liveState.running, liveState.cancelling]) {
    for (let left = live.counts[open] as number, slot = 0; left > 0 && ended.size > 0; left--) {
      slot = live.state.indexOf(open, slot + 1);
      ended.delete(live.token[slot] as number);
    }
  }
  return { ...about, ended: [...ended.values()] };
}
