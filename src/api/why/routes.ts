// The route that explains why a job did or didn't run at a given time, or isn't running now.
// (Y1) Only callers who can read the audit log see who changed a job.

import { noSuchJob } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import type { ChangeHistory, Turn } from "../../jobs/past.ts";
import { isTimed, runsAhead } from "../../definition/spec.ts";
import type { Consistency, ExecutionView, HookView, JobView, Query } from "../../jobs/views.ts";
import { timezoneOf } from "../../schedule/schedule.ts";
import type { System } from "../../system.ts";
import { limits } from "../../limits.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { withCalendars } from "../job-input/calendar-days.ts";
import { presentExecution, type Json } from "../present.ts";
import { read, type Reader } from "../reading.ts";
import { reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { whyQuery } from "../schemas.ts";
import { fullHistory } from "./past-state.ts";
import { asWait, runNow, SEE_NODES, stepFor, withBlockers } from "./blockers.ts";
import { causeAt, causeNow, searchRange } from "./cause.ts";
import type { Cause, Facts } from "./facts.ts";
import { checkZone, dueIn, parseMoment, TimeFormatter, type Moment } from "./moment.ts";
import { afterWaiting, explainRun, hadStarted } from "./run-outcome.ts";
import type { CopyView } from "../../jobs/views/copyviews.ts";
import { hashText } from "../../base/checksum.ts";
import { CROWDED } from "../../jobs/schedules/events.ts";
import { Series } from "../../schedule/series.ts";
import { hookFor } from "../../base/abilities.ts";
import { advice } from "../../base/values.ts";
import { parentText } from "../../descriptions/parents.ts";
import { leftoverAdvice } from "../../jobs/views/leftovers.ts";
import { TARGET_WAIT } from "../../jobs/views/waiting.ts";

const PAGES_MAX = 8;
/** When a run was skipped because another was still in progress, search this many earlier runs for that other run. */
const OVERLAP_LOOKBACK = 5;

export function whyRoutes(backend: Backend, system: System): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/jobs/{job_id}/why`, "executions:read", "job"),
      summary: "Explain why a job did, didn't or will run at a given time, or without `at`, why it isn't running now",
      query: whyQuery,
      answers: { 200: answers.why },
      handle: async ({ param, query, origin, caller }) => {
        const jobId = param("job_id");
        const question = { ...jobQuery(jobId, system.wallMs()), withActions: true } as const;
        const { answer, headers } = await read(backend, origin, question, query.consistency);
        const { job: stored } = answer;
        if (stored === undefined) throw noSuchJob(jobId);
        const { job, past: changes } = await withDays(backend, stored, fullHistory(stored));
        const timezone = query.timezone ?? zoneIn(job);
        checkZone(timezone);
        const nowMs = system.wallMs();
        const past = caller.rights.may("audit:read", job.spec.namespace) ? changes : withoutNames(changes);
        if (query.at === undefined) {
          const cause = causeNow({ job, past, nowMs, clock: new TimeFormatter(timezone, nowMs), runs: [] });
          const hook = await hookOf(backend, origin, cause.run ?? job.execution);
          return { body: present(job, withHook(explainCopiesNow(job, cause), hook), nowMs, timezone), headers };
        }
        const moment = parseMoment(query.at, timezone, nowMs);
        const facts = { job, past, nowMs, clock: new TimeFormatter(timezone, moment.fromMs) };
        const load = (span: Span): Promise<Facts> => loadRuns(backend, origin, facts, span, query.consistency);
        const cause =
          (await explainOnNodes(backend, origin, facts, moment)) ??
          (await explainEvent(facts, moment, load)) ??
          causeAt(await load(searchRange(facts, moment)), moment);
        return { body: present(job, withHook(cause, await hookOf(backend, origin, cause.run)), moment.fromMs, timezone), headers };
      },
    }),
  ];
}

function jobQuery(jobId: string, nowMs: number): Extract<Query, { kind: "job" }> {
  return { kind: "job", jobId, overdueBeforeMs: nowMs - limits.beatSilenceMs };
}

/** A stale read is fine, because this node has just read the run. */
async function hookOf(backend: Backend, reader: Reader, run: ExecutionView | undefined): Promise<HookView | undefined> {
  if (run === undefined || hookFor(run.status) === undefined) return undefined;
  return (await read(backend, reader, { kind: "execution", executionId: run.executionId }, "stale")).answer.execution?.hook;
}

function zoneIn({ spec: { schedule } }: JobView): string {
  return isTimed(schedule) ? timezoneOf(schedule) : "UTC";
}

type JobWithPast = { readonly job: JobView; readonly past: ChangeHistory | undefined };

async function withDays(backend: Backend, job: JobView, past: ChangeHistory | undefined): Promise<JobWithPast> {
  const { turns = [], sinceMs = 0 } = past ?? {};
  const [schedule = job.spec.schedule, ...before] = await withCalendars(backend, [
    job.spec.schedule,
    ...turns.flatMap((turn) => turn.schedule ?? []),
  ]);
  const dated = turns.map((turn): Turn => (turn.schedule === undefined ? turn : { ...turn, schedule: before.shift() }));
  return { job: { ...job, spec: { ...job.spec, schedule } }, past: past && { sinceMs, turns: dated } };
}

function withoutNames(past: ChangeHistory | undefined): ChangeHistory | undefined {
  return past && { ...past, turns: past.turns.map((turn) => ({ ...turn, by: undefined })) };
}

type Span = ReturnType<typeof searchRange>;

/**
 * Finds the record of the event at that moment. Its run was due `before` the event, by any schedule that the job has had, or else when the
 * job was created, changed or resumed.
 */
async function explainEvent(facts: Omit<Facts, "runs">, moment: Moment, load: (span: Span) => Promise<Facts>): Promise<Cause | undefined> {
  const { job, past } = facts;
  const turns = past?.turns ?? [];
  const schedules = [job.spec.schedule, ...turns.flatMap(({ schedule }) => schedule ?? [])];
  if (!schedules.some(runsAhead)) return undefined;
  const all = schedules.filter(isTimed).map((schedule) => new Series(schedule, hashText(job.jobId), []));
  const [series, ...earlier] = all.filter(({ events }) => dueIn(events, moment.fromMs, moment.toMs) !== undefined);
  const eventMs = series?.events.nextAfter(moment.fromMs - 1);
  if (series === undefined || eventMs === undefined) return undefined;
  const dueTimes = new Set([series, ...earlier].map((each) => each.dueOf(eventMs)));
  const changes = [job.createdAtMs, ...turns.map(({ atMs }) => atMs)].filter((atMs) => atMs > Math.min(...dueTimes) && atMs <= eventMs);
  for (const atMs of [...dueTimes, ...changes]) {
    // A change can take two more milliseconds for its records.
    const found = await load({ fromMs: atMs - 1, toMs: atMs + 3 });
    const isCrowded = series.events.nextAfter(atMs - 1) !== eventMs;
    const unrun = found.runs.filter(({ executionId, reason }) => executionId === "" && (isCrowded || reason !== CROWDED));
    const run = found.runs.findLast((each) => each.eventMs === eventMs) ?? unrun[0];
    if (run !== undefined) return withBlockers(job, explainRun(found, run, run.scheduledAtMs), run.endAtMs === undefined);
  }
  // With `as_of`, it can also be due at any time in between.
  const near = await load({ fromMs: Math.min(...dueTimes), toMs: eventMs + 1 });
  const isOwn = (run: ExecutionView): boolean =>
    run.kind === "scheduled" && (run.eventMs ?? series.events.nextAfter(run.scheduledAtMs - 1)) === eventMs;
  const own = near.runs.find(isOwn);
  if (own !== undefined) return withBlockers(job, explainRun(near, own, own.scheduledAtMs), own.endAtMs === undefined);
  if (series !== all[0]) return undefined;
  const due = { fromMs: series.dueOf(eventMs), toMs: series.dueOf(eventMs) + 1 };
  return causeAt(await load(due), due);
}

/** Explains an every-node job through its copies. Stale reads are fine, because this node has just read the parent. */
async function explainOnNodes(backend: Backend, reader: Reader, parent: Omit<Facts, "runs">, moment: Moment): Promise<Cause | undefined> {
  const causes: [CopyView, Cause][] = [];
  for (const copy of parent.job.copies?.nodes ?? []) {
    const { job: stored } = (await read(backend, reader, jobQuery(copy.jobId, parent.nowMs), "stale")).answer;
    if (stored === undefined) continue;
    const { job, past } = await withDays(backend, stored, fullHistory(stored));
    const facts = { ...parent, job, past: withoutNames(past) };
    const cause = causeAt(await loadRuns(backend, reader, facts, searchRange(facts, moment), "stale"), moment);
    if (cause.code !== "not_made") causes.push([copy, cause]);
  }
  return explainCopiesAt(causes) ?? (parent.job.copies && explainNoCopies(parent, moment));
}

async function loadRuns(
  backend: Backend,
  reader: Reader,
  facts: Omit<Facts, "runs">,
  span: Span,
  consistency?: Consistency,
): Promise<Facts> {
  const { jobId } = facts.job;
  const runs: ExecutionView[] = [];
  let cursor: string | undefined;
  for (let pages = 0; pages < PAGES_MAX && runs.length === 0; pages++) {
    const request = { kind: "executions", filter: { jobId, ...span }, limit: limits.pageDefault, cursor } as const;
    const { answer } = await read(backend, reader, request, consistency);
    runs.push(...answer.page.items);
    cursor = answer.page.cursor;
    if (cursor === undefined) break;
  }
  const skipped = runs.find(({ status, reason }) => status === "skipped" && reason === "overlap");
  if (skipped === undefined) return { ...facts, runs, isCut: runs.length === 0 && cursor !== undefined };
  const filter = { jobId, toMs: skipped.scheduledAtMs };
  const { answer } = await read(backend, reader, { kind: "executions", filter, limit: OVERLAP_LOOKBACK }, consistency);
  const open = answer.page.items.filter(({ endAtMs = Infinity, executionId }) => executionId !== "" && endAtMs > skipped.scheduledAtMs);
  const beside = open.find((run) => hadStarted(run, skipped.scheduledAtMs)) ?? open[0];
  return { ...facts, runs, beside };
}

function present(job: JobView, found: Cause, atMs: number, timezone: string): Json {
  const cause = withRelatives(found, job);
  const { code, text, dueAtMs, run } = cause;
  return {
    job_id: job.jobId,
    at: formatInstant(atMs),
    timezone,
    code,
    text,
    next_step: offeredStep(job, cause),
    due_at: dueAtMs === undefined ? null : formatInstant(dueAtMs),
    execution: run === undefined ? null : presentExecution(run),
    ...(job.waitingFor && { waiting_for: job.waitingFor }),
    blocked_by: (job.blockers ?? []).map((blocker) => ({
      ...asWait(blocker),
      next_step: stepFor(job, blocker),
      ...(blocker.kind === "key_order" && { job_id: blocker.jobId }),
    })),
  };
}

// Explains an every-node job by summarizing the runs of its per-node copies, since the job itself never runs.

/** Takes the explanation for the parent job (`own`) and appends a summary of the job's copies. */
function explainCopiesNow({ copies }: JobView, own: Cause): Cause {
  const { nodes = [], text } = copies ?? {};
  if (nodes.length === 0) return own;
  const outlier = nodes.find(({ status }) => status !== "completed" && status !== "scheduled" && status !== "running");
  const summary = `${own.text} On its nodes: ${text}.`;
  if (outlier?.reason !== undefined) return { ...own, text: `${summary} There is no room for ${outlier.jobId}: ${outlier.reason}.` };
  return { ...own, text: summary, next: outlier === undefined || own.code === "paused" ? own.next : nextFor(outlier) };
}

/** Combines the per-node copies' explanations for the requested time. Only runs with status "completed" count as successful. */
function explainCopiesAt(causes: readonly (readonly [CopyView, Cause])[]): Cause | undefined {
  const [first] = causes;
  if (first === undefined) return undefined;
  const { code, text, dueAtMs } = first[1];
  if (causes.every(([, cause]) => cause.run === undefined && cause.text === text)) return { ...first[1], next: nextFor(first[0]) };
  const others = causes.filter(([, { run }]) => run?.status !== "completed");
  const [outlier] = others;
  const summary = `It completed on ${causes.length - others.length} of ${causes.length} nodes.`;
  if (outlier === undefined) return { code, text: summary, next: nextFor(first[0]), dueAtMs };
  const named = others.slice(0, limits.summaryNodesMax).map(([{ nodeId }, cause]) => `${nodeId}: ${cause.text}`);
  const rest = others.length > named.length ? [`${others.length - named.length} more didn't complete.`] : [];
  const hasRun = causes.some(([, { run }]) => run !== undefined);
  const parts = hasRun ? [summary, ...named, ...rest] : named;
  return { code: outlier[1].code, text: parts.join(" "), next: nextFor(outlier[0]), dueAtMs: outlier[1].dueAtMs };
}

/** Explains why the job didn't run at a time when no node had a copy of it. Returns undefined if the job didn't exist yet. */
function explainNoCopies({ job }: Pick<Facts, "job">, { fromMs }: Moment): Cause | undefined {
  if (fromMs < job.createdAtMs) return undefined;
  return { code: "not_due", text: "It runs on every matching node, but none of the current nodes matched at that time.", next: SEE_NODES };
}

function nextFor({ jobId, nodeId }: CopyView): string {
  return `${advice`job history ${jobId}`} shows its runs on ${nodeId}`;
}

// Adds to an explanation what became of the run's hook, whom the job belongs to, and what a redrive would risk.

function withHook(cause: Cause, hook: HookView | undefined): Cause {
  if (hook === undefined) return cause;
  const text = `${cause.text} The run's ${hook.name} hook ${hookState(hook)}.`;
  if (hook.status === "completed" || hook.status === "cancelled") return { ...cause, text };
  const own = hook.status === "failed" ? redriveStep(hook.jobId) : `${advice`job why ${hook.jobId}`} explains the hook`;
  if (cause.next.includes(own)) return { ...cause, text };
  return { ...cause, text, next: [cause.next, own, leftoverAdvice(hook.jobId, hook.waitingFor?.text ?? "") ?? []].flat().join("; ") };
}

function hookState({ status, error, waitingFor }: HookView): string {
  if (waitingFor !== undefined) return `is waiting${afterWaiting(waitingFor.text)}`;
  if (status === "completed") return "has completed";
  if (status === "cancelled") return "was cancelled";
  if (status === "failed") return error === undefined ? "has failed" : `has failed: ${error}`;
  return status === "retrying" && error !== undefined ? `will be retried after an error: ${error}` : "hasn't finished";
}

function redriveStep(jobId: string): string {
  return `${advice`job redrive ${jobId}`} runs only the hook again`;
}

/** Nobody can create a hook again, which is the advice for other jobs that have finished. */
function hookStep({ next }: Cause, { jobId, endedAtMs, actions }: JobView): string {
  if (endedAtMs === undefined) return next;
  return actions?.includes("redrive") === true ? redriveStep(jobId) : `${advice`job history ${jobId}`} shows its runs`;
}

function withRelatives(cause: Cause, job: JobView): Cause {
  const { relatives, redriveWarning } = job;
  const { parent, unfinishedChildren: unfinished = 0 } = relatives ?? {};
  const isHook = parent?.role === "hook";
  const sentences = [
    isHook && parentText(parent),
    cause.text,
    parent && !isHook && parentText(parent),
    job.endedAtMs !== undefined && unfinished > 0 && `${unfinished} of its children ${unfinished === 1 ? "is" : "are"} unfinished.`,
    redriveWarning && `${redriveWarning}.`,
  ];
  return { ...cause, text: sentences.filter(Boolean).join(" "), next: isHook ? hookStep(cause, job) : cause.next };
}

/** Fits an explanation's next step to the actions that the job offers, so that it never suggests one that is refused or repeats work. */
function offeredStep({ jobId, spec, actions, triggerRepeats, blockers, keepsId }: JobView, { next, run }: Cause): string {
  if (keepsId === true) return `it keeps its ID; ${advice`job rm ${jobId}`} frees that, so it could run again`;
  // A triggered run has no event, which its handler probably needs.
  if (next === runNow(jobId) && runsAhead(spec.schedule)) return `${advice`job history ${jobId}`} shows its runs`;
  if (actions === undefined) return next;
  const canWake = actions.includes("wake");
  // A run that is woken while its target is unreachable is only parked again.
  if (run?.waitingFor?.text.startsWith(TARGET_WAIT) === true) return next;
  if (canWake && run?.status === "retrying" && blockers === undefined) return `${next}; ${advice`job wake ${jobId}`} retries it now`;
  if (next !== runNow(jobId) || (actions.includes("trigger") && triggerRepeats === undefined)) return next;
  if (canWake && triggerRepeats === "job") return `${advice`job wake ${jobId}`} runs it now instead`;
  if (actions.includes("redrive")) return `${advice`job redrive ${jobId}`} runs it again`;
  if (actions.includes("trigger")) return `${advice`job trigger ${jobId}`} adds an extra run`;
  return `${advice`job history ${jobId}`} shows its runs${actions.includes("update") ? "" : "; to run it again, create it again"}`;
}
