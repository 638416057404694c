// Builds a bulk operation's request, CLI command and description from the filters on the job list.

import { typeable } from "../../base/values.ts";
import type { Operation } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import type { Shape } from "../../protocol/derive.ts";
import type { newOperation } from "../../api/schemas.ts";
import { nameOf } from "../app/job-names.ts";
import { withWordsQuoted } from "../../protocol/exact-search.ts";
import { joinLabels } from "../../base/label-lists.ts";
import { labelsIn } from "../ui/facets.ts";

/** An empty string means the filter is unset. */
export type Filters = {
  readonly search: string;
  readonly namespace: string;
  readonly status: string;
  readonly last: string;
  readonly type: string;
  readonly label: string;
  readonly queue: string;
  readonly due: string;
  readonly owner: string;
};
export type Selection = Shape<typeof newOperation>["select"];
export type BulkVerb = "pause" | "resume" | "cancel" | "trigger" | "wake";

const DUE_MS: Readonly<Record<string, number>> = { hour: 3_600_000, day: 86_400_000, week: 604_800_000 };

/** A job has only one status, so `status` would miss a paused job that has a run, and the runs of recurring jobs. */
const COUNTED_AS = new Map(
  Object.entries({ paused: "paused", later: "scheduled", due: "waiting", running: "running", retrying: "retrying", sleeping: "sleeping" }),
);

/** Maps the filters to API parameters. Shared by the list and bulk operations, so both select the same jobs. */
export function namedFilters(filters: Filters, nowMs: number): Readonly<Record<string, string>> {
  const { search, namespace, status, last, type, label, queue, owner, due } = filters;
  const dueMs = Object.hasOwn(DUE_MS, due) ? DUE_MS[due] : undefined;
  const past = due === "overdue" ? `/${new Date(nowMs).toISOString()}` : "";
  const start = dueMs === undefined ? past : [nowMs, nowMs + dueMs].map((ms) => new Date(ms).toISOString()).join("/");
  const counted = COUNTED_AS.get(status);
  const state = counted === undefined ? { status } : { counted_as: counted };
  const named = {
    match: search,
    namespace,
    ...state,
    last_status: last,
    job_type: type,
    labels: joinLabels(labelsIn(label)),
    queue,
    owner,
    start_time: start,
  };
  return Object.fromEntries(Object.entries(named).filter(([, value]) => value !== ""));
}

/** Returns undefined if a label has no value or two, as in a hand-edited URL. Bulk operations need exactly one. */
export function selectionOf(filters: Filters, nowMs: number): Selection | undefined {
  const others = namedFilters({ ...filters, label: "" }, nowMs);
  const given = labelsIn(filters.label);
  const labels = Object.fromEntries(given.flatMap((each) => (each.includes("=") ? [each.split(/=(.*)/s, 2)] : [])));
  if (Object.keys(labels).length < given.length) return undefined;
  return given.length === 0 ? others : { labels, ...others };
}

/** A deletion takes only the narrow search. */
export function forDeletion({ match, ...others }: Selection): Selection {
  return match === undefined ? others : { ...others, search: match };
}

export function bulkRequest(action: BulkVerb, select: Selection, final = false): object {
  const isAll = Object.keys(select).length === 0;
  return {
    action,
    select: { ...select, ...(select.match && { match: withWordsQuoted(select.match) }) },
    ...(isAll && { all: true }),
    ...(final && { final }),
  };
}

export function bulkCommand(action: BulkVerb, select: Selection, final = false): string {
  const {
    labels = {},
    prefix,
    search,
    match,
    namespace,
    status,
    queue,
    job_type: type,
    last_status: last,
    owner,
    start_time: start,
  } = select;
  const pairs = Object.entries(labels).flatMap(([name, value]) => [value.includes(",") ? "--label" : "--select", `${name}=${value}`]);
  const others = Object.entries({
    prefix,
    search,
    match: match && withWordsQuoted(match),
    namespace,
    status,
    queue,
    type,
    "last-status": last,
    owner,
    "next-run": start,
  });
  const options = [...pairs, ...others.flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]))];
  if (select.counted_as !== undefined) options.push("--counted-as", select.counted_as);
  if (options.length === 0) options.push("--all");
  if (final) options.push("--final");
  return typeable(["pawl", "job", action === "cancel" ? "rm" : action, ...options]);
}

/** Like "jobs with team=a, in queue etl", or "all jobs". */
export function describeSelection(select: Operation["select"]): string {
  const {
    labels,
    prefix,
    match,
    search = match,
    counted_as: counted,
    status = counted,
    queue,
    job_type: type,
    namespace,
    owner,
  } = select as Selection;
  const { last_status: last, start_time: start, paused } = select as Selection;
  const [from, to] = start?.split("/").map((at) => at && `${at.slice(0, 16).replace("T", " ")} UTC`) ?? [];
  const pairs = Object.entries(labels ?? {}).map(([name, value]) => `${name}=${value}`);
  const parts = [
    ...(pairs.length === 0 ? [] : [`with ${pairs.join(" and ")}`]),
    ...(prefix === undefined ? [] : [`whose ID starts with ${prefix}`]),
    ...(search === undefined ? [] : [`that contain "${search}"`]),
    ...(status === undefined ? [] : [`that are ${status}`]),
    ...(paused === true ? ["that are paused"] : []),
    ...(last === undefined ? [] : [`whose last result is ${last}`]),
    ...(owner === undefined ? [] : [`owned by ${owner}`]),
    ...(start === undefined ? [] : [`next due${from ? ` from ${from}` : ""}${to ? ` until ${to}` : ""}`]),
    ...(type === undefined ? [] : [`of type ${type}`]),
    ...(queue === undefined ? [] : [`in queue ${queue}`]),
    ...(namespace === undefined ? [] : [`in namespace ${namespace}`]),
  ];
  return parts.length === 0 ? "all jobs" : `jobs ${parts.join(", ")}`;
}

const WORDS: Readonly<Record<Operation["action"], readonly [string, string, string]>> = {
  pause: ["Pause", "Pausing", "Paused"],
  resume: ["Resume", "Resuming", "Resumed"],
  cancel: ["Delete", "Deleting", "Deleted"],
  trigger: ["Run", "Starting", "Started"],
  redrive: ["Run again", "Redriving", "Redrove"],
  wake: ["Wake", "Waking", "Woke"],
  put_aside: ["Set aside", "Setting aside", "Set aside"],
  backfill: ["Backfill", "Backfilling", "Backfilled"],
};

/** Returns verb forms like ["Pause", "Pausing", "Paused"]. The selected status decides which wait a wake ends. */
export function actionWords(action: Operation["action"], status?: unknown): readonly [string, string, string] {
  if (action !== "wake" || status === "sleeping") return WORDS[action];
  return status === "scheduled" ? ["Start", "Starting", "Started"] : ["Retry", "Retrying", "Retried"];
}

/** Describes an operation's target, its progress or result, and any rejections. */
export function describeOperation(operation: Operation): Readonly<Record<"state" | "text" | "far" | "refused", string>> {
  const { action, select, status, done, left, refused, refusals, reason, backfill } = operation;
  const [, doing, did] = actionWords(action, select["status"]);
  const target = backfill === undefined ? describeSelection(select) : `past runs of ${backfill.job_id}`;
  const noun = backfill === undefined ? "job" : "run";
  const number = done === 0 ? `no ${noun}s` : count(done, noun);
  const [first] = refusals;
  const why = first === undefined ? "" : `${refused === 1 ? ":" : ", starting with"} ${nameOf(first.job_id)}: ${first.message}`;
  const end = reason === null ? "" : `. It ended early: ${reason}`;
  const isRunning = status === "running";
  return {
    state: status === "done" ? (done === 0 && refused > 0 ? "failed" : "completed") : status,
    text: isRunning ? `${doing} ${target}` : `${did} ${number}${end}`,
    far: isRunning ? `${done.toLocaleString("en")} done, ${left.toLocaleString("en")} left to check` : target.replace(/^jobs /, ""),
    refused: refused === 0 ? "" : `${refused.toLocaleString("en")} rejected${why}`,
  };
}

const SHOWN_MS = 60_000;
const PROBLEM_SHOWN_MS = 3_600_000;

/** Returns running and recently finished operations. An operation that had rejections or ended early stays visible for an hour. */
export function visibleOperations(operations: readonly Operation[], nowMs: number, hidden: ReadonlySet<string>): readonly Operation[] {
  return operations.filter((operation) => {
    const { dry_run: isDry, status, ended_at: end, refused, reason } = operation;
    if (isDry) return false;
    if (status === "running" || end === null) return true;
    const forMs = refused > 0 || reason !== null || (operation.warnings ?? operation.released_summaries) ? PROBLEM_SHOWN_MS : SHOWN_MS;
    return !hidden.has(operationKey(operation)) && nowMs - Date.parse(end) < forMs;
  });
}

/** Identifies an operation by id and start time, because ids are reused if a new cluster is set up at the same URL. */
export function operationKey({ operation_id: id, began_at: at }: Operation): string {
  return `${id}@${at}`;
}
