// Turns the end of a marked run into its hook (H37). A hook is a one-off job of its own type, with a copy of all that it needs to know. So
// it has the retries, output, dead letter and redrive of any job, and no worker can mistake it for the run.
// - It is created with a run, in the live row that the ended run has freed, and leaves the table with that run. The job table and the
//   classes have a spare row for each live row (capacity.ts), so nothing can refuse it.

import { abilityType, hookedJobId, hookFor, hookId, type HookName, type HookPayload } from "../../base/abilities.ts";
import { hashText } from "../../base/checksum.ts";
import { assert } from "../../base/errors.ts";
import { executionId } from "../../base/token.ts";
import { inputsOfRun } from "../../definition/inputs.ts";
import type { ClassSpec, JobSpec } from "../../definition/spec.ts";
import { classText, specBytes } from "../../definition/stored.ts";
import { hookLimits } from "../../limits/hooks.ts";
import { abilityBit, HOOK_BITS } from "../abilities.ts";
import { decodeAbout } from "../about.ts";
import { specOf, type Definition } from "../definition.ts";
import { endings } from "../history.ts";
import { acquireClass } from "../policies.ts";
import type { State } from "../state.ts";
import { isWorkflow, logOf, storedValues } from "../workflows/rules.ts";
import { coldKeys } from "../tables/cold.ts";
import { addDefinition, definitionOf, findDefinition } from "../tables/definitionrows.ts";
import { makeRoom } from "../tables/endedrows.ts";
import { eventCode } from "../tables/eventlog.ts";
import { jobFlags } from "../tables/jobtable.ts";
import { liveState } from "../tables/livetable.ts";
import { needsOf } from "../apply/admission.ts";
import { rearm } from "../apply/holding.ts";
import { layRow } from "../apply/newjob.ts";
import { findJob } from "../tables/job-ids.ts";
import { inherit } from "./inheritance.ts";
import { supports } from "../../base/state-versions.ts";
import type { SignalOutcome } from "../../definition/workflows.ts";
import type { StepLog } from "../workflows/step-logs.ts";
import { escapeBytes } from "../../definition/large-values.ts";
import { limits } from "../../limits.ts";
import { utf8Length } from "../../definition/steps.ts";

export type Hook = { readonly jobId: string; readonly spec: JobSpec };

/** Returns the hook of a run that is about to end. The run must still have its definition and its steps. */
export function hookOf(state: State, slot: number, ending: number, error: string): Hook | undefined {
  const { live } = state;
  const name = hookFor(endings[ending]);
  if (name === undefined || (live.abilitiesOf(slot) & abilityBit[name]) === 0) return undefined;
  const [job, sequence] = [live.job[slot] as number, live.sequence[slot] as number];
  const definition = findDefinition(state, job, live.version[slot] as number) as Definition;
  const spec = specOf(definition);
  const about = spec.inputs && state.cold.get(coldKeys.about(sequence));
  const log = logOf(state, slot);
  const payload: HookPayload = {
    job_id: definition.jobId,
    execution_id: executionId(state.idSpace, log?.extras?.firstRun ?? sequence),
    status: endings[ending] as HookPayload["status"],
    error,
    one_off: spec.schedule.kind === "at" || state.jobs.has(job, jobFlags.oneShot),
    payload: spec.payload,
    inputs: inputsOfRun(spec.inputs, about && decodeAbout(about).inputs) ?? {},
    steps: log ? storedValues(state, log) : [],
    ...(log?.extras?.mailbox !== undefined && supports(state, "families") && { signals: signalsOf(state, log, log.extras.mailbox) }),
  };
  const own = { schedule: { kind: "at", atMs: state.clockMs }, paused: false, inputs: undefined, keepsResult: undefined } as const;
  const shared = hookClass({ ...needsOf(state, slot), concurrencyKey: spec.class.concurrencyKey }, name);
  // The hook of a failure completes, but holds a copy of the failed job's data.
  const failedMs = name === "onFailure" ? spec.keep?.failedMs || state.groups.spaces.get(spec.namespace)?.keep?.failedMs : undefined;
  const keep = failedMs ? { keep: { completedMs: failedMs, failedMs } } : {};
  return { jobId: hookId(definition.jobId, name, sequence), spec: inherit("hook", spec, { ...own, ...keep, class: shared, payload }) };
}

/** A signal that no wait has taken is named after its topic. It may still be the payment that has to be refunded. */
function signalsOf({ steps, mailboxes }: State, log: StepLog, key: string): NonNullable<HookPayload["signals"]> {
  const mailbox = mailboxes.find(key);
  const taken = steps.stepsOf(log).filter(({ kind, value }) => kind === "signal" && value !== "");
  const all = [
    ...taken.map(({ name, value }) => ({ name, ...(JSON.parse(value) as SignalOutcome) })),
    ...mailbox.unread.map((signal) => ({ name: signal.topic, topic: signal.topic, value: mailboxes.valueOf(mailbox, signal) })),
  ];
  if (mailbox.bytes <= limits.signalsMaxBytes) return all;
  // Only signals that a restart has carried over can exceed this, and the hook must fit into a frame (H47).
  let bytes = 0;
  return all.filter(({ value }) => (bytes += utf8Length(value) + escapeBytes(value)) <= limits.largeValuesMaxBytes);
}

/** Whether a caller was told that the workflow is cancelled, and so counts on its onCancel, even if its last attempt fails. */
export function owesOnCancel(state: State, slot: number): boolean {
  const { live, jobs } = state;
  if ((live.abilitiesOf(slot) & abilityBit.onCancel) === 0 || !isWorkflow(state, slot) || !supports(state, "families")) return false;
  return live.state[slot] === liveState.cancelling || jobs.has(live.job[slot] as number, jobFlags.deleted);
}

/** A hook waits where its run did, but doesn't share the limits that may have ended it. A copy's node may be gone for good. */
function hookClass(run: ClassSpec, name: HookName): ClassSpec {
  return {
    ...run,
    jobType: abilityType(run.jobType, name),
    hasPayload: true,
    overlap: "allow",
    delivery: "at_least_once",
    retry: hookLimits.retry,
    timeoutMs: Math.max(run.timeoutMs, hookLimits.timeoutMinMs),
    heartbeatMs: undefined,
    expiresMs: undefined,
    rate: undefined,
    burst: undefined,
    resources: undefined,
    everyNode: undefined,
    placement: run.everyNode === true ? { tags: [], mode: "all" } : run.placement,
  };
}

/** Returns the new job's number. The caller must give it a run. */
export function addHook(state: State, { jobId, spec }: Hook): number {
  const job = addStartedJob(state, jobId, spec);
  noteHook(state, job, jobId);
  return job;
}

/** Adds a one-off job that is never due, because the caller makes its run. It may use a spare row. */
export function addStartedJob(state: State, jobId: string, spec: JobSpec): number {
  const { jobs, clockMs } = state;
  makeRoom(state, 1);
  const job = jobs.pool.take();
  assert(job !== 0, "there is a spare row for every hook and child");
  const shared = acquireClass(state, job, classText(spec.class));
  layRow(state, job, { idHash: hashText(jobId), dueMs: 0, oneShot: true, paused: false, class: shared, schedule: 0 });
  jobs.lastAtMs[job] = clockMs;
  addDefinition(state, job, 1, { uid: state.appliedIndex, createdAtMs: clockMs, jobId, specJson: specBytes(spec) });
  state.events.add(eventCode["job.submitted"], job, jobs.generation[job] as number, 0, 0, 0, 0, clockMs);
  return job;
}

/** Called when a job enters the table to be run as a hook, or to be redriven. */
export function noteHook(state: State, job: number, jobId: string): void {
  if (hookedJobId(jobId) === undefined) return;
  const ended = specOf(definitionOf(state, job)).payload as HookPayload;
  state.hooks.add(job, { isHook: true, blockedId: ended.one_off ? ended.job_id : undefined });
}

/** A deleted job's attempt may still get a hook, which must come before any new run under the same id. */
export function expectHook(state: State, job: number, jobId: string): void {
  const { jobs, live } = state;
  if (!jobs.has(job, jobFlags.oneShot)) return;
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    if ((live.abilitiesOf(slot) & HOOK_BITS) !== 0) return state.hooks.add(job, { isHook: false, blockedId: jobId });
  }
}

/** The job no longer blocks an id, so a job that waits under that id can start. */
export function unblock(state: State, job: number): void {
  const jobId = state.hooks.drop(job);
  if (jobId === undefined) return;
  const waiting = findJob(state, jobId);
  if (waiting !== 0) rearm(state, waiting);
}

/** Called when an attempt ends. If it is a hook's, the other hooks of its job can start, even if this one will be retried. */
export function yieldToSiblings(state: State, job: number): void {
  if (supports(state, "hooksInTurn")) for (const other of state.hooks.siblingsOf(job)) rearm(state, other);
}

/** Called before a set replaces the job's runs. They get no hook, unless they were cancelled first. */
export function waiveHooks({ jobs, live }: State, job: number): void {
  for (let slot = jobs.liveHead[job] as number; slot !== 0; slot = live.nextOfJob[slot] as number) {
    if (live.isReplaced(slot) || live.state[slot] === liveState.cancelling) continue;
    live.setAbilities(slot, live.abilitiesOf(slot) & ~HOOK_BITS);
  }
}
