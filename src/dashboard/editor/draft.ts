// Owns: a definition while it is edited: the fields that a caller may set, what was changed, and that as the API wants it. Pure.

import { isObject } from "../../base/values.ts";
import { durationAmounts } from "../../base/duration.ts";
import { groupNames, inputFields } from "../../definition/table.ts";
import type { Job } from "../app/types.ts";

export type Fields = Readonly<Record<string, unknown>>;

const WRITTEN_BY_HAND = ["job_type", "schedule_time", "schedule", "depends_on", "alert", "payload"];
const NAMES = [...WRITTEN_BY_HAND, ...inputFields.filter(({ fixed }) => !fixed).map(({ name }) => name)] as readonly (keyof Job)[];
/** Of these a change may name a part; null takes a part back. All others are replaced whole. */
const MERGED = new Set(["schedule", "alert", ...groupNames]);

export function definitionOf(job: Job): Fields {
  const isOnce = job.schedule === null && job.depends_on === undefined && job.alert === undefined;
  const names = NAMES.filter((name) => (name === "schedule_time" ? isOnce : name !== "schedule" || job.schedule !== null));
  const fields = names.map((name) => [name, job[name]] as const);
  // The queue of its namespace is the one that it is in anyway.
  return Object.fromEntries(fields.filter(([name, value]) => value !== undefined && !(name === "queue" && value === job.namespace)));
}

function isSame(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((each, i) => isSame(each, b[i]));
  if (!isObject(a) || !isObject(b)) return a === b;
  return [...new Set([...Object.keys(a), ...Object.keys(b)])].every((name) => isSame(a[name], b[name]));
}

/** The body of the change that makes `now` of `was`; empty when there is none. */
export function changesOf(was: Fields, now: Fields): Fields {
  const changes: Record<string, unknown> = {};
  for (const name of new Set([...Object.keys(was), ...Object.keys(now)])) {
    const [before, after] = [was[name], now[name]];
    if (isSame(before, after)) continue;
    changes[name] = MERGED.has(name) && isObject(before) && isObject(after) ? changesOf(before, after) : (after ?? null);
  }
  return changes;
}

const KINDS = ["cron", "every", "any_of", "when", "at_boot"];

/** Their version with my changes on top, value by value. Mine wins where both changed the same value. */
export function rebased(was: Fields, mine: Fields, theirs: Fields): Fields {
  const kindOf = ({ schedule }: Fields): unknown => isObject(schedule) && KINDS.find((name) => name in schedule);
  const differs = (of: (fields: Fields) => unknown): boolean => of(mine) !== of(theirs);
  // Parts of two kinds of schedule, or of the payloads of two types, don't fit together.
  const groups = [
    ...(differs(kindOf) ? [["schedule", "schedule_time"]] : []),
    ...(differs((fields) => fields["job_type"]) ? [["job_type", "payload"]] : []),
  ];
  const whole = groups.filter((names) => names.some((name) => !isSame(was[name], mine[name]))).flat();
  const all = { ...(merged(was, mine, theirs) as Fields), ...Object.fromEntries(whole.map((name) => [name, mine[name]])) };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}

function merged(was: unknown, mine: unknown, theirs: unknown): unknown {
  if (isSame(was, mine)) return theirs;
  if (!isObject(mine) || !isObject(theirs)) return mine;
  const before = isObject(was) ? was : {};
  const parts = Object.keys({ ...theirs, ...mine }).map((name) => [name, merged(before[name], mine[name], theirs[name])] as const);
  return Object.fromEntries(parts.filter(([, value]) => value !== undefined));
}

export type Difference = { readonly field: string; readonly was: string | undefined; readonly now: string | undefined };

/** What was changed, field by field, for people. */
export function differences(was: unknown, now: unknown, field = ""): readonly Difference[] {
  if (isSame(was, now)) return [];
  if ((isObject(was) || was === undefined) && (isObject(now) || now === undefined)) {
    const names = new Set([...Object.keys(was ?? {}), ...Object.keys(now ?? {})]);
    return [...names].flatMap((name) => differences(was?.[name], now?.[name], field === "" ? name : `${field}.${name}`));
  }
  const text = (value: unknown): string | undefined => (typeof value === "string" ? value : JSON.stringify(value));
  return [{ field, was: text(was), now: text(now) }];
}

/** "10m", "1h 30m", "1.5 s", "500 ms" or an ISO 8601 duration, as the API takes it; undefined when it is none. */
export function isoOf(text: string): string | undefined {
  const plain = text.trim();
  if (/^PT?\d[\d.TWDHMS]*[WDHMS]$/i.test(plain)) return plain.toUpperCase();
  const amounts = durationAmounts(plain);
  if (amounts === undefined) return undefined;
  const { w, d, h, min, s = 0, ms = 0 } = amounts;
  const part = (amount: number | undefined, unit: string): string => (amount ? `${amount}${unit}` : "");
  const date = part(w, "W") + part(d, "D");
  const time = part(h, "H") + part(min, "M") + part(Math.round(s * 1000 + ms) / 1000, "S");
  return time === "" ? `P${date || "T0S"}` : `P${date}T${time}`;
}

/** Whether it can be a job's id. */
export function isJobId(text: string): boolean {
  return /^(?!\.{1,2}$)[\w.:-]{1,128}$/.test(text);
}

/** The method that an http job uses. An alert sends a body even if it has none of its own. */
export function methodOf({ payload, alert }: { readonly payload?: unknown; readonly alert?: unknown }): string {
  const hasBody = alert !== undefined || (isObject(payload) && (payload["body"] ?? undefined) !== undefined);
  return textIn(payload, "method").toUpperCase() || (hasBody ? "POST" : "GET");
}

/** What is being typed is none yet. */
export function isZone(text: string): boolean {
  return Intl.supportedValuesOf("timeZone").includes(text) || text === "UTC";
}

/** The line that a shell job runs, where it is one; its payload has words. */
export function lineOf(payload: unknown): string | undefined {
  const words = isObject(payload) && Array.isArray(payload["argv"]) ? payload["argv"] : undefined;
  return words?.length === 3 && words[0] === "sh" && words[1] === "-c" && typeof words[2] === "string" ? words[2] : undefined;
}

export function textIn(value: unknown, name: string): string {
  const found = isObject(value) ? value[name] : undefined;
  return typeof found === "string" ? found : "";
}

export function withField(value: unknown, name: string, text: string): Fields {
  const { [name]: _, ...others } = isObject(value) ? value : {};
  return text === "" ? others : { ...others, [name]: text };
}

/** "team=billing, tier=1". */
export function labelsIn(labels: unknown): string {
  return Object.entries(isObject(labels) ? labels : {})
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(", ");
}

/** The same read back; undefined while it is none. */
export function labelsOf(text: string): Fields | undefined {
  const parts = text.split(",").filter((part) => part.trim() !== "");
  const pairs = parts.map((part) => /^\s*([^=\s]+)\s*=\s*(.*?)\s*$/.exec(part));
  if (pairs.some((pair) => pair === null)) return undefined;
  return Object.fromEntries(pairs.map((pair) => [pair?.[1], pair?.[2]]));
}

/** The headers of a request, a line for each: "x-team: billing". */
export function headersIn(payload: unknown): string {
  return partsIn(payload, "headers")
    .map(([name, value]) => `${name}: ${valueText(value)}`)
    .join("\n");
}

/** The same read back; undefined while a line is none. */
export function headersOf(text: string): Fields | undefined {
  return fieldsIn(text, /^\s*([^:\s]+)\s*:\s*(.*?)\s*$/);
}

/** The variables of a container, a line for each: "MODE=fast". Undefined where one has several lines itself. */
export function variablesIn(payload: unknown): string | undefined {
  const lines = partsIn(payload, "env").map(([name, value]) => `${name}=${valueText(value)}`);
  return lines.some((line) => line.includes("\n")) ? undefined : lines.join("\n");
}

/** The same read back; undefined while a line is none. */
export function variablesOf(text: string): Fields | undefined {
  return fieldsIn(text, /^\s*([A-Za-z_][A-Za-z0-9_]*)=(.*)$/);
}

function partsIn(payload: unknown, name: string): readonly (readonly [string, unknown])[] {
  return isObject(payload) && isObject(payload[name]) ? Object.entries(payload[name]) : [];
}

function fieldsIn(text: string, form: RegExp): Fields | undefined {
  const lines = text.split("\n").filter((line) => line.trim() !== "");
  const pairs = lines.map((line) => form.exec(line));
  if (pairs.some((pair) => pair === null)) return undefined;
  return Object.fromEntries(pairs.map((pair) => [pair?.[1], valueIn(pair?.[2] ?? "")]));
}

/** What stands for a secret is JSON, here as in the API. */
function valueText(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function valueIn(text: string): unknown {
  if (!/^\{\s*"(?:\$secret|prefix)"/.test(text)) return text;
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
}

/** The words of a container's command. */
export function wordsIn(payload: unknown): readonly string[] {
  const words = isObject(payload) ? payload["command"] : undefined;
  return Array.isArray(words) ? words.map(String) : [];
}

/** A line as a shell takes it apart, which fills in nothing; undefined while a quotation mark is missing. */
export function wordsOf(text: string): readonly string[] | undefined {
  const pieces = /(\s+)|'([^']*)'|"((?:[^"\\]|\\[^])*)"|\\([^])|([^\s'"\\]+)|([^])/g;
  const words: string[] = [];
  let isOpen = false;
  for (const [, space, single, double, escaped, plain, odd] of text.matchAll(pieces)) {
    if (odd !== undefined) return undefined;
    const piece = single ?? double?.replaceAll(/\\(["\\$`])/g, "$1") ?? escaped ?? plain ?? "";
    if (space === undefined) words.push((isOpen ? (words.pop() ?? "") : "") + piece);
    isOpen = space === undefined;
  }
  return words;
}

/** The changes by which a container gets another bound: one that its payload has would say something else. */
export function withNeed({ payload, resources }: Fields, name: "cpu" | "memory_mb", value: number | undefined): Fields {
  const { [name]: _, ...work } = isObject(payload) ? payload : {};
  const { [name]: __, ...others } = isObject(resources) ? resources : {};
  const needs = value === undefined ? others : { ...others, [name]: value };
  return { payload: work, resources: Object.keys(needs).length === 0 ? undefined : needs };
}
