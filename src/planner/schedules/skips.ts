// Writes the plan items for skipped runs. A skipped due time gets its own record, needs no slot, and is never a catch-up run (H27).

import { isSeriesJob } from "../../jobs/schedules/events.ts";
import { planType, PlanWriter } from "../../jobs/items.ts";
import { awaitsRefresh } from "../../jobs/schedules/refresh.ts";
import type { State } from "../../jobs/state.ts";
import { isUnsure } from "../../jobs/unsure.ts";
import { limits } from "../../limits.ts";
import type { ScheduleBook } from "../schedulebook.ts";
import { formatInstant } from "../../base/time.ts";
import { afterEndOf, dueAfterEnd } from "../../definition/afterend.ts";
import { isSeries, isTimed, type ScheduleSpec } from "../../definition/spec.ts";
import { CopyTimes, isPending } from "../../jobs/every-node/skips.ts";
import type { Command, JobRef, KeyUse } from "../../jobs/command.ts";
import { settingsOf } from "../../jobs/definition.ts";
import type { SkipChange, SkipOrder, Skipping, SkipView, SkipWindow } from "../../jobs/schedules/one-run.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { isUsedUp } from "../../jobs/schedules/run-counts.ts";
import { NEXT_RUN, type SkipRow } from "../../jobs/schedules/skips.ts";
import { supports } from "../../base/state-versions.ts";
import type { DueRange } from "../../schedule/ranges.ts";
import { scheduleOfJob } from "../../schedule/schedule.ts";
import { withDays } from "./calendars.ts";
import { seriesOf } from "./series.ts";

/** Why due times get a record instead of runs. PlanWriter has an item for each. */
export type UnrunKind = "range" | "unsure" | "passed" | "paused" | "expired" | "backlog";
type Counted = Pick<DueRange, "count" | "isEstimate" | "lastMs">;
type Piece = Counted & { readonly fromMs: number; readonly nextMs: number };

/** A PlanWriter that splits each range of due times wherever the job has a skipped run, and names the events of a series. */
export class SkipAwareWriter extends PlanWriter {
  private readonly state: State;
  private readonly book: ScheduleBook;

  constructor(state: State, book: ScheduleBook) {
    super();
    this.state = state;
    this.book = book;
  }

  /** Several events can be due at once, as when `before` has passed for them. Only the first runs, and the others are missed (H61). */
  protected override fire(
    type: number,
    job: number,
    generation: number,
    revision: number,
    dueMs: number,
    nextMs: number,
    to: number,
  ): void {
    const series = isSeriesJob(this.state, job) ? this.book.series(job) : undefined;
    if (series === undefined) return super.fire(type, job, generation, revision, dueMs, nextMs, to);
    const eventMs = series.eventOf(dueMs);
    const others = series.between(eventMs, nextMs, this.book.stepsMax);
    this.events(eventMs, eventMs);
    super.fire(type, job, generation, revision, dueMs, others === undefined ? nextMs : dueMs + 1, to);
    if (others === undefined) return;
    if (others.isEstimate) this.estimate();
    this.events(others.fromMs, others.lastMs);
    this.span(planType.crowded, job, generation, revision, dueMs + 1, dueMs + 1, others.count, nextMs);
  }

  /** Records the job's due times from `firstMs` to the end of `range`, and moves the job to the one after them. */
  unrun(kind: UnrunKind, job: number, firstMs: number, range: Counted): void {
    const { state, book } = this;
    const series = isSeriesJob(state, job) ? book.series(job) : undefined;
    const item = kind === "backlog" && !supports(state, "farBehind") ? "range" : kind;
    const pieces = this.pieces(job, { ...range, fromMs: firstMs, nextMs: book.next(job, range.lastMs) });
    for (const { fromMs, lastMs, nextMs, ...dueTimes } of pieces) {
      const eventMs = series?.eventOf(fromMs) ?? 0;
      const others = series?.between(eventMs, nextMs, book.stepsMax / (range.isEstimate ? pieces.length : 1));
      const { count, isEstimate } = series === undefined ? dueTimes : { ...others, count: 1 + (others?.count ?? 0) };
      if (isEstimate) this.estimate();
      if (series !== undefined) this.events(eventMs, others?.lastMs ?? eventMs);
      this[item](job, state.jobs.generation[job] as number, state.jobs.revision[job] as number, fromMs, lastMs, count, nextMs);
    }
  }

  protected override estimate(): void {
    if (supports(this.state, "farBehind")) super.estimate();
  }

  isSkipped(job: number, dueMs: number): boolean {
    return this.state.skips.has(job) && this.book.skipped(job).includes(dueMs);
  }

  skip(job: number, dueMs: number): void {
    const { generation, revision } = this.state.jobs;
    this.fire(planType.skip, job, generation[job] as number, revision[job] as number, dueMs, this.book.next(job, dueMs), 0);
  }

  /**
   * Records skips for due runs that are stuck behind others or in a paused queue. These items aren't tracked as in flight, because a
   * duplicate is ignored as stale and a lost one is written again.
   */
  skipWaiting(nowMs: number): void {
    const { state } = this;
    const max = this.count + limits.skipsPerPlanMax;
    for (const job of state.skips.rows.keys()) {
      const dueMs = state.jobs.dueAtMs[job] as number;
      const isDue = dueMs !== 0 && dueMs <= nowMs && !awaitsRefresh(state, job, dueMs) && !isUnsure(state, job);
      if (isDue && this.isSkipped(job, dueMs)) this.skip(job, dueMs);
      if (this.count >= max || this.book.slice.isOver) return;
    }
  }

  /** Splits a range at every skip. Even a skip that no longer matches a due time counts, since the state machine still honors it. */
  private pieces(job: number, whole: Piece): readonly Piece[] {
    const { book } = this;
    if (whole.fromMs === whole.lastMs || !this.state.skips.has(job)) return [whole];
    const instants = book.skipped(job);
    const pieces: Piece[] = [];
    for (let fromMs = whole.fromMs; fromMs !== 0 && fromMs <= whole.lastMs;) {
      const skipMs = Math.min(...instants.filter((each) => each >= fromMs));
      const toMs = Math.max(fromMs, Math.min(whole.lastMs, skipMs - 1));
      const range = book.sharedBy(whole.isEstimate ? instants.length + 1 : 1, () => book.between(job, fromMs, toMs));
      const nextMs = book.next(job, range.lastMs);
      pieces.push({ ...range, fromMs, nextMs });
      fromMs = nextMs;
    }
    return pieces;
  }
}

// Finds which run a user asked to skip, and which skips still apply. This needs the job's schedule, which the state machine never
// evaluates.

class Upcoming {
  readonly isAfterEnd: boolean;
  /** 0 if the job has no due time. */
  readonly dueMs: number;
  protected readonly state: State;
  protected readonly job: number;
  protected readonly schedule: ScheduleSpec;

  constructor(state: State, job: number, schedule: ScheduleSpec) {
    this.state = state;
    this.job = job;
    this.schedule = withDays(state, schedule);
    this.isAfterEnd = afterEndOf(schedule) !== undefined;
    this.dueMs = state.jobs.dueAtMs[job] as number;
  }

  after(afterMs: number): number | undefined {
    const { state, job, dueMs } = this;
    if (isUsedUp(state, job)) return undefined;
    if (this.isAfterEnd) return dueMs > afterMs ? dueMs : undefined;
    return scheduleOfJob(this.schedule, state.jobs.idHash[job] as number).nextAfter(Math.max(afterMs, state.jobs.lastAtMs[job] as number));
  }

  /** The first future due time at or after the start of `window`. */
  first(window: SkipWindow | undefined, nowMs: number): number | undefined {
    return this.after(Math.max(nowMs, (window?.fromMs ?? 0) - 1));
  }

  isIn(window: SkipWindow, atMs: number, nowMs: number): boolean {
    return inWindow(window, this.timeOf(atMs, nowMs));
  }

  /** The first due time that isn't skipped. */
  nextRun(_nowMs: number): number | undefined {
    const rule = afterEndOf(this.schedule);
    const skipped = new Set(this.state.skips.of(this.job).map(({ atMs }) => (atMs === NEXT_RUN ? this.dueMs : atMs)));
    let atMs = this.dueMs === 0 ? undefined : this.dueMs;
    while (atMs !== undefined && skipped.has(atMs)) atMs = rule === undefined ? this.after(atMs) : dueAfterEnd(rule, atMs);
    return atMs;
  }

  /** The skips that still match an upcoming due time. Excludes times that passed during a pause. */
  skips(nowMs: number): SkipRow[] {
    const fromMs = this.dueMs === 0 ? nowMs + 1 : Math.min(this.dueMs, nowMs + 1);
    return this.state.skips.of(this.job).filter(({ atMs }) => atMs === NEXT_RUN || (atMs >= fromMs && this.after(atMs - 1) === atMs));
  }

  /** The time to show for a skip. */
  timeOf(atMs: number, _nowMs: number): number | undefined {
    return atMs !== NEXT_RUN ? atMs : this.dueMs === 0 ? undefined : this.dueMs;
  }
}

/**
 * The upcoming runs of an every-node job. The same run can be due at a different time on each node. It counts as upcoming until all of
 * those times have passed, and is shown with the earliest time that is still ahead.
 */
class UpcomingOfParent extends Upcoming {
  private readonly times = new CopyTimes(this.state, this.job);
  private readonly copies = this.state.everyNode.copiesOf(this.job);
  private readonly shifts = this.copies.length === 0 ? [-this.times.ownDelayMs] : this.copies.map((copy) => this.times.shiftOf(copy));

  /** Finds the run that `window` refers to. The window may contain the run's time either with or without jitter. */
  override first(window: SkipWindow | undefined, nowMs: number): number | undefined {
    if (this.isAfterEnd) return this.timeOf(NEXT_RUN, nowMs);
    const passedMs = nowMs - Math.max(...this.shifts);
    if (window === undefined) return this.after(passedMs);
    const { ownDelayMs, jitterMs } = this.times;
    const exactMs = this.after(Math.max(passedMs, window.fromMs - 1 + ownDelayMs));
    if (exactMs !== undefined && exactMs - ownDelayMs < window.toMs) return exactMs;
    return this.after(Math.max(passedMs, window.fromMs - 1 + ownDelayMs - jitterMs));
  }

  override isIn(window: SkipWindow, atMs: number, nowMs: number): boolean {
    if (atMs === NEXT_RUN || this.isAfterEnd) return super.isIn(window, NEXT_RUN, nowMs);
    return atMs === this.first(window, nowMs) && atMs - this.times.ownDelayMs < window.toMs;
  }

  override nextRun(nowMs: number): number | undefined {
    return soonest(
      this.copies.map((copy) => new Upcoming(this.state, copy, this.schedule).nextRun(nowMs) ?? 0),
      nowMs,
    );
  }

  override skips(nowMs: number): SkipRow[] {
    const { state, job } = this;
    const passedMs = nowMs - Math.max(...this.shifts);
    const isDue = (atMs: number): boolean => atMs > passedMs && this.after(atMs - 1) === atMs;
    return state.skips.of(job).filter((skip) => (skip.atMs === NEXT_RUN ? isPending(state, job, skip) : isDue(skip.atMs)));
  }

  override timeOf(atMs: number, nowMs: number): number | undefined {
    if (atMs !== NEXT_RUN)
      return soonest(
        this.shifts.map((shiftMs) => atMs + shiftMs),
        nowMs,
      );
    return soonest(
      this.copies.map((copy) => this.state.jobs.dueAtMs[copy] as number),
      nowMs,
    );
  }
}

/** The skips of a series name its events, so they outlast a change of `before`. */
class UpcomingEvents extends Upcoming {
  private readonly series = seriesOf(this.state, this.job);

  override after(afterMs: number): number | undefined {
    return isUsedUp(this.state, this.job) ? undefined : this.series.events.nextAfter(afterMs);
  }

  override nextRun(): number | undefined {
    const { series } = this;
    const skipped = new Set(this.state.skips.of(this.job).map(({ atMs }) => atMs));
    let { dueMs } = this;
    while (dueMs !== 0 && skipped.has(series.eventOf(dueMs))) dueMs = series.following(dueMs);
    return dueMs === 0 ? undefined : dueMs;
  }
}

function soonest(times: readonly number[], nowMs: number): number | undefined {
  const ahead = times.filter((atMs) => atMs > nowMs);
  return ahead.length === 0 ? undefined : Math.min(...ahead);
}

function upcomingOf(state: State, job: number, schedule: ScheduleSpec): Upcoming {
  if (state.everyNode.isParent(job)) return new UpcomingOfParent(state, job, schedule);
  return isSeries(schedule) ? new UpcomingEvents(state, job, schedule) : new Upcoming(state, job, schedule);
}

export function skipCommand(
  state: State,
  change: SkipChange & { readonly principal: string },
  ref: JobRef,
  key: KeyUse | undefined,
  nowMs: number,
): Command {
  const order = ref.job === 0 ? { refusal: "no such job" } : resolveSkip(state, ref.job, change, nowMs);
  return { kind: "skip", key, ref, text: JSON.stringify(order) };
}

function resolveSkip(state: State, job: number, change: SkipChange & { readonly principal: string }, nowMs: number): SkipOrder {
  const { jobId, window, reason = "", principal: by } = change;
  const { schedule } = settingsOf(definitionOf(state, job));
  if (schedule.kind === "boot") return { refusal: `${jobId} runs at boot, so it has no upcoming run to skip; pause it instead` };
  if (!isTimed(schedule)) {
    const instead = schedule.kind === "after" ? "skip the first job of its chain, or pause it" : "mute or pause it";
    return { refusal: `${jobId} has no schedule of its own; ${instead}` };
  }
  const upcoming = upcomingOf(state, job, schedule);
  if (window !== undefined && window.toMs <= nowMs) return { field: "at", refusal: "that time has passed" };
  if (change.isUndo === true) return undoOrder(upcoming, change, nowMs);
  const hasNext = state.everyNode.isParent(job) ? state.everyNode.countOf(job) > 0 : !isUsedUp(state, job);
  if (window === undefined && upcoming.isAfterEnd && hasNext) return { add: NEXT_RUN, by, reason };
  const atMs = upcoming.first(window, nowMs);
  if (atMs !== undefined && (window === undefined || upcoming.isIn(window, atMs, nowMs))) {
    return { add: upcoming.isAfterEnd ? NEXT_RUN : atMs, by, reason };
  }
  if (window === undefined) return { refusal: `${jobId} has no upcoming run to skip` };
  if (upcoming.isAfterEnd) return { field: "at", refusal: `only the next run of ${jobId} can be skipped; leave the time out` };
  const shownMs = atMs === undefined ? undefined : upcoming.timeOf(atMs, nowMs);
  if (isSeries(schedule) && shownMs !== undefined)
    return { field: "at", refusal: `${jobId} has no event then; its first event after that is at ${formatInstant(shownMs)}` };
  const hint = shownMs === undefined ? ", or at any later time" : `; its first run after that is at ${formatInstant(shownMs)}`;
  return { field: "at", refusal: `${jobId} isn't due then${hint}` };
}

function undoOrder(upcoming: Upcoming, { jobId, window }: SkipChange, nowMs: number): SkipOrder {
  const ahead = upcoming.skips(nowMs).filter(({ atMs }) => atMs === NEXT_RUN || (upcoming.timeOf(atMs, nowMs) ?? 0) > nowMs);
  const skip = ahead.find(({ atMs }) => window === undefined || upcoming.isIn(window, atMs, nowMs));
  if (skip !== undefined) return { remove: skip.atMs };
  return { refusal: `${jobId} has no skip to undo${window === undefined ? "" : " at that time"}` };
}

function inWindow({ fromMs, toMs }: SkipWindow, atMs: number | undefined): boolean {
  return atMs !== undefined && atMs >= fromMs && atMs < toMs;
}

export function skippingOf(state: State, job: number): Skipping | undefined {
  if (!state.skips.has(job)) return undefined;
  const { clockMs } = state;
  const { schedule } = settingsOf(definitionOf(state, job));
  const upcoming = isTimed(schedule) ? upcomingOf(state, job, schedule) : undefined;
  const rows = upcoming?.skips(clockMs) ?? [];
  if (upcoming === undefined || rows.length === 0) return undefined;
  const skips = rows.map((row): SkipView => ({ ...row, atMs: upcoming.timeOf(row.atMs, clockMs) }));
  return { skips, nextRunAtMs: upcoming.nextRun(clockMs) };
}
