// Binds an attempt to its Kubernetes pod, and moves such attempts between the workers of a pool (H31). While an attempt has no worker, its
// session is 0, but it still counts as running for its job, queue and concurrency key.

import { utf8Bytes, type ByteReader } from "../../base/bytes.ts";
import { limits } from "../../limits.ts";
import type { Adoption, PodAttempt, PodWrite } from "./types.ts";
import { refused, type Reply } from "../reply.ts";
import { secretRowsFor } from "../run-secrets.ts";
import type { State } from "../state.ts";
import { coldKeys } from "../tables/cold.ts";
import { findDefinition } from "../tables/definitionrows.ts";
import { liveState } from "../tables/livetable.ts";
import type { NodeRow } from "../tables/nodes.ts";
import { countAt } from "../tables/occupancy.ts";
import type { PodRow } from "./table.ts";
import { acceptsJob, hasWithdrawn } from "../apply/admission.ts";

export function openPod(state: State, slot: number, pool: string): void {
  const { live } = state;
  const sequence = live.sequence[slot] as number;
  state.pods.set(sequence, { pool, adoptions: 0, serial: 0, waiting: "" });
  const definition = findDefinition(state, live.job[slot] as number, live.version[slot] as number);
  const secrets = definition && secretRowsFor(state, definition);
  if (secrets !== undefined) state.cold.put(coldKeys.podSecrets(sequence), utf8Bytes(JSON.stringify(secrets)));
}

/** Drops the attempt's pod row and tells the worker that the attempt has ended. Otherwise the worker would keep trying to stop the pod. */
export function closePod(state: State, slot: number): void {
  if (state.pods.drop(state.live.sequence[slot] as number)) dismissWorker(state, slot);
}

function dismissWorker({ live, watcher }: State, slot: number): void {
  watcher.stopped(live.sequence[slot] as number, live.token[slot] as number, live.session[slot] as number, "void");
}

function currentRow({ live, pods }: State, { sequence, token, adoptions }: PodAttempt): PodRow | undefined {
  const row = pods.of(sequence);
  return row?.adoptions === adoptions && live.token[live.find(sequence)] === token ? row : undefined;
}

export function applyPod(state: State, body: ByteReader, index: number): Reply {
  const { live, pods } = state;
  const write = JSON.parse(body.string()) as PodWrite;
  const { sequence, serial, waiting, pod } = write;
  const [row, slot] = [currentRow(state, write), live.find(sequence)];
  if (row === undefined || live.session[slot] === 0) return refused("attempt_moved");
  if (pod !== undefined && (row.pod ?? pod).uid !== pod.uid) return refused("other_pod");
  if (pod !== undefined && live.state[slot] === liveState.cancelling) return refused("attempt_cancelled");
  if (pod !== undefined && row.pod === undefined) {
    live.timerAtMs[slot] = (live.timerAtMs[slot] as number) + limits.podStopMs;
    state.armLive(slot);
    live.rows.touch(slot);
  }
  pods.set(sequence, { ...row, pod: row.pod ?? pod, ...(serial > row.serial && { serial, waiting }) });
  return { kind: "done", status: "saved", jobId: undefined, sequence: undefined, index };
}

/** Detaches an attempt from its worker. The attempt keeps running, so that another worker can take it over. */
export function orphan(state: State, slot: number): void {
  const { live } = state;
  const node = state.nodes.withSession(live.session[slot] as number);
  if (node === undefined) return;
  dismissWorker(state, slot);
  countAt(node, state.classOfLive(slot), -1);
  live.session[slot] = 0;
  live.rows.touch(slot);
}

export function moveTo(state: State, slot: number, row: NodeRow): void {
  state.live.session[slot] = row.session;
  state.live.bySession.moved(slot, row.session);
  state.live.rows.touch(slot);
  countAt(row, state.classOfLive(slot), 1);
}

/**
 * Whether this worker may take over the attempt's pod. The worker's tags, configured slots and pauses are ignored, because they only decide
 * where new work starts. The pod already exists, and the worker only has to monitor it.
 */
export function mayAdopt(state: State, slot: number, node: NodeRow): boolean {
  if (node.worker?.offer.pool !== state.pods.of(state.live.sequence[slot] as number)?.pool) return false;
  const spec = state.classOfLive(slot);
  return node.running < limits.slotsMax && acceptsJob(node, spec) && !hasWithdrawn(node, spec);
}

export function applyAdopt(state: State, body: ByteReader): void {
  const { live, pods } = state;
  for (const adoption of JSON.parse(body.string()) as Adoption[]) {
    const { sequence, session } = adoption;
    const [row, slot, node] = [currentRow(state, adoption), live.find(sequence), state.nodes.withSession(session)];
    if (row === undefined || live.session[slot] !== 0 || node === undefined || !mayAdopt(state, slot, node)) continue;
    pods.set(sequence, { ...row, adoptions: row.adoptions + 1, serial: 0, waiting: "" });
    pods.adopted++;
    moveTo(state, slot, node);
    state.watcher.adopted?.(slot, session);
  }
}
