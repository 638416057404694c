// The durations in an HTTP worker's call, which both the server and the client read.

import { PawlError } from "./errors.ts";
import { parseDuration } from "./time.ts";

const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/** "20s", or "PT20S" as everywhere else in the API. */
export function parseShortDuration(text: string, field: string): number {
  if (text.startsWith("P")) return parseDuration(text, field);
  const [, count, unit = ""] = /^(\d{1,9}(?:\.\d+)?)(ms|s|m|h)$/.exec(text) ?? [];
  if (count !== undefined) return Math.round(Number(count) * (UNITS_MS[unit] as number));
  throw new PawlError("invalid", `${field}: expected a duration like 500ms, 20s or 5m, got ${JSON.stringify(text)}`, { field });
}
