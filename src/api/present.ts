// Owns: how views of the core look as JSON. The core's working states have no public words: a retrying execution shows as queued and a
// cancelling one as running, with the exact state in `detail`. Instants are RFC 3339 in UTC with milliseconds, absent ones null.
// A sleeping execution shows as queued too, because released clients would take any other status for finished.

import { formatInstant } from "../base/time.ts";
import { showFields } from "../definition/convert.ts";
import { isTimed, runsAhead } from "../definition/spec.ts";
import type { JobSpec, ResourcesSpec, WhenSpec } from "../definition/spec.ts";
import type { StoredHalt } from "../jobs/tables/groups.ts";
import type {
  AttemptView, CertificateEnd, ClusterView, EventPosition, EventView, ExecutionView, ExecutionViewStatus, JobView, JobViewStatus, NodeView,
  HookView } from "../jobs/views.ts";
import { presentUpstreamRun } from "../worker/upstream.ts";
import type { AwaitedRunView, GraphView, UpstreamView } from "../jobs/views/chainviews.ts";
import { runsOf, type RecentRun } from "../jobs/views/runrows.ts";
import { presentFollowing } from "./job-input/dependencies.ts";
import { limits } from "../limits.ts";
import type { Mergeable } from "./job-input/merge-patch.ts";
import type { ScheduleBody } from "./schemas.ts";
import { changedWhenSaved } from "../migrations/resaved.ts";
import { scheduleInWords } from "../schedule/words.ts";
import { presentCurrentStep, presentDetails, presentRelatives, presentStepLog, presentWait } from "./responses/run-json.ts";
import { presentTimes } from "./job-input/schedule.ts";
import { newsForm } from "../worker/alerts/message.ts";
import type { SkipView } from "../jobs/schedules/one-run.ts";
import { presentEveryNode } from "./job-input/every-node.ts";

const DAY_MS = 86_400_000;

export type Json = Readonly<Record<string, unknown>>;

export function presentJob(view: JobView): Json {
  const { payload, schedule } = view.spec;
  const chain = { ...present("upstreams", view.upstreams?.map(presentUpstream)), ...presentAwaited(view.awaitedRun) };
  return { ...presentListedJob(view), ...chain, schedule_text: whenInWords(schedule), payload };
}

/** A job as lists show it: without its payload, so that a page stays small. */
export function presentListedJob(view: JobView): Json {
  const { spec, execution } = view;
  const nextRun = instantOrNull(view.skipping === undefined ? view.nextDueAtMs : view.skipping.nextRunAtMs);
  return {
    job_id: view.jobId,
    job_type: spec.class.jobType,
    ...statusOf(view.status),
    ...(spec.paused && view.status !== "scheduled" && view.endedAtMs === undefined && { paused: true }),
    schedule_time: spec.schedule.kind === "at" ? formatInstant(spec.schedule.atMs) : nextRun,
    schedule: presentSchedule(spec.schedule),
    ...presentFollowing(spec.schedule),
    ...present("schedule_warning", isTimed(spec.schedule) ? changedWhenSaved(spec.schedule) : undefined),
    next_run: nextRun,
    ...present("skips", view.skipping?.skips.map((skip) => presentSkip(skip, spec.schedule))),
    ...(view.recordedEvents?.length && { last_event: instantOrNull(view.recordedEvents.at(-1)?.[1]) }),
    ...present("executions_made", view.runsMade),
    last_run: instantOrNull(view.lastScheduledAtMs),
    start_time: instantOrNull(execution?.startAtMs),
    end_time: instantOrNull(execution?.endAtMs),
    retries: retriesOf(execution),
    execution_id: textOrNull(execution?.executionId),
    error: textOrNull(execution?.error),
    ...present("warning", execution?.warning),
    running: view.runningCount,
    revision: view.revision,
    ...showFields(spec),
    ...present("details", view.details && presentDetails(view.details)),
    ...present("cursor", view.cursor),
    ...present("counted_as", view.countedAs),
    ...present("managed_by", view.managedBy),
    ...present("kept_until", view.keptUntilMs && formatInstant(view.keptUntilMs)),
    ...present("removed", view.removal),
    ...present("state", view.state),
    ...present("actions", view.actions),
    ...present("trigger_repeats", view.triggerRepeats),
    ...present("cancel_effects", view.cancelEffects),
    ...(view.relatives && presentRelatives(view.relatives)),
    ...present("reschedule_warning", view.rescheduleWarning),
    ...(spec.class.everyNode && presentEveryNode(view)),
    ...present("waiting_for", view.waitingFor),
    ...(view.recent === undefined ? {} : { recent: runsOf(view.recent).map((run) => presentRecent(run, execution)) }),
  };
}

function presentSkip({ atMs, by, reason, askedAtMs }: SkipView, schedule: WhenSpec): Json {
  return { at: instantOrNull(atMs), by, reason, requested_at: formatInstant(askedAtMs), ...(runsAhead(schedule) && { is_event: true }) };
}

function presentUpstream({ jobId, on, isMet, status }: UpstreamView): Json {
  return { job_id: jobId, on, met: isMet, last_status: status ?? null };
}

function presentAwaited(run: AwaitedRunView | undefined): Json {
  return present("awaited_run", run && { execution_id: run.executionId, job_id: run.jobId ?? null });
}

function presentRecent({ executionId, scheduledAtMs, status, tookMs, isWarned }: RecentRun, newest: ExecutionView | undefined): Json {
  const scheduledAt = formatInstant(scheduledAtMs);
  const nextMs = newest?.executionId === executionId ? newest.nextAttemptAtMs : undefined;
  const waits = newest?.executionId === executionId ? newest.waits : undefined;
  return {
    execution_id: textOrNull(executionId), scheduled_at: scheduledAt, ...statusOf(status, isWarned), took_ms: tookMs ?? null,
    ...present("next_attempt_at", nextMs && formatInstant(nextMs)),
    ...present("waits", waits?.map(presentWait)),
  };
}

/** The objects of which a change may name a part. */
export function presentMergeable(spec: JobSpec): Mergeable {
  const { schedule } = spec;
  const times = { schedule: presentSchedule(schedule), schedule_time: schedule.kind === "at" ? formatInstant(schedule.atMs) : null };
  return { ...showFields(spec), ...times, ...(schedule.kind === "alert" ? presentFollowing(schedule) : {}) };
}

function whenInWords(when: WhenSpec): string {
  if (isTimed(when)) return scheduleInWords(when);
  if (when.kind === "boot") return "At boot";
  if (when.kind === "alert") return `When there is news: ${when.on.join(", ")}`;
  const [first, second] = when.upstreams;
  const others = when.upstreams.length > 2 ? ` and ${when.upstreams.length - 1} others` : second ? ` and ${second.jobId}` : "";
  return `After ${first?.jobId}${others}`;
}

/** The schedule as a caller would write it; null for a one-shot, whose instant is its schedule_time. */
function presentSchedule(spec: WhenSpec): ScheduleBody | null {
  if (spec.kind === "boot") return { at_boot: true };
  if (spec.kind === "at" || !isTimed(spec)) return null;
  return presentTimes(spec);
}

export function presentExecution(view: ExecutionView): Json {
  return {
    execution_id: textOrNull(view.executionId),
    job_id: view.jobId,
    job_type: view.jobType,
    scheduled_at: formatInstant(view.scheduledAtMs),
    ...statusOf(view.status, view.warning !== undefined),
    attempt: view.attempt,
    retries: retriesOf(view),
    fencing_token: view.fencingToken ?? null,
    node_id: textOrNull(view.nodeId),
    start_time: instantOrNull(view.startAtMs),
    end_time: instantOrNull(view.endAtMs),
    lateness_ms: view.startAtMs === undefined ? null : view.startAtMs - view.scheduledAtMs,
    error: textOrNull(view.error),
    reason: textOrNull(view.reason),
    ...present("warning", view.warning),
    ...(view.kind === "scheduled" ? {} : { kind: view.kind }),
    ...present("waiting_for", view.waitingFor),
    ...present("sleep", view.sleep),
    ...present("current_step", presentCurrentStep(view.currentStep)),
    ...present("failed_attempts", view.failedAttempts),
    ...present("pod", view.pod),
    ...(view.nextAttemptAtMs === undefined ? {} : { next_attempt_at: formatInstant(view.nextAttemptAtMs) }),
    ...(view.rangeToMs === undefined ? {} : { range_to: formatInstant(view.rangeToMs), range_count: view.rangeCount ?? 0 }),
    ...(view.isCountEstimated && { range_count_estimated: true }),
    ...(view.attempts === undefined ? {} : { attempts: view.attempts.map(presentAttempt) }),
    ...presentAbout(view),
    ...present("hook", view.hook && presentHook(view.hook)),
    ...presentStepLog(view),
  };
}

/** What few executions have. */
function presentAbout(view: ExecutionView): Json {
  const { redriveOf, upstream, forRun, news, result, aside, checkpoint, inputs, progress, eventMs } = view;
  return {
    ...(eventMs !== undefined && { event_time: formatInstant(eventMs) }),
    ...present("inputs", inputs),
    ...present("redrive_of", redriveOf),
    ...present("upstream", upstream?.map(presentUpstreamRun)),
    ...present("for_run", forRun),
    ...present("news", news && newsForm(news)),
    ...(result === undefined ? {} : { result: JSON.parse(result) }),
    ...present("result_omitted", view.resultOmitted),
    ...(checkpoint === undefined ? {} : { checkpoint: JSON.parse(checkpoint.text), checkpoint_at: formatInstant(checkpoint.atMs) }),
    ...(progress === undefined ? {} : { progress: JSON.parse(progress) }),
    ...present("put_aside", aside && { by: aside.by, at: formatInstant(aside.atMs), reason: aside.reason }),
  };
}

function presentHook({ name, jobId, status, error, waitingFor }: HookView): Json {
  return { name, job_id: jobId, status, ...present("error", error), ...present("waiting_for", waitingFor) };
}

function presentAttempt({ attempt, fencingToken, nodeId, startAtMs, endAtMs, status, error, usage }: AttemptView): Json {
  return {
    attempt, fencing_token: fencingToken, node_id: textOrNull(nodeId),
    start_time: formatInstant(startAtMs), end_time: instantOrNull(endAtMs), status, error: textOrNull(error),
    ...present("cpu_ms", usage?.cpuMs), ...present("memory_mb", usage?.memoryMib),
  };
}

export function statusOf(status: JobViewStatus | ExecutionViewStatus, isWarned = false): { status: string; detail?: string } {
  if (isWarned) return { status, detail: "warned" };
  if (status === "retrying" || status === "sleeping") return { status: "queued", detail: status };
  if (status === "cancelling") return { status: "running", detail: status };
  return { status };
}

function retriesOf(execution: ExecutionView | undefined): number {
  return Math.max(0, (execution?.attempt ?? 0) - (execution?.losses ?? 0) - 1);
}

export function presentGraph({ nodes, edges, more }: GraphView): Json {
  return {
    nodes: nodes.map(({ jobId, status, state, lastStatus, runningCount, sleepingCount, awaitedRun }) => {
      const counts = { running: runningCount, ...present("sleeping", sleepingCount) };
      return { job_id: jobId, ...statusOf(status), state, last_status: lastStatus ?? null, ...counts, ...presentAwaited(awaitedRun) };
    }),
    edges: edges.map(({ from, to, on, isMet }) => ({ from, to, on, met: isMet })),
    more,
  };
}

const noAmounts: ResourcesSpec = { cpuMilli: 0, memoryMib: 0 };

export function presentNode(view: NodeView): Json {
  const { nodeId, kind = "member", state, session, slots, running, tags, types, version, halt, offer, reserved = noAmounts } = view;
  const engine = { ...present("withdrawn_types", view.withdrawn), ...present("pool", view.pool) };
  const told = { types: types ?? null, version: version ?? null, ...engine, ...present("shell_user", view.shellUser) };
  const own = { node_id: nodeId, kind, state, session, slots, running, tags, ...told, draining: presentHalt(halt) };
  const amounts = { offered: offer === undefined ? null : presentAmounts(offer), reserved: presentAmounts(reserved) };
  return { ...own, ...present("unreachable", view.isUnreachable), ...amounts };
}

/** As `resources` of a job, but whole. */
function presentAmounts({ cpuMilli, memoryMib }: ResourcesSpec): Json {
  return { cpu: cpuMilli / 1_000, memory_mb: memoryMib };
}

export function presentHalt(halt: StoredHalt | undefined): Json | null {
  return halt === undefined ? null : { by: halt.by, at: formatInstant(halt.atMs), reason: halt.reason };
}

export function presentCluster(view: ClusterView, nowMs: number): Json {
  return {
    cluster_id: view.clusterId,
    name: view.name,
    term: view.term,
    leader_id: view.leaderId ?? null,
    commit_index: view.commitIndex,
    jobs: view.figures.jobs,
    jobs_max: view.jobsMax,
    ...present("state_version", view.stateVersion),
    paused: presentHalt(view.halt),
    members: view.members.map(({
      id, role, state, api, peer, healthy, appliedIndex, matchIndex, lag, clockSkewMs, version, certificate, jobRoom,
    }) => ({
      id, role, state, api, peer, healthy,
      applied_index: appliedIndex ?? null, match_index: matchIndex ?? null, lag: lag ?? null, clock_skew_ms: clockSkewMs ?? null, version,
      job_capacity: jobRoom ?? null,
      ...present("certificate", certificate && presentCertificate(id, certificate, nowMs)),
    })),
  };
}

/** What an authority has signed ends with it: then the nodes need another one. */
function presentCertificate(id: string, { file, expiresAtMs }: CertificateEnd, nowMs: number): Json {
  const made = file === "node.pem" ? "--ca certs --renew" : `--config cluster.toml --trust certs/${id}/ca.pem`;
  return {
    file,
    expires_at: formatInstant(expiresAtMs),
    expires_soon: expiresAtMs - nowMs < limits.certificateWarningDays * DAY_MS,
    renew_with: `pawl cluster certs ${made} --out new-certs`,
  };
}

export function positionText(position: EventPosition): string {
  return `${position.index}.${position.at}`;
}

export function presentEvent(view: EventView): Json {
  return {
    id: positionText(view.position),
    type: view.type,
    at: formatInstant(view.atMs),
    ...present("job_id", view.jobId),
    ...present("execution_id", view.executionId),
    ...present("node_id", view.nodeId),
    ...present("attempt", view.attempt),
    ...present("fencing_token", view.fencingToken),
    ...present("scheduled_at", view.scheduledAtMs === undefined ? undefined : formatInstant(view.scheduledAtMs)),
    ...present("lateness_ms", view.latenessMs),
  };
}

function present(name: string, value: unknown): Json {
  return value === undefined ? {} : { [name]: value };
}

export function instantOrNull(atMs: number | undefined): string | null {
  return atMs === undefined ? null : formatInstant(atMs);
}

function textOrNull(text: string | undefined): string | null {
  return text === undefined || text === "" ? null : text;
}
