// Routes to skip a job's upcoming run, or undo a skip. The leader determines which run that is.

import Type from "typebox";
import { PawlError } from "../../base/errors.ts";
import { isTimed } from "../../definition/spec.ts";
import type { SkipChange, SkipWindow } from "../../jobs/schedules/one-run.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import { timezoneOf } from "../../schedule/schedule.ts";
import type { System } from "../../system.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { changedJob } from "../responses/change-result.ts";
import { presentListedJob } from "../present.ts";
import { read } from "../reading.ts";
import { changes } from "../endpoint.ts";
import { PREFIX, route, type Result, type Route } from "../registry.ts";
import { whyQuery } from "../schemas.ts";
import { checkZone, parseMoment } from "../why/moment.ts";
import { input } from "../../protocol/schema-parts.ts";

const { at, timezone } = whyQuery.properties;
const REASON = { maxLength: limits.skipReasonMaxChars, description: "Shown with the skip, and kept in the history" };
const skipBody = input({ at, timezone, reason: Type.Optional(Type.String(REASON)) });
const undoQuery = input({ at, timezone });

type When = { readonly at?: string; readonly timezone?: string };

export function skipRoutes(backend: Backend, system: System): readonly Route[] {
  const path = `${PREFIX}/jobs/{job_id}/skip`;
  const send = async (change: SkipChange, when: When, origin: ChangeOrigin): Promise<Result> => {
    const window = await windowOf(backend, change.jobId, when, origin, system.wallMs());
    const { headers = {} } = await changedJob(backend, { ...change, window }, origin);
    const { job } = (await read(backend, "itself", { kind: "job", jobId: change.jobId })).answer;
    const { skips = [], next_run: next = null } = job === undefined ? {} : presentListedJob(job);
    return { headers, body: { status: change.isUndo === true ? "unskipped" : "skipped", job_id: change.jobId, skips, next_run: next } };
  };
  return [
    route({
      ...changes("POST", path, "jobs:write", "job"),
      summary: "Skips the job's next run, or the one at a time",
      body: skipBody,
      revised: (body) => body ?? {},
      answers: { 200: answers.skipped },
      handle: ({ param, body, origin }) => send({ kind: "skip", jobId: param("job_id"), reason: body.reason }, body, origin),
    }),
    route({
      ...changes("DELETE", path, "jobs:write", "job"),
      summary: "Undoes the job's earliest skip, or the one at a time",
      query: undoQuery,
      answers: { 200: answers.skipped },
      handle: ({ param, query, origin }) => send({ kind: "skip", jobId: param("job_id"), isUndo: true }, query, origin),
    }),
  ];
}

async function windowOf(backend: Backend, jobId: string, when: When, origin: ChangeOrigin, nowMs: number): Promise<SkipWindow | undefined> {
  if (when.at === undefined && when.timezone !== undefined) throw new PawlError("invalid", "timezone: needs a time", { field: "timezone" });
  if (when.at === undefined) return undefined;
  const schedule = (await read(backend, origin, { kind: "job", jobId })).answer.job?.spec.schedule;
  const zone = when.timezone ?? (schedule !== undefined && isTimed(schedule) ? timezoneOf(schedule) : "UTC");
  checkZone(zone);
  const { fromMs, toMs } = parseMoment(when.at, zone, nowMs);
  return { fromMs, toMs };
}
