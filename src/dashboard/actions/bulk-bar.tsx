// The selection bar below the job list. Selected jobs are changed one by one; "all that match" starts a bulk operation on the server.

import { useState, type Dispatch, type StateUpdater } from "preact/hooks";
import { jobActions, type Action } from "./actions.ts";
import { notice, obstacle } from "./run-action.ts";
import { managedAmong } from "../jobs/badges.ts";
import { manyCommand, selectionOf, type Filters, type ManyAction, type Selection } from "./bulk-operations.ts";
import type { ListedJob } from "../app/types.ts";
import { Act } from "./buttons.tsx";
import { Many, type ManyProps } from "./bulk-dialog.tsx";

const bulk: readonly (readonly [ManyAction, Action])[] = [
  ["resume", jobActions.resume],
  ["pause", jobActions.pause],
  ["trigger", jobActions.trigger],
  ["cancel", jobActions.delete],
];
/** Warnings for actions that are riskier on many jobs than on one. */
const MANY: Readonly<Record<string, string>> = {
  trigger: "All of these jobs start now, whether or not they are due.",
  delete: "These jobs won't run again, and their queued runs are cancelled. Runs in progress can finish.",
};
/** Up to this many jobs can be changed quickly with individual requests. */
const FEW = 100;
/** A dry run doesn't report which jobs are managed by `pawl apply`. */
const MAYBE_MANAGED = "If pawl apply manages any that aren't shown, it may undo this for them.";

export type Picking = { readonly picked: ReadonlySet<string>; readonly pick: Dispatch<StateUpdater<ReadonlySet<string>>> };
type BulkProps = Picking & {
  /** The jobs on the page. */
  readonly jobs: readonly ListedJob[];
  readonly isMore: boolean;
  readonly filters: Filters;
  readonly again: () => void;
  readonly begun: () => void;
};

export function Bulk({ picked, jobs, isMore, filters, pick, again, begun }: BulkProps) {
  // Toggling any job replaces the `picked` set, which turns off "all that match".
  const [whole, setWhole] = useState<ReadonlySet<string>>();
  const [asked, ask] = useState<Asked>();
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
  const isWhole = select !== undefined && (picked === whole || (isAllShown && jobs.length > FEW));
  const isAll = isWhole || isAllShown || select === undefined;
  const chosen = jobs.filter(({ job_id: id }) => picked.has(id));
  const close = (): void => ask(undefined);
  return (
    <>
      <div class="bulk" role="region" aria-label="Selected jobs">
        <p>
          <b role="status">{isWhole ? "All matching jobs" : picked.size.toLocaleString("en")} selected</b>
          {isAll ? null : (
            <button type="button" class="plain link" onClick={all}>
              Select all that match
            </button>
          )}
        </p>
        {isWhole ? <Whole select={select} ask={ask} /> : <Picked picked={picked} jobs={chosen} after={after} />}
        <button type="button" class="plain" data-key="Escape" onClick={() => pick(new Set())}>
          Clear <kbd>Esc</kbd>
        </button>
      </div>
      {asked === undefined ? null : (
        <Many
          {...asked}
          managed={managedAmong(jobs, isMore) || (isMore ? MAYBE_MANAGED : "")}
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

function warned(action: Action, managed = ""): Action {
  const warning = [MANY[action.name], action.name === "trigger" ? "" : managed].filter(Boolean).join(" ");
  return warning === "" ? action : { ...action, warning };
}

function Picked({ picked, jobs, after }: Pick<BulkProps, "picked" | "jobs"> & { readonly after: () => void }) {
  const spaces = jobs.map(({ namespace }) => namespace);
  const fitted = (action: Action): Action => {
    // Keyboard shortcuts don't apply to a selection.
    const { key: _, ...keyless } = action;
    return picked.size === 1 ? keyless : warned(keyless, managedAmong(jobs));
  };
  return (
    <>
      {bulk.map(([name, action]) => (
        <Act key={name} action={fitted(action)} ids={[...picked]} spaces={spaces} after={after} look="small" />
      ))}
    </>
  );
}

type Asked = Pick<ManyProps, "what" | "action" | "select">;

function Whole({ select, ask }: { readonly select: Selection; readonly ask: (asked: Asked) => void }) {
  return (
    <>
      {bulk.map(([what, action]) => {
        const why = obstacle(action, select.namespace) ?? obstacle(jobActions.trigger);
        const press = (): void => {
          if (why === undefined) ask({ what, action: warned(action), select });
          else notice.value = { text: `${action.label}: ${why}.` };
        };
        return (
          <button
            key={what}
            type="button"
            class="small"
            aria-disabled={why !== undefined}
            title={why ?? manyCommand(what, select)}
            onClick={press}
          >
            {action.label}
          </button>
        );
      })}
    </>
  );
}
