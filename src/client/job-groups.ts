// Client calls for the groups that `enqueueMany` creates.

import type { JobGroupName, JobGroupStatus } from "../protocol/job-groups.ts";
import type { ClientCall } from "./caller.ts";
import type { Changed, ChangeOptions } from "./types.ts";

const PATH = "/api/v1/job-groups";

export type JobGroupCalls = {
  /** Returns the status of a group's items and summary. Rejects with the code "not_found" if there is no such group. */
  get(group: JobGroupName): Promise<JobGroupStatus>;
  /** Cancels the summary and the items, except those that have finished. Running attempts go on unless `running` is "cancel". */
  cancel(group: JobGroupName, options?: ChangeOptions & { readonly running?: "leave" | "cancel" }): Promise<{ cancelled: number }>;
  /** Runs the summary again with the items' newest outcomes, once they have all finished. */
  summarize(group: JobGroupName, options?: ChangeOptions): Promise<Changed<"summarizing">>;
};

export function jobGroupCalls(json: <T>(call: ClientCall) => Promise<T>): JobGroupCalls {
  return {
    get: (group) => {
      const given = Object.entries(group).filter((entry): entry is [string, string] => entry[1] !== undefined);
      return json({ method: "GET", path: `${PATH}?${new URLSearchParams(given).toString()}` });
    },
    cancel: (group, { running, idempotencyKey } = {}) =>
      json({ method: "POST", path: `${PATH}/cancel`, body: { ...group, running }, change: true, idempotencyKey }),
    summarize: (group, { idempotencyKey } = {}) =>
      json({ method: "POST", path: `${PATH}/summarize`, body: group, change: true, idempotencyKey }),
  };
}
