// Owns: the routes of jobs. The first five are the ones that others already rely on: names and answers are fixed.

import { hashText } from "../base/checksum.ts";
import { noSuchJob, PawlError } from "../base/errors.ts";
import { formatInstant } from "../base/time.ts";
import { isTimed } from "../definition/spec.ts";
import type { JobSpec } from "../definition/spec.ts";
import type { Change, ChangeOrigin, JobView } from "../jobs/views.ts";
import { Series } from "../schedule/series.ts";
import { timezoneOf } from "../schedule/schedule.ts";
import type { System } from "../system.ts";
import { limits } from "../limits.ts";
import * as answers from "./answers.ts";
import type { Requester } from "./access/authentication.ts";
import { placed, scoped } from "./access/new-jobs.ts";
import type { Backend } from "./backend.ts";
import { calendared, refuseEndedCalendar } from "./job-input/calendar-days.ts";
import { changed, changedJob, notThere } from "./responses/change-result.ts";
import { changeIn, submissionOf } from "./job-input/round-trip.ts";
import { derivedId, timeOrderedId } from "./jobid.ts";
import { presentGraph, presentJob, presentListedJob } from "./present.ts";
import type { Json } from "./present.ts";
import { NO_BODY, PREFIX, route } from "./registry.ts";
import type { Call, Result, Route } from "./registry.ts";
import { writeList } from "./responses/list-json.ts";
import { nextLink, pageLimit, pagesSummary, read } from "./reading.ts";
import { deleteQuery, jobChange, jobsQuery, newJob, noQuery, readQuery, triggering, createQuery, type CreateQuery } from "./schemas.ts";
import { checkSecrets } from "./routes/secrets.ts";
import { etagOf, firstAnswer, updateJob } from "./routes/update-job.ts";
import { jobQuery, wakeJobQuery, type JobsQuery, type NewJobBody } from "./schemas.ts";
import { givenInputs } from "./job-input/inputs.ts";
import { awaitedJob } from "./results/routes.ts";
import { holdRoutes } from "./routes/holds.ts";
import { skipRoutes } from "./routes/skips.ts";
import { refuseCopy } from "./job-input/every-node.ts";
import { scheduleInWords } from "../schedule/words.ts";
import { BulkWriter, type CreateMode } from "../jobs/bulk.ts";
import { fixedTimes, modeOf, restartOf, presentAccepted, specInMode } from "./job-input/if-exists.ts";
import { turnOf } from "./turns.ts";
import { submitBatch } from "./job-input/submit-batch.ts";
import { jobFilterOf } from "./routes/list-filters.ts";
import { erasureRoutes } from "./routes/erasures.ts";
import { jobGroupRoutes } from "./routes/job-groups.ts";
import { scheduleSetRoutes } from "./apply/schedule-sets.ts";
import { signalRoutes } from "./routes/signals.ts";
import { toNodeTime } from "./job-input/caller-clock.ts";
import { RefusalError } from "../jobs/refusals.ts";

export function jobRoutes(backend: Backend, system: System): readonly Route[] {
  return [
    ...fixedRoutes(backend, system), ...aroundRoutes(backend), ...skipRoutes(backend, system), ...holdRoutes(backend),
    ...jobGroupRoutes(backend, system), ...scheduleSetRoutes(backend, system),
    ...signalRoutes(backend, system),
    ...erasureRoutes(backend),
  ];
}

function fixedRoutes(backend: Backend, system: System): readonly Route[] {
  const path = `${PREFIX}/jobs`;
  const one = `${path}/{job_id}`;
  return [
    route({
      method: "POST", path, permission: "jobs:write", reach: "body", change: true, audit: "command",
      summary: "Submits a job. Also accepts a job as GET returns it, and ignores the read-only fields",
      body: newJob, revised: submissionOf, query: createQuery, answers: { 201: answers.submitted, 200: answers.existing },
      handle: (call) => submit(backend, system, call),
    }),
    route({
      method: "PUT", path: one, permission: "jobs:write", reach: "job", change: true, audit: "command",
      summary: "Updates the given fields, including nested ones; null resets a field. Also accepts a job as GET returns it",
      body: jobChange, revised: changeIn, query: noQuery, answers: { 200: answers.updated },
      handle: (call) => updateJob(backend, system, call),
    }),
    route({
      method: "DELETE", path: one, permission: "jobs:write", reach: "job", change: true, audit: "command",
      summary: "Cancels a job and its queued executions. Running executions continue unless running=cancel",
      query: deleteQuery, answers: { 200: answers.cancelled },
      handle: ({ param, query: { running = "leave", ...also }, origin }) => {
        refuseCopy(param("job_id"), "delete");
        return cancelWhole(backend, { kind: "cancel", jobId: param("job_id"), running, ...also }, origin);
      },
    }),
    route({
      method: "GET", path: one, permission: "jobs:read", reach: "job", change: false,
      summary: "Returns a job. A one-off job has the status of its execution",
      query: jobQuery, answers: { 200: answers.job },
      handle: async ({ param, query, origin, caller }) => {
        const jobId = param("job_id");
        const run = query.receipt !== undefined && { awaited: awaitedJob(jobId, query, "receipt", origin) };
        const question = { kind: "job", jobId, ...extrasIn(query), ...run } as const;
        const { answer, headers } = await read(backend, origin, question, query.consistency);
        if (answer.job === undefined) throw noSuchJob(jobId);
        return { body: presentFor(caller)(answer.job), headers: { ...headers, etag: etagOf(answer.job) } };
      },
    }),
    route({
      method: "GET", path, permission: "jobs:read", reach: "list", change: false, isShared: true, summary: `Lists jobs. ${pagesSummary}`,
      query: jobsQuery, answers: { 200: answers.jobs },
      handle: (call) => list(backend, call),
    }),
  ];
}

function aroundRoutes(backend: Backend): readonly Route[] {
  const one = `${PREFIX}/jobs/{job_id}`;
  return [
    route({
      method: "GET", path: `${one}/graph`, permission: "jobs:read", reach: "job", change: false, isShared: true,
      summary: `Returns the jobs upstream and downstream of a job, up to the nearest ${limits.graphNodesMax}`,
      query: readQuery, answers: { 200: answers.graph },
      handle: async ({ param, query, origin }) => {
        const jobId = param("job_id");
        const { answer, headers } = await read(backend, origin, { kind: "graph", jobId }, query.consistency);
        if (answer.graph === undefined) throw notThere(jobId, undefined);
        return { body: presentGraph(answer.graph), headers };
      },
    }),
    route({
      method: "POST", path: `${one}/pause`, permission: "jobs:write", reach: "job", change: true, audit: "command",
      summary: "Pauses a job, so that it no longer becomes due",
      query: noQuery, answers: { 200: answers.paused },
      handle: ({ param, origin }) => changedJob(backend, { kind: "pause", jobId: param("job_id") }, origin),
    }),
    route({
      method: "POST", path: `${one}/resume`, permission: "jobs:write", reach: "job", change: true, audit: "command",
      summary: "Resumes a paused job",
      query: noQuery, answers: { 200: answers.resumed },
      handle: ({ param, origin }) => changedJob(backend, { kind: "resume", jobId: param("job_id") }, origin),
    }),
    route({
      method: "POST", path: `${one}/wake`, permission: "jobs:trigger", reach: "job", change: true, audit: "command",
      summary: "Ends the backoffs and sleeps of a job's runs, or makes a delayed one-off job due now. Never adds a run",
      query: wakeJobQuery, answers: { 200: answers.woken },
      handle: ({ param, query, origin }) => changedJob(backend, { kind: "wake_job", jobId: param("job_id"), only: query.status }, origin),
    }),
    route({
      method: "POST", path: `${one}/trigger`, permission: "jobs:trigger", reach: "job", change: true, audit: "command",
      summary: "Runs a job now, in addition to its schedule. The optional body sets inputs for this run",
      body: triggering, revised: (body) => body ?? NO_BODY, query: noQuery, answers: { 200: answers.triggered },
      handle: async ({ param, body, origin }) => {
        const inputs = givenInputs(body.inputs);
        if (inputs && body.restart) throw new PawlError("unprocessable", "restart: can't be combined with inputs", { field: "restart" });
        const own = { ...(inputs && { inputs }), ...restartOf(body.restart, body.keep_signals) };
        return changedJob(backend, { kind: "trigger", jobId: param("job_id"), ...own }, origin);
      },
    }),
  ];
}

function extrasIn({ actions, details }: Pick<JobsQuery, "actions" | "details">): { withActions?: true; withDetails?: true } {
  return { ...(actions && { withActions: actions }), ...(details && { withDetails: details }) };
}

/** A payload may hold what its maker would not tell everybody. */
function presentFor({ rights }: Requester): (job: JobView) => Json {
  return (job) => {
    const whole = presentJob(job);
    if (rights.may("jobs:payload", job.spec.namespace)) return whole;
    const { payload: _, ...others } = whole;
    return others;
  };
}

/** With thousands that run after it a job goes in several steps, each of which is done once under the caller's key. */
async function cancelWhole(backend: Backend, change: Extract<Change, { kind: "cancel" }>, origin: ChangeOrigin): Promise<Result> {
  for (let step = 0; ; step++) {
    const key = origin.key === undefined || step === 0 ? origin.key : `${origin.key}#${step}`;
    const result = await changedJob(backend, change, { ...origin, key });
    if ((result.body as { status: string }).status !== "cancelling") return result;
  }
}

async function submit(backend: Backend, system: System, call: Call<NewJobBody, CreateQuery>): Promise<Result> {
  const { query, origin, caller } = call;
  const body = toNodeTime(backend, call.header)(call.body);
  const mode = modeOf(query);
  const nowMs = system.wallMs();
  const jobId = body.job_id ?? (origin.key === undefined ? timeOrderedId(nowMs) : derivedId(origin));
  const asked = specInMode(placed(body, caller), mode, backend, nowMs, jobId);
  const spec = scoped(asked, asked.namespace, caller);
  try {
    await checkSecrets(backend, caller.rights, spec, spec.payload);
    // With a mode, an application declares its job at every start, and must still be able to start.
    if (mode === undefined && spec.schedule.kind === "any") refuseEndedCalendar(await calendared(backend, spec.schedule), nowMs);
  } catch (refusal) {
    // This throws unless the request is a repeat. With a mode, sending the repeat on returns all of the first reply.
    const first = await firstAnswer(backend, origin, refusal);
    if (mode === undefined) return { ...first, status: 201 };
  }
  const creation = { kind: "create", jobId, spec } as const;
  const isFixed = fixedTimes(mode, call.header)(body);
  const result = await (mode === undefined ? changed(backend, creation, origin) : submitInMode(backend, creation, mode, origin, isFixed));
  // Only the state knows when such a job is due.
  if (result.status === 200 || mode?.atLatestMs !== undefined) return result;
  const { body: done, headers } = result;
  const schedule = await calendared(backend, spec.schedule);
  const reading = body.schedule?.when !== undefined && isTimed(spec.schedule) && { "pawl-schedule": scheduleInWords(spec.schedule) };
  return { status: 201, headers: { ...headers, ...reading, ...nextRun(jobId, { ...spec, schedule }, system.wallMs()) }, body: done };
}

const writer = new BulkWriter();

async function submitInMode(
  backend: Backend, { jobId, spec }: Extract<Change, { kind: "create" }>, mode: CreateMode, origin: ChangeOrigin, hasFixedTime: boolean,
): Promise<Result> {
  writer.add(jobId, spec, hasFixedTime);
  const { indexOf, refused: [refusal], existing } = await submitBatch(backend, writer.take(), mode, origin);
  if (refusal !== undefined) throw new RefusalError(refusal);
  const body = presentAccepted(jobId, mode, existing?.[0], indexOf(0));
  return { status: body.status === "submitted" ? 201 : 200, headers: { "pawl-applied-index": String(indexOf(0)) }, body };
}

/**
 * When a new job is due next, as its schedule says from now on, and in which zone that is meant. Headers, since others rely on the body
 * as it is.
 */
function nextRun(jobId: string, { schedule, paused }: JobSpec, nowMs: number): Readonly<Record<string, string>> {
  if (!isTimed(schedule)) return {};
  const dueMs = schedule.kind === "at" ? schedule.atMs : new Series(schedule, hashText(jobId), []).firstFrom(nowMs + 1);
  if (paused || (dueMs === 0 && schedule.kind !== "at")) return {};
  return { "pawl-next-run": formatInstant(dueMs), "pawl-timezone": timezoneOf(schedule) };
}

async function list(backend: Backend, { query, url, origin, caller }: Call<unknown, JobsQuery>): Promise<Result> {
  const { sort } = query;
  if (sort && query.job_ids) throw new PawlError("invalid", "sort: can't be combined with job_ids", { field: "sort" });
  const hasPayloads = query.payload === true || query.details === true;
  const most = [hasPayloads ? limits.payloadPageMax : Infinity, query.recent === undefined ? Infinity : limits.recentPageMax];
  const { answer, headers } = await read(
    backend,
    origin,
    {
      kind: "jobs",
      filter: jobFilterOf(query),
      ...(sort && { sort }),
      limit: Math.min(pageLimit(query.limit), ...most, query.actions ? limits.pageDefault : Infinity),
      cursor: query.cursor,
      recent: query.recent,
      ...extrasIn(query),
    },
    query.consistency,
  );
  const present = query.payload === true ? presentFor(caller) : presentListedJob;
  const written = await writeList(answer.page.items, present, turnOf(backend, caller));
  return { ...written, headers: { ...headers, ...nextLink(url, answer.page.cursor) } };
}
