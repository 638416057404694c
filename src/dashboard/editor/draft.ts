// Helpers for a job definition being edited: diffing, merging, and converting fields to and from form text.

import { isObject, orElse } from "../../base/values.ts";
import { joinLabels, splitLabels } from "../../base/label-lists.ts";
import { durationAmounts } from "../../base/duration.ts";
import { groupNames, inputFields } from "../../definition/table.ts";
import type { Job } from "../app/types.ts";

export type Fields = Readonly<Record<string, unknown>>;

const WRITTEN_BY_HAND = ["job_type", "schedule_time", "schedule", "depends_on", "alert", "payload"];
const NAMES = [
  ...WRITTEN_BY_HAND,
  ...inputFields.filter(({ fixed, use }) => !fixed && !use).map(({ name }) => name),
] as readonly (keyof Job)[];
/** These fields are patched key by key, with null removing a key. All other fields are replaced whole. */
const MERGED = new Set(["schedule", "dst", "alert", "match", ...groupNames]);

export function definitionOf(job: Job): Fields {
  const isOnce = job.schedule === null && job.depends_on === undefined && job.alert === undefined;
  const names = NAMES.filter((name) => (name === "schedule_time" ? isOnce : name !== "schedule" || job.schedule !== null));
  const fields = names.map((name) => [name, job[name]] as const);
  return Object.fromEntries(fields.filter(([name, value]) => value !== undefined && !(name === "queue" && value === job.namespace)));
}

export function isSame(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((each, i) => isSame(each, b[i]));
  if (!isObject(a) || !isObject(b)) return a === b;
  return [...new Set([...Object.keys(a), ...Object.keys(b)])].every((name) => isSame(a[name], b[name]));
}

export function changesOf(original: Fields, edited: Fields): Fields {
  const changes: Record<string, unknown> = {};
  for (const name of new Set([...Object.keys(original), ...Object.keys(edited)])) {
    const [before, after] = [original[name], edited[name]];
    if (isSame(before, after)) continue;
    changes[name] = MERGED.has(name) && isObject(before) && isObject(after) ? changesOf(before, after) : (after ?? null);
  }
  // A schedule of another kind doesn't inherit the time zone, so it is sent whole.
  return ["cron", "every", "rrule", "at"].some((kind) => kind in edited && !(kind in original)) ? { ...changes, ...edited } : changes;
}

const KINDS = ["cron", "every", "rrule", "at", "any_of", "when", "at_boot"];

/** Three-way merge. `mine` wins where both sides changed the same value. */
export function rebaseDraft(original: Fields, mine: Fields, theirs: Fields): Fields {
  const kindOf = ({ schedule }: Fields): unknown => isObject(schedule) && KINDS.find((name) => name in schedule);
  const differs = (of: (fields: Fields) => unknown): boolean => of(mine) !== of(theirs);
  // Two schedules of different kinds can't be merged key by key, and neither can the payloads of two job types. In those cases, take all
  // the related fields from one side.
  const groups = [
    ...(differs(kindOf) ? [["schedule", "schedule_time"]] : []),
    ...(differs((fields) => fields["job_type"]) ? [["job_type", "payload"]] : []),
  ];
  const whole = groups.filter((names) => names.some((name) => !isSame(original[name], mine[name]))).flat();
  const all = { ...(merge(original, mine, theirs) as Fields), ...Object.fromEntries(whole.map((name) => [name, mine[name]])) };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}

function merge(original: unknown, mine: unknown, theirs: unknown): unknown {
  if (isSame(original, mine)) return theirs;
  if (!isObject(mine) || !isObject(theirs)) return mine;
  const before = isObject(original) ? original : {};
  const parts = Object.keys({ ...theirs, ...mine }).map((name) => [name, merge(before[name], mine[name], theirs[name])] as const);
  return Object.fromEntries(parts.filter(([, value]) => value !== undefined));
}

export type Difference = { readonly field: string; readonly was: unknown; readonly now: unknown };

export function differences(original: unknown, edited: unknown, field = ""): readonly Difference[] {
  if (isSame(original, edited)) return [];
  if ((isObject(original) || original === undefined) && (isObject(edited) || edited === undefined)) {
    const names = new Set([...Object.keys(original ?? {}), ...Object.keys(edited ?? {})]);
    return [...names].flatMap((name) => differences(original?.[name], edited?.[name], field === "" ? name : `${field}.${name}`));
  }
  return [{ field, was: original, now: edited }];
}

/** Converts "10m", "1h 30m", "1.5 s" or "500 ms" to an ISO 8601 duration. Returns undefined if the text is invalid. */
export function toIsoDuration(text: string): string | undefined {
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

/** Reads "URL or command". The first letters of "https://" count as a URL, so that the type doesn't flicker while one is typed. */
export function targetOf(text: string): Fields {
  const start = text.trimStart().toLowerCase();
  const isUrl = ["http://", "https://"].some((scheme) => scheme.startsWith(start.slice(0, scheme.length)));
  if (isUrl) return { job_type: "http", payload: { method: "GET", url: text.trimStart().replaceAll("\n", "") } };
  return { job_type: "shell", payload: { argv: ["sh", "-c", text] } };
}

/** Reads "Schedule". Words may begin with a number, but never with two cron fields. Only words can list several schedules. */
export function scheduleOf(text: string): { readonly cron: string } | { readonly when: string } {
  const isCron = /^\s*(?:(?:CRON_)?TZ=|@(?!reboot)|\*|[\dH*?(),/-]+\s+[\dH*?(),/-]+(?:\s|$))/.test(text) && !/^[^#]*;/.test(text);
  return isCron ? { cron: text } : { when: text };
}

export function isJobId(text: string): boolean {
  return /^(?!\.{1,2}$)[\w.:-]{1,128}$/.test(text);
}

/** Returns the HTTP method. The default is POST if a body is sent, which is always the case for an alert. */
export function methodOf({ payload, alert }: { readonly payload?: unknown; readonly alert?: unknown }): string {
  const hasBody = alert !== undefined || (isObject(payload) && (payload["body"] ?? undefined) !== undefined);
  return textIn(payload, "method").toUpperCase() || (hasBody ? "POST" : "GET");
}

/** Returns the script if the payload's argv is ["sh", "-c", script]. */
export function shellScriptOf(payload: unknown): string | undefined {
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

/** Like "team=billing, tier=1". */
export function formatLabels(labels: unknown): string {
  return Object.entries(isObject(labels) ? labels : {})
    .map(([name, value]) => joinLabels([`${name}=${String(value)}`]))
    .join(", ");
}

/** A comma belongs to the value if it has a backslash before it, or if no label follows. */
export function parseLabels(text: string): Fields | undefined {
  const parts: string[] = [];
  for (const part of splitLabels(text).filter((each) => each.trim() !== ""))
    parts.push(part.includes("=") || parts.length === 0 ? part : `${parts.pop()},${part}`);
  const pairs = parts.map((part) => /^\s*([^=\s]+)\s*=\s*(.*?)\s*$/.exec(part));
  if (pairs.some((pair) => pair === null)) return undefined;
  return Object.fromEntries(pairs.map((pair) => [pair?.[1], pair?.[2]]));
}

/** One header per line, like "x-team: billing". */
export function formatHeaders(payload: unknown): string {
  return entriesIn(payload, "headers")
    .map(([name, value]) => `${name}: ${valueText(value)}`)
    .join("\n");
}

export function parseHeaders(text: string): Fields | undefined {
  return parsePairs(text, /^\s*([^:\s]+)\s*:\s*(.*?)\s*$/);
}

/** One environment variable per line, like "MODE=fast". Returns undefined if a value contains a newline. */
export function formatEnv(payload: unknown): string | undefined {
  const lines = entriesIn(payload, "env").map(([name, value]) => `${name}=${valueText(value)}`);
  return lines.some((line) => line.includes("\n")) ? undefined : lines.join("\n");
}

export function parseEnv(text: string): Fields | undefined {
  return parsePairs(text, /^\s*([A-Za-z_][A-Za-z0-9_]*)=(.*)$/);
}

function entriesIn(payload: unknown, name: string): readonly (readonly [string, unknown])[] {
  return isObject(payload) && isObject(payload[name]) ? Object.entries(payload[name]) : [];
}

function parsePairs(text: string, form: RegExp): Fields | undefined {
  const lines = text.split("\n").filter((line) => line.trim() !== "");
  const pairs = lines.map((line) => form.exec(line));
  if (pairs.some((pair) => pair === null)) return undefined;
  return Object.fromEntries(pairs.map((pair) => [pair?.[1], parseValue(pair?.[2] ?? "")]));
}

/** Secret references are written as JSON, as in the API. */
function valueText(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

function parseValue(text: string): unknown {
  if (!/^\{\s*"(?:\$secret|prefix)"/.test(text)) return text;
  return orElse(() => JSON.parse(text) as unknown, text);
}

export function containerArgs(payload: unknown): readonly string[] {
  const words = isObject(payload) ? payload["command"] : undefined;
  return Array.isArray(words) ? words.map(String) : [];
}

/** Splits a line with shell quoting rules but no expansion. Returns undefined if a quote isn't closed. */
export function shellSplit(text: string): readonly string[] | undefined {
  const pieces = /(\s+)|'([^']*)'|"((?:[^"\\]|\\[^])*)"|\\([^])|([^\s'"\\]+)|([^])/g;
  const words: string[] = [];
  let isOpen = false;
  for (const [, space, single, double, escaped, plain, stray] of text.matchAll(pieces)) {
    if (stray !== undefined) return undefined;
    const piece = single ?? double?.replaceAll(/\\(["\\$`])/g, "$1") ?? escaped ?? plain ?? "";
    if (space === undefined) words.push((isOpen ? (words.pop() ?? "") : "") + piece);
    isOpen = space === undefined;
  }
  return words;
}

/** Sets a container's resource limit, and removes any conflicting value from its payload. */
export function withResource({ payload, resources }: Fields, name: "cpu" | "memory_mb", value: number | undefined): Fields {
  const { [name]: _, ...work } = isObject(payload) ? payload : {};
  const { [name]: __, ...others } = isObject(resources) ? resources : {};
  const needs = value === undefined ? others : { ...others, [name]: value };
  return { payload: work, resources: Object.keys(needs).length === 0 ? undefined : needs };
}
