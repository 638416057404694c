// Tests `pawl calendar import` and how it reads holidays from iCalendar files.

import assert from "node:assert/strict";
import { test } from "node:test";
import { daysOffIn } from "../../src/cli/import/icalendar/icalendar.ts";
import { fakeServer, ranWith } from "./helpers.ts";

const NOW = Date.parse("2026-12-20T12:00:00Z");

function file(...events: readonly (readonly string[])[]): string {
  const lines = events.flatMap((event) => ["BEGIN:VEVENT", ...event, "END:VEVENT"]);
  return `\uFEFF${["BEGIN:VCALENDAR", "VERSION:2.0", ...lines, "END:VCALENDAR", ""].join("\r\n")}`;
}

function holidays(...events: readonly (readonly string[])[]): string[] {
  return daysOffIn(file(...events), NOW).dates.map(({ date, name = "" }) => `${date} ${name}`.trim());
}

test("every day of an all-day event is a holiday", () => {
  const christmas = ["DTSTART;VALUE=DATE:20261224", "DTEND;VALUE=DATE:20261227", "SUMMARY:Christmas\\, the", "  whole of it"];
  assert.deepEqual(
    holidays(christmas),
    ["24", "25", "26"].map((day) => `2026-12-${day} Christmas, the whole of it`),
  );
  assert.deepEqual(holidays(["DTSTART;VALUE=DATE:20261231", "DURATION:P2D"]), ["2026-12-31", "2027-01-01"]);
  assert.deepEqual(holidays(['DTSTART;TZID="Europe: Berlin":20261231T000000', "DTEND:20270101T000000"]), ["2026-12-31"]);
  assert.deepEqual(holidays(["DTSTART;VALUE=DATE:20261231", "STATUS:CANCELLED"]), []);
  assert.deepEqual(holidays(["DTSTART;VALUE=DATE:20241231"]), [], "what has passed long ago is left out");
  assert.equal(daysOffIn(file(["DTSTART:20261201T090000Z"]), NOW).timed.length, 1);
});

test("an event with times is a day off only if it lasts from midnight to midnight", () => {
  const from = (...lines: string[]): string[] => holidays(["DTSTART:20261224T000000", ...lines]);
  for (const end of ["DTEND:20261224T020000", "DURATION:PT2H", "DTEND:20261225T120000", "SUMMARY:A reminder"]) {
    assert.deepEqual(from(end), [], end);
  }
  for (const end of ["DTEND:20261225T000000", "DTEND:20261224T235900", "DTEND:20261224T235959", "DURATION:PT24H"]) {
    assert.deepEqual(from(end), ["2026-12-24"], end);
  }
  assert.deepEqual(holidays(["DTSTART:20261224T000000Z", "DTEND:20261226T000000Z"]), ["2026-12-24", "2026-12-25"]);
});

test("all-day events written in UTC use the calendar's time zone", () => {
  const inZone = (zone: string, ...lines: string[]): string[] => daysOffIn(file(lines), NOW, zone).dates.map(({ date }) => date);
  const christmas = ["DTSTART:20261224T230000Z", "DTEND:20261225T230000Z"];
  assert.deepEqual(inZone("Europe/Berlin", ...christmas), ["2026-12-25"]);
  assert.deepEqual(inZone("Asia/Tokyo", ...christmas), []);
  assert.deepEqual(inZone("America/New_York", "DTSTART:20261225T050000Z", "DURATION:P1D"), ["2026-12-25"]);
  assert.deepEqual(inZone("Europe/Berlin", "DTSTART:20270327T230000Z", "DTEND:20270328T220000Z"), ["2027-03-28"], "a day of 23 hours");
  const yearly = [...christmas, "RRULE:FREQ=YEARLY;UNTIL=20281224T230000Z", "EXDATE:20271224T230000Z"];
  assert.deepEqual(inZone("Europe/Berlin", ...yearly), ["2026-12-25", "2028-12-25"]);
  const local = ["DTSTART;TZID=Europe/Berlin:20261225T000000", "DURATION:P1D", "RRULE:FREQ=DAILY;UNTIL=20261225T230000Z"];
  assert.deepEqual(holidays(local), ["2026-12-25", "2026-12-26"]);
  for (const zone of ["X-WR-TIMEZONE:Europe/Berlin", "BEGIN:VTIMEZONE\r\nTZID:Europe/Berlin\r\nEND:VTIMEZONE"]) {
    assert.deepEqual(daysOffIn(file(christmas).replace("VERSION:2.0", zone), NOW).dates, [{ date: "2026-12-25" }]);
  }
});

test("a rule that continues past the last imported year is reported", () => {
  const untilYear = (end: string): unknown => daysOffIn(file(["DTSTART:20261225", `RRULE:FREQ=YEARLY${end}`]), NOW).untilYear;
  const ends = ["", ";UNTIL=20991231", ";COUNT=50", ";COUNT=5", ";UNTIL=20301231"];
  assert.deepEqual(ends.map(untilYear), [2036, 2036, 2036, undefined, undefined]);
});

test("a line may be folded inside a character, and --tz names the time zone", async (t) => {
  const path = "/api/v1/calendars/de";
  const { env, asked } = await fakeServer(t, { [`PUT ${path}`]: { body: { name: "de", weekend: [], dates: [] } } });
  const input = file(["DTSTART:20270105T230000Z", "DURATION:P1D", "SUMMARY:K\xc3\r\n \xb6nige \xe2\x82\r\n\t\xac"]).slice(1);
  const argv = ["calendar", "import", "de", "-", "--weekend", "none", "--tz"];
  assert.equal((await ranWith([...argv, "Europe/Berlin"], { env, input, encoding: "latin1" })).stderr, "");
  assert.deepEqual(asked.at(-1)?.body, { dates: [{ date: "2027-01-06", name: "Könige €" }], weekend: [] });
  assert.match((await ranWith([...argv, "Berlin"], { env, input })).stderr, /--tz: /);
});

test("the way a program saves the file makes no difference", () => {
  const alarm = ["BEGIN:VALARM", "SUMMARY:alarm", "DURATION:P9D", "END:VALARM"];
  const first = [...alarm, "DTSTART;VALUE=DATE:20261225", 'SUMMARY;ALTREP="cid:a;b":feast', " \\nday", "RRULE:FREQ=DAILY;COUNT=3"];
  const events = [[...first, "EXDATE;VALUE=DATE:20261226,20261227"], ["DTSTART:20270101"]];
  const clean = file(...events);
  const forms = {
    clean,
    "lower case": clean.toLowerCase(),
    "CR only": clean.replaceAll("\n", ""),
    "blank lines": clean.replaceAll("\r\n", "\r\r\n"),
    "trailing spaces": clean.replaceAll(/(VEVENT|VCALENDAR|\d)\r/g, "$1 \r"),
    "folded early": clean.replaceAll("BEGIN", "BE\r\n\tGIN"),
    "parameters without values": clean.replace("DTSTART:", "DTSTART;:").replace("RRULE:", "RRULE;X-OWN:"),
    "two calendars": events.map((event) => file(event).slice(1)).join(""),
    "a property after the end": `${clean}X-GENERATOR:cms`,
    "an unknown rule that isn't needed": file(...events, ["DTSTART:20261201T090000Z", "RRULE:FREQ=FORTNIGHTLY"]),
  };
  for (const [name, text] of Object.entries(forms)) {
    assert.deepEqual(daysOffIn(text, NOW).dates, [{ date: "2026-12-25", name: "feast day" }, { date: "2027-01-01" }], name);
  }
});

test("yearly rules are expanded", () => {
  const rule = (text: string, ...more: string[]): string[] => holidays(["DTSTART;VALUE=DATE:20201126", `RRULE:${text}`, ...more]);
  assert.deepEqual(rule("FREQ=YEARLY;UNTIL=20271231"), ["2025-11-26", "2026-11-26", "2027-11-26"]);
  assert.deepEqual(rule("FREQ=YEARLY;COUNT=8;BYMONTH=11;BYDAY=4TH"), ["2025-11-27", "2026-11-26", "2027-11-25"]);
  assert.deepEqual(rule("FREQ=YEARLY;INTERVAL=3;UNTIL=20271231"), ["2026-11-26"]);
  assert.deepEqual(rule("FREQ=YEARLY;BYMONTH=5;BYDAY=-1MO;UNTIL=20261231", "EXDATE;VALUE=DATE:20260525"), ["2025-05-26"]);
  assert.deepEqual(rule("FREQ=YEARLY;BYMONTH=2,12;BYMONTHDAY=-1;UNTIL=20261231").slice(2), ["2026-02-28", "2026-12-31"]);
  assert.deepEqual(rule("UNTIL=20261231;FREQ=YEARLY;BYWEEKNO=20;BYDAY=MO"), ["2025-05-12", "2026-05-11"]);
  assert.deepEqual(rule("FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=30"), []);
  assert.deepEqual(rule("FREQ=YEARLY;UNTIL=20191231"), []);
  assert.deepEqual(holidays(["DTSTART;VALUE=DATE:17760704", "RRULE:FREQ=YEARLY;UNTIL=20260101"]), ["2025-07-04"]);
  const leap = holidays(["DTSTART;VALUE=DATE:20240229", "RRULE:FREQ=YEARLY"]);
  assert.deepEqual(leap, ["2028-02-29", "2032-02-29", "2036-02-29"]);
  const moved = holidays(
    ["UID:a", "DTSTART;VALUE=DATE:20250601", "RRULE:FREQ=YEARLY;COUNT=2"],
    ["UID:a", "RECURRENCE-ID;VALUE=DATE:20260601", "DTSTART;VALUE=DATE:20260602"],
  );
  assert.deepEqual(moved, ["2025-06-01", "2026-06-02"]);
});

test("an invalid file is rejected, and the event is named", () => {
  const refusals: readonly (readonly [string, RegExp])[] = [
    ["<html>", /^an iCalendar file must start with BEGIN:VCALENDAR/],
    [file().replace("END:VCALENDAR", ""), /^the file is incomplete: it has 1 BEGIN and 0 END lines/],
    [file(["DTSTART:20260101"]).replace("BEGIN:VEVENT", ""), /^the file is incomplete: it has 1 BEGIN and 2 END lines/],
    [file(["DTSTART:20260101", "\u001b[2Jlost text"]), /^the file is not valid iCalendar: .*"\^\[\[2Jlost text"$/],
    [file(["DTSTART:20260101", "DTEND :20260105"]), /^expected a property name like SUMMARY, got "dtend "/],
    [file(["DTSTART:20260101"], ["SUMMARY:Christmas\\, the\u0007", "DTSTART:x"]), /^event 2 \(Christmas, the\^G\): invalid date x/],
    [file(["DTSTART:20260101"], ["RECURRENCE-ID;RANGE=THISANDFUTURE:20260101", "DTSTART:20260102"]), /^event 1: .*THISANDFUTURE/],
    [file(["DTSTART;VALUE=DATE:20260230"]), /^event 1: invalid date 20260230/],
    [file(["DTSTART;VALUE=DATE:20260101", "RRULE:FREQ=HOURLY"]), /^event 1: FREQ=HOURLY needs a DTSTART with a time/],
    [file(["DTSTART;VALUE=DATE:20260101", "RRULE:FREQ=YEARLY;RSCALE=CHINESE"]), /^event 1: RRULE has "RSCALE", which isn't supported/],
    [file(["DTSTART;VALUE=DATE:20260101", "RRULE:FREQ=WEEKLY;BYDAY=2MO"]), /^event 1: RFC 5545 doesn't allow /],
    [file(["DTSTART;VALUE=DATE:20260101", "RRULE:FREQ=YEARLY;UNTIL=soon"]), /^event 1: invalid date soon/],
    [file(["DTSTART;VALUE=DATE:20260101", "EXRULE:FREQ=YEARLY"]), /^event 1: Pawl can't read EXRULE/],
    [file(["DTSTART;VALUE=DATE:20250101", "RRULE:FREQ=DAILY"]), /^event 1: with this event, the calendar has more than 4096 days off/],
    [file(["DTSTART;VALUE=DATE:2026-01-01"]), /^event 1: invalid date 2026-01-01; expected one like/],
    [file(["SUMMARY:Some day"]), /^event 1 \(Some day\): the event has no DTSTART/],
    [file(["DTSTART:20261224T230000Z", "DTEND:20261225T230000Z"]), /^event 1: .* set the calendar's time zone with --tz$/],
    [file(["DTSTART;VALUE=DATE:20260101", "RRULE:FREQ=YEARLY;BYDAY=9XX"]), /^event 1: BYDAY is "9XX"/],
    [file(["DTSTART;VALUE=DATE:20260101", "DURATION:P5000D"]), /more than 4096 days off/],
  ];
  for (const [text, message] of refusals) assert.throws(() => daysOffIn(text, NOW), { name: "PawlError", message });
});

test("an import replaces the holidays and leaves the weekend as it is", async (t) => {
  const before = { name: "de", weekend: ["SUN"], dates: [], updated_at: "2026-11-21T09:00:00.000Z", updated_by: "anna" };
  const path = "/api/v1/calendars/de";
  const after = { ...before, dates: [{ date: "2999-12-25" }], never_due: { count: 3, job_ids: ["a", "b"] } };
  const { env, asked } = await fakeServer(t, { [`GET ${path}`]: { body: before }, [`PUT ${path}`]: { body: after } });
  const input = file(["DTSTART;VALUE=DATE:29991225"], ["DTSTART:20261201T090000Z", "SUMMARY:Meeting"]);
  const done = await ranWith(["calendar", "import", "de", "-"], { env, input });
  assert.deepEqual(done, {
    code: 0,
    stdout: "calendar de has 1 holiday, the last on 2999-12-25, and every SUN off\n",
    stderr:
      "event 2 (Meeting): ignored, because it isn't an all-day event\n" +
      "these jobs will never run, because all their scheduled times fall on days off: a, b and 1 more\n",
  });
  assert.deepEqual(asked.at(-1)?.body, { dates: [{ date: "2999-12-25" }], weekend: ["SUN"] });
  await ranWith(["calendar", "import", "de", "-", "--weekend", "sat,sunday"], { env, input });
  assert.deepEqual(asked.at(-1)?.body, { dates: [{ date: "2999-12-25" }], weekend: ["SAT", "SUN"] });
  const changes = asked.length;
  assert.equal((await ranWith(["calendar", "import", "de", "-"], { env, input: file(["DTSTART:20261201T090000Z"]) })).code, 1);
  assert.equal((await ranWith(["calendar", "import", "de", "-", "--weekend", "x"], { env, input })).code, 2);
  assert.equal(asked.length, changes);
});

test("a file with events that may not be days off is refused until the user chooses", () => {
  const day = (date: number, name: string, ...more: string[]): string[] => [
    `DTSTART;VALUE=DATE:2027010${date}`,
    `SUMMARY:${name}`,
    ...more,
  ];
  const namesIn = (text: string, choice = {}): string =>
    daysOffIn(text, NOW, undefined, choice)
      .dates.map(({ name }) => name)
      .join();
  const national = file(day(1, "a", "DESCRIPTION:Public holiday"), day(6, "b", "DESCRIPTION:Public holiday in Bavaria"));
  assert.throws(() => namesIn(national), /may not be days off: it has "Public holiday in Bavaria" \(1\)\. Choose .* --only or --except/);
  assert.equal(namesIn(national, { only: ["public holiday"] }), "a");
  assert.equal(namesIn(national, { only: ["*"] }), "a,b");
  assert.throws(() => namesIn(national, { except: ["Bavaria"] }), /no all-day event has the name, category or description "Bavaria"/);
  const makeUp = file(day(1, "元旦 假期"), day(2, "元旦 补班"));
  assert.throws(() => namesIn(makeUp), /"元旦 补班"/);
  assert.equal(namesIn(makeUp, { except: ["*补班*"] }), "元旦 假期");
  const kinds = ["Férié", "Férié", "Fête", "Fête"].map((kind, at) => day(at + 1, `day ${at}`, `CATEGORIES:${kind}`));
  assert.throws(() => namesIn(file(...kinds)), /"Férié" \(2\), "Fête" \(2\)/);
  assert.equal(namesIn(file(...kinds.slice(0, 2))), "day 0,day 1");
});
