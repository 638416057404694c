// The signals that a workflow's run hasn't read.

import type { Execution } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { Section } from "../ui/page-layout.tsx";
import { Time } from "../ui/timestamp.tsx";
import { NamedValue } from "./steps.tsx";

const SHOWN = 25;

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
