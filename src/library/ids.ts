// Checks keys, and makes random ids and group labels. Labels are stored in clusters and shared with Python, so they can never change
// (test/library/vectors.json).

import { hookedJobId } from "../base/abilities.ts";
import { isObject } from "../base/values.ts";
import type { System } from "../system.ts";
import { checkNoMore, invalid } from "./errors.ts";
import type { JobKey, JobReference } from "./types.ts";
import { sha256 } from "../base/derived-ids.ts";

const LABEL_DIGITS = 32;
const KEY_PREFIX_CHARS = 100;
const encoder = new TextEncoder();

export function keyText(key: unknown): string {
  if (typeof key === "number" && Number.isSafeInteger(key)) return String(key);
  if (typeof key !== "string" || key === "") throw invalid("key", "expected a whole number, or a text that isn't empty");
  if (!key.isWellFormed()) throw invalid("key", "has an unpaired Unicode surrogate");
  return key;
}

/** Fits a whole number or any text to the API's rule. Two keys with one hash would only share a limit, so FNV-1a is enough. */
export function concurrencyKeyText(key: unknown): unknown {
  if (Number.isSafeInteger(key)) return String(key);
  if (typeof key !== "string" || /^[ -~\P{ASCII}]{0,128}$/u.test(key)) return key;
  const hash = encoder.encode(key).reduce((sum, byte) => BigInt.asUintN(64, (sum ^ BigInt(byte)) * 0x100000001b3n), 0xcbf29ce484222325n);
  return `${key.replaceAll(/[^ -~]/gu, "_").slice(0, KEY_PREFIX_CHARS)}#${hash.toString(16)}`;
}

export async function groupLabel(summaryType: string | null, payloads: readonly unknown[]): Promise<string> {
  return (await sha256(sortedJson([summaryType, payloads]))).slice(0, LABEL_DIGITS);
}

/** Builds the text by hand, because an object would put keys like "10" and "9" in numeric order. */
function sortedJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(sortedJson).join(",")}]`;
  if (!isObject(value)) return JSON.stringify(value ?? null);
  const names = Object.keys(value).sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${sortedJson(value[name])}`).join(",")}}`;
}

const HEX_CODES = encoder.encode("0123456789abcdef");
const idCodes = [...encoder.encode("00000000-0000-7000-0000-000000000000")];

/** A UUID of version 7. */
export function randomId(system: System): string {
  const nowMs = system.wallMs();
  const bits = system.random() * 2 ** 32;
  writeDigits(0, 8, nowMs / 2 ** 16);
  writeDigits(9, 13, nowMs);
  writeDigits(15, 18, bits >>> 16);
  writeDigits(19, 23, 0x8000 | (bits & 0x3fff));
  writeDigits(24, 30, system.random() * 2 ** 24);
  writeDigits(30, 36, system.random() * 2 ** 24);
  return String.fromCharCode(...idCodes);
}

/** Writes the lowest hex digits of `value`, up to eight. */
function writeDigits(from: number, to: number, value: number): void {
  for (let at = to - 1, rest = value >>> 0; at >= from; at--, rest >>>= 4) idCodes[at] = HEX_CODES[rest & 15] as number;
}

export function referenceOf(job: string | JobReference): JobReference {
  const { id, receipt }: Partial<JobReference> = typeof job === "string" ? { id: job } : { ...job };
  if (typeof id !== "string" || !/^(?!\.\.?$)[\w.:-]{1,128}$/.test(hookedJobId(id) ?? id))
    throw invalid("id", "expected a job's id, as enqueue() and set() return it");
  return { id, receipt: receipt ?? undefined };
}

export function isDefinition(job: unknown): boolean {
  return isObject(job) && "options" in job;
}

/** The options follow the key, or the id if there is no key. A reference may be a row of the application's, with any other fields. */
export function splitArguments(method: string, given: readonly unknown[]): [job: unknown, key: JobKey | undefined, options: unknown] {
  // `map` passes an index and its array with each id.
  const [job, second, ...rest] = Array.isArray(given[2]) && given[2][given[1] as number] === given[0] ? given.slice(0, 1) : given;
  const [key, options, ...more] = isObject(second) && !isDefinition(job) ? [undefined, second, ...rest] : [second, ...rest];
  checkNoMore(method, more);
  const others = isObject(job) && "id" in job ? Object.keys(job).filter((name) => name !== "id" && name !== "receipt") : [];
  const [stray] = others.every((name) => /^(?:dry_?run|running|final|thorough)$/i.test(name)) ? others : [];
  if (stray !== undefined) throw invalid(stray, `belongs in the options, which follow the job: ${method}(id, { ${stray}: true })`);
  return [job, key as JobKey | undefined, options ?? undefined];
}
