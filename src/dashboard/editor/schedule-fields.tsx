// The form fields for a recurring schedule: a recurrence rule, or one or more cron or interval rules, and the options they share.

import { useQuery } from "../app/use-query.ts";
import { toIsoDuration, scheduleOf } from "./draft.ts";
import { isZone } from "../format/timestamps.ts";
import type { Job, ListedCalendar } from "../app/types.ts";
import { formatIsoDuration, typedBefore } from "../../descriptions/humanize.ts";
import { Choice, DurationField } from "./policy-fields.tsx";
import { Instant, NumberField, Text, TextArea, useFieldText } from "./text-field.tsx";

type Schedule = NonNullable<Job["schedule"]>;
type Rule = NonNullable<Schedule["any_of"]>[number];
type Part<T> = { readonly schedule: T; readonly set: (schedule: T) => void };
/** `at` is the rule's index in `any_of`. */
type RulePart<T> = Part<T> & { readonly at?: number };

/** Builds the field paths that the API uses in validation errors. */
function fieldPaths(at: number | undefined): (name: string) => string {
  return (name) => (at === undefined ? `schedule.${name}` : `schedule.any_of.${at}.${name}`);
}

export function ScheduleFields({ schedule, set }: Part<Schedule>) {
  const { any_of: several, cron, when, ...others } = schedule;
  if (schedule.every !== undefined) return <Every schedule={schedule} set={set} />;
  if (schedule.rrule !== undefined)
    return (
      <TextArea
        label="Recurrence rule"
        field="schedule.rrule"
        value={[schedule.rrule].flat().join("\n")}
        set={(text) => set({ ...schedule, rrule: text.split("\n") })}
        note="The lines DTSTART, RRULE, EXDATE and RDATE, as a calendar has them"
      />
    );
  if (several === undefined)
    return (
      <Text
        label="Schedule"
        field={when === undefined ? "schedule.cron" : "schedule.when"}
        value={when ?? cron ?? ""}
        set={(text) => set({ ...scheduleOf(text), ...others })}
        note="Words or cron: “weekdays at 9:30”, “in 2 hours”, “*/15 * * * *”"
      />
    );
  const put = (rules: readonly Rule[]): void => set(rules.length === 1 ? { ...rules[0], ...others } : { any_of: rules, ...others });
  return several.map((rule, at) => (
    <fieldset key={`${at} of ${several.length}`} class="rule">
      <legend>Schedule {at + 1}</legend>
      <RuleFields at={at} schedule={rule} set={(next) => put(several.with(at, next))} />
      <button type="button" class="after" onClick={() => put(several.toSpliced(at, 1))}>
        Remove
      </button>
    </fieldset>
  ));
}

export function ScheduleOptions({ schedule, set }: Part<Schedule>) {
  const { timezone, ...zoneless } = schedule;
  const { any_of: several, cron, every, anchor, dst, ...forAll } = zoneless;
  const own = { cron, every, anchor, timezone, dst };
  const first = Object.fromEntries(Object.entries(own).filter(([, value]) => value !== undefined)) as Rule;
  const more: Rule = { cron: "0 12 * * SAT", timezone: several?.[0]?.timezone ?? timezone ?? "UTC" };
  const setZone = (text: string): void => set(text === "" ? zoneless : { ...zoneless, timezone: text });
  return (
    <>
      <div class="fields">
        {(several ?? every) === undefined ? (
          <Text label="Time zone" field="schedule.timezone" hint="UTC" list="zones" value={timezone ?? ""} set={setZone} />
        ) : null}
        <CountedFrom schedule={schedule} set={set} />
        <Bounds schedule={schedule} set={set} />
      </div>
      <Zones />
      {(schedule.when ?? schedule.rrule) === undefined ? (
        <button type="button" class="after" onClick={() => set({ any_of: [...(several ?? [first]), more], ...forAll })}>
          Add another schedule
        </button>
      ) : null}
      {schedule.when === undefined ? null : <p class="note soft">To combine schedules, separate them with a semicolon.</p>}
    </>
  );
}

const COUNTED = { clock: "at fixed times", end: "from the end of each run" };

function CountedFrom({ schedule, set }: Part<Schedule>) {
  if (schedule.every === undefined) return null;
  const { after_end: isAfterEnd, anchor: _, timezone: __, dst: ___, ...others } = schedule;
  const put = (way: string): void => set(way === "end" ? { ...others, after_end: true } : others);
  return <Choice label="Count the interval" value={isAfterEnd === true ? "end" : "clock"} words={COUNTED} set={put} />;
}

function RuleFields<T extends Rule>(part: RulePart<T>) {
  return part.schedule.every === undefined ? <Cron {...part} /> : <Every {...part} />;
}

function Cron<T extends Rule>({ schedule, set, at }: RulePart<T>) {
  const own = fieldPaths(at);
  const { cron = "", timezone = "UTC" } = schedule;
  return (
    <>
      <Text
        label="Cron expression"
        field={own("cron")}
        value={cron}
        set={(text) => set({ ...schedule, cron: text })}
        note="minute, hour, day, month, weekday"
      />
      <Text label="Time zone" field={own("timezone")} list="zones" value={timezone} set={(text) => set({ ...schedule, timezone: text })} />
    </>
  );
}

function Zones() {
  return (
    <datalist id="zones">
      {Intl.supportedValuesOf("timeZone").map((zone) => (
        <option key={zone} value={zone} />
      ))}
    </datalist>
  );
}

/** An interval of whole days can have a time zone, in which case it also needs a first run time. */
function Every<T extends Rule>({ schedule, set, at }: RulePart<T>) {
  const own = fieldPaths(at);
  const { every = "", timezone, anchor } = schedule;
  const [text, setText] = useFieldText(every, formatIsoDuration, toIsoDuration);
  const put = (typed: string): void => {
    setText(typed);
    const iso = toIsoDuration(typed);
    if (iso !== undefined) set({ ...schedule, every: iso });
  };
  const local = /^P[\dWD]+$/.test(every);
  const setZone = (zone: string): void => {
    const { timezone: _, anchor: before = "2026-01-05T09:00", dst: __, ...others } = schedule;
    // A schedule with a time zone needs its anchor as a local time, not an instant. So convert the anchor when the user sets a zone, and
    // drop the anchor when the user clears the zone.
    if (zone === "") set(others as T);
    else set({ ...schedule, timezone: zone, anchor: before.endsWith("Z") ? before.slice(0, 16) : before });
  };
  return (
    <>
      <Text
        label="Every"
        field={own("every")}
        hint="10m, 1h 30m, 2w"
        value={text}
        set={put}
        odd={toIsoDuration(text) === undefined ? "Enter a duration, like 10m or 1h 30m" : undefined}
      />
      {local || timezone !== undefined ? (
        <Text label="In time zone" field={own("timezone")} hint="Europe/Berlin" list="zones" value={timezone ?? ""} set={setZone} />
      ) : null}
      {timezone === undefined || !isZone(timezone) ? null : (
        <Text
          label="First run, in that time zone"
          field={own("anchor")}
          type="datetime-local"
          value={anchor ?? ""}
          set={(first) => set({ ...schedule, anchor: first.slice(0, 19) })}
        />
      )}
    </>
  );
}

const HOLIDAYS = { skip: "skip the run", next: "run on the next working day", previous: "run on the previous working day" };

function Bounds({ schedule, set }: Part<Schedule>) {
  const put = (name: keyof Schedule, value: string | number | undefined): void => {
    const { [name]: _, ...others } = schedule;
    set(value === undefined || value === "" ? others : { ...others, [name]: value });
  };
  return (
    <>
      {(["start_at", "end_at"] as const).map((name) => (
        <Instant
          key={name}
          label={name === "start_at" ? "Not before" : "Not after"}
          field={`schedule.${name}`}
          value={schedule[name] ?? ""}
          set={(instant) => put(name, instant)}
        />
      ))}
      <NumberField
        label="Number of runs"
        hint="no limit"
        field="schedule.max_executions"
        value={schedule.max_executions}
        set={(max) => put("max_executions", max)}
        note="The job finishes after this many runs"
      />
      <DurationField
        label="Spread over"
        hint="5m"
        field="schedule.jitter"
        value={schedule.jitter ?? ""}
        set={(iso) => put("jitter", iso)}
        note="Delays each job by its own fixed amount, so jobs with the same schedule don't start together"
      />
      <DaysOff schedule={schedule} set={set} />
      <BeforeField value={schedule.before} set={(iso) => put("before", iso)} />
    </>
  );
}

export function BeforeField({ value = "", set }: { readonly value: string | undefined; readonly set: (iso: string | undefined) => void }) {
  const note = "Runs this long ahead of each time, like a reminder";
  return (
    <DurationField label="Run before" hint="10m, 1d" field="schedule.before" value={value} set={set} format={typedBefore} note={note} />
  );
}

function DaysOff({ schedule, set }: Part<Schedule>) {
  const { calendar, ...others } = schedule;
  const { body: calendars = [] } = useQuery<ListedCalendar[]>("/calendars", 0);
  return (
    <>
      <Text
        label="Calendar of days off"
        hint="none"
        field="schedule.calendar"
        list="calendars"
        value={calendar?.name ?? ""}
        set={(name) => set(name === "" ? others : { ...others, calendar: { ...calendar, name } })}
        note={calendars.length === 0 ? "No calendars yet. The Settings page shows how to create one" : undefined}
      />
      <datalist id="calendars">
        {calendars.map(({ name }) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      {calendar === undefined ? null : (
        <Choice
          label="If due on a day off"
          value={calendar.on_holiday ?? "skip"}
          words={HOLIDAYS}
          set={(policy) => set({ ...others, calendar: { ...calendar, on_holiday: policy as keyof typeof HOLIDAYS } })}
        />
      )}
    </>
  );
}
