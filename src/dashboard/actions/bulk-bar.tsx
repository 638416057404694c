// The selection bar below the job list. If the user selects individual jobs, the browser changes them one by one. If the user selects "all
// that match", the server runs a bulk operation instead.

import { useState, type Dispatch, type StateUpdater } from "preact/hooks";
import { actionsForRows, operationsFor, type BulkRequest } from "./bulk-choices.ts";
import { selectionOf, type Filters } from "./bulk-operations.ts";
import type { ListedJob } from "../app/types.ts";
import { ActionButton } from "./buttons.tsx";
import { BulkButton, BulkDialog } from "./bulk-dialog.tsx";
import { EraseSelectedButton } from "../jobs/erase-dialog.tsx";
import { nodeNowMs } from "../app/node-time.ts";
import { catchUp } from "../app/freshness.ts";

/** Up to this many jobs can be changed quickly with individual requests. */
const INDIVIDUAL_MAX = 100;

export type SelectionState = { readonly picked: ReadonlySet<string>; readonly pick: Dispatch<StateUpdater<ReadonlySet<string>>> };
type BulkProps = SelectionState & {
  /** The jobs on the page. */
  readonly jobs: readonly ListedJob[];
  readonly isMore: boolean;
  readonly filters: Filters;
};

export function BulkBar({ picked, jobs, isMore, filters, pick }: BulkProps) {
  // "All that match" is on while `whole` and `picked` are the same object. Toggling a job replaces `picked`, which turns the option off.
  const [whole, setWhole] = useState<ReadonlySet<string>>();
  const [request, ask] = useState<BulkRequest>();
  const select = selectionOf(filters, nodeNowMs());
  const isAllShown = !isMore && jobs.every(({ job_id: id }) => picked.has(id));
  const all = (): void => {
    const ids = new Set(jobs.map(({ job_id: id }) => id));
    setWhole(ids);
    pick(ids);
  };
  const after = (): void => {
    pick(new Set());
    catchUp();
  };
  const isAllMatching = select !== undefined && (picked === whole || (isAllShown && jobs.length > INDIVIDUAL_MAX));
  const isAll = isAllMatching || isAllShown || select === undefined;
  const chosen = jobs.filter(({ job_id: id }) => picked.has(id));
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
        {isAllMatching ? (
          operationsFor(select, jobs).map((request) => <BulkButton key={request.action.label} {...request} ask={ask} />)
        ) : (
          <SelectedActions jobs={chosen} after={after} />
        )}
        <EraseSelectedButton
          jobs={isAllMatching && isMore ? undefined : chosen}
          filters={isAllMatching || isAllShown ? filters : undefined}
          after={after}
        />
        <button type="button" class="plain" data-key="Escape" onClick={() => pick(new Set())}>
          Clear
        </button>
      </div>
      {request === undefined ? null : <BulkDialog {...request} close={() => ask(undefined)} after={after} />}
    </>
  );
}

function SelectedActions({ jobs, after }: Pick<BulkProps, "jobs"> & { readonly after: () => void }) {
  return (
    <>
      {actionsForRows(jobs).map(({ action, jobs: own }) => (
        <ActionButton
          key={action.label}
          action={action}
          label={own.length === jobs.length ? action.label : `${action.label} (${own.length})`}
          ids={own.map(({ job_id: id }) => id)}
          spaces={own.map(({ namespace }) => namespace)}
          after={after}
          look="small"
        />
      ))}
    </>
  );
}
