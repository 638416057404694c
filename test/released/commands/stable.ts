// Reduces a command's output to what is the same on every run. calls/normal.ts then replaces addresses, times and execution ids.

// oxfmt-ignore
/** Fields whose values are random, measured, or written for people. Their type is still compared. */
const UNSTABLE: ReadonlySet<string> = new Set([
  "operation_id", "id", "token", "link", "number", "hash", "previous", "head", "memory_mb", "peak_memory_mb",
  "text", "next_step", "notes", "runs", "where", "schedule_text", "receipt", "erasure_id",
]);
/** The arrays in these fields are compared as sets, so that later releases can add items. */
const SETS: ReadonlySet<string> = new Set(["may", "may_everywhere"]);
/**
 * Matches timestamps that depend on when a call was made. Calls are made between 09:30 and 10:00, and these timestamps are either one hour
 * or a whole number of days after the call.
 */
const AFTER_CALL = /^\d{4}-\d\d-\d\dT(?:09|10):[345]/;

/** Parses JSON, or NDJSON as an array. Returns undefined for any other text. */
export function jsonIn(text: string): unknown {
  const lines = text.trim().split("\n").map(tryParse);
  return tryParse(text) ?? (lines.includes(undefined) ? undefined : lines);
}

function tryParse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

export function stable(value: unknown): unknown {
  if (typeof value === "string") return AFTER_CALL.test(value) ? "<time>" : value;
  if (Array.isArray(value)) return value.map(stable);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, stableField(name, each)]));
}

function stableField(name: string, value: unknown): unknown {
  if (value === null) return value;
  if (UNSTABLE.has(name)) return Array.isArray(value) ? "<list>" : `<${typeof value}>`;
  if (SETS.has(name) && Array.isArray(value)) return Object.fromEntries(value.map((each) => [each, true]));
  // Mask one-time login codes, but not error codes.
  if (name === "code" && typeof value === "string" && /^[A-Za-z0-9]{20}$/.test(value)) return "<code>";
  if (name === "schedule" && typeof value === "string") return "<string>";
  return stable(value);
}
