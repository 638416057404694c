// The leader's side of bulk operations: selects the jobs for each step and paces the steps. Progress is replicated.
// (P1) Operations take turns, one short slice or step at a time. They rest after each as other work requires (rest.ts), so even an
//      operation on ten million jobs hardly delays other runs.
// (P2) A lost step is harmless, because the operation's row records where to resume.
// The initiator's current permissions apply: jobs that they can't see are skipped, and jobs that they can't change count as refused.

import { everything, type Rights } from "../../jobs/access.ts";
import { backfilling } from "../../jobs/operations/apply.ts";
import type { Command } from "../../jobs/command.ts";
import { encodeLetters, JobRangeWriter, type RedriveStepItem } from "../../jobs/operations/items.ts";
import type { State } from "../../jobs/state.ts";
import { liveRowsUsed } from "../../jobs/workflows/rules.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { decodeDeadLetter } from "../../jobs/dead-letters/table.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { jobFlags } from "../../jobs/tables/jobtable.ts";
import { isAtLetters, type OperationRow, type Selection } from "../../jobs/operations/table.ts";
import { unlessMissing } from "../../jobs/views/bodies.ts";
import { limits } from "../../limits.ts";
import { spaceLimits } from "../../limits/space.ts";
import { settleItems } from "../../planner/schedules/settle.ts";
import type { Served } from "../../planner/schedules/misfire.ts";
import { refreshResumeStep, ResumedDue } from "../../planner/operations.ts";
import type { ScheduleBook } from "../../planner/schedulebook.ts";
import type { System } from "../../system.ts";
import type { ColdPages } from "../answers/stores.ts";
import { searchTable, type Records } from "../answers/search/error-search.ts";
import { Allowance } from "../answers/search/allowance.ts";
import { JobSelector } from "../answers/search/jobselector.ts";
import { StoppedJobs } from "../answers/search/stopped-jobs.ts";
import { afterAction } from "../../jobs/schedules/breaks.ts";
import { hasRunRoomIn, rowsUsedBy } from "../../jobs/run-room.ts";
import { bytesPerEntry, jobsPerEntry, type DiskPace } from "./reclaimer.ts";
import { OVERLOADED, Rest, type Load } from "./rest.ts";
import { jobsPerStep, shareOfDefinition, shareOfStep } from "./step-size.ts";

/** `jobs` lists the step's jobs. They are checked again when the step is proposed, because some may be due by then. */
type PreparedStep = {
  readonly command: Extract<Command, { kind: "step" | "finish" }>;
  readonly jobs: readonly number[];
  readonly count: number;
  readonly share?: number;
};
type PartialStep = {
  readonly number: number;
  readonly at: string;
  readonly since: number;
  next: number;
  /** How full the step is, from 0 to 1 (step-size.ts). */
  share: number;
  readonly runs: JobRangeWriter;
  readonly jobs: number[];
  /** The jobs that this step deletes. */
  readonly deleted: Set<number>;
  readonly sinceMs: number;
};
type RunnerParts = { readonly state: State; readonly cold: ColdPages; readonly history?: Records; readonly diskPace?: DiskPace };
type Initiator = { readonly rights: Rights; readonly since: number };

type Gathering = { readonly operation: OperationRow; readonly partial: PartialStep; readonly selector: JobSelector; readonly max: number };

const READING_MS = 1;

export class OperationRunner {
  readonly stops: StoppedJobs;
  private readonly state: State;
  private readonly cold: ColdPages;
  private readonly book: ScheduleBook;
  private readonly system: Pick<System, "monotonicMs">;
  private readonly failed: (error: unknown) => void;
  private readonly allowance: Allowance;
  private gathered: PartialStep | undefined;
  private lot: PreparedStep | undefined;
  /** The highest cluster time that was used to compute the next step's due times. */
  private computedAtMs = 0;
  private isSent = false;
  private readonly history: Records | undefined;
  private readonly diskPace: DiskPace | undefined;
  private isReading = false;
  /** How many dead letters to read at once. It follows how many the last step went through. */
  private letterRows: number = limits.cancelledPerStepMax;
  /** The operation that ran last. */
  private last = 0;
  private rest = new Rest(0, 0);
  private lookedMs = 0;
  /** The time at which each rate-limited or blocked operation may continue. */
  private readonly waits = new Map<number, number>();
  /** The bytes that each operation has moved while a disk was low. */
  private readonly movedBytes = new Map<number, number>();

  constructor(
    { state, cold, history, diskPace }: RunnerParts,
    book: ScheduleBook,
    system: Pick<System, "monotonicMs">,
    failed: (error: unknown) => void,
  ) {
    this.state = state;
    this.stops = new StoppedJobs(state, history, () => system.monotonicMs());
    this.allowance = new Allowance(() => system.monotonicMs());
    this.cold = cold;
    this.history = history;
    this.diskPace = diskPace;
    this.book = book;
    this.system = system;
    this.failed = failed;
  }

  get isReady(): boolean {
    return this.lot !== undefined && !this.isSent;
  }

  get isIdle(): boolean {
    return this.state.operations.running === 0 && this.waits.size + this.movedBytes.size === 0;
  }

  nextWakeMs(nowMs: number, load: Load = OVERLOADED): number {
    const { operations } = this.state;
    if (operations.running === 0 || this.lot !== undefined) return Number.POSITIVE_INFINITY;
    if (this.isReading) return nowMs + READING_MS;
    let atMs = Number.POSITIVE_INFINITY;
    for (const { number, endedAtMs } of operations.rows.values()) {
      if (endedAtMs === 0) atMs = Math.min(atMs, this.waits.get(number) ?? 0);
    }
    return Math.max(atMs, this.rest.endsAtMs(nowMs, load));
  }

  /** Called on every leader tick while the clock is trusted. `clockMs` is the cluster's time. */
  tick(nowMs: number, clockMs: number, load: Load = OVERLOADED): void {
    this.forgetEnded();
    if (this.state.operations.running === 0 || this.lot !== undefined || this.isReading) return;
    if (nowMs < this.rest.endsAtMs(nowMs, load)) return;
    const operation = this.nextOne(nowMs);
    if (operation === undefined) return;
    this.last = operation.number;
    this.computedAtMs = this.gathered === undefined ? clockMs : Math.max(this.computedAtMs, clockMs);
    const beganMs = this.system.monotonicMs();
    const lot = unlessMissing(() => this.lotOf(operation, nowMs, clockMs));
    // A search for an error text needs a record that this node has yet to fetch (H48).
    if (lot === "missing") {
      this.gathered = undefined;
      this.waits.set(operation.number, nowMs + limits.historyAskMs);
    } else this.lot = lot;
    this.lookedMs = this.system.monotonicMs() - beganMs;
    this.rest = new Rest(beganMs + this.lookedMs, this.lookedMs);
  }

  /** Removes ended operations from `waits`. This also covers cancelled operations, which end without a final step. */
  private forgetEnded(): void {
    const { rows } = this.state.operations;
    for (const map of [this.waits, this.movedBytes])
      for (const number of map.keys()) if (rows.get(number)?.endedAtMs !== 0) map.delete(number);
  }

  /** Picks the next runnable operation, round-robin (P1). One whose step is half gathered keeps its turn, or that work would be lost. */
  private nextOne(nowMs: number): OperationRow | undefined {
    const runnable = [...this.state.operations.rows.values()].filter(({ number, endedAtMs }) => {
      return endedAtMs === 0 && (this.waits.get(number) ?? 0) <= nowMs;
    });
    runnable.sort((a, b) => a.number - b.number);
    const gathering = runnable.find(({ number }) => number === this.gathered?.number);
    return gathering ?? runnable.find(({ number }) => number > this.last) ?? runnable[0];
  }

  /** Returns the commands for the next log entry. They first record the jobs' past due times (H1f), and then apply the step. */
  take(clockMs: number, servedSinceMs: Served): Command[] {
    if (!this.isReady) return [];
    const { command, jobs } = this.lot as PreparedStep;
    const action = command.kind === "step" ? this.state.operations.rows.get(command.number)?.action : undefined;
    const isResuming = command.kind === "step" && action === "resume";
    // If the clock has moved backward, discard the step. Its due times were computed from a later time, so a run due between now and that
    // time would be silently skipped.
    if (isResuming && clockMs < this.computedAtMs) {
      this.lot = undefined;
      return [];
    }
    this.isSent = true;
    const { dueAtMs } = this.state.jobs;
    const settled: Command[] = [];
    const after = action && afterAction(this.state, action);
    const isOver = this.beginSlice();
    let bytes = 0;
    for (let i = 0; i < jobs.length; i++) {
      const dueMs = dueAtMs[jobs[i] as number] as number;
      if ((dueMs === 0 && !this.state.everyNode.isParent(jobs[i] as number)) || dueMs > clockMs) continue;
      const items = settleItems(this.state, this.book, jobs[i] as number, clockMs, servedSinceMs, after);
      if (items === undefined) continue;
      bytes += items.length;
      settled.push({ kind: "plan", items });
      if (bytes >= limits.stepRecordsMaxBytes || isOver()) break;
    }
    return [...settled, isResuming ? refreshResumeStep(this.state, command, clockMs, isOver) : command];
  }

  private beginSlice(): () => boolean {
    const untilMs = this.system.monotonicMs() + limits.operationSliceMs;
    return () => this.system.monotonicMs() >= untilMs;
  }

  /** Called when the step's entry has been applied or lost (P2). */
  settled(appliedInMs: number): void {
    const { lot, state } = this;
    this.lot = undefined;
    this.isSent = false;
    if (lot === undefined) return;
    const nowMs = this.system.monotonicMs();
    this.rest = new Rest(nowMs, this.lookedMs + Math.min(appliedInMs, (lot.share ?? 1) * limits.operationStepMs));
    const { number } = lot.command;
    const operation = state.operations.rows.get(number);
    if (operation?.endedAtMs === 0 && operation.rate !== undefined) {
      const sinceMs = Math.max(this.waits.get(number) ?? nowMs, nowMs - limits.operationBehindMs);
      this.waits.set(number, sinceMs + (lot.count * 1_000) / operation.rate);
    }
  }

  private lotOf(operation: OperationRow, nowMs: number, clockMs: number): PreparedStep | undefined {
    const { number, by, action, backfill, isDry } = operation;
    const rights = this.rightsOf(operation);
    if (rights === undefined) {
      const reason = `${by.principal}, who started it, no longer exists`;
      return { command: { kind: "finish", key: undefined, number, reason }, jobs: [], count: 0 };
    }
    const initiator = { rights, since: by.number === 0 ? 0 : this.state.principals.indexOf(by.number) };
    const makesWork = backfill !== undefined || action === "trigger" || action === "redrive";
    if (makesWork && isDry !== true && isCrowded(this.state, operation)) return this.wait(operation, nowMs);
    if (movesPayloads(operation) && this.waitsForRoom(number)) return this.wait(operation, nowMs);
    const namespacesOf = (each: OperationRow): ReadonlySet<string> | undefined => this.rightsOf(each)?.where("jobs:write");
    if (followsOpposite(operation, this.state.operations.rows.values(), namespacesOf)) return this.wait(operation, nowMs);
    if (backfill !== undefined) return this.backfillLot(operation, initiator, nowMs);
    if (isAtLetters(operation)) return this.readLetters(operation, initiator);
    return this.tableLot(operation, initiator, nowMs, clockMs);
  }

  private rightsOf({ by }: OperationRow): Rights | undefined {
    return by.number === 0 ? everything : this.state.principals.rightsOf(by.number);
  }

  /** An operation that writes little goes on, since deleting a few schedules can be what saves the disk. */
  private waitsForRoom(number: number): boolean {
    return (this.movedBytes.get(number) ?? 0) >= spaceLimits.stepMinBytes && this.diskPace?.mustWait === true;
  }

  private noteMoved(operation: OperationRow, bytes: () => number): void {
    if (!movesPayloads(operation) || !Number.isFinite(this.diskPace?.stepBytes)) return;
    this.movedBytes.set(operation.number, (this.movedBytes.get(operation.number) ?? 0) + bytes());
  }

  private wait({ number }: OperationRow, nowMs: number): undefined {
    this.waits.set(number, nowMs + limits.operationWaitMs);
  }

  /** Returns the maximum number of jobs in a step. With a rate limit, a step holds at most a tenth of a second's worth of jobs. */
  private mostOf(operation: OperationRow): number {
    const { rate = Number.POSITIVE_INFINITY } = operation;
    return Math.min(jobsPerStep(operation), Math.max(1, Math.floor(rate / limits.operationStepsPerSecond)));
  }

  /** Continues collecting jobs for the next step. Returns undefined until the step is full, the scan ends or enough time passes. */
  private tableLot(operation: OperationRow, initiator: Initiator, nowMs: number, clockMs: number): PreparedStep | undefined {
    const { number, at } = operation;
    const isSame = this.gathered?.number === number && this.gathered.at === at && this.gathered.since === initiator.since;
    const fresh = { number, at, since: initiator.since, next: Number(at), runs: new JobRangeWriter(), jobs: [], sinceMs: nowMs };
    const partial = isSame ? (this.gathered as PartialStep) : { ...fresh, share: 0, deleted: new Set<number>() };
    const sample = movesPayloads(operation) ? (partial.jobs[0] ?? this.state.jobs.pool.nextUsed(partial.next)) : 0;
    const fitting = sample !== 0 && this.state.jobs.pool.has(sample) ? jobsPerEntry(this.state, sample, this.diskPace) : Infinity;
    const max = Math.min(this.mostOf(operation), fitting);
    const selector = new JobSelector(this.state, operation, initiator.rights, this.allowance);
    const gathering = { operation, partial, selector, max };
    const isOver = this.gather(gathering, this.system.monotonicMs() + this.rest.sliceMs(nowMs), clockMs);
    const { runs, jobs, next, sinceMs } = partial;
    const waitsMs = runs.count === 0 ? limits.operationQuietMs : limits.operationWaitMs;
    this.gathered = partial;
    if (!isOver && !isFull(gathering) && nowMs - sinceMs < waitsMs) return undefined;
    this.gathered = undefined;
    const bytesOf = (job: number): number => (this.state.jobs.has(job, jobFlags.used) ? definitionOf(this.state, job).specJson.length : 0);
    this.noteMoved(operation, () => jobs.reduce((sum, job) => sum + bytesOf(job), 0));
    const { count } = runs;
    const step = { kind: "step", number, at, next: String(next), isLast: isOver, rights: initiator.since, items: runs.take() } as const;
    return { command: step, jobs, count, share: partial.share };
  }

  /** Adds matching jobs to the step. Returns whether the scan reached its end. */
  private gather(gathering: Gathering, untilMs: number, clockMs: number): boolean {
    const { operation, partial, selector } = gathering;
    if (selector.filter.namespaces?.length === 0) return true;
    const search = searchTable(this.state, this.history, selector.filter, partial.next);
    const resumed = new ResumedDue(this.state, clockMs);
    let isOver = false;
    while (!isOver && !isFull(gathering)) {
      const job = search.step();
      isOver = search.isOver || job >= operation.end;
      const isWanted = job !== 0 && job < operation.end && !partial.deleted.has(job) && selector.fits(job);
      if (isWanted && this.allowance.ask(untilMs, () => this.add(gathering, job, resumed)) !== true) {
        search.close();
        partial.next = job;
        return false;
      }
      if (this.system.monotonicMs() >= untilMs) break;
    }
    partial.next = search.close() + 1;
    return isOver;
  }

  /** Returns false if the job must wait for the next step. */
  private add(gathering: Gathering, job: number, resumed: ResumedDue): boolean {
    const { state } = this;
    const { operation, partial, selector } = gathering;
    const { action, isDry } = operation;
    const isForbidden = !selector.mayChange(job);
    const isDeleting = action === "cancel" && isDry !== true;
    if (isDeleting && !isForbidden && !this.addRelatives(gathering, job)) return false;
    const dueMs = action === "resume" && !isForbidden ? resumed.of({ job }) : 0;
    const isKept = isDry === true && selector.isKeptForFollowers(job);
    partial.runs.add(job, state.jobs.generation[job] as number, state.jobs.revision[job] as number, isKept ? 1 : dueMs, isForbidden);
    if (!isForbidden) partial.share += shareOfStep(state, operation, job);
    // Its refusal names some of its dependents, from their definitions.
    if (isKept) partial.share += shareOfDefinition(0);
    if (!isForbidden && isDry !== true && action !== "wake") partial.jobs.push(job);
    if (isDeleting) partial.deleted.add(job);
    return true;
  }

  /**
   * Adds the selected jobs that must be deleted before this one: its ancestors, which would take its end for a failure (H44), and the
   * dependents of each (H33). Returns false if dependents have filled the step.
   */
  private addRelatives(gathering: Gathering, job: number): boolean {
    const { partial, selector, max } = gathering;
    const { runs, deleted } = partial;
    const { deletionOrder: order } = selector;
    const isChild = this.state.ties.has(job, "parent");
    for (const each of isChild ? [...selector.deletedAncestors(job), job] : [job]) {
      if (deleted.has(each)) continue;
      if (order !== undefined && this.state.jobs.has(each, jobFlags.followed)) {
        for (const dependent of order.dependentsOf(each, max - runs.count, deleted) ?? []) {
          if (!isFull(gathering)) this.addAhead(gathering, job, dependent);
        }
        if (isFull(gathering)) return false;
      }
      if (each !== job) this.addAhead(gathering, job, each);
    }
    return true;
  }

  private addAhead({ operation, partial }: Gathering, root: number, job: number): void {
    const { generation, revision } = this.state.jobs;
    partial.runs.add(job, generation[job] as number, revision[job] as number, root, false);
    partial.share += shareOfStep(this.state, operation, job);
    partial.jobs.push(job);
    partial.deleted.add(job);
  }

  /** Prepares a step with as many backfill runs as the concurrency limit allows. */
  private backfillLot(operation: OperationRow, initiator: Initiator, nowMs: number): PreparedStep | undefined {
    const { number, at, backfill } = operation;
    const { job, generation, most, count } = backfill as NonNullable<OperationRow["backfill"]>;
    const { jobs } = this.state;
    const exists = jobs.pool.has(job) && jobs.generation[job] === generation && !jobs.has(job, jobFlags.deleted);
    const free = exists ? Math.min(most - backfilling(this.state, job), count - Number(at), this.mostOf(operation)) : 0;
    if (exists && (free <= 0 || jobs.has(job, jobFlags.paused))) return this.wait(operation, nowMs);
    const items = Uint8Array.of(free);
    return { command: { kind: "step", number, at, next: at, isLast: true, rights: initiator.since, items }, jobs: [], count: free };
  }

  /** Reads a page of dead letters in job id order. They come from the database, because ended jobs aren't in the job table. */
  private readLetters(operation: OperationRow, initiator: Initiator): undefined {
    const { number, at } = operation;
    const limit = this.letterRows;
    this.isReading = true;
    this.cold.page({ gt: coldKeys.deadLetter(at), lt: coldKeys.deadLetter("\u{10ffff}"), limit }).then(
      (rows) => {
        this.isReading = false;
        const isOpen = this.state.operations.rows.get(number)?.endedAtMs === 0;
        if (isOpen && this.lot === undefined) this.lot = this.letterLot(operation, initiator, rows, rows.length < limit);
      },
      (error: unknown) => this.failed(error),
    );
  }

  private letterLot(
    operation: OperationRow,
    initiator: Initiator,
    rows: readonly (readonly [string, Uint8Array])[],
    isLastPage: boolean,
  ): PreparedStep {
    const { number, at } = operation;
    const selector = new JobSelector(this.state, operation, initiator.rights, this.allowance);
    const beganMs = this.system.monotonicMs();
    const untilMs = beganMs + limits.operationSliceMs;
    const letters: RedriveStepItem[] = [];
    let [next, left] = [at, Math.min(this.mostOf(operation), limits.cancelledPerStepMax)];
    const bytesMax = movesPayloads(operation) ? bytesPerEntry(this.diskPace) : Infinity;
    let [scanned, bytes, share] = [0, 0, 0];
    for (; scanned < rows.length && left > 0 && bytes < bytesMax && share < 1; scanned++) {
      if (scanned > 0 && this.system.monotonicMs() >= untilMs) break;
      const [key, value] = rows[scanned] as (typeof rows)[number];
      const [jobId, row] = [key.slice(coldKeys.deadLetter("").length), decodeDeadLetter(value)];
      const mayFit = selector.mayFit(row);
      const letter = mayFit ? this.allowance.ask(untilMs, () => selector.letter(jobId, row)) : undefined;
      if (letter === "later") break;
      next = jobId;
      if (mayFit) left--;
      if (letter === undefined) continue;
      letters.push(letter);
      bytes += letter.specBytes;
      share += shareOfDefinition(letter.specBytes);
    }
    this.lookedMs = this.system.monotonicMs() - beganMs;
    this.noteMoved(operation, () => bytes);
    this.letterRows = Math.min(limits.pageMax, Math.max(limits.cancelledPerStepMax, left > 0 ? 4 * scanned : scanned));
    const [items, isLast] = [encodeLetters(letters), isLastPage && scanned === rows.length];
    return { command: { kind: "step", number, at, next, isLast, rights: initiator.since, items }, jobs: [], count: letters.length, share };
  }
}

function isFull({ partial: { runs, share }, max }: Gathering): boolean {
  return runs.count >= max || share >= 1 || runs.bytes >= limits.stepMaxBytes;
}

/** These write each job's payload again (H49). */
function movesPayloads({ action, isDry }: OperationRow): boolean {
  return isDry !== true && (action === "cancel" || action === "redrive");
}

/** Whether an operation must leave the remaining room to scheduled runs. Other namespaces' runs don't hold up one that has few itself. */
function isCrowded(state: State, { select, backfill }: OperationRow): boolean {
  const used = liveRowsUsed(state);
  if (used <= state.capacity.liveMax * limits.operationLiveShare) return false;
  const isKnown = backfill !== undefined && state.jobs.pool.has(backfill.job);
  const space = isKnown ? state.classOf(backfill.job).space : state.groups.spaces.get(select.namespace ?? "");
  if ((space ?? select.namespace) === undefined) return true;
  const own = space === undefined ? 0 : rowsUsedBy(state, space);
  return !hasRunRoomIn(state, space, own + 1);
}

// Keeps a pause and a resume of the same jobs in the order in which they were accepted (H22k).

const OPPOSITES: Readonly<Record<string, string>> = { pause: "resume", resume: "pause" };

/** `namespacesOf` returns where the operation's author may change jobs, or undefined for everywhere. */
function followsOpposite(
  later: OperationRow,
  all: Iterable<OperationRow>,
  namespacesOf: (operation: OperationRow) => ReadonlySet<string> | undefined,
): boolean {
  if (OPPOSITES[later.action] === undefined || later.isDry === true) return false;
  const reachOf = (operation: OperationRow): ReadonlySet<string> | undefined =>
    operation.select.namespace === undefined ? namespacesOf(operation) : new Set([operation.select.namespace]);
  return [...all].some((earlier) => {
    const isOpposite = earlier.action === OPPOSITES[later.action] && earlier.isDry !== true;
    if (!isOpposite || earlier.endedAtMs !== 0 || earlier.number > later.number || areDisjoint(earlier.select, later.select)) return false;
    const [one, other] = [reachOf(earlier), reachOf(later)];
    return one === undefined || other === undefined || [...one].some((namespace) => other.has(namespace));
  });
}

/** Whether the filters themselves show that no job matches both. */
function areDisjoint(one: Selection, other: Selection): boolean {
  const differ = (own: string | undefined, others: string | undefined): boolean => (own ?? others) !== (others ?? own);
  const [{ prefix = "", labels = {} }, { prefix: otherPrefix = "" }] = [one, other];
  if (!prefix.startsWith(otherPrefix) && !otherPrefix.startsWith(prefix)) return true;
  return differ(one.jobType, other.jobType) || Object.entries(labels).some(([name, value]) => differ(value, other.labels?.[name]));
}
