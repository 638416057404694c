// The list of keyboard shortcuts on the settings page, with a toggle for single-key shortcuts.

import { hasSingleKeys } from "./keyboard.ts";
import { Section } from "../ui/page-layout.tsx";

type KeyRow = readonly [key: string, does: string];

const ALWAYS: readonly KeyRow[] = [
  ["Ctrl+K, ⌘K", "find anything, and act on it"],
  ["Alt+R", "run the current job"],
  ["Alt+P", "pause or resume it"],
  ["Alt+T", "switch the time zone"],
];
const SINGLE: readonly KeyRow[] = [
  ["/", "find a job"],
  ["g, then o j e d q f a c p s", "go to overview, jobs, runs, failures, queues, forecast, alerts, cluster, users, settings"],
  ["j k", "move down or up in a table"],
  ["x", "select a row"],
  ["n", "create a job"],
  ["e", "edit the current job"],
  ["?", "show this list"],
];

export function KeyList() {
  const isOn = hasSingleKeys.value;
  return (
    <Section title="Keyboard shortcuts">
      <p class="choice">
        <label>
          <input type="checkbox" checked={isOn} onChange={() => (hasSingleKeys.value = !isOn)} /> Use single-key shortcuts
        </label>
      </p>
      <dl class="facts-list">
        {[...ALWAYS, ...(isOn ? SINGLE : [])].map(([key, does]) => (
          <div key={key}>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{does}</dd>
          </div>
        ))}
      </dl>
    </Section>
  );
}
