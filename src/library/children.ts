// Turns the arguments of a workflow's `call` into the job that its runtime sends.

import type { ChildRequest } from "../handler/workflow-steps.ts";
import { JobFailed, checkNames } from "./errors.ts";
import { SETTINGS, checkDefinition, settingFields } from "./fields.ts";
import { checkedPayload } from "./payload.ts";
import { traceparentOf } from "./trace.ts";
import type { JobDefinition, RunLogger } from "./types.ts";
import type { CallOptions } from "./workflow-types.ts";
import { queueIn } from "./queue-names.ts";
import { warnOfLost, warnOfUnused, type Warner } from "./setting-warnings.ts";

type Parent = { readonly namespace?: string | undefined; readonly traceparent?: string | undefined; readonly logger: RunLogger };

const warned = new WeakMap<Parent, Set<string>>();

/** A handler has no connection, so each warning goes to the attempt's output. */
function warnerOf(parent: Parent): Warner {
  return {
    warnOnce(topic, message) {
      const topics = warned.get(parent) ?? new Set();
      if (!topics.has(topic)) parent.logger.warn(message);
      warned.set(parent, topics.add(topic));
    },
  };
}

export function childRequest(parent: Parent, job: JobDefinition, given: unknown, options: CallOptions = {}): ChildRequest {
  const wantsResult = options?.result !== false;
  return {
    wantsResult,
    deadline: options?.deadline,
    async describe() {
      checkDefinition(job);
      checkNames(options, ["deadline", "result", ...SETTINGS]);
      const settings = settingFields(job.options, options);
      warnOfLost(warnerOf(parent), job, options, SETTINGS);
      warnOfUnused(warnerOf(parent), job, "child");
      const own = { job_type: job.type, namespace: parent.namespace, keep_result: wantsResult };
      const traceparent = traceparentOf(undefined) ?? parent.traceparent;
      return JSON.stringify({
        ...own,
        ...settings,
        queue: queueIn(parent.namespace ?? "default", settings["queue"]),
        traceparent,
        payload: await checkedPayload(job, given, "payload", warnerOf(parent)),
      });
    },
    errorOf({ job_id: id, status, error, execution_id: runId }) {
      // As the parent's error, a bare "cancelled" would seem to be about the parent.
      const message = status === "failed" && error ? error : `the child ${id} ended as ${status}${error ? `: ${error}` : ""}`;
      return new JobFailed(message, id, status, runId);
    },
  };
}
