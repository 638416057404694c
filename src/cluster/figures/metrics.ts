// Owns: which metrics a core tells of itself, from what is counted already: nothing is looked through for them, so that a scrape costs the
// same whatever is stored. Their text is exposition.ts's; what a thread tells of itself is in src/threads/threadmetrics.ts.

import { Exposition } from "../../base/exposition.ts";
import { eventCode } from "../../jobs/tables/eventlog.ts";
import { endings } from "../../jobs/history.ts";
import { DEFAULT_QUEUE } from "../../definition/spec.ts";
import type { ResourcesSpec } from "../../definition/spec.ts";
import { liveState } from "../../jobs/tables/livetable.ts";
import { deliveryOf } from "../../jobs/views/delivery.ts";
import { listedNodes, nodeState, nodeStates } from "../../jobs/views/nodes.ts";
import { setCount } from "../../jobs/managed/table.ts";
import { orphansOf } from "../../jobs/views/pods.ts";
import { unfitReasons } from "../../jobs/views/unfit-nodes.ts";
import { limits } from "../../limits.ts";
import type { PeerStatus } from "../../raft/types.ts";
import type { TypeDurations } from "../../jobs/views/job-types.ts";
import type { Assembled } from "../assemble.ts";
import { dueWaiting } from "./livestats.ts";
import type { Timings } from "./timings.ts";
import { durableMax } from "../../jobs/capacity.ts";
import { liveRowsUsed } from "../../jobs/workflows/rules.ts";
import { uploadedBytesOf } from "../../definition/backup-job.ts";
import { backupStatus } from "../../planner/backup-status.ts";
import { levels, problemCodes } from "../../jobs/health/conditions.ts";
import { bottleneckKinds, roomOf } from "../../jobs/health/load.ts";
import { roomIn } from "../../jobs/capacity.ts";
import { DAY_MS } from "../../base/duration.ts";
import { sizeOf } from "../../base/ranges.ts";

export function coreMetrics(core: Assembled, slowest: readonly TypeDurations[] = []): string {
  const out = new Exposition();
  consensus(out, core);
  health(out, core);
  executions(out, core);
  if (slowest.length > 0) typeDurations(out, slowest);
  workers(out, core.replica, core.replica.clock.read().nowMs);
  out.gauge("pawl_results_awaited", "Job results that callers are waiting for on this node.", core.queries.results.jobCount);
  resources(out, core);
  stored(out, core);
  backups(out, core.replica);
  durations(out, core.timings);
  return out.text;
}

function consensus(out: Exposition, { replica }: Assembled): void {
  const { term, role, commit, firstIndex } = replica.raft.status();
  out
    .gauge("pawl_term", "Current Raft term.", term)
    .gauge("pawl_leader", "1 on the leader.", role === "leader" ? 1 : 0)
    .counter("pawl_leader_exits_total", "Times this node saw its leader exit and skipped the election timeout.", replica.raft.leaderExits)
    .gauge("pawl_commit_index", "Highest committed log index.", commit)
    .gauge("pawl_applied_index", "Highest applied log index.", replica.state.appliedIndex)
    .gauge("pawl_log_first_index", "Lowest index still in the log.", firstIndex)
    .gauge("pawl_state_version", "State version, which is the format of the cluster's data.", replica.state.version)
    .gauge("pawl_state_compared_index", "Log index at which the members' states were last compared.", replica.hashes.stats.index)
    .gauge("pawl_replicated_clock_seconds", "Latest time applied from the log.", replica.state.clockMs / 1000)
    .gauge("pawl_proposals_waiting", "Client changes waiting to be added to a log entry.", replica.proposals.waiting)
    .gauge("pawl_entries_in_flight", "Entries that this leader has proposed but not yet applied.", replica.proposals.entriesInFlight);
}

function health(out: Exposition, { replica: { raft, state }, space, health: monitor }: Assembled): void {
  out
    .gauge("pawl_paused", "1 while the cluster is paused.", Number(state.settings.halt !== undefined))
    .gauge("pawl_disk_full", "1 while this node refuses new jobs because its disk is nearly full.", Number(space.isLow));
  const status = raft.status();
  if (status.role !== "leader") return;
  const others = status.peers.map((peer) => [peer.id, Number(isKeepingUp(peer, status.commit))] as const);
  const help = "1 if the member is reachable and has caught up. Reported by the leader.";
  out.labelled("pawl_member_up", "gauge", help, "member", [[status.id, 1], ...others]);
  const { findings, load } = monitor.report();
  const byCode = problemCodes.map((code) => [code, levels[findings.find((each) => each.code === code)?.class ?? "note"]] as const);
  const scale = "0 for ok, 1 for warning, 2 for critical. Reported by the leader.";
  out
    .gauge("pawl_health", `The cluster's health: ${scale}`, levels[findings[0]?.class ?? "note"])
    .labelled("pawl_health_problem", "gauge", `Each health condition: ${scale}`, "code", byCode);
  const byKind = bottleneckKinds.map((kind) => [kind, Number(load?.bottlenecks.some((each) => each.kind === kind) === true)] as const);
  const room = "Share of the last ten seconds in which the leader's busier thread had nothing to do. Reported by the leader.";
  out
    .labelled("pawl_bottleneck", "gauge", "1 while this holds work back. Reported by the leader.", "kind", byKind)
    .gauge("pawl_leader_room", room, load?.leader === undefined ? 1 : roomOf(load.leader));
}

/** What `pawl cluster status` shows as "up". */
function isKeepingUp({ recentActive, state, match }: PeerStatus, commit: number): boolean {
  return recentActive && state !== "snapshot" && state !== "regressed" && commit - match <= limits.caughtUpEntries;
}

function executions(out: Exposition, core: Assembled): void {
  const { replica, wheel } = core;
  const { live, events, jobs, jobsMax } = replica.state;
  const ended = endings.map((name) => [name, events.counts[eventCode[`execution.${name}`]] as number] as const);
  out
    .gauge("pawl_jobs", "Jobs in the job table.", jobs.pool.count)
    .gauge("pawl_jobs_unarchived", "Completed one-off jobs kept in memory until a load peak is over.", jobs.pool.parkedCount)
    .gauge("pawl_job_copies", "Copies of jobs that run on every node, one for each job and node.", replica.state.everyNode.copies.size)
    .gauge("pawl_jobs_max", "Maximum number of jobs in the cluster. Raise it with `pawl cluster grow`.", jobsMax)
    .gauge("pawl_job_capacity", "Number of jobs that this node has room for.", roomIn(replica.state.capacity))
    .labelled("pawl_executions_total", "counter", "Finished runs, in entries that this process applied.", "status", ended);
  const warned = events.counts[eventCode["execution.warned"]] as number;
  out.counter("pawl_executions_warned_total", "Runs that completed with a warning, in entries that this process applied.", warned);
  for (const name of ["queued", "running", "retrying", "sleeping", "cancelling"] as const) {
    out.gauge(`pawl_executions_${name}`, `Runs that are currently ${name}.`, live.counts[liveState[name]] as number);
  }
  steps(out, replica);
  following(out, replica);
  waits(out, core);
  out.gauge("pawl_keys_with_rates", "Concurrency keys whose rate limit is remembered.", replica.state.keys.rates.size);
  out.gauge("pawl_keys_with_turns", "Concurrency keys whose turn in a fair queue is remembered.", replica.state.keys.turns.size);
  out.counter("pawl_reservations_total", "Runs that reserved a key, queue or node while this node led.", replica.state.groups.claims);
  operations(out, replica);
  refreshes(out, replica.state);
  out.gauge("pawl_due_waiting", "Due jobs and ready runs that no applied entry has started yet.", dueWaiting(wheel));
}

function typeDurations(out: Exposition, slowest: readonly TypeDurations[]): void {
  const of = `duration of the runs that completed in the last hour, for the ${limits.timedTypesMax} slowest job types.`;
  const medians = slowest.map(({ jobType, medianMs }) => [jobType, medianMs / 1000] as const);
  const p95s = slowest.map(({ jobType, p95Ms }) => [jobType, p95Ms / 1000] as const);
  out
    .labelled("pawl_run_duration_median_seconds", "gauge", `Median ${of}`, "job_type", medians)
    .labelled("pawl_run_duration_p95_seconds", "gauge", `95th percentile of the ${of}`, "job_type", p95s);
}

function steps(out: Exposition, { state }: Assembled["replica"]): void {
  const { total, appended } = state.steps;
  out
    .gauge("pawl_replaced_jobs_failing", "Jobs that keep failing while newer runs replace the failed ones.", state.streaks.reportedCount)
    .gauge("pawl_live_runs", "Unfinished runs that count toward `pawl_live_runs_max`.", liveRowsUsed(state))
    .gauge("pawl_live_runs_max", "Limit of unfinished runs without steps, not counting the reserve.", state.capacity.liveMax)
    .gauge("pawl_step_runs", "Unfinished runs with steps, including sleeping ones.", total.runs)
    .gauge("pawl_step_runs_max", "Maximum number of unfinished runs with steps.", durableMax(state.capacity))
    .gauge("pawl_step_runs_waiting", "Runs that are waiting for room before their first step.", total.waiting)
    .gauge("pawl_step_bytes", "Size of the step values of unfinished runs and dead letters.", total.bytes)
    .counter("pawl_signals_total", "Signals stored, in entries that this process applied.", state.mailboxes.received)
    .counter("pawl_signals_unread_total", "Signals whose run or job ended before a wait asked for them.", state.mailboxes.dropped)
    .counter("pawl_children_total", "Jobs that workflows created with call, in entries that this process applied.", state.families.created)
    .counter("pawl_steps_stored_total", "Steps and sleeps stored, in entries that this process applied.", appended);
}

function following(out: Exposition, { state }: Assembled["replica"]): void {
  const { deadLetters, redriven, links, alerts, secrets } = state;
  const withdrawn = state.nodes.rows.filter(({ session, offer }) => session !== 0 && offer?.withdrawn !== undefined);
  const failing = [...alerts.rows].filter(([job, alert]) => deliveryOf(state, job, alert).error !== undefined);
  out
    .gauge("pawl_dead_letters", "Jobs whose latest run failed its last attempt and hasn't been handled.", deadLetters)
    .counter("pawl_redriven_total", "Failed runs that were redriven, in entries that this process applied.", redriven)
    .counter("pawl_woken_total", "Backoffs, sleeps and delays that were ended early, in entries that this process applied.", state.woken)
    .counter("pawl_jobs_kept_total", "Submissions that if_exists ignored, in entries that this process applied.", state.kept)
    .counter("pawl_jobs_replaced_total", "Jobs that if_exists=replace changed, in entries that this process applied.", state.replaced)
    .gauge("pawl_hooks_unfinished", "onFailure and onCancel hooks that are waiting or running.", state.hooks.count)
    .gauge("pawl_jobs_on_hold", "Jobs that wait for an outbox to send their remaining rows.", state.holds.jobs.size)
    .gauge("pawl_jobs_with_skips", "Jobs with upcoming runs that a user asked to skip.", state.skips.rows.size)
    .counter("pawl_skipped_on_request_total", "Runs skipped on request, in entries that this process applied.", state.skips.recorded)
    .counter("pawl_expired_runs_total", "Runs that were too late to start, in entries that this process applied.", state.expiredRuns)
    .gauge("pawl_jobs_waiting_for_upstreams", "Jobs that run after other jobs and can still run again.", links.size)
    .gauge("pawl_nodes_withdrawn", "Nodes that refuse container jobs for now, as when their engine is down.", withdrawn.length)
    .gauge("pawl_pods", "Running attempts that have a Kubernetes pod, or are about to get one.", state.pods.rows.size)
    .gauge("pawl_pods_without_worker", "Pods that are waiting for a worker to take them over.", orphansOf(state).length)
    .counter("pawl_pod_adoptions_total", "Pods given to another worker, in entries that this process applied.", state.pods.adopted)
    .gauge("pawl_alerts", "Alerts.", alerts.rows.size)
    .gauge("pawl_alerts_failing", "Alerts whose messages aren't being delivered, from the first failed attempt.", failing.length)
    .counter("pawl_alerts_late_total", "Alert messages delivered late, in entries that this process applied.", alerts.late)
    .counter("pawl_alert_events_dropped_total", "Events dropped by a mute or pause, in entries that this process applied.", alerts.dropped)
    .gauge("pawl_secrets", "Secrets available to jobs.", secrets)
    .gauge("pawl_apply_names", "Names that `pawl apply` has been run with.", setCount(state))
    .counter("pawl_alerts_failed_total", "Alert messages that were not delivered, in entries that this process applied.", alerts.lost);
}

function operations(out: Exposition, { state: { operations: { running, changed, refused } } }: Assembled["replica"]): void {
  const counts = [["done", changed], ["refused", refused]] as const;
  const help = "Items that bulk operations and backfills handled, in entries that this process applied.";
  out
    .gauge("pawl_operations", "Bulk operations and backfills in progress.", running)
    .labelled("pawl_operation_jobs_total", "counter", help, "outcome", counts);
}

/** Jobs have low numbers, each the lowest that was free. */
function refreshes(out: Exposition, { calendars, jobs }: Assembled["replica"]["state"]): void {
  const left = [...calendars.refreshes.values()].reduce((sum, { from }) => sum + Math.max(1, jobs.pool.count - from + 1), 0);
  out.gauge("pawl_refresh_rows_left", "Approximate number of jobs left to check after a calendar change.", left);
}

/** What waits is known to the leader alone. */
function waits(out: Exposition, { replica: { state, leadership }, health: monitor }: Assembled): void {
  const { queues } = state.groups;
  // One namespace's many queues mustn't displace the others.
  const ranked = [...queues.values()].sort((one, other) => one.family.queues - other.family.queues).map(({ name }) => name);
  const names = [...new Set([DEFAULT_QUEUE, ...ranked])].slice(0, limits.queuesToldMax);
  const starts = names.map((name) => [name, queues.get(name)?.starts ?? 0] as const);
  const started = "Runs started in each queue, in entries that this process applied.";
  out.labelled("pawl_queue_starts_total", "counter", started, "queue", starts);
  if (leadership === undefined) return;
  const known = leadership.waits();
  // These runs have attempts, so they stand in none of the planner's lines.
  const stuck = { handed_back: 0, pod: 0, target: 0 };
  for (const { kind, count } of monitor.waits().stuck ?? []) if (kind !== "stalled") stuck[kind] += count;
  const reasons = Object.entries({ ...known.reasons, ...stuck });
  const told = known.isSampled === true ? leadership.waits({ queues: names }) : known;
  const waiting = names.map((name) => [name, Math.round(told.queues[name]?.count ?? 0)] as const);
  out
    .labelled("pawl_queue_waiting", "gauge", "Due runs waiting in each queue. Reported by the leader.", "queue", waiting)
    .labelled("pawl_waiting", "gauge", "Due runs that are waiting, by reason. Reported by the leader.", "for", reasons);
}

/** Workers that are no members. How many there are is told by the leader, so that sums over nodes are right. */
function workers(out: Exposition, { state, leadership, attached, workers: { counts } }: Assembled["replica"], wallMs: number): void {
  const { givenBack, refused } = counts;
  out
    .gauge("pawl_gate_workers", "Workers connected to this node.", attached?.count ?? 0)
    .gauge("pawl_worker_calls_open", "HTTP worker calls waiting on this node.", attached?.openCalls ?? 0)
    .counter("pawl_given_back_total", "Attempts handed back to run again without counting. Reported by the leader.", givenBack)
    .labelled(
      "pawl_results_refused_total", "counter", "Results refused as outdated or from the wrong worker. Reported by the leader.",
      "why", Object.entries(refused),
    );
  if (leadership === undefined) return;
  const { leaving } = leadership.desk;
  const states = listedNodes(state, wallMs).filter(({ worker }) => worker !== undefined).map((row) => nodeState(row, leaving));
  const counted = nodeStates.map((name) => [name, states.filter((each) => each === name).length] as const);
  out.labelled("pawl_workers", "gauge", "Workers that aren't members, by state. Reported by the leader.", "state", counted);
  const { unfit } = leadership.desk.fitness;
  const countOf = (name: string): number => new Set(unfit.filter(({ reason }) => reason === name).map(({ id }) => id)).size;
  const avoided = unfitReasons.map((name) => [name, countOf(name)] as const);
  out.labelled("pawl_nodes_avoided", "gauge", "Nodes that new runs are steered away from. Reported by the leader.", "reason", avoided);
}

/** Of this node, in processors and MiB. */
function resources(out: Exposition, { replica }: Assembled): void {
  const own = replica.state.nodes.find(replica.id);
  const tell = (name: string, help: string, { cpuMilli, memoryMib }: ResourcesSpec): void =>
    void out.labelled(name, "gauge", help, "kind", [["cpu", cpuMilli / 1_000], ["memory_mb", memoryMib]]);
  const none = { cpuMilli: 0, memoryMib: 0 };
  tell("pawl_node_offered", "Resources that this node offers to jobs that declare them.", own?.offer ?? none);
  tell("pawl_node_reserved", "Resources reserved by the jobs running on this node.", own ?? none);
}

function stored(out: Exposition, { replica, log, history, checkpointer, scrubber, space, dropper, lag, cold }: Assembled): void {
  const filterBytes = cold.filters.reduce((sum, { bytes }) => sum + bytes, 0);
  const isFiltered = cold.filters.every(({ isComplete }) => isComplete);
  const { endedJobs, jobs, segments, clockMs } = replica.state;
  const oldestMs = Math.max(0, clockMs - (segments.oldestDay ?? Number.POSITIVE_INFINITY) * DAY_MS);
  const { removals } = replica.state;
  out
    .gauge("pawl_log_bytes", "Approximate size of the log on disk.", log.bytes)
    .gauge("pawl_checkpoint_index", "Applied index of the latest checkpoint.", checkpointer.index)
    .gauge("pawl_history_records", "History records ever written.", replica.state.lastOrdinal)
    .gauge("pawl_history_missing", "History records that this node still has to fetch from other members.", history.missing)
    .gauge("pawl_finished_jobs", "Finished jobs that are still kept.", endedJobs + jobs.pool.parkedCount)
    .gauge("pawl_finished_jobs_unmoved", "Finished jobs from before the last upgrade that aren't in files yet.", segments.unplaced)
    .gauge("pawl_bodies_oldest_seconds", "Time since the start of the oldest day whose finished jobs are in files.", oldestMs / 1000)
    .gauge("pawl_retention_overdue_days", "Days of history that are past their retention, but haven't expired yet.", lag().overdueDays)
    .gauge("pawl_bodies_dropping_bytes", "Size of the files that `pawl cluster free-space` has yet to shrink.", dropper.pendingBytes)
    .gauge("pawl_bodies_bytes", "Size of the files with the payloads and results of finished jobs.", history.bodies.bytes)
    .gauge("pawl_bodies_missing", "Finished jobs whose bodies this node still has to fetch.", sizeOf(history.bodies.missing()))
    .counter("pawl_bodies_filed_total", "Definitions and runs that this process moved from the database to files.", removals.filed)
    .counter("pawl_keep_removed_runs_total", "Runs whose values this process removed, past keep or without a record.", removals.runs)
    .counter("pawl_keep_postponed_total", "Times that this process left results past their keep, as a job needed them.", removals.postponed)
    .gauge("pawl_erasures_pending", "Erasures that some member has yet to wipe from its disk.", replica.state.erasures.rows.size)
    .gauge("pawl_damaged_files", "Files of bodies or history found damaged since this node loaded its data.", history.bodies.damage.found)
    .gauge("pawl_id_filter_bytes", "Memory of the filters that recognize new job ids and idempotency keys.", filterBytes)
    .gauge("pawl_id_filter_complete", "0 while some new ids are looked up on disk, because a filter is unfinished or full.", +isFiltered)
    .gauge("pawl_scrub_rounds", "Completed passes of rereading and verifying all stored data.", scrubber.rounds)
    .gauge("pawl_disk_free_bytes", "Free space on the data directory's disk.", space.free.bytes)
    .gauge(
      "pawl_disk_days_left",
      "Days until that disk is full at its recent growth; +Inf if it isn't filling, or for ten minutes after a start.",
      space.growth.forecast?.daysLeft ?? Number.POSITIVE_INFINITY,
    )
    .gauge("pawl_disk_free_inodes", "Free inodes on the data directory's disk; +Inf if there is no fixed limit.", space.free.inodes);
}

function backups(out: Exposition, { state, clock }: Assembled["replica"]): void {
  const status = backupStatus(state, clock.read().nowMs);
  const lastSeconds = Math.floor((status?.last?.atMs ?? 0) / 1000);
  const uploadedBytes = uploadedBytesOf(JSON.parse(status?.last?.result ?? "{}"));
  out
    .gauge("pawl_backup_scheduled", "1 if the cluster has a backup schedule.", Number(status !== undefined))
    .gauge("pawl_backup_failing", "1 while scheduled backups are paused, failing or overdue.", Number(status?.problem !== undefined))
    .gauge("pawl_backup_last_uploaded_bytes", "What the last successful scheduled backup wrote to its storage.", uploadedBytes)
    .gauge("pawl_backup_last_success_timestamp_seconds", "When the last successful scheduled backup began; 0 for none.", lastSeconds);
}

function durations(out: Exposition, timings: Timings): void {
  out
    .counter("pawl_entries_applied_total", "Log entries that this process applied.", timings.apply.count)
    .durations("log_write", "Time until a log write is durable.", timings.logWrite)
    .durations("commit", "Time from proposing an entry on this leader until it is applied.", timings.commit)
    .durations("apply", "Time to apply an entry.", timings.apply)
    .durations("turn", "Time that one turn of the core loop takes to process its input.", timings.turn)
    .durations("checkpoint", "Time until a checkpoint is durable.", timings.checkpoint)
    .durations("checkpoint_freeze", "Time that starting a checkpoint blocks the core loop.", timings.freeze)
    .durations("proposal_wait", "Time that a change waits on the leader before it is in an entry.", timings.proposalWait)
    .durations("due_wait", "Time from a run's scheduled time until the leader puts it in an entry.", timings.dueWait)
    .durations("scrape", "Time that a scrape takes on the core thread.", timings.scrape);
}
