// Settles the due times that have passed when a job is about to be changed (H1f). Each is either queued with the old definition, or
// recorded as not having run. One pass settles them all, however far behind the job is.

import { ByteWriter } from "../../base/bytes.ts";
import { assert } from "../../base/errors.ts";
import { dropsOldRuns } from "../../definition/misfire.ts";
import { ownMax, type ClassSpec } from "../../definition/spec.ts";
import { awaitsReplaced, runsOfParent } from "../../jobs/apply/admission.ts";
import { servedOnNodeSince } from "../../jobs/every-node/rules.ts";
import { isInPausedQueue, isNodeAway, waitsThrough, type SpecAfter } from "../../jobs/schedules/breaks.ts";
import { isSeriesJob } from "../../jobs/schedules/events.ts";
import { awaitsRefresh } from "../../jobs/schedules/refresh.ts";
import type { State } from "../../jobs/state.ts";
import { isUnsure } from "../../jobs/unsure.ts";
import { limits } from "../../limits.ts";
import type { DueRange } from "../../schedule/ranges.ts";
import type { ScheduleBook } from "../schedulebook.ts";
import { beforeNewest, fireNewest, isMisfire, misfireItems, servedSince, unsureItem, type Served } from "./misfire.ts";
import { SkipAwareWriter } from "./skips.ts";

/** Queuing a run takes several searches, where counting it takes one. */
const SEARCHES_PER_RUN = 3;

/** The plan items that go ahead of the change, if the job needs any. `after` is what the job is changed to. */
export function settleItems(
  state: State,
  book: ScheduleBook,
  job: number,
  nowMs: number,
  served: Served,
  after?: SpecAfter,
): Uint8Array | undefined {
  const settle = (each: number, runsMax: number): Uint8Array | undefined =>
    isOverdue(state, each, nowMs, after) ? new Settlement(state, book, each, nowMs, served, runsMax).items(after) : undefined;
  if (!state.everyNode.isParent(job))
    return settle(job, isSeriesJob(state, job) ? limits.queuedEventsPerChangeMax : limits.queuedPerChangeMax);
  // A change of a job that runs on every node is a change of all its copies.
  const copies = state.everyNode.copiesOf(job);
  const out = new ByteWriter();
  for (const copy of copies) {
    const runsMax = Math.ceil(limits.queuedPerChangeMax / copies.length);
    const items = out.length < limits.copiesSettledMaxBytes ? book.sharedBy(copies.length, () => settle(copy, runsMax)) : undefined;
    if (items !== undefined) out.raw(items);
  }
  return out.length === 0 ? undefined : out.take();
}

function isOverdue(state: State, job: number, nowMs: number, after: SpecAfter | undefined): boolean {
  const dueMs = state.jobs.dueAtMs[job] as number;
  if (dueMs === 0 || dueMs > nowMs || !state.jobs.enabled(job)) return false;
  return !awaitsRefresh(state, job, dueMs) && !waitsThrough(state, job, after);
}

class Settlement {
  private readonly state: State;
  private readonly book: ScheduleBook;
  private readonly writer: SkipAwareWriter;
  private readonly job: number;
  private readonly spec: ClassSpec;
  private readonly nowMs: number;
  /** The due times up to this one fell into a break. */
  private readonly judgedAtMs: number;
  private readonly runsMax: number;
  /** How many runs the items so far will create. */
  private queued = 0;
  private isBounded = false;

  constructor(state: State, book: ScheduleBook, job: number, nowMs: number, served: Served, runsMax: number) {
    this.state = state;
    this.book = book;
    this.writer = new SkipAwareWriter(state, book);
    this.job = job;
    this.spec = state.classOf(job).spec;
    this.nowMs = nowMs;
    this.runsMax = runsMax;
    const sinceMs = typeof served === "number" ? served : served(this.spec);
    this.judgedAtMs = Math.min(nowMs, servedSince(state, job, this.spec.everyNode ? servedOnNodeSince(state, job, sinceMs) : sinceMs));
  }

  items(after: SpecAfter | undefined): Uint8Array {
    const { state, book, writer, job, spec, nowMs, judgedAtMs } = this;
    const unsureUntilMs = isUnsure(state, job) ? state.unsureUntilMs : 0;
    // A run that is queued during a break would start whenever the break ends, however stale it is by then.
    const isMissed = isNodeAway(state, job) || (dropsOldRuns(spec.misfire) && isInPausedQueue(state, job));
    let isJudged = false;
    for (let dueMs = state.jobs.dueAtMs[job] as number; dueMs !== 0 && dueMs <= nowMs; dueMs = writer.nextDueMs) {
      if (dueMs <= unsureUntilMs) unsureItem(state, book, writer, job, dueMs);
      else if (writer.isSkipped(job, dueMs)) writer.skip(job, dueMs);
      else if (after === "paused" || isMissed) {
        writer.unrun(after === "paused" ? "paused" : "range", job, dueMs, book.missed(job, dueMs, nowMs));
      } else if (!isJudged && isMisfire(state, job, dueMs, judgedAtMs, spec)) {
        isJudged = true;
        const catchUp = spec.misfire.policy === "fire_all" ? this.queueOneOfMany : this.queue;
        misfireItems(book, writer, job, dueMs, judgedAtMs, spec, catchUp);
      } else if (dueMs <= judgedAtMs) this.queueOneOfMany(dueMs);
      else this.applyOverlap(dueMs);
      assert(writer.nextDueMs === 0 || writer.nextDueMs > dueMs, "settling moves a job's due time forward");
    }
    return writer.take();
  }

  private applyOverlap(dueMs: number): void {
    const { state, book, writer, job, spec, nowMs } = this;
    const isFull = (state.jobs.liveCount[job] as number) + runsOfParent(state, job, spec) + this.queued >= ownMax(spec);
    if (spec.overlap === "allow" || (spec.overlap === "skip" && !isFull)) this.queueOneOfMany(dueMs);
    else if (this.queued === 0 && awaitsReplaced(state, job)) this.queue(dueMs);
    else if (spec.overlap === "skip") writer.unrun("passed", job, dueMs, book.missed(job, dueMs, nowMs));
    else fireNewest(book, writer, "passed", job, dueMs, book.missed(job, dueMs, nowMs), this.queue);
  }

  /** The first call records all but the newest due times instead, if they are too many. */
  private readonly queueOneOfMany = (dueMs: number): void => {
    const { book, job } = this;
    const older = this.isBounded ? undefined : book.sharedBy(SEARCHES_PER_RUN, () => this.beforeQueued(dueMs));
    this.isBounded = true;
    if (older !== undefined) this.writer.unrun("backlog", job, dueMs, older);
    else this.queue(dueMs);
  };

  private beforeQueued(dueMs: number): DueRange | undefined {
    const { book, job, runsMax } = this;
    const range = book.between(job, dueMs, this.nowMs);
    return range.count > runsMax || range.isEstimate ? beforeNewest(book, job, dueMs, range, runsMax) : undefined;
  }

  private readonly queue = (dueMs: number): void => {
    const { state, book, job } = this;
    this.queued++;
    this.writer.owed(job, state.jobs.generation[job] as number, state.jobs.revision[job] as number, dueMs, book.next(job, dueMs));
  };
}
