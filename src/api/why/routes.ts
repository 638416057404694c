// The route that explains why a job did or didn't run at a given time, or isn't running now.
// (Y1) Only callers who can read the audit log see who changed a job.

import { noSuchJob } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import type { ChangeHistory, Turn } from "../../jobs/past.ts";
import { isTimed, runsAhead } from "../../definition/spec.ts";
import type { Consistency, ExecutionView, JobView, Query, HookView } from "../../jobs/views.ts";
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
import { asWait, stepFor, withBlockers } from "./blockers.ts";
import { causeAt, causeNow, searchRange } from "./cause.ts";
import type { Cause, Facts } from "./facts.ts";
import { checkZone, TimeFormatter, parseMoment, type Moment } from "./moment.ts";
import { explainCopiesAt, explainCopiesNow, explainNoCopies } from "./every-node.ts";
import { dueIn } from "./due-times.ts";
import { explainRun, hadStarted } from "./run-outcome.ts";
import type { CopyView } from "../../jobs/views/copyviews.ts";
import { hashText } from "../../base/checksum.ts";
import { CROWDED } from "../../jobs/events.ts";
import { Series } from "../../schedule/series.ts";
import { offeredStep } from "./offered.ts";
import { hookFor } from "../../base/abilities.ts";
import { withHook, withRelatives } from "./hooks.ts";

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
