// Turns the arguments of a workflow's `call` into the job that its runtime sends.

import type { ChildRequest } from "../handler/workflow-steps.ts";
import { JobFailed, checkNames } from "./errors.ts";
import { SETTINGS, checkDefinition, settingFields } from "./fields.ts";
import { checkedPayload } from "./payload.ts";
import { traceparentOf } from "./trace.ts";
import type { JobDefinition } from "./types.ts";
import type { CallOptions } from "./workflow-types.ts";
import { queueIn } from "./queue-names.ts";

type Parent = { readonly namespace?: string | undefined; readonly traceparent?: string | undefined };

export function childRequest(parent: Parent, job: JobDefinition, given: unknown, options: CallOptions = {}): ChildRequest {
  const wantsResult = options?.result !== false;
  return {
    wantsResult,
    deadline: options?.deadline,
    async describe() {
      checkDefinition(job);
      checkNames(options, ["deadline", "result", ...SETTINGS]);
      const settings = settingFields(job.options, options);
      const own = { job_type: job.type, namespace: parent.namespace, keep_result: wantsResult };
      const traceparent = traceparentOf(undefined) ?? parent.traceparent;
      return JSON.stringify({
        ...own,
        ...settings,
        queue: queueIn(parent.namespace ?? "default", settings["queue"]),
        traceparent,
        payload: await checkedPayload(job, given, "payload"),
      });
    },
    errorOf({ job_id: id, status, error, execution_id: runId }) {
      // As the parent's error, a bare "cancelled" would seem to be about the parent.
      const message = status === "failed" && error ? error : `the child ${id} ended as ${status}${error ? `: ${error}` : ""}`;
      return new JobFailed(message, id, status, runId);
    },
  };
}
