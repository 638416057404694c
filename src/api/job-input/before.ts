// Converts a schedule's `before`. Days and weeks are calendar days, so "1d" and "24h" differ across a DST change.

import { DAY_MS, HOUR_MS } from "../../base/duration.ts";
import { PawlError } from "../../base/errors.ts";
import { formatDuration, parseDuration } from "../../base/time.ts";
import type { AnySpec, Before } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import { countBetween, eventsOf } from "../../schedule/schedule.ts";

const FIELD = "schedule.before";

export function parseBefore(text: string): Before {
  const totalMs = parseDuration(text, FIELD);
  if (totalMs > limits.beforeMaxMs) throw refused(`must be at most ${limits.beforeMaxMs / DAY_MS} days`);
  const amounts = text.toLowerCase().matchAll(/([\d.]+)\s*([dw])/g);
  const days = Math.floor(amounts.reduce((sum, [, amount, unit]) => sum + Number(amount) * (unit === "w" ? 7 : 1), 0));
  return { days, ms: totalMs - days * DAY_MS };
}

export function formatBefore({ days, ms }: Before): string {
  const hours = ms < HOUR_MS ? "" : `${Math.floor(ms / HOUR_MS)}H`;
  const time = hours + (ms % HOUR_MS === 0 && (days > 0 || hours !== "") ? "" : formatDuration(ms % HOUR_MS).slice("PT".length));
  return `P${days === 0 ? "" : `${days}D`}${time === "" ? "" : `T${time}`}`;
}

export function checkEventsAhead(spec: AnySpec, nowMs: number): void {
  if (spec.before === undefined) return;
  const events = eventsOf(spec);
  const firstMs = events.nextAfter(nowMs) ?? nowMs;
  const { count } = countBetween(events, firstMs, firstMs + spec.before.days * DAY_MS + spec.before.ms, limits.eventsAheadMax + 1);
  if (count > limits.eventsAheadMax) throw refused(`over ${limits.eventsAheadMax} events would fit into that time; make it shorter`);
}

function refused(why: string): PawlError {
  return new PawlError("unprocessable", `${FIELD}: ${why}`, { field: FIELD });
}
