// What a workflow's run waits for, and the signals that it hasn't read.

import type { Execution } from "../app/types.ts";
import { count } from "../format/humanize.ts";
import { JobLink, Section } from "../ui/page-layout.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { NamedValue } from "./steps.tsx";

type Wait = NonNullable<Execution["waits"]>[number];

const SHOWN = 25;
const states: Readonly<Record<Wait["kind"], string>> = { sleep: "sleeping", retry: "retrying", signal: "waiting", call: "waiting" };

export function Waits({ run: { waits = [] } }: { readonly run: Execution }) {
  if (waits.length === 0) return null;
  return (
    <Section title={count(waits.length, "open wait")}>
      <table class="tries wait-list">
        <thead>
          <tr>
            <th>State</th>
            <th>Wait</th>
            <th>Until</th>
          </tr>
        </thead>
        <tbody>
          {waits.slice(0, SHOWN).map((wait) => (
            <tr key={`${wait.kind} ${wait.name}`}>
              <td class="fit">
                <State state={states[wait.kind]} />
              </td>
              <td class="step-name">
                {wait.name} <span class="soft">{subjectOf(wait)}</span>
              </td>
              <td>
                <Time at={wait.until} seconds none="it ends" />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {waits.length > SHOWN ? <p class="soft">And {count(waits.length - SHOWN, "more wait")}.</p> : null}
    </Section>
  );
}

function subjectOf({ kind, topics, job_id: child, tries = 0, error }: Wait) {
  if (kind === "retry") return `${tries > 0 ? `after ${count(tries, "failure")}` : "asked for a retry"}: ${error}`;
  if (error !== undefined) return `has no child yet: ${error}`;
  if (child === undefined && kind === "call") return "for its descendants to stop";
  if (child === undefined) return topics && `for the signal ${topics.join(" or ")}`;
  return (
    <>
      for <JobLink id={child} />
    </>
  );
}

export function UnreadSignals({ run: { unread_signals: signals = [] } }: { readonly run: Execution }) {
  if (signals.length === 0) return null;
  return (
    <Section title={count(signals.length, "unread signal")}>
      <table class="tries">
        <thead>
          <tr>
            <th>Topic</th>
            <th>Received</th>
          </tr>
        </thead>
        <tbody>
          {signals.slice(0, SHOWN).map(({ topic, time, value }, at) => (
            <tr key={at}>
              <td class="step-name">
                <NamedValue name={topic} value={value} />
              </td>
              <td>
                <Time at={time} seconds none="no longer known" />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {signals.length > SHOWN ? <p class="soft">And {count(signals.length - SHOWN, "newer signal")}.</p> : null}
    </Section>
  );
}
