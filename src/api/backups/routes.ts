// Routes for the backup schedule (H32). They are the only way to define the backup job and its credentials. The job routes run, pause and
// resume it, and show its history.

import { isAbsolute, resolve } from "node:path";
import type { Static } from "typebox";
import { parseEndpoint, parseStoreAddress } from "../../base/backup-address.ts";
import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import { formatDuration, formatInstant } from "../../base/time.ts";
import {
  BACKUP_JOB,
  BACKUP_SECRET,
  BACKUP_TYPE,
  SYSTEM_NAMESPACE,
  uploadedBytesOf,
  type BackupPayload,
  type BackupResult,
} from "../../definition/backup-job.ts";
import { parseFields } from "../../definition/convert.ts";
import { nodeInTag, nodeTag } from "../../definition/copies.ts";
import type { ClassSpec, JobSpec, RuleSpec, ScheduleSpec } from "../../definition/spec.ts";
import { policyFields } from "../../definition/table.ts";
import type { BackupStatus, LastBackup } from "../../jobs/backups.ts";
import type { ChangeOrigin, Consistency } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { scheduleInWords } from "../../schedule/words.ts";
import type { System } from "../../system.ts";
import { need } from "../access/authentication.ts";
import type { Backend } from "../backend.ts";
import { changes, reads } from "../endpoint.ts";
import { checkFuture, presentTimes, scheduleSpecOf } from "../job-input/schedule.ts";
import type { Json } from "../present.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Result, type Route } from "../registry.ts";
import { findSecret, withKeyedHash } from "../routes/secrets.ts";
import { readQuery } from "../schemas.ts";
import { backupSchedule, newBackupSchedule } from "./schemas.ts";

type ScheduleRequest = Static<typeof newBackupSchedule>;

const secretChange = { kind: "secret", namespace: SYSTEM_NAMESPACE, name: BACKUP_SECRET } as const;

export function backupScheduleRoutes(backend: Backend, system: System): readonly Route[] {
  const path = `${PREFIX}/cluster/backup/schedule`;
  const answers = { 200: backupSchedule };
  return [
    route({
      ...reads("GET", path, "cluster:read", "cluster"),
      summary: "Returns the backup schedule, its last backup, and whether backups are happening",
      query: readQuery,
      answers,
      handle: ({ query }) => show(backend, query.consistency),
    }),
    route({
      ...changes("PUT", path, "cluster:admin", "cluster"),
      summary: "Sets the backup schedule. Without credentials, the stored ones are kept. To take a backup now, trigger its job",
      isSecret: true,
      secretField: "credentials",
      body: newBackupSchedule,
      answers,
      handle: async ({ body, origin, caller }) => {
        need(caller, "cluster:admin", "*");
        return save(backend, body, specFor(body, system.wallMs()), body.credentials ? withKeyedHash(backend, origin) : origin);
      },
    }),
    route({
      ...changes("DELETE", path, "cluster:admin", "cluster"),
      summary: "Turns scheduled backups off, and deletes their credentials. Existing backups are kept",
      answers,
      handle: async ({ origin }) => {
        const deleted = await backend
          .change({ kind: "cancel", jobId: BACKUP_JOB, running: "cancel" }, origin)
          .catch(ignoreErrors("not_found"));
        // An interrupted PUT can leave credentials without a job.
        if (deleted === undefined && (await hasCredentials(backend))) await backend.change({ ...secretChange, sealed: undefined }, origin);
        return { body: { status: "off" } };
      },
    }),
  ];
}

function specFor(body: ScheduleRequest, nowMs: number): JobSpec {
  if ((body.schedule.every === undefined) === (body.schedule.cron === undefined)) throw refusal("schedule", "needs either every or cron");
  const schedule = scheduleSpecOf(body.schedule, BACKUP_JOB);
  checkFuture(schedule, BACKUP_JOB, nowMs);
  const { timeoutMs } = parseFields<Partial<ClassSpec>>(policyFields, { timeout: body.timeout }, {});
  return backupJobSpec(schedule, payloadFor(body), { node: body.node, timeoutMs });
}

function payloadFor(body: ScheduleRequest): BackupPayload {
  const { to, keep = limits.backupKeepDefault, endpoint, region } = body;
  const address = parseStoreAddress(to);
  if (body.incremental === true && body.bodies === false) throw refusal("incremental", "backups without bodies have nothing to share");
  const bodies = body.bodies === false ? ({ bodies: false } as const) : body.incremental === true && ({ incremental: true } as const);
  if (address.kind === "s3") {
    if (endpoint !== undefined) parseEndpoint(endpoint);
    return { to, keep, ...bodies, endpoint, region, credentials: { $secret: BACKUP_SECRET } };
  }
  if (!isAbsolute(address.path)) throw refusal("to", "a folder must be an absolute path, because the members write to it");
  const extra = (["endpoint", "region", "credentials"] as const).find((name) => body[name] !== undefined);
  if (extra !== undefined) throw refusal(extra, "only applies to an s3:// address");
  return { to: resolve(address.path), keep, ...bodies };
}

function refusal(field: string, why: string): PawlError {
  return new PawlError("invalid", `${field}: ${why}`, { field });
}

async function hasCredentials(backend: Backend): Promise<boolean> {
  return (await findSecret(backend, "itself", SYSTEM_NAMESPACE, BACKUP_SECRET)) !== undefined;
}

async function checkMember(backend: Backend, node: string): Promise<void> {
  const ids = (await read(backend, "itself", { kind: "cluster" })).answer.cluster.members.map(({ id }) => id);
  if (!ids.includes(node)) throw refusal("node", `only members take backups; choose one of ${ids.join(", ")}`);
}

/** Takes several log entries. If it is interrupted, sending the request again completes it. */
async function save(backend: Backend, { credentials, node }: ScheduleRequest, spec: JobSpec, origin: ChangeOrigin): Promise<Result> {
  if (node !== undefined) await checkMember(backend, node);
  const usesS3 = (spec.payload as BackupPayload).credentials !== undefined;
  const hadCredentials = await hasCredentials(backend);
  if (usesS3 && !hadCredentials && credentials === undefined) throw refusal("credentials", "an s3:// address needs an access key");
  const { answer, headers } = await read(backend, "itself", { kind: "backups" });
  const before = answer.status;
  const step = (name: string): ChangeOrigin => ({ ...origin, key: origin.key && `${origin.key}#${name}` });
  let isStarted = false;
  try {
    if (credentials !== undefined) {
      const value = JSON.stringify({ accessKeyId: credentials.access_key_id, secretAccessKey: credentials.secret_access_key });
      const sealed = await backend.encrypt(SYSTEM_NAMESPACE, BACKUP_SECRET, value);
      await backend.change({ ...secretChange, sealed }, step("credentials"));
      isStarted = true;
    }
    const patch = { schedule: spec.schedule, class: spec.class, payload: spec.payload };
    const jobId = BACKUP_JOB;
    const { index } = await backend.change(before ? { kind: "update", jobId, patch } : { kind: "create", jobId, spec }, origin);
    isStarted = true;
    // A repeated request must not take away the credentials of a schedule that was set since.
    const isRepeat = index <= Number(headers["pawl-applied-index"]);
    const needsCredentials = isRepeat ? (before?.spec.payload as BackupPayload | undefined)?.credentials !== undefined : usesS3;
    if (hadCredentials && !needsCredentials) await backend.change({ ...secretChange, sealed: undefined }, step("forget"));
    return await show(backend);
  } catch (error) {
    if (!isStarted || !(error instanceof PawlError)) throw error;
    throw new PawlError(error.code, `${error.message}; the schedule may be partly saved, so set it again`, {
      outcome: "unknown",
      reason: error.reason,
    });
  }
}

async function show(backend: Backend, consistency?: Consistency): Promise<Result> {
  const { answer, headers } = await read(backend, "itself", { kind: "backups" }, consistency);
  return { body: answer.status === undefined ? { status: "off" } : present(answer.status), headers };
}

function present({ state, problem, error, spec, nextAtMs, last }: BackupStatus): Json {
  const { credentials: _, ...target } = spec.payload as BackupPayload;
  return {
    status: state,
    problem,
    error,
    job_id: BACKUP_JOB,
    ...target,
    schedule: presentTimes(spec.schedule as RuleSpec),
    schedule_text: scheduleInWords(spec.schedule as RuleSpec),
    node: spec.class.placement.tags.map(nodeInTag)[0],
    timeout: formatDuration(spec.class.timeoutMs),
    next_run: nextAtMs && formatInstant(nextAtMs),
    last_backup: last && presentLast(last),
  };
}

function presentLast({ atMs, node, result = "{}", warning }: LastBackup): Json {
  const { location, bytes, shared } = JSON.parse(result) as BackupResult;
  const sizes = shared && { shared_bytes: shared.bytes, uploaded_bytes: uploadedBytesOf({ bytes, shared }) };
  return { started_at: formatInstant(atMs), node_id: node, location, bytes, ...sizes, warning };
}

// The definition of the backup job. Its queue has a name that no request can use, so nobody can pause or limit it.

type BackupPolicies = { readonly node?: string | undefined; readonly timeoutMs?: number | undefined };

export function backupJobSpec(schedule: ScheduleSpec, payload: BackupPayload, { node, timeoutMs }: BackupPolicies = {}): JobSpec {
  return {
    schedule,
    payload,
    namespace: SYSTEM_NAMESPACE,
    description: "Backs up the cluster. Change it with `pawl backup schedule`.",
    labels: {},
    paused: false,
    keepsResult: true,
    class: {
      jobType: BACKUP_TYPE,
      namespace: SYSTEM_NAMESPACE,
      queue: SYSTEM_NAMESPACE,
      hasPayload: true,
      priority: "high",
      overlap: "skip",
      maxConcurrent: 1,
      misfire: { policy: "fire_once", withinMs: limits.misfireWithinDefaultMs, max: limits.misfireMaxDefault },
      retry: {
        maxAttempts: limits.backupAttempts,
        backoff: "exponential",
        initialMs: limits.backupRetryMs,
        maxMs: limits.backupRetryMaxMs,
        multiplier: 2,
        jitter: 0.1,
      },
      timeoutMs: timeoutMs ?? limits.timeoutDefaultMs,
      delivery: "at_least_once",
      placement: { tags: node === undefined ? [] : [nodeTag(node)], mode: "all" },
    },
  };
}
