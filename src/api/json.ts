// Owns: how a request body becomes a value, and the hash by which a repeated request is known to be the same. What the value
// means is said by its schema.
// (A15) A whole number is kept digit by digit or refused by name: beyond 2^53 JavaScript would change it without a word.
// (A8) Depth and number of keys are bounded, and the names that reach prototypes are refused. A handler's values are opaque: Pawl stores
//      them as JSON text and merges them into nothing, so only their depth and their numbers are checked.

import { hash } from "node:crypto";
import { utf8Text } from "../base/bytes.ts";
import { PawlError, messageOf } from "../base/errors.ts";
import { BUILT_IN_TYPES } from "../definition/job-types.ts";
import { limits } from "../limits.ts";
import { refuseRepeatedKeys } from "./http/json-duplicate-keys.ts";

const BOM = 0xfeff;
const DIGITS_SHOWN = 40;
const forbiddenNames: ReadonlySet<string> = new Set(["__proto__", "constructor", "prototype"]);

/**
 * Where a body has opaque values, by field name; the items of a list count as the list. Each is marked by a function that gets the reason
 * why it can't be kept unchanged, and returns what to put in its place. Only `opaque` gets the body refused instead.
 */
export type OpaqueFields = ((problem: PawlError) => unknown) | { readonly [name: string]: OpaqueFields };
export const opaque = (): undefined => undefined;
const jobFields: OpaqueFields = { payload: opaque, checkpoint: opaque, items: { definition: { payload: opaque } } };

/** A problem of depth has no path. */
type Problem = { readonly path?: string; readonly text: string };
/** `keys` are those that the limit counts. */
type Tally = { keys: number; opaqueKeys: number; hasLargeInteger: boolean };

/** The value of a JSON body; undefined for an empty one. Throws invalid, naming the field where there is one. */
export function parseBody(body: Uint8Array, isSecret = false, fields?: OpaqueFields): unknown {
  if (body.length === 0) return undefined;
  try {
    return parseText(decode(body), "the body", fields);
  } catch (error) {
    // What is wrong would be shown with what stands there.
    if (isSecret && error instanceof PawlError) throw new PawlError("invalid", "the body is not valid JSON", { field: "body" });
    throw error;
  }
}

/** As parseBody, for a text. `what` is its name when it is refused. */
export function parseText(text: string, what: string, fields = jobFields): unknown {
  let value = parse(text, what);
  const { keys, opaqueKeys, hasLargeInteger } = checkValue(value, what, fields);
  if (hasLargeInteger) checkValue((value = parseExactly(text, what)), what, fields);
  // One handler's result must not get a worker's whole call refused.
  if (fields === jobFields || fields === opaque) refuseRepeatedKeys(text, keys + opaqueKeys);
  return value;
}

/** Reads a whole number that would change as a bigint, which is slow and seldom needed (A15). */
function parseExactly(text: string, what: string): unknown {
  try {
    return JSON.parse(withoutMark(text), (_name, each: unknown, { source = "" }: { source?: string } = {}) =>
      (Number.isFinite(each) && losesDigits(each, source) ? BigInt(source) : each));
  } catch {
    // The text is valid JSON, so the stack ran out.
    throw errorOf(tooDeep(limits.valueMaxDepth), what);
  }
}

function losesDigits(value: unknown, source: string): boolean {
  return typeof value === "number" && /^-?\d+$/.test(source) && source !== "-0" && String(value) !== source;
}

function decode(body: Uint8Array): string {
  try {
    return utf8Text(body);
  } catch (error) {
    throw new PawlError("invalid", "the body is not UTF-8", { cause: error });
  }
}

function parse(text: string, what: string): unknown {
  try {
    return JSON.parse(withoutMark(text));
  } catch (error) {
    // The message quotes a few characters of the text, which can be invisible or control a terminal.
    // "Line 1" would mislead, because a job from a list is sent as one line, wherever it stood.
    const why = messageOf(error)
      .replace(/ is not valid JSON$| \(line 1 column \d+\)$/, "")
      .replace(/(?! )[\p{C}\p{Z}]/gu, escaped);
    throw new PawlError("invalid", `${what} is not valid JSON: ${why}`);
  }
}

function escaped(char: string): string {
  return char === "\n" ? "\\n" : `\\u{${char.codePointAt(0)?.toString(16)}}`;
}

function withoutMark(text: string): string {
  return text.charCodeAt(0) === BOM ? text.slice(1) : text;
}

/** Throws for what JSON allows but nobody downstream could keep unchanged. */
export function checkValue(value: unknown, what: string, fields = jobFields): Tally {
  const tally = { keys: 0, opaqueKeys: 0, hasLargeInteger: false };
  const problem = problemIn(value, fields, 0, tally);
  if (problem !== undefined) throw errorOf(problem, what);
  if (tally.keys > limits.jsonMaxKeys) throw new PawlError("invalid", `${what} has more than ${limits.jsonMaxKeys} keys`);
  return tally;
}

/** The path is built on the way back, so that a sound value costs none. */
function problemIn(value: unknown, fields: OpaqueFields | undefined, depth: number, tally: Tally): Problem | undefined {
  const isOpaque = typeof fields === "function";
  if (typeof value === "string") return isOpaque || value.isWellFormed() ? undefined : here("has an unpaired Unicode surrogate");
  if (typeof value === "number" || typeof value === "bigint") return numberProblem(value, tally);
  if (typeof value !== "object" || value === null) return undefined;
  const maxDepth = isOpaque ? limits.valueMaxDepth : limits.jsonMaxDepth;
  if (depth >= maxDepth) return tooDeep(maxDepth);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const problem = problemIn(value[i], fields, depth + 1, tally);
      if (problem !== undefined) return under(i, problem);
    }
    return undefined;
  }
  const object = value as Record<string, unknown>;
  for (const name in object) {
    if (isOpaque) tally.opaqueKeys++;
    else if (!name.isWellFormed()) return here("has a name with an unpaired Unicode surrogate");
    const problem = isOpaque ? problemIn(object[name], fields, depth + 1, tally) : fieldProblem(object, name, fields, depth + 1, tally);
    if (problem !== undefined) return under(name, problem);
  }
  return undefined;
}

function fieldProblem(
  object: Record<string, unknown>, name: string, fields: Readonly<Record<string, OpaqueFields>> | undefined, depth: number, tally: Tally,
): Problem | undefined {
  tally.keys++;
  if (forbiddenNames.has(name)) return here("this name is not allowed");
  // Pawl reads the payloads of its own job types.
  const isMarked = fields !== undefined && Object.hasOwn(fields, name) && !BUILT_IN_TYPES.has(object["job_type"] as string);
  const inner = isMarked ? fields[name] : undefined;
  const problem = problemIn(object[name], inner, typeof inner === "function" ? 0 : depth, tally);
  if (problem === undefined || typeof inner !== "function" || inner === opaque) return problem;
  object[name] = inner(errorOf(under(name, problem), name));
  return undefined;
}

function numberProblem(value: number | bigint, tally: Tally): Problem | undefined {
  if (typeof value === "bigint") {
    return here(`${shortened(`${value}`)} has too many digits for a JSON number; send it as a string: ${shortened(`"${value}"`)}`);
  }
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER) tally.hasLargeInteger = true;
  return Number.isFinite(value) ? undefined : here("is a number out of range");
}

const here = (text: string): Problem => ({ path: "", text });
const tooDeep = (levels: number): Problem => ({ text: `is nested deeper than ${levels} levels` });

function under(name: string | number, problem: Problem): Problem {
  return problem.path === undefined ? problem : { ...problem, path: `.${name}${problem.path}` };
}

function shortened(digits: string): string {
  return digits.length <= DIGITS_SHOWN ? digits : `${digits.slice(0, DIGITS_SHOWN)}...`;
}

function errorOf({ path, text }: Problem, what: string): PawlError {
  const field = path?.slice(1);
  return new PawlError("invalid", field === undefined ? `${what} ${text}` : `${field}: ${text}`, { field });
}

/** SHA-256, in hex, over values written with sorted keys: equal for requests that differ in spacing and order alone. */
export function canonicalHash(...values: readonly unknown[]): string {
  return hash("sha256", JSON.stringify(sorted(values)));
}

/** A copy with sorted keys. A function handed to JSON.stringify would cost several times as much. */
function sorted(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(sorted);
  const fields = value as Readonly<Record<string, unknown>>;
  // An ordinary object would swallow this key.
  const copy = (Object.hasOwn(fields, "__proto__") ? Object.create(null) : {}) as Record<string, unknown>;
  for (const name of Object.keys(fields).sort()) copy[name] = sorted(fields[name]);
  return copy;
}
