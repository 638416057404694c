// Owns: what the id of a job decides of its times, so that jobs with the same schedule are not all due together: the numbers that stand for
// an H in a cron expression, and how much later than its schedule says a job with `jitter` is due.
// - The same id always gives the same numbers: stored jobs are due by them (H14).
// - An H is filled in before a schedule is stored. So there are as many schedules as different times, not as many as jobs; a delay is
//   worked out from the row, and all jobs share one schedule.

import { mix32 } from "../base/checksum.ts";

export { delayOf } from "../definition/jitter.ts";

type Refused = (reason: string) => Error;
type Range = { readonly name: string; readonly lowest: number; readonly highest: number };

/** Each month has the days of the month that an H may stand for. */
const RANGES: readonly Range[] = [
  { name: "second", lowest: 0, highest: 59 },
  { name: "minute", lowest: 0, highest: 59 },
  { name: "hour", lowest: 0, highest: 23 },
  { name: "day-of-month", lowest: 1, highest: 28 },
  { name: "month", lowest: 1, highest: 12 },
  { name: "day-of-week", lowest: 0, highest: 6 },
];
const ITEM = /^H(?:\((\d{1,2})-(\d{1,2})\))?(?:\/(\d{1,2}))?$/;
const HAS_H = /(?:^|[\s,])H(?:$|[\s,(/])/;
/** Of the golden ratio: fields that follow each other get numbers that have nothing to do with each other. */
const NEXT = 0x9e3779b9;

/** Whether the id of its job decides when a cron expression is due. */
export function hasHash(expression: string): boolean {
  return expression.includes("H") && HAS_H.test(expression);
}

/** A normalised expression with a number for each H. What is no H is left for expression.ts to judge. */
export function filledIn(expression: string, idHash: number, refused: Refused): string {
  const fields = expression.split(" ");
  const first = RANGES.length - fields.length;
  if (first < 0 || first > 1) return expression;
  return fields
    .map((field, at) => {
      const range = RANGES[first + at] as Range;
      const hash = mix32(idHash + Math.imul(first + at + 1, NEXT));
      return field
        .split(",")
        .map((item) => (item.startsWith("H") ? numberFor(item, range, hash, refused) : item))
        .join(",");
    })
    .join(" ");
}

function numberFor(item: string, { name, lowest, highest }: Range, hash: number, refused: Refused): string {
  const [whole, from = lowest, to = highest, stepText] = ITEM.exec(item) ?? [];
  if (whole === undefined) throw refused(`the ${name} field has ${JSON.stringify(item)}; write H, H/15, H(1-5) or H(0-29)/10`);
  const [low, high] = [Number(from), Number(to)];
  const size = high - low + 1;
  if (low < lowest || high > highest || size < 1) {
    throw refused(`the ${name} field has ${JSON.stringify(item)}; H's range must be within ${lowest} to ${highest}, lower number first`);
  }
  if (stepText === undefined) return String(low + (hash % size));
  const step = Number(stepText);
  if (step < 1 || step > size) throw refused(`the ${name} field has ${JSON.stringify(item)}; the step must be between 1 and ${size}`);
  const first = low + (hash % step);
  return first + step > high ? String(first) : `${first}-${high}/${step}`;
}
