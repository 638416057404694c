// Routes for bulk operations on jobs. Once started, an operation runs until it has visited every job, even across leader changes.

import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { selectsDeadLetters, type BackfillSpec, type OperationAction, type Selection } from "../../jobs/operations/table.ts";
import type { OperationView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import type { Json } from "../present.ts";
import { read, span, startTimeSpan, type Reader } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Call, type Result, type Route } from "../registry.ts";
import { backfill, newOperation, readQuery, type BackfillBody, type NewOperationBody } from "../schemas.ts";
import { presentRefusal } from "../responses/coded-errors.ts";
import { checkExactSearch } from "../../protocol/exact-search.ts";
import { searchIn } from "./list-filters.ts";

const CANCEL_FILTERS = ["recurring", "deleted"];
/** These leave out so little that they don't stand in for `all`. */
const WIDE_FILTERS = ["paused", ...CANCEL_FILTERS];
/** These take a paused job only if the filter asks for paused jobs. */
const STARTING: readonly OperationAction[] = ["trigger", "wake", "redrive"];

export function operationRoutes(backend: Backend): readonly Route[] {
  const path = `${PREFIX}/operations`;
  const itemPath = `${path}/{operation_id}`;
  return [
    route({
      ...changes("POST", path, "jobs:trigger", "any"),
      summary: "Starts an operation that pauses, resumes, cancels, triggers, wakes, redrives or sets aside the selected jobs",
      body: newOperation,
      answers: { 202: answers.operation },
      handle: (call) => begin(backend, call),
    }),
    route({
      ...reads("GET", path, "jobs:read", "list"),
      isShared: true,
      summary: "Lists operations running or finished in the last day, newest first. Callers limited to some namespaces see only their own",
      query: readQuery,
      answers: { 200: answers.operations },
      handle: async ({ query, origin }) => {
        const { answer, headers } = await read(backend, origin, { kind: "operations" }, query.consistency);
        return { body: answer.operations.map(presentOperation), headers };
      },
    }),
    route({
      ...reads("GET", itemPath, "jobs:read", "list"),
      summary: "Returns an operation's progress",
      query: readQuery,
      answers: { 200: answers.operation },
      handle: async ({ param, query, origin }) => {
        const id = param("operation_id");
        const { answer, headers } = await read(backend, origin, { kind: "operations", number: Number(id) }, query.consistency);
        return { body: presentOperation(answer.operations[0] ?? throwNotFound(id)), headers };
      },
    }),
    route({
      ...changes("POST", `${itemPath}/cancel`, "jobs:trigger", "any"),
      summary: "Stops an operation. What it has already done is not undone",
      answers: { 200: answers.operation },
      handle: async ({ param, origin }) => {
        const id = param("operation_id");
        await getOperation(backend, id, origin);
        await backend.change({ kind: "end_operation", number: Number(id) }, origin);
        return { body: presentOperation(await getOperation(backend, id, origin)) };
      },
    }),
  ];
}

export function backfillRoutes(backend: Backend, system: System): readonly Route[] {
  return [
    route({
      ...changes("POST", `${PREFIX}/jobs/{job_id}/backfill`, "jobs:trigger", "job"),
      summary: "Starts a backfill of past scheduled times, oldest first, using the current schedule. Returns an operation",
      body: backfill,
      answers: { 202: answers.operation },
      handle: (call) => beginBackfill(backend, system, call),
    }),
  ];
}

async function beginBackfill(backend: Backend, system: System, { body, param, origin }: Call<BackfillBody, unknown>): Promise<Result> {
  const jobId = param("job_id");
  const { only = "missing", max_concurrent: most = 1, dry_run: isDry } = body;
  const nowMs = system.wallMs();
  const { fromMs = 0, toMs = nowMs } = span(body.from, body.to);
  if (toMs > nowMs) {
    throw new PawlError("unprocessable", "to: can't be in the future; later runs start on schedule", { field: "to" });
  }
  const request = { kind: "due_times", jobId, fromMs, toMs, isAll: only === "all" } as const;
  const { found } = (await read(backend, origin, request)).answer;
  if (found === undefined) throw new PawlError("not_found", `there is no job ${jobId} with a schedule`, { field: "job_id" });
  const { times, count, isMore, uid } = found;
  if (count > limits.backfillTimesMax) {
    const problem = `${isMore ? "more than " : ""}${count} runs are ${only === "all" ? "in this range" : "missing"}`;
    const hint = `but a backfill is limited to ${limits.backfillTimesMax}; choose a shorter range`;
    throw new PawlError("unprocessable", `from: ${problem}, ${hint}`, { field: "from" });
  }
  const change = { kind: "backfill", jobId, times, fromMs, toMs, most, isDry, uid } as const;
  const { jobId: id = "", index } = await backend.change(change, origin);
  return {
    status: 202,
    headers: { "pawl-applied-index": String(index) },
    body: presentOperation(await getOperation(backend, id, "itself")),
  };
}

export async function getOperation(backend: Backend, id: string, reader: Reader, namespaces?: readonly string[]): Promise<OperationView> {
  const { answer } = await read(backend, reader, { kind: "operations", number: Number(id), ...(namespaces && { namespaces }) });
  return answer.operations[0] ?? throwNotFound(id);
}

function throwNotFound(id: string): never {
  const kept = `the newest ${limits.operationsKeptMax} are kept for a day after they finish`;
  throw new PawlError("not_found", `there is no operation ${id}; ${kept}`, { field: "operation_id" });
}

async function begin(backend: Backend, { body, origin, caller }: Call<NewOperationBody, unknown>): Promise<Result> {
  const { action, all, rate, dry_run: isDry, running, dependants, steps, force, reason } = body;
  const select = selectionOf(body);
  if (Object.keys(select).every((name) => WIDE_FILTERS.includes(name)) && select.paused !== true && all !== true) {
    const problem = body.select.paused === undefined ? "is empty" : "only leaves out paused jobs";
    throw new PawlError("unprocessable", `select: ${problem}; to select all jobs, set "all": true`, { field: "select" });
  }
  if (action !== "cancel" && (running ?? dependants) !== undefined) {
    const field = running === undefined ? "dependants" : "running";
    throw new PawlError("unprocessable", `${field}: only applies to cancel`, { field });
  }
  if (action !== "redrive" && (steps ?? force) !== undefined) {
    const field = steps === undefined ? "force" : "steps";
    throw new PawlError("unprocessable", `${field}: only applies to redrive`, { field });
  }
  if (action !== "put_aside" && reason !== undefined)
    throw new PawlError("unprocessable", "reason: only applies to put_aside", { field: "reason" });
  const also = {
    ...(reason && { note: reason }),
    ...(running === "cancel" ? { running } : {}),
    ...(dependants === undefined ? {} : { dependants }),
    ...finalityOf(body),
    ...(steps && { steps }),
    ...(force === true && { force }),
  };
  if (action !== "cancel") await checkExactSearch(select.search, (search) => countSelected(backend, origin, action, { ...select, search }));
  const { jobId: id = "", index } = await backend.change({ kind: "operate", action, select, rate, isDry, ...also }, origin);
  const visible = caller.rights.where("jobs:read");
  const operation = await getOperation(backend, id, "itself", visible && [...visible]);
  return { status: 202, headers: { "pawl-applied-index": String(index) }, body: presentOperation(operation) };
}

/** Returns undefined if one read doesn't reach the end. */
async function countSelected(backend: Backend, reader: Reader, action: OperationAction, select: Selection): Promise<number | undefined> {
  const { answer } = await read<"operation_preview">(backend, reader, { kind: "operation_preview", action, select });
  return answer.cursor === undefined ? answer.counts.total + answer.counts.refused : undefined;
}

export function finalityOf({ action, final }: Pick<NewOperationBody, "action" | "final">): { readonly final?: true } {
  if (action !== "cancel" && final !== undefined) throw new PawlError("unprocessable", "final: only applies to cancel", { field: "final" });
  return final === true ? { final } : {};
}

export function selectionOf({ action, select }: Pick<NewOperationBody, "action" | "select">): Selection {
  const { job_type: jobType, last_status: lastStatus, start_time: start, counted_as: countedAs, match, ...others } = select;
  const [empty] = Object.entries(select).find(([, value]) => (typeof value === "string" ? value.trim() === "" : !isSet(value))) ?? [];
  if (empty !== undefined) {
    throw new PawlError("unprocessable", `select.${empty}: is empty; give it a value, or leave it out`, { field: `select.${empty}` });
  }
  if (action === "cancel" && match !== undefined) {
    throw new PawlError("unprocessable", "select.match: too wide for a deletion; use search", { field: "select.match" });
  }
  const subject = action === "redrive" ? "a redrive" : "setting aside";
  if (selectsDeadLetters(action) && start !== undefined) {
    throw new PawlError("unprocessable", `select.start_time: ${subject} can't select by the next run`, { field: "select.start_time" });
  }
  if (selectsDeadLetters(action) && lastStatus !== undefined) {
    const field = "select.last_status";
    throw new PawlError("unprocessable", `${field}: ${subject} selects dead letters, so it can't select by the last run`, { field });
  }
  if (selectsDeadLetters(action) ? countedAs !== undefined : select.error !== undefined) {
    const [field, verb] = selectsDeadLetters(action) ? ["select.counted_as", "doesn't apply"] : ["select.error", "only applies"];
    throw new PawlError("unprocessable", `${field}: ${verb} to redrive and put_aside`, { field });
  }
  if (select.paused !== undefined && action !== "trigger" && action !== "wake" && !selectsDeadLetters(action)) {
    throw new PawlError("unprocessable", "select.paused: only applies to trigger, wake, redrive and put_aside", { field: "select.paused" });
  }
  const misplaced = action === "cancel" ? undefined : Object.keys(select).find((name) => CANCEL_FILTERS.includes(name));
  if (misplaced !== undefined) {
    throw new PawlError("unprocessable", `select.${misplaced}: only applies to cancel`, { field: `select.${misplaced}` });
  }
  const due = start === undefined ? undefined : startTimeSpan(start);
  const sparesPaused = STARTING.includes(action) && select.status !== "paused" && countedAs !== "paused";
  const paused = select.paused ?? (sparesPaused ? false : undefined);
  const named: Selection = { ...others, ...searchIn(select, "select.match"), jobType, countedAs, lastStatus, due, paused };
  return Object.fromEntries(Object.entries(named).filter(([name, value]) => name !== "alerts" && isSet(value)));
}

function isSet(value: unknown): boolean {
  return value !== undefined && (typeof value !== "object" || Object.keys(value ?? {}).length > 0);
}

export function presentOperation(operation: OperationView): Json {
  const { number, action, select, isDry = false, rate, endedAtMs, reason, by, beganAtMs, done, refused, left, refusals } = operation;
  const { jobType, countedAs, lastStatus, due, search, isWide, ...named } = select;
  const start = due && [due.fromMs, due.toMs].map((ms) => (ms === undefined ? "" : formatInstant(ms))).join("/");
  const text = { [isWide ? "match" : "search"]: search };
  const wire = { ...text, job_type: jobType, counted_as: countedAs, last_status: lastStatus, start_time: start };
  const renamed = Object.entries(wire).filter(([, value]) => isSet(value));
  const { backfill: of, steps, force, final, warnings, released, leftRunning = 0 } = operation;
  return {
    operation_id: String(number),
    action,
    select: { ...named, ...Object.fromEntries(renamed) },
    dry_run: isDry,
    rate: rate ?? null,
    status: endedAtMs === 0 ? "running" : reason === undefined ? "done" : "cancelled",
    reason: reason ?? null,
    began_by: by.principal,
    began_at: formatInstant(beganAtMs),
    ended_at: endedAtMs === 0 ? null : formatInstant(endedAtMs),
    done,
    refused,
    left,
    refusals: refusals.map((refusal) => presentRefusal(refusal.jobId, refusal)),
    ...(steps && { steps }),
    ...(force && { force }),
    ...(final && { final }),
    ...(warnings && { warnings: warnings.map(({ jobId, message }) => ({ job_id: jobId, message })) }),
    ...(released && { released_summaries: { count: released.count, job_ids: released.jobIds } }),
    ...(leftRunning > 0 && { left_running: leftRunning }),
    ...(of === undefined ? {} : { backfill: presentBackfill(of) }),
  };
}

function presentBackfill({ jobId, fromMs, toMs, count, most }: BackfillSpec): Json {
  return { job_id: jobId, from: formatInstant(fromMs), to: formatInstant(toMs), due_times: count, max_concurrent: most };
}
