// The selection bar below the job list. If the user selects individual jobs, the browser changes them one by one. If the user selects "all
// that match", the server runs a bulk operation instead.

import { useState, type Dispatch, type StateUpdater } from "preact/hooks";
import { jobActions, type Action } from "./actions.ts";
import { notice, disabledReason } from "./run-action.ts";
import { managedWarning } from "../jobs/badges.ts";
import { bulkCommand, selectionOf, type Filters, type BulkVerb, type Selection } from "./bulk-operations.ts";
import type { ListedJob } from "../app/types.ts";
import { ActionButton } from "./buttons.tsx";
import { BulkDialog, type BulkDialogProps } from "./bulk-dialog.tsx";

const bulk: readonly (readonly [BulkVerb, Action])[] = [
  ["resume", jobActions.resume],
  ["pause", jobActions.pause],
  ["trigger", jobActions.trigger],
  ["cancel", jobActions.delete],
];
/** Warnings for actions that are riskier on many jobs than on one. */
const BULK_WARNINGS: Readonly<Record<string, string>> = {
  trigger: "These jobs start now, whether or not they are due.",
  delete: "These jobs won't run again, and their queued and sleeping runs are cancelled. Runs in progress can finish.",
};
/** Up to this many jobs can be changed quickly with individual requests. */
const INDIVIDUAL_MAX = 100;

export type SelectionState = { readonly picked: ReadonlySet<string>; readonly pick: Dispatch<StateUpdater<ReadonlySet<string>>> };
type BulkProps = SelectionState & {
  /** The jobs on the page. */
  readonly jobs: readonly ListedJob[];
  readonly isMore: boolean;
  readonly filters: Filters;
  readonly again: () => void;
  readonly begun: () => void;
};

export function BulkBar({ picked, jobs, isMore, filters, pick, again, begun }: BulkProps) {
  // "All that match" is on while `whole` and `picked` are the same object. Toggling a job replaces `picked`, which turns the option off.
  const [whole, setWhole] = useState<ReadonlySet<string>>();
  const [request, ask] = useState<BulkRequest>();
  const select = selectionOf(filters, Date.now());
  const isAllShown = !isMore && jobs.every(({ job_id: id }) => picked.has(id));
  const all = (): void => {
    const ids = new Set(jobs.map(({ job_id: id }) => id));
    setWhole(ids);
    pick(ids);
  };
  const after = (): void => {
    pick(new Set());
    again();
  };
  const isAllMatching = select !== undefined && (picked === whole || (isAllShown && jobs.length > INDIVIDUAL_MAX));
  const isAll = isAllMatching || isAllShown || select === undefined;
  const chosen = jobs.filter(({ job_id: id }) => picked.has(id));
  const close = (): void => ask(undefined);
  return (
    <>
      <div class="bulk" role="region" aria-label="Selected jobs">
        <p>
          <b role="status">{isAllMatching ? "All matching jobs" : picked.size.toLocaleString("en")} selected</b>
          {isAll ? null : (
            <button type="button" class="plain link" onClick={all}>
              Select all that match
            </button>
          )}
        </p>
        {isAllMatching ? <AllMatchingActions select={select} ask={ask} /> : <SelectedActions picked={picked} jobs={chosen} after={after} />}
        <button type="button" class="plain" data-key="Escape" onClick={() => pick(new Set())}>
          Clear
        </button>
      </div>
      {request === undefined ? null : (
        <BulkDialog
          {...request}
          close={close}
          after={() => {
            after();
            begun();
          }}
        />
      )}
    </>
  );
}

function withWarning(action: Action, managed = ""): Action {
  const warning = [BULK_WARNINGS[action.name], action.name === "trigger" ? "" : managed].filter(Boolean).join(" ");
  return warning === "" ? action : { ...action, warning };
}

function SelectedActions({ picked, jobs, after }: Pick<BulkProps, "picked" | "jobs"> & { readonly after: () => void }) {
  const spaces = jobs.map(({ namespace }) => namespace);
  const forSelection = (action: Action): Action => {
    // Keyboard shortcuts don't apply to a selection.
    const { key: _, ...keyless } = action;
    return picked.size === 1 ? keyless : withWarning(keyless, managedWarning(jobs));
  };
  return (
    <>
      {bulk.map(([name, action]) => (
        <ActionButton key={name} action={forSelection(action)} ids={[...picked]} spaces={spaces} after={after} look="small" />
      ))}
    </>
  );
}

type BulkRequest = Pick<BulkDialogProps, "what" | "action" | "select">;

function AllMatchingActions({ select, ask }: { readonly select: Selection; readonly ask: (request: BulkRequest) => void }) {
  return (
    <>
      {bulk.map(([what, action]) => {
        const why = disabledReason(action, select.namespace) ?? disabledReason(jobActions.trigger);
        const press = (): void => {
          if (why === undefined) ask({ what, action: withWarning(action), select });
          else notice.value = { text: `${action.label}: ${why}.` };
        };
        return (
          <button
            key={what}
            type="button"
            class="small"
            aria-disabled={why !== undefined}
            title={why ?? bulkCommand(what, select)}
            onClick={press}
          >
            {action.label}
          </button>
        );
      })}
    </>
  );
}
