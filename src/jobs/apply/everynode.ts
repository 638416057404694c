// Passes what happens to a job that runs on every node (the parent) on to its copies, in the same entry (H26). The parent itself is never
// due. Copies go through the commands that callers' jobs go through, so they get whatever those do.
// Apply evaluates no schedule: a new or rescheduled copy is undated until the leader has computed its due time (applycopies.ts).

import { ByteReader } from "../../base/bytes.ts";
import { assert } from "../../base/errors.ts";
import { splitText } from "../../definition/stored.ts";
import { encodeCommand, takeKey } from "../command.ts";
import type { Command, JobRef } from "../command.ts";
import { specOf } from "../definition.ts";
import { copyFields, copyProblem, lacksCopy, refOfJob, selects, statusIfDropped } from "../everynode.ts";
import { refused } from "../reply.ts";
import type { Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import type { CopyRow } from "../tables/everynode.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { limitRuns, runCountOf } from "../tables/runcounts.ts";
import { NEXT_RUN } from "../tables/skips.ts";
import { inheritSkips, passSkipOn } from "./copyskips.ts";
import { leaveIfDone } from "./executions.ts";

/** A command's kind and length. */
const HEAD_BYTES = 5;
const nobody: JobRef = { job: 0, generation: 0, revision: 0 };

type Applier = (state: State, body: ByteReader, index: number) => Reply;

/** Of applychanges.ts, which calls back into this file. */
export type OwnCommands = Readonly<Record<"applyCreate" | "applyUpdate" | "applyPause" | "applyResume" | "applyCancel", Applier>> & {
  cancel(state: State, ref: JobRef, bits: number, asked: string, index: number): Reply;
  current(state: State, ref: JobRef): Reply | undefined;
  findJob(state: State, jobId: string): number;
};

export class Copier {
  private readonly own: OwnCommands;

  constructor(own: OwnCommands) {
    this.own = own;
  }

  /** Whether a change has to wait: a copy may have passed a due time that has no record yet (H1f). */
  awaitsCopies(state: State, job: number): boolean {
    const { everyNode } = state;
    if (everyNode.isEmpty || everyNode.isPassingOn) return false;
    if (!everyNode.isParent(job)) return (everyNode.copies.get(job)?.undatedSinceMs ?? 0) !== 0;
    return everyNode.copiesOf(job).some((copy) => this.own.current(state, refOfJob(state, copy)) !== undefined);
  }

  /** A job was created or updated. It may be a parent now, or have been one. */
  spread(state: State, job: number): void {
    const { everyNode } = state;
    if (everyNode.isPassingOn) return;
    if (state.classOf(job).spec.everyNode !== true) return this.dropCopies(state, job, false);
    const { schedule } = specOf(definitionOf(state, job));
    const before = everyNode.parents.get(job);
    const text = JSON.stringify(schedule);
    const isRescheduled = before?.schedule !== text;
    everyNode.putParent(job, { schedule: text, isAtBoot: schedule.kind === "boot", ended: isRescheduled ? [] : before.ended });
    neverDue(state, job);
    for (const copy of everyNode.copiesOf(job)) this.updateCopy(state, copy, isRescheduled);
    for (const node of state.nodes.rows) if (node.session !== 0 && lacksCopy(state, job, node)) this.addCopy(state, job, node.id);
    const skipOfNext = before === undefined ? state.skips.ofNext(job, NEXT_RUN) : undefined;
    if (skipOfNext !== undefined) passSkipOn(state, job, NEXT_RUN, skipOfNext);
  }

  /** Does nothing if there is no room: the leader asks again when there is. */
  addCopy(state: State, parent: number, node: string, backAtMs = 0): void {
    if (copyProblem(state, parent, node) !== undefined) return;
    const fields = copyFields(state, parent, node);
    const { jobId } = fields;
    // An earlier copy that has ended still holds the id.
    passOn(state, this.own.applyCancel, { kind: "cancel", key: undefined, ref: nobody, jobId, cancelRunning: false });
    const reply = passOn(state, this.own.applyCreate, { kind: "create", key: undefined, nextDueMs: 0, ...fields });
    if (reply.kind !== "done") return;
    const undatedSinceMs = fields.paused ? 0 : undatedFromNow(state, parent);
    const copy = this.own.findJob(state, jobId);
    state.everyNode.putCopy(copy, { parent, node, undatedSinceMs, backAtMs });
    inheritSkips(state, parent, copy);
  }

  private updateCopy(state: State, copy: number, reschedule: boolean): void {
    const { everyNode, jobs, nodes } = state;
    const { parent, node } = everyNode.copies.get(copy) as CopyRow;
    const row = nodes.find(node);
    const status = reschedule ? undefined : statusIfDropped(state, copy);
    if (row === undefined || !selects(state.classOf(parent).spec, row)) return this.dropCopy(state, copy, false, status);
    const paused = jobs.has(copy, jobFlags.paused);
    const { jobId: _, ...fields } = copyFields(state, parent, node, paused);
    const { runsMax = Number.POSITIVE_INFINITY } = splitText(fields.scheduleText);
    if (reschedule && (runCountOf(state, copy)?.made ?? 0) >= runsMax) return this.dropCopy(state, copy, false, "completed");
    if (reschedule && !paused) everyNode.changeCopy(copy, { undatedSinceMs: undatedFromNow(state, parent) });
    const ref = refOfJob(state, copy);
    const reply = passOn(state, this.own.applyUpdate, { kind: "update", key: undefined, ref, nextDueMs: 0, reschedule, ...fields });
    // There is no room for its new policies. It must not go on with the old ones.
    if (reply.kind !== "done") this.dropCopy(state, copy, false, status);
  }

  /** The caller has made sure that no passed due time of it lacks its record. `status`: as in EveryNodeTable.removeCopy(). */
  dropCopy(state: State, copy: number, cancelRunning: boolean, status?: string): void {
    state.everyNode.removeCopy(copy, status);
    const reply = this.own.cancel(state, refOfJob(state, copy), Number(cancelRunning), "", state.appliedIndex);
    assert(reply.kind === "done", `copy ${copy} can be deleted`);
  }

  /** A job is deleted, or doesn't run on every node. If it was a parent, it is one no longer. */
  dropCopies(state: State, job: number, cancelRunning: boolean): void {
    const { everyNode } = state;
    if (everyNode.isEmpty) return;
    if (everyNode.copies.has(job)) return everyNode.removeCopy(job);
    for (const copy of everyNode.copiesOf(job)) this.dropCopy(state, copy, cancelRunning);
    everyNode.removeParent(job);
  }

  pauseCopies(state: State, parent: number): void {
    for (const copy of state.everyNode.copiesOf(parent)) {
      if (state.jobs.has(copy, jobFlags.paused)) continue;
      const { specJson } = copyFields(state, parent, (state.everyNode.copies.get(copy) as CopyRow).node, true);
      passOn(state, this.own.applyPause, { kind: "pause", key: undefined, ref: refOfJob(state, copy), specJson });
    }
  }

  resumeCopies(state: State, parent: number): void {
    const { everyNode } = state;
    neverDue(state, parent);
    for (const copy of everyNode.copiesOf(parent)) {
      if (!state.jobs.has(copy, jobFlags.paused)) continue;
      const { specJson } = copyFields(state, parent, (everyNode.copies.get(copy) as CopyRow).node, false);
      everyNode.changeCopy(copy, { undatedSinceMs: undatedFromNow(state, parent) });
      passOn(state, this.own.applyResume, { kind: "resume", key: undefined, ref: refOfJob(state, copy), specJson, nextDueMs: 0 });
    }
  }
}

function passOn(state: State, apply: Applier, command: Command): Reply {
  const body = new ByteReader(encodeCommand(command), HEAD_BYTES);
  takeKey(body);
  state.everyNode.isPassingOn = true;
  const reply = apply(state, body, state.appliedIndex);
  state.everyNode.isPassingOn = false;
  return reply;
}

function neverDue(state: State, parent: number): void {
  const { jobs } = state;
  if (jobs.schedule[parent] !== 0) state.schedules.release(jobs.schedule[parent] as number);
  jobs.schedule[parent] = 0;
  jobs.dueAtMs[parent] = 0;
  jobs.mark(parent, jobFlags.oneShot, false);
  limitRuns(state, parent, undefined);
  state.armJob(parent);
  jobs.rows.touch(parent);
}

function undatedFromNow({ everyNode, clockMs }: State, parent: number): number {
  return everyNode.parents.get(parent)?.isAtBoot === true ? 0 : clockMs;
}

/** Leaves out those that were paused by themselves. */
export function copiesToTrigger({ everyNode, jobs }: State, parent: number): number[] {
  return everyNode.copiesOf(parent).filter((copy) => jobs.has(parent, jobFlags.paused) || !jobs.has(copy, jobFlags.paused));
}

/** All or none. The reply names the run of the first copy. */
export function triggerCopies(state: State, parent: number, trigger: (copy: JobRef) => Reply): Reply {
  const { live, capacity } = state;
  const { jobId } = definitionOf(state, parent);
  const copies = copiesToTrigger(state, parent);
  if (live.pool.count + copies.length > capacity.liveMax) {
    return refused("capacity", `all ${capacity.liveMax} live executions are in use; retry when some have ended`);
  }
  const [first] = copies.map((copy) => trigger(refOfJob(state, copy)));
  if (first === undefined) return refused("conflict", `${jobId} has no node to run on: none matches it, or all its copies are paused`);
  return first.kind === "done" ? { ...first, jobId } : first;
}

/** At the end of an entry: a parent ends with the last of its copies. */
export function endParents(state: State): void {
  const { everyNode } = state;
  if (everyNode.ending.size === 0) return;
  for (const parent of everyNode.ending) if (everyNode.isParent(parent)) leaveIfDone(state, parent);
  everyNode.ending.clear();
}
