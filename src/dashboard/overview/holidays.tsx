// Lists the cluster's calendars with their upcoming holidays.

import { joinWithAnd } from "../../base/values.ts";
import { useQuery } from "../app/use-query.ts";
import type { ListedCalendar } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { Command } from "../ui/copy-command.tsx";
import { QueryStatus, Section } from "../ui/page-layout.tsx";

const WEEKDAYS: Readonly<Record<string, string>> = {
  MON: "Mondays",
  TUE: "Tuesdays",
  WED: "Wednesdays",
  THU: "Thursdays",
  FRI: "Fridays",
  SAT: "Saturdays",
  SUN: "Sundays",
};
const SHOWN = 4;

export function Holidays() {
  const query = useQuery<ListedCalendar[]>("/calendars");
  const { body: calendars } = query;
  if (calendars === undefined) return <QueryStatus asked={query} what="Holidays" />;
  return (
    <Section title="Holidays" note="Shared by the whole cluster">
      {calendars.length === 0 ? (
        <>
          <p class="soft">Jobs that use a calendar don't run on its holidays. There are no calendars yet. To import one:</p>
          <Command text="pawl calendar import holidays holidays.ics --weekend SAT,SUN" />
        </>
      ) : (
        <dl class="facts-list">
          {calendars.map((calendar) => (
            <Calendar key={calendar.name} calendar={calendar} />
          ))}
        </dl>
      )}
    </Section>
  );
}

function Calendar({ calendar: { name, days, weekend, next } }: { readonly calendar: ListedCalendar }) {
  const off = joinWithAnd(Object.entries(WEEKDAYS).flatMap(([day, words]) => (weekend.includes(day) ? [words] : [])));
  return (
    <div>
      <dt>{name}</dt>
      <dd>
        {next.slice(0, SHOWN).map(({ date, name: of }) => (
          <div key={date}>
            <time dateTime={date}>{date}</time> {of}
          </div>
        ))}
        {next.length === 0 ? <div class="failed">This calendar has no future holidays. Import a newer file.</div> : null}
        <span class="soft">
          {count(days, "holiday")} in total{off === "" ? "" : `, plus ${off}`}
        </span>
      </dd>
    </div>
  );
}
