// Implements `pawl.group`, which acts on the jobs of one `enqueueMany` call by its key.

import { jobGroupCalls } from "../client/job-groups.ts";
import type { JobGroupName, JobGroupStatus } from "../protocol/job-groups.ts";
import { checkNames, checkNoMore, flagIn, hasCode } from "./errors.ts";
import { checkDefinition } from "./fields.ts";
import { keyText } from "./ids.ts";
import type { ClusterLink } from "./link.ts";
import type { GroupHandle, GroupMember, JobDefinition, JobKey, Pawl } from "./types.ts";

export type GroupHandleParts = {
  readonly link: ClusterLink;
  readonly result: Pawl["result"];
  /** Sends a request after the earlier calls with this key. */
  inOrder<T>(job: JobDefinition, key: JobKey, send: () => Promise<T>): Promise<T>;
};

export function groupHandle(
  { link, result, inOrder }: GroupHandleParts,
  job: JobDefinition,
  key: JobKey,
  options: { readonly then?: JobDefinition | undefined } = {},
): GroupHandle {
  checkDefinition(job);
  checkNames(options, ["then"]);
  if (options.then !== undefined) checkDefinition(options.then, "then");
  const name = { job_type: job.type, key: keyText(key), summary_type: options.then?.type };
  const calls = jobGroupCalls((call) => link.json(call));
  const send = <T>(call: (group: JobGroupName) => Promise<T>): Promise<T> =>
    inOrder(job, key, async () => call({ ...name, namespace: await link.namespace() }));
  return {
    async status() {
      const { counts, items, summary } = await send(calls.get);
      return { counts, items: items.map(memberOf), summary: summary === null ? undefined : memberOf(summary) };
    },
    async cancel(given = {}, ...more: unknown[]) {
      checkNoMore("cancel", more);
      checkNames(given, ["running"]);
      const running = flagIn(given, "running") ? "cancel" : "leave";
      try {
        return (await send((group) => calls.cancel(group, { running }))).cancelled;
      } catch (error) {
        if (hasCode(error, "not_found")) return 0;
        throw error;
      }
    },
    async summarize(...more: unknown[]) {
      checkNoMore("summarize", more);
      const { job_id: id, warning } = await send(calls.summarize);
      if (warning !== undefined) link.options.warn(warning);
      return { id, status: "submitted", result: (wait) => result(id, wait) };
    },
  };
}

function memberOf({ job_id: id, ...others }: JobGroupStatus["items"][number]): GroupMember {
  return { id, ...others };
}
