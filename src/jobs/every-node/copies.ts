// An every-node job has one copy per node. This file updates the copies as nodes join, boot and leave (H26). It also applies the changes
// that the leader makes to the copies.

import type { ByteReader } from "../../base/bytes.ts";
import type { JobRef } from "../command.ts";
import { lacksCopy, NODE_GONE, selectsNode, statusIfDropped, type CopiesOrder, type MissedRuns } from "./rules.ts";
import type { State } from "../state.ts";
import { valueOn } from "./table.ts";
import type { NodeOffer, NodeRow } from "../tables/nodes.ts";
import { isUsedUp } from "../schedules/run-counts.ts";
import { settingNames } from "../tables/settings.ts";
import { holdInterval } from "../schedules/after-end.ts";
import { copier, current, notAnInstant } from "../apply/applychanges.ts";
import { endWaiting, makeDue, noteWaiting, oweBoot } from "./parents.ts";
import { ending, leaveIfDone, recordUnrun } from "../apply/executions.ts";

/** Called when a node gets a new session or its eligibility changes. `isBack` means the node couldn't start jobs until now. */
export function nodeChanged(state: State, node: NodeRow, isBack: boolean): void {
  const { everyNode, clockMs } = state;
  if (everyNode.isEmpty) return;
  everyNode.changes++;
  for (const parent of everyNode.sortedParents()) {
    endWaiting(state, parent, node);
    const copy = everyNode.copyOn(parent, node.id);
    if (copy !== 0 && isBack) everyNode.changeCopy(copy, { backAtMs: clockMs });
    else if (node.session !== 0 && lacksCopy(state, parent, node)) copier.addCopy(state, parent, node.id, clockMs);
    const row = everyNode.parents.get(parent);
    if (isBack && row?.isAtBoot && lacksCopy(state, parent, node)) oweBoot(state, parent, node.id, valueOn(row.boots, node.id) ?? 0);
  }
}

/** Updates a node's job copies when the node resumes or reports new details. `before` is the setting's old value. */
export function settingChanged(state: State, name: string, before: string): void {
  const node = state.everyNode.isEmpty ? undefined : state.nodes.find(name.slice(name.indexOf("/") + 1));
  if (node === undefined) return;
  if (name === settingNames.nodeHalt(node.id) && before !== "" && node.halt === undefined) nodeChanged(state, node, true);
  if (name !== settingNames.offer(node.id)) return;
  nodeChanged(state, node, false);
  const offer = before === "" ? undefined : (JSON.parse(before) as NodeOffer);
  noteBoot(state, node, offer);
  if (offer?.withdrawn !== undefined) noteEngineBack(state, node, offer.withdrawn);
}

/**
 * Records when a node became able to run the `withdrawn` job types again, after an outage of its container engine. Unlike a worker, a
 * member keeps its session during such an outage, so there is no new session to signal the recovery.
 */
function noteEngineBack(state: State, node: NodeRow, withdrawn: readonly string[]): void {
  const { everyNode } = state;
  for (const parent of everyNode.sortedParents()) {
    const copy = everyNode.copyOn(parent, node.id);
    if (copy !== 0 && withdrawn.includes(state.classOf(copy).spec.jobType)) everyNode.changeCopy(copy, { backAtMs: state.clockMs });
  }
}

/** Makes a node's at-boot jobs due if the node reports a new boot id. */
export function noteBoot(state: State, node: NodeRow, before: NodeOffer | undefined): void {
  const { everyNode, jobs, clockMs } = state;
  if (everyNode.isEmpty || !hasBooted(state, node, before)) return;
  for (const parent of everyNode.sortedParents()) {
    const isOwed = jobs.enabled(parent) && valueOn(everyNode.parents.get(parent)?.boots, node.id) !== undefined;
    if (isOwed) oweBoot(state, parent, node.id, clockMs);
    const copy = everyNode.parents.get(parent)?.isAtBoot === true ? everyNode.copyOn(parent, node.id) : 0;
    if (copy === 0 || !jobs.enabled(copy) || jobs.dueAtMs[copy] !== 0 || !selectsNode(state.classOf(parent).spec, node)) continue;
    // Skip jobs created after the node got its session. The boot happened before those jobs existed, though it is reported only now.
    if (everyNode.copies.get(copy)?.backAtMs === 0) continue;
    makeDue(state, copy, Math.max(clockMs, (jobs.lastAtMs[copy] as number) + 1));
  }
}

function hasBooted({ nodes }: State, node: NodeRow, before: NodeOffer | undefined): boolean {
  const bootId = node.offer?.bootId;
  if (bootId === undefined) return false;
  // When a node reports a boot id for the first time, don't assume that it rebooted. It may only have been upgraded from a version without
  // boot ids.
  if (before !== undefined) return before.bootId !== undefined && before.bootId !== bootId;
  // An unnamed worker gets a new name each time it starts. To tell whether we have seen it before, compare the boot id and tags.
  const isSame = (other: NodeRow): boolean => other.worker?.offer.bootId === bootId && other.tags.join() === node.tags.join();
  return node.worker === undefined || !nodes.rows.some((other) => other !== node && isSame(other));
}

/** Applies each item only if the job and node rows that it relies on are unchanged since the leader read them (H1). */
export function applyCopies(state: State, body: ByteReader): void {
  const { dated, dropped, added, waiting = [], ended = [] } = JSON.parse(body.string()) as CopiesOrder;
  const { everyNode, jobs, nodes } = state;
  const isAsSeen = ({ job, generation, revision }: JobRef): boolean => jobs.is(job, generation, revision);
  for (const each of dated) {
    if (isAsSeen(each) && everyNode.copies.get(each.job)?.undatedSinceMs === each.sinceMs) scheduleCopy(state, each.job, each.dueMs);
  }
  for (const each of dropped) {
    const copy = isAsSeen(each) ? everyNode.copies.get(each.job) : undefined;
    if (copy === undefined || (nodes.find(copy.node)?.session ?? 0) !== each.session) continue;
    if (each.missed !== undefined) recordMissed(state, each.job, each.missed);
    if (!everyNode.copies.has(each.job) || current(state, each) !== undefined) continue;
    copier.dropCopy(state, each.job, false, statusIfDropped(state, each.job));
  }
  for (const each of added) {
    const node = nodes.find(each.node);
    const isParent = isAsSeen(each) && everyNode.isParent(each.job);
    if (isParent && node !== undefined && lacksCopy(state, each.job, node)) copier.addCopy(state, each.job, node.id);
  }
  for (const each of waiting) {
    const node = nodes.find(each.node);
    const isParent = isAsSeen(each) && everyNode.isParent(each.job);
    if (isParent && node !== undefined && lacksCopy(state, each.job, node)) noteWaiting(state, each.job, node.id);
  }
  for (const { job } of ended.filter((each) => isAsSeen(each) && everyNode.isParent(each.job))) {
    if (everyNode.countOf(job) > 0 || nodes.rows.some((node) => node.session !== 0 && lacksCopy(state, job, node))) continue;
    everyNode.changeParent(job, { isOver: true });
    leaveIfDone(state, job);
  }
}

function scheduleCopy(state: State, copy: number, dueMs: number): void {
  const { everyNode, jobs } = state;
  if (notAnInstant(dueMs) !== undefined || (dueMs !== 0 && dueMs <= (jobs.lastAtMs[copy] as number))) return;
  everyNode.changeCopy(copy, { undatedSinceMs: 0 });
  // With an `after_end` interval, a finished run may already have set a later due time, which must be kept. If a run hasn't ended yet, the
  // copy gets its due time when that run ends.
  makeDue(state, copy, isUsedUp(state, copy) ? 0 : Math.max(dueMs, jobs.dueAtMs[copy] as number));
  holdInterval(state, copy);
  leaveIfDone(state, copy);
}

function recordMissed(state: State, copy: number, { fromMs, toMs, count, nextMs, isEstimate }: MissedRuns): void {
  const { jobs, everyNode } = state;
  if (jobs.dueAtMs[copy] !== fromMs || toMs > state.clockMs) return;
  jobs.lastAtMs[copy] = toMs;
  makeDue(state, copy, nextMs);
  recordUnrun(state, copy, ending.missed, fromMs, toMs, count, NODE_GONE, isEstimate);
  everyNode.changes++;
}
