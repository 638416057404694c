// Describes what is waiting in a queue, and parses the queue settings form.
// (D5) An update only includes edited fields, so it doesn't overwrite someone else's concurrent change.

import { toIsoDuration } from "../editor/draft.ts";
import type { Queue } from "../app/types.ts";
import { count, formatIsoDuration, spellUnits } from "../../descriptions/humanize.ts";

export type DialogValues = Readonly<Record<string, string>>;
type Reason = { readonly reason: string; readonly count: number };

const reasons: Readonly<Record<string, string>> = {
  slot: "for a free slot",
  self: "for an earlier run of the same job",
  key: "for runs with the same concurrency key",
  queue: "for the queue's concurrency limit",
  rate: "for the queue's rate limit",
  paused: "for a pause to end",
  placement: "for a matching node",
  steps: "for room to store steps",
  capacity: "for other runs in the namespace to finish",
};

export function waitingIn(queues: readonly Queue[]): number | undefined {
  const known = queues.map(({ waiting }) => waiting).filter((waiting) => waiting !== null);
  return known.length < queues.length ? undefined : known.reduce((sum, waiting) => sum + waiting, 0);
}

/** Most common reason first. */
export function reasonsIn(queues: readonly Queue[]): readonly Reason[] {
  const sums = new Map<string, number>();
  for (const { waiting_by_reason: own } of queues)
    for (const [reason, waiting] of Object.entries(own ?? {})) sums.set(reason, (sums.get(reason) ?? 0) + waiting);
  return [...sums]
    .map(([reason, sum]) => ({ reason, count: sum }))
    .filter((each) => each.count > 0)
    .sort((a, b) => b.count - a.count);
}

/** Like "for a free slot", or "10 for a free slot, 2 for a pause to end". */
export function describeReasons(found: readonly Reason[]): string {
  const parts = found.map(({ reason, count: many }) => [many.toLocaleString("en"), reasons[reason] ?? reason] as const);
  return parts.length === 1 ? (parts[0]?.[1] ?? "") : parts.map((words) => words.join(" ")).join(", ");
}

export function describeRate(rate: Queue["rate_limit"]): string {
  if (rate === null) return "";
  const burst = rate.burst === 0 ? "" : `, burst ${rate.burst}`;
  return `${rate.count.toLocaleString("en")} per ${spellUnits(formatIsoDuration(rate.per))}${burst}`;
}

/** The queue with only the settings that an operator, or else its owner, can change. */
export function editedSettings(queue: Queue, isOperator: boolean): Queue {
  const { max_concurrent = null, rate_limit = null, fair = false } = (isOperator ? (queue.operator ?? queue) : queue.owner) ?? {};
  return { ...queue, max_concurrent, rate_limit, fair };
}

export function hasOwnersLimits({ owner }: Queue): boolean {
  return owner !== undefined && (owner.max_concurrent !== null || owner.rate_limit !== null || owner.fair === true);
}

/** Formats a queue's settings for the form and the CLI. An empty string means unset. */
export function queueFormValues({ weight, max_concurrent: max, rate_limit: rate, fair }: Queue): DialogValues {
  return {
    weight: String(weight),
    most: max === null ? "" : String(max),
    rate: rate === null ? "" : `${rate.count}/${shortDuration(rate.per)}`,
    burst: rate === null || rate.burst === 0 ? "" : String(rate.burst),
    ...(fair === true && { fair: "on" }),
  };
}

/** Converts PT1H30M to "1h30m". */
function shortDuration(iso: string): string {
  const short = iso.replace(/[PT]/g, "").toLowerCase();
  return toIsoDuration(short) === iso ? short : iso;
}

/** Returns only the edited settings (D5). Throws an error that names the field if one is invalid. */
export function queueChange(queue: Queue, values: DialogValues): Record<string, unknown> {
  const original = queueFormValues(queue);
  const edited = (name: string): string | undefined => {
    const text = (values[name] ?? "").trim();
    return text === original[name] ? undefined : text;
  };
  const [weight, max, rate, burst] = ["weight", "most", "rate", "burst"].map(edited);
  const isWithoutRate = (values["rate"] ?? "").trim() === "";
  if (isWithoutRate && burst !== undefined && burst !== "") throw new Error("Burst: set a rate limit first");
  const more = burst === undefined || isWithoutRate ? {} : { burst: parseNumber(burst, "Burst") };
  const changes = {
    ...(weight === undefined ? {} : { weight: parseNumber(weight, "Weight") }),
    ...(max === undefined ? {} : { max_concurrent: parseNumber(max, "Concurrency limit") }),
    ...(rate === undefined ? (Object.keys(more).length === 0 ? {} : { rate_limit: more }) : { rate_limit: parseRate(rate, more) }),
    ...fairChange(queue, values),
  };
  return changes;
}

/** A checkbox's value is "on" or empty. */
function fairChange({ fair = false }: Queue, values: DialogValues): { readonly fair?: boolean } {
  return values["fair"] === undefined || (values["fair"] === "on") === fair ? {} : { fair: !fair };
}

function parseNumber(text: string, label: string): number | null {
  if (text === "") return null;
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new Error(`${label}: enter a number, or leave it empty`);
}

function parseRate(text: string, more: object): object | null {
  if (text === "") return null;
  const [, starts, time = ""] = /^(\d{1,9})\s*\/\s*(.+)$/.exec(text) ?? [];
  const per = toIsoDuration(/^[\dPp]/.test(time) ? time : `1${time}`);
  if (starts === undefined || per === undefined) throw new Error("Rate limit: enter a number and a period, like 100/1m");
  return { count: Number(starts), per, ...more };
}

const OPTIONS: Readonly<Record<string, string>> = { weight: "--weight", most: "--max-concurrent", rate: "--rate", burst: "--burst" };

export function queueOptions(queue: Queue, values: DialogValues): readonly string[] {
  const original = queueFormValues(queue);
  const changed = Object.entries(OPTIONS).filter(([name]) => (values[name] ?? original[name])?.trim() !== original[name]);
  const { fair } = fairChange(queue, values);
  const shown = changed.length === 0 && fair === undefined ? [["weight", "--weight"] as const] : changed;
  const typed = (name: string): string => (values[name] ?? original[name] ?? "").trim().replace(/\s+/g, "") || "none";
  return [...shown.flatMap(([name, option]) => [option, typed(name)]), ...(fair === undefined ? [] : [fair ? "--fair" : "--no-fair"])];
}

export function describeKeyRate({ rate, burst }: { readonly rate?: string | undefined; readonly burst?: number | undefined }): string {
  return rate === undefined ? "none" : `${rate} for its concurrency key${burst === undefined ? "" : `, burst ${burst}`}`;
}

/** Describes a concurrency limit, like "2 across all jobs with the key customer-7". */
export function describeLimit(max: number | undefined, key: string | undefined, overlap: string): string {
  if (key !== undefined) return `${max ?? 1} across all jobs with the key ${key}`;
  return max === undefined ? (overlap === "allow" ? "none" : "1") : count(max, "run");
}
