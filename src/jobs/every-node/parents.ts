// Propagates changes from an every-node job (the parent) to its copies within the same log entry (H26), using the ordinary job commands.
// The parent itself is never due. The state machine never evaluates schedules, so a new or rescheduled copy has no due time until the
// leader computes one (every-node/copies.ts).

import { ByteReader } from "../../base/bytes.ts";
import { assert } from "../../base/errors.ts";
import { supports } from "../../base/state-versions.ts";
import { copyId, splitCopyId } from "../../definition/copies.ts";
import { splitText } from "../../definition/stored.ts";
import { waitsThrough, type SpecAfter } from "../schedules/breaks.ts";
import { encodeCommand, takeKey, type Command, type JobRef } from "../command.ts";
import { decodeDefinition, settingsOf, type Ended } from "../definition.ts";
import { copyFields, copyProblem, lacksCopy, refOfJob, selectsNode, statusIfDropped } from "./rules.ts";
import { refused, type Reply } from "../reply.ts";
import type { State } from "../state.ts";
import { dropDeadLetter } from "../dead-letters/table.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { changeEnded, findEnded } from "../tables/endedrows.ts";
import { combinedStatus, valueOn, withValueOn, type CopyRow, type ParentRow } from "./table.ts";
import { jobFlags } from "../tables/jobtable.ts";
import type { NodeRow } from "../tables/nodes.ts";
import { carryRuns, limitRuns, runCountOf, runsToCarry } from "../schedules/run-counts.ts";
import { NEXT_RUN } from "../schedules/skips.ts";
import { setAnew } from "../unsure.ts";
import { takeOverFromCopies } from "./conversion.ts";
import { CopyTimes, inheritSkips, passSkipOn } from "./skips.ts";
import { leaveIfDone } from "../apply/executions.ts";
import { triggerRepeats } from "../repeats.ts";
import { hasRunRoom, mustNotSkip, noRunRoom } from "../run-room.ts";

const HEAD_BYTES = 5;
const noJob: JobRef = { job: 0, generation: 0, revision: 0 };

type Applier = (state: State, body: ByteReader, index: number) => Reply;

/** The ordinary job commands. They are injected because applychanges.ts imports this file, so importing them would form a cycle. */
export type CopierCommands = Readonly<Record<"applyCreate" | "applyUpdate" | "applyPause" | "applyResume" | "applyCancel", Applier>> & {
  cancel(state: State, ref: JobRef, bits: number, asked: string, index: number): Reply;
  current(state: State, ref: JobRef): Reply | undefined;
  findJob(state: State, jobId: string): number;
};

export type NodeCounts = Pick<ParentRow, "runCounts" | "earlierRuns">;

export class Copier {
  private readonly own: CopierCommands;

  constructor(own: CopierCommands) {
    this.own = own;
  }

  /** Whether a change to the job must wait, because one of the job's copies may have a due run that hasn't been recorded yet (H1f). */
  awaitsCopies(state: State, job: number, after?: SpecAfter): boolean {
    const { everyNode } = state;
    if (everyNode.isEmpty || everyNode.isPassingOn) return false;
    if (!everyNode.isParent(job)) return (everyNode.copies.get(job)?.undatedSinceMs ?? 0) !== 0;
    const isBehind = (copy: number): boolean => this.own.current(state, refOfJob(state, copy)) !== undefined;
    return everyNode.copiesOf(job).some((copy) => this.awaitsCopies(state, copy) || (isBehind(copy) && !waitsThrough(state, copy, after)));
  }

  /**
   * Creates, updates or drops a job's copies after the job is created or updated. If the job replaces an older job, `carried` holds the
   * older job's run counts.
   */
  spread(state: State, job: number, carried?: NodeCounts): void {
    const { everyNode } = state;
    if (everyNode.isPassingOn) return;
    if (state.classOf(job).spec.everyNode !== true) {
      if (everyNode.isParent(job)) takeOverFromCopies(state, job);
      return this.dropCopies(state, job, false);
    }
    const { schedule } = settingsOf(definitionOf(state, job));
    const before = everyNode.parents.get(job);
    const text = JSON.stringify(schedule);
    const isRescheduled = before?.schedule !== text;
    const counts = before ?? carried ?? { earlierRuns: runsToCarry(state, job) };
    const { runCounts, earlierRuns }: Partial<ParentRow> = state.jobs.has(job, jobFlags.counted) ? counts : {};
    const { ended, waiting, boots }: Pick<ParentRow, "ended" | "waiting" | "boots"> = isRescheduled ? { ended: [] } : before;
    everyNode.putParent(job, { schedule: text, isAtBoot: schedule.kind === "boot", ended, waiting, runCounts, earlierRuns, boots });
    if (supports(state, "everyNodeConversion") && state.jobs.has(job, jobFlags.dead)) {
      // The job is now an every-node parent, so drop its dead letter. Only its copies will run, so nothing would clear the dead letter
      // later.
      dropDeadLetter(state, definitionOf(state, job).jobId);
      state.jobs.mark(job, jobFlags.dead, false);
    }
    state.streaks.drop(job);
    clearSchedule(state, job);
    for (const node of waiting === undefined ? [] : state.nodes.rows) endWaiting(state, job, node);
    for (const copy of everyNode.copiesOf(job)) this.updateCopy(state, copy, isRescheduled);
    for (const node of state.nodes.rows) if (node.session !== 0 && lacksCopy(state, job, node)) this.addCopy(state, job, node.id);
    const skipOfNext = before === undefined ? state.skips.ofNext(job, NEXT_RUN) : undefined;
    if (skipOfNext !== undefined) passSkipOn(state, job, NEXT_RUN, skipOfNext);
  }

  /** Adds a node's copy. If there is no capacity for the copy, the node is treated as absent until the leader manages to add it. */
  addCopy(state: State, parent: number, node: string, backAtMs = 0): void {
    const { everyNode, clockMs } = state;
    const row = everyNode.parents.get(parent) as ParentRow;
    const fields = copyFields(state, parent, node);
    const { jobId } = fields;
    const runCount = valueOn(row.runCounts, node) ?? row.earlierRuns ?? 0;
    const { runsMax = Number.POSITIVE_INFINITY } = splitText(fields.scheduleText);
    if (runCount >= runsMax) return everyNode.changeParent(parent, { ended: [...row.ended, [node, "completed"]] });
    if (copyProblem(state, parent, node) !== undefined) return noteWaiting(state, parent, node);
    // Free the id first, since an earlier copy that has ended may still hold it.
    applyToCopy(state, this.own.applyCancel, { kind: "cancel", key: undefined, ref: noJob, jobId, cancelRunning: false });
    const reply = applyToCopy(state, this.own.applyCreate, { kind: "create", key: undefined, nextDueMs: 0, ...fields });
    if (reply.kind !== "done") return;
    const copy = this.own.findJob(state, jobId);
    const waitedSinceMs = valueOn(row.waiting, node);
    const undatedSinceMs = fields.paused || row.isAtBoot ? 0 : Math.max(waitedSinceMs ?? clockMs, lastDueOn(state, parent, copy));
    everyNode.putCopy(copy, { parent, node, undatedSinceMs, backAtMs: waitedSinceMs === undefined ? backAtMs : clockMs });
    if (waitedSinceMs !== undefined || row.isOver) {
      everyNode.changeParent(parent, { waiting: withValueOn(row.waiting, node, undefined), isOver: undefined });
    }
    carryRuns(state, copy, runCount);
    inheritSkips(state, parent, copy);
    const bootMs = valueOn(row.boots, node);
    if (bootMs !== undefined) oweBoot(state, parent, node, undefined);
    if (bootMs && !fields.paused) makeDue(state, copy, Math.min(bootMs, clockMs));
  }

  private updateCopy(state: State, copy: number, reschedule: boolean): void {
    const { everyNode, jobs, nodes } = state;
    const { parent, node } = everyNode.copies.get(copy) as CopyRow;
    const row = nodes.find(node);
    const status = reschedule ? undefined : statusIfDropped(state, copy);
    if (row === undefined || !selectsNode(state.classOf(parent).spec, row)) return this.dropCopy(state, copy, false, status);
    const paused = jobs.has(copy, jobFlags.paused);
    const { jobId: _, ...fields } = copyFields(state, parent, node, paused);
    const { runsMax = Number.POSITIVE_INFINITY } = splitText(fields.scheduleText);
    if (reschedule && (runCountOf(state, copy)?.made ?? 0) >= runsMax) return this.dropCopy(state, copy, false, "completed");
    if (reschedule && !paused) everyNode.changeCopy(copy, { undatedSinceMs: undatedFromNow(state, parent) });
    const ref = refOfJob(state, copy);
    const reply = applyToCopy(state, this.own.applyUpdate, { kind: "update", key: undefined, ref, nextDueMs: 0, reschedule, ...fields });
    // The update fails if there is no capacity for the new policies. In that case, drop the copy rather than run it with the old policies.
    if (reply.kind === "done") return;
    const dueMs = jobs.dueAtMs[copy] as number;
    if (supports(state, "trackedCopies") && dueMs !== 0 && dueMs <= state.clockMs) {
      // The copy is overdue because its node is down. Save its due time, so that the node's next copy can continue from that time.
      jobs.dueAtMs[copy] = 0;
      noteWaiting(state, parent, node, dueMs - 1);
    }
    this.dropCopy(state, copy, false, status);
  }

  /** Deletes a copy, whose past due times must already be recorded. For `status`, see EveryNodeTable.removeCopy(). */
  dropCopy(state: State, copy: number, cancelRunning: boolean, status?: string): void {
    state.everyNode.removeCopy(copy, status, runsToCarry(state, copy));
    // It may have stayed due for lack of room, which the deletion of another copy has just made.
    if (supports(state, "lifeCycleRules") && mustNotSkip(state, copy)) state.jobs.dueAtMs[copy] = 0;
    const reply = this.own.cancel(state, refOfJob(state, copy), Number(cancelRunning), "", state.appliedIndex);
    assert(reply.kind === "done", `copy ${copy} can be deleted`);
  }

  /** Drops a job's copies and its parent row, if it has them. Called when the job is deleted or `every_node` is unset. */
  dropCopies(state: State, job: number, cancelRunning: boolean): void {
    const { everyNode } = state;
    if (everyNode.isEmpty) return;
    if (everyNode.copies.has(job)) return everyNode.removeCopy(job);
    for (const copy of everyNode.copiesOf(job)) this.dropCopy(state, copy, cancelRunning);
    if (everyNode.isParent(job)) this.dropFinished(state, definitionOf(state, job).jobId, cancelRunning);
    everyNode.removeParent(job);
  }

  /** Deletes a parent's finished copies so that they can't be redriven. Also deletes copies that a redrive has already revived. */
  dropFinished(state: State, parentId: string, cancelRunning: boolean): void {
    for (const node of !supports(state, "trackedCopies") ? [] : state.nodes.rows) {
      const jobId = copyId(parentId, node.id);
      const redriven = this.own.findJob(state, jobId);
      const ref = redriven === 0 ? noJob : refOfJob(state, redriven);
      applyToCopy(state, this.own.applyCancel, { kind: "cancel", key: undefined, ref, jobId, cancelRunning });
    }
  }

  /** Once a redriven copy has finished, this updates the status of its parent. Called at the end of each log entry. */
  noteRedriven(state: State): void {
    const { everyNode, nodes } = state;
    for (const { parentId, node } of everyNode.redriven.splice(0).flatMap((jobId) => splitCopyId(jobId) ?? [])) {
      const copyOn = (name: string): Ended | undefined => findEnded(state, copyId(parentId, name));
      const parent = this.own.findJob(state, parentId);
      const statusNow = copyOn(node)?.status;
      const ended = everyNode.parents.get(parent)?.ended.map(([name, was]) => [name, name === node ? (statusNow ?? was) : was] as const);
      if (ended !== undefined) everyNode.changeParent(parent, { ended });
      const before = parent === 0 ? findEnded(state, parentId) : undefined;
      if (before === undefined || before.status === "cancelled") continue;
      const { uid } = decodeDefinition(before.definition);
      const own = nodes.rows.flatMap(({ id }) => copyOn(id) ?? []).filter((copy) => decodeDefinition(copy.definition).uid >= uid);
      const isRedriving = nodes.rows.some(({ id }) => this.own.findJob(state, copyId(parentId, id)) !== 0);
      if (!isRedriving) changeEnded(state, parentId, before, { ...before, status: combinedStatus(own.map(({ status }) => status)) });
    }
  }

  pauseCopies(state: State, parent: number): void {
    for (const copy of state.everyNode.copiesOf(parent)) {
      if (state.jobs.has(copy, jobFlags.paused)) continue;
      const { specJson } = copyFields(state, parent, (state.everyNode.copies.get(copy) as CopyRow).node, true);
      applyToCopy(state, this.own.applyPause, { kind: "pause", key: undefined, ref: refOfJob(state, copy), specJson });
    }
  }

  resumeCopies(state: State, parent: number, wasPaused: boolean): void {
    const { everyNode } = state;
    clearSchedule(state, parent);
    // Forget which nodes were waiting for a copy. Nothing was due during the pause, so they have no runs to catch up on.
    const forgets = (wasPaused || !supports(state, "owedToWaitingNodes")) && everyNode.parents.get(parent)?.waiting !== undefined;
    if (forgets) everyNode.changeParent(parent, { waiting: undefined, boots: undefined });
    for (const node of supports(state, "owedToWaitingNodes") ? state.nodes.rows : []) {
      if (node.session !== 0 && lacksCopy(state, parent, node)) noteWaiting(state, parent, node.id);
    }
    for (const copy of everyNode.copiesOf(parent)) {
      if (!state.jobs.has(copy, jobFlags.paused)) continue;
      const { specJson } = copyFields(state, parent, (everyNode.copies.get(copy) as CopyRow).node, false);
      everyNode.changeCopy(copy, { undatedSinceMs: undatedFromNow(state, parent) });
      applyToCopy(state, this.own.applyResume, { kind: "resume", key: undefined, ref: refOfJob(state, copy), specJson, nextDueMs: 0 });
    }
  }
}

function applyToCopy(state: State, apply: Applier, command: Command): Reply {
  const body = new ByteReader(encodeCommand(command), HEAD_BYTES);
  takeKey(body);
  state.everyNode.isPassingOn = true;
  const reply = apply(state, body, state.appliedIndex);
  state.everyNode.isPassingOn = false;
  return reply;
}

export function noteWaiting(state: State, parent: number, node: string, sinceMs = state.clockMs): void {
  const { version, everyNode, jobs } = state;
  const { waiting } = everyNode.parents.get(parent) as ParentRow;
  if (!supports(version, "trackedCopies") || jobs.has(parent, jobFlags.paused) || valueOn(waiting, node) !== undefined) return;
  everyNode.changeParent(parent, { waiting: withValueOn(waiting, node, sinceMs) });
}

/** If a node is waiting for a copy but no longer qualifies for the job, ends the wait. Otherwise the node would accrue missed runs. */
export function endWaiting(state: State, parent: number, node: NodeRow): void {
  const { waiting } = state.everyNode.parents.get(parent) as ParentRow;
  if (valueOn(waiting, node.id) === undefined || selectsNode(state.classOf(parent).spec, node)) return;
  state.everyNode.changeParent(parent, { waiting: withValueOn(waiting, node.id, undefined) });
  oweBoot(state, parent, node.id, undefined);
}

/** Keeps a node's boot until there is room for its copy. See `ParentRow.boots`. */
export function oweBoot(state: State, parent: number, node: string, bootMs: number | undefined): void {
  const { boots } = state.everyNode.parents.get(parent) as ParentRow;
  if (supports(state, "owedToWaitingNodes")) state.everyNode.changeParent(parent, { boots: withValueOn(boots, node, bootMs) });
}

export function makeDue(state: State, copy: number, dueMs: number): void {
  state.jobs.dueAtMs[copy] = dueMs;
  setAnew(state, copy);
  state.armJob(copy);
  state.jobs.rows.touch(copy);
}

/** The job's last due time before it became an every-node job, shifted by this copy's jitter. */
function lastDueOn(state: State, parent: number, copy: number): number {
  const lastMs = !supports(state, "everyNodeConversion") ? 0 : (state.jobs.lastAtMs[parent] as number);
  return lastMs === 0 ? 0 : new CopyTimes(state, parent).on(copy, lastMs);
}

function clearSchedule(state: State, parent: number): void {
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

/** Returns the copies to run when their parent is triggered. Excludes copies that were paused individually. */
export function copiesToTrigger({ everyNode, jobs }: State, parent: number): number[] {
  return everyNode.copiesOf(parent).filter((copy) => jobs.has(parent, jobFlags.paused) || !jobs.has(copy, jobFlags.paused));
}

/** Triggers all copies or none. The reply identifies the first copy's run. */
export function triggerCopies(state: State, parent: number, trigger: (copy: JobRef) => Reply): Reply {
  const { jobId } = definitionOf(state, parent);
  const copies = copiesToTrigger(state, parent);
  if (!hasRunRoom(state, parent, copies.length)) return noRunRoom(state);
  const repeats = supports(state, "wakeAnyWait") ? triggerRepeats(state, parent) : undefined;
  const [first] = copies.map((copy) => trigger(refOfJob(state, copy)));
  if (first === undefined) return refused("no_node_for_copy", { jobId });
  return first.kind === "done" ? { ...first, jobId, ...(repeats && { repeats }) } : first;
}

/** Ends each parent job once all of its copies have ended. This runs after every log entry. */
export function endParents(state: State): void {
  const { everyNode } = state;
  if (everyNode.ending.size === 0) return;
  for (const parent of everyNode.ending) if (everyNode.isParent(parent)) leaveIfDone(state, parent);
  everyNode.ending.clear();
}
