// Authorizes a change against the leader's applied state and builds its audit event. Internal changes (no requester) aren't checked.
// (J1) A job in a namespace that the caller can't see gets the same response as a job that doesn't exist.

import { PawlError } from "../../base/errors.ts";
import { executionId } from "../../base/token.ts";
import { everything, parseGrant, runsPrograms, type Permission, type Rights } from "../../jobs/access.ts";
import { coveredBy } from "../../jobs/alerts/rights.ts";
import { findJob } from "../../jobs/apply/applychanges.ts";
import { Bulk, mayReplace } from "../../jobs/bulk.ts";
import type { Actor, AuditTold } from "../../jobs/command.ts";
import { untimedIn, parseClass } from "../../definition/stored.ts";
import { decodeDefinition, settingsOf } from "../../jobs/definition.ts";
import { ownerOf } from "../../definition/queues.ts";
import { DEFAULT_QUEUE, type ClassSpec, type JobPatch, type JobSpec, type WhenSpec } from "../../definition/spec.ts";
import { isSuperseded } from "../../jobs/tables/call-copies.ts";
import { OWN } from "../../jobs/tables/groups.ts";
import { definitionOf } from "../../jobs/tables/definitionrows.ts";
import { findEnded } from "../../jobs/tables/endedrows.ts";
import type { State } from "../../jobs/state.ts";
import type { Principal, PrincipalFields } from "../../jobs/access/principals.ts";
import { settingNames } from "../../jobs/tables/settings.ts";
import type { Change } from "../../jobs/views.ts";
import type { Plannable } from "../changes.ts";
import { authorizeManage } from "../managed.ts";
import { selectionText } from "../operations.ts";
import { isNewCommand } from "./command-trust.ts";
import { auditedDetails } from "./inputs.ts";
import { BACKUP_JOB, BACKUP_TYPE, SYSTEM_NAMESPACE } from "../../definition/backup-job.ts";
import { permissionFor } from "../../jobs/operations/table.ts";
import { hookedJobId } from "../../base/abilities.ts";
import { sizeOf } from "../../base/ranges.ts";
import { formatDay } from "../../base/time.ts";
import { currentSequence } from "../../jobs/workflows/continued-runs.ts";
import { refusal, RefusalError } from "../../jobs/refusals.ts";

export type AuthorizedChange = { readonly actor: Actor; readonly event: AuditTold };

/**
 * A retried request skips authorization, so it is marked with this invalid permissions index. If its idempotency key expires while it is in
 * flight, the state machine rejects the index as stale, and the request is then authorized from scratch.
 */
export const UNJUDGED = -1;

/**
 * Authorizes a change, or throws "forbidden" or "not_found". A retried request (`isKnown`) is let through, since it only fetches the stored
 * reply to the original request.
 */
export function judge(state: State, change: Plannable, isKnown: () => boolean): AuthorizedChange | undefined {
  const { by } = change;
  if (by === undefined || change.kind === "store_steps" || change.kind === "pod") return undefined;
  if (change.kind === "supersede") return undefined;
  // Apply checks this again. Refusing it here keeps a pause that won't happen from making its job miss a run.
  if (isSuperseded(state, by.call)) throw new RefusalError(refusal("call_superseded"));
  const { number, principal } = by;
  // A retried request normally skips the permission check. That is safe, because we mark its actor as UNJUDGED so that it can't be applied
  // again. A checkpoint's log entry has no actor to mark, so its permissions are always checked.
  const isRepeated = number !== 0 && change.kind !== "save" && isKnown();
  const rights = number === 0 || isRepeated ? everything : state.principals.rightsOf(number);
  if (rights === undefined) throw new RefusalError(refusal("bad_token"));
  const authorizer = new Authorizer(state, rights, principal);
  if (change.kind === "save") return authorizer.mayReport(change.executionId);
  const event = authorizer.of(change);
  return { actor: { ...by, index: isRepeated ? UNJUDGED : state.principals.indexOf(number) }, event };
}

const jobActions: Readonly<Partial<Record<Change["kind"], readonly [action: string, permission: Permission]>>> = {
  update: ["job.update", "jobs:write"],
  cancel: ["job.cancel", "jobs:write"],
  pause: ["job.pause", "jobs:write"],
  resume: ["job.resume", "jobs:write"],
  release: ["job.release", "jobs:write"],
  trigger: ["job.trigger", "jobs:trigger"],
  wake_job: ["job.wake", "jobs:trigger"],
  signal: ["job.signal", "jobs:signal"],
  summarize: ["job.summarize", "jobs:trigger"],
  skip: ["job.skip", "jobs:write"],
  redrive: ["job.redrive", "jobs:trigger"],
  put_aside: ["job.put_aside", "jobs:trigger"],
  mute: ["alert.mute", "settings:write"],
  backfill: ["job.backfill", "jobs:trigger"],
};

function auditVerb(before: Principal | undefined, value: PrincipalFields | undefined): string {
  if (value === undefined) return "delete";
  if (before === undefined) return "create";
  if (value.password !== before.password) return "password";
  if (value.code !== undefined && value.code.hash !== before.code?.hash) return "code";
  return (value.endedLogins?.length ?? 0) > 0 && value.endedLogins?.at(-1)?.id !== before.endedLogins?.at(-1)?.id ? "logout" : "update";
}

function checkBackupType(namespace: string, jobType: string): void {
  if ((jobType === BACKUP_TYPE) === (namespace === SYSTEM_NAMESPACE)) return;
  const message = `job_type: ${BACKUP_TYPE} and its namespace are reserved for \`pawl backup schedule\``;
  throw new PawlError("unprocessable", message, { field: "job_type" });
}

/** A hook must leave the table with its run (H37), so nothing may change, pause, repeat or follow it. */
const HOOK_CHANGES: ReadonlySet<Change["kind"]> = new Set(["cancel", "redrive", "put_aside", "wake_job"]);

function refuseHook(jobId: string): void {
  const owner = hookedJobId(jobId);
  if (owner === undefined) return;
  throw new PawlError("unprocessable", `${jobId} is a hook of ${owner}, and can only be woken, redriven, set aside or deleted`);
}

class Authorizer {
  private readonly state: State;
  private readonly rights: Rights;
  private readonly name: string;
  /** Caches the specs of upstream jobs, because the jobs in a batch usually share their dependencies. */
  private readonly specs = new Map<string, JobSpec | undefined>();

  constructor(state: State, rights: Rights, name: string) {
    this.state = state;
    this.rights = rights;
    this.name = name;
  }

  /** Progress reports can arrive every second, so they aren't audited. */
  mayReport(id: string): undefined {
    this.needOn(id, "executions:report");
  }

  of(change: Exclude<Plannable, { kind: "save" | "store_steps" | "pod" | "supersede" }>): AuditTold {
    switch (change.kind) {
      case "create":
        this.mayMake(change.spec.namespace, change.spec.class, change.spec.schedule);
        return { book: "work", action: "job.create", target: change.jobId, namespace: change.spec.namespace };
      case "replace":
        this.ofJob({ kind: "cancel", jobId: change.jobId, running: "leave" });
        return { ...this.of({ ...change, kind: "create" }), action: "job.replace" };
      case "create_many":
        return this.ofMany(new Bulk(change.batch));
      case "cancel_execution":
        return this.ofExecution(change.executionId, "execution.cancel", "executions:cancel");
      case "signal":
        return this.ofSignal(change);
      case "wake":
        return this.ofExecution(change.executionId, "execution.wake", "jobs:trigger");
      case "set":
        return this.ofSetting(change.name, change.what, change.value);
      case "confirm_clock":
        this.need("cluster:admin", "*");
        return { book: "access", action: "cluster.clock" };
      case "free_space":
        this.need("cluster:admin", "*");
        return { book: "access", action: `cluster.drop_${change.freeing.what}`, target: formatDay(change.freeing.throughDay) };
      case "grow":
        this.need("cluster:admin", "*");
        return { book: "access", action: "cluster.grow", target: String(change.jobs) };
      case "give_up_bodies":
        this.need("cluster:admin", "*");
        return { book: "access", action: "cluster.give_up", target: givenUpText(change) };
      case "erase":
        return this.ofErasure(change.jobs.map(({ jobId }) => jobId));
      case "principal":
        return this.ofPrincipal(change);
      case "secret":
        return this.ofSecret(change);
      case "operate":
        return this.ofOperation(change);
      case "manage_begin":
      case "manage_step":
        return authorizeManage(this.state, change, this.rights, { need: (...what) => this.need(...what), of: (inner) => this.of(inner) });
      case "end_operation":
        return this.ofEnd(change.number);
      case "calendar":
        this.need("settings:write", "*");
        return { book: "access", action: `calendar.${change.value === undefined ? "delete" : "put"}`, target: change.name };
      case "record":
        this.need(change.permission, "*");
        return { book: "access", action: change.action, target: change.target };
      default:
        return this.ofJob(change);
    }
  }

  private need(permission: Permission, namespace: string): void {
    // A backup holds the data of all namespaces (H32).
    if (namespace === SYSTEM_NAMESPACE) return this.need("cluster:admin", "*");
    if (this.rights.may(permission, namespace)) return;
    const where = namespace === "*" ? "for all namespaces" : `in ${namespace}`;
    throw new PawlError("forbidden", `${this.name} lacks ${permission} ${where}`);
  }

  private mayMake(namespace: string, { jobType }: ClassSpec, schedule: WhenSpec | undefined): void {
    checkBackupType(namespace, jobType);
    this.need("jobs:write", namespace);
    if (runsPrograms(jobType)) this.need("shell:write", namespace);
    if (schedule?.kind === "alert") this.need("settings:write", namespace);
    this.mayHear(schedule);
    if (schedule?.kind !== "after") return;
    for (const { jobId } of schedule.upstreams) {
      refuseHook(jobId);
      // A dependent job keeps its upstream job from being deleted.
      if (jobId === BACKUP_JOB) this.need("jobs:write", SYSTEM_NAMESPACE);
      if (!this.specs.has(jobId)) this.specs.set(jobId, this.specOf(jobId));
      const spec = this.specs.get(jobId);
      if (spec === undefined || this.rights.may("jobs:read", spec.namespace)) continue;
      throw new RefusalError(refusal("no_such_upstream", { jobId }));
    }
  }

  /**
   * The API has already checked each job, so this checks only their shared settings. If a permission was revoked in the meantime, the whole
   * batch fails.
   */
  private ofMany(bulk: Bulk): AuditTold {
    const classes = bulk.classes.map(parseClass);
    const spaceOf = ({ namespace = "default" }: ClassSpec): string => namespace;
    for (const each of classes) this.mayMake(spaceOf(each), each, undefined);
    // A job can only be replaced by a job of the same namespace and type, so the checks above also cover the job being replaced.
    const replaces = bulk.mode?.ifExists === "replace";
    if (mayReplace(bulk.mode)) for (const each of classes) this.need("jobs:read", spaceOf(each));
    const untimed = bulk.schedules.map(untimedIn);
    const isNeeded = untimed.some((when) => when !== undefined);
    for (let at = 0; isNeeded && at < bulk.count; at++) {
      const schedule = bulk.schedule(at);
      const when = schedule === 0 ? undefined : untimed[schedule - 1];
      const jobClass = classes[bulk.class(at)] as ClassSpec;
      if (when !== undefined) this.mayMake(spaceOf(jobClass), jobClass, when);
    }
    const [namespace, ...others] = new Set(classes.map(spaceOf));
    const target = bulk.mode !== undefined && bulk.count === 1 ? bulk.jobId(0) : `${bulk.count} jobs`;
    return { book: "work", action: replaces ? "job.set" : "job.create", target, namespace: others.length === 0 ? namespace : undefined };
  }

  /** The record never has the selection, which often names the person whose data it is. Apply refuses a job that is missing. */
  private ofErasure(jobIds: readonly string[]): AuditTold {
    const spaces = new Set(jobIds.flatMap((jobId) => this.specOf(jobId)?.namespace ?? []));
    for (const each of spaces) this.need("jobs:erase", each);
    const [namespace] = spaces.size === 1 ? spaces : [];
    return { book: "work", action: "job.erase", target: jobIds.length === 1 ? jobIds[0] : `${jobIds.length} jobs`, namespace };
  }

  private specOf(jobId: string): JobSpec | undefined {
    const { state } = this;
    const job = findJob(state, jobId);
    const ended = job === 0 ? findEnded(state, jobId) : undefined;
    const definition = job !== 0 ? definitionOf(state, job) : ended && decodeDefinition(ended.definition);
    return definition && { ...settingsOf(definition), payload: null };
  }

  private ofJob(change: Exclude<Plannable, { kind: "save" | "store_steps" | "pod" }> & { readonly jobId: string }): AuditTold {
    const [action, permission] = jobActions[change.kind] as readonly [string, Permission];
    if (change.jobId === BACKUP_JOB) return this.ofBackupJob(change, action, permission);
    if (!HOOK_CHANGES.has(change.kind)) refuseHook(change.jobId);
    const spec = this.specOf(change.jobId);
    // Leave it to the state machine to report a missing job (J1).
    if (spec === undefined) return { book: "work", action, target: change.jobId };
    const { namespace } = spec;
    if (!this.rights.may("jobs:read", namespace)) throw new RefusalError(refusal("no_such_job"));
    this.need(permission, namespace);
    this.mayHear(spec.schedule);
    if (spec.schedule.kind === "alert" && permission === "jobs:write") this.need("settings:write", namespace);
    if (change.kind === "update") this.mayChange(spec, change.patch);
    return { book: "work", action, target: change.jobId, namespace, ...auditedDetails(change) };
  }

  /** The audit log has the topic, but not the value. */
  private ofSignal(change: Extract<Plannable, { kind: "signal" }>): AuditTold {
    const { start, jobId, topic } = change;
    const event = { ...this.ofJob(change), change: { topic: [null, topic] as const } };
    if (start === undefined || this.specOf(jobId) !== undefined) return event;
    this.mayMake(start.namespace, start.class, start.schedule);
    this.need("jobs:signal", start.namespace);
    return { ...event, namespace: start.namespace };
  }

  /** Goes by the id alone, because the entry that creates the job may still be in flight. */
  private ofBackupJob(change: Change, action: string, permission: Permission): AuditTold {
    this.need(permission, SYSTEM_NAMESPACE);
    if (change.kind === "update") checkBackupType(SYSTEM_NAMESPACE, change.patch.class?.jobType ?? BACKUP_TYPE);
    if (change.kind === "backfill") {
      throw new PawlError("unprocessable", "a backup can't be taken for a past time; to take one now, run `pawl backup schedule --now`");
    }
    return { book: "work", action, target: BACKUP_JOB, namespace: SYSTEM_NAMESPACE, ...auditedDetails(change) };
  }

  private mayChange(spec: JobSpec, patch: JobPatch): void {
    const { class: shared, schedule } = patch;
    const jobType = shared?.jobType ?? spec.class.jobType;
    if (jobType !== spec.class.jobType) checkBackupType(spec.namespace, jobType);
    if (runsPrograms(jobType) && isNewCommand(spec, patch)) this.need("shell:write", spec.namespace);
    if (schedule?.kind === "alert") this.need("settings:write", spec.namespace);
    this.mayHear(schedule);
  }

  /** Requires read access to the jobs that an alert matches, because the alert can send their ids and errors anywhere. */
  private mayHear(schedule: WhenSpec | undefined): void {
    const covered = coveredBy(schedule);
    if (covered !== undefined) this.need("jobs:read", covered);
  }

  /** Fails early if the caller isn't allowed to change any of the selected jobs. Individual jobs are checked later. */
  private ofOperation({ action, select, isDry }: Extract<Plannable, { kind: "operate" }>): AuditTold {
    const permission = permissionFor(action);
    const { namespace } = select;
    if (namespace !== undefined && this.rights.may("jobs:read", namespace)) this.need(permission, namespace);
    else if (!this.rights.mayAnywhere(permission)) this.need(permission, "*");
    const where = namespace === undefined ? {} : { namespace };
    return { book: "work", action: `jobs.${action}${isDry === true ? ".dry_run" : ""}`, target: selectionText(select), ...where };
  }

  /** An operation can be cancelled by whoever started it, or by anyone with permission to start it. */
  private ofEnd(number: number): AuditTold {
    const told = { book: "work", action: "operation.cancel", target: String(number) } as const;
    const operation = this.state.operations.rows.get(number);
    if (operation === undefined || operation.by.principal === this.name) return told;
    const permission = permissionFor(operation.action);
    this.need(permission, operation.select.namespace ?? "*");
    return told;
  }

  private ofExecution(id: string, action: string, permission: Permission): AuditTold {
    const told = { book: "work", action, target: id } as const;
    const namespace = this.needOn(id, permission);
    if (namespace === undefined) return told;
    return { ...told, target: executionId(this.state.idSpace, currentSequence(this.state, id)), namespace };
  }

  /** Checks a permission and returns the execution's namespace. If the execution isn't live, the state machine rejects the change later. */
  private needOn(id: string, permission: Permission): string | undefined {
    const { live } = this.state;
    const slot = live.find(currentSequence(this.state, id));
    if (slot === 0) return undefined;
    const { namespace, schedule } = settingsOf(definitionOf(this.state, live.job[slot] as number));
    // Reporting progress doesn't require read access.
    const isVisible = this.rights.may(permission === "executions:report" ? permission : "executions:read", namespace);
    if (!isVisible && !this.rights.may("executions:read", namespace)) throw new RefusalError(refusal("no_such_execution"));
    this.need(permission, namespace);
    if (permission !== "executions:report") this.mayHear(schedule);
    return namespace;
  }

  /** `name` is a setting name from tables/settings.ts, such as "drain/node-b", "queue/etl" or "pause". */
  private ofSetting(name: string, what: string, value: object | undefined): AuditTold {
    const [kind, row = ""] = name.split("/");
    const isOwners = (kind === "queue" || kind === "halt") && row.startsWith(OWN);
    if (isOwners) return this.ofOwnQueue(`${kind}.${value === undefined ? "delete" : "set"}`, row.slice(OWN.length), value);
    const isOfNodes = name.startsWith("drain/") || name === "pause";
    const adminOnly = { namespace: "access:admin", revoked: "cluster:admin" } as const;
    const permission = adminOnly[name.split("/")[0] as keyof typeof adminOnly] ?? (isOfNodes ? "cluster:operate" : "settings:write");
    this.need(permission, "*");
    if (name === settingNames.adminLogouts) return { book: "access", action: "user.logout", target: this.name };
    const [sort = name, of] = name.split("/");
    const change = { [what]: [undefined, value ?? null] } as const;
    return { book: "access", action: `${sort}.${value === undefined ? "delete" : "set"}`, target: of, change };
  }

  /** An application may do this often, so it isn't in the access book, whose older records it would displace. */
  private ofOwnQueue(action: string, queue: string, value: object | undefined): AuditTold {
    const namespace = ownerOf(queue) as string;
    // Jobs of state version 1 count as the default namespace's, whoever they belong to.
    this.need("queues:write", queue === DEFAULT_QUEUE && this.state.hasFirstJobs ? "*" : namespace);
    return { book: "work", action, target: queue, namespace, change: { queue: [undefined, value ?? null] } };
  }

  private ofSecret({ namespace, name, sealed, from }: Extract<Plannable, { kind: "secret" }>): AuditTold {
    if (from !== undefined) {
      this.need("cluster:admin", "*");
      return { book: "work", action: "secret.reseal", target: name, namespace };
    }
    this.need("secrets:write", namespace);
    return { book: "access", action: sealed === undefined ? "secret.delete" : "secret.put", target: name, namespace };
  }

  /**
   * Returns the grants for the audit record. An unrestricted personal token is stored with `admin@*`, but in effect it has only its owner's
   * grants. The audit record shows the owner's grants instead.
   */
  private grantsOf(row: PrincipalFields | undefined): readonly string[] {
    const { principals } = this.state;
    const isUnlimited = row?.owner !== undefined && row.grants.join() === "admin@*";
    return (isUnlimited ? principals.rows.get(row.owner) : row)?.grants ?? [];
  }

  private ofPrincipal({ name, number, value }: Extract<Plannable, { kind: "principal" }>): AuditTold {
    const before = this.state.principals.rows.get(number);
    const grants = [...(before?.grants ?? []), ...(value?.grants ?? [])];
    const lacking = grants.find((grant) => !this.rights.mayGrant(grant));
    if (lacking !== undefined) throw new PawlError("forbidden", `${this.name} can't grant ${lacking} without having it`);
    if (grants.length === 0) this.need("access:admin", "*");
    const kind = before?.kind ?? value?.kind ?? "user";
    const [was, is] = [this.grantsOf(before), this.grantsOf(value)];
    const change = was.join() === is.join() ? {} : { change: { grants: [was, is] } as const };
    const spaces = new Set([...was, ...is].map((grant) => parseGrant(grant)?.namespace));
    const [space = "*"] = spaces;
    const namespace = spaces.size === 1 && space !== "*" ? { namespace: space } : {};
    return { book: "access", action: `${kind}.${auditVerb(before, value)}`, target: name, ...namespace, ...change };
  }
}

function givenUpText({ ranges, records }: Extract<Change, { kind: "give_up_bodies" }>): string {
  return `${sizeOf(ranges)} jobs${records === undefined ? "" : `, ${sizeOf(records)} runs`}`;
}
