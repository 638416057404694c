// Prints command results. Extra notes, such as a job's next run and its blockers, go to stderr to keep stdout clean.

import { PawlError } from "../../base/errors.ts";
import type { Client, Job, Occurrence, Placement, Submitted, Why } from "../../client/index.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import { stillEveryNodeNote } from "../flags/placement.ts";
import { upcomingText } from "./timestamps.ts";
import { fieldTable } from "../views.ts";
import { nodeTag } from "../../definition/copies.ts";
import { managerText, splitScheduleSet } from "../../definition/managers.ts";
import { withRetryFlags } from "./error-messages.ts";

export function showOne(value: object, options: GlobalOptions, { out }: Context): void {
  if (options.json) return out.json(value);
  const { head, rows } = fieldTable(value, out);
  out.table(head, rows);
}

const doneFields: ReadonlySet<string> = new Set(["status", "job_id", "execution_id", "queue", "node_id"]);

/** Prints the result of a change, like "submitted report-1". */
export function showDone(value: object, options: GlobalOptions, { out, io }: Context): void {
  if (options.json) return out.json(value);
  const words = Object.entries(value)
    .filter(([name]) => doneFields.has(name))
    .map(([, text]) => plain(text));
  out.line(words.join(" ").replace(/^put_aside /, "set aside "));
  if ("managed_by" in value) io.stderr.write(`note: ${plain(managedNote(value))}\n`);
  if ("warning" in value) showWarnings([{ message: String(value.warning) }], io);
}

export function showWarnings(warnings: readonly { readonly message: string }[], { stderr }: Context["io"]): void {
  for (const { message } of warnings) stderr.write(`warning: ${plain(withRetryFlags(message))}\n`);
}

/** Prints "deleted" instead of the API's status "cancelled", which would suggest that only a run was stopped. */
export function showDeleted(value: object, options: GlobalOptions, context: Context): void {
  showDone(options.json ? value : { ...value, status: "deleted" }, options, context);
}

/** A run that is due within this time is reported as running now. */
const NOW_MS = 1_000;

export function printNextRun({ next_run: at, timezone }: Omit<Submitted, "status">, why: Why | undefined, { io, clock }: Context): void {
  if (at === undefined) return;
  const inMs = Date.parse(at) - clock.nowMs();
  const isBlocked = (why?.blocked_by ?? []).length > 0;
  if (inMs < NOW_MS) return isBlocked ? undefined : void io.stderr.write(`${dueNowText(why?.waiting_for?.text)}\n`);
  const when = upcomingText(at, timezone ?? "UTC", clock.nowMs(), io.stderr.isTTY === true ? io.env : undefined);
  io.stderr.write(`${isBlocked ? "due" : "runs"} next at ${plain(when)}\n`);
}

const TIMES_SHOWN = 3;

/** Shows how a phrase or a series was understood: Pawl's description of the schedule, and its next times. */
export async function printSchedule(jobId: string, client: Client, { io, clock }: Context): Promise<void> {
  const fromMs = clock.nowMs() - NOW_MS;
  const job = await bestEffort(client.jobs.get(jobId));
  if (job === undefined) return;
  const { schedule, schedule_text: text = "", schedule_time: at } = job;
  const runs = (await bestEffort(nextRuns(job, fromMs, client))) ?? [job.next_run ?? at ?? []].flat().map((each): Run => ({ at: each }));
  const zone = schedule?.timezone ?? schedule?.any_of?.find(({ timezone }) => timezone !== undefined)?.timezone ?? "UTC";
  const env = io.stderr.isTTY === true ? io.env : undefined;
  const times = runs.map((run) => upcomingText(run.at, zone, clock.nowMs(), env, run.event_time));
  const none = job.status === "paused" ? "it is paused" : "it has no runs left";
  io.stderr.write(`${[text, ...(times.length === 0 ? [none] : times)].map((line) => plain(line)).join("\n  ")}\n`);
}

type Run = Pick<Occurrence, "at" | "event_time">;

/** A preview can't know which events have had their run. */
async function nextRuns({ job_id: id, schedule }: Job, fromMs: number, { jobs, schedules }: Client): Promise<Run[] | undefined> {
  if (schedule?.before !== undefined) {
    const found = await jobs.occurrences(id, { from: new Date(fromMs).toISOString(), limit: TIMES_SHOWN });
    return found.filter(({ status, event_time: event }) => event !== undefined && status !== "skipped" && status !== "cancelled");
  }
  const [preview] = schedule === null ? [] : await schedules.preview([{ ...schedule, job_id: id, count: TIMES_SHOWN }]);
  return preview !== undefined && "next" in preview ? preview.next.map((at) => ({ at })) : undefined;
}

export async function warnIfEveryNode(jobId: string, client: Client, { io }: Context): Promise<void> {
  const job = await bestEffort(client.jobs.get(jobId));
  const note = job && stillEveryNodeNote(job);
  if (note !== undefined) io.stderr.write(`${note}\n`);
}

function dueNowText(wait: string | undefined): string {
  if (wait === undefined) return "runs now";
  return `due now, but ${wait.startsWith("waits ") ? "" : "waits: "}${plain(wait)}`;
}

export function whyNow(jobId: string, client: Client): Promise<Why | undefined> {
  return bestEffort(client.jobs.why(jobId));
}

/** The reasons why a job can't start. Undefined if the request fails, as when the caller lacks permission. */
type Blockers = Why["blocked_by"];

export async function blockersOf(jobId: string, client: Client): Promise<Blockers> {
  return (await whyNow(jobId, client))?.blocked_by;
}

export function tellBlockers(blockers: Blockers, { io }: Context): void {
  for (const { reason, text, next_step: next } of blockers ?? []) {
    io.stderr.write(`${reason === "paused" ? "it can't start while" : "it can't start now:"} ${plain(text)}\n${plain(next)}\n`);
  }
}

/** Prints a command's result. If something keeps the job from starting, prints that too. */
export async function showStarted(done: { readonly job_id: string }, options: GlobalOptions, context: Context): Promise<void> {
  showDone(done, options, context);
  if (!options.json) tellBlockers(await blockersOf(done.job_id, context.connect(options)), context);
}

/** Ignores API errors in a follow-up request, because the command itself has already succeeded. */
export function bestEffort<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => (error instanceof PawlError ? undefined : Promise.reject(error)));
}

/** Warns if no node has the job's tags. It isn't an error, since a matching node may join later. */
export async function tellPlaces({ tags = [], mode = "all" }: Placement = {}, client: Client, { io }: Context): Promise<void> {
  if (tags.length === 0) return;
  const nodes = await bestEffort(client.nodes.list());
  const fits = (own: readonly string[]): boolean => tags[mode === "any" ? "some" : "every"]((tag) => own.includes(tag));
  if (nodes === undefined || nodes.some((node) => fits([...node.tags, nodeTag(node.node_id)]))) return;
  const what = tags.length === 1 ? "the tag" : `${mode} of the tags`;
  const then = "the job waits until a matching node joins; `pawl node ls` shows each node's tags";
  io.stderr.write(`no node has ${what} ${plain(tags.join(", "))}: ${then}\n`);
}

function managedNote({ managed_by: name, status }: { readonly managed_by: unknown; readonly status?: unknown }): string {
  const isPause = status === "paused" || status === "resumed";
  if (splitScheduleSet(String(name)) !== undefined) {
    return `\`${managerText(String(name))}\` manages this job. The next call ${isPause ? "leaves this as it is" : "undoes this"}`;
  }
  const then = isPause ? "undoes this only if the job's file sets `paused`" : "undoes this, unless you change the files too";
  return `\`pawl apply --name ${String(name)}\` manages this job. The next apply ${then}`;
}
