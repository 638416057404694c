// Routes to list, mute and test alerts. Alerts are jobs, so the job routes handle everything else.

import { advice } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import { formatDuration, formatInstant, parseDuration } from "../../base/time.ts";
import type { AlertView } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import * as answers from "../answers.ts";
import type { Backend } from "../backend.ts";
import { changedJob } from "../responses/change-result.ts";
import { presentFollowing } from "../job-input/dependencies.ts";
import { instantOrNull, type Json } from "../present.ts";
import { read } from "../reading.ts";
import { changes, reads } from "../endpoint.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { muting, readQuery } from "../schemas.ts";

export function alertRoutes(backend: Backend, system: System): readonly Route[] {
  const path = `${PREFIX}/alerts`;
  return [
    route({
      ...reads("GET", path, "jobs:read", "list"),
      isShared: true,
      summary: "Lists alerts: what each reports, when it last did, and whether its messages are undelivered or were late",
      query: readQuery,
      answers: { 200: answers.alerts },
      handle: async ({ query, origin }) => {
        const { answer, headers } = await read(backend, origin, { kind: "alerts" }, query.consistency);
        return { body: answer.alerts.map(presentAlert), headers };
      },
    }),
    route({
      ...changes("POST", `${path}/{job_id}/mute`, "settings:write", "job"),
      summary: "Mutes an alert for a while. Events during that time are dropped",
      body: muting,
      answers: { 200: answers.muted },
      handle: async ({ param, body, origin }) => {
        const jobId = param("job_id");
        const forMs = parseMuteMs(body.for);
        await changedJob(backend, { kind: "mute", jobId, untilMs: forMs === 0 ? 0 : system.wallMs() + forMs }, origin);
        const { answer } = await read(backend, origin, { kind: "alerts" });
        const untilMs = answer.alerts.find((each) => each.jobId === jobId)?.mutedUntilMs;
        return { body: { status: "muted", job_id: jobId, muted_until: instantOrNull(untilMs) } };
      },
    }),
    route({
      ...changes("POST", `${path}/{job_id}/test`, "jobs:trigger", "job"),
      summary: "Sends a test message. Its execution shows whether it was delivered",
      answers: { 200: answers.triggered },
      handle: async ({ param, origin }) => {
        const jobId = param("job_id");
        const { answer } = await read(backend, origin, { kind: "job", jobId });
        if (answer.job !== undefined && answer.job.spec.schedule.kind !== "alert") {
          const hint = `run it with ${advice`job trigger ${jobId}`}, or list the alerts with \`pawl alert ls\``;
          throw new PawlError("conflict", `${jobId} is not an alert; ${hint}`, { field: "job_id" });
        }
        return changedJob(backend, { kind: "trigger", jobId }, origin);
      },
    }),
  ];
}

function parseMuteMs(text: string | null): number {
  const ms = text === null ? 0 : parseDuration(text, "for");
  if (ms <= limits.timeoutMaxMs) return ms;
  const max = formatDuration(limits.timeoutMaxMs);
  throw new PawlError("unprocessable", `for: must be at most ${max}; to silence an alert for longer, pause it`, { field: "for" });
}

function presentAlert({ jobId, spec, pending, nextAtMs, toldAtMs, mutedUntilMs, error, undelivered, late, dropped }: AlertView): Json {
  return {
    job_id: jobId,
    job_type: spec.class.jobType,
    match: {},
    after: null,
    ...presentFollowing(spec.schedule).alert,
    paused: spec.paused,
    pending,
    next_at: instantOrNull(nextAtMs),
    told_at: instantOrNull(toldAtMs),
    muted_until: instantOrNull(mutedUntilMs),
    error: error ?? null,
    ...(undelivered && { undelivered: presentUndelivered(undelivered) }),
    ...(late && { late: { delivered_at: formatInstant(late.atMs), waited_ms: late.waitedMs, error: late.error ?? null } }),
    ...(dropped !== undefined && { dropped }),
  };
}

function presentUndelivered({ count, sinceMs, nextAttemptAtMs }: NonNullable<AlertView["undelivered"]>): Json {
  return { count, since: formatInstant(sinceMs), next_attempt_at: formatInstant(nextAttemptAtMs) };
}
