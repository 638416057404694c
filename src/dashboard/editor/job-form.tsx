// The job form: a name, what to run and when. All other fields are folded.

import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useState } from "preact/hooks";
import { option } from "../ui/filter.tsx";
import { isObject, typeable, orElse, parseExactJson } from "../../base/values.ts";
import { isJobId, isSame, targetOf, withField, shellScriptOf, textIn, shellSplit, type Fields } from "./draft.ts";
import { currentRoute } from "../app/router.ts";
import { rights } from "../app/session.ts";
import { localZone } from "../app/preferences.ts";
import type { Job } from "../app/types.ts";
import { RetryFields, Labels, Choice, PlacementFields } from "./policy-fields.tsx";
import { clearInvalidCodes } from "./exit-code-fields.tsx";
import { Container } from "./container-fields.tsx";
import { Fold, TextArea, Instant, Text, clearFieldErrors, type Change } from "./text-field.tsx";
import { ErrorText, Section } from "../ui/page-layout.tsx";
import { MultilineField } from "./multiline-field.tsx";
import { NextTimes } from "./schedule-preview.tsx";
import { Request } from "./http-fields.tsx";
import { BeforeField, ScheduleFields, ScheduleOptions } from "./schedule-fields.tsx";
import { RunsAfter } from "./dependency-field.tsx";
import { UpstreamList, type Upstreams } from "./upstream-list.tsx";
import { inputLines, parseInputs } from "../actions/trigger-skip.ts";
import { AlertFields } from "../alerts/alert-form.tsx";
import { describeRecipient } from "../alerts/describe.ts";
import { nodeNowMs } from "../app/node-time.ts";
import { urlSecretOf } from "../../definition/secret-addresses.ts";

type PartProps = { readonly fields: Fields; readonly change: Change };
type FormProps = { readonly fields: Fields; readonly set: (fields: Fields) => void; readonly isNew?: boolean };

/** The save button is outside the form and refers to it by this id, so pressing Enter in a field still saves. */
export const FORM_ID = "definition";

export function JobForm({ fields, set, isNew = false, isChanged }: FormProps & { readonly isChanged: boolean }) {
  const change: Change = (changes) =>
    set(Object.fromEntries(Object.entries({ ...fields, ...changes }).filter(([, value]) => value !== undefined)));
  // Each field keeps its own copy of its text. After a JSON edit, the fields are remounted so that they show the new values.
  const [jsonEdits, setJsonEdits] = useState(0);
  const setJson = (next: Fields): void => {
    setJsonEdits(jsonEdits + 1);
    set(next);
  };
  useEffect(() => clearFieldErrors, []);
  const text = (field: string) => {
    return { field, value: textIn(fields, field), set: (typed: string) => change({ [field]: typed || undefined }) };
  };
  const id = textIn(fields, "job_id");
  const idError = id === "" || isJobId(id) ? undefined : "Use up to 128 letters, digits and . _ : - without spaces";
  const [isTypeChosen, setTypeChosen] = useState(!isNew);
  const shared = { fields, change };
  return (
    <form id={FORM_ID} class="editor" data-draft={isChanged ? "" : undefined} onSubmit={(event) => event.preventDefault()}>
      <FieldBoundary key={jsonEdits}>
        <div class="essentials panel">
          <div>
            {isNew ? <Text label="Name" hint="generated if empty" odd={idError} {...text("job_id")} /> : null}
            <Target {...shared} isTypeChosen={isTypeChosen} />
            <TriggerFields {...shared} isNew={isNew} />
          </div>
          <NextRuns fields={fields} isNew={isNew} />
        </div>
        <TypeOptions {...shared} chosen={() => setTypeChosen(true)} />
        <TriggerOptions {...shared} isNew={isNew} />
        <Fold
          title={isNew ? "Namespace, description, owner and labels" : "Description, owner and labels"}
          note={textIn(fields, "namespace")}
        >
          <div class="fields">
            {isNew ? <Text label="Namespace" hint={impliedNamespace()} {...text("namespace")} /> : null}
            <Text label="Description" {...text("description")} set={(description) => change({ description })} />
            <Text label="Owner" hint="who to contact" {...text("owner")} />
            <Labels {...shared} />
          </div>
        </Fold>
        <RetryFields {...shared} />
        <PlacementFields {...shared} />
      </FieldBoundary>
      <Fold title="All fields as JSON">
        <Json fields={fields} set={setJson} />
      </Fold>
    </form>
  );
}

/** An error boundary, since hand-edited JSON may have a shape that the fields can't render. */
function FieldBoundary({ children }: { readonly children: ComponentChildren }) {
  const [error] = useErrorBoundary();
  if (error === undefined || error === null) return <>{children}</>;
  return <ErrorText error="The fields can't show this definition. Correct it under “All fields as JSON”." />;
}

/** If the user can write to exactly one namespace, returns that namespace. Otherwise returns "default". */
function impliedNamespace(): string {
  const [first = "default", ...others] = rights.value.where("jobs:write") ?? [];
  return others.length === 0 ? first : "default";
}

const PAYLOADS: Readonly<Record<string, unknown>> = {
  http: { method: "GET", url: "" },
  shell: { argv: ["sh", "-c", ""] },
  container: { image: "" },
};
const TYPES = ["http", "shell", "container", "noop"];

const TARGETS = new Map([
  ["http", { name: "url", label: "URL", hint: "https://" }],
  ["container", { name: "image", label: "Image", hint: "ghcr.io/acme/resize:3" }],
  ["email", { name: "to", label: "Email address", hint: "ops@example.com" }],
]);

/** What the job runs. The text decides the type, until the user sets something that another type would lose. */
function Target({ fields, change, isTypeChosen }: PartProps & { readonly isTypeChosen: boolean }) {
  const { job_type: type, payload } = fields;
  const text = shellScriptOf(payload) ?? textIn(payload, "url");
  const hasOptions = ["exit_codes", "status_codes", "output_encoding"].some((name) => name in fields);
  if (!isTypeChosen && !hasOptions && isSame({ job_type: type, payload }, targetOf(text))) {
    const note = type === "http" ? "Sends a GET request" : "Runs as a shell command. A URL starts with http:// or https://";
    return (
      <TextArea
        label="URL or command"
        field={type === "http" ? "payload.url" : "payload.argv"}
        hint="https://example.com/report or bin/backup"
        value={text}
        set={(typed) => change(targetOf(typed))}
        note={text === "" ? undefined : note}
      />
    );
  }
  if (type === "shell") return <Shell fields={fields} change={change} />;
  const { name, ...words } = TARGETS.get(String(type)) ?? { label: "", name: "" };
  if (name === "") return <p class="about soft">It runs {String(type)}. Its payload is under “All fields as JSON”.</p>;
  const secret = type === "http" ? urlSecretOf(payload) : undefined;
  if (secret !== undefined) return <p class="about soft">Its URL is in the secret {secret}. To change it, set that secret again.</p>;
  const set = (typed: string): void => change({ payload: withField(payload, name, name === "image" ? typed.trim() : typed) });
  const value = type === "email" ? describeRecipient(type, payload) : textIn(payload, name);
  return <Text key={name} {...words} field={`payload.${name}`} value={value} set={set} />;
}

function TypeOptions({ fields, change, chosen }: PartProps & { readonly chosen: () => void }) {
  const type = textIn(fields, "job_type");
  const [left] = useState(new Map<string, unknown>());
  const types = Object.fromEntries([...TYPES, ...left.keys(), type].map((each) => [each, each]));
  const switchTo = (to: string): void => {
    chosen();
    left.set(type, fields["payload"]);
    const hasOutput = to === "shell" || to === "container";
    change({
      job_type: to,
      payload: left.get(to) ?? PAYLOADS[to],
      ...clearInvalidCodes(to),
      ...(!hasOutput && { output_encoding: undefined }),
    });
  };
  return (
    <Fold title={type === "http" ? "Type, method, headers and inputs" : "Type, options and inputs"} note={type}>
      <div class="fields">
        <Choice label="Type" field="job_type" value={type} words={types} set={switchTo} />
        {type === "http" ? <Request fields={fields} change={change} /> : null}
        {type === "container" ? <Container fields={fields} change={change} /> : null}
        {type === "shell" || type === "container" ? <Encoding fields={fields} change={change} /> : null}
        <InputsField fields={fields} change={change} />
      </div>
    </Fold>
  );
}

function InputsField({ fields, change }: PartProps) {
  const takesNone = fields["alert"] !== undefined || fields["job_type"] === "email";
  if (takesNone && fields["inputs"] === undefined) return null;
  return (
    <MultilineField
      label="Inputs"
      field="inputs"
      hint="values that you can set for one run, like region=eu"
      told={inputLines(fields["inputs"] as Job["inputs"]).join("\n")}
      read={parseInputs}
      set={(inputs) => change({ inputs: Object.keys(inputs).length === 0 ? undefined : inputs })}
      odd="Enter one per line: a name, like month, or a name and its default, like region=eu"
    />
  );
}

/** A command is either a shell script or an argument list that runs without a shell. */
function Shell({ fields, change }: PartProps) {
  const payload = isObject(fields["payload"]) ? fields["payload"] : {};
  const { argv, command } = payload;
  const put = (part: Fields): void => change({ payload: { ...payload, ...part } });
  const shared = { label: "Command", hint: "bin/close --day yesterday" };
  // Decided once, so the field doesn't switch modes while the user types.
  const [isArgv] = useState(Array.isArray(argv) && shellScriptOf(payload) === undefined);
  if (typeof command === "string")
    return <TextArea {...shared} field="payload.command" value={command} set={(text) => put({ command: text })} />;
  if (!isArgv)
    return (
      <TextArea {...shared} field="payload.argv" value={shellScriptOf(payload) ?? ""} set={(text) => put({ argv: ["sh", "-c", text] })} />
    );
  return (
    <MultilineField
      {...shared}
      field="payload.argv"
      told={typeable(Array.isArray(argv) ? argv.map(String) : [])}
      read={shellSplit}
      set={(words) => put({ argv: words })}
      note="It runs without a shell. For pipes and variables: sh -c '...'"
      odd="A quotation mark is missing"
    />
  );
}

function Encoding({ fields, change }: PartProps) {
  const set = (text: string): void => change({ output_encoding: text || undefined });
  return <Text label="Output encoding" field="output_encoding" hint="UTF-8" value={textIn(fields, "output_encoding")} set={set} />;
}

type Schedule = NonNullable<Job["schedule"]>;
const BOUNDS = new Set(["start_at", "end_at", "jitter", "max_executions", "calendar", "before"]);
const scheduleModes = {
  cron: "In words or cron",
  every: "At an interval",
  rrule: "Like a calendar event",
  once: "Once",
  after: "After other jobs",
  boot: "When a machine boots",
  several: "On several schedules",
} as const;
type ScheduleMode = keyof typeof scheduleModes;

function modeOf(schedule: Schedule | undefined, upstreams: Upstreams | undefined): ScheduleMode {
  if (upstreams !== undefined) return "after";
  if (schedule === undefined || schedule.at !== undefined) return "once";
  if (schedule.rrule !== undefined) return "rrule";
  if (schedule.at_boot) return "boot";
  if (schedule.any_of !== undefined) return "several";
  return schedule.every === undefined ? "cron" : "every";
}

/** A one-off job has a schedule only if it has `before`, whose days are those of `timezone`. */
function once(at: string, before: string | undefined, timezone: string | undefined): Fields {
  if (before === undefined) return { schedule: undefined, schedule_time: at || undefined };
  return { schedule: { at, timezone, before }, schedule_time: undefined };
}

type WhenProps = { readonly fields: Fields; readonly change: Change; readonly isNew: boolean };

function TriggerOptions({ fields, change, isNew }: WhenProps) {
  const schedule = fields["schedule"] as Schedule | undefined;
  const upstreams = fields["depends_on"] as Upstreams | undefined;
  const [firstZone] = useState(schedule?.timezone ?? localZone);
  const mode = modeOf(schedule, upstreams);
  const switchTo = (to: ScheduleMode): void => {
    const none = { schedule: undefined, schedule_time: undefined, depends_on: undefined };
    const timezone = schedule?.timezone ?? firstZone;
    const bounds = Object.fromEntries(Object.entries(schedule ?? {}).filter(([name]) => BOUNDS.has(name)));
    if (to === "cron") change({ ...none, schedule: { ...bounds, when: "every hour", timezone } });
    if (to === "every") change({ ...none, schedule: { ...bounds, every: "PT10M" } });
    const soon = new Date(nodeNowMs() + 3_600_000).toISOString();
    const rrule = [`DTSTART:${soon.slice(0, 10).replaceAll("-", "")}T090000`, "RRULE:FREQ=WEEKLY"];
    if (to === "rrule") change({ ...none, schedule: { ...bounds, rrule, timezone } });
    if (to === "once") change({ ...none, ...once(soon, schedule?.before, timezone) });
    if (to === "boot") change({ ...none, schedule: { at_boot: true } });
    if (to === "after") change({ ...none, depends_on: [] });
  };
  const at = schedule?.at ?? textIn(fields, "schedule_time");
  const setBefore = (before: string | undefined): void => change(once(at, before, schedule?.timezone ?? firstZone));
  if (fields["alert"] !== undefined || (upstreams !== undefined && !isNew)) return null;
  return (
    <Fold title={isNew ? "Time zone, dependencies and other schedules" : "Time zone and other schedules"} note={schedule?.timezone}>
      <label class="field">
        <span>How often</span>
        <select value={mode} onChange={(event) => switchTo(event.currentTarget.value as ScheduleMode)}>
          {Object.entries(scheduleModes)
            .filter(([name]) => (isNew || name !== "after") && (name !== "several" || mode === "several"))
            .map(option)}
        </select>
      </label>
      {mode === "once" ? <BeforeField value={schedule?.before} set={setBefore} /> : null}
      {schedule === undefined || mode === "boot" || mode === "once" ? null : (
        <ScheduleOptions schedule={schedule} set={(next) => change({ schedule: next })} />
      )}
    </Fold>
  );
}

function TriggerFields({ fields, change, isNew }: WhenProps) {
  const schedule = fields["schedule"] as Schedule | undefined;
  const upstreams = fields["depends_on"] as Upstreams | undefined;
  if (isObject(fields["alert"])) return <AlertFields alert={fields["alert"]} set={(alert) => change({ alert })} />;
  if (upstreams !== undefined && !isNew)
    return (
      <>
        <p class="note">It runs after these jobs. You can't change them, but you can copy it to a new job.</p>
        <UpstreamList upstreams={upstreams} />
      </>
    );
  if (upstreams !== undefined) return <RunsAfter upstreams={upstreams} change={change} />;
  if (schedule?.at_boot) return <p class="note">It runs when a machine boots.</p>;
  if (schedule?.at !== undefined)
    return (
      <Instant label="Event at" field="schedule.at" value={schedule.at} set={(at = "") => change({ schedule: { ...schedule, at } })} />
    );
  if (schedule !== undefined) return <ScheduleFields schedule={schedule} set={(next) => change({ schedule: next })} />;
  const set = (instant: string | undefined): void => change({ schedule_time: instant });
  return (
    <Instant label="At" field="schedule_time" value={textIn(fields, "schedule_time")} set={set} note="Leave empty to run it immediately" />
  );
}

function NextRuns({ fields, isNew }: Omit<WhenProps, "change">) {
  const [schedule, id] = [fields["schedule"] as Schedule | undefined, textIn(fields, "job_id")];
  if (schedule === undefined || schedule.at_boot) return null;
  return (
    <Section title="Next runs">
      <NextTimes schedule={schedule} job={isJobId(id) ? id : currentRoute.value.parts[1]} hasWords />
      {isNew || schedule.before === undefined ? null : <p class="note soft">An event that has had its run doesn't get another.</p>}
    </Section>
  );
}

/** Edits are applied as soon as the text is valid JSON. */
function Json({ fields, set }: FormProps) {
  const serialized = JSON.stringify(fields, null, 2);
  const [draft, type] = useState(serialized);
  const [error, setError] = useState<string>();
  const isSameJson = orElse(() => JSON.stringify(JSON.parse(draft), null, 2) === serialized, false);
  const text = error !== undefined || isSameJson ? draft : serialized;
  const put = (typed: string): void => {
    type(typed);
    try {
      const value = parseExactJson(typed);
      if (!isObject(value)) throw new SyntaxError("a definition must be an object");
      setError(undefined);
      set(value as Fields);
    } catch (failure) {
      setError(failure instanceof Error ? failure.message : String(failure));
    }
  };
  return (
    <label class="field">
      <span class="unseen">Definition as JSON</span>
      <textarea
        rows={Math.min(40, text.split("\n").length + 1)}
        value={text}
        spellcheck={false}
        data-odd={error === undefined ? undefined : "All fields as JSON"}
        aria-invalid={error !== undefined}
        onInput={(event) => put(event.currentTarget.value)}
      />
      {error === undefined ? null : (
        <small class="failed" role="alert">
          Invalid JSON, so this edit isn't applied: {error}
        </small>
      )}
    </label>
  );
}
