// Checks dependencies, dead letters and alerts (I13) by recomputing them from the log's records:
// - Each run of a dependent job consumes one run of every upstream job. The upstream run must meet the dependency's condition, and the same
//   job never consumes it twice.
// - At the end, no job is left idle if its dependencies are met. For jobs with several upstream jobs, see chainjudge.ts.
// - A job is a dead letter if and only if its latest run has failed and the failure hasn't been handled.
// - Each failure appears in exactly one alert message. That message has been delivered, is being sent, or is due.

import { countEvents, KEPT, type News } from "../../src/jobs/about.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { specOf } from "../../src/jobs/definition.ts";
import type { JobSpec, UpstreamSpec } from "../../src/definition/spec.ts";
import { endings, type HistoryRow, origins } from "../../src/jobs/history.ts";
import type { State } from "../../src/jobs/state.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import type { StoredEvent } from "../../src/jobs/tables/eventlog.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import { extrasOf } from "../../src/jobs/views/abouts.ts";
import { demand } from "./oracle.ts";
import { supports } from "../../src/base/state-versions.ts";
import { GROUP_LABEL } from "../../src/base/derived-ids.ts";
import { wholeDefinition } from "../../src/jobs/views/bodies.ts";

export const ALERT = "watch";

type End = { readonly ordinal: number; readonly how: string };
/**
 * A dependent job. `usedUpTo` is a position in the history. It starts at the point where the job was created, and advances each time the
 * job consumes upstream runs.
 */
type Follower = { readonly upstreams: readonly UpstreamSpec[]; readonly named: Set<number>; usedUpTo: number; isJoin: boolean };

const failures = new Set(["failed", "unknown"]);
/** The outcomes that satisfy each dependency condition. */
export const matchingOutcomes: Readonly<Record<UpstreamSpec["on"], ReadonlySet<string>>> = {
  success: new Set(["completed"]),
  failure: failures,
  completion: new Set(["completed", "failed", "unknown", "cancelled"]),
};

const terminalEvents = new Set<string>(endings.map((name) => `execution.${name}`));

/**
 * Takes the events and history records of one log entry. Returns a function that finds the history record for an event that ended an
 * execution.
 */
export function recordsByEvent(
  events: readonly StoredEvent[],
  records: readonly HistoryRow[],
): (event: StoredEvent) => HistoryRow | undefined {
  const byEvent = new Map(events.filter(({ type }) => terminalEvents.has(type)).map((event, at) => [event, records[at]]));
  return (event) => byEvent.get(event);
}

export class Followers {
  private readonly state: State;
  private readonly names = new Map<string, string>();
  private readonly jobOf = new Map<number, string>();
  private readonly newest = new Map<string, End & { readonly sequence: number }>();
  private readonly ends = new Map<number, { readonly jobId: string; readonly how: string; readonly isOneOff: boolean }>();
  private readonly followers = new Map<string, Follower>();
  /** Deleted jobs, tracked both by id and by row, because ids can be reused. */
  private readonly deleted = new Set<string>();
  private readonly deletedRows = new Set<string>();
  private newestOrdinal = 0;
  private failed = 0;
  private delivered = 0;
  private streakReports = 0;
  /** The failed executions that have been reported in a successfully delivered alert message. */
  private readonly named = new Set<string>();
  /** Alert messages that are still being sent, by execution sequence number. */
  private readonly messages = new Map<number, News>();
  private isWatched = false;

  constructor(state: State) {
    this.state = state;
  }

  /** Called for each event of an applied entry, in order. Terminal execution events come with their `record`. */
  event(event: StoredEvent, record: HistoryRow | undefined): void {
    const jobKey = `${event.job}:${event.generation}`;
    // upserts.ts checks when a streak is reported. Each report must be delivered like a failure.
    if (this.isWatched) this.failed += this.state.streaks.reports - this.streakReports;
    this.streakReports = this.state.streaks.reports;
    // An upsert can recreate a deleted job in the same row. The event is then "job.updated", but the job counts as new.
    if (event.type === "job.submitted" || (event.type === "job.updated" && this.deletedRows.delete(jobKey))) this.made(jobKey, event);
    if (event.type === "job.cancelled") {
      this.deleted.add(this.nameOf(jobKey, event));
      this.deletedRows.add(jobKey);
    }
    if (event.type === "execution.queued") this.queued(this.nameOf(jobKey, event), event.sequence);
    if (record !== undefined) this.ended(this.nameOf(jobKey, event), this.deletedRows.has(jobKey), record);
  }

  private made(jobKey: string, event: StoredEvent): void {
    const jobId = this.nameOf(jobKey, event);
    // If the new job reuses a deleted job's id, forget the deleted job's latest run. Deleting a finished job causes no event.
    if (this.deleted.delete(jobId) || event.type === "job.submitted") this.newest.delete(jobId);
    const { schedule, labels = {} } = this.specOf(jobId) ?? {};
    if (jobId === ALERT) this.isWatched = true;
    // A group's summary can consume a run twice. actions.ts checks it.
    if (schedule?.kind !== "after" || GROUP_LABEL in labels) return;
    const { upstreams } = schedule;
    this.followers.set(jobId, { upstreams, named: new Set(), usedUpTo: this.state.lastOrdinal, isJoin: false });
  }

  private nameOf(jobKey: string, { job, generation }: StoredEvent): string {
    const known = this.names.get(jobKey);
    if (known !== undefined) return known;
    const { state } = this;
    const isHere = state.jobs.pool.has(job) && state.jobs.generation[job] === generation;
    const jobId = isHere ? definitionOf(state, job).jobId : (state.departed.get(job, generation) ?? "");
    this.names.set(jobKey, jobId);
    return jobId;
  }

  private specOf(jobId: string): JobSpec | undefined {
    const job = findJob(this.state, jobId);
    const ended = job === 0 ? findEnded(this.state, jobId) : undefined;
    return job !== 0 ? specOf(definitionOf(this.state, job)) : ended && specOf(wholeDefinition(this.state, ended));
  }

  private queued(jobId: string, sequence: number): void {
    this.jobOf.set(sequence, jobId);
    const { after, spans, news, redriveOf } = extrasOf(this.state, sequence) ?? {};
    if (jobId === ALERT && news !== undefined) this.messages.set(sequence, news);
    const follower = this.followers.get(jobId);
    if (after === undefined || follower === undefined || redriveOf !== undefined) return;
    demand(after.length === follower.upstreams.length, "I13", `${jobId} names ${after.length} ends`);
    follower.isJoin ||= after.length > 1 && spans !== undefined;
    follower.usedUpTo = this.newestOrdinal;
    for (const [at, [ordinal, ending]] of after.entries()) {
      const { jobId: before, on } = follower.upstreams[at] as UpstreamSpec;
      const end = this.ends.get(ordinal);
      const how = endings[ending % KEPT] ?? "";
      const known = `${end?.how} of ${end?.jobId}`;
      demand(known === `${how} of ${before}`, "I13", `${jobId} names ${ordinal} as ${how} of ${before}, it is ${known}`);
      const isMissedItem = on === "completion" && how === "missed" && end?.isOneOff === true;
      demand(matchingOutcomes[on].has(how) || isMissedItem, "I13", `${jobId} runs for ${before} on ${on}, which ended as ${how}`);
      demand(follower.isJoin || !follower.named.has(ordinal), "I13", `${jobId} names end ${ordinal} of ${before} again`);
      follower.named.add(ordinal);
    }
  }

  private ended(jobId: string, isDeleted: boolean, { sequence, ordinal, ending, origin }: HistoryRow): void {
    const how = endings[ending] as string;
    this.ends.set(ordinal, { jobId, how, isOneOff: how === "missed" && this.endsWithRun(jobId, origin) });
    this.newestOrdinal = ordinal;
    this.messageEnded(sequence, how);
    const isFailure = failures.has(how);
    const follower = this.followers.get(jobId);
    // Ignore the run if its job was deleted and another job now has the same id.
    if (isDeleted && !this.deleted.has(jobId)) return;
    if (how === "cancelled" && jobId !== ALERT && supports(this.state, "lifeCycleRules") && !this.endsWithRun(jobId, origin)) return;
    // Cancelling an extra run's redrive leaves the dead letter of any other run alone.
    const { isExtra, redriveOf } = (how === "cancelled" && extrasOf(this.state, sequence)) || {};
    if (isExtra && this.newest.get(jobId)?.sequence !== redriveOf) return;
    if ((sequence !== 0 && how !== "missed") || isFailure) this.newest.set(jobId, { ordinal, how, sequence });
    // A skipped or missed run also consumes the upstream runs that made it due.
    else if (follower !== undefined) follower.usedUpTo = ordinal;
    if (isFailure && this.isWatched && jobId !== ALERT && !isDeleted) this.failed++;
  }

  /** Cancelling any other run leaves the job's dead letter alone. */
  private endsWithRun(jobId: string, origin: number): boolean {
    const isOneOff = this.specOf(jobId)?.schedule.kind === "at" || this.state.jobs.has(findJob(this.state, jobId), jobFlags.oneShot);
    return origins[origin] === "redrive" || (isOneOff && origins[origin] !== "trigger");
  }

  private messageEnded(sequence: number, how: string): void {
    const news = this.messages.get(sequence);
    this.messages.delete(sequence);
    if (news === undefined || how !== "completed") return;
    this.delivered += countEvents(news);
    for (const id of news.events.flatMap(({ executionId, text }) => (executionId === undefined ? [] : `${executionId} (${text})`))) {
      demand(!this.named.has(id), "I13", `the failure of ${id} was delivered by two messages`);
      this.named.add(id);
    }
  }

  finished(): void {
    const { state } = this;
    demand(state.links.tellings.size === 0, "I13", `${state.links.tellings.size} jobs have followers who wait to be told`);
    for (const [jobId, follower] of this.followers) this.isNotIdle(jobId, follower);
    for (const [jobId, { how, sequence }] of this.newest) this.isDecided(jobId, how, sequence);
    this.nothingIsLost();
  }

  private nothingIsLost(): void {
    const { state, failed, delivered } = this;
    const job = findJob(state, ALERT);
    const alert = state.alerts.rows.get(job);
    if (alert === undefined) return;
    const live = [...this.messages.values()].reduce((sum, news) => sum + countEvents(news), 0);
    const waiting = countEvents(alert);
    const places = `${delivered} were delivered, ${live} are in live messages, ${waiting} wait`;
    demand(delivered + live + waiting === failed, "I13", `${failed} executions failed: ${places}`);
    demand(waiting === 0 || state.jobs.dueAtMs[job] !== 0, "I13", `${waiting} events wait, and no message is due`);
  }

  private isNotIdle(jobId: string, { upstreams, usedUpTo }: Follower): void {
    const { jobs } = this.state;
    const job = findJob(this.state, jobId);
    if (job === 0 || jobs.has(job, jobFlags.paused) || jobs.dueAtMs[job] !== 0 || jobs.liveCount[job] !== 0) return;
    if (this.state.links.isJoin(job)) return;
    const isReleased = upstreams.every((each) => {
      const end = this.newest.get(each.jobId);
      return end !== undefined && end.ordinal > usedUpTo && matchingOutcomes[each.on].has(end.how);
    });
    demand(!isReleased, "I13", `${jobId} has all that it waits for, and is idle`);
  }

  private isDecided(jobId: string, how: string, sequence: number): void {
    const { state } = this;
    const job = findJob(state, jobId);
    const ended = job === 0 ? findEnded(state, jobId) : undefined;
    if (this.deleted.has(jobId) || (job === 0 && (ended === undefined || ended.status === "cancelled" || ended.removal))) return;
    const isOpen = failures.has(how) && extrasOf(state, sequence)?.aside === undefined;
    const isLetter = findDeadLetter(state, jobId) !== undefined;
    demand(isLetter === isOpen, "I13", `${jobId} ended as ${how}, and is ${isLetter ? "a" : "no"} dead letter`);
    demand(job === 0 || state.jobs.has(job, jobFlags.dead) === isOpen, "I13", `${jobId} ended as ${how}, and its flag says otherwise`);
  }
}
