// Lists a job's past and upcoming due times. Manual runs are omitted, but still count toward the limit on how much history is scanned.

import { hashText } from "../../base/checksum.ts";
import { noSuchJob } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { Series } from "../../schedule/series.ts";
import { isSeries, isTimed } from "../../definition/spec.ts";
import type { ExecutionView, JobView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { scheduleOfJob } from "../../schedule/schedule.ts";
import * as answers from "../answers.ts";
import { turnOf, type AskForTurn } from "../turns.ts";
import type { Backend } from "../backend.ts";
import { calendared } from "../job-input/calendar-days.ts";
import { presentExecution, type Json } from "../present.ts";
import { reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { read, span, type Reader, type Span } from "../reading.ts";
import { occurrencesQuery } from "../schemas.ts";
import { afterEndOf } from "../../definition/afterend.ts";
import { skipNote } from "../../jobs/schedules/one-run.ts";

const LIMIT_DEFAULT = 50;
const PAGES_MAX = 8;

export function occurrenceRoutes(backend: Backend): readonly Route[] {
  return [
    route({
      ...reads("GET", `${PREFIX}/jobs/{job_id}/occurrences`, "executions:read", "job"),
      summary: "Lists a job's past scheduled times with their outcomes, then its next ones, oldest first. The limit applies to each",
      query: occurrencesQuery,
      answers: { 200: answers.occurrences },
      handle: async ({ param, query, origin, caller }) => {
        const jobId = param("job_id");
        const { answer, headers } = await read(backend, origin, { kind: "job", jobId }, query.consistency);
        if (answer.job === undefined) throw noSuchJob(jobId);
        const within = span(query.from, query.to);
        const max = query.limit ?? LIMIT_DEFAULT;
        const past = await pastTimes(backend, origin, jobId, within, max);
        const schedule = await calendared(backend, answer.job.spec.schedule);
        const job = { ...answer.job, spec: { ...answer.job.spec, schedule } };
        const upcoming = await upcomingTimes(job, within, max, turnOf(backend, caller));
        return { body: { occurrences: [...past, ...upcoming] }, headers };
      },
    }),
  ];
}

async function pastTimes(backend: Backend, origin: Reader, jobId: string, within: Span, max: number): Promise<Json[]> {
  const found: ExecutionView[] = [];
  let cursor: string | undefined;
  for (let pages = 0; pages < PAGES_MAX && found.length < max; pages++) {
    const filter = { jobId, ...within };
    const { answer } = await read(backend, origin, { kind: "executions", filter, limit: limits.pageDefault, cursor }, "stale");
    found.push(...answer.page.items.filter(({ kind }) => kind === "scheduled"));
    cursor = answer.page.cursor;
    if (cursor === undefined) break;
  }
  const shown = found.slice(0, max).sort((a, b) => a.scheduledAtMs - b.scheduledAtMs);
  return shown.map((view) => {
    const {
      scheduled_at: at,
      status,
      execution_id,
      reason,
      error,
      lateness_ms,
      range_to,
      range_count,
      range_count_estimated,
      event_time,
    } = presentExecution(view);
    const range = range_to === undefined ? {} : { range_to, range_count, range_count_estimated };
    return { at, status, execution_id, reason: reason ?? error, lateness_ms, ...range, event_time };
  });
}

async function upcomingTimes(job: JobView, { fromMs = 0, toMs = Infinity }: Span, limit: number, turn: AskForTurn): Promise<Json[]> {
  const { jobId, nextDueAtMs, runsMade = 0 } = job;
  const { schedule } = job.spec;
  const runsMax = schedule.kind === "any" ? schedule.runsMax : undefined;
  let left = (runsMax ?? Infinity) - runsMade;
  const upcoming: Json[] = [];
  const isFixed = schedule.kind !== "at" && isTimed(schedule) && afterEndOf(schedule) === undefined;
  const series = isSeries(schedule) ? new Series(schedule, hashText(jobId), job.recordedEvents ?? [], nextDueAtMs) : undefined;
  const compiled = series ?? (isFixed ? scheduleOfJob(schedule, hashText(jobId)) : undefined);
  const after = (dueMs: number): number | undefined => (series ? series.following(dueMs) || undefined : compiled?.nextAfter(dueMs));
  let atMs = nextDueAtMs;
  if (atMs !== undefined && atMs < fromMs) atMs = compiled?.nextAfter(fromMs - 1);
  for (; atMs !== undefined && atMs < toMs && upcoming.length < limit && left > 0; atMs = after(atMs)) {
    await turn();
    const eventMs = series?.eventOf(atMs);
    const event = eventMs !== undefined && { event_time: formatInstant(eventMs) };
    const skip = job.skipping?.skips.find((each) => each.atMs === (eventMs ?? atMs));
    const outcome = skip === undefined ? { status: "scheduled", reason: null } : { status: "skipped", reason: skipNote(skip) };
    if (skip === undefined) left--;
    upcoming.push({
      at: formatInstant(atMs),
      ...event,
      status: outcome.status,
      execution_id: null,
      reason: outcome.reason,
      lateness_ms: null,
    });
  }
  return upcoming;
}
