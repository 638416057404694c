// A run's timeline: its steps, waits, children and hook.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { withNames } from "../app/job-names.ts";
import { nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import type { Execution } from "../app/types.ts";
import { count, duration } from "../../descriptions/humanize.ts";
import { Section } from "../ui/page-layout.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { Bar, WIDTH } from "./attempts.tsx";
import { countedState, hasDuration, stepRows, stretchesOf, tallyText, type StepRow } from "../../descriptions/step-rows.ts";

type Span = { readonly fromMs: number; readonly toMs: number };

const BAR_MIN = 8;

/** A row that hasn't ended lasts until now. */
function spanOf(rows: readonly StepRow[]): Span | undefined {
  const timed = rows.filter(hasDuration);
  const fromMs = Math.min(...timed.map(({ start = "" }) => Date.parse(start)));
  return timed[0] && { fromMs, toMs: Math.max(fromMs, ...timed.map(({ end }) => (end === undefined ? nowMs.value : Date.parse(end)))) };
}

export function Steps({ run }: { readonly run: Execution }) {
  const rows = stepRows(run);
  const [opened, open] = useState<readonly string[]>([]);
  if (rows.length === 0) return null;
  const whole = spanOf(rows);
  const lines = stretchesOf(rows).flatMap((stretch) => {
    const [first] = stretch;
    if (stretch.length === 1 || opened.includes(first.key)) {
      return stretch.map((row) => (
        <Line key={row.key} state={row.state} span={spanOf([row])} whole={whole}>
          <Subject {...row} />
        </Line>
      ));
    }
    return (
      <Line key={first.key} state={countedState(first)} span={spanOf(stretch)} whole={whole}>
        <button type="button" class="link soft" onClick={() => open([...opened, first.key])}>
          Show {count(stretch.length, "step", stretch.every(({ jobId }) => jobId) ? "children" : "steps")}
        </button>
      </Line>
    );
  });
  return (
    <Section title="Timeline" more={<p class="soft">{tallyText(rows)}</p>}>
      <table class="tries step-list">
        <thead>
          <tr>
            <th>State</th>
            <th>Step</th>
            <th class="at" aria-sort="ascending">
              Started
            </th>
            <th>
              <span class="unseen">Chart</span>
            </th>
            <th class="num">Took</th>
          </tr>
        </thead>
        <tbody>{lines}</tbody>
      </table>
    </Section>
  );
}

export function NamedValue({ name, value }: { readonly name: string; readonly value: string | undefined }) {
  if (value === undefined) return <>{name}</>;
  return (
    <details>
      <summary>{name}</summary>
      <pre tabIndex={0} class="payload">
        {value}
      </pre>
    </details>
  );
}

function Subject({ name, state, jobId, mark, note, error, value, until }: StepRow) {
  return (
    <>
      {jobId === undefined ? <NamedValue name={name} value={value} /> : <a href={to(["jobs", jobId])}>{name}</a>}{" "}
      {mark === undefined ? null : <span class="mark">{mark}</span>}
      {jobId === undefined || value === undefined || state === "failed" ? null : <NamedValue name="result" value={value} />}
      {error ? <p class="step-error">{withNames(error)}</p> : null}
      {(note ?? until) === undefined ? null : (
        <p class="soft">
          {note?.replace(/: `.*/, "")} {until && (state === "retrying" ? "retries " : "until ")}
          {until && <Time at={until} worded={state === "retrying"} />}
        </p>
      )}
    </>
  );
}

type LineProps = Readonly<{ state: string; span: Span | undefined; whole: Span | undefined; children: ComponentChildren }>;

function Line({ state, span, whole: { fromMs, toMs } = { fromMs: 0, toMs: 0 }, children }: LineProps) {
  const scale = WIDTH / Math.max(1, toMs - fromMs);
  const ms = span === undefined ? 0 : span.toMs - span.fromMs;
  const look = ["sleeping", "waiting", "queued"].includes(state) ? "next" : state;
  return (
    <tr>
      <td class="fit">
        <State state={state} />
      </td>
      <td class="step-name">{children}</td>
      <td class="fit at soft">{span && <Time at={new Date(span.fromMs).toISOString()} seconds />}</td>
      <td class="bars">
        {span && <Bar x={Math.min(WIDTH - BAR_MIN, (span.fromMs - fromMs) * scale)} width={Math.max(BAR_MIN, ms * scale)} state={look} />}
      </td>
      <td class="fit num soft">{span && duration(ms)}</td>
    </tr>
  );
}
