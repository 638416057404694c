// Seeded random recurrence rules. Their times lean toward the small hours, in which clocks change.

import { pick, type Random } from "./random.ts";

export const zones = ["Europe/Berlin", "America/New_York", "America/Santiago", "Australia/Lord_Howe", "Africa/Cairo", "Pacific/Chatham"];
const DAYS = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"];

/** `start` is a local time like 20270301T090000, and `rule` has no COUNT or UNTIL. */
export function randomRule(random: Random): { readonly start: string; readonly rule: string } {
  const frequency = pick(random, ["YEARLY", "YEARLY", "MONTHLY", "MONTHLY", "WEEKLY", "WEEKLY", "DAILY", "HOURLY"]);
  const some = (one: () => number | string): string => Array.from({ length: 1 + random(3) }, one).join();
  const signed = (max: number) => (): number => (1 + random(max)) * pick(random, [1, 1, -1]);
  const parts = [`FREQ=${frequency}`];
  const maybe = (oneIn: number, part: string): boolean => random(oneIn) === 0 && parts.push(part) > 0;
  const isYearly = frequency === "YEARLY";
  maybe(2, `INTERVAL=${pick(random, [2, 2, 3, 5, 7, 13])}`);
  const hasMonths = maybe(3, `BYMONTH=${some(() => 1 + random(12))}`);
  // dateutil misnumbers weeks 52 and 53 at the turn of the year. It puts January 1, 2022 in week 53, which 2021 didn't have.
  const hasWeeks = isYearly && maybe(5, `BYWEEKNO=${some(signed(51))}`);
  if (isYearly || frequency === "HOURLY") maybe(8, `BYYEARDAY=${some(signed(366))}`);
  if (frequency !== "WEEKLY") maybe(4, `BYMONTHDAY=${some(signed(31))}`);
  const isNumbered = (isYearly || frequency === "MONTHLY") && !hasWeeks && random(2) === 0;
  const nth = signed(isYearly && !hasMonths ? 53 : 5);
  maybe(hasWeeks ? 1 : 2, `BYDAY=${some(() => `${isNumbered ? nth() : ""}${pick(random, DAYS)}`)}`);
  maybe(4, `BYHOUR=${some(() => random(pick(random, [4, 24])))}`);
  maybe(6, `BYMINUTE=${some(() => 15 * random(4))}`);
  if (parts.some((part) => part.startsWith("BY"))) maybe(6, `BYSETPOS=${some(signed(3))}`);
  maybe(4, `WKST=${pick(random, DAYS)}`);
  const day = Temporal.PlainDate.from("2020-01-01").add({ days: random(8 * 365) });
  const hour = String(random(pick(random, [4, 24]))).padStart(2, "0");
  return { start: `${day.toString().replaceAll("-", "")}T${hour}${pick(random, ["00", "30"])}00`, rule: parts.join(";") };
}
