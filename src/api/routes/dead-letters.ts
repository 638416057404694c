// Routes to list, redrive and dismiss dead letters: jobs whose latest execution failed with no retries left.
// (D1) A bulk redrive handles each job at most once, even if the request is retried with the same Idempotency-Key. So if the cluster stops
//      accepting changes partway through, the request can simply fail, and the caller can safely resend it.

import type { Static } from "typebox";
import { forEachLimited } from "../../base/concurrency.ts";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import type { RedriveChoice } from "../../jobs/commandtypes.ts";
import type { Change, ChangeOrigin, DeadLetterQuery, DeadLetterView, FailureView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { changed, changedJob, refusalOf } from "../responses/change-result.ts";
import type { Json } from "../present.ts";
import { nextLink, pageLimit, pagesSummary, read } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { NO_BODY, PREFIX, route, type Result, type Route } from "../registry.ts";
import {
  asideQuery,
  deadLettersQuery,
  errorsQuery,
  executionRedrive,
  redrive,
  redrives,
  type DeadLettersQuery,
  type RedrivesBody,
} from "../schemas.ts";
import { presentCodedError, presentRefusal, type JobRefusal } from "../responses/coded-errors.ts";
import { byJob } from "./list-filters.ts";

export function deadLetterRoutes(backend: Backend): readonly Route[] {
  return [...listRoutes(backend), ...decisionRoutes(backend)];
}

function listRoutes(backend: Backend): readonly Route[] {
  const path = `${PREFIX}/dead-letters`;
  return [
    route({
      ...reads("GET", path, "executions:read", "list"),
      isShared: true,
      summary: `Lists dead letters by job id. The Pawl-Total header counts those that the caller can see. ${pagesSummary}`,
      query: deadLettersQuery,
      answers: { 200: answers.deadLetters },
      handle: async ({ query, url, origin }) => {
        const filter = { ...filterOf(query), ...(query.preview && { preview: previewOf(query) }) };
        const request = { kind: "dead_letters", filter, limit: pageLimit(query.limit), cursor: query.cursor } as const;
        const { answer, headers } = await read(backend, origin, { ...request, ...(query.sort && { sort: query.sort }) }, query.consistency);
        const { items, cursor } = answer.page;
        return { body: items.map(presentLetter), headers: { ...headers, "pawl-total": String(answer.count), ...nextLink(url, cursor) } };
      },
    }),
    route({
      ...reads("GET", `${path}/errors`, "executions:read", "list"),
      isShared: true,
      summary: "Groups dead letters by error, most frequent first. Errors that differ only in numbers are grouped together",
      query: errorsQuery,
      answers: { 200: answers.errors },
      handle: async ({ query, origin }) => {
        const request = { kind: "failures", filter: filterOf(query), ...(query.by === "type" && { isByType: true }) } as const;
        const { answer, headers } = await read(backend, origin, request, query.consistency);
        const { count, matching, paused, failures } = answer;
        return { body: { count, matching, paused, errors: failures.map(presentError) }, headers };
      },
    }),
  ];
}

function decisionRoutes(backend: Backend): readonly Route[] {
  const path = `${PREFIX}/dead-letters`;
  return [
    route({
      ...changes("POST", `${path}/redrive`, "jobs:trigger", "job"),
      summary: "Redrives many dead letters, each at most once, and lists those that were refused. Those with an execution id count as bulk",
      body: redrives,
      answers: { 200: answers.allRedriven },
      handle: ({ body, origin }) => redriveAll(backend, body, origin),
    }),
    route({
      ...changes("POST", `${path}/{job_id}/redrive`, "jobs:trigger", "job"),
      answers: { 200: answers.redriven },
      summary: "Redrives a job whose last execution failed. With an execution id, only if that is still the last one",
      body: redrive,
      revised: (body) => body ?? {},
      handle: ({ param, body, origin }) =>
        changedJob(backend, { kind: "redrive", jobId: param("job_id"), executionId: body.execution_id, ...stepsIn(body) }, origin),
    }),
    route({
      ...changes("POST", `${PREFIX}/executions/{execution_id}/redrive`, "jobs:trigger", "job"),
      answers: { 200: answers.redriven },
      summary: "Redrives a failed execution, if it is its job's latest",
      body: executionRedrive,
      revised: (body) => body ?? NO_BODY,
      handle: async ({ param, body, origin }) => {
        const executionId = param("execution_id");
        const { answer } = await read(backend, origin, { kind: "execution", executionId });
        const jobId = answer.execution?.jobId;
        if (jobId !== undefined) return changed(backend, { kind: "redrive", jobId, executionId, ...stepsIn(body) }, origin);
        throw new PawlError("not_found", `there is no execution ${executionId}`, { field: "execution_id" });
      },
    }),
    route({
      ...changes("DELETE", `${path}/{job_id}`, "jobs:trigger", "job"),
      summary: "Sets a dead letter aside without running it again. The job itself continues",
      query: asideQuery,
      answers: { 200: answers.putAside },
      handle: ({ param, query: { reason = "", execution_id: executionId }, origin }) =>
        changedJob(backend, { kind: "put_aside", jobId: param("job_id"), executionId, reason }, origin),
    }),
  ];
}

function stepsIn({ steps, retry, force }: Omit<RedrivesBody, "jobs">): RedriveChoice {
  const flags = force === true && { force };
  if (retry === undefined) return { ...(steps && { steps }), ...flags };
  if (steps === "fresh") throw new PawlError("unprocessable", "retry: only applies to a run that resumes", { field: "retry" });
  return { steps: "resume", retry, ...flags };
}

function previewOf(query: Static<typeof deadLettersQuery>): RedriveChoice {
  const { preview_steps: steps, preview_retry: retry, preview_force: force = false } = query;
  const choice = stepsIn({ ...(steps && { steps }), ...(retry && { retry: retry.split("\n") }), force });
  return { ...choice, ...(query.preview === "in_bulk" && { isBulk: true }) };
}

function filterOf({ namespace, error, prefix, job_type: jobType, paused, ...others }: DeadLettersQuery): DeadLetterQuery {
  const ofJob = { ...byJob(others), ...(jobType && { jobType }), ...(paused !== undefined && { isPaused: paused }) };
  const { queue, child, error_like: errorLike, error_pattern: errorPattern } = others;
  const group = { ...(errorLike && { errorLike }), ...(errorPattern !== undefined && { errorPattern }) };
  return { namespace, error, prefix, ...ofJob, ...(queue && { queue }), ...group, ...(child !== undefined && { isChild: child }) };
}

function presentHook({ status, endedAtMs }: NonNullable<DeadLetterView["onFailure"]>): Json {
  return { status, ...(endedAtMs !== undefined && { ended_at: formatInstant(endedAtMs) }) };
}

function presentLetter(letter: DeadLetterView): Json {
  const { jobId, executionId, jobType, namespace, status, error, attempts, scheduledAtMs, endedAtMs, failures, sinceMs } = letter;
  return {
    job_id: jobId,
    execution_id: executionId === "" ? null : executionId,
    job_type: jobType,
    namespace,
    status,
    error,
    attempts,
    scheduled_at: formatInstant(scheduledAtMs),
    ended_at: formatInstant(endedAtMs),
    failures,
    failing_since: formatInstant(sinceMs),
    queue: letter.queue,
    ...(letter.expiresAtMs !== undefined && { expires_at: formatInstant(letter.expiresAtMs) }),
    ...(letter.steps !== undefined && { steps: letter.steps }),
    ...(letter.failedStep !== undefined && { failed_step: letter.failedStep }),
    ...(letter.isWorkflow && { workflow: true }),
    ...(letter.forceReason !== undefined && { needs_force: letter.forceReason }),
    ...(letter.undoneReason && { may_be_undone: letter.undoneReason }),
    ...(letter.finalFailure && { final_failure: letter.finalFailure }),
    ...(letter.lostChildren && { needs_retry: letter.lostChildren }),
    ...(letter.redriveWarning && { redrive_warning: letter.redriveWarning }),
    ...(letter.restartWarning && { restart_warning: letter.restartWarning }),
    ...(letter.heldDescendants && { held_descendants: letter.heldDescendants }),
    ...(letter.hasOnCancel !== undefined && { has_on_cancel: letter.hasOnCancel }),
    ...(letter.onFailure && { on_failure: presentHook(letter.onFailure) }),
    ...(letter.cancelEffects && { cancel_effects: letter.cancelEffects }),
    ...(letter.asideWarning && { aside_warning: letter.asideWarning }),
    ...(letter.refusal !== undefined && { refusal: letter.refusal && presentCodedError(letter.refusal) }),
    ...(letter.isPayloadChanged === true && { payload_changed: true }),
    ...(letter.isPaused === true && { paused: true }),
    ...(letter.cursor && { cursor: letter.cursor }),
  };
}

function presentError({ error, count, newestAtMs, jobs, kind }: FailureView): Json {
  const ofType = kind && { job_type: kind.jobType, pattern: kind.pattern, oldest_at: formatInstant(kind.oldestAtMs) };
  return { error, count, newest_at: formatInstant(newestAtMs), jobs, ...ofType };
}

/** Gives each job its own idempotency key, so the whole request is safe to retry (D1). */
async function redriveAll(backend: Backend, body: RedrivesBody, origin: ChangeOrigin): Promise<Result> {
  const left = new Map(body.jobs.map((job) => [`${job.job_id}/${job.execution_id ?? ""}`, job]));
  const refused: JobRefusal[] = [];
  const warnings: Omit<JobRefusal, "code">[] = [];
  let redriven = 0;
  let fatal: PawlError | undefined;
  await forEachLimited(left, limits.redrivesAtOnce, async ([name, job]) => {
    if (fatal !== undefined) return;
    // An execution id comes from a list. A job without one was named by the caller, as in a redrive by id.
    const isBulk = job.execution_id !== undefined || undefined;
    const change: Change = { kind: "redrive", jobId: job.job_id, executionId: job.execution_id, ...stepsIn(body), isBulk };
    const reply = backend.change(change, { ...origin, key: origin.key && `${origin.key}#${name}` });
    const error = await refusalOf(reply.then(({ warning }) => warning && warnings.push({ job_id: job.job_id, message: warning })));
    if (error === undefined) redriven++;
    else if (perJobErrors.has(error.code)) refused.push(presentRefusal(job.job_id, error));
    else if (fatal === undefined || error.outcome === "unknown") fatal = error;
  });
  if (fatal !== undefined) {
    const { code, message, outcome, reason } = fatal;
    throw new PawlError(code, message, { outcome: redriven > 0 ? "unknown" : outcome, reason, cause: fatal });
  }
  return { body: { redriven, refused, ...(warnings.length > 0 && { warnings }) } };
}

/** Errors that affect only one job, and don't abort the request. */
const perJobErrors: ReadonlySet<string> = new Set(["not_found", "conflict", "superseded", "gone", "unprocessable", "key_reused"]);
