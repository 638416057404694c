// Chooses the buttons for several jobs at once. Those that move a run come first.

import { waitKinds } from "../../definition/actions.ts";
import type { ListedJob } from "../app/types.ts";
import { endsDeadLetter } from "../../descriptions/consequences.ts";
import { managedWarning } from "../jobs/badges.ts";
import { redriveMany, type SeenFailures } from "../runs/dead-letters.ts";
import { jobActions, wakeActions, type Action } from "./actions.ts";
import { redriveAction } from "./dead-letter-actions.ts";
import { forDeletion, type BulkVerb, type Selection } from "./bulk-operations.ts";
import { addRun, isOneOff, triggerAction, waitOf } from "./offered-actions.ts";

/** An operation that the server runs on every job that matches. */
export type BulkRequest = { readonly what: BulkVerb; readonly action: Action; readonly select: Selection };
type RowsAction = { readonly action: Action; readonly jobs: readonly ListedJob[] };

/** Warnings for actions that are riskier on many jobs than on one. */
const WARNINGS: Readonly<Record<string, string>> = {
  trigger: "Each job gets an extra run now, whether or not it is due.",
  delete:
    "These jobs won't run again, and their queued and sleeping runs are cancelled. " +
    "Runs in progress can finish, but a workflow begins no further step.",
};

function withWarning(action: Action, more = ""): Action {
  const warning = [WARNINGS[action.name], more].filter(Boolean).join(" ");
  return warning === "" ? action : { ...action, warning };
}

function pauseFor(jobs: readonly ListedJob[]): Action {
  const about = "Runs that have begun still wake and retry. To hold those too, pause their queue on the Queues page.";
  return jobs.some(({ running }) => running > 0) ? { ...jobActions.pause, about } : jobActions.pause;
}

/** The server checks for undone work only if the request names the failed runs. */
function rerunOf(jobs: readonly ListedJob[]): RowsAction {
  const seen: SeenFailures = new Map(jobs.map((job) => [job.job_id, { execution_id: job.execution_id, status: "failed", isPinned: true }]));
  const action: Action = {
    ...redriveAction(new Map(), "resume"),
    label: "Run again",
    about:
      "Steps that have succeeded don't run again. Work that may have been undone is left out. You can include it on the Failures page.",
    isBulk: true,
    callMany: (ids, onProgress) => redriveMany(ids, seen, onProgress, "resume"),
  };
  return { action, jobs };
}

const deleteFor = (jobs: readonly ListedJob[]): Action => ({ ...jobActions.delete, canBeFinal: jobs.some(isOneOff) });
const triggerFor = (jobs: readonly ListedJob[]): Action => (jobs.every(isOneOff) ? addRun : jobActions.trigger);

/** Each action comes with those of the selected rows that offer it. */
export function actionsForRows(rows: readonly ListedJob[]): readonly RowsAction[] {
  const offering = (name: NonNullable<ListedJob["actions"]>[number]): ListedJob[] => rows.filter(({ actions }) => actions?.includes(name));
  const change = (action: Action, jobs: readonly ListedJob[]): RowsAction => {
    return { action: jobs.length > 1 ? withWarning(action, managedWarning(jobs)) : action, jobs };
  };
  const [first, ...others] = offering("trigger");
  const trigger = first && others.length === 0 ? triggerAction(first) : withWarning(triggerFor(offering("trigger")));
  const all: readonly RowsAction[] = [
    ...waitKinds.map((kind) => ({ action: wakeActions[kind], jobs: rows.filter((job) => waitOf(job) === kind) })),
    // A run with an unknown outcome needs a look first, and a recurring job runs again by itself.
    rerunOf(offering("redrive").filter(({ status }) => status === "failed")),
    change(jobActions.resume, offering("resume")),
    change(pauseFor(offering("pause")), offering("pause")),
    { action: trigger, jobs: offering("trigger") },
    // Jobs that depend on each other can be deleted together, so the server decides.
    change(deleteFor(rows), [...new Set([...offering("cancel").filter((job) => !endsDeadLetter(job)), ...offering("update")])]),
  ];
  // Keyboard shortcuts don't apply to a selection.
  return all.flatMap(({ action, jobs }) => (jobs.length === 0 ? [] : { action: { ...action, key: undefined }, jobs }));
}

/** `shown` are the matching jobs that are on the page. */
export function operationsFor(select: Selection, shown: readonly ListedJob[]): readonly BulkRequest[] {
  const wakes = waitKinds.flatMap((kind): BulkRequest[] => {
    const action = wakeActions[kind];
    if (!shown.some((job) => waitOf(job) === kind)) return [];
    // The status says which wait to end, and only a backoff needs none. Replacing the user's status would select other jobs.
    if ((select.status ?? kind) === kind) return [{ what: "wake", action, select: { ...select, status: kind } }];
    return kind === "retrying" && select.status === "queued" ? [{ what: "wake", action, select }] : [];
  });
  const others = [
    ["resume", jobActions.resume, select],
    ["pause", pauseFor(shown), select],
    ["trigger", triggerFor(shown), select],
    ["cancel", deleteFor(shown), forDeletion(select)],
  ] as const;
  return [...wakes, ...others.map(([what, action, own]) => ({ what, action: withWarning(action), select: own }))];
}
