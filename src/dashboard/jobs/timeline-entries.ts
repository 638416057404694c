// Builds a job's timeline from its revisions and runs, and finds the changes that preceded its failures.

import type { Static } from "typebox";
import type { revisionsResponse } from "../../protocol/revisions.ts";
import { fieldLabel, valueText } from "../format/api-words.ts";
import { isBad, isOpen } from "./last-run.ts";
import type { Execution } from "../app/types.ts";

export type Revisions = Static<typeof revisionsResponse>;
export type Revision = Revisions["revisions"][number];
export type Differences = Pick<Revision, "changes" | "more">;

/** Consecutive runs that ended alike, with no revision between them. */
export type RunRow = { readonly newest: Execution; oldest: Execution; count: number };
export type TimelineEntry = { readonly revision: Revision } | RunRow;

/** Changes to these fields can't make a run fail. */
const HARMLESS = /^(?:description|owner|labels)(?:\.|$)/;

export function visibleChanges(changes: Differences["changes"]): Differences["changes"] {
  return changes.filter(({ field, from, to, hidden }) => hidden || valueText(field, from, String) !== valueText(field, to, String));
}

/** Like "the URL", "the URL and the timeout" or "5 fields". */
export function describeFields({ changes, more = 0 }: Differences): string {
  const names = visibleChanges(changes).map(({ field }) => `the ${field === "schedule.cron" ? "schedule" : fieldLabel(field)}`);
  return names.length > 2 ? `${names.length + more} fields` : names.join(" and ");
}

export function describeAuthor({ by, apply }: Revision): string {
  if (apply === undefined) return by ?? "someone";
  const commit = apply.commit === null ? "" : `commit ${apply.commit.replace(/(?<=^.{7})\w+/, "")}`;
  const about = [commit, by === null ? "" : `run by ${by}`].filter((part) => part !== "").join(", ");
  return `pawl apply --name ${apply.name}${about === "" ? "" : ` (${about})`}`;
}

/** The time that determines which definition a run used. For a backfill or a redrive it is the start time, and otherwise the due time. */
export function timeOf({ kind, scheduled_at: due, start_time: start, end_time: end }: Execution): string {
  return kind === "backfill" || kind === "redrive" ? (start ?? end ?? due) : due;
}

function endedAlike(a: Execution, b: Execution): boolean {
  return !isOpen(a) && (["status", "error", "warning", "reason", "kind"] as const).every((field) => a[field] === b[field]);
}

/**
 * Merges revisions and runs, newest first. In the first `unfolded` lines, each run that started has a line of its own. API timestamps all
 * have the same format, so they are compared as strings.
 */
export function timelineEntries(revisions: readonly Revision[], runs: readonly Execution[], unfolded = 0): TimelineEntry[] {
  const left = [...revisions];
  const lines: TimelineEntry[] = [];
  for (const run of runs.toSorted((a, b) => timeOf(b).localeCompare(timeOf(a)))) {
    // A one-off job can be due before it was created. Even so, never place a run before the "created" entry.
    while (left[0] !== undefined && left[0].action !== "created" && (left[0].at ?? "") >= timeOf(run)) {
      lines.push({ revision: left.shift() as Revision });
    }
    const last = lines.at(-1);
    const count = run.range_count ?? 1;
    if (last !== undefined && "newest" in last && endedAlike(last.newest, run) && (lines.length > unfolded || run.attempt === 0)) {
      last.count += count;
      last.oldest = run;
    } else lines.push({ newest: run, oldest: run, count });
  }
  return [...lines, ...left.map((revision) => ({ revision }))];
}

/** Returns the newest run whose status is completed, failed or unknown. Other runs don't show whether the job works. */
export function lastDecisiveRun(runs: readonly Execution[]): Execution | undefined {
  return runs.find((run) => !isOpen(run) && (isBad(run) || run.status === "completed"));
}

/**
 * Returns the changes that were made after the run `good` started and that could cause a failure, oldest first. The list is empty if
 * `revisions` doesn't go back that far.
 */
export function changesSince(revisions: readonly Revision[], good: Execution): Revision[] {
  const since = revisions.filter(({ at }) => at === null || at > (good.start_time ?? good.scheduled_at));
  if (since.some(({ at, truncated }) => truncated === true && at !== null)) return [];
  return since.filter(({ changes }) => changes.some(({ field }) => !HARMLESS.test(field))).toReversed();
}

/** Finds the newest run that matches the query and has the status completed, failed or unknown. */
export type FindRun = (query: Readonly<Record<string, string>>) => Promise<Execution | undefined>;

/** Returns the changes that may have broken the job, oldest first. The list is empty if the job was already failing. */
export async function suspectChanges(revisions: readonly Revision[], newest: Execution, find: FindRun): Promise<Revision[]> {
  const good = newest.status === "failed" ? await find({ status: "completed" }) : undefined;
  const changes = good === undefined ? [] : changesSince(revisions, good);
  const at = changes[0]?.at;
  if (typeof at !== "string" || newest.scheduled_at <= at) return [];
  // Add 1 ms to include a run due at the exact time of the change, since that run still used the old definition.
  const before = await find({ to: new Date(Date.parse(at) + 1).toISOString() });
  return before?.execution_id === good?.execution_id ? changes : [];
}
