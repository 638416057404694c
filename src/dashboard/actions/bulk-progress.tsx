// Shows the progress and rejections of bulk operations above the job list. The operations themselves run on the server.

import { useEffect, useRef, useState } from "preact/hooks";
import { operationActions } from "./actions.ts";
import { useAnswer } from "../app/use-query.ts";
import { useSameRows, useStill } from "../app/stable-list.ts";
import { nowMs } from "../app/live-stats.ts";
import { nameOf, toldOf, worthTelling } from "./bulk-operations.ts";
import { rights } from "../app/session.ts";
import { keep, kept } from "../app/preferences.ts";
import type { Operation } from "../app/types.ts";
import { Act } from "./buttons.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";

const RUNNING_EVERY_MS = 1_000;
const EVERY_MS = 5_000;
const HIDDEN = "pawl.hidden-operations";
const HIDDEN_MAX = 256;
const SHOWN_MAX = 4;

export type Shown = {
  readonly operations: readonly Operation[];
  /** Call after the user starts or stops an operation, to show the change immediately. */
  readonly begun: () => void;
  readonly moved: () => void;
  readonly hide: (operation: Operation) => void;
};

/** Other users' operations don't appear or disappear while the pointer is over the job list, so its rows don't shift. */
export function useOperations(): Shown {
  const [isQuick, hurry] = useState(false);
  const [hidden, setHidden] = useState(() => (kept(HIDDEN) ?? "").split(" "));
  const mayRead = rights.value.mayAnywhere("jobs:read");
  const { body, again } = useAnswer<Operation[]>(mayRead ? "/operations" : undefined, isQuick ? RUNNING_EVERY_MS : EVERY_MS);
  const isRunning = body?.some(({ status, dry_run: isDry }) => status === "running" && !isDry) ?? false;
  useEffect(() => hurry(isRunning), [isRunning]);
  const { isStill, moved } = useStill();
  const isOwn = useRef(false);
  const now = body && worthTelling(body, nowMs.value, new Set(hidden));
  const operations = useSameRows(now, isStill && !isOwn.current, nameOf) ?? [];
  useEffect(() => {
    isOwn.current = false;
  }, [body, hidden]);
  const begun = (): void => {
    isOwn.current = true;
    again();
  };
  const hide = (operation: Operation): void => {
    isOwn.current = true;
    const names = [...hidden, nameOf(operation)].slice(-HIDDEN_MAX);
    keep(HIDDEN, names.join(" "));
    setHidden(names);
  };
  return { operations, begun, moved, hide };
}

export function Operations({ operations, begun, hide }: Shown) {
  if (operations.length === 0) return null;
  const row = (operation: Operation) => <Row key={nameOf(operation)} operation={operation} begun={begun} hide={hide} />;
  const others = operations.slice(SHOWN_MAX);
  return (
    <section class="operations" aria-label="Bulk operations">
      <ul>{operations.slice(0, SHOWN_MAX).map(row)}</ul>
      {others.length === 0 ? null : (
        <details>
          <summary>{others.length} more</summary>
          <ul>{others.map(row)}</ul>
        </details>
      )}
    </section>
  );
}

function Row({ operation, begun, hide }: Pick<Shown, "begun" | "hide"> & { readonly operation: Operation }) {
  const { operation_id: id, status, began_by: by, began_at: at, refusals } = operation;
  const { state, text, far, refused } = toldOf(operation);
  return (
    <li>
      <State state={state} word={text} />
      <span class="soft">
        {far} · by {by} <Time at={at} worded />
      </span>
      {status === "running" ? (
        <Act action={operationActions.stop} ids={[id]} look="small" after={begun} />
      ) : (
        <button type="button" class="small plain" onClick={() => hide(operation)}>
          Hide
        </button>
      )}
      {refused === "" ? null : refusals.length < 2 ? (
        <p class="failed">{refused}</p>
      ) : (
        <details>
          <summary class="failed">{refused}</summary>
          <ul>
            {refusals.map(({ job_id: job, message }) => (
              <li key={job}>
                {job}: {message}
              </li>
            ))}
          </ul>
        </details>
      )}
    </li>
  );
}
