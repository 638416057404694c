// Owns: the bounds that users meet, in their own words: what docs/limits.md tells of src/limits.ts.

import type { ErrorCode } from "../../src/base/errors.ts";
import { limits } from "../../src/limits.ts";

export type Bound = {
  readonly what: string;
  readonly limit: keyof typeof limits;
  /** The code of the refusal, or what happens instead. */
  readonly beyond: ErrorCode | { readonly text: string };
};

const bound = (what: string, limit: keyof typeof limits, beyond: ErrorCode | { readonly text: string }): Bound => ({ what, limit, beyond });

export const bounds: readonly Bound[] = [
  bound("jobs of a cluster that have not ended", "jobsMax", "capacity"),
  bound("the same after [growing](capacity.md#more-than-10-million-jobs)", "jobsGrownMax", "capacity"),
  bound("different schedules among them", "schedulesMax", "capacity"),
  bound("different combinations of type, priority, retry and other policies", "classesMax", "capacity"),
  bound("executions that have not ended", "liveExecutionsMax", { text: "due times are recorded as skipped, triggers are refused" }),
  bound("members at a time", "nodesMax", { text: "more are refused" }),
  bound("names of nodes that ever ran executions", "nodeNamesMax", { text: "further ones are given none" }),
  bound("new Idempotency-Keys in an hour", "keysPerGenerationMax", "overloaded"),
  bound("payload of a job", "payloadMaxBytes", "too_large"),
  bound("earlier [revisions](changing-jobs.md#who-changed-what) of a job", "revisionsKeptMax", { text: "the oldest is dropped" }),
  bound("differences between them", "revisionsKeptMaxBytes", { text: "the oldest are dropped, but never the last change" }),
  bound("inputs of a job", "inputsMax", "invalid"),
  bound("value of an input", "inputValueMaxChars", "invalid"),
  bound("upcoming runs of a job that are marked as skipped", "skipsPerJobMax", "conflict"),
  bound("jobs that have such runs", "jobsWithSkipsMax", "capacity"),
  bound("body of a request", "bodyMaxBytes", "too_large"),
  bound("rest of a refused request that a node reads and drops", "lingerMaxBytes", { text: "the connection is closed" }),
  bound("depth of JSON", "jsonMaxDepth", "invalid"),
  bound("characters of a cron expression", "cronMaxChars", "invalid"),
  bound("jobs that run [on every node](placement.md#on-every-node)", "everyNodeJobsMax", "capacity"),
  bound("definition of such a job, with its payload", "everyNodeJobMaxBytes", "too_large"),
  bound("copies of one such job", "copiesPerJobMax", { text: "further nodes get no copy" }),
  bound("copies of all such jobs", "copiesMax", { text: "further nodes get no copy" }),
  bound("labels of a job", "labelsMax", "invalid"),
  bound("characters of a schedule in words", "phraseMaxChars", "invalid"),
  bound("schedules of one job", "schedulesPerJobMax", "unprocessable"),
  bound("shortest interval", "everyMinMs", "invalid"),
  bound("time limit of an attempt", "timeoutMaxMs", "unprocessable"),
  bound("jobs that one job runs after", "upstreamsMax", "invalid"),
  bound("jobs that run after one job", "dependantsMax", "capacity"),
  bound("alerts", "alertsMax", "capacity"),
  bound("operations on many jobs at once", "operationsMax", "overloaded"),
  bound("due times of one backfill", "backfillTimesMax", "unprocessable"),
  bound("calendars", "calendarsMax", "capacity"),
  bound("items that one name of `pawl apply` manages", "applyItemsMax", "capacity"),
  bound("namespaces in which it manages them", "applyNamespacesMax", "capacity"),
  bound("names of `pawl apply`", "applyNamesMax", "capacity"),
  bound("dates of a calendar", "calendarDaysMax", "invalid"),
  bound("secrets", "secretsMax", "capacity"),
  bound("value of a secret", "secretMaxBytes", "unprocessable"),
  bound("dashboard links of one user or token in an hour, at each node", "signInCodesPerHourMax", "overloaded"),
  bound("users, tokens and mapped groups together", "principalsMax", "capacity"),
  bound("company users among them", "companyUsersMax", "forbidden"),
  bound("company login requests a second from one address, at each node", "companyStepsPerSecond", "overloaded"),
  bound("mapped groups of one person", "companyGroupsMax", "forbidden"),
  bound("grants of one of them", "grantsMax", "invalid"),
  bound("passwords that a node checks and that wait for it", "passwordsWaitingMax", "overloaded"),
  bound("records of each book of the audit log", "auditRecordsMax", { text: "the oldest go" }),
  bound("result of an execution that is kept", "resultMaxBytes", { text: "it is left out, and the output says so" }),
  bound("checkpoint of an execution", "progressMaxBytes", "too_large"),
  bound("attempts of an execution", "attemptsMax", "invalid"),
  bound("attempts that are lost with their node and do not count", "lossesMax", { text: "the execution fails" }),
  bound("executions that a node runs at a time", "slotsMax", { text: "set by `worker.slots`" }),
  bound("open calls of HTTP workers at a node", "takeCallsMax", "overloaded"),
  bound("open calls of one HTTP worker at a node", "takeCallsPerWorkerMax", { text: "the oldest is refused as `overloaded`" }),
  bound("answer that is kept of an http job's target", "responseMaxBytes", { text: "the rest is read, and not kept" }),
  bound("output that is kept of one stream of an attempt", "outputMaxBytes", { text: "the middle is left out, and counted" }),
  bound("output that a node keeps", "outputsKeptMaxBytes", { text: "the oldest goes" }),
  bound("error text of an attempt", "errorTextMaxBytes", { text: "it is cut" }),
  bound("changes that wait at the leader", "proposalsWaitingMax", "overloaded"),
  bound("connections to the API of a node", "connectionsMax", { text: "the oldest without a good credential goes, else the new one" }),
  bound("event streams of a node", "streamsMax", "overloaded"),
  bound("events that can be asked for again", "eventsKeptMax", "gone"),
  bound("the text of a search", "searchMaxChars", "invalid"),
  bound("jobs or executions on a page", "pageMax", "invalid"),
  bound("lists of jobs that a node takes in at once", "bulkRequestsMax", "overloaded"),
  bound("running work, when a node is told to stop", "drainMs", { text: "what takes longer is ended, and runs again elsewhere" }),
];

const units: readonly (readonly [end: string, steps: readonly (readonly [size: number, unit: string])[]])[] = [
  ["Bytes", [[1024 * 1024, "MiB"], [1024, "KiB"], [1, "bytes"]]],
  ["Ms", [[86_400_000, "days"], [1_000, "s"], [1, "ms"]]],
];

/** In the largest whole unit of the kind that is the last word of its name. */
export function valueOf(limit: keyof typeof limits): string {
  const value = limits[limit];
  const steps = units.find(([end]) => limit.endsWith(end))?.[1];
  const [size, unit] = steps?.find(([each]) => value % each === 0) ?? [1, ""];
  return `${(value / size).toLocaleString("en-US")} ${unit}`.trim();
}
