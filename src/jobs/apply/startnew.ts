// Starts one-off jobs in the same log entry that creates them, so that callers don't wait for a second log write (H29). The leader can't
// refer to these jobs, because they get their job numbers only when the entry is applied. Instead, it lists the node sessions that may run
// them. The leader does this only when no other run is waiting. A workflow that the entry wakes, as with a signal, starts likewise.

import type { ByteReader } from "../../base/bytes.ts";
import { PlanCursor, planType } from "../items.ts";
import type { State } from "../state.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { NodeRow } from "../tables/nodes.ts";
import { hasRoom, mayStart } from "./admission.ts";
import { applyDue } from "./applyitems.ts";
import { startExecution } from "./executions.ts";
import { mix32 } from "../../base/checksum.ts";
import type { ClassSpec } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";

type Candidates = {
  readonly nodes: readonly NodeRow[];
  readonly isLight: (node: NodeRow, spec: ClassSpec) => boolean;
  /** The worker that got the last light job. The next ones join it, so that they share a response. */
  group: { readonly node: NodeRow; count: number } | undefined;
};

const item = new PlanCursor(new Uint8Array(0));

export function applyStartNew(state: State, body: ByteReader): void {
  const { jobs } = state;
  const most = body.u32();
  const candidates = takeCandidates(state, body);
  if (jobs.woken !== 0 && jobs.madeDue === 1) return startWoken(state, jobs.woken, candidates.nodes);
  if (jobs.createdDue.length > most) return;
  const due = jobs.createdDue.filter((job) => jobs.has(job, jobFlags.oneShot) && jobs.dueAtMs[job] !== 0);
  // Leave the new jobs to the planner if this log entry also made an older job due, by triggering, resuming or requeuing it.
  if (jobs.madeDue !== due.length || !needsNoPlanner(state, due)) return;
  due.sort((one, other) => (jobs.dueAtMs[one] as number) - (jobs.dueAtMs[other] as number));
  // Stop at the first job that must wait, so that no later job overtakes it.
  for (const job of due) if (!start(state, job, candidates)) return;
}

function takeCandidates(state: State, body: ByteReader): Candidates {
  const [sessions, light] = [[] as number[], new Map<string, number>()];
  while (body.left > 0) {
    const session = body.u32();
    if (session === 0) light.set(body.string(), body.u32());
    else sessions.push(session);
  }
  return {
    nodes: sessions.map((session) => state.nodes.withSession(session)).filter((node) => node !== undefined),
    isLight: ({ session }, { jobType }) => ((light.get(jobType) ?? 0) & (1 << sessions.indexOf(session))) !== 0,
    group: undefined,
  };
}

function nodeFor(state: State, candidates: Candidates, spec: ClassSpec): NodeRow | undefined {
  const { nodes, isLight, group } = candidates;
  if (group !== undefined && group.count < limits.lightGroupMax && isLight(group.node, spec) && hasRoom(group.node, spec)) {
    group.count++;
    return group.node;
  }
  const node = leastBusy(state, nodes, (each) => hasRoom(each, spec));
  if (node !== undefined && isLight(node, spec)) candidates.group = { node, count: 1 };
  return node;
}

/** Returns the start delay of each job that the latest log entry both created and started. */
export function newJobWaitsMs({ jobs, clockMs }: State): number[] {
  return jobs.createdDue.filter((job) => jobs.liveCount[job] !== 0).map((job) => clockMs - (jobs.lastAtMs[job] as number));
}

/**
 * Whether the jobs can start without the planner. They must share a queue and priority, and be on time, because only the planner chooses
 * between queues, priorities and the keys of a fair queue, applies the misfire policy, knows which targets are unreachable, or keeps a
 * key's order.
 */
function needsNoPlanner(state: State, due: readonly number[]): boolean {
  return due.every((job) => {
    const { queue, lane, spec } = state.classOf(job);
    const first = state.classOf(due[0] as number);
    const lateMs = state.clockMs - (state.jobs.dueAtMs[job] as number);
    const isOnTime = lateMs >= 0 && lateMs <= spec.misfire.withinMs;
    if (queue.isFair && state.keyOf(job) !== state.keyOf(due[0] as number)) return false;
    if (spec.targetWaitMs !== undefined || state.keptPlaces.withKey(state.keyOf(job)).size > 0) return false;
    return queue === first.queue && lane === first.lane && isOnTime && spec.everyNode !== true;
  });
}

function startWoken(state: State, slot: number, nodes: readonly NodeRow[]): void {
  // The same entry may have cancelled it.
  if (!state.live.pool.has(slot)) return;
  const node = leastBusy(state, nodes, (each) => mayStart(state, slot, each));
  if (node !== undefined) startExecution(state, slot, node);
}

/** A hash picks evenly among equally busy nodes. */
function leastBusy(state: State, nodes: readonly NodeRow[], fits: (node: NodeRow) => boolean): NodeRow | undefined {
  let node: NodeRow | undefined;
  let ties = 0;
  for (const other of nodes) {
    if (!fits(other) || other.running > (node?.running ?? Number.POSITIVE_INFINITY)) continue;
    ties = other.running === node?.running ? ties + 1 : 1;
    if (mix32(state.tokenCounter + mix32(ties)) % ties === 0) node = other;
  }
  return node;
}

/** Tries to start the job on one of the candidates. Returns false if the job is still due afterward. */
function start(state: State, job: number, candidates: Candidates): boolean {
  const { jobs } = state;
  const node = nodeFor(state, candidates, state.classOf(job).spec);
  if (node === undefined) return false;
  item.type = planType.due;
  item.job = job;
  item.generation = jobs.generation[job] as number;
  item.revision = jobs.revision[job] as number;
  item.atMs = jobs.dueAtMs[job] as number;
  item.session = node.session;
  applyDue(state, item);
  return jobs.dueAtMs[job] === 0;
}
