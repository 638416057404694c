// A panel above the job list that shows each bulk operation's progress and the jobs that it couldn't change. The operations themselves run
// on the server.

import { useEffect, useState } from "preact/hooks";
import { operationActions } from "./actions.ts";
import { useQuery, useRefreshOn } from "../app/use-query.ts";
import { useStableList } from "../app/stable-list.ts";
import { nowMs } from "../app/live-stats.ts";
import { operationKey, describeOperation, visibleOperations } from "./bulk-operations.ts";
import { rights } from "../app/session.ts";
import { writeStored, readStored } from "../app/preferences.ts";
import type { Operation } from "../app/types.ts";
import { ActionButton } from "./buttons.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { nameOf } from "../app/job-names.ts";
import { count } from "../../descriptions/humanize.ts";

const RUNNING_POLL_MS = 1_000;
const POLL_MS = 5_000;
const HIDDEN = "pawl.hidden-operations";
const HIDDEN_MAX = 256;
const SHOWN_MAX = 2;

/** Rows stay in place while `isStill` is true. */
export function Operations({ isStill }: { readonly isStill: boolean }) {
  const [isFast, setFast] = useState(false);
  const [hidden, setHidden] = useState(() => (readStored(HIDDEN) ?? "").split(" "));
  const mayRead = rights.value.mayAnywhere("jobs:read");
  const { body } = useQuery<Operation[]>(mayRead ? "/operations" : undefined, isFast ? RUNNING_POLL_MS : POLL_MS);
  const isRunning = body?.some(({ status, dry_run: isDry }) => status === "running" && !isDry) ?? false;
  useEffect(() => setFast(isRunning), [isRunning]);
  const ended = body
    ?.filter(({ status, dry_run: isDry }) => status !== "running" && !isDry)
    .map(operationKey)
    .join();
  useRefreshOn(ended);
  const now = body && visibleOperations(body, nowMs.value, new Set(hidden));
  const { rows: operations = [] } = useStableList(now, operationKey, { key: hidden.join(), isStill, lasts: () => true });
  const hide = (operation: Operation): void => {
    const names = [...hidden, operationKey(operation)].slice(-HIDDEN_MAX);
    writeStored(HIDDEN, names.join(" "));
    setHidden(names);
  };
  if (operations.length === 0) return null;
  const row = (operation: Operation) => <Row key={operationKey(operation)} operation={operation} hide={hide} />;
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

function Row({ operation, hide }: { readonly operation: Operation; readonly hide: (operation: Operation) => void }) {
  const { operation_id: id, status, began_by: by, began_at: at, refusals, warnings = [], released_summaries: released } = operation;
  const { state, text, far, refused } = describeOperation(operation);
  return (
    <li>
      <State state={state} word={text} />
      <span class="soft">
        {far} · by {by} <Time at={at} worded />
      </span>
      {status === "running" ? (
        <ActionButton action={operationActions.stop} ids={[id]} look="small" />
      ) : (
        <button type="button" class="small plain" onClick={() => hide(operation)}>
          Hide
        </button>
      )}
      {warnings.map(({ job_id: job, message }) => (
        <p key={job}>{message}.</p>
      ))}
      {operation.left_running === undefined ? null : <p>Left running, without retries: {count(operation.left_running, "job")}.</p>}
      {released && (
        <p>
          Summaries that now run: {released.job_ids.map((job) => nameOf(job)).join(", ")}
          {released.count > released.job_ids.length ? ` and ${released.count - released.job_ids.length} more` : ""}.
        </p>
      )}
      {refused === "" ? null : refusals.length < 2 ? (
        <p class="failed">{refused}</p>
      ) : (
        <details>
          <summary class="failed">{refused}</summary>
          <ul>
            {refusals.map(({ job_id: job, message }) => (
              <li key={job}>
                {nameOf(job)}: {message}
              </li>
            ))}
          </ul>
        </details>
      )}
    </li>
  );
}
