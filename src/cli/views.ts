// Owns: how jobs, executions, nodes and the cluster look as rows of tables. The JSON of the API comes in, texts go out.

import { parseDuration } from "../base/time.ts";
import type {
  AlertState, Attempt, AwaitedRun, Calendar, Cluster, DeadLetter, DeadLetterErrors, Execution, Halt, Holiday, ListedCalendar, ListedJob,
  Node, Operation, Queue, RateLimit, Schedule, Secret, Skip,
} from "../client/index.ts";
import { UNLIMITED_OFFER } from "../definition/offers.ts";
import { isTemplateTag } from "../definition/pod-templates.ts";
import { ruleSummary, typedBefore } from "../descriptions/humanize.ts";
import { durationText, roughDuration } from "./durations.ts";
import { plain, statusText } from "./output.ts";
import type { Display, Paint } from "./output.ts";
import { durationFields } from "./format/duration-fields.ts";
import { withTimes } from "./format/timestamps.ts";
import type { ShowTime } from "./format/timestamps.ts";
import type { JobCopies } from "../client/copies.ts";
import { copyRows } from "./flags/placement.ts";
import { nextStartOf } from "../protocol/next-start.ts";

export type TableView = { readonly head: readonly string[]; readonly rows: readonly (readonly string[])[] };

export function jobTable(jobs: readonly ListedJob[], { paint, time }: Display): TableView {
  const hasOwners = jobs.some(({ owner }) => owner);
  const rows = jobs.map((job) => [
    plain(job.job_id), plain(job.job_type), jobWord(job, paint), scheduleText(job, time),
    time(nextStartOf(job)), time(lastRunAt(job)), job.copies ? plain(job.copies.text) : statusText(paint, lastResult(job)),
    runningText(job), ...(hasOwners ? [plain(job.owner)] : []),
  ]);
  const head = ["JOB", "TYPE", "STATUS", "SCHEDULE", "NEXT RUN", "LAST RUN", "LAST RESULT", "RUNNING", ...(hasOwners ? ["OWNER"] : [])];
  return { head, rows };
}

/** The API's `running` includes the runs that are waiting or sleeping. */
export function runningText({ running: unfinished, recent = [], detail }: Pick<ListedJob, "running" | "recent" | "detail">): string {
  if (detail === "sleeping" && unfinished === 1) return "0 (1 sleeping)";
  const [running, queued = 0] = ["running", "queued"].map((wanted) => recent.filter(({ status }) => status === wanted).length);
  if (running === unfinished || !unfinished) return plain(unfinished);
  const sleeping = recent.filter((run) => run.detail === "sleeping").length;
  const others = Object.entries({ waiting: queued - sleeping, sleeping }).flatMap(([word, many]) => (many === 0 ? [] : `${many} ${word}`));
  return queued === unfinished - (running ?? 0) ? `${running} (${others.join(", ")})` : `${unfinished} running or waiting`;
}

/** `last_run` only counts scheduled runs, but a triggered one has a result too. */
function lastRunAt({ last_run: scheduled, recent }: ListedJob): string | null {
  const newest = recent?.find(({ status }) => status !== "queued")?.scheduled_at;
  return newest !== undefined && newest > (scheduled ?? "") ? newest : scheduled;
}

/** How the newest run that has ended went. */
function lastResult({ recent }: ListedJob): string {
  const run = recent?.find(({ status }) => status !== "queued" && status !== "running");
  return run?.detail ?? run?.status ?? "";
}

export function executionTable(executions: readonly Execution[], { paint, time }: Display): TableView {
  const hasEvents = executions.some(({ event_time: event }) => event);
  const rows = executions.map((execution) => [
    plain(execution.execution_id ?? dueTimesText(execution.range_count, execution.range_count_estimated)),
    plain(execution.job_id), time(execution.scheduled_at), ...(hasEvents ? [time(execution.event_time)] : []), wordOf(execution, paint),
    plain(execution.attempt || ""), plain(execution.fencing_token), plain(execution.node_id),
    latenessText(mayBeLateOnPurpose(execution) ? null : execution.lateness_ms), tookText(execution),
    plain(execution.error ?? execution.warning ?? execution.reason),
  ]);
  const head = ["RUN", "JOB", "SCHEDULED", ...(hasEvents ? ["EVENT"] : []), "STATUS", "ATTEMPT", "TOKEN", "NODE", "LATE", "TOOK", "ERROR"];
  return { head, rows };
}

function tookText({ start_time: start, end_time: end }: Execution): string {
  return start && end ? roughDuration(Date.parse(end) - Date.parse(start)) : "";
}

/** An attempt that is neither the first nor a retry may follow a sleep. */
function mayBeLateOnPurpose({ kind, attempt, retries }: Execution): boolean {
  return kind === "backfill" || kind === "redrive" || attempt > retries + 1;
}

function dueTimesText(count = 0, isEstimated = false): string {
  return count === 0 ? "" : `(${isEstimated ? "about " : ""}${count} ${count === 1 ? "run" : "runs"})`;
}

/** A Kubernetes worker can have hundreds of templates. */
function tagsText(tags: readonly string[]): string {
  const count = tags.filter(isTemplateTag).length;
  return (count > 3 ? [...tags.filter((tag) => !isTemplateTag(tag)), `${count} templates (see --json)`] : tags).join(", ");
}

function typesText({ types, withdrawn_types: withdrawn }: Pick<Node, "types" | "withdrawn_types">): string | undefined {
  return types?.map((type) => (withdrawn?.includes(type) === true ? `${type} (withdrawn)` : type)).join(", ");
}

function reservedText({ offered, reserved }: Pick<Node, "offered" | "reserved">, resource: "cpu" | "memory_mb"): string {
  if (!offered) return "";
  return `${reserved?.[resource] ?? 0} ${offered[resource] === UNLIMITED_OFFER[resource] ? "(no limit)" : `of ${offered[resource]}`}`;
}

export function nodeTable(nodes: readonly Node[], paint: Paint): TableView {
  const tells = nodes.some(({ offered }) => offered);
  const tellsKind = nodes.some(({ kind }) => kind);
  const rows = nodes.map(({ node_id, state, slots, running, tags, draining, kind, version, ...node }) => [
    plain(node_id), statusText(paint, node.unreachable ? "unreachable" : draining && state === "up" ? "draining" : state),
    plain(running), plain(slots), plain(tagsText(tags)),
    ...(tells ? (["cpu", "memory_mb"] as const).map((each) => reservedText(node, each)) : []),
    ...(tellsKind ? [kind, version, typesText(node)].map((each) => plain(each ?? "")) : []),
  ]);
  const more = [...(tells ? ["CPU", "MEMORY (MB)"] : []), ...(tellsKind ? ["KIND", "VERSION", "TYPES"] : [])];
  return { head: ["NODE", "STATE", "RUNNING", "SLOTS", "TAGS", ...more], rows };
}

export function queueTable(queues: readonly Queue[], { paint, time }: Display): TableView {
  const rows = queues.map(({ name, weight, max_concurrent: most, rate_limit: rate, paused, running, waiting, oldest_due_at: oldest }) => [
    plain(name), plain(weight), most === null ? plain(running) : `${running} of ${most}`, plain(waiting ?? "?"), time(oldest),
    rate === null ? "" : rateText(rate), paused ? paint("yellow", haltText(paused)) : "",
  ]);
  return { head: ["QUEUE", "WEIGHT", "RUNNING", "WAITING", "OLDEST", "RATE", "PAUSED"], rows };
}

export function operationTable(operations: readonly Operation[], { time }: Display): TableView {
  const rows = operations.map((operation) => {
    const { operation_id: id, action, select, dry_run: isDry, status, done, refused, left, began_by: by, began_at: at } = operation;
    const { labels = {}, ...named } = select;
    const jobId = operation.backfill?.job_id;
    const selected = jobId ?? Object.entries({ ...labels, ...named }).map((parts) => parts.join("=")).join(" ");
    const what = `${action}${isDry ? " (dry run)" : ""}`;
    return [...[id, what, selected || "all", status, done, refused, left, by].map(plain), time(at)];
  });
  return { head: ["OPERATION", "ACTION", "JOBS", "STATUS", "DONE", "REFUSED", "LEFT", "BY", "STARTED"], rows };
}

export function calendarTable(calendars: readonly ListedCalendar[]): TableView {
  const rows = calendars.map(({ name, days, weekend, next: [first] }) => [
    plain(name), plain(days), weekend.join(", "), first === undefined ? "" : holidayText(first),
  ]);
  return { head: ["CALENDAR", "HOLIDAYS", "WEEKEND", "NEXT"], rows };
}

export function holidayTable({ dates, weekend }: Calendar): TableView {
  const each = weekend.map((day) => [`every ${day}`, "weekend"]);
  return { head: ["DAY", "HOLIDAY"], rows: [...each, ...dates.map(({ date, name }) => [plain(date), plain(name)])] };
}

function holidayText({ date, name }: Holiday): string {
  return name === undefined ? plain(date) : `${plain(date)} ${plain(name)}`;
}

export function secretTable(secrets: readonly Secret[], { paint, time }: Display): TableView {
  const rows = secrets.map(({ name, namespace, revision, readable, updated_at: at, updated_by: by }) => [
    plain(name), plain(namespace), plain(revision), readable ? "" : paint("red", "unreadable"), time(at), plain(by),
  ]);
  return { head: ["SECRET", "NAMESPACE", "REVISION", "STATE", "UPDATED", "BY"], rows };
}

function rateText({ count, per, burst }: RateLimit): string {
  return `${count} in ${durationText(parseDuration(per, "per"))}${burst === 0 ? "" : `, burst ${burst}`}`;
}

/** "by alice: backup". */
export function haltText({ by, reason }: Halt): string {
  return plain(`by ${by}${reason === "" ? "" : `: ${reason}`}`);
}

type ShownMember = Cluster["members"][number] & { readonly disk_free_bytes?: number | null; readonly disk_days_left?: number };

export function memberTable(cluster: { readonly members: readonly ShownMember[] }, paint: Paint): TableView {
  const rows = cluster.members.map((member) => [
    plain(member.id), statusText(paint, member.role), statusText(paint, member.state), plain(member.applied_index),
    plain(member.lag), member.state === "unreachable" ? "" : skewText(member.clock_skew_ms),
    plain(member.version), member.healthy ? "yes" : paint("red", "no"),
    plain(member.api), plain(member.peer), diskText(member.disk_free_bytes) + daysLeftText(member.disk_days_left),
  ]);
  return { head: ["MEMBER", "ROLE", "STATE", "APPLIED", "LAG", "CLOCK", "VERSION", "HEALTHY", "API", "PEER", "DISK FREE"], rows };
}

function diskText(bytes: number | null | undefined): string {
  if (bytes === null || bytes === undefined) return "";
  return bytes < 2 ** 30 ? `${Math.floor(bytes / 2 ** 20)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`;
}

/** A forecast beyond a year says nothing. */
function daysLeftText(days = Number.POSITIVE_INFINITY): string {
  return days > 365 ? "" : `, ${days < 10 ? days.toFixed(1) : Math.round(days)} days`;
}

function skewText(skewMs: number | null | undefined): string {
  return skewMs === null || skewMs === undefined ? "" : `${skewMs < 0 ? "" : "+"}${roughDuration(skewMs)}`;
}

export function deadLetterTable(letters: readonly DeadLetter[], { time }: Display): TableView {
  const hasSteps = letters.some(({ steps }) => steps);
  const rows = letters.map(({ job_id: id, ended_at: at, failures, attempts, error, steps, paused }) => [
    plain(id), time(at), plain(failures), plain(attempts), ...(hasSteps ? [plain(steps)] : []), plain(paused ? `(paused) ${error}` : error),
  ]);
  return { head: ["JOB", "FAILED", "FAILURES", "ATTEMPTS", ...(hasSteps ? ["STEPS"] : []), "ERROR"], rows };
}

const JOBS_SHOWN = 3;

export function errorTable(errors: DeadLetterErrors["errors"], { time }: Display): TableView {
  const rows = errors.map(({ count, newest_at: at, error, jobs }) => {
    const others = count > JOBS_SHOWN ? ", ..." : "";
    return [plain(count), time(at), plain(error), plain(jobs.slice(0, JOBS_SHOWN).join(", ")) + others];
  });
  return { head: ["JOBS", "NEWEST", "ERROR", "EXAMPLES"], rows };
}

export function alertTable(alerts: readonly AlertState[], nowMs: number, { paint, time }: Display): TableView {
  const rows = alerts.map((alert) => {
    const { job_id: id, job_type: type, on, after, match, told_at: told, muted_until: muted, paused, error, late, dropped } = alert;
    const isMuted = muted !== null && Date.parse(muted) > nowMs;
    const states = [
      ...(paused ? [paint("yellow", "paused")] : []),
      ...(isMuted ? [paint("yellow", `muted until ${time(muted)}`)] : []),
      ...(error === null ? [] : [paint("red", plain(`not delivered: ${error}${backlogText(alert.undelivered, time)}`))]),
      ...(late === undefined || error !== null ? [] : [paint("yellow", lateText(late, time))]),
      ...(dropped === undefined ? [] : [`${eventCount(dropped)} dropped while muted or paused`]),
    ];
    const events = on.map((event) => (event === "overdue" && after !== null ? `overdue ${fieldText("every", after)}` : event));
    const fits = fieldText("match", match);
    return [
      plain(id), plain(type), plain(events.join(", ")), plain(fits === "none" ? "all jobs" : fits), time(told),
      states.join("; "),
    ];
  });
  return { head: ["ALERT", "TYPE", "ON", "JOBS", "LAST SENT", "STATE"], rows };
}

function eventCount(count: number): string {
  return `${plain(count)} ${count === 1 ? "event" : "events"}`;
}

/** What an alert's error holds up, to be put after that error. */
export function backlogText(undelivered: AlertState["undelivered"], time: ShowTime): string {
  if (undelivered === undefined) return "";
  const { count, since, next_attempt_at: next } = undelivered;
  return ` (${eventCount(count)} waiting since ${time(since)}, next attempt at ${time(next)})`;
}

export function lateText({ delivered_at: at, waited_ms: waitedMs, error }: NonNullable<AlertState["late"]>, time: ShowTime): string {
  return `delivered ${roughDuration(waitedMs)} late at ${time(at)}${error === null ? "" : ` (${plain(error)})`}`;
}

/** One thing as rows of name and value. Absent ones are left out. */
export function fieldTable(value: object, { paint, time }: Display): TableView {
  const rows = Object.entries(value)
    .filter(([, field]) => field !== null && field !== undefined && field !== "")
    .flatMap(([name, field]) => {
      // An alert's `alert` says the same, and "retries 0" next to `retry` reads as if retries were off.
      if ((name === "schedule_text" && "alert" in value) || (name === "retries" && field === 0 && "retry" in value)) return [];
      if (name === "copies") return copyRows(field as JobCopies);
      if (name === "attempts") return attemptRows(field as readonly Attempt[]);
      return [[plain(name), name === "status" ? statusText(paint, String(field)) : plain(fieldText(name, field, time))]];
    });
  return { head: ["FIELD", "VALUE"], rows };
}

/** "1 retried on node-a, 250 ms, processor 31 ms: exit code 1". */
function attemptRows(attempts: readonly Attempt[]): string[][] {
  return attempts.map(({ attempt, status, node_id: node, start_time, end_time: end, error, cpu_ms: cpuMs, memory_mb: memory }, i) => {
    const took = end === null ? "" : `, ${roughDuration(Date.parse(end) - Date.parse(start_time))}`;
    const used = (cpuMs === undefined ? "" : `, CPU ${roughDuration(cpuMs)}`) + (memory === undefined ? "" : `, memory ${memory} MB`);
    const outcome = status === "slept" ? "went to sleep" : status !== "retried" ? status : error === null ? "didn't succeed" : "failed";
    const text = `#${attempt} ${outcome}${node === null ? "" : ` on ${node}`}${took}${used}${error === null ? "" : `: ${error}`}`;
    return [i === 0 ? "attempts" : "", plain(text)];
  });
}

/** Fields that hold the user's own JSON, whose keys mean nothing to Pawl. */
const userValues: ReadonlySet<string> = new Set(["payload", "progress", "result", "checkpoint"]);

/** Fields that are times. A schedule's `anchor` can also be a local time, which stays as it is. */
const INSTANT_FIELD = /^(?:at|from|to|anchor|since|next_run|last_run|last_event)$|_(?:at|time|to|until|since)$/;

function fieldText(name: string, field: unknown, time: ShowTime = (instant) => instant ?? ""): string {
  if (typeof field === "string" && INSTANT_FIELD.test(name) && field.endsWith("Z")) return time(field);
  if (typeof field === "string" && name === "before") return typedBefore(field);
  if (typeof field === "string") return durationFields.has(name) ? durationText(parseDuration(field, name)) : field;
  if (typeof field === "number" && name.endsWith("_ms")) return roughDuration(field);
  if (typeof field !== "object" || field === null || userValues.has(name)) return JSON.stringify(field);
  if (name === "waiting_for" && "text" in field) return withTimes(String(field.text), time);
  if (name === "pod" && "namespace" in field && "name" in field) return `${String(field.namespace)}/${String(field.name)}`;
  if (name === "skips") return (field as readonly Skip[]).map((skip) => skipText(skip, time)).join("; ");
  if (name === "rrule") return (field as readonly string[]).join(" ");
  if (name === "inputs") return Object.entries(field).map(([input, value]) => (value === "" ? input : `${input}=${value}`)).join(", ");
  if (name === "placement" && "tags" in field && String(field.tags) === "") return "needs no tags";
  if (name === "hook") return hookText(field as NonNullable<Execution["hook"]>);
  if (name === "awaited_run") return runText(field as AwaitedRun);
  if (Array.isArray(field)) return field.length === 0 ? "none" : field.map((item: unknown) => itemText(name, item)).join(", ");
  const parts = Object.entries(field)
    .map(([inner, part]) => inner + (name === "labels" ? `=${part}` : ` ${fieldText(inner, part, time)}`));
  // A job has an `overlap` of its own.
  if (name === "dst") return `(${parts.join(", ")})`;
  return parts.length > 0 ? parts.join(", ") : name === "match" ? "all jobs" : "none";
}

export function skipText({ at, by, reason, is_event: isEvent }: Skip, time: ShowTime): string {
  return `${at === null ? "the next run" : `${isEvent ? "the event at " : ""}${time(at)}`} (by ${by}${reason === "" ? "" : `: ${reason}`})`;
}

function hookText({ job_id: id, status, error, waiting_for: wait }: NonNullable<Execution["hook"]>): string {
  const detail = wait?.text ?? error;
  return `${id}, ${status}${detail === undefined ? "" : `: ${detail}`}`;
}

export function runText({ execution_id: id, job_id: jobId }: AwaitedRun): string {
  return jobId === null ? id : `${id} of ${jobId}`;
}

/** One of the jobs that a job runs after, else the item as it is. */
function itemText(name: string, item: unknown): string {
  if (typeof item !== "object" || item === null) return String(item);
  const { job_id: id, on, met, last_status: last, status } = item as Readonly<Record<string, string | boolean | null | undefined>>;
  if (name === "depends_on") return `${id}${on === "success" ? "" : `:${on}`}`;
  if (name === "upstreams") return `${id} ${met === true ? "done" : `not yet${last === null ? "" : ` (last ${last})`}`}`;
  return name === "upstream" ? `${id} ${status}` : JSON.stringify(item);
}

/** The status word, or what it is in detail (retrying, cancelling). */
function wordOf(view: { readonly status: string; readonly detail?: string | undefined }, paint: Paint): string {
  return statusText(paint, view.detail ?? view.status);
}

/** A one-off job has the status of its run, which a pause doesn't stop. */
function jobWord(job: ListedJob, paint: Paint): string {
  return job.paused && job.status !== "paused" ? `${wordOf(job, paint)} (paused)` : wordOf(job, paint);
}

function scheduleText({ schedule, schedule_time: at, depends_on: upstreams, alert }: ListedJob, time: ShowTime): string {
  if (upstreams !== undefined) {
    const others = upstreams.length > 2 ? ` and ${upstreams.length - 2} more` : "";
    return plain(`after ${upstreams.slice(0, 2).map((each) => itemText("depends_on", each)).join(", ")}${others}`);
  }
  if (schedule?.at_boot) return "at boot";
  if (alert !== undefined) return plain(`on ${alert.on.join(", ")}`);
  if (!schedule) return at === null ? "" : `at ${time(at)}`;
  const rules = schedule.at === undefined ? [schedule, ...(schedule.any_of ?? [])].map(ruleText) : [`at ${time(schedule.at)}`];
  return plain([...rules, schedule.before && `${typedBefore(schedule.before)} before`].filter(Boolean).join("; "));
}

function ruleText({ cron, rrule, every, timezone, after_end: isAfterEnd }: Schedule): string {
  if (rrule !== undefined) return `${ruleSummary(rrule).toLowerCase()} ${timezone}`;
  if (isAfterEnd === true) return `${fieldText("every", every)} after each run ends`;
  if (cron !== undefined) return `${cron} ${timezone ?? "UTC"}`;
  return every === undefined ? "" : `every ${fieldText("every", every)}${timezone === undefined ? "" : ` ${timezone}`}`;
}

function latenessText(latenessMs: number | null | undefined): string {
  return latenessMs === null || latenessMs === undefined ? "" : roughDuration(latenessMs);
}
