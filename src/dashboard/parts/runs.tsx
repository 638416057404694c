// Owns: executions as a table. Those that came after the table was opened wait behind a button, so that nothing moves under the pointer;
// figures of those that are shown change in place.

import type { Held } from "../held.ts";
import { isOpen } from "../lastrun.ts";
import { nowMs } from "../live.ts";
import { to } from "../router.ts";
import type { Execution } from "../types.ts";
import { waitText } from "../waiting.ts";
import { duration, whyOf } from "../words.ts";
import { State } from "./state.tsx";
import { Time } from "./time.tsx";

export const runId = ({ execution_id: id, job_id: job, scheduled_at: due }: Execution): string => id ?? `${job} ${due}`;

/** What waits so that nothing moves under the pointer. */
export function Fresh({ fresh, gone = 0, show }: { readonly fresh: number; readonly gone?: number; readonly show: () => void }) {
  if (fresh + gone === 0) return null;
  return (
    <p class="fresh">
      <button type="button" onClick={show}>
        {fresh > 0 ? `${fresh} new` : ""}
        {fresh > 0 && gone > 0 ? ", " : ""}
        {gone > 0 ? `${gone} no longer like that` : ""}
      </button>
    </p>
  );
}

type RunsProps = { readonly held: Held<Execution>; readonly ofJob?: boolean };

export function Runs({ held: { rows = [], fresh, gone, show }, ofJob = false }: RunsProps) {
  // Older ones fall off the end of a list; only of live ones it matters that they are no longer so.
  const stale = rows.filter((run) => isOpen(run) && gone.has(runId(run)));
  return (
    <>
      <Fresh fresh={fresh} gone={stale.length} show={show} />
      <table class="stack runs">
        <thead>
          <tr>
            <th>State</th>
            {ofJob ? null : <th>Job</th>}
            <th aria-sort={ofJob ? "descending" : undefined}>Due</th>
            <th class="num">Late</th>
            <th class="num">Took</th>
            <th class="num">Tries</th>
            <th>Node</th>
            <th>Why</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((run) => (
            <Row key={runId(run)} run={run} ofJob={ofJob} isGone={stale.includes(run)} />
          ))}
        </tbody>
      </table>
    </>
  );
}

type RowProps = { readonly run: Execution; readonly ofJob: boolean; readonly isGone: boolean };

function Row({ run, ofJob, isGone }: RowProps) {
  const { execution_id: id, job_id: job, start_time: start, end_time: end, range_count: many = 1 } = run;
  const took = start === null ? undefined : (end === null ? nowMs.value : Date.parse(end)) - Date.parse(start);
  const { waiting_for: wait } = run;
  const why = wait === undefined ? whyOf(run) || (run.kind === "trigger" ? "started by hand" : "") : waitText(wait);
  const due = <Time at={run.scheduled_at} seconds />;
  return (
    <tr class={isGone ? "gone" : ""}>
      <td class="fit">
        <State state={run.detail ?? run.status} />
      </td>
      {ofJob ? null : (
        <td class="name">
          <a class="job" href={to(["jobs", job])} title={job}>
            {job}
          </a>
        </td>
      )}
      <td class="fit">
        {id === null ? (
          due
        ) : (
          <a class="bare" href={to(["executions", id])}>
            {due}
          </a>
        )}
        {many > 1 ? `, ${many.toLocaleString("en")} times` : ""}
      </td>
      <td class="fit num soft later">{run.lateness_ms === null || run.attempt > 1 ? "" : duration(run.lateness_ms)}</td>
      <td class="fit num when">{took === undefined ? "" : duration(Math.max(0, took))}</td>
      <td class="fit num later">{run.attempt || ""}</td>
      <td class="fit later">{run.node_id}</td>
      <td class="cut soft" title={why}>
        {why}
      </td>
    </tr>
  );
}
