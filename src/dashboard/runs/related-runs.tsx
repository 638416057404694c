// Shows an run's payload, progress, upstream runs, alert events, result and checkpoint, and whether it is a redrive or was set aside.

import type { ComponentChildren } from "preact";
import { isObject } from "../../base/values.ts";
import type { Revisions } from "../jobs/timeline-entries.ts";
import type { QueryResult } from "../app/use-query.ts";
import { to } from "../app/router.ts";
import type { Execution } from "../app/types.ts";
import { DataTable } from "../ui/data-table.tsx";
import { Section, JobLink } from "../ui/page-layout.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { nameOf } from "../app/job-names.ts";
import { isCancelledFailure } from "./describe.ts";

export function RelatedSections({ run }: { readonly run: Execution }) {
  const { upstream = [], news, checkpoint, checkpoint_at: savedAt } = run;
  return (
    <>
      {upstream.length === 0 ? null : <UpstreamRuns upstream={upstream} />}
      {news === undefined ? null : <AlertEvents news={news} />}
      {savedAt === undefined ? null : (
        <Section title="Checkpoint">
          <p class="about">
            Saved <Time at={savedAt} seconds />. The next attempt resumes from here.
          </p>
          <Json value={checkpoint} label="Checkpoint" />
        </Section>
      )}
    </>
  );
}

export function RunResult({ value }: { readonly value: unknown }) {
  return value === undefined ? null : (
    <Section title="Result">
      <Json value={value} label="Result" />
    </Section>
  );
}

/** Progress like `{ percent: 40 }` or `{ done: 2, total: 5 }` gets a bar. */
export function RunProgress({ value }: { readonly value: unknown }) {
  if (value === undefined) return null;
  const { percent, done, total, ...others } = isObject(value) ? value : {};
  const [part, whole] = percent === undefined ? [done, total] : [percent, 100];
  const hasBar = typeof part === "number" && typeof whole === "number";
  const isAllSaid = hasBar && Object.keys(others).length === 0 && (percent === undefined || (done ?? total) === undefined);
  return (
    <Section
      title={
        hasBar ? `Progress: ${part.toLocaleString("en")}${percent === undefined ? ` of ${whole.toLocaleString("en")}` : "%"}` : "Progress"
      }
    >
      {hasBar ? <progress aria-label="Progress" value={part} max={whole} /> : null}
      {isAllSaid ? null : <Json value={typeof value === "string" ? value : JSON.stringify(value)} label="Progress" />}
    </Section>
  );
}

type RunPayloadProps = { readonly run: Execution; readonly payload: unknown; readonly revisions: QueryResult<Revisions> };

/** A run's payload isn't stored with it, so this shows its job's, with a warning unless the job's revisions rule out a change. */
export function RunPayload({ run, payload, revisions: { body, error } }: RunPayloadProps) {
  const mayDiffer = body?.revisions.some(({ at, action, changes, more, truncated }) => {
    if (action === "created") return at !== null && at > (run.start_time ?? run.end_time ?? at);
    return (at === null || at > run.scheduled_at) && (truncated || more || changes.some(({ field }) => field.startsWith("payload")));
  });
  return (
    <Payload value={payload}>
      {mayDiffer || error ? <p class="about warned">This is the job's current payload. This run may have had an earlier one.</p> : null}
    </Payload>
  );
}

export function Payload({ value, children }: { readonly value: unknown; readonly children?: ComponentChildren }) {
  return value === undefined || value === null ? null : (
    <Section title="Payload">
      {children}
      <Json value={value} label="Payload" />
    </Section>
  );
}

/** Strings, such as a command's result, are shown without JSON quoting. */
function Json({ value, label }: { readonly value: unknown; readonly label: string }) {
  return (
    <pre tabIndex={0} aria-label={label} class="payload">
      {typeof value === "string" ? value : JSON.stringify(value, null, 2)}
    </pre>
  );
}

function UpstreamRuns({ upstream }: { readonly upstream: NonNullable<Execution["upstream"]> }) {
  return (
    <Section title="Upstream runs">
      <DataTable class="stack" names={["State", "Job", "Run", "Result"]}>
        {upstream.map(({ job_id: job, execution_id: id, status, result }) => {
          const resultText = result === undefined ? "" : JSON.stringify(result);
          return (
            <tr key={job}>
              <td class="fit">
                <State state={status} />
              </td>
              <td class="name">
                <JobLink id={job} />
              </td>
              <td class="fit">{id === null ? "no longer known" : <LinkTo id={id} />}</td>
              <td class="cut" title={resultText}>
                <code>{resultText}</code>
              </td>
            </tr>
          );
        })}
      </DataTable>
    </Section>
  );
}

function LinkTo({ id }: { readonly id: string }) {
  return (
    <a href={to(["executions", id])}>
      <code>{id}</code>
    </a>
  );
}

function AlertEvents({ news: { events, more } }: { readonly news: NonNullable<Execution["news"]> }) {
  return (
    <Section title="Events reported">
      <ul class="times">
        {events.map(({ event, at, job_id: job, execution_id: id, text }, i) => (
          <li key={i}>
            <Time at={at} seconds />
            <span>
              {job === undefined ? event : <a href={id === undefined ? to(["jobs", job]) : to(["executions", id])}>{nameOf(job)}</a>}
              {job === undefined ? "" : ` ${event}`}
              {text === "" ? "" : `: ${text}`}
            </span>
          </li>
        ))}
      </ul>
      {more === 0 ? null : <p class="soft">And {more.toLocaleString("en")} more.</p>}
    </Section>
  );
}

type Rows = readonly (readonly [string, ComponentChildren])[];

/** Extra rows for the run's "Details" list. */
export function relatedRows(run: Execution): Rows {
  const { redrive_of: failed, for_run: first, called_by: parent, put_aside: aside } = run;
  return [
    ...(failed === undefined ? [] : [[isCancelledFailure(run) ? "Failed run" : "Redrive of", <LinkTo id={failed} />] as const]),
    ...(parent === undefined ? [] : [["Parent's run", <LinkTo id={parent} />] as const]),
    ...(first === undefined ? [] : [["For run", <LinkTo id={first} />] as const]),
    ...(aside === undefined
      ? []
      : [
          [
            "Set aside",
            <>
              by {aside.by} <Time at={aside.at} worded />
              {aside.reason === "" ? "" : `: ${aside.reason}`}
            </>,
          ] as const,
        ]),
  ];
}
