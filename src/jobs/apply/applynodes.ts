// Owns: what bootstrap and the coming and going of nodes do to the state (H6).

import type { ByteReader } from "../../base/bytes.ts";
import { assert } from "../../base/errors.ts";
import { takeAttach, takeHeld } from "../attach.ts";
import type { AttachFields, WorkerOffer } from "../attach.ts";
import type { HeldAttempt } from "../command.ts";
import { eventCode } from "../tables/eventlog.ts";
import { dropGoneWorker, storeGoneWorker } from "../tables/gone-workers.ts";
import { supports } from "../../base/state-versions.ts";
import { liveState } from "../tables/livetable.ts";
import { moveTo, orphan } from "../pods/apply.ts";
import { noteTypes } from "./applysettings.ts";
import { loseExecution, requeueExecution } from "./executions.ts";
import type { NodeRow } from "../tables/nodes.ts";
import type { State } from "../state.ts";
import { rulesOf } from "../versions.ts";
import { limits } from "../../limits.ts";
import { nodeChanged, noteBoot } from "../every-node/copies.ts";
import { isForeignName, namesAtQuota, noteScopedTypes, quotaNamespaceOf } from "../access/scoped-workers.ts";
import { submittableTypes } from "../abilities.ts";

/** The first command of a cluster's life; a second one, proposed by a leader that did not know, changes nothing. */
export function applyBootstrap(state: State, body: ByteReader): void {
  const clusterId = body.string();
  const idSpace = body.string();
  const jobsMax = body.u32();
  const liveMax = body.u32();
  const shard = body.u8();
  if (state.clusterId !== "") return;
  assert(jobsMax === state.capacity.jobsMax && liveMax === state.capacity.liveMax, "the cluster's capacity differs from this node's");
  state.clusterId = clusterId;
  state.idSpace = idSpace;
  state.shard = shard;
}

/**
 * A node asks for a session. Every attempt of its earlier sessions ends, except those that it still holds and that nobody else was
 * given: they move to the new session with their token, since their work goes on (silence never stops running work).
 */
export function applyNodeUp(state: State, body: ByteReader): void {
  const id = body.string();
  const incarnation = body.u48();
  const slots = Math.min(body.u32(), limits.slotsMax);
  const tags = Array.from({ length: body.u16() }, () => body.string());
  const held = takeHeld(body);
  const row = state.nodes.find(id) ?? added(state, id);
  if (!row || (row.worker === undefined && incarnation < row.incarnation)) return;
  // A member has its name from the settings of the cluster: a worker that has the same gives way.
  if (row.worker !== undefined) {
    const { settings } = state;
    row.worker = undefined;
    row.offer = undefined;
    settings.nodeAdded(id);
  }
  renew(state, row, { incarnation, slots, tags, held, newest: Number.POSITIVE_INFINITY });
}

type Renewal = Pick<AttachFields, "slots" | "tags" | "held" | "newest"> & { readonly incarnation: number };

/** A new session, with what is still held of the one before. */
function renew(state: State, row: NodeRow, { incarnation, slots, tags, held, newest }: Renewal): void {
  const carried = row.session === 0 ? [] : held.filter((attempt) => isCurrent(state, attempt, row.session));
  const old = row.session;
  if (old !== 0) endSession(state, row, new Set(carried.map((attempt) => attempt.sequence)), newest);
  dropGoneWorker(state, row.number);
  const session = state.nodes.open(row, incarnation, slots, tags);
  for (const attempt of carried) adopt(state, row, attempt.sequence);
  state.events.add(eventCode["node.up"], 0, 0, 0, 0, 0, row.number, 0);
  state.watcher.sessionOpened(row.id, incarnation, session);
  nodeChanged(state, row, true);
}

/**
 * A worker that is no member asks for a session. An earlier request of the same process, and any that did not see the present session, came
 * too late: what was given out meanwhile may have begun.
 */
export function applyAttach(state: State, body: ByteReader): void {
  const fields = takeAttach(body);
  const { node, connection, birth, turn, replaces, lostAfterMs, offer } = fields;
  const row = state.nodes.find(node) ?? addedWorker(state, node, offer);
  const before = row?.worker;
  if (row === undefined || (before === undefined && row.incarnation !== 0)) return;
  if (row.session !== replaces || (before?.birth === birth && turn < before.turn)) return;
  if (isForeignName(row, offer)) return;
  const namespace = quotaNamespaceOf(offer);
  // A name stays with its first namespace. Otherwise, a token for two namespaces could move names to one and add more in the other.
  const quota = namespace === undefined ? {} : { quotaNamespace: before?.quotaNamespace ?? namespace };
  row.worker = { birth, turn, lostAfterMs, offer, takesUnnamed: !state.hasFirstJobs, goneAtMs: 0, ...quota };
  row.offer = offer;
  if (namespace === undefined) noteTypes(state, offer.types);
  else noteScopedTypes(state, namespace, submittableTypes(state, offer.types));
  // Another process does not know what reached the one that had the name.
  const newest = before?.birth === birth ? fields.newest : Number.POSITIVE_INFINITY;
  renew(state, row, { ...fields, newest, slots: Math.min(fields.slots, limits.slotsMax), incarnation: connection });
  noteBoot(state, row, before?.offer);
}

/** With the number of one that is away, if there is no other left. */
function addedWorker(state: State, id: string, offer: WorkerOffer): NodeRow | undefined {
  const { nodes } = state;
  const own = namesAtQuota(nodes, offer);
  if (own === undefined && nodes.rows.length < rulesOf(state.version).nodesMax) return added(state, id);
  const gone = nodes.longestGone(own);
  if (gone === undefined) return undefined;
  const former = { number: gone.number, until: state.lastOrdinal, id: gone.id };
  if (state.version < 4) state.formerNodes.add(former);
  else state.formerNodes.addInOrder(former);
  dropGoneWorker(state, gone.number);
  return placed(state, id, gone.number);
}

function added(state: State, id: string): NodeRow | undefined {
  // Workers that came and went can hold every number, and a new member must still get one.
  const spare = supports(state, "sharedRoom") ? limits.memberNamesSpare : 0;
  if (state.nodes.rows.length >= rulesOf(state.version).nodesMax + spare) return undefined;
  return placed(state, id);
}

function placed(state: State, id: string, number?: number): NodeRow {
  const row = state.nodes.add(id, number);
  state.settings.nodeAdded(id);
  return row;
}

function isCurrent(state: State, attempt: HeldAttempt, session: number): boolean {
  const slot = state.live.find(attempt.sequence);
  return slot !== 0 && state.live.token[slot] === attempt.token && state.live.session[slot] === session && state.occupies(slot);
}

function adopt(state: State, row: NodeRow, sequence: number): void {
  const slot = state.live.find(sequence);
  // Named twice by the node: it holds one slot all the same.
  if (state.live.session[slot] === row.session) return;
  moveTo(state, slot, row);
}

export function applyNodeLost(state: State, session: number): void {
  const row = state.nodes.withSession(session);
  if (!row) return;
  endSession(state, row, new Set(), Number.POSITIVE_INFINITY);
  if (row.worker !== undefined) row.worker.goneAtMs = state.elapsedMs;
  if (supports(state, "sharedRoom")) storeGoneWorker(state, row);
  state.events.add(eventCode["node.down"], 0, 0, 0, 0, 0, row.number, 0);
}

const NO_POD = "its worker was lost before it started a pod";

/** `newest`: what was given out with a higher token never reached it, so that it is no loss. */
function endSession(state: State, row: NodeRow, keep: ReadonlySet<number>, newest: number): void {
  const { live, watcher } = state;
  const session = row.session;
  let lost = 0;
  for (const slot of live.bySession.of(live, session, state.tokenCounter)) {
    if (live.session[slot] !== session || keep.has(live.sequence[slot] as number)) continue;
    const pod = state.pods.of(live.sequence[slot] as number);
    if (pod?.pod !== undefined) {
      orphan(state, slot);
      continue;
    }
    watcher.stopped(live.sequence[slot] as number, live.token[slot] as number, session, "void");
    if ((live.token[slot] as number) > newest && live.state[slot] === liveState.running) requeueExecution(state, slot);
    else if (pod !== undefined && live.state[slot] === liveState.running) requeueExecution(state, slot, 0, "", NO_POD);
    else {
      lost++;
      loseExecution(state, slot);
    }
  }
  state.nodes.close(row);
  watcher.sessionClosed(session, { node: row.id, lost });
}
