// Compares recurrence rules with python-dateutil: the examples of RFC 5545, and random rules in zones with DST.
// Two differences are on purpose. DTSTART is always an occurrence, and BYSETPOS counts the whole first week, as the RFC says.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { scheduleSpecOf } from "../../src/api/job-input/schedule.ts";
import { compileSchedule } from "../../src/schedule/schedule.ts";
import { pick, seeded } from "../schedule/random.ts";
import { randomRule, zones } from "../schedule/random-rules.ts";
import { SEED } from "../support/seeds.ts";
import { needsPython, python } from "./python.ts";

type Case = { readonly start: string; readonly rule: string; readonly zone: string };
type Time = readonly [local: string, atMs: number];

const COUNT = 30;
const END_MS = Date.UTC(2059, 11, 1);
const WEEK_MS = 7 * 86_400_000;

/** dateutil's first times for each case, beginning with DTSTART. */
function expected(cases: readonly Case[]): { readonly times: Time[]; readonly isMatched: boolean }[] {
  const input = cases.map((each) => JSON.stringify({ ...each, count: COUNT })).join("\n");
  const output = execFileSync(python, [join(import.meta.dirname, "dateutil_times.py")], { input, encoding: "utf8", maxBuffer: 2 ** 30 });
  return output
    .trim()
    .split("\n")
    .map((line, at) => {
      const { start, times } = JSON.parse(line) as { start: number; times: Time[] | null };
      return { times: [...new Map([[cases[at]?.start ?? "", start], ...(times ?? [])])], isMatched: (times?.length ?? 0) > 0 };
    });
}

function pawlTimes(rrule: readonly string[], timezone: string, untilMs: number): number[] {
  const schedule = compileSchedule(scheduleSpecOf({ rrule, timezone }));
  const found: number[] = [];
  for (let atMs = schedule.nextAfter(Date.UTC(1996, 0)); atMs !== undefined && atMs <= untilMs; atMs = schedule.nextAfter(atMs))
    found.push(atMs);
  return found;
}

/** Two local times in a gap are one instant. */
function instants(times: readonly Time[]): number[] {
  return [...new Set(times.map(([, atMs]) => atMs))].filter((atMs) => atMs <= END_MS);
}

await test("the examples of RFC 5545 have the same times", needsPython("dateutil"), () => {
  const examples = {
    "19970902T090000": `DAILY;COUNT=10 DAILY;UNTIL=19971224T000000 DAILY;INTERVAL=2 DAILY;INTERVAL=10;COUNT=5 WEEKLY;COUNT=10
      WEEKLY;UNTIL=19971224T000000 WEEKLY;INTERVAL=2;WKST=SU WEEKLY;UNTIL=19971007T000000;WKST=SU;BYDAY=TU,TH
      WEEKLY;COUNT=10;WKST=SU;BYDAY=TU,TH WEEKLY;INTERVAL=2;COUNT=8;WKST=SU;BYDAY=TU,TH MONTHLY;COUNT=10;BYMONTHDAY=2,15
      MONTHLY;INTERVAL=2;BYDAY=TU MONTHLY;BYDAY=FR;BYMONTHDAY=13 HOURLY;INTERVAL=3;UNTIL=19970902T170000
      DAILY;BYHOUR=9,10,11,12,13,14,15,16;BYMINUTE=0,20,40`,
    "19980101T090000": "YEARLY;UNTIL=20000131T140000;BYMONTH=1;BYDAY=SU,MO,TU,WE,TH,FR,SA DAILY;UNTIL=20000131T140000;BYMONTH=1",
    "19970901T090000": "WEEKLY;INTERVAL=2;UNTIL=19971224T000000;WKST=SU;BYDAY=MO,WE,FR",
    "19970905T090000": "MONTHLY;COUNT=10;BYDAY=1FR MONTHLY;UNTIL=19971224T000000;BYDAY=1FR",
    "19970907T090000": "MONTHLY;INTERVAL=2;COUNT=10;BYDAY=1SU,-1SU",
    "19970922T090000": "MONTHLY;COUNT=6;BYDAY=-2MO",
    "19970928T090000": "MONTHLY;BYMONTHDAY=-3",
    "19970930T090000": "MONTHLY;COUNT=10;BYMONTHDAY=1,-1",
    "19970910T090000": "MONTHLY;INTERVAL=18;COUNT=10;BYMONTHDAY=10,11,12,13,14,15",
    "19970610T090000": "YEARLY;COUNT=10;BYMONTH=6,7",
    "19970310T090000": "YEARLY;INTERVAL=2;COUNT=10;BYMONTH=1,2,3",
    "19970101T090000": "YEARLY;INTERVAL=3;COUNT=10;BYYEARDAY=1,100,200",
    "19970519T090000": "YEARLY;BYDAY=20MO",
    "19970512T090000": "YEARLY;BYWEEKNO=20;BYDAY=MO",
    "19970313T090000": "YEARLY;BYMONTH=3;BYDAY=TH",
    "19970605T090000": "YEARLY;BYDAY=TH;BYMONTH=6,7,8",
    "19970913T090000": "MONTHLY;BYDAY=SA;BYMONTHDAY=7,8,9,10,11,12,13",
    "19961105T090000": "YEARLY;INTERVAL=4;BYMONTH=11;BYDAY=TU;BYMONTHDAY=2,3,4,5,6,7,8",
    "19970904T090000": "MONTHLY;COUNT=3;BYDAY=TU,WE,TH;BYSETPOS=3",
    "19970929T090000": "MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-2",
    "19970805T090000": "WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=MO WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=SU",
    "20070115T090000": "MONTHLY;BYMONTHDAY=15,30;COUNT=5",
  };
  const zone = "America/New_York";
  const cases = Object.entries(examples).flatMap(([start, rules]) =>
    rules.split(/\s+/).map((rule) => ({ start, rule: `FREQ=${rule}`, zone })),
  );
  for (const [at, { times }] of expected(cases).entries()) {
    const { start, rule } = cases[at] as Case;
    const untilMs = times.length < COUNT ? END_MS : (instants(times).at(-1) as number);
    assert.deepEqual(pawlTimes([`DTSTART:${start}`, `RRULE:${rule}`], zone, untilMs), instants(times), rule);
  }
});

await test("random rules have the same times, also with COUNT, UNTIL and EXDATE", needsPython("dateutil"), (t) => {
  const random = seeded(SEED);
  const cases = Array.from({ length: Number(process.env["PAWL_TEST_RULES"] ?? 500) }, () => ({
    ...randomRule(random),
    zone: pick(random, zones),
  }));
  let [compared, refused] = [0, 0];
  for (const [at, { times, isMatched }] of expected(cases).entries()) {
    const { start, rule, zone } = cases[at] as Case;
    const lines = (end = ""): string[] => [`DTSTART:${start}`, `RRULE:${rule}${end}`];
    const what = `seed ${SEED}: ${lines().join(" ")} in ${zone}`;
    const untilMs = times.length < COUNT ? END_MS : (instants(times).at(-1) as number);
    let found: number[];
    try {
      found = pawlTimes(lines(), zone, untilMs);
    } catch (error) {
      assert.match(String(error), /matches no time/, what);
      assert.ok(!isMatched || /WEEKLY.*BYSETPOS/.test(rule), what);
      refused++;
      continue;
    }
    const fromMs = /WEEKLY.*BYSETPOS/.test(rule) ? (found[0] as number) + WEEK_MS : 0;
    const later = (all: readonly number[]): number[] => all.filter((atMs) => atMs >= fromMs);
    assert.deepEqual(later(found), later(instants(times)), what);
    compared += found.length;
    const count = 1 + random(times.length);
    const [local, lastMs] = times[count - 1] as Time;
    if (fromMs !== 0 || lastMs > END_MS) continue;
    const utc = new Date(lastMs).toISOString().replaceAll(/[-:]|\.\d+/g, "");
    assert.deepEqual(pawlTimes(lines(`;COUNT=${count}`), zone, END_MS), instants(times.slice(0, count)), `${what}, COUNT=${count}`);
    assert.deepEqual(pawlTimes(lines(`;UNTIL=${utc}`), zone, END_MS), instants(times.slice(0, count)), `${what}, UNTIL=${utc}`);
    const others = instants(times.toSpliced(count - 1, 1));
    assert.deepEqual(pawlTimes([...lines(), `EXDATE:${local}`], zone, untilMs), others, `${what}, EXDATE:${local}`);
  }
  t.diagnostic(`${cases.length} rules, of which ${refused} never match; ${compared} times`);
  assert.ok(compared > 10 * cases.length);
});
