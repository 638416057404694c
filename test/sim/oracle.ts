// Owns: what must have become of every due time (I1): an account of each job's due times by its schedule versions, kept apart from the
// code under test. It computes due times by plain arithmetic and demands of each record that it is just the next one, and of each
// change that no due time before it is left without a record. What was due while nobody was there fires as its misfire policy has it (H9).

import { isFull, sharedObstacle } from "../../src/jobs/apply/admission.ts";
import { specOf } from "../../src/jobs/definition.ts";
import type { Definition } from "../../src/jobs/definition.ts";
import { findDefinition } from "../../src/jobs/tables/definitionrows.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import { findJob } from "../../src/jobs/tables/job-ids.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import { DEFAULT_QUEUE, isTimed } from "../../src/definition/spec.ts";
import type { ClassSpec, ScheduleSpec } from "../../src/definition/spec.ts";
import type { State } from "../../src/jobs/state.ts";
import { limits } from "../../src/limits.ts";
import type { Causes } from "./causes.ts";
import { afterEndOf } from "../../src/definition/afterend.ts";
import { NODE_GONE } from "../../src/jobs/every-node/rules.ts";
import { isParentView } from "../../src/jobs/views/copies.ts";
import { supports } from "../../src/base/state-versions.ts";
import { wholeDefinition } from "../../src/jobs/views/bodies.ts";
import { hasNoNode } from "../../src/jobs/schedules/breaks.ts";

export class Violation extends Error {}

const OWN_ACCOUNTS = ["converted", "upserted", "hooked", "flow", "series"];

export function demand(condition: boolean, rule: string, text: string): void {
  if (!condition) throw new Violation(`${rule}: ${text}`);
}

export type OwedSince = { earliestMs?: number; latestMs?: number };

type Account = {
  readonly id: string;
  schedule: ScheduleSpec;
  misfire: ClassSpec["misfire"];
  queue: string;
  nextMs: number;
  lastMs: number;
  /** Its first record may be for any due time after this, up to `nextMs`. */
  readonly earliestMs: number;
  paused: boolean;
  /** Since when it is so, and has this schedule. */
  sinceMs: number;
  gone: boolean;
  records: number;
  /** Executions that its schedule has made since it may make only so many (H21). */
  made: number;
  most: number;
  /** Others make it due: followers.ts looks after it. */
  readonly isFree: boolean;
};

type Defined = Pick<Account, "id" | "schedule" | "misfire" | "queue" | "paused"> & { readonly isUntimed: boolean; readonly uid: number };

/** First due time strictly after `afterMs`; 0 for none. Simulated cron expressions are "every n seconds" only. */
export function dueAfter(schedule: ScheduleSpec, afterMs: number): number {
  if (schedule.kind === "at") return schedule.atMs > afterMs ? schedule.atMs : 0;
  if (schedule.kind === "every") {
    const { everyMs, anchorMs } = schedule;
    return anchorMs > afterMs ? anchorMs : anchorMs + (Math.floor((afterMs - anchorMs) / everyMs) + 1) * everyMs;
  }
  if (schedule.kind === "any") return dueAfter(schedule.of[0] as ScheduleSpec, afterMs);
  if (schedule.kind !== "cron") throw new Error(`simulated jobs have no schedule of the kind ${schedule.kind}`);
  const seconds = Number(/^\*\/(\d+) /.exec(schedule.expression)?.[1]);
  const stepMs = seconds * 1000;
  return (Math.floor(afterMs / stepMs) + 1) * stepMs;
}

/** How many executions a schedule makes. */
function runsMaxOf(schedule: ScheduleSpec): number {
  return schedule.kind === "any" ? (schedule.runsMax ?? Number.POSITIVE_INFINITY) : Number.POSITIVE_INFINITY;
}

/** A leader can plan a change for this long without having applied an earlier resume. */
const FLIGHT_MS = 5_000;
const unrunCodes = { "execution.missed": "missed", "execution.skipped": "skipped" } as const;

export class Oracle {
  private readonly accounts = new Map<string, Account>();
  private readonly state: State;
  private readonly causes: Causes;
  /** The clock was set back: what was due when is told by no clock any more. */
  private wasSetBack = false;
  /** Since when a new job may, and must, account for its due times, if that is before it was submitted. */
  owedSince: (jobId: string) => OwedSince | undefined = () => undefined;
  occurrences = 0;
  /** Of those, such as came due while nobody was there, whether they fired later or not. */
  missed = 0;
  /** Clock of the newest entry, and of the first one since which no due time waited for one for more than a few seconds. */
  private nowMs = Number.NEGATIVE_INFINITY;
  private servedSinceMs = Number.NEGATIVE_INFINITY;
  /** The shorter waits since then: they are breaks for jobs with a short `within`. */
  private gaps: { readonly waitedMs: number; readonly endMs: number }[] = [];

  /** Before and after the newest entry. */
  private away: readonly [readonly string[], readonly string[]] = [[], []];

  /** Whether one-off jobs may have lacked room for their runs, before and after the newest entry (H4f). */
  private wasFull: readonly [boolean, boolean] = [false, false];

  constructor(state: State, causes: Causes) {
    this.state = state;
    this.causes = causes;
  }

  /** An entry was applied, and the replicated clock shows this now; its events follow. */
  entry(clockMs: number): void {
    if (clockMs < this.nowMs) this.wasSetBack = true;
    const waitedMs = this.waitedMs(clockMs);
    if (clockMs < this.nowMs) [this.servedSinceMs, this.gaps] = [Number.NEGATIVE_INFINITY, []];
    else if (waitedMs > limits.servedGapMs) [this.servedSinceMs, this.gaps] = [clockMs, []];
    else if (waitedMs > limits.servedGapMinMs) this.gaps.push({ waitedMs, endMs: clockMs });
    this.nowMs = clockMs;
    this.wasFull = [this.wasFull[1], supports(this.state, "lifeCycleRules") && this.state.live.pool.count >= this.state.capacity.liveMax];
    const away = this.state.nodes.rows.filter(({ session, halt }) => session === 0 || halt !== undefined).map(({ id }) => id);
    this.away = [this.away[1], away];
  }

  /** A copy whose node was down or drained during this entry: a change leaves it due, or records all of that as missed (H26j). */
  private isAway(key: string): boolean {
    return this.away.flat().includes(this.of(key).id.split("@")[1] ?? "");
  }

  /** During a pause, a change leaves a job due. If it can't, the policy "skip" misses all that has passed (H9). */
  private wasQueuePaused(key: string, withinMs: number): boolean {
    const { settings, groups, version } = this.state;
    const { queue } = this.of(key);
    const isPaused = settings.halt !== undefined || groups.queues.get(queue)?.halt !== undefined;
    return version > 3 && (isPaused || this.nowMs - Math.max(settings.resumedAtMs, settings.resumedAtMsOf(queue)) <= withinMs);
  }

  private servedSinceFor({ misfire }: Account): number {
    return this.gaps.findLast(({ waitedMs }) => waitedMs > misfire.withinMs)?.endMs ?? this.servedSinceMs;
  }

  /** How long due times had nobody who looked after them before this entry: time in which there were none does not count. */
  private waitedMs(clockMs: number): number {
    if (clockMs - this.nowMs <= limits.servedGapMinMs) return 0;
    const dueMs = [...this.accounts.values()].flatMap(({ nextMs, gone }) => (gone || nextMs === 0 ? [] : [nextMs]));
    return clockMs - Math.max(this.nowMs, Math.min(...dueMs));
  }

  /** One event of a just applied entry, in order. `record` is the history record that belongs to a missed or skipped event. */
  event(event: StoredEvent, record: () => HistoryRow, isTrigger: (sequence: number) => boolean): void {
    const key = `${event.job}:${event.generation}`;
    if (event.type !== "job.submitted" && event.job !== 0 && this.isFree(key, event)) {
      if ((event.type === "execution.missed" && event.sequence === 0) || event.type === "execution.skipped") record();
      return;
    }
    switch (event.type) {
      case "job.submitted":
        return this.submitted(key, event);
      case "job.updated":
      case "job.paused":
      case "job.resumed":
        return this.changed(key, event);
      case "job.cancelled":
        this.settled(key, event.atMs);
        this.lost(key, event.atMs);
        this.of(key).gone = true;
        this.causes.expect(key, { atMs: event.atMs + 1, code: "deleted" });
        return;
      case "execution.queued":
        if (!isTrigger(event.sequence)) this.fired(key, event.scheduledAtMs, event.sequence);
        return;
      case "execution.missed":
      case "execution.skipped":
        return event.sequence === 0 ? this.unrun(key, event, record()) : undefined;
    }
  }

  /** Also one that had ended and came back to be run again: nobody has submitted it. */
  private isFree(key: string, event: StoredEvent): boolean {
    if (!this.accounts.has(key)) this.submitted(key, event, true);
    return this.of(key).isFree;
  }

  private of(key: string): Account {
    const account = this.accounts.get(key);
    demand(account !== undefined, "I1", `an event names job ${key}, which was never submitted`);
    return account as Account;
  }

  private submitted(key: string, event: StoredEvent, isBack = false): void {
    const { id, schedule, misfire, queue, paused, isUntimed, uid } = this.definition(event.job, event.generation);
    const isFree = isBack || isUntimed;
    // A copy that had to wait for room also answers for the times that passed meanwhile (H26h).
    const { earliestMs = Number.POSITIVE_INFINITY, latestMs: fromMs = event.atMs } = this.owedSince(id) ?? {};
    const nextMs = paused || isFree ? 0 : schedule.kind === "at" ? schedule.atMs : dueAfter(schedule, fromMs);
    const counts = { made: 0, most: runsMaxOf(schedule) };
    const since = { lastMs: 0, earliestMs, sinceMs: event.atMs };
    this.accounts.set(key, { id, schedule, misfire, queue, nextMs, ...since, paused, gone: false, records: 0, ...counts, isFree });
    if (!isFree) this.causes.made(key, id, uid, event.atMs);
  }

  private definition(job: number, generation?: number): Defined {
    const { jobs, departed } = this.state;
    // One that can never run has left with the entry that made it.
    const isHere = generation === undefined || (jobs.pool.has(job) && jobs.generation[job] === generation);
    const id = isHere ? "" : (departed.get(job, generation) ?? "");
    const ended = isHere ? undefined : findEnded(this.state, id);
    // A later set in the same entry may have brought it back under another number.
    const row = isHere || ended ? job : findJob(this.state, id) || job;
    const definition = ended ? wholeDefinition(this.state, ended) : findDefinition(this.state, row, jobs.revision[row] as number);
    demand(definition !== undefined, "H12", `job ${job} has no definition`);
    const spec = specOf(definition as Definition);
    const schedule = spec.schedule as ScheduleSpec;
    const { jobId: ownId, uid } = definition as Definition;
    // Jobs that are converted, set or restarted get runs at other times, and have accounts of their own (conversions.ts, upserts.ts,
    // workflows.ts, series.ts).
    const hasNoOwnRuns = isParentView({ jobId: ownId, spec }) || OWN_ACCOUNTS.includes(spec.namespace);
    const isUntimed = !isTimed(spec.schedule) || afterEndOf(spec.schedule) !== undefined || hasNoOwnRuns;
    // Operations on many jobs write no definitions.
    const paused = isHere ? jobs.has(job, jobFlags.paused) : spec.paused;
    return { id: ownId, uid, schedule, misfire: spec.class.misfire, queue: spec.class.queue ?? DEFAULT_QUEUE, paused, isUntimed };
  }

  /** No due time that has passed may be left when a job is changed (H1f). */
  private settled(key: string, atMs: number): void {
    const { nextMs, id, schedule } = this.of(key);
    if (schedule.kind === "at" && this.wasFull.includes(true)) return;
    demand(nextMs === 0 || nextMs > atMs, "H1f", `job ${id} was changed at ${atMs} while its due time ${nextMs} had no record`);
  }

  private mayStayDue(key: string, { type, job }: StoredEvent): boolean {
    if (type !== "job.updated" && !supports(this.state, "lifeCycleRules")) return false;
    if (type === "job.resumed") return true;
    if (type === "job.paused") return this.of(key).schedule.kind === "at";
    return this.isAway(key) || this.wasQueuePaused(key, 0) || this.hadNoNode(job);
  }

  /** Before or after the newest entry. */
  private hadNoNode(job: number): boolean {
    const { state } = this;
    if (!supports(state, "changesWithoutNode") || !state.jobs.pool.has(job)) return false;
    const wasAllAway = this.away[0].length === state.nodes.rows.length;
    return wasAllAway || hasNoNode(state, state.classOf(job).spec);
  }

  private changed(key: string, event: StoredEvent): void {
    if (!this.mayStayDue(key, event)) this.settled(key, event.atMs);
    this.lost(key, event.atMs);
    const account = this.of(key);
    // A one-shot that has fired may leave with this change, and its number may be another job's at the end of the entry.
    const left = !this.state.jobs.pool.has(event.job) || this.state.jobs.generation[event.job] !== event.generation;
    if (left) {
      account.nextMs = 0;
      return;
    }
    const { schedule, misfire, queue, paused } = this.definition(event.job);
    const moved = JSON.stringify(schedule) !== JSON.stringify(account.schedule);
    if (moved) this.settled(key, event.atMs);
    const resumed = account.paused && !paused;
    account.schedule = schedule;
    account.misfire = misfire;
    account.queue = queue;
    account.paused = paused;
    account.most = runsMaxOf(schedule);
    if (account.most === Number.POSITIVE_INFINITY) account.made = 0;
    if (paused || account.made >= account.most) account.nextMs = 0;
    else if (moved || resumed)
      account.nextMs =
        schedule.kind === "at" ? dueAfter(schedule, account.lastMs) : dueAfter(schedule, Math.max(event.atMs, account.lastMs));
  }

  /**
   * A due time became an execution. Whoever leads may know of a later break than the log shows, never of an earlier one: what was due long
   * before the last break in the log counts as missed for all.
   */
  private fired(key: string, atMs: number, sequence: number): void {
    const { id, misfire, schedule } = this.of(key);
    const servedSinceMs = this.servedSinceFor(this.of(key));
    const isMissed = (dueAtMs: number): boolean => dueAtMs !== 0 && servedSinceMs - dueAtMs > misfire.withinMs;
    if (isMissed(atMs)) {
      this.missed++;
      demand(misfire.policy !== "skip", "H9", `job ${id} skips what it missed, but fired for ${atMs}`);
      const nextMs = dueAfter(schedule, atMs);
      const isLast = this.state.version === 1 ? !isMissed(nextMs) : nextMs === 0 || nextMs > servedSinceMs;
      demand(misfire.policy !== "fire_once" || isLast, "H9", `job ${id} fires once for what it missed, but ${atMs} was not the last`);
    }
    this.occurred(key, atMs);
    const account = this.of(key);
    if (account.most !== Number.POSITIVE_INFINITY) account.made++;
    if (account.made >= account.most) account.nextMs = 0;
    this.causes.expect(key, { atMs, sequence });
  }

  /** What was due while the job was paused, up to a change of it, became nothing. */
  private lost(key: string, untilMs: number): void {
    const account = this.of(key);
    const { schedule, paused, sinceMs, lastMs, made, most } = account;
    const dueMs = paused && made < most ? dueAfter(schedule, Math.max(sinceMs, lastMs)) : 0;
    if (dueMs !== 0 && dueMs < untilMs) this.causes.expect(key, { atMs: dueMs, code: "paused" });
    account.sinceMs = untilMs;
  }

  /** Only what is older than its window may be missed; with it goes what came later, up to the one that runs in place of all of them. */
  private isOld(key: string, { scheduledAtMs, rangeToMs, rangeCount }: HistoryRow): void {
    const { id, misfire } = this.of(key);
    const ageMs = this.nowMs - (this.state.version === 1 || misfire.policy === "skip" ? rangeToMs : scheduledAtMs);
    const mayMiss = ageMs > misfire.withinMs || this.isAway(key) || (misfire.policy === "skip" && this.wasQueuePaused(key, FLIGHT_MS));
    demand(mayMiss, "H9", `job ${id} missed a due time of ${ageMs} ms ago, within its ${misfire.withinMs} ms`);
    this.missed += rangeCount;
  }

  private occurred(key: string, atMs: number): void {
    const account = this.of(key);
    demand(!account.gone, "I1", `job ${account.id} fired ${atMs} after it was deleted`);
    const mayBeFirst = account.records === 0 && atMs > account.earliestMs && atMs < account.nextMs;
    if (mayBeFirst) account.nextMs = dueAfter(account.schedule, atMs - 1);
    demand(account.nextMs === atMs, "I1", `job ${account.id} has a record for ${atMs}, due was ${account.nextMs}`);
    account.lastMs = atMs;
    account.records++;
    this.occurrences++;
    account.nextMs = dueAfter(account.schedule, atMs);
  }

  private unrun(key: string, { type }: StoredEvent, record: HistoryRow): void {
    if (type === "execution.missed" && record.note !== NODE_GONE && record.note !== "paused") this.isOld(key, record);
    const isOverlap = type === "execution.skipped" && record.note === "overlap" && this.state.version > 1;
    const servedSinceMs = this.servedSinceFor(this.of(key));
    demand(!isOverlap || record.scheduledAtMs > servedSinceMs, "H9", `job ${this.of(key).id} skipped what it was to catch up`);
    for (let atMs = record.scheduledAtMs, count = 1; ; count++) {
      this.occurred(key, atMs);
      this.causes.expect(key, { atMs, code: unrunCodes[type as keyof typeof unrunCodes] }, record);
      if (count === record.rangeCount) {
        demand(atMs === record.rangeToMs, "H9", `range of ${count} ends at ${atMs}, its record says ${record.rangeToMs}`);
        return;
      }
      atMs = this.of(key).nextMs;
    }
  }

  /** At the end: every due time up to `untilMs` has its record. */
  finished(untilMs: number, records: readonly HistoryRow[]): void {
    for (const [key, { id, nextMs, gone }] of this.accounts) {
      const isSettled = gone || nextMs === 0 || nextMs > untilMs;
      demand(isSettled || this.mayWait(Number(key.split(":")[0])), "I1", `job ${id}: due time ${nextMs} has no record at ${untilMs}`);
    }
    if (this.wasSetBack) return;
    for (const [key, { gone, isFree }] of this.accounts) if (!gone && !isFree) this.lost(key, untilMs);
    this.causes.finished(records);
  }

  /** Whether at this moment as many run of the job, or with its key, as may. */
  private mayWait(job: number): boolean {
    const { state } = this;
    const shared = state.classOf(job);
    const obstacle = sharedObstacle(state, shared, state.keyOf(job), state.clockMs);
    return state.version > 1 && (isFull(state, job, shared.spec) || obstacle === "key" || obstacle === "key_rate");
  }
}
