// Seeded schedules within the limits that make searches as long as they can: rare days, long lists, dense times, and calendars that take
// most of them away.

import type { ScheduleBody } from "../../src/api/schemas.ts";
import { DAY_MS } from "../../src/base/duration.ts";
import { formatDay } from "../../src/base/time.ts";
import { limits } from "../../src/limits.ts";
import { pick, type Random } from "./random.ts";
import { zones } from "./random-rules.ts";

export type CostlyCalendar = { readonly dates: readonly { readonly date: string }[]; readonly weekend: readonly ("SAT" | "SUN")[] };

const upTo = (count: number, from = 0): number[] => Array.from({ length: count }, (_, at) => from + at);
const compact = (ms: number): string => new Date(ms).toISOString().replaceAll(/[-:]|\..*/g, "");
const EVERY_QUARTER = `BYHOUR=${upTo(24).join()};BYMINUTE=0,15,30,45`;
const EVERY_PLACE = [...upTo(366, 1), ...upTo(366, -366)].join();

const RULES = [
  `FREQ=WEEKLY;BYDAY=SU,MO,TU,WE,TH,FR;${EVERY_QUARTER}`,
  `FREQ=WEEKLY;BYDAY=SU,MO,TU,WE,TH,FR,SA;${EVERY_QUARTER};BYSETPOS=${EVERY_PLACE}`,
  `FREQ=YEARLY;BYYEARDAY=${EVERY_PLACE};BYHOUR=${upTo(12).join()};BYSETPOS=${EVERY_PLACE}`,
  `FREQ=YEARLY;BYWEEKNO=${upTo(53, 1).join()};BYDAY=MO;BYSETPOS=53`,
  "FREQ=HOURLY",
  "FREQ=HOURLY;BYMINUTE=0,15,30,45",
  "FREQ=HOURLY;BYHOUR=9;COUNT=10000",
  "FREQ=HOURLY;INTERVAL=9973;BYDAY=MO,TU;BYHOUR=1,2,3,4,5,6,7,8,9",
  "FREQ=HOURLY;BYMONTH=2;BYMONTHDAY=29;BYDAY=MO;BYMINUTE=0,15,30,45",
  "FREQ=DAILY;BYMONTH=2;BYMONTHDAY=29;COUNT=10000",
  "FREQ=DAILY;BYDAY=SA,SU",
  "FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU;BYHOUR=2;BYMINUTE=30",
];
const CRONS = ["* * * * * *", "* * * * *", "0 9 * * *", "* * * * * SAT", "0 9 * * SUN", "* * 9 1 * *", "* * * 29 2 *", "30 2 * 3 SUN#4"];
const INTERVALS = ["PT1S", "PT7.001S", "PT61M", "P1D", "P7D"];

/** Long stretches off, every Saturday for decades, or only weekends. */
export function costlyCalendar(random: Random, nowMs: number): CostlyCalendar {
  const today = Math.floor(nowMs / DAY_MS);
  const days = pick(random, [
    upTo(limits.calendarDaysMax, today - random(700)).filter((day) => day % (limits.daysOffInRowMax - 9) > 6),
    upTo(limits.calendarDaysMax).map((week) => today - (today % 7) + 2 + 7 * week),
    [],
  ]);
  return { dates: days.map((day) => ({ date: formatDay(day) })), weekend: days.length === 0 || random(2) === 0 ? ["SAT", "SUN"] : [] };
}

/** Pawl may refuse it. It can name the calendar "costly". */
export function costlySchedule(random: Random, nowMs: number): ScheduleBody {
  const dst = pick(random, [{}, { dst: { gap: "skip", overlap: "both" } } as const]);
  const cron = (): ScheduleBody => ({ cron: pick(random, CRONS), timezone: pick(random, zones), ...dst });
  const times = pick(random, [
    cron,
    () => ({ any_of: upTo(limits.schedulesPerJobMax).map(cron) }),
    () => ({ any_of: upTo(limits.schedulesPerJobMax).map(() => ({ every: pick(random, INTERVALS) })) }),
    () => ({ rrule: costlyRule(random, nowMs), timezone: pick(random, zones), ...dst }),
    () => ({ rrule: costlyRule(random, nowMs), timezone: pick(random, zones), ...dst }),
  ])();
  const calendar = { name: "costly", on_holiday: pick(random, ["skip", "next", "previous"] as const) };
  const before = pick(random, [undefined, undefined, "10m", "1d", "366d"]);
  const isLate = (times.rrule ?? before) !== undefined && random(2) === 0;
  return {
    ...times,
    ...(random(2) === 0 && { calendar }),
    ...(before !== undefined && { before }),
    ...(isLate && { as_of: new Date(nowMs - limits.asOfMaxMs).toISOString() }),
    ...(random(4) === 0 && { jitter: "1h" }),
  };
}

function costlyRule(random: Random, nowMs: number): string[] {
  const startMs = pick(random, [nowMs, nowMs - 400 * DAY_MS, Date.UTC(2016, 1, 29), Date.UTC(1604, 1, 29)]);
  const dates = (stepMs: number): string[] => upTo(limits.rruleDatesMax).map((at) => compact(nowMs + at * stepMs));
  const excluded = pick(random, [
    [],
    dates(DAY_MS).map((time) => time.slice(0, 8)),
    dates(3_600_000),
    dates(DAY_MS).map((time) => `${time}Z`),
  ]);
  const added = pick(random, [[], dates(DAY_MS), dates(90 * DAY_MS), dates(1000)]);
  const lines = [`DTSTART:${compact(startMs)}`, `RRULE:${pick(random, RULES)}`, `EXDATE:${excluded.join()}`, `RDATE:${added.join()}`];
  return lines.filter((line) => !line.endsWith(":"));
}
