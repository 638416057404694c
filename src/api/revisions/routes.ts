// Routes for a job's revisions. A rollback is an ordinary update. Only callers who can read the audit log see who made a change.

import { PawlError } from "../../base/errors.ts";
import {
  diffQuery,
  diffResponse,
  revisionsResponse,
  rollbackBody,
  type JobRevision,
  type JobRevisions,
  type RevisionChange,
  type RevisionChanges,
} from "../../protocol/revisions.ts";
import { splitCopyId } from "../../definition/copies.ts";
import { isTimed, type JobPatch, type JobSpec } from "../../definition/spec.ts";
import { ownCommit } from "../../jobs/managed/types.ts";
import type { Consistency, JobView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Requester } from "../access/authentication.ts";
import { scoped } from "../access/new-jobs.ts";
import * as answers from "../answers.ts";
import { DUE_FIELD, patchOf } from "../apply/decide.ts";
import { fieldChanges, jobFields, parseSpec } from "../apply/desired-state.ts";
import type { Backend } from "../backend.ts";
import { changed, isNotFound, notThere } from "../responses/change-result.ts";
import { refuseCopy } from "../job-input/every-node.ts";
import { withoutPayloadDetails } from "../job-input/redacted-errors.ts";
import { read, type Reader } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Call, type Result, type Route } from "../registry.ts";
import { readQuery } from "../schemas.ts";
import { checkSecrets } from "../routes/secrets.ts";
import { checkEventsLeft, checkFuture } from "../job-input/schedule.ts";
import { checkCondition, etagOf, firstAnswer, parsePrecondition } from "../routes/update-job.ts";
import { refuseBackupJob } from "../job-input/backup-job.ts";
import type { StoredAuditRecord } from "../../jobs/access/audit-record.ts";
import { utf8Bytes } from "../../base/bytes.ts";
import { formatInstant } from "../../base/time.ts";
import { specFrom, specText } from "../../definition/stored.ts";
import { applyUndo, onlyRevision, readChanges, type OldestRevision, type Turn } from "../../jobs/past.ts";
import { fullHistory } from "../why/past-state.ts";

/** When looking for the record of a job's creation, search at most this many audit records with the same timestamp. */
const RECORDS_SEARCHED = 128;

export function revisionRoutes(backend: Backend, system: System): readonly Route[] {
  const jobPath = `${PREFIX}/jobs/{job_id}`;
  return [
    route({
      ...reads("GET", `${jobPath}/revisions`, "jobs:read", "job"),
      summary: `Lists who changed the job, when and how, newest first: the current revision and up to ${limits.revisionsKeptMax} before it`,
      query: readQuery,
      answers: { 200: revisionsResponse },
      handle: async ({ param, query, origin, caller: { rights } }) => {
        const { job, headers } = await readJob(backend, origin, param("job_id"), query.consistency);
        const { namespace } = job.spec;
        const access = { seesPayload: rights.may("jobs:payload", namespace), seesNames: rights.may("audit:read", namespace) };
        const revisions = await Promise.all(
          revisionHistory(job, access).map(async (each) => {
            if (each.action !== "created") return each;
            const { by, apply } = await creatorOf(backend, job);
            return { ...each, by: access.seesNames ? by : null, ...(apply && { apply }) };
          }),
        );
        const managed = await driftOf(backend, job, access.seesPayload);
        return { body: { job_id: job.jobId, revision: job.revision, revisions, ...(managed && { managed }) }, headers };
      },
    }),
    route({
      ...reads("GET", `${jobPath}/diff`, "jobs:read", "job"),
      summary: "Lists the fields that differ between two revisions of the job",
      query: diffQuery,
      answers: { 200: diffResponse },
      handle: async ({ param, query, origin, caller }) => {
        const { job, headers } = await readJob(backend, origin, param("job_id"), query.consistency);
        const { to = job.revision, from = Math.max(1, to - 1) } = query;
        const seesPayload = caller.rights.may("jobs:payload", job.spec.namespace);
        const changes = changesBetween(specOfRevision(job, from, "from"), specOfRevision(job, to, "to"), seesPayload);
        return { body: { job_id: job.jobId, from, to, ...changes }, headers };
      },
    }),
    route({
      ...changes("POST", `${jobPath}/rollback`, "jobs:write", "job"),
      summary: "Creates a new revision from an earlier one, without pausing or resuming the job. Accepts If-Match, like PUT",
      body: rollbackBody,
      answers: { 200: answers.updated },
      handle: (call) => rollBack(backend, system, call),
    }),
  ];
}

type ReadJob = { readonly job: JobView; readonly headers: Readonly<Record<string, string>> };

async function readJob(backend: Backend, reader: Reader, jobId: string, consistency: Consistency | undefined): Promise<ReadJob> {
  const { answer, headers } = await read(backend, reader, { kind: "job", jobId }, consistency);
  const { job } = answer;
  if (job === undefined) throw notThere(jobId, undefined);
  return { job, headers: { ...headers, etag: etagOf(job) } };
}

/** Finds the job's creator, which only the audit log records. A stale read is enough, because this node just read the job. */
async function creatorOf(backend: Backend, job: JobView): Promise<Pick<JobRevision, "by" | "apply">> {
  const { jobId, uid, createdAtMs, managedBy } = job;
  const request = { kind: "audit", book: "work", atMs: createdAtMs, limit: RECORDS_SEARCHED } as const;
  const { items } = (await read(backend, "itself", request, "stale")).answer.page;
  const record = items.find(({ action, target }) => action === "job.create" && target === jobId);
  if (record !== undefined) {
    const [name, commit = null] = ["apply", "commit"].map((key) => record.change?.[key]?.[1] as string | undefined);
    return { by: record.principal, ...(name !== undefined && { apply: { name, commit } }) };
  }
  if (managedBy === undefined) return { by: await batchCreatorOf(backend, job) };
  // A large `pawl apply` doesn't write an audit record for each job. Instead, look up who last applied the set that the job belongs to.
  const { row } = (await read(backend, "itself", { kind: "managed_set", set: managedBy, limit: 1 }, "stale")).answer;
  if (row === undefined || uid < row.apply) return { by: await batchCreatorOf(backend, job) };
  return { by: row.by, apply: { name: managedBy, commit: ownCommit(row) ?? null } };
}

async function batchCreatorOf(backend: Backend, { jobId, createdAtMs, spec }: JobView): Promise<string | null> {
  // A per-node copy has no creator to report, because Pawl itself creates copies, for example when a node joins.
  if (splitCopyId(jobId) !== undefined) return null;
  const request = { kind: "audit", book: "work", minuteOfMs: createdAtMs, limit: limits.pageMax } as const;
  const { items } = (await read(backend, "itself", request, "stale")).answer.page;
  return onlyCreator(items, createdAtMs, spec.namespace) ?? null;
}

async function driftOf(backend: Backend, { jobId, managedBy: name }: JobView, seesPayload: boolean): Promise<JobRevisions["managed"]> {
  if (name === undefined) return undefined;
  const request = { kind: "managed_items", set: name, items: [{ kind: "job", id: jobId, text: "" }] } as const;
  const [item] = (await read(backend, "itself", request, "stale")).answer.looks;
  if (typeof item !== "object" || item.row === undefined || item.text === undefined) return { name, changes: [] };
  const applied = parseSpec(item.row.text);
  const drift = changesBetween(applied, parseSpec(item.text), seesPayload);
  // Resuming a job by hand counts as drift from the applied file. Pausing it by hand doesn't, because the stored definition can't
  // distinguish `paused: false` from an omitted `paused`.
  const isResumed = applied.paused && item.job?.isPaused === false && !item.job.hasEnded;
  return { name, ...drift, changes: isResumed ? [...drift.changes, { field: "paused", from: true, to: false }] : drift.changes };
}

/** The update is conditional on the revision that was read, so it can't mix with a concurrent change. */
async function rollBack(backend: Backend, system: System, call: Call<{ readonly to: number }, unknown>): Promise<Result> {
  const { param, header, body, origin, caller } = call;
  const jobId = param("job_id");
  refuseCopy(jobId, "change");
  refuseBackupJob(jobId);
  const condition = parsePrecondition(header("if-match"), undefined);
  for (let tries = 0; tries < limits.changeMergesMax; tries++) {
    const { job } = (await read(backend, origin, { kind: "job", jobId })).answer;
    let patch: JobPatch;
    try {
      if (job === undefined || job.endedAtMs !== undefined) throw notThere(jobId, job);
      if (condition !== undefined) checkCondition(condition, job);
      patch = await rollbackPatch(backend, caller, job, body.to, system.wallMs());
    } catch (refusal) {
      return firstAnswer(backend, origin, refusal);
    }
    try {
      return await changed(backend, { kind: "update", jobId, patch, from: { uid: job.uid, revision: job.revision } }, origin);
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }
  throw new PawlError("conflict", `${jobId} keeps changing; retry the rollback`);
}

/** Revalidates the old revision, in case its job type has been disabled, a secret has been deleted, or its schedule has ended. */
async function rollbackPatch(backend: Backend, caller: Requester, job: JobView, to: number, nowMs: number): Promise<JobPatch> {
  const wanted = specOfRevision(job, to, "to");
  const { schedule, payload } = wanted;
  const { jobType } = wanted.class;
  const isRetimed = fieldChanges(jobFields(job.spec), jobFields(wanted), undefined).some(({ field }) => DUE_FIELD.test(field));
  if (isRetimed && schedule.kind === "at" && schedule.atMs <= nowMs) {
    const why = `the time of revision ${to} has passed, so the job would run immediately; update its other fields instead`;
    throw new PawlError("unprocessable", why, { field: "to" });
  }
  if (isRetimed && isTimed(schedule)) checkFuture(schedule, job.jobId, nowMs);
  if (isRetimed) checkEventsLeft(schedule, nowMs);
  const patch = patchOf(job.spec, wanted, isRetimed);
  if ("payload" in patch || patch.class?.jobType !== undefined) {
    try {
      backend.validatePayload(jobType, payload, schedule.kind === "alert");
      await checkSecrets(backend, caller.rights, wanted, payload);
    } catch (error) {
      throw withoutPayloadDetails(error, caller.rights, wanted.namespace, `the one in revision ${to} is no longer valid`);
    }
  }
  return scoped(patch, wanted.namespace, caller);
}

// Infers who created a job when the audit log has no record for that specific job. This happens if the job came in a batch, or if several
// actions were combined into one record.

/** Matches the target of a batch's audit record. Job ids never contain a space. */
const BATCH = /^\d+ jobs$/;

/**
 * Works out who created a job from that minute's audit records. It could be anyone who submitted a batch at `createdAtMs`. It could also be
 * anyone whose changes were too frequent to be audited one by one. Returns undefined unless there is exactly one candidate.
 */
export function onlyCreator(records: readonly StoredAuditRecord[], createdAtMs: number, namespace: string): string | undefined {
  const candidates = new Set<string>();
  const counts = new Map<string, number>();
  for (const { action, at, count, principal, target = "", namespace: where } of records) {
    const atMs = Date.parse(at);
    // If a batch spans several namespaces, its audit record doesn't name any of them.
    if (action !== "job.create" || count !== undefined || atMs > createdAtMs || (where ?? namespace) !== namespace) continue;
    const key = `${principal} ${where ?? ""}`;
    const written = (counts.get(key) ?? 0) + 1;
    counts.set(key, written);
    if (written >= limits.auditWholePerMinute || (atMs === createdAtMs && BATCH.test(target))) candidates.add(principal);
  }
  return candidates.size === 1 ? [...candidates][0] : undefined;
}

// Rebuilds a job's earlier revisions from its current spec and change history, and lists what each one changed.

type StoredRevision = OldestRevision & { readonly spec: JobSpec };
type RevisionAccess = { readonly seesPayload: boolean; readonly seesNames: boolean };

const actions = { pause: "paused", resume: "resumed", reschedule: "changed", edit: "changed", delete: "deleted" } as const;

/** Returns revisions newest first. Consecutive revisions with the same fields share one `spec`. */
export function storedRevisions(job: JobView): StoredRevision[] {
  const { turns = [], oldest = onlyRevision(job, job.revision) } = readChanges(job, job.revision) ?? {};
  const revisions: StoredRevision[] = [];
  let { spec } = job;
  let stored = utf8Bytes(job.storedSpec ?? "");
  for (const { revision, undo, atMs, did, by, apply } of turns.toReversed()) {
    if (revision === undefined) continue;
    revisions.push({ revision, atMs, did, by, apply, spec });
    if (undo === undefined) continue;
    stored = applyUndo(stored, undo);
    spec = specFrom(stored);
  }
  return [...revisions, { ...oldest, spec }];
}

/** Returns a revision's spec. If the history skips that revision, the one before it is used. `field` is for error messages. */
export function specOfRevision(job: JobView, wanted: number, field: string): JobSpec {
  const revisions = storedRevisions(job);
  const found = wanted > job.revision ? undefined : revisions.find(({ revision }) => revision <= wanted);
  if (found !== undefined) return found.spec;
  const oldest = revisions.at(-1)?.revision;
  const available = oldest === job.revision ? `only revision ${oldest}` : `revisions ${oldest} to ${job.revision}`;
  const why = wanted > job.revision ? "doesn't exist" : "is no longer kept";
  throw new PawlError("unprocessable", `revision ${wanted} ${why}: ${job.jobId} has ${available}`, { field });
}

function changesBetween(from: JobSpec, to: JobSpec, seesPayload: boolean): RevisionChanges {
  const all: RevisionChange[] = from === to ? [] : fieldChanges(jobFields(from), jobFields(to), undefined);
  // Hide the payload's keys as well as its values.
  const others = seesPayload ? all : all.filter(({ field }) => !/^payload(?:\.|$)/.test(field));
  const changes = others.length === all.length ? all : [{ field: "payload", hidden: true }, ...others];
  const more = changes.length - limits.revisionChangesMax;
  return more > 0 ? { changes: changes.slice(0, limits.revisionChangesMax), more } : { changes };
}

/** Lists the revisions newest first, interleaved with actions that created no revision. */
export function revisionHistory(job: JobView, { seesPayload, seesNames }: RevisionAccess): JobRevision[] {
  const revisions = storedRevisions(job);
  const texts = revisions.map(({ spec }) => specText({ ...spec, paused: false }));
  const entry = ({ revision, atMs, did, by, apply }: OldestRevision | Turn): JobRevision => ({
    revision: revision ?? null,
    at: atMs === undefined ? null : formatInstant(atMs),
    action: revision === 1 ? "created" : actions[did ?? "edit"],
    by: (seesNames ? by : undefined) ?? null,
    ...(apply && { apply: { name: apply.name, commit: apply.commit ?? null } }),
    changes: [],
  });
  const history = revisions.map((each, at): JobRevision => {
    const before = revisions[at + 1];
    if (before === undefined) return { ...entry(each), ...(each.revision > 1 && { truncated: true }) };
    const same = revisions[texts.indexOf(texts[at] as string, at + 1)];
    const sameAs = same !== undefined && same !== before && { same_as: same.revision };
    return { ...entry(each), ...changesBetween(before.spec, each.spec, seesPayload), ...sameAs };
  });
  const sinceMs = revisions.at(-1)?.atMs ?? 0;
  for (const turn of fullHistory(job)?.turns ?? []) {
    if ((turn.did !== "delete" && turn.withOthers === undefined) || turn.atMs < sinceMs) continue;
    history.splice(
      history.findIndex(({ at }) => at === null || Date.parse(at) <= turn.atMs),
      0,
      entry(turn),
    );
  }
  return history;
}
