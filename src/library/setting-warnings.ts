// Warns of settings that have no effect where they are used. Programs that have them run, so they can't be refused.

import type { JobDefinition } from "./types.ts";

export type Warner = { warnOnce(topic: string, message: string): void };

const reasons = {
  schedule: { keep: "doesn't cover a schedule's runs, whose results and output stay for history.retention_days" },
  list: { unique: "doesn't apply to enqueueMany(), where a key stays taken after the jobs have finished; use a new key for each list" },
  summary: {
    unique: "doesn't apply to a summary; to run it again, call summarize()",
    misfire: "doesn't apply to a summary, which has no time to miss",
  },
  child: { unique: "doesn't apply to call(), which always creates a child" },
} as const;

function warn(warner: Warner, type: string, name: string, problem: string): void {
  const message = `the setting \`${name}\` of ${type} ${problem}`;
  warner.warnOnce(message, message);
}

export function warnOfUnused(warner: Warner, { type, options }: JobDefinition, role: keyof typeof reasons, own: object = {}): void {
  for (const [name, reason] of Object.entries(reasons[role])) {
    if (Reflect.get(own, name) ?? Reflect.get(options, name)) warn(warner, type, name, reason);
  }
}

/** Warns of the values that JSON drops or empties. */
export function warnOfLost(warner: Warner, { type, options }: JobDefinition, own: object, names: readonly string[]): void {
  const check = (name: string, value: unknown): void => {
    const kind = lostKind(value);
    const advice = typeof value === "number" ? "pass a finite number" : "pass a plain value in the options of each call";
    if (kind !== undefined) warn(warner, type, name, `is ${kind}, and is ignored; ${advice}`);
  };
  for (const name of names) {
    const value: unknown = Reflect.get(own, name) ?? Reflect.get(options, name);
    check(name, value);
    if (typeof value !== "object") continue;
    const parts: object = { ...Reflect.get(options, name), ...value };
    for (const [part, each] of Object.entries(parts)) check(`${name}.${part}`, each);
  }
}

function lostKind(value: unknown): string | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? undefined : String(value);
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}`;
  return value instanceof Map ? "a Map" : value instanceof Promise ? "a promise" : undefined;
}
