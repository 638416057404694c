// Every refusal of the state machine, and its wording. Apply never reads `text` or `reason`, so both can change at any time. It stores a
// row's name, code and values, which are fixed once they are released (H14). `{name}` in a text stands for a value.

import type { ErrorCode, ErrorReason } from "../base/errors.ts";

/** A text that is too long for a line is a list, which is joined with spaces. */
export type RefusalText = string | readonly string[];

/** `reason` is the one that the API documents. `field` is the part of the request that is at fault. */
export type RefusalRow = { readonly code: ErrorCode; readonly reason?: ErrorReason; readonly field?: string; readonly text: RefusalText };

export const refusalTable = {
  // Any job
  too_many_keys: { code: "overloaded", text: "too many Idempotency-Keys this hour; retry later or without a key" },
  no_such_job: { code: "not_found", reason: "no_such_job", text: "no such job" },
  not_an_instant: { code: "unprocessable", text: "{time} is no time at which a job can be due" },
  time_too_early: {
    code: "unprocessable",
    text: "schedule_time must be later than the job's last scheduled time; to use an earlier time, create a new job",
  },
  copies_already_due: { code: "unprocessable", text: "its copies were already due; to unset every_node, also set a later schedule_time" },
  had_one_run: {
    code: "unprocessable",
    field: "schedule.max_executions",
    text: "schedule.max_executions: the job has already had 1 scheduled run; set it to 2 or more, or delete the job",
  },
  had_runs: {
    code: "unprocessable",
    field: "schedule.max_executions",
    text: "schedule.max_executions: the job has already had {made} scheduled runs; set it to {least} or more, or delete the job",
  },
  kind_switch: { code: "unprocessable", text: "a job can't switch between depends_on, alert and schedule; delete it and create it again" },
  has_many_dependants: {
    code: "has_dependants",
    text: "{jobs} and {others} others run after it; delete them first, or with it: dependants=cancel",
  },
  has_dependant: { code: "has_dependants", text: "{jobs} runs after it; delete that first, or with it: dependants=cancel" },
  has_dependants: { code: "has_dependants", text: "{jobs} run after it; delete them first, or with it: dependants=cancel" },
  run_finished: { code: "conflict", text: "the run has already finished" },
  no_such_execution: { code: "not_found", text: "no such execution" },
  clock_not_ahead: { code: "conflict", text: "the cluster's clock is not ahead of the wall clocks" },
  runs_after_clock: {
    code: "conflict",
    text: [
      "{jobs} jobs ran or missed a run after {time}, and {executions} runs are unfinished: delete those jobs,",
      "cancel those runs and try again; you can create the jobs again afterward",
    ],
  },
  shrinking: { code: "conflict", text: "the cluster already holds up to {max} jobs, and can't shrink" },
  stale_token: { code: "stale_token", text: "this fencing token is out of date; stop the attempt" },
  job_exists: { code: "exists", reason: "job_exists", text: "job {jobId} exists; update it with PUT or choose another job_id" },
  cancelled_for_good: { code: "exists", text: "job {jobId} was cancelled permanently; to free its id, delete it again" },
  id_kept: { code: "exists", text: "job {jobId} was cancelled, but keeps its id; to free it, delete it again" },
  id_used: { code: "exists", text: "job {jobId} has already finished; DELETE it before its id is used again" },
  job_finished: {
    code: "exists",
    text: [
      "job {jobId} has already finished ({status}); choose another job_id, or delete the job to free its id.",
      "It then shows as cancelled, but its runs stay in the history",
    ],
  },
  other_namespace_or_type: { code: "exists", text: "job {jobId} exists with another namespace or type; choose another job_id" },
  too_many_types: { code: "capacity", text: "{namespace} already has jobs of {max} types; put what varies in the payload" },
  too_many_keyed_classes: {
    code: "capacity",
    text: [
      "too many different combinations of concurrency key, type, priority, retry and other policies;",
      "each concurrency key counts as one, so use fewer keys, or delete jobs that have them",
    ],
  },
  too_many_classes: { code: "capacity", text: "too many different combinations of type, priority, retry and other policies" },
  too_many_schedules: { code: "capacity", text: "too many different schedules" },
  namespace_full: { code: "capacity", text: "the namespace {namespace} has reached its limit of {max} jobs; delete some" },
  too_many_jobs: { code: "capacity", text: "all {max} jobs are in use; delete some, or raise the limit with `pawl cluster grow`" },
  too_many_jobs_to_grow: { code: "capacity", text: "all {max} jobs are in use; delete some, or start another cluster" },
  set_twice: { code: "unprocessable", text: "a batch with rrule or before can't set {jobId} twice" },
  too_many_labels: {
    code: "unprocessable",
    field: "labels",
    text: "labels: a job can have {max} labels, including those that it keeps; remove some with an update",
  },
  managed_by_apply: { code: "exists", text: "job {jobId} is managed by `pawl apply` as {manager}; change it in its file" },
  managed_by_set: { code: "exists", text: "job {jobId} is managed by `{call}`; change it in that list" },
  ran_while_clock_ahead: {
    code: "conflict",
    text: "job {jobId} last ran while the cluster's clock was ahead; delete it, and then submit it again",
  },
  not_replaceable: {
    code: "unprocessable",
    field: "if_exists",
    text: "if_exists: replace can't change a job with depends_on, alert or every_node; update it, or delete it first",
  },
  run_not_sleeping: { code: "conflict", text: "the run isn't sleeping" },
  run_not_waiting: { code: "conflict", text: "the run isn't sleeping or waiting to retry" },
  wait_not_ended: { code: "conflict", field: "wait", text: "the run {problem}" },
  job_not_woken: { code: "conflict", text: "{jobId} {obstacle}" },
  other_wait: { code: "conflict", text: "{jobId} isn't {status}, so it wasn't woken" },
  too_many_runs: { code: "capacity", text: "the limit of {max} unfinished runs was reached; try again later" },

  // Users, tokens and secrets
  call_superseded: { code: "unavailable", text: "a later copy of this call has replaced it" },
  cluster_key_replaced: { code: "unavailable", text: "the cluster key was just replaced; try again in a moment" },
  secret_changed: { code: "conflict", text: "the secret {name} in {namespace} was changed by another request" },
  no_such_secret: { code: "not_found", text: "there is no secret {name} in {namespace}" },
  too_many_secrets: { code: "capacity", text: "the limit of {max} secrets has been reached; delete some" },
  changed_meanwhile: { code: "conflict", text: "another request changed it; check it and try again" },
  principal_exists: { code: "exists", text: "{kind} {name} already exists" },
  too_many_principals: { code: "capacity", text: "the limit of {max} users and tokens has been reached; delete some" },
  bad_token: { code: "unauthorized", reason: "bad_token", text: "this token is unknown, expired or revoked" },

  // Chains and alerts
  too_many_alerts: { code: "capacity", text: "the limit of {max} alerts has been reached; delete one" },
  upstream_twice: { code: "unprocessable", field: "depends_on", text: "depends_on: names a job twice" },
  upstream_count: { code: "unprocessable", field: "depends_on", text: "depends_on: names 1 to {max} jobs" },
  too_many_dependencies: { code: "capacity", text: "all {max} dependencies between jobs are in use" },
  own_upstream: { code: "unprocessable", field: "depends_on", text: "depends_on: a job cannot run after itself" },
  every_node_upstream: {
    code: "unprocessable",
    field: "depends_on",
    text: "depends_on: {jobId} runs on every node, so no job can run after it",
  },
  too_many_dependants: { code: "capacity", text: "the limit of {max} jobs that run after {jobId} has been reached" },
  no_such_upstream: { code: "unprocessable", field: "depends_on", text: "depends_on: there is no job {jobId}; create it first" },

  // Dead letters
  failures_of_copies: {
    code: "conflict",
    text: "{jobId} runs on every node, and its failures belong to its copies: name one, like {jobId}@NODE",
  },
  nothing_to_redrive: {
    code: "conflict",
    reason: "nothing_to_redrive",
    text: "the newest execution of {jobId} did not fail, or somebody has decided about it already",
  },
  failed_since: { code: "superseded", text: "a newer execution of {jobId} has failed since; only the newest one can be run again" },
  set_again: { code: "superseded", text: "{jobId} was set again after it failed, so it will run anyway" },
  events_moved_on: {
    code: "conflict",
    text: "{jobId} has nothing to redrive: the events are already in a newer message, or were dropped by a pause",
  },
  alert_cannot_resume: {
    code: "conflict",
    reason: "needs_fresh",
    text: "{jobId} can't resume, because an alert's next message may have other events; start fresh",
  },
  now_on_every_node: { code: "conflict", text: "{jobId} now runs on every node; trigger it, or set the dead letter aside instead" },
  copy_orphaned: { code: "conflict", text: "{parentId} was deleted, or no longer runs on every node; set the dead letter aside instead" },
  not_an_alert: { code: "conflict", text: "only an alert can be muted" },
  enlarging_managed: {
    code: "conflict",
    text: "{jobId} is defined in a file or a set of schedules; give it there large_values, and then redrive it",
  },
  enlarging_copy: {
    code: "conflict",
    text: "{jobId} is a copy of an every-node job; update that job with large_values, and then redrive it",
  },
  enlarging_recurring: { code: "conflict", text: "{jobId} has further runs; update it with large_values, and then redrive it" },

  // Erasures
  changed_during_erasure: { code: "conflict", text: "{jobId} changed while it was being erased; try again" },
  too_many_erasures: {
    code: "capacity",
    text: "too many erasures aren't wiped yet; `pawl job erasures` shows which members they wait for",
  },

  // Every-node jobs
  converting_during_backfill: {
    code: "conflict",
    text: "every_node can't change while operation {number} backfills the job; wait, or cancel it",
  },
  copies_running: {
    code: "conflict",
    text: "every_node can't be unset while its copies run; pause the job, and try again when they have finished",
  },
  no_node_for_copy: { code: "conflict", text: "{jobId} has no node to run on: none matches it, or all its copies are paused" },
  too_many_copies: { code: "capacity", text: "the cluster can have up to {max} job copies" },
  too_many_copies_of_job: { code: "capacity", text: "a job can have up to {max} copies" },
  copy_being_redriven: { code: "exists", text: "an earlier {jobId} is being redriven" },
  chained_every_node: {
    code: "unprocessable",
    field: "every_node",
    text: "every_node: a job that is part of a chain can't run on every node",
  },
  too_many_every_node_jobs: { code: "capacity", text: "up to {max} jobs can run on every node; delete one first" },
  too_large_to_copy: {
    code: "too_large",
    text: "a job that runs on every node can have up to {max} bytes, because each node gets a copy; this one has {bytes}",
  },
  no_room_for_copy_in_namespace: {
    code: "capacity",
    text: [
      "each node's copy counts as a job, and there is no room for one: {namespace} may have {max} jobs; delete some,",
      "or raise its limit",
    ],
  },
  no_room_for_copy: {
    code: "capacity",
    text: "each node's copy counts as a job, and there is no room for one: the cluster may have {max}",
  },

  // Children, hooks and groups
  letter_handled: { code: "superseded", text: "{jobId} was redriven or set aside in the meantime" },
  redrive_awaited: { code: "has_dependants", text: "other jobs wait for a redrive of {jobId}; delete them first" },
  being_cancelled: {
    code: "conflict",
    reason: "being_cancelled",
    text: "job {jobId} is being cancelled, and its attempt may still complete; try again once that has ended",
  },
  is_workflow: {
    code: "conflict",
    reason: "needs_steps",
    field: "steps",
    text: "{jobId} is a workflow; say whether to resume or to start fresh",
  },
  undone_with_final_failure: {
    code: "conflict",
    reason: "needs_force",
    field: "force",
    text: [
      "{jobId} may have been undone, because {reason}.{ran} Resuming won't run {step} again,",
      "so the handler gets the error that was stored, unless you retry that step by name. Check that, and then redrive it with force",
    ],
  },
  undone_with_stored_error: {
    code: "conflict",
    reason: "needs_force",
    field: "force",
    text: [
      "{jobId} may have been undone, because {reason}.{ran} Resuming won't run {step} again,",
      "so the handler gets the error that was stored",
    ],
  },
  undone_by_hook: {
    code: "conflict",
    reason: "needs_force",
    field: "force",
    text: [
      "{jobId} may have been undone, because {reason}.{ran} To run it under a new idempotency key, start fresh. Check that,",
      "and then redrive it with force",
    ],
  },
  may_be_undone: {
    code: "conflict",
    reason: "needs_force",
    field: "force",
    text: "{jobId} may have been undone, because {reason}.{ran} Check that, and then redrive it with force",
  },
  hook_outdated: {
    code: "conflict",
    reason: "needs_force",
    field: "force",
    text: "{outdated}. Check that, and then redrive it with force",
  },
  descendant_redriven: {
    code: "conflict",
    reason: "needs_force",
    field: "force",
    text: "{descendantId} has been redriven, and starting its ancestor over repeats that work; resume {jobId}, or use force",
  },
  descendant_gone: {
    code: "conflict",
    reason: "needs_retry",
    field: "retry",
    text: [
      "{parent} needs a descendant that was set aside, cancelled or deleted, or has expired.",
      "Starting that job over repeats its work; to do so, resume with retry: {calls}",
    ],
  },
  no_items: { code: "conflict", text: "{jobId} has no items to summarize" },
  payload_removed: { code: "conflict", text: "the payload of {jobId} was removed, so it can't run again" },
  group_cancelled: { code: "conflict", text: "{jobId} was cancelled; to bring it back, enqueue the group again" },
  summary_unfinished: { code: "conflict", text: "{jobId} has an unfinished run; try again when it has ended" },
  item_gone: { code: "conflict", text: "the item {jobId} has expired, or another job has taken its id" },

  // `pawl apply`
  set_changed: { code: "superseded", text: "another apply changed {set} after this plan; plan again" },
  too_many_sets: { code: "capacity", text: "the limit of {max} apply names has been reached; reuse one" },
  apply_superseded: { code: "superseded", text: "a newer apply of {set} has started; plan again" },
  item_changed: { code: "conflict", text: "{kind} {id} changed after the plan; plan again" },
  item_of_other_set: { code: "exists", text: "{kind} {id} is managed under another name" },
  item_not_managed: { code: "exists", text: "{kind} {id} exists, and no apply created it" },
  too_many_items: {
    code: "capacity",
    text: "{set} can manage up to {items} items in up to {namespaces} namespaces; apply the rest under another name",
  },

  // Bulk operations
  too_many_operations: { code: "overloaded", text: "{count} operations are already running; wait for one to finish, or cancel one" },
  already_backfilling: { code: "conflict", text: "operation {number} is already backfilling {jobId}; wait for it to finish, or cancel it" },
  no_such_operation: { code: "not_found", text: "there is no operation {number}" },
  operation_finished: { code: "conflict", text: "operation {number} has already finished" },
  change_forbidden: { code: "forbidden", text: "{principal} can see this job, but isn't allowed to make this change" },
  is_copy: { code: "unprocessable", text: "it is a copy of {parentId}; delete {parentId} instead, or pause this copy" },

  // Pods
  attempt_moved: { code: "stale_token", text: "this attempt no longer belongs to this worker" },
  other_pod: { code: "stale_token", text: "this attempt already has another pod" },
  attempt_cancelled: { code: "stale_token", text: "this attempt was cancelled" },

  // Skips and calendars
  no_such_calendar: { code: "not_found", text: "there is no calendar {name}" },
  calendar_in_use: { code: "in_use", text: "the calendar {name} is in use; remove it from the jobs that use it first" },
  too_many_calendars: { code: "capacity", text: "the limit of {max} calendars has been reached; delete some" },
  calendar_missing: {
    code: "unprocessable",
    field: "schedule.calendar",
    text: "schedule.calendar: there is no calendar {name}; import it first",
  },
  only_days_off: {
    code: "unprocessable",
    field: "schedule.calendar",
    text: "schedule.calendar: no runs are left, because all fall on days off in {name}",
  },
  no_inputs: { code: "unprocessable", field: "inputs", text: "inputs: {jobId} has no input {input}; it declares none" },
  no_such_input: { code: "unprocessable", field: "inputs", text: "inputs: {jobId} has no input {input}; it has {known}" },
  run_time_passed: { code: "conflict", text: "that run's time has passed" },
  skip_gone: { code: "conflict", text: "that skip is gone: it was undone, or its run has been skipped" },
  too_many_skips: { code: "conflict", text: "a job can have {max} skips at a time; pause it, or give it a calendar" },
  too_many_jobs_with_skips: { code: "capacity", text: "{max} jobs already have skips; pause this one instead" },

  // Idempotency keys and settings
  too_many_call_copies: { code: "capacity", text: "too many Idempotency-Keys this hour" },
  key_reused: { code: "key_reused", text: "this Idempotency-Key was already used for a different request; use a new key" },
  too_many_settings: { code: "capacity", text: "too many queues and nodes have settings; delete the settings you no longer need" },
  too_many_queue_limits: {
    code: "capacity",
    text: "{owner} has set limits on {max} queues; reset some, and use a concurrency key for each customer",
  },
  too_many_paused_queues: {
    code: "capacity",
    text: "{owner} has paused {max} queues; resume some, and use a concurrency key for each customer",
  },
  too_many_shared_settings: {
    code: "capacity",
    text: "{max} queues and namespaces have settings; reset some, and use a concurrency key for each customer",
  },

  // Workflows
  payload_changed: {
    code: "conflict",
    reason: "needs_fresh",
    text: "{jobId} can't resume, because its payload or inputs have changed; change them back, or start fresh",
  },
  has_step: {
    code: "conflict",
    reason: "needs_steps",
    field: "steps",
    text: "{jobId} has 1 stored step; say whether to resume or to start fresh",
  },
  has_steps: {
    code: "conflict",
    reason: "needs_steps",
    field: "steps",
    text: "{jobId} has {count} stored steps; say whether to resume or to start fresh",
  },
  no_failed_step: { code: "conflict", field: "retry", text: "in {jobId}, no step named {step} has failed; it has no stored failure" },
  other_failed_steps: { code: "conflict", field: "retry", text: "in {jobId}, no step named {step} has failed; these have: {failed}" },
  workflow_failed: {
    code: "conflict",
    reason: "needs_restart",
    field: "restart",
    text: "{jobId} is a workflow that has failed; redrive it to go on, or use restart to run every step again",
  },
  workflow_under_way: {
    code: "conflict",
    reason: "needs_restart",
    field: "restart",
    text: "{jobId} is a workflow that is under way; wake or signal it to go on, or use restart to run every step again",
  },
  new_time_repeats: {
    code: "conflict",
    reason: "needs_restart",
    field: "schedule_time",
    text: "{repeats}; wake, signal or redrive it to go on, or use restart to run every step again",
  },
  signal_needs_run: { code: "conflict", text: "{jobId} can have many runs; send the signal to one, by its id" },
  run_being_cancelled: { code: "conflict", text: "the run of {jobId} is being cancelled" },
  job_takes_no_signal: { code: "conflict", text: "{jobId} has finished or was cancelled, so it takes no signal" },
  run_takes_no_signal: { code: "conflict", text: "the run has finished or was cancelled, so it takes no signal" },
  too_many_signals: { code: "capacity", field: "signal", text: "a run can receive {max} signals; send further ones to a new job" },
  too_many_signal_bytes: { code: "capacity", field: "signal", text: "a run can receive {max} bytes of signals{which}" },
  step_quota_reached: { code: "capacity", text: "{namespace} has reached its limit of {max} bytes of step values and signals" },
  attempt_over: { code: "stale_token", text: "this attempt is no longer running; stop it" },
  no_room_for_steps: { code: "capacity", text: "the run must wait for room before its first step; stop this attempt" },
} as const satisfies Readonly<Record<string, RefusalRow>>;

/** Parts of a sentence, which a refusal can have as a value. */
export const clauseTable = {
  takes_no_name: "isn't a workflow, so its wait takes no name",
  has_no_timer: "has no sleep or timeout to end",
  has_other_waits: "waits for a signal or a child; name the wait that should end: {waits}",
  has_no_such_timer: "has no sleep or timeout named {name}; name the wait that should end: {waits}",
  has_no_waiting_run: "has no run that is sleeping or waiting to retry",
  is_on_every_node: "has no run that is sleeping or waiting to retry, and runs on every node, so only an update can move its time",
  has_run_that: "has a run that {problem}",
  is_running: "is already running",
  is_due: "is already due",
  is_paused: "is paused; resume it first",
  is_skipping: "is set to skip its run; undo that first",
  is_managed: "is managed by `pawl apply`; change its time in its file",
  parent_went_on: "its parent no longer waits for it",
  has_hook: "it has an onFailure hook",
  failed_outside_step: "its error came from outside a step",
  an_ancestor: "an ancestor (run {runId})",
  its_parent: "its parent (run {runId})",
  ancestor_went_on: "{who} no longer waits for it",
  ancestor_has_hook: "{who} has failed, and has an onFailure hook",
  ancestor_failed_outside_step: "the error of {who} came from outside a step",
  ran_after_failure: "{later} ran after {failed} had failed",
  went_on_without: "the run went on without {failed}",
  descendant_needs_force: "its descendant {jobId} has to be resumed first, with force: {reason}",
  ran_many_steps: " It ran {others} others, {steps}.",
  ran_steps: " It ran {steps}.",
  started_since_hook: "{jobId} has started again since the run that this hook is about, so the hook may undo newer work",
  completed_since_hook: "{jobId} has completed since the run that this hook is about, so the hook may undo newer work",
  repeats_steps: "{jobId} has a run already, so a new time adds another, which repeats every step with new keys",
  repeats_work: "{jobId} has a run already, so a new time adds another, which repeats its work",
} as const satisfies Readonly<Record<string, RefusalText>>;

export type RefusalName = keyof typeof refusalTable;
export type ClauseName = keyof typeof clauseTable;
