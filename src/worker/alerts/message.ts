// Formats an alert as a one-line title, a short text and JSON.
// - The title and text fit the limits of every common receiver, however many events there are.
// - A job's error can contain anything, so the title never quotes it. The text quotes it without line breaks or control characters.

import { formatInstant } from "../../base/time.ts";
import { formatCount } from "../../base/values.ts";
import type { News, StoredNewsEvent, Undelivered } from "../../jobs/about.ts";
import { unlistedCount } from "../../jobs/alerts/table.ts";
import { limits } from "../../limits.ts";
import { reasonText } from "../../descriptions/humanize.ts";
import { isRunProblem, reportedJob, type AlertFindings, type Briefing } from "./context.ts";

const isBadNews = ({ event }: StoredNewsEvent): boolean => event !== "recovered" && event !== "test";

export function severityOf(news: News): "error" | "warning" | "info" {
  // We only have a count of the unlisted events, so assume that some of them are failures.
  if (unlistedCount(news) > 0) return "error";
  const bad = news.events.filter(isBadNews);
  if (bad.length === 0) return "info";
  return bad.every(({ event }) => event === "warned") ? "warning" : "error";
}

const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\s]+/gu;

/** The title of the messages that Pawl words itself. Programs read `alertTitle`, so that keeps the job's id. */
export function alertSubject(news: Briefing): string {
  return alertTitle({ ...news, events: news.events.map((event) => withName(event, news)) });
}

/** Puts the job's name in place of its id. A name has a user's key, which can contain anything. */
export function withName(event: StoredNewsEvent, findings: AlertFindings): StoredNewsEvent {
  const { jobId, name = "", command } = reportedJob(findings, event.jobId) ?? {};
  if (command !== undefined) return { ...event, jobId: `${jobId} (${truncate(command, NAME_CHARS)})` };
  return jobId === undefined || name === jobId ? event : { ...event, jobId: truncate(plain(name), NAME_CHARS) };
}

/** The event that a title names. Good news must not hide bad news, nor a warning a failure. */
export function leadingEvent({ events }: News): StoredNewsEvent | undefined {
  const bad = events.filter(isBadNews);
  return bad.find(({ event }) => event !== "warned") ?? bad[0] ?? events[0];
}

export function alertTitle(news: News): string {
  const first = leadingEvent(news);
  const others = news.events.length - 1 + news.more;
  const head = first === undefined ? "" : truncate(headline(first), limits.alertTitleMaxChars - LAST_LINE_CHARS);
  return others <= 0 ? head : `${head}, and ${formatCount(others)} more`;
}

/** Writes one line per event. If they don't all fit, the text says how many were left out. */
export function alertText(news: Briefing): string {
  const { events, more } = news;
  const notes = notesOf(news);
  const availableChars = limits.alertTextMaxChars - LAST_LINE_CHARS - notes.join("\n").length;
  const lineMaxChars = Math.floor(availableChars / Math.min(Math.max(events.length, 1), GUARANTEED_LINES)) - 1;
  const lines: string[] = [];
  let usedChars = 0;
  for (const event of events) {
    const line = truncate(lineOf(event), lineMaxChars);
    usedChars += line.length + 1;
    if (usedChars > availableChars) break;
    lines.push(line);
  }
  const others = events.length - lines.length + more;
  return [...lines, ...(others === 0 ? [] : [`and ${formatCount(others)} more`]), ...notes].join("\n");
}

/** Notes about late or failed delivery of the alert itself. */
export function notesOf({ late, undelivered }: Briefing): readonly string[] {
  const notes: string[] = [];
  if (late !== undefined) {
    const attempt = late.attempt > 1 ? `, and this is attempt ${late.attempt} to deliver it` : "";
    notes.push(`This message is late: its first event was ${ageText(late.ageMs)} ago${attempt}.`);
  }
  if (undelivered !== undefined) {
    const error = plain(undelivered.error);
    notes.push(
      `An earlier message failed to deliver ${formatCount(undelivered.count)} of these events${error === "" ? "." : `: ${error}`}`,
    );
  }
  return notes.map((note) => truncate(note, limits.alertNoteMaxChars));
}

function ageText(ageMs: number): string {
  const minutes = Math.floor(ageMs / 60_000);
  return minutes < 60 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** A message always has room to list this many events, however long their errors are. */
const GUARANTEED_LINES = 10;
const LAST_LINE_CHARS = 40;
const OWNER_CHARS = 40;
const NAME_CHARS = 100;

/** Describes the event without quoting the job's error. */
function headline(news: StoredNewsEvent): string {
  const { event, jobId, text } = news;
  if (event === "test") return "Test alert";
  if (jobId === undefined) return event === "recovered" ? `Resolved: ${plain(text)}` : plain(text) || "The cluster needs attention";
  const isUnknown = hasUnknownOutcome(news);
  if (isUnknown === undefined) return `${jobId} failed, or a restore left its outcome unknown`;
  return `${jobId} ${isUnknown ? "has an unknown outcome" : VERBS[event]}`;
}

/**
 * Whether a `failed` event really stands for an unknown outcome. Before state version 4, such events are marked only by the text "restore",
 * which could also be a run's own error message. Returns undefined if the two cases can't be told apart.
 */
function hasUnknownOutcome({ event, isUnknown, text, executionId }: StoredNewsEvent): boolean | undefined {
  if (isUnknown !== undefined || event !== "failed" || text !== "restore") return isUnknown === true;
  return executionId === undefined ? true : undefined;
}

/** Spells out the one-word codes that say why a run's outcome is unknown. */
const UNKNOWN_REASONS: ReadonlyMap<string, string> = new Map([
  ["restore", "a backup was restored, and the job may have run before that"],
  ["forced", "the cluster was recovered by force, and the job may have run before that"],
]);

const VERBS = {
  failed: "failed",
  recovered: "recovered",
  missed: "missed a run",
  overdue: "is overdue",
  cluster: "",
  warned: "completed with a warning",
} as const;

export function lineOf(event: StoredNewsEvent, timeText: (atMs: number) => string = formatInstant): string {
  const { jobId, atMs, scheduledAtMs, attempts = 0, text } = event;
  const cause = event.event === "missed" ? reasonText(text) : text;
  const error = (hasUnknownOutcome(event) === true ? UNKNOWN_REASONS.get(text) : undefined) ?? plain(cause);
  if (event.event === "test") return `Test alert: ${error}`;
  const showsDueTime = event.event === "missed" || event.event === "overdue";
  const at = showsDueTime && scheduledAtMs !== undefined ? `, due at ${timeText(scheduledAtMs)}` : ` at ${timeText(atMs)}`;
  const tries = event.event === "failed" && attempts > 1 ? ` after ${attempts} attempts` : "";
  const owner = event.owner === undefined ? "" : ` (owner: ${truncate(plain(event.owner), OWNER_CHARS)})`;
  return `${headline(event)}${at}${tries}${owner}${jobId === undefined || error === "" ? "" : `: ${error}`}`;
}

export function plain(text: string): string {
  return text
    .replace(/\p{Cs}/gu, "\uFFFD")
    .replace(/\p{Bidi_Control}/gu, "")
    .replace(CONTROLS, " ")
    .trim();
}

/** Never splits a surrogate pair. */
export function truncate(text: string, maxChars: number): string {
  return text.length <= maxChars ? text : `${text.slice(0, maxChars - 3).replace(/[\uD800-\uDBFF]$/, "")}...`;
}

export function logsCommand(executionId: string): string {
  return `pawl execution logs ${executionId}`;
}

export function linkTo({ dashboardUrl }: Briefing, executionId: string): string | undefined {
  return dashboardUrl === undefined ? undefined : `${dashboardUrl}/executions/${executionId}`;
}

type NewsForm = { readonly events: readonly object[]; readonly more: number; readonly undelivered?: Undelivered };

export function newsForm({ events, more, undelivered }: News): NewsForm {
  return { events: events.map(eventForm), more, ...(undelivered && { undelivered }) };
}

/** The JSON that a webhook or command receives, including details looked up at send time. */
export function messageForm(news: Briefing): NewsForm & { readonly late?: object } {
  const { events, late } = news;
  const detailed = events.map((event) => ({ ...eventForm(event), ...jobForm(event, news), ...runForm(event, news) }));
  return { ...newsForm(news), events: detailed, ...(late && { late: { age_ms: late.ageMs, attempt: late.attempt } }) };
}

function jobForm({ jobId }: StoredNewsEvent, news: Briefing): object {
  const job = reportedJob(news, jobId);
  if (job === undefined) return {};
  const { jobType, name, parent } = job;
  const belongsTo = parent?.jobId !== undefined && { job_id: parent.jobId, display_name: parent.name, role: parent.role };
  return { job_type: jobType, display_name: name, ...(belongsTo && { belongs_to: belongsTo }) };
}

function runForm(event: StoredNewsEvent, news: Briefing): object {
  const { executionId } = event;
  if (!isRunProblem(event) || executionId === undefined) return {};
  const { nodeId, output, outputError } = news.runs?.find((run) => run.executionId === executionId) ?? {};
  const url = linkTo(news, executionId);
  return {
    ...(nodeId !== undefined && { node_id: nodeId }),
    ...(output !== undefined && { output }),
    ...(outputError !== undefined && { output_error: `The output ${outputError}.` }),
    logs_command: logsCommand(executionId),
    ...(url !== undefined && { dashboard_url: url }),
  };
}

function eventForm({ event, atMs, jobId, owner, executionId, scheduledAtMs, attempts, text }: StoredNewsEvent): object {
  return {
    event,
    at: formatInstant(atMs),
    ...(jobId !== undefined && { job_id: jobId }),
    ...(owner !== undefined && { owner }),
    ...(executionId !== undefined && { execution_id: executionId }),
    ...(scheduledAtMs !== undefined && { scheduled_at: formatInstant(scheduledAtMs) }),
    ...(attempts !== undefined && { attempts }),
    text,
  };
}
