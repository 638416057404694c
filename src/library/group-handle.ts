// Implements `pawl.group`, which acts on the jobs of one `enqueueMany` call by its key.

import { asksForDryRun, noDryRun } from "../base/dry-run.ts";
import { jobGroupCalls } from "../client/job-groups.ts";
import type { JobGroupName, JobGroupStatus } from "../protocol/job-groups.ts";
import { checkNames, hasCode } from "./errors.ts";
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
    async cancel(given = {}, second?: unknown) {
      if (asksForDryRun(second)) throw noDryRun();
      checkNames(given, ["running"]);
      try {
        return (await send((group) => calls.cancel(group, { running: given.running === true ? "cancel" : "leave" }))).cancelled;
      } catch (error) {
        if (hasCode(error, "not_found")) return 0;
        throw error;
      }
    },
    async summarize(given?: unknown) {
      if (asksForDryRun(given)) throw noDryRun();
      const { job_id: id, warning } = await send(calls.summarize);
      if (warning !== undefined) link.options.warn(warning);
      return { id, status: "submitted", result: (wait) => result(id, wait) };
    },
  };
}

function memberOf({ job_id: id, ...others }: JobGroupStatus["items"][number]): GroupMember {
  return { id, ...others };
}
