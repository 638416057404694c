// Gathers a job's details. They describe its newest unfinished run, or else the run whose result a caller would get. So a job that was set
// again has no run yet, and what failed before is only in its `deadLetter`. A receipt selects its own run.

import { hookNames, splitAbilityType } from "../../../base/abilities.ts";
import { hashText } from "../../../base/checksum.ts";
import { parseExecutionId } from "../../../base/token.ts";
import { everything } from "../../../jobs/access.ts";
import { hasRunToCome } from "../../../jobs/dead-letters/apply.ts";
import { isPayloadChanged } from "../../../jobs/workflows/log-lifetime.ts";
import { countedAs } from "../../../jobs/counted.ts";
import { specOf, type Definition } from "../../../jobs/definition.ts";
import { endings } from "../../../jobs/history.ts";
import { readChanges, undoOf } from "../../../jobs/past.ts";
import { countedStatuses } from "../../../jobs/places.ts";
import type { AwaitedJob, OutcomeView } from "../../../jobs/results.ts";
import type { State } from "../../../jobs/state.ts";
import { findDeadLetter } from "../../../jobs/dead-letters/table.ts";
import { definitionOf, findDefinition } from "../../../jobs/tables/definitionrows.ts";
import { findDeleted, findJob } from "../../../jobs/tables/job-ids.ts";
import type { ExecutionView, HookView, JobView } from "../../../jobs/views.ts";
import { extrasOf } from "../../../jobs/views/abouts.ts";
import type { DetailsStatus, DetailsView, HookDetails } from "../../../jobs/views/details.ts";
import { showHook } from "../../../jobs/views/hooks.ts";
import { showLive, showRecord } from "../../../jobs/views/show.ts";
import { showWaits } from "../../../jobs/views/steps.ts";
import { waitsOf } from "../../../jobs/workflows/rules.ts";
import { recordOfRun } from "../erasure-plans.ts";
import type { FamilyViews } from "../families/family-views.ts";
import type { JobList } from "../joblist.ts";
import { rightsOf } from "../namespaces/visibility.ts";
import type { Read } from "../slices.ts";
import type { HistoryReader } from "../stores.ts";
import { OutcomeFinder, type OutcomeSources } from "./outcome.ts";

type Sources = OutcomeSources & {
  readonly history: HistoryReader;
  readonly jobs: JobList;
  readonly families: FamilyViews;
  readonly nowMs: number;
  readonly reader: number;
};

const COUNTS_WITHOUT_RUN = ["waiting", "scheduled", "paused"] as const;

/** Leaves out the jobs that have gone since they were listed. */
export async function withDetails(sources: Sources, read: Read, jobs: readonly JobView[], awaited?: AwaitedJob): Promise<JobView[]> {
  const shown: JobView[] = [];
  for (const job of jobs) {
    const parentId = await sources.families.parentIdOf(job.jobId, job.spec.namespace);
    const search = detailsOf(sources, job, awaited);
    await read.runToEnd(() => {
      const { done, value } = search.next();
      if (done === true && value !== undefined) shown.push({ ...job, details: { ...value, parentId } });
      return done === true;
    });
  }
  return shown;
}

/** Reads the job again, in one step with its live run and its dead letter. */
function* detailsOf(sources: Sources, listed: JobView, awaited: AwaitedJob | undefined): Generator<void, DetailsView | undefined> {
  const { state, progress, reader } = sources;
  const [{ jobId }, { namespace }] = [listed, listed.spec];
  const rights = reader === 0 ? everything : rightsOf(state, reader);
  const maySelect = listed.copies === undefined && rights.may("executions:read", namespace);
  const asked = awaited && maySelect ? yield* new OutcomeFinder(sources, awaited, 0).search() : undefined;
  const holder = sources.jobs.one(jobId);
  const hasLostId = listed.row !== undefined && holder?.uid !== listed.uid;
  const job = hasLostId ? deletedJob(sources, listed) : holder;
  if (job?.spec.namespace !== namespace) return undefined;
  const row = job.row ?? (findJob(state, jobId) || (job.runningCount > 0 ? findDeleted(state, jobId) : 0));
  const slot = slotOf(state, row, asked);
  const live = slot === 0 ? undefined : progress.withStep(showLive(state, slot, jobId));
  const former = live && formerDefinition(state, row, slot);
  const isToCome = asked?.done === false && asked.executionId === undefined;
  const counts = isToCome ? COUNTS_WITHOUT_RUN : countedStatuses;
  const counted = row === 0 ? undefined : countedAs(state, row, counts, Math.max(state.clockMs, sources.nowMs));
  const deadLetter = hasLostId ? undefined : deadLetterOf(state, job);
  const found = live || isToCome ? undefined : yield* new OutcomeFinder(sources, { jobId }, 0).search();
  const outcome = found?.done === true && job.copies === undefined ? found : undefined;
  const isEarlier = asked?.done === true && (asked.executionId !== outcome?.executionId || asked.status !== outcome?.status);
  if (isEarlier || (isToCome && counted === undefined)) return otherRun(sources, job, asked);
  const run = live ?? endedRun(sources, job, outcome?.executionId);
  const nextDueAtMs = job.skipping === undefined ? job.nextDueAtMs : job.skipping.nextRunAtMs;
  // The same object is sent to the main thread only once.
  const { spec } = job.uid === listed.uid && job.revision === listed.revision && job.removal === listed.removal ? listed : job;
  const details = {
    status: (asked && live ? statusOf(live.status) : counted) ?? statusOf(job.status),
    payload: rights.may("jobs:payload", namespace) ? (former ? specOf(former) : spec).payload : undefined,
    isSuperseded: hasLostId || (live ? former !== undefined : isPayloadNewer(job, run)),
    createdAtMs: job.createdAtMs,
    dueAtMs: run?.scheduledAtMs ?? (job.spec.schedule.kind === "at" ? job.spec.schedule.atMs : nextDueAtMs),
    startedAtMs: run?.startAtMs,
    firstStartedAtMs: run && firstStartOf(state, run),
    finishedAtMs: live ? undefined : (job.endedAtMs ?? run?.endAtMs),
    nextRunAtMs: live?.nextAttemptAtMs ?? nextDueAtMs,
    attempts: run ? attemptsOf(sources, run) : attemptsWithoutRun(sources, job, row, outcome),
    error: run?.error,
    waitingFor: (live?.waitingFor ?? job.waitingFor ?? listed.blockers?.find(({ kind }) => kind === "key_order"))?.text,
  };
  if (!rights.may("executions:read", namespace)) return details;
  const reported = live && { ...showWaits(state, slot), ...progress.of(live.executionId) };
  const ofRun = { outcome, error: outcome?.error ?? details.error, progress: reported?.progress, currentStep: live?.currentStep };
  const waitingFor = details.waitingFor ?? (live?.status === "sleeping" ? awaitedText(live) : undefined);
  return { ...details, ...ofRun, waitingFor, deadLetter, hook: hasLostId ? undefined : hookOf(sources, job, run) };
}

/** The state has only the newest attempt's start, so an earlier one is known by its steps. A resumed run has those that it took over. */
function firstStartOf(state: State, { startAtMs = Infinity, executionId, jobId }: ExecutionView): number | undefined {
  const sequence = parseExecutionId(state.idSpace, executionId) ?? 0;
  const log = state.steps.find(sequence);
  const steps = log ? [...state.steps.firstPage(log), ...waitsOf(log)] : (extrasOf(state, sequence, jobId)?.timeline ?? []);
  const firstMs = Math.min(...steps.map((step) => step.startAtMs));
  return firstMs < startAtMs ? firstMs : undefined;
}

/** A final cancellation ends a failed workflow with a redrive that never starts. The attempts are then those of the failed run. */
function attemptsOf({ history, state }: Sources, { kind, status, attempt, executionId, jobId }: ExecutionView): number | undefined {
  if (attempt > 0 || kind !== "redrive" || status !== "cancelled") return attempt;
  const { redriveOf } = extrasOf(state, parseExecutionId(state.idSpace, executionId) ?? 0, jobId) ?? {};
  const failed = redriveOf ? recordOfRun(history, redriveOf) : undefined;
  return failed && showRecord(state, failed, jobId).attempt;
}

/** Records expire, and a backup has none. Only a dead letter has its own count. */
function attemptsWithoutRun({ state, history }: Sources, job: JobView, row: number, outcome: OutcomeView | undefined): number | undefined {
  if (job.copies !== undefined) return undefined;
  if (outcome === undefined) {
    const ordinal = row === 0 || job.spec.schedule.kind === "at" ? 0 : state.jobs.history(row);
    return ordinal !== 0 && history.record(ordinal) === undefined ? undefined : 0;
  }
  if (!mayHaveRun(outcome)) return 0;
  const letter = findDeadLetter(state, job.jobId);
  return letter?.sequence && endings[letter.ending] === outcome.status ? letter.attempts : undefined;
}

function mayHaveRun({ executionId, resultOmitted, status }: OutcomeView): boolean {
  return executionId !== undefined || resultOmitted !== undefined || status === "unknown";
}

function awaitedText({ waits = [] }: ExecutionView): string | undefined {
  const awaited = waits.flatMap(({ kind, name }) =>
    kind === "call" ? `its child ${name}` : kind === "signal" ? `a signal in ${name}` : [],
  );
  return awaited.length === 0 ? undefined : `waits for ${awaited.join(", ")}`;
}

function deletedJob({ state, jobs }: Sources, { row = 0, uid }: JobView): JobView | undefined {
  return state.jobs.pool.has(row) && definitionOf(state, row).uid === uid ? jobs.show(row) : undefined;
}

/** The live run that was asked for, or else the newest. */
function slotOf({ jobs, live, idSpace }: State, row: number, asked: OutcomeView | undefined): number {
  let slot = jobs.liveHead[row] as number;
  if (asked === undefined) return slot;
  if (asked.done || asked.executionId === undefined) return 0;
  const sequence = parseExecutionId(idSpace, asked.executionId);
  while (slot !== 0 && live.sequence[slot] !== sequence) slot = live.nextOfJob[slot] as number;
  return slot;
}

/** The run's own definition, if the job has changed since. A pause doesn't count. */
function formerDefinition(state: State, row: number, slot: number): Definition | undefined {
  const version = state.live.version[slot] as number;
  const own = version === state.jobs.revision[row] ? undefined : findDefinition(state, row, version);
  return own && undoOf(own.specJson, definitionOf(state, row).specJson) ? own : undefined;
}

function isPayloadNewer(job: JobView, run: ExecutionView | undefined): boolean {
  const { turns = [] } = readChanges(job, job.revision) ?? {};
  return turns.some(({ atMs, undo }) => atMs > (run?.startAtMs ?? Infinity) && undo?.some(([field]) => field === "payload"));
}

/** The stored job says nothing about this run: it has moved on, or the run's outbox row hasn't arrived. */
function otherRun(sources: Sources, job: JobView, asked: OutcomeView): DetailsView {
  const run = endedRun(sources, job, asked.executionId);
  return {
    status: asked.status === "not_found" ? "unknown" : statusOf(asked.status),
    payload: undefined,
    isSuperseded: asked.done,
    createdAtMs: job.createdAtMs,
    dueAtMs: run?.scheduledAtMs,
    startedAtMs: run?.startAtMs,
    firstStartedAtMs: run && firstStartOf(sources.state, run),
    finishedAtMs: run?.endAtMs,
    nextRunAtMs: undefined,
    attempts: run ? attemptsOf(sources, run) : mayHaveRun(asked) ? undefined : 0,
    error: asked.error,
    waitingFor: undefined,
    outcome: asked.done && asked.status !== "not_found" ? asked : undefined,
  };
}

function statusOf(status: JobView["status"]): DetailsStatus {
  return status === "queued" ? "waiting" : status === "cancelling" ? "running" : status;
}

function endedRun({ state, history }: Sources, { jobId, execution }: JobView, id: string | undefined): ExecutionView | undefined {
  if (id === undefined) return undefined;
  if (execution?.executionId === id) return execution;
  const record = recordOfRun(history, parseExecutionId(state.idSpace, id) ?? 0);
  return record && showRecord(state, record, jobId);
}

function deadLetterOf(state: State, { jobId, spec }: JobView): DetailsView["deadLetter"] {
  const letter = state.deadLetters === 0 ? undefined : findDeadLetter(state, jobId);
  if (letter === undefined) return undefined;
  const isSuperseded = hasRunToCome(state, findJob(state, jobId)) || isPayloadChanged(spec, letter);
  return { error: letter.error, failedAtMs: letter.endedAtMs, isSuperseded };
}

/** A hook that holds the job back comes first, even if it belongs to an earlier job with this id. */
function hookOf({ state, history }: Sources, job: JobView, run: ExecutionView | undefined): HookDetails | undefined {
  const { jobId } = job;
  const after = (status: ExecutionView["status"] | undefined, sequence = 0): HookView | undefined =>
    status && showHook(state, { jobId, status }, sequence, (ordinal) => history.record(ordinal));
  const letter = state.deadLetters === 0 ? undefined : findDeadLetter(state, jobId);
  const hook =
    blockingHook(state, job) ??
    (run && after(run.status, parseExecutionId(state.idSpace, run.executionId))) ??
    (letter && after(endings[letter.ending], letter.sequence));
  return hook && { ...hook, status: statusOf(hook.status), error: hook.error, waitingFor: hook.waitingFor?.text };
}

function blockingHook(state: State, { jobId, spec }: JobView): HookView | undefined {
  for (const [hook, blockedId] of state.hooks.blocking(hashText(jobId))) {
    if (blockedId !== jobId || !state.hooks.has(hook) || state.spaceOf(hook).name !== spec.namespace) continue;
    const { jobType, status, error, waitingFor } = showLive(state, state.jobs.liveHead[hook] as number, jobId);
    const name = hookNames.find((each) => each === splitAbilityType(jobType)?.ability);
    if (name !== undefined) return { name, jobId: definitionOf(state, hook).jobId, status, error, waitingFor };
  }
  return undefined;
}
