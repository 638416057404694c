// What users and workers see of attempts that run as pods (H31).

import { parseToken } from "../../base/token.ts";
import { limits } from "../../limits.ts";
import { branchOf, lastInheritedToken } from "../lineage.ts";
import type { EndedAnswer, PodView, PodTakeover } from "../pods.ts";
import type { State } from "../state.ts";
import { liveState } from "../tables/livetable.ts";
import type { WaitingFor } from "../views.ts";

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

/** A restored cluster reports none while it is paused, because the original may still be running them. */
export function endedTokens(state: State, tokens: readonly string[]): EndedAnswer {
  const { live, idSpace } = state;
  const mayBeCopy = state.settings.halt !== undefined && branchOf(state) !== 0;
  const ended = new Map<number, string>();
  for (const text of mayBeCopy ? [] : tokens.filter((each) => /^[1-9]\d{0,18}$/.test(each))) {
    const { counter, shard } = parseToken(text);
    if (shard === state.shard && counter <= state.tokenCounter) ended.set(counter, text);
  }
  for (let slot = live.pool.nextUsed(0); slot !== 0 && ended.size > 0; slot = live.pool.nextUsed(slot)) {
    if (state.occupies(slot)) ended.delete(live.token[slot] as number);
  }
  return { kind: "ended_tokens", idSpace, ended: [...ended.values()], inheritedUpTo: lastInheritedToken(state) };
}
