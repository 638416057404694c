// The dialog for adding an alert, and the job form's fields for editing one.

import { useState } from "preact/hooks";
import { CreateForm, type CreateProps } from "../access/user-token-forms.tsx";
import { option } from "../ui/filter.tsx";
import { alertWarnings, withAddressHidden, withAlertName, type AlertForm, type SecretStore } from "../../protocol/alert-channels.ts";
import { DEFAULT_ALERT, alertChannels, alertCommand, alertDefinition, type AlertKind, type NewAlert as Typed } from "./channels.ts";
import { change } from "../app/api.ts";
import { disabledReason, type Notice } from "../actions/run-action.ts";
import { EVENTS, describeMatch } from "./describe.ts";
import { isObject } from "../../base/values.ts";
import { Text } from "../editor/text-field.tsx";
import { textIn, withField, type Fields } from "../editor/draft.ts";
import { DurationField } from "../editor/policy-fields.tsx";

const secrets: SecretStore = {
  set: (name, value) => change("Storing the alert's address", "PUT", `/secrets/${name}`, { value }),
  remove: (name) => change("Deleting the alert's address", "DELETE", `/secrets/${name}`),
};

export function AddAlertForm(props: CreateProps) {
  const [typed, setTyped] = useState<Typed>(DEFAULT_ALERT);
  const needed = ["jobs:write", "settings:write", ...(typed.kind === "command" ? (["shell:write"] as const) : [])] as const;
  const why = needed.map((permission) => disabledReason({ permission })).find((each) => each !== undefined);
  const put = (changes: Partial<Typed>): void => setTyped((previous) => ({ ...previous, ...changes }));
  const { asks, hint } = alertChannels[typed.kind];
  const name = typed.id.trim() || undefined;
  const add = async (): Promise<Notice> => {
    const submit = (form: AlertForm): Promise<{ job_id: string }> =>
      withAlertName(name, typed.kind, (id) => change("Creating the alert", "POST", "/jobs", { ...form, job_id: id }));
    const naming = { alert: name ?? `alert-${typed.kind}`, random: Math.random() };
    const { job_id: id } = await withAddressHidden(alertDefinition(typed), naming, secrets, submit);
    return { text: `${id} was created. Click Test to check that its messages arrive.` };
  };
  return (
    <CreateForm title="Add an alert" label="Add the alert" add={add} why={why} command={alertCommand(typed)} {...props}>
      <label class="field">
        <span>Notify by</span>
        <select value={typed.kind} onChange={(event) => put({ kind: event.currentTarget.value as AlertKind })}>
          {Object.entries(alertChannels).map(([kind, { label }]) => option([kind, label]))}
        </select>
      </label>
      <Text label={asks} hint={hint} value={typed.target} set={(target) => put({ target })} />
      <Text label="Jobs matching" hint="all, or etl-*" value={typed.pattern} set={(pattern) => put({ pattern })} />
      <Text label="Jobs of type" hint="any" value={typed.type ?? ""} set={(type) => put({ type })} />
      <Text label="Alert name" hint="generated if empty" value={typed.id} set={(id) => put({ id })} />
      <Events on={typed.on} set={(on) => put({ on })} />
      {typed.on.includes("overdue") ? <Text label="Overdue after" hint="30m" value={typed.after} set={(after) => put({ after })} /> : null}
      <SkipChildren isOn={typed.skipsChildren === true} set={(skipsChildren) => put({ skipsChildren })} />
      <Warnings typed={typed} />
    </CreateForm>
  );
}

export function AlertFields({ alert, set }: { readonly alert: Fields; readonly set: (alert: Fields) => void }) {
  const [on, after] = [alert["on"] as Typed["on"], textIn(alert, "after")];
  const setEvents = (next: Typed["on"]): void =>
    set(withField({ ...alert, on: next }, "after", next.includes("overdue") ? after || "PT30M" : ""));
  const setMatch = (name: string) => (text: string) => set({ ...alert, match: withField(alert["match"], name, text.trim()) });
  const others = withField(alert["match"], "skip_children", "");
  const setSkipping = (isOn: boolean): void => set({ ...alert, match: isOn ? { ...others, skip_children: true } : others });
  const bound = (name: string) => ({
    field: `alert.${name}`,
    value: textIn(alert, name),
    set: (iso = "") => set(withField(alert, name, iso)),
  });
  return (
    <>
      <Events on={on} set={setEvents} />
      <div class="fields">
        <Text
          label="Jobs matching"
          field="alert.match"
          hint="all, or etl-*"
          value={textIn(alert["match"], "job_id")}
          set={setMatch("job_id")}
          note={`It watches ${describeMatch(alert["match"] ?? {})}`}
        />
        <Text
          label="Jobs of type"
          field="alert.match.job_type"
          hint="any"
          value={textIn(alert["match"], "job_type")}
          set={setMatch("job_type")}
        />
        <DurationField label="At most one message every" hint="5m" {...bound("at_most_every")} />
        {on.includes("overdue") ? <DurationField label="Overdue after" {...bound("after")} /> : null}
      </div>
      <SkipChildren isOn={isObject(alert["match"]) && alert["match"]["skip_children"] === true} set={setSkipping} />
    </>
  );
}

function SkipChildren({ isOn, set }: { readonly isOn: boolean; readonly set: (isOn: boolean) => void }) {
  return (
    <fieldset class="events">
      <legend>In workflows</legend>
      <label>
        <input type="checkbox" checked={isOn} onChange={() => set(!isOn)} /> leave out children
      </label>
    </fieldset>
  );
}

function Warnings({ typed: { kind, target, on } }: { readonly typed: Typed }) {
  const warnings = alertWarnings(kind, target.trim(), on);
  return warnings.length === 0 ? null : <p class="note soft">{warnings.map((warning) => `Warning: ${warning}.`).join(" ")}</p>;
}

function Events({ on, set }: { readonly on: Typed["on"]; readonly set: (on: Typed["on"]) => void }) {
  const toggle = (event: string): void => set(Object.keys(EVENTS).filter((each) => (each === event) !== on.includes(each)));
  return (
    <fieldset class="events">
      <legend>When a job</legend>
      {Object.entries(EVENTS).map(([event, words]) => (
        <label key={event}>
          <input type="checkbox" checked={on.includes(event)} onChange={() => toggle(event)} />{" "}
          {event === "cluster" ? `or ${words}` : words}
        </label>
      ))}
      {on.length === 0 ? (
        <small class="failed" tabIndex={-1} data-odd="When a job">
          Choose at least one event
        </small>
      ) : null}
    </fieldset>
  );
}
