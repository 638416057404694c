// The user-facing limits of src/limits.ts, with their descriptions for docs/limits.md.

import type { ErrorCode } from "../../src/base/errors.ts";
import { limits } from "../../src/limits.ts";

export type Bound = {
  readonly what: string;
  readonly limit: keyof typeof limits;
  /** The error code returned when the limit is exceeded, or a description of what happens instead. */
  readonly beyond: ErrorCode | { readonly text: string };
};

const bound = (what: string, limit: keyof typeof limits, beyond: ErrorCode | { readonly text: string }): Bound => ({ what, limit, beyond });

const SHARED = { text: "`overloaded` for the caller who has the most" };

export const bounds: readonly Bound[] = [
  bound("unfinished jobs in a cluster", "jobsMax", "capacity"),
  bound("unfinished jobs after [growing](capacity.md#more-than-10-million-jobs)", "jobsGrownMax", "capacity"),
  bound("distinct schedules among those jobs, not counting their start, end or anchor", "schedulesMax", "capacity"),
  bound("distinct combinations of type, queue, retry and other policies, not counting concurrency keys", "classesWithKeysMax", "capacity"),
  bound("unfinished runs, besides twice as many with steps", "liveExecutionsMax", {
    text: "[the fullest namespaces get no more](retries.md#when-retries-pile-up)",
  }),
  bound("members", "nodesMax", { text: "more are refused" }),
  bound("connected workers, counting members, which always fit", "nodeNamesMax", "capacity"),
  bound("queues and namespaces with an operator's settings; pauses and drains always fit", "settingsMax", "capacity"),
  bound("kinds of waiting runs that are counted one by one, such as those of different queues", "countedLinesMax", {
    text: "totals and listed queues stay exact, and the reasons in health and statistics are estimated",
  }),
  bound("queues that have metrics of their own", "queuesToldMax", { text: "the others count only in totals, such as `pawl_waiting`" }),
  bound("queues that a namespace has limited, and as many that it has paused", "ownQueuesMax", "capacity"),
  bound("job types that members and other workers offer", "jobTypesMax", { text: "unused ones are forgotten; then new ones are unknown" }),
  bound("dependencies between jobs", "dependenciesMax", "capacity"),
  bound("new idempotency keys per hour", "keysPerGenerationMax", "overloaded"),
  bound("job payload", "payloadMaxBytes", "too_large"),
  bound("earlier [revisions](changing-jobs.md#who-changed-what) of a job", "revisionsKeptMax", { text: "the oldest is dropped" }),
  bound("inputs per job", "inputsMax", "invalid"),
  bound("characters in an input value", "inputValueMaxChars", "invalid"),
  bound("upcoming skips per job", "skipsPerJobMax", "conflict"),
  bound("jobs with upcoming skips", "jobsWithSkipsMax", "capacity"),
  bound("request body", "bodyMaxBytes", "too_large"),
  bound("nesting depth of a handler's payload", "valueMaxDepth", "invalid"),
  bound("nesting depth of other JSON", "jsonMaxDepth", "invalid"),
  bound("characters in a cron expression", "cronMaxChars", "invalid"),
  bound("jobs that run [on every node](placement.md#on-every-node)", "everyNodeJobsMax", "capacity"),
  bound("definition of such a job, with its payload", "everyNodeJobMaxBytes", "too_large"),
  bound("copies of one such job", "copiesPerJobMax", { text: "further nodes get no copy" }),
  bound("copies of all such jobs", "copiesMax", { text: "further nodes get no copy" }),
  bound("labels per job", "labelsMax", "invalid"),
  bound("characters in a schedule in words", "phraseMaxChars", "invalid"),
  bound("schedules per job", "schedulesPerJobMax", "unprocessable"),
  bound("excluded dates of an `rrule`, and as many added ones", "rruleDatesMax", "unprocessable"),
  bound("`COUNT` of an `rrule`", "rruleCountMax", "invalid"),
  bound("times of day in an `rrule`", "rruleTimesPerDayMax", "unprocessable"),
  bound("the same in a monthly or yearly one", "longRruleTimesPerDayMax", "unprocessable"),
  bound("years in which an `rrule` has dates in another time zone, added up over those zones", "rruleZoneYearsMax", "unprocessable"),
  bound("a schedule's `before`", "beforeMaxMs", "unprocessable"),
  bound("events that fit into its `before`", "eventsAheadMax", "unprocessable"),
  bound("shortest interval", "everyMinMs", "invalid"),
  bound("timeout of an attempt", "timeoutMaxMs", "unprocessable"),
  bound("jobs that one job runs after", "upstreamsMax", "invalid"),
  bound("jobs that run after one job", "dependantsMax", "capacity"),
  bound("alerts", "alertsMax", "capacity"),
  bound("job types that a namespace can declare", "declaredTypesMax", "capacity"),
  bound("concurrent bulk operations", "operationsMax", "overloaded"),
  bound("a file to import or apply, other than a JSON list of jobs", "importDocumentMaxBytes", "config"),
  bound("a YAML file to apply that has no anchors or tags, without import flags", "importHeldMaxBytes", "config"),
  bound("runs per backfill", "backfillTimesMax", "unprocessable"),
  bound("calendars", "calendarsMax", "capacity"),
  bound("items per `pawl apply` name", "applyItemsMax", "capacity"),
  bound("namespaces per `pawl apply` name", "applyNamespacesMax", "capacity"),
  bound("`pawl apply` names", "applyNamesMax", "capacity"),
  bound("dates per calendar", "calendarDaysMax", "invalid"),
  bound("days off in a row", "daysOffInRowMax", "unprocessable"),
  bound("secrets", "secretsMax", "capacity"),
  bound("secret value", "secretMaxBytes", "unprocessable"),
  bound("scheduled backups to keep", "backupKeepMax", "invalid"),
  bound("dashboard links per hour, per user or token and node", "signInCodesPerHourMax", "overloaded"),
  bound("users, tokens and mapped groups together", "principalsMax", "capacity"),
  bound("company users among them", "companyUsersMax", "forbidden"),
  bound("company login requests per second, per address and node", "companyStepsPerSecond", "overloaded"),
  bound("mapped groups per user", "companyGroupsMax", "forbidden"),
  bound("grants per user, token or group", "grantsMax", "invalid"),
  bound("audit log records per book", "auditRecordsMax", { text: "the oldest are dropped" }),
  bound("stored result of a run", "largeValueMaxBytes", { text: "it is omitted, and the run gets a warning" }),
  bound("checkpoint of a run", "progressMaxBytes", "too_large"),
  bound("[steps and waits](steps.md) per run", "stepsMax", { text: "the run fails" }),
  bound("name of a step", "stepNameMaxBytes", { text: "the run fails" }),
  bound("value of a step", "largeValueMaxBytes", { text: "the run fails" }),
  bound("values of a run's steps", "largeValuesMaxBytes", { text: "the run fails" }),
  bound("sleeps and uncounted retries per run", "snoozesMax", { text: "the run fails" }),
  bound("value of a signal", "largeValueMaxBytes", "too_large"),
  bound("signals per run", "signalsMax", "capacity"),
  bound("values of a run's signals", "largeValuesMaxBytes", "capacity"),
  bound("large results that a run gets from children, or from upstream", "largeValuesMaxBytes", { text: "further ones are omitted" }),
  bound("topics per wait", "topicsPerWaitMax", { text: "the run fails" }),
  bound("levels of children", "childDepthMax", { text: "the calling run fails" }),
  bound("attempts per run", "attemptsMax", "invalid"),
  bound("uncounted attempts lost with their node", "lossesMax", { text: "the run fails" }),
  bound("concurrent runs per node", "slotsMax", { text: "`worker.slots` can't be higher" }),
  bound("workers with `worker:run@NAMESPACE`, per namespace", "scopedWorkersMax", "capacity"),
  bound("job types that those workers offer, per namespace", "scopedTypesMax", { text: "the oldest are forgotten" }),
  bound("open HTTP worker calls per node", "takeCallsMax", "overloaded"),
  bound("open calls per HTTP worker and node", "takeCallsPerWorkerMax", { text: "the oldest is refused as `overloaded`" }),
  bound("stored response of an HTTP job", "responseMaxBytes", { text: "the rest is read and discarded" }),
  bound("unfinished responses that a node holds as HTTP jobs' results", "partialResultsMaxBytes", {
    text: "results of the namespace that has the most are omitted",
  }),
  bound("stored output per attempt and stream", "outputMaxBytes", { text: "the middle is dropped and counted" }),
  bound("error text of an attempt", "errorTextMaxBytes", { text: "it is truncated" }),
  bound("changes queued at the leader", "proposalsWaitingMax", "overloaded"),
  bound("requests that wait for results, per node", "resultWaitsMax", SHARED),
  bound("jobs in those requests, per node", "resultJobsMax", SHARED),
  bound("API connections per node, up to half of its open files (at least 1,024, and no more outside Linux)", "connectionsRaisedMax", {
    text: "the longest idle is closed; `overloaded` if all are in use",
  }),
  bound("event streams per node", "streamsMax", SHARED),
  bound("events kept for resuming a stream", "eventsKeptMax", "gone"),
  bound("characters in a search", "searchMaxChars", "invalid"),
  bound("jobs or runs per page", "pageMax", "invalid"),
  bound("concurrent batch requests per node", "bulkRequestsMax", SHARED),
  bound("unread responses per node, or half as much with under 1 GiB of memory", "unsentMaxBytes", {
    text: "connections of the caller who has the most are cut",
  }),
];

// oxfmt-ignore
const units: readonly (readonly [end: string, steps: readonly (readonly [size: number, unit: string])[]])[] = [
  ["Bytes", [[1024 * 1024, "MiB"], [1024, "KiB"], [1, "bytes"]]],
  ["Ms", [[86_400_000, "days"], [1_000, "s"], [1, "ms"]]],
];

/** Formats a limit in the largest unit that divides it evenly. The name's suffix (Bytes or Ms) selects the units. */
export function valueOf(limit: keyof typeof limits): string {
  const value = limits[limit];
  const steps = units.find(([end]) => limit.endsWith(end))?.[1];
  const [size, unit] = steps?.find(([each]) => value % each === 0) ?? [1, ""];
  return `${(value / size).toLocaleString("en-US")} ${unit}`.trim();
}
