// Routes that send a signal to a workflow (H40).

import Type from "typebox";
import type { Static } from "typebox";
import { PawlError } from "../../base/errors.ts";
import { signalSizeProblem, stepNameProblem } from "../../definition/steps.ts";
import type { SignalChange } from "../../jobs/views/runchanges.ts";
import { limits } from "../../limits.ts";
import { input, text } from "../../protocol/schema-parts.ts";
import type { System } from "../../system.ts";
import { placed } from "../access/new-jobs.ts";
import type { Backend } from "../backend.ts";
import { changes } from "../endpoint.ts";
import { toNodeTime } from "../job-input/caller-clock.ts";
import { specInMode } from "../job-input/if-exists.ts";
import { opaque } from "../json.ts";
import { read } from "../reading.ts";
import { PREFIX, route, type Route } from "../registry.ts";
import { changed, changedJob } from "../responses/change-result.ts";
import { jobId as jobIdSchema, newJob } from "../schemas.ts";

const fields = {
  topic: Type.String({ description: "What `waitFor` listens on" }),
  value: Type.Optional(Type.Unknown({ description: `Any JSON of up to ${limits.largeValueMaxBytes} bytes` })),
  id: Type.Optional(Type.String({ minLength: 1, maxLength: 256, description: "A later signal with this id is ignored by the same run" })),
};
const runSignal = input(fields);
const jobSignal = input({ ...fields, start: Type.Optional(newJob) });
const answers = { 200: Type.Object({ status: Type.Enum(["signalled", "submitted"]), job_id: text }) };
const opaqueFields = { value: opaque, start: { payload: opaque } };
const JOB_ID = new RegExp((jobIdSchema as { pattern?: string }).pattern as string);
const STARTS = { ifExists: "keep", atLatestMs: undefined, declaresType: true } as const;

export function signalRoutes(backend: Backend, system: System): readonly Route[] {
  return [
    route({
      ...changes("POST", `${PREFIX}/jobs/{job_id}/signal`, "jobs:signal", "job"),
      summary: "Sends a signal to a one-off job, which keeps it until it is read. If there is no such job, `start` creates it",
      body: jobSignal,
      query: input({ hold: Type.Optional(Type.Boolean({ description: "Puts the job on hold, or with false, releases it" })) }),
      opaqueFields,
      answers,
      handle: ({ param, body, query, origin, caller, header }) => {
        const jobId = param("job_id");
        const job = body.start && toNodeTime(backend, header)(body.start);
        const start = job && specInMode(placed({ ...job, job_id: jobId }, caller), STARTS, backend, system.wallMs(), jobId);
        if (start !== undefined && (start.schedule.kind !== "at" || start.class.everyNode === true || !JOB_ID.test(jobId))) {
          throw new PawlError("unprocessable", "start: expected a one-off job with a valid id", { field: "start" });
        }
        return changedJob(backend, { ...signalOf(jobId, body), start, hold: query.hold }, origin);
      },
    }),
    route({
      ...changes("POST", `${PREFIX}/executions/{execution_id}/signal`, "jobs:signal", "execution"),
      summary: "Sends a signal to a run, or to the redrive that has resumed it",
      body: runSignal,
      opaqueFields,
      answers,
      handle: async ({ param, body, origin }) => {
        const executionId = param("execution_id");
        const jobId = (await read(backend, origin, { kind: "execution", executionId })).answer.execution?.jobId;
        if (jobId === undefined) throw new PawlError("not_found", `there is no execution ${executionId}`, { field: "execution_id" });
        return changed(backend, { ...signalOf(jobId, body), executionId }, origin);
      },
    }),
  ];
}

function signalOf(jobId: string, { topic, value, id }: Static<typeof runSignal>): SignalChange {
  const badTopic = stepNameProblem(topic, "topic:");
  if (badTopic !== undefined) throw new PawlError("invalid", badTopic, { field: "topic" });
  const json = JSON.stringify(value) ?? "";
  // Apply knows the job, and enforces its own limit.
  const tooLarge = signalSizeProblem(json);
  if (tooLarge !== undefined) throw new PawlError("too_large", tooLarge, { field: "value" });
  return { kind: "signal", jobId, topic, value: json, id };
}
