// `pawl job import --dry-run`: previews each job. The cluster, if available, validates the jobs and reports which ones already exist.

import { isObject, typeable } from "../../../base/values.ts";
import { utf8Bytes } from "../../../base/bytes.ts";
import { PawlError } from "../../../base/errors.ts";
import type { Client, Job, NewJob, RefusedLine } from "../../../client/index.ts";
import { limits } from "../../../limits.ts";
import type { Context, GlobalOptions } from "../../context.ts";
import { plain } from "../../output.ts";
import { differences, mapWithExisting, normalizeJob } from "../existing.ts";
import { listIn, recordIn, textIn, type Fields } from "../unknown-values.ts";
import { jobInLine, runsOnEveryNode, whereOf } from "../placement.ts";
import { runAsText } from "../run-as.ts";
import type { Source } from "../source.ts";
import type { ImportTally } from "../report.ts";
import { hashText } from "../../../base/checksum.ts";
import { ignoreErrors } from "../../../base/fallbacks.ts";
import { namedCalendarDays, type CalendarDays } from "../../../schedule/holidays.ts";
import { scheduleOfJob, timezoneOf, type ScheduleSpec } from "../../../schedule/schedule.ts";
import { parseInstant } from "../../../base/time.ts";
import { parseText } from "../../../api/json.ts";
import { scheduleSpecOf } from "../../../api/job-input/schedule.ts";
import { daysOffNote } from "../../../schedule/previewnotes.ts";
import { previewRuns } from "../../../schedule/series.ts";
import { hasHash } from "../../../schedule/spread.ts";
import { scheduleInWords } from "../../../schedule/words.ts";
import { localText } from "../../../schedule/zone.ts";

type Line = { readonly line: number; readonly text: string };
type State = "new" | "unchanged" | "differs" | "unknown";
type JobPreview = Times & {
  readonly line: number;
  readonly job_id: string | undefined;
  readonly state: State;
  readonly differs: readonly string[];
  readonly runs: string;
  readonly where: string;
};

const RUNS_CHARS = 100;

/** Prints each job. With --json, it returns the jobs instead. If there is no client, they are validated only locally. */
export async function dryRunImport(
  source: Source,
  tally: ImportTally,
  client: Client | undefined,
  flags: GlobalOptions,
  context: Context,
): Promise<{ readonly sum: string; readonly jobs: readonly object[] }> {
  const upstreams = new KnownUpstreams(client);
  const nowMs = context.io.system.wallMs();
  const calendars = client && new ClusterCalendars(client, nowMs);
  const all: JobPreview[] = [];
  const counts = new Map<State, number>();
  for await (const lines of chunksOf(source)) {
    const refused = await checkLines(lines, client, calendars, nowMs);
    refused.push(...(await upstreams.refused(without(lines, refused))));
    tally.add({ cursor: lines.at(-1)?.line ?? 0, bytes: 0, submitted: 0, refused: refused.length, errors: refused }, refused, []);
    const valid = without(lines, refused);
    const previews = await mapWithExisting(valid, client, nowMs, async (line, job, existing): Promise<JobPreview> => {
      if (job instanceof PawlError) throw job;
      const what = { ...whenOf(job, line.text, calendars, nowMs), runs: workOf(job), where: whereOf(job) };
      return { line: tally.originOf(line).line, job_id: job.job_id, ...compared(job, client, existing), ...what };
    });
    for (const preview of previews) {
      counts.set(preview.state, (counts.get(preview.state) ?? 0) + 1);
      if (flags.json) all.push(preview);
      else for (const line of previewLines(preview)) context.out.line(line);
    }
  }
  const words = { new: "new", unchanged: "unchanged", differs: "changed", unknown: "read" };
  const totals = [...counts].map(([state, count]) => `${count} ${words[state]}`);
  return { sum: [...totals, ...(tally.refused > 0 ? [`${tally.refused} refused`] : [])].join(", "), jobs: all };
}

/** Validates each job without printing it. Falls back to local validation if the cluster doesn't respond. */
export async function checkEach(source: Source, tally: ImportTally, client: Client | undefined, nowMs: number): Promise<void> {
  // Probe with a read first, because an import would wait a long time for a cluster that is down.
  let remote = await client?.calendars.list().then(
    () => client,
    () => undefined,
  );
  for await (const lines of chunksOf(source)) {
    const serverErrors = await checkOnServer(lines, remote).catch((error: unknown) => {
      if (!(error instanceof PawlError)) throw error;
      return undefined;
    });
    if (serverErrors === undefined) remote = undefined;
    const errors = serverErrors ?? checkLocally(lines, nowMs);
    tally.add({ cursor: 0, bytes: 0, submitted: 0, refused: errors.length, errors }, errors, []);
  }
}

function without(lines: readonly Line[], refused: readonly RefusedLine[]): Line[] {
  const failed = new Set(refused.map(({ line }) => line));
  return lines.filter(({ line, text }) => !failed.has(line) && text.trim() !== "");
}

function whenOf(job: NewJob, text: string, calendars: ClusterCalendars | undefined, nowMs: number): Times {
  const trigger = triggerOf(job);
  if (trigger !== undefined) return { schedule: trigger, next: [], notes: [] };
  const spec = specOf(job);
  return timesOf(calendars?.withDays(spec) ?? spec, job.job_id, text, nowMs);
}

async function* chunksOf(source: Source): AsyncGenerator<readonly Line[], void, undefined> {
  if ("brought" in source) {
    const lines = source.brought.jobs.map(({ job }, at) => ({ line: at + 1, text: JSON.stringify(job) }));
    for (let at = 0; at < lines.length; at += limits.bulkChunkLinesMax) yield lines.slice(at, at + limits.bulkChunkLinesMax);
    return;
  }
  const decoder = new TextDecoder();
  let rest = "";
  let line = 0;
  for await (const piece of source.listed.text) {
    const texts = (rest + decoder.decode(piece, { stream: true })).split("\n");
    rest = texts.pop() ?? "";
    const lines = texts.map((text) => ({ line: ++line, text }));
    for (let at = 0; at < lines.length; at += limits.bulkChunkLinesMax) yield lines.slice(at, at + limits.bulkChunkLinesMax);
  }
  if (rest !== "") yield [{ line: line + 1, text: rest }];
}

async function checkLines(
  lines: readonly Line[],
  client: Client | undefined,
  calendars: ClusterCalendars | undefined,
  nowMs: number,
): Promise<RefusedLine[]> {
  const refused = (await checkOnServer(lines, client)) ?? checkLocally(lines, nowMs);
  return [...refused, ...((await calendars?.refused(without(lines, refused))) ?? [])];
}

/** Validates the lines on the server. Returns undefined if there is no server. */
async function checkOnServer(lines: readonly Line[], client: Client | undefined): Promise<RefusedLine[] | undefined> {
  if (client === undefined) return undefined;
  const text = async function* (): AsyncGenerator<Uint8Array, void, undefined> {
    yield utf8Bytes(lines.map((line) => `${line.text}\n`).join(""));
  };
  const refused: RefusedLine[] = [];
  for await (const { errors } of client.jobs.importLines(text(), { dryRun: true })) refused.push(...errors);
  return refused.map((error) => ({ ...error, line: error.line - 1 + (lines[0]?.line ?? 1) }));
}

function checkLocally(lines: readonly Line[], nowMs: number): RefusedLine[] {
  return lines.flatMap((line) => {
    try {
      if (line.text.trim() !== "") normalizeJob(line.text, nowMs);
      return [];
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      return [{ ...line, code: error.code, message: error.message, field: error.field }];
    }
  });
}

function compared(job: NewJob, client: Client | undefined, existing: Job | undefined): Pick<JobPreview, "state" | "differs"> {
  const differs = existing === undefined ? [] : differences(job, existing);
  if (client === undefined) return { state: "unknown", differs };
  return { state: existing === undefined ? "new" : differs.length === 0 ? "unchanged" : "differs", differs };
}

function workOf({ job_type: type, payload }: NewJob): string {
  const fields = typeof payload === "object" && payload !== null ? payload : {};
  if ("image" in fields) return typeable([type, fields.image, ...listIn(fields, "entrypoint"), ...listIn(fields, "command")].map(String));
  if ("command" in fields) return String(fields.command);
  if ("argv" in fields && Array.isArray(fields.argv)) return runAsText(fields.argv) ?? typeable(fields.argv.map(String));
  return "url" in fields ? `${type} ${"method" in fields ? String(fields.method) : "GET"} ${String(fields.url)}` : type;
}

function previewLines({ line, job_id: jobId, state, differs, schedule, next, notes, runs, where }: JobPreview): string[] {
  const verdict = state === "unknown" ? "" : state === "differs" ? `: exists and differs in ${differs.join(", ")}` : `: ${state}`;
  const times = next.map((time, at) => (at === next.length - 1 ? time : time.slice(0, time.lastIndexOf(" "))));
  return [
    `line ${line}: ${jobId ?? "without an id"}${verdict}${next.length === 0 ? `${verdict === "" ? ":" : ","} ${plain(schedule)}` : ""}`,
    ...(next.length === 0 ? [] : [`  ${plain(schedule)}; next ${times.join(", ")}`]),
    ...notes.map((note) => `  ${plain(note)}`),
    `  ${plain(runs.length > RUNS_CHARS ? `${runs.slice(0, RUNS_CHARS)}...` : runs)}`,
    `  runs ${plain(where)}`,
  ];
}

/** Fetches the calendars needed for a dry run, to compute the jobs' due times and predict which jobs would be rejected. */
export class ClusterCalendars {
  private readonly client: Client;
  private readonly nowMs: number;
  /** Cached by name. The value is undefined if the calendar doesn't exist. */
  private readonly days = new Map<string, CalendarDays | undefined>();

  constructor(client: Client, nowMs: number) {
    this.client = client;
    this.nowMs = nowMs;
  }

  /** Returns the lines whose calendar either doesn't exist or excludes all of the job's future runs. */
  async refused(lines: readonly Line[]): Promise<RefusedLine[]> {
    const refused: RefusedLine[] = [];
    for (const line of lines) {
      const message = line.text.includes('"calendar"') ? await this.problem(line.text) : undefined;
      if (message !== undefined) refused.push({ ...line, code: "unprocessable", message, field: "schedule.calendar" });
    }
    return refused;
  }

  private async problem(text: string): Promise<string | undefined> {
    const job = normalizeJob(text, this.nowMs);
    if (job.schedule?.calendar === undefined) return undefined;
    const spec = specOf(job);
    if (spec.kind !== "any" || spec.calendar === undefined) return undefined;
    const { name } = spec.calendar;
    if (!this.days.has(name)) this.days.set(name, await this.read(name));
    if (this.days.get(name) === undefined) return `schedule.calendar: there is no calendar ${name}; import it first`;
    if (scheduleOfJob(this.withDays(spec), hashText(job.job_id ?? "")).nextAfter(this.nowMs) !== undefined) return undefined;
    return `schedule.calendar: the job would never run: all its scheduled times are days off in ${name}`;
  }

  private async read(name: string): Promise<CalendarDays | undefined> {
    const calendar = await this.client.calendars.get(name).catch(ignoreErrors("not_found"));
    return calendar && namedCalendarDays(calendar.dates, calendar.weekend);
  }

  withDays(spec: ScheduleSpec): ScheduleSpec {
    const use = spec.kind === "any" ? spec.calendar : undefined;
    return use === undefined ? spec : ({ ...spec, calendar: { ...use, days: this.days.get(use.name) } } as ScheduleSpec);
  }
}

// Supports dry runs of jobs that have no fixed times. Such a job may be an alert, follow another job, run at boot, or wait for an interval
// after its previous run ends.

const conditions: Readonly<Record<string, string>> = { failure: " fails", completion: " ends" };

/** Describes what triggers the job, like "after a". Returns undefined for a purely time-based job. */
export function triggerOf(job: Fields): string | undefined {
  const upstreams = upstreamsOf(job).map((each) => `${textIn(each, "job_id")}${conditions[textIn(each, "on") ?? ""] ?? ""}`);
  if (upstreams.length > 0) return `after ${upstreams.join(" and ")}`;
  if (isObject(job["alert"])) return `an alert on ${listIn(job["alert"], "on").join(", ")}`;
  const schedule = recordIn(job, "schedule");
  if (schedule["at_boot"] === true) return "at boot";
  if (schedule["after_end"] !== true) return undefined;
  return `${textIn(schedule, "every")?.replace(/[PT]/g, "").toLowerCase()} after each run ends`;
}

function upstreamsOf(job: Fields): Fields[] {
  return listIn(job, "depends_on").filter(isObject);
}

/** Checks that upstream jobs would exist. The server can't check this, because a dry run doesn't create the file's earlier jobs. */
export class KnownUpstreams {
  private readonly client: Client | undefined;
  /** Maps each job id in the file to whether the job runs on every node. */
  private readonly ids = new Map<string, boolean>();

  constructor(client: Client | undefined) {
    this.client = client;
  }

  /** Must be called with the file's valid lines, in order. */
  async refused(lines: readonly Line[]): Promise<RefusedLine[]> {
    const { client, ids } = this;
    if (client === undefined || ids.size >= limits.importIdsKeptMax) return [];
    const jobs = lines.map((line) => ({ line, job: jobInLine(line.text) ?? {} }));
    const idsBefore = (job: Fields): string[] =>
      upstreamsOf(job)
        .map((each) => textIn(each, "job_id") ?? "")
        .filter((id) => !ids.has(id));
    const existing = await client.jobs.find(jobs.flatMap(({ job }) => idsBefore(job)));
    const whyNotAfter = (id: string): string[] => {
      const there = existing.get(id);
      if (there === undefined && !ids.has(id)) return [`${id} is neither in the cluster nor on an earlier line`];
      return (ids.get(id) ?? runsOnEveryNode(there ?? {})) ? [`${id} runs on every node, so no job can run after it`] : [];
    };
    return jobs.flatMap(({ line, job }): RefusedLine[] => {
      const [why] = upstreamsOf(job).flatMap((each) => whyNotAfter(textIn(each, "job_id") ?? ""));
      if (why === undefined) ids.set(textIn(job, "job_id") ?? "", runsOnEveryNode(job));
      return why === undefined ? [] : [{ ...line, code: "unprocessable", message: `depends_on: ${why}`, field: "depends_on" }];
    });
  }
}

// Describes an imported job's schedule for a dry run, with its next times and notes on anything that affects them.

export type Times = { readonly schedule: string; readonly next: readonly string[]; readonly notes: readonly string[] };

const TIMES = 3;
const EXAMPLES = "these times are examples: H depends on the job's id, which is assigned when the job is created";

export function specOf({ schedule, schedule_time: time = "" }: NewJob): ScheduleSpec {
  return schedule === undefined ? { kind: "at", atMs: parseInstant(time, "schedule_time") } : scheduleSpecOf(schedule);
}

/** `spec` is the schedule, including its calendar's days if they are known. `text` is the job's original JSON. */
export function timesOf(spec: ScheduleSpec, jobId: string | undefined, text: string, nowMs: number): Times {
  // Keep a one-off time even if it has passed, since the job is then due immediately.
  const found = [...previewRuns(spec, hashText(jobId ?? ""), spec.kind === "at" ? spec.atMs - 1 : nowMs, true).take(TIMES)];
  const isUnknown = spec.kind === "any" && spec.calendar !== undefined && spec.calendar.days === undefined;
  const notes = [
    jobId === undefined && isHashed(text) ? EXAMPLES : undefined,
    isUnknown ? "these times ignore its calendar, which isn't available here" : undefined,
    daysOffNote(spec, nowMs, found.at(-1)?.eventMs ?? found.at(-1)?.dueMs),
  ];
  const next = found.map(({ dueMs }) => localText(dueMs, timezoneOf(spec)));
  return { schedule: scheduleInWords(spec), next, notes: notes.filter((note) => note !== undefined) };
}

/** Looks for hashed (H) cron fields in the original text, because the normalized job already has numbers in their place. */
function isHashed(text: string): boolean {
  const { schedule } = parseText(text, "the job") as Partial<NewJob>;
  return [schedule, ...(schedule?.any_of ?? [])].some((rule) => rule?.cron !== undefined && hasHash(rule.cron));
}
