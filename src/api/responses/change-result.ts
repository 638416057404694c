// Sends changes to the core and formats its replies. Also builds the error for a job that is missing or has finished.

import { noSuchJob, PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import type { Change, ChangeOrigin, ChangeReply, JobView } from "../../jobs/views.ts";
import type { Backend } from "../backend.ts";
import { read } from "../reading.ts";
import type { Result } from "../registry.ts";

export async function changed(backend: Backend, change: Change, origin: ChangeOrigin): Promise<Result> {
  const reply = await backend.change(change, origin);
  return { body: replyBody(reply, change), headers: { "pawl-applied-index": String(reply.index) } };
}

function replyBody(reply: ChangeReply, change: Change): Readonly<Record<string, string>> {
  if (change.kind === "save" || change.kind === "wake") return { status: reply.status, execution_id: change.executionId };
  if (change.kind === "cancel_execution") return { status: reply.status, execution_id: reply.executionId ?? change.executionId };
  // Waking a managed job changes nothing that an apply would undo.
  if (change.kind === "wake_job" || change.kind === "summarize") return { status: reply.status, job_id: change.jobId };
  const hasNewRun = (change.kind === "trigger" || change.kind === "redrive") && reply.executionId !== undefined;
  const jobId = reply.jobId ?? ("jobId" in change ? change.jobId : undefined);
  return {
    status: reply.status,
    ...(jobId === undefined ? {} : { job_id: jobId }),
    ...(hasNewRun ? { execution_id: reply.executionId } : {}),
    ...(reply.repeats && { repeats: reply.repeats }),
    ...(reply.warning && { warning: reply.warning }),
    ...(reply.managedBy === undefined ? {} : { managed_by: reply.managedBy }),
  };
}

/** Like `changed`, but if the job has already finished, the error says so and explains how to run it again. */
export async function changedJob(backend: Backend, change: Change & { readonly jobId: string }, origin: ChangeOrigin): Promise<Result> {
  try {
    return await changed(backend, change, origin);
  } catch (error) {
    if (!isNotFound(error)) throw error;
    const { jobId } = change;
    const job = await read(backend, origin, { kind: "job", jobId }).then(
      ({ answer }) => answer.job,
      () => undefined,
    );
    throw notThere(jobId, job);
  }
}

export function isNotFound(error: unknown): error is PawlError {
  return error instanceof PawlError && error.code === "not_found" && error.outcome === "rejected";
}

export function notThere(jobId: string, job: JobView | undefined): PawlError {
  if (job?.endedAtMs === undefined) return noSuchJob(jobId);
  const at = formatInstant(job.endedAtMs);
  // Submitting it again would repeat its stored steps.
  const first = job.status === "failed" || job.status === "unknown" ? "if it is a dead letter, redrive it. Otherwise, " : "";
  const way = `${first}to run it again, delete and resubmit it, or submit it with another id`;
  const text =
    job.status === "cancelled"
      ? `${jobId} was cancelled or deleted; to run it again, submit it again`
      : `${jobId} already finished (${job.status}) at ${at}; ${way}`;
  return new PawlError("not_found", text, { field: "job_id" });
}

export function asRefusal(error: unknown): PawlError {
  if (error instanceof PawlError) return error;
  throw error;
}

export function refusalOf(work: Promise<unknown>): Promise<PawlError | undefined> {
  return work.then(() => undefined, asRefusal);
}
