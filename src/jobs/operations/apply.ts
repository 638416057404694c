// Applies bulk operations. The leader selects the jobs and proposes one step at a time. Progress is stored, so any leader can resume.
// - A step applies only at the cursor it was planned for, so a repeated proposal never changes a job twice.
// - A step has no effect if the requester's rights have changed since the step was authorized (access/apply.ts, A1).
// (W2) A step stops at the first job that has changed since the leader read it, and the next step resumes there. So the operation misses no
//      selected job: it either changes the job, counts it as refused, or finds that it no longer exists.
// (W4) Pause and resume update only the job's row, not its definition.

import { DAY_MS } from "../../base/duration.ts";
import type { ByteReader } from "../../base/bytes.ts";
import { supports } from "../../base/state-versions.ts";
import { limits } from "../../limits.ts";
import { coldKeys } from "../tables/cold.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { jobFlags } from "../tables/jobtable.ts";
import {
  isAtLetters,
  stopsJobs,
  type BackfillSpec,
  type OperationFields,
  type OperationRow,
  type RefusedChange,
  type JobWarning,
} from "./table.ts";
import { UNFINISHED_CANCEL, type JobRef } from "../command.ts";
import { decodeLetters, decodeRanges, type JobRange } from "./items.ts";
import { refused, stale, type Reply } from "../reply.ts";
import { delayOfSeries, isSeriesJob } from "../schedules/events.ts";
import { addAbout } from "../chains/dependencies.ts";
import type { State } from "../state.ts";
import { cancel, current, findJob, hasDependants, notAnInstant, pauseRow, resumeRow, trigger } from "../apply/applychanges.ts";
import { previewRedrive, putAside, redrive } from "../dead-letters/apply.ts";
import { unstoppedAttempts } from "../apply/deleted-runs.ts";
import { cancelLive, makeExecution, origin } from "../apply/executions.ts";
import { cancelFailed } from "../families/final-cancel.ts";
import { keepId } from "../families/kept-ids.ts";
import { decodeDefinition } from "../definition.ts";
import { findDeadLetter } from "../dead-letters/table.ts";
import { findEnded } from "../tables/endedrows.ts";
import { triggerRefusal } from "../workflows/restarts.ts";
import { resumeProblem } from "../workflows/log-lifetime.ts";
import { afterAction } from "../schedules/breaks.ts";
import { endWait, hasWait, selectedWait } from "../apply/wake.ts";
import { countedAs } from "../counted.ts";
import { cancelDoomedAncestors } from "../families/descendants.ts";
import { summaryReleasedBy } from "../families/relatives.ts";
import { splitCopyId } from "../../definition/copies.ts";
import { copiesToTrigger } from "../every-node/parents.ts";
import { refusal, type NamedRefusal } from "../refusals.ts";
import { storedRefusal } from "../../migrations/old-refusals.ts";

type Counting = Pick<OperationRow, "action" | "select"> & Partial<Pick<OperationRow, "beganAtMs">>;

export function applyBegin(state: State, body: ByteReader, index: number): Reply {
  const fields = JSON.parse(body.string()) as OperationFields;
  const times = body.bytes();
  const { operations, clockMs, cold } = state;
  operations.forget(clockMs, state.historyFromDay * DAY_MS, supports(state, "sharedRoom"));
  const hasSpare = supports(state, "sharedRoom") && !operations.isRunningFor(fields.by.principal);
  if (operations.running >= limits.operationsMax + (hasSpare ? limits.operationsSpare : 0)) {
    return refused("too_many_operations", { count: operations.running });
  }
  const problem = fields.backfill && backfillProblem(state, fields.backfill);
  if (problem) return problem;
  const number = operations.next(index);
  // A backfill finishes immediately if it is empty or a dry run. A dry run only needs the count of due times, which is already known.
  const isOver = fields.backfill !== undefined && (fields.isDry === true || times.length === 0);
  const done = isOver ? (fields.backfill?.count ?? 0) : 0;
  operations.put({ ...fields, number, index, beganAtMs: clockMs, done, refused: 0, refusals: [], endedAtMs: isOver ? clockMs : 0 });
  if (fields.backfill !== undefined && !isOver) cold.put(coldKeys.backfill(number), times);
  return { kind: "done", status: "begun", jobId: String(number), sequence: undefined, index };
}

/** A job may have only one backfill at a time. Otherwise it could run twice for the same due time. */
function backfillProblem(state: State, { jobId, job, generation }: BackfillSpec): Reply | undefined {
  if (!isThere(state, job, generation)) return refused("no_such_job");
  for (const { backfill, endedAtMs, number } of state.operations.rows.values()) {
    const isSame = backfill?.job === job && backfill.generation === generation && endedAtMs === 0;
    if (isSame) return refused("already_backfilling", { number, jobId });
  }
  return undefined;
}

function isThere({ jobs }: State, job: number, generation: number): boolean {
  return jobs.pool.has(job) && jobs.generation[job] === generation && !jobs.has(job, jobFlags.deleted);
}

export function applyFinish(state: State, body: ByteReader, index: number): Reply {
  const number = body.f64();
  const operation = state.operations.rows.get(number);
  if (operation === undefined) return refused("no_such_operation", { number });
  if (operation.endedAtMs !== 0) return refused("operation_finished", { number });
  endOperation(state, { ...operation, reason: body.string() });
  return { kind: "done", status: "cancelled", jobId: String(number), sequence: undefined, index };
}

function endOperation(state: State, operation: OperationRow): void {
  state.operations.put({ ...operation, endedAtMs: state.clockMs });
  if (operation.backfill) state.cold.del(coldKeys.backfill(operation.number));
}

export function applyStep(state: State, body: ByteReader, index: number): void {
  const operation = state.operations.rows.get(body.f64());
  const [at, next] = [body.string(), body.string()];
  const isLast = body.u8() === 1;
  const rights = body.f64();
  const isDue = operation !== undefined && operation.endedAtMs === 0 && operation.at === at;
  if (!isDue) return;
  const { by, backfill } = operation;
  if (by.number !== 0 && state.principals.indexOf(by.number) !== rights) return;
  const items = body.raw(body.left);
  const step = new Step(state, operation, index);
  state.changedBy = by.principal;
  if (backfill !== undefined) step.fill(backfill, items[0] as number);
  else if (isAtLetters(operation)) step.changeLetters(items);
  else step.change(items);
  state.changedBy = undefined;
  step.close(next, isLast);
}

function firstFew<Item>(earlier: readonly Item[], added: readonly Item[]): Item[] {
  return [...earlier, ...added].slice(0, limits.operationRefusalsMax);
}

class Step {
  private readonly state: State;
  private readonly operation: OperationRow;
  private readonly index: number;
  private readonly refusals: RefusedChange[] = [];
  private readonly warnings: JobWarning[] = [];
  private readonly released: string[] = [];
  private done = 0;
  private refused = 0;
  private leftRunning = 0;
  /** The cursor position, if the step stopped early (W2). */
  private stoppedAt: string | undefined;
  private reason: string | undefined;

  constructor(state: State, operation: OperationRow, index: number) {
    this.state = state;
    this.operation = operation;
    this.index = index;
  }

  close(next: string, isLast: boolean): void {
    const { state, operation, done, refused, leftRunning, reason, warnings, released } = this;
    const { count = 0, jobIds = [] } = operation.released ?? {};
    state.operations.changed += operation.isDry === true ? 0 : done;
    state.operations.refused += refused;
    const after = {
      ...operation,
      at: this.stoppedAt ?? next,
      done: operation.done + done,
      refused: operation.refused + refused,
      refusals: firstFew(operation.refusals, this.refusals),
      ...(warnings.length > 0 && { warnings: firstFew(operation.warnings ?? [], warnings) }),
      ...(released.length > 0 && { released: { count: count + released.length, jobIds: firstFew(jobIds, released) } }),
      ...(leftRunning > 0 && { leftRunning: (operation.leftRunning ?? 0) + leftRunning }),
      ...(reason === undefined ? {} : { reason }),
    };
    const isOver = isLast && this.stoppedAt === undefined;
    // The dead letters come last, so that they include the jobs that failed before their turn in the table.
    if (isOver && operation.final === true && !isAtLetters(operation)) state.operations.put({ ...after, at: "", isPastTable: true });
    else if (reason !== undefined || isOver) endOperation(state, after);
    else state.operations.put(after);
  }

  change(items: Uint8Array): void {
    for (const run of decodeRanges(items)) {
      if (run.isForbidden) this.forbidRun(run);
      else if (this.operation.isDry === true) this.countRun(run);
      else if (!(this.operation.action === "wake" ? this.wakeRun(run) : this.changeRun(run))) return;
    }
  }

  private countRun({ first, count, value }: JobRange): void {
    const {
      state,
      operation: { action },
    } = this;
    const isKept = action === "cancel" && value === 1;
    const isTrigger = action === "trigger" && supports(state, "families");
    if (state.everyNode.isEmpty && !isKept && !isTrigger) return void (this.done += count);
    for (let job = first; job < first + count; job++) {
      const own = isTrigger ? triggerRefusal(state, job) : copyRefusal(state, job, action);
      const refusal = isKept && state.links.followersOf(job).length > 0 ? hasDependants(state, job) : own;
      if (refusal === undefined) this.done += 1 + copiesReached(state, job, action);
      else this.note(refusal, job);
    }
  }

  /** Passes over a job whose wait has ended by itself, as many do while retries are frequent. */
  private wakeRun({ first, count, generation, revision }: JobRange): boolean {
    const { state, operation } = this;
    const kind = selectedWait(operation.select);
    for (let job = first; job < first + count; job++) {
      if (!isThere(state, job, generation) || isLeftOut(state, operation, job) || !hasWait(state, job, kind)) continue;
      if (state.jobs.revision[job] !== revision) {
        this.stoppedAt = String(job);
        return false;
      }
      endWait(state, job, kind);
      this.done++;
    }
    return true;
  }

  private changeRun({ first, count, generation, revision, value }: JobRange): boolean {
    const ref = { job: first, generation, revision };
    for (; ref.job < first + count; ref.job++) {
      if (this.stopIfDeleted(ref) || this.hasLeftCount(ref)) continue;
      const copies = copiesReached(this.state, ref.job, this.operation.action);
      const reply = this.changeJob(ref, value);
      if (reply === undefined || reply.kind === "done") this.done += copies;
      if (reply !== undefined && this.note(reply, ref.job)) continue;
      if (reply === undefined) this.done++;
      else {
        this.stoppedAt = String(this.operation.action === "cancel" && value !== 0 ? value : ref.job);
        return false;
      }
    }
    return true;
  }

  /** Stops the attempts that a deleted job has left running, if the operation should. Returns whether it was such a job. */
  private stopIfDeleted({ job, generation }: JobRef): boolean {
    const { state, operation } = this;
    const { jobs } = state;
    if (jobs.generation[job] !== generation || !jobs.has(job, jobFlags.deleted) || !stopsDeleted(state, operation, job)) return false;
    const slots = unstoppedAttempts(state, job);
    for (const slot of slots) cancelLive(state, slot);
    if (slots.length > 0) this.done++;
    return true;
  }

  /** A waiting job may have started since the leader read it. It is passed over, because in a busy queue every step would stop early. */
  private hasLeftCount({ job, generation }: JobRef): boolean {
    const { state, operation } = this;
    const { countedAs: wanted } = operation.select;
    return wanted !== undefined && (!isThere(state, job, generation) || !isCounted(state, operation, job));
  }

  /** Applies the operation to one job. A successful pause or resume returns undefined, to avoid building millions of replies. */
  private changeJob(ref: JobRef, dueMs: number): Reply | undefined {
    const {
      state,
      operation: { action },
      index,
    } = this;
    if (action === "trigger") return isLeftOut(state, this.operation, ref.job) ? stale : trigger(state, { ...ref }, index);
    if (action === "cancel") return this.cancelJob(ref);
    const problem = current(state, ref, afterAction(state, action));
    if (problem !== undefined) return problem;
    if (action === "pause") pauseRow(state, ref.job);
    else if (notAnInstant(dueMs) !== undefined || (dueMs !== 0 && dueMs <= (state.jobs.lastAtMs[ref.job] as number))) return stale;
    else resumeRow(state, ref.job, dueMs);
    state.jobs.rows.touch(ref.job);
    return undefined;
  }

  /** Deletes a job, and counts the dependents that go with it. */
  private cancelJob(ref: JobRef): Reply {
    const { state, operation, index } = this;
    const bits = (operation.running === "cancel" ? 1 : 0) | (operation.dependants === "cancel" ? 2 : 0) | UNFINISHED_CANCEL;
    const refusal = state.jobs.is(ref.job, ref.generation, ref.revision) ? copyRefusal(state, ref.job, "cancel") : undefined;
    const otherFollowers = (): number => state.links.size - Number(state.links.followerOf(ref.job) !== undefined);
    const before = otherFollowers();
    const hasFamilies = supports(state, "families");
    const summary = hasFamilies && operation.dependants !== "cancel" ? summaryReleasedBy(state, ref.job) : 0;
    const summaryIds = summary === 0 ? [] : [definitionOf(state, summary).jobId];
    const parent = hasFamilies ? state.ties.of(ref.job).parent : undefined;
    const keep = operation.final === true ? (jobId: string): void => keepId(state, jobId) : undefined;
    const reply = refusal ?? cancel(state, { ...ref }, bits, "", index, keep);
    if (reply.kind === "done") keep?.(reply.jobId ?? "");
    if (reply.kind === "done" && reply.status === "cancelled" && state.ties.has(ref.job, "cancelledBy")) this.awaitOutcome(ref.job);
    if (reply.kind === "done") this.released.push(...summaryIds);
    if (reply.kind === "done" && parent !== undefined) cancelDoomedAncestors(state, parent.root);
    if (supports(state, "deletedDependantCounts") && operation.dependants === "cancel") this.done += before - otherFollowers();
    return reply;
  }

  private awaitOutcome(job: number): void {
    const { state, operation } = this;
    state.ties.change(job, { cancelledBy: operation.number });
    if (operation.running === "cancel") return;
    this.leftRunning++;
    this.done--;
  }

  /** Counts a job as done or refused. Returns false to stop the step if the job has changed or has dependents left to cancel (W2). */
  private note(reply: Reply, job: number): boolean {
    if (reply.kind === "stale" || (reply.kind === "done" && reply.status === "cancelling")) return false;
    if (reply.kind === "done") this.done++;
    else this.refuse(() => definitionOf(this.state, job).jobId, reply);
    return true;
  }

  private refuse(jobId: () => string, why: NamedRefusal): void {
    this.refused++;
    const { length } = this.refusals;
    if (this.operation.refusals.length + length >= limits.operationRefusalsMax) return;
    this.refusals.push({ jobId: jobId(), ...storedRefusal(why, this.state.version) });
  }

  private forbidRun({ first, count, generation }: JobRange): void {
    for (let job = first; job < first + count; job++) {
      if (isThere(this.state, job, generation)) this.forbid(() => definitionOf(this.state, job).jobId);
    }
  }

  private forbid(jobId: () => string): void {
    this.refuse(jobId, refusal("change_forbidden", { principal: this.operation.by.principal }));
  }

  changeLetters(items: Uint8Array): void {
    for (const { isForbidden, jobId, sequence, isFreed } of decodeLetters(items)) {
      if (isForbidden) this.forbid(() => jobId);
      else if (isFreed && this.operation.isDry === true) this.done++;
      else if (!isLeftOut(this.state, this.operation, findJob(this.state, jobId))) {
        const reply = this.changeLetter(jobId, sequence);
        if (reply?.kind === "refused") this.refuse(() => jobId, reply);
        else this.done++;
        if (reply?.kind === "done" && reply.warning !== undefined) this.warnings.push({ jobId, message: reply.warning });
      }
    }
  }

  private changeLetter(jobId: string, sequence: number): Reply | undefined {
    const { action, isDry, steps, force, hasLargeValues, by, note = "" } = this.operation;
    if (action === "cancel") return cancelFailed(this.state, jobId, sequence, this.index, isDry);
    if (action === "redrive") {
      return isDry === true
        ? stepsRefusal(this.state, jobId, this.operation)
        : redrive(this.state, jobId, sequence, this.index, { steps, force, hasLargeValues, isBulk: true });
    }
    return isDry === true ? undefined : putAside(this.state, jobId, sequence, { by: by.principal, reason: note }, this.index);
  }

  /** Creates executions for the next due times, up to the backfill's concurrency limit. */
  fill({ job, generation, most, count }: BackfillSpec, asked: number): void {
    const { state, operation } = this;
    let at = Number(operation.at);
    // Treat job number 0 ("no job") as deleted, because leaders on older versions could start a backfill with that number.
    if (job === 0 || !isThere(state, job, generation)) this.reason = "its job was deleted";
    else if (supports(state, "everyNodeConversion") && state.everyNode.isParent(job)) this.reason = "its job now runs on every node";
    const stored = state.cold.get(coldKeys.backfill(operation.number));
    if (this.reason === undefined && stored !== undefined && !state.jobs.has(job, jobFlags.paused)) {
      const times = new DataView(stored.buffer, stored.byteOffset, stored.byteLength);
      for (let left = Math.min(asked, most - backfilling(state, job)); left > 0 && at < count; left--, at++) {
        const dueMs = times.getFloat64(at * 8, true);
        const slot = makeExecution(state, job, dueMs, origin.backfill);
        if (slot === 0) break;
        if (isSeriesJob(state, job)) addAbout(state, slot, { atMs: state.clockMs, eventMs: dueMs - delayOfSeries(state, job) });
        this.done++;
      }
    }
    this.stoppedAt = at === count ? undefined : String(at);
  }
}

/** Whether a cancel stops this deleted job's attempts. A child may have been deleted with its parent before the operation reached it. */
export function stopsDeleted(state: State, { select, running, beganAtMs = Infinity }: Partial<OperationRow>, job: number): boolean {
  if (select?.deleted === true) return true;
  if (running !== "cancel" || !supports(state, "families") || !state.ties.has(job, "parent")) return false;
  return (findEnded(state, definitionOf(state, job).jobId)?.endedAtMs ?? 0) >= beganAtMs;
}

/** Whether a cancellation or pause of scheduled jobs also takes those that have become due since it began. */
export function takesNewlyDue(state: State, { action, select, beganAtMs }: Counting): boolean {
  return select.countedAs === "scheduled" && beganAtMs !== undefined && stopsJobs({ action }) && supports(state, "promptStops");
}

/** Whether the job is in the count that the operation selects, if it selects one. */
export function isCounted(state: State, operation: Counting, job: number): boolean {
  const { jobs, clockMs } = state;
  const { select, beganAtMs = 0 } = operation;
  if (select.countedAs === undefined || countedAs(state, job, [select.countedAs], clockMs) !== undefined) return true;
  const dueMs = (jobs.dueAtMs[job] as number) || (jobs.lastAtMs[job] as number);
  return takesNewlyDue(state, operation) && dueMs > beganAtMs && countedAs(state, job, ["waiting"], clockMs) !== undefined;
}

/** Whether `select.paused` excludes the job. Apply checks this again, because the job may have been paused since the leader read it. */
export function isLeftOut({ jobs }: State, { select }: Pick<OperationFields, "select">, job: number): boolean {
  return select.paused !== undefined && select.paused !== jobs.has(job, jobFlags.paused);
}

/** Returns the refusal that a redrive of this dead letter would get because of its stored steps, so that a dry run can report it. */
export function stepsRefusal(
  state: State,
  jobId: string,
  { steps, force, hasLargeValues }: Pick<OperationRow, "steps" | "force" | "hasLargeValues">,
): Reply | undefined {
  const isExact = hasLargeValues === true || supports(state, "continuedRuns");
  if (isExact) return previewRedrive(state, jobId, 0, { steps, force, hasLargeValues, isBulk: true });
  const letter = findDeadLetter(state, jobId);
  if (letter === undefined || ((letter.steps ?? letter.parent) === undefined && steps !== "resume")) return undefined;
  const choice = { steps, force, isBulk: true } as const;
  const job = findJob(state, jobId);
  if (job !== 0) return resumeProblem(state, letter, choice, definitionOf(state, job));
  const ended = findEnded(state, jobId);
  return ended && resumeProblem(state, letter, choice, decodeDefinition(ended.definition));
}

export function backfilling({ jobs, live }: State, job: number): number {
  let count = 0;
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    if (live.originOf(slot) === origin.backfill) count++;
  }
  return count;
}

// Handles every-node jobs in bulk operations. Each per-node copy counts as one job. If an operation selects both a copy and its parent job,
// the copy is changed through the parent.

type Action = OperationFields["action"];

/** How many copies the action would change if it were applied to this job. */
export function copiesReached(state: State, job: number, action: Action): number {
  const { everyNode, jobs } = state;
  if (!everyNode.isParent(job) || action === "wake") return 0;
  if (action === "cancel") return everyNode.countOf(job);
  if (action === "trigger") return copiesToTrigger(state, job).length;
  return everyNode.copiesOf(job).filter((copy) => jobs.has(copy, jobFlags.paused) === (action === "resume")).length;
}

/** Refuses to delete an individual copy, because its parent would create it again. */
export function copyRefusal(state: State, job: number, action: Action): Reply | undefined {
  if (action !== "cancel" || !state.everyNode.copies.has(job)) return undefined;
  const parentId = String(splitCopyId(definitionOf(state, job).jobId)?.parentId);
  return refused("is_copy", { parentId });
}
