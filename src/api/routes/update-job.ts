// Handles PUT /jobs/{job_id}. The route reads the job and merges the update into it. It then sends the result to the leader, along with the
// revision that it read.
// (U1) The leader rejects the update if that revision is outdated. The route retries a few times, unless the caller set a precondition.
// (U2) Before returning an error that depends on the job's current state, the route looks up the Idempotency-Key. A request that already
//      succeeded gets its original response, whatever has happened to the job since (H11a).

import { PawlError } from "../../base/errors.ts";
import { isTemplateTag } from "../../definition/pod-templates.ts";
import type { ChangeOrigin, JobVersion, JobView } from "../../jobs/views.ts";
import type { JobPatch } from "../../definition/spec.ts";
import { secretNamesIn } from "../../jobs/run-secrets.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Requester } from "../access/authentication.ts";
import { scoped } from "../access/new-jobs.ts";
import type { Backend } from "../backend.ts";
import { checkValue } from "../json.ts";
import { changed, changedJob, isNotFound, notThere } from "../responses/change-result.ts";
import { isCompletePatch, mergedChange } from "../job-input/merge-patch.ts";
import { isPrivateQueue } from "../../definition/queues.ts";
import { jobPatchOf } from "../parse.ts";
import { expandPatchPhrase } from "../job-input/schedule.ts";
import { presentMergeable } from "../present.ts";
import { HttpRefusal } from "../problem.ts";
import { read } from "../reading.ts";
import type { Call, Result } from "../registry.ts";
import type { JobChangeBody } from "../schemas.ts";
import { checkSecrets } from "./secrets.ts";
import { refuseCopy } from "../job-input/every-node.ts";
import { withoutPayloadDetails } from "../job-input/redacted-errors.ts";
import { refuseBackupJob } from "../job-input/backup-job.ts";
import { toNodeTime } from "../job-input/caller-clock.ts";

/** The job versions that the caller accepts, from If-Match or the `revision` field. */
type Condition = readonly { readonly uid: number | undefined; readonly revision: number }[];

/** The ETag includes the uid, so it is never reused, even if the job is deleted and recreated. */
export function etagOf({ uid, revision }: JobVersion): string {
  return `"${uid}.${revision}"`;
}

export async function updateJob(backend: Backend, system: System, call: Call<JobChangeBody, unknown>): Promise<Result> {
  const { param, header, origin, caller } = call;
  const body = toNodeTime(backend, header)(call.body);
  const jobId = param("job_id");
  refuseCopy(jobId, "change");
  refuseBackupJob(jobId);
  if (body.job_id !== undefined && body.job_id !== jobId) {
    throw new PawlError("invalid", "job_id: differs from the id in the path; a job's id can't be changed", { field: "job_id" });
  }
  const condition = parsePrecondition(header("if-match"), body.revision);
  for (let tries = 1; ; tries++) {
    const isRead = condition !== undefined || needsJob(body) || body.alert !== undefined;
    const job = isRead ? (await read(backend, origin, { kind: "job", jobId })).answer.job : undefined;
    const exists = job !== undefined && job.endedAtMs === undefined;
    const built = buildPatch(backend, body, jobId, job, condition, system.wallMs());
    if (built instanceof PawlError) {
      if (!isRead) throw built;
      if (!exists) return firstAnswer(backend, origin, notThere(jobId, job));
      const redacted = withoutPayloadDetails(built, caller.rights, job.spec.namespace, "the current one isn't valid with this change");
      return firstAnswer(backend, origin, body.payload === undefined ? redacted : built);
    }
    const patch = job === undefined ? built : scoped(built, job.spec.namespace, caller);
    const change = { kind: "update", jobId, patch, ...(job && { from: { uid: job.uid, revision: job.revision } }) } as const;
    if (!exists) return changedJob(backend, change, origin);
    try {
      await checkPatchSecrets(backend, caller, jobId, job, built);
    } catch (refusal) {
      return firstAnswer(backend, origin, refusal);
    }
    try {
      return await changed(backend, change, origin);
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
    // The job was changed or deleted concurrently (U1). The next read shows which.
    if (tries >= limits.changeMergesMax) throw new PawlError("conflict", `${jobId} keeps changing; retry the update`);
  }
}

/** True if the job must be read first, because the update depends on fields that aren't in the request. */
function needsJob(body: JobChangeBody): boolean {
  if (body.job_type === undefined && (body.exit_codes || body.status_codes || body.wait_for_target)) return true;
  if (body.inputs != null || body.expires || body.rate || body.burst || body.keep || body.concurrency_key === null) return true;
  if (isPrivateQueue(body.queue ?? "")) return true;
  // These fields depend on each other: the payload must be valid for the job type, and the payload's pod template adds a tag to the
  // placement. If the update sets only some of the fields, the rest must come from the stored job.
  const related = [body.payload, body.job_type, body.placement];
  if (related.includes(undefined) && related.some((field) => field !== undefined)) return true;
  // We need the stored job to tell whether a pod template's tag is left over from the current payload. We also need it to look up secrets,
  // because they belong to the job's namespace.
  if (body.placement?.tags?.some(isTemplateTag) === true || secretNamesIn(body.payload).length > 0) return true;
  return !isCompletePatch(body) || typeof body.max_concurrent === "number";
}

/** Returns errors instead of throwing, so the Idempotency-Key can be checked first (U2). Doesn't check that the job exists. */
function buildPatch(
  backend: Backend,
  body: JobChangeBody,
  jobId: string,
  job: JobView | undefined,
  condition: Condition | undefined,
  nowMs: number,
): JobPatch | PawlError {
  try {
    if (job !== undefined && condition !== undefined) checkCondition(condition, job);
    const current = job && presentMergeable(job.spec);
    const change = body.schedule ? { ...body, schedule: expandPatchPhrase(body.schedule, current?.schedule, nowMs) } : body;
    const patch = jobPatchOf(mergedChange(change, current), backend, nowMs, jobId, job?.spec);
    checkPayload(backend, body, job);
    return patch;
  } catch (error) {
    if (error instanceof PawlError) return error;
    throw error;
  }
}

async function checkPatchSecrets(
  backend: Backend,
  caller: Requester,
  jobId: string,
  job: JobView | undefined,
  { payload }: JobPatch,
): Promise<void> {
  if (secretNamesIn(payload).length === 0) return;
  const { spec } = job ?? (await read(backend, caller, { kind: "job", jobId })).answer.job ?? {};
  if (spec !== undefined) await checkSecrets(backend, caller.rights, spec, payload);
}

/** Validates the payload against the job type. If the update sets only one of them, the other comes from the job. */
function checkPayload(backend: Backend, { job_type, payload }: JobChangeBody, job: JobView | undefined): void {
  if (payload === undefined && job_type === undefined) return;
  const isWhole = payload !== undefined && job_type !== undefined;
  const jobType = job_type ?? job?.spec.class.jobType;
  if (jobType === undefined || (!isWhole && job === undefined)) return;
  const isAlert = job?.spec.schedule.kind === "alert";
  const updated = { job_type: jobType, payload: (payload === undefined ? job?.spec.payload : payload) ?? null };
  if (!isWhole) checkValue(updated, "the body");
  backend.validatePayload(jobType, updated.payload, isAlert);
}

/** Replays the original response for this Idempotency-Key, or throws `refusal` if there is none (U2). */
export async function firstAnswer(backend: Backend, origin: ChangeOrigin, refusal: unknown): Promise<Result> {
  if (origin.key === undefined) throw refusal;
  try {
    // Look up the Idempotency-Key with a dummy update. No job has an empty id, so the update fails unless the key was used before.
    return await changed(backend, { kind: "update", jobId: "", patch: {} }, origin);
  } catch (error) {
    throw isNotFound(error) ? refusal : error;
  }
}

/** Matches an ETag, including the weak form that compressing proxies produce, or a bare revision number. */
const TAG = /^(?:W\/)?"?(?:(\d{1,15})\.)?(\d{1,10})"?$/;

export function parsePrecondition(header: string | undefined, bodyRevision: number | undefined): Condition | undefined {
  if (header === undefined || header.trim() === "*")
    return bodyRevision === undefined ? undefined : [{ uid: undefined, revision: bodyRevision }];
  return header.split(",").map((text) => {
    const [, uid, revision] = TAG.exec(text.trim()) ?? [];
    if (revision !== undefined) return { uid: uid === undefined ? undefined : Number(uid), revision: Number(revision) };
    const field = "If-Match";
    throw new PawlError("invalid", `${field}: expected the job's ETag or revision, got ${JSON.stringify(text)}`, { field });
  });
}

export function checkCondition(condition: Condition, { jobId, uid, revision }: JobView): void {
  if (condition.some((from) => from.revision === revision && (from.uid ?? uid) === uid)) return;
  const was = condition.map((from) => from.revision);
  const since = was.includes(revision) ? "was deleted and recreated" : `is now at revision ${revision}, not ${was.join(" or ")}`;
  throw new HttpRefusal(412, "conflict", "The job has changed", `${jobId} ${since}; reload it and make your change again`);
}
