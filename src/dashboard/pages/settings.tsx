// The Settings page: time zone, theme, keyboard shortcuts and session details.

import { signal } from "@preact/signals";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { Head, Section } from "../ui/page-layout.tsx";
import { Holidays } from "../overview/holidays.tsx";
import { hasSingleKeys } from "../app/keyboard.ts";
import { Time } from "../ui/timestamp.tsx";
import { PasswordForm } from "../access/password-form.tsx";
import { me, signOut } from "../app/session.ts";
import { localZone, theme, zoneChoice, type Theme, type ZoneChoice } from "../app/preferences.ts";

export function Settings() {
  const session = me.value;
  const connection: readonly FactRow[] = [
    ["Logged in as", session?.name],
    ["Until", <Time at={session?.expires_at} none="the token is changed" />],
    [
      "Cluster",
      <>
        {session?.cluster.name} <span class="soft">{session?.cluster.id}</span>
      </>,
    ],
    [
      "Node",
      <>
        {session?.node_id}, Pawl {session?.version}
      </>,
    ],
    [
      "API",
      <a href="/api/v1/openapi.json" target="_blank" rel="noreferrer">
        OpenAPI description
      </a>,
    ],
  ];
  return (
    <>
      <Head small title="Settings">
        Settings. <span>Your choices are saved in this browser.</span>
      </Head>
      <div class="two">
        <div>
          <Choice<ZoneChoice>
            label="Time zone"
            of={zoneChoice}
            words={{ local: `This browser's (${localZone})`, UTC: "UTC", job: "The current job's, otherwise UTC" }}
          />
          <Choice<Theme> label="Theme" of={theme} words={{ system: "Same as the system", light: "Light", dark: "Dark" }} />
          <KeyList />
        </div>
        <div>
          <Section title="Connection">
            <FactList rows={connection} />
            <div class="acts save">
              <button type="button" onClick={() => void signOut()}>
                Log out
              </button>
            </div>
            {session?.via === "login" && session.company !== true ? <PasswordForm /> : null}
          </Section>
          <Holidays />
        </div>
      </div>
    </>
  );
}

type ChoiceProps<T extends string> = {
  readonly label: string;
  readonly of: ReturnType<typeof signal<T>>;
  readonly words: Readonly<Record<T, string>>;
};

function Choice<T extends string>({ label, of, words }: ChoiceProps<T>) {
  return (
    <Section title={label}>
      <fieldset aria-label={label} class="choice">
        {(Object.entries(words) as [T, string][]).map(([value, word]) => (
          <label key={value}>
            <input type="radio" name={label} checked={of.value === value} onChange={() => (of.value = value)} /> {word}
          </label>
        ))}
      </fieldset>
    </Section>
  );
}

type KeyRow = readonly [key: string, does: string];

const ALWAYS: readonly KeyRow[] = [
  ["Ctrl+K, ⌘K", "find anything, and act on it"],
  ["Alt+R", "run the current job"],
  ["Alt+P", "pause or resume it"],
  ["Alt+T", "switch the time zone"],
];
const SINGLE: readonly KeyRow[] = [
  ["/", "find a job"],
  ["g, then", "o overview, j jobs, e runs, d failures, q queues, f forecast, a alerts, c cluster, p users, s settings"],
  ["j k", "move down or up in a table"],
  ["x", "select a row"],
  ["a", "go to the actions for the selected rows"],
  ["n", "create a job"],
  ["e", "edit the current job"],
  ["?", "show this list"],
];

function KeyList() {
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
