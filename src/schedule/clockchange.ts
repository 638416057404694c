// Owns: the next change of the clocks that a schedule meets, for people who check when it is due. What becomes of its times is cron.ts's.

import { timezoneOf } from "./schedule.ts";
import type { DueTimes } from "./next.ts";
import type { ScheduleSpec } from "../definition/spec.ts";
import { localText, zoneOf } from "./zone.ts";

/** Zones that change their clocks do so once in two years at least. */
const FARTHEST_SECONDS = 2 * 366 * 86_400;

/** `minutes`: by how many the clocks go forward, less than 0 for back. `nextMs`: when the schedule is due first from then on. */
export type DstTransition = { readonly atMs: number; readonly minutes: number; readonly nextMs: number; readonly text: string };

/** Undefined where its clocks do not change, or it is not due any more by then. */
export function nextClockChange(spec: ScheduleSpec, schedule: DueTimes, afterMs: number): DstTransition | undefined {
  const timezone = timezoneOf(spec);
  const zone = zoneOf(timezone);
  const after = Math.floor(afterMs / 1000);
  let period = zone.periodAt(after);
  while (period.shiftAtEnd === 0 && period.until < after + FARTHEST_SECONDS) period = zone.periodAt(period.until);
  const atMs = period.until * 1000;
  const nextMs = period.shiftAtEnd === 0 ? undefined : schedule.nextAfter(atMs - 1);
  if (nextMs === undefined) return undefined;
  const minutes = period.shiftAtEnd / 60;
  const way = `${minutes > 0 ? "forward" : "back"} by ${Math.abs(minutes)} minutes`;
  const utc = new Date(nextMs).toISOString().slice(11, 16);
  const next = `${localText(nextMs, timezone)}, which is ${utc} UTC`;
  const text = `clocks go ${way} to ${localText(atMs, timezone)}; first due from then on: ${next}`;
  return { atMs, minutes, nextMs, text };
}
