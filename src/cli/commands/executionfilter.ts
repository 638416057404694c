// Owns: the options by which commands choose executions, and the filter of the API that they are.

import type { Command } from "commander";
import type { ExecutionFilter, ExecutionStatus } from "../../client/index.ts";
import { pastInstant } from "../flags/job-filter.ts";

export type ExecutionOptions = { readonly status?: string; readonly type?: string; readonly from?: string; readonly to?: string };

const STATUSES =
  "queued (includes the next two), retrying, sleeping, running, completed, warned, failed, cancelled, missed, skipped or unknown";

export function addExecutionFilter(command: Command): Command {
  return command
    .option("--status <status>", `only runs with this status: ${STATUSES}`)
    .option("--type <type>", "only runs of this job type")
    .option("--from <time>", "only runs scheduled at or after this time, or this long ago, like 1h")
    .option("--to <time>", "only runs scheduled before this time");
}

/** Which words and instants there are is known to the server, which refuses others by name. */
export function executionFilterOf({ status, type, from, to }: ExecutionOptions, nowMs: number): ExecutionFilter {
  return {
    ...(status === undefined ? {} : { status: status as ExecutionStatus }),
    ...(type === undefined ? {} : { job_type: type }),
    ...(from === undefined ? {} : { from: pastInstant(from, "--from", nowMs) }),
    ...(to === undefined ? {} : { to: pastInstant(to, "--to", nowMs) }),
  };
}
