// Validates payloads. A schema always sees the payload after a JSON round trip, so a payload that is valid at `enqueue` is also valid in
// the worker.

import { smallBytes, utf8Text } from "../base/bytes.ts";
import { PawlError } from "../base/errors.ts";
import { andThen, type Eventually } from "../base/eventually.ts";
import { limits } from "../limits.ts";
import { invalid } from "./errors.ts";
import type { SchemaVerdict, StandardSchema } from "../base/json-types.ts";
import { gettersOf, lostGetters } from "../base/lost-values.ts";
import type { JobDefinition } from "./types.ts";
import { orElse } from "../base/values.ts";

const ISSUES_SHOWN = 5;
const PLAIN_DEPTH_MAX = 16;
/** Memory of its own would cost a shorter text more than encoding it. */
const SHORT_CHARS = 4_096;
const encoder = new TextEncoder();

export function byteLength(text: string): number {
  return globalThis.Buffer?.byteLength(text) ?? encoder.encode(text).length;
}

/** A payload that is serialized already. It waits for its reply outside V8's heap, where the garbage collector would copy it. */
export class JsonText {
  readonly bytes: Uint8Array;

  constructor(text: string) {
    const ascii = text.length <= SHORT_CHARS ? smallBytes(text.length) : undefined;
    this.bytes = ascii !== undefined && encoder.encodeInto(text, ascii).read === text.length ? ascii : encoder.encode(text);
  }

  toJSON(): unknown {
    return JSON.parse(utf8Text(this.bytes));
  }
}

/** Returns a copy of the payload, as the worker will see it. */
export async function storedPayload(job: JobDefinition, payload: unknown, field: string): Promise<unknown> {
  return (await checkedPayload(job, payload, field))?.toJSON();
}

/** Serializes the payload at once, so the caller can go on changing the original. */
export function checkedPayload({ options: { input } }: JobDefinition, payload: unknown, field: string): Eventually<JsonText | undefined> {
  if (payload === null && input === undefined) throw invalid(field, "null would arrive as undefined; pass undefined, or an object");
  const isPlain = payload === undefined || isPlainData(payload, PLAIN_DEPTH_MAX);
  if (!isPlain) checkJson(payload, field, input !== undefined, []);
  const text = JSON.stringify(payload ?? null);
  const json = new JsonText(text);
  const bytes = json.bytes.length;
  if (bytes > limits.payloadMaxBytes) {
    const size = `${bytes} bytes as JSON, but the limit is ${limits.payloadMaxBytes}`;
    throw new PawlError("too_large", `${field}: ${size}; store the data elsewhere and pass its id`, { field });
  }
  return andThen(input && validated(input, JSON.parse(text)), (verdict) => {
    if (verdict?.issues !== undefined) throw refusalOf(verdict, field);
    const checked = input && verdict && !isPlain ? checkReadBack(input, payload, verdict.value, field) : undefined;
    return andThen(checked, () => (text === "null" ? undefined : json));
  });
}

/** Accepts the usual payload several times faster than `checkJson`, which keeps track of paths and parents for its errors. */
function isPlainData(value: unknown, levels: number): boolean {
  if (typeof value !== "object") return typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
  if (value === null) return true;
  const fields = value as Readonly<Record<string, unknown>>;
  if (levels === 0 || "toJSON" in value || Symbol.toStringTag in value) return false;
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlainData(item, levels - 1)) return false;
    return true;
  }
  if (value.constructor !== Object || Symbol.iterator in value) return false;
  for (const name in fields) if (!isPlainData(fields[name] ?? null, levels - 1)) return false;
  return true;
}

/**
 * Rejects values that a JSON round trip would change, or that Pawl wouldn't store. A value with `toJSON`, such as a Date, or with
 * getters, is allowed only if the job has a schema, which says what the handler gets.
 */
export function checkJson(value: unknown, field: string, hasSchema: boolean, parents: object[]): void {
  if (value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)) return;
  if (typeof value !== "object") throw invalid(field, `JSON can't hold ${typeof value === "number" ? value : `the type ${typeof value}`}`);
  const kind = Object.prototype.toString.call(value).slice("[object ".length, -1);
  if ("toJSON" in value && typeof value.toJSON === "function") {
    if (kind === "Date" && Number.isNaN(Number(value))) throw invalid(field, "is an invalid Date");
    if (hasSchema) return;
    throw invalid(field, `this ${kind} wouldn't come back from JSON; pass a string, or add an \`input\` schema that reads it back`);
  }
  if (kind !== "Object" && kind !== "Array") throw invalid(field, `JSON can't hold the type ${kind}`);
  const lost = hasSchema ? undefined : lostGetters(value);
  if (lost !== undefined) throw invalid(field, lost);
  if (parents.includes(value) || parents.push(value) > limits.valueMaxDepth) throw invalid(field, "is circular, or nested too deeply");
  for (const name of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const inner = (value as Readonly<Record<string, unknown>>)[name];
    if (inner !== undefined || kind === "Array") checkJson(inner, `${field}.${name}`, hasSchema, parents);
  }
  parents.pop();
}

/** Validates a payload. Pawl stores a missing payload as null, so such a payload passes if the schema accepts undefined or null. */
export function validated({ "~standard": schema }: StandardSchema, payload: unknown): Eventually<SchemaVerdict<unknown>> {
  return andThen<SchemaVerdict<unknown>, SchemaVerdict<unknown>>(schema.validate(payload ?? undefined), (verdict) => {
    if (verdict.issues === undefined || (payload ?? null) !== null) return verdict;
    return andThen(schema.validate(null), (asNull: SchemaVerdict<unknown>) => (asNull.issues === undefined ? asNull : verdict));
  });
}

export function refusalOf({ issues = [] }: SchemaVerdict<unknown>, root: string): PawlError {
  const shown = [...issues].slice(0, ISSUES_SHOWN).map(({ path = [], message }) => {
    return { message, field: [root, ...Array.from(path, (step) => String(typeof step === "object" ? step.key : step))].join(".") };
  });
  return new PawlError("invalid", shown.map(({ field, message }) => `${field}: ${message}`).join("; "), { field: shown[0]?.field });
}

// Checks that a schema gives the handler the same from a payload's JSON as from the payload. One that accepts anything in some place lets
// a Date arrive there as a string.

type Verdict = SchemaVerdict<unknown> | undefined;
type Fields = Readonly<Record<string, unknown>>;

/** `arrived` is the schema's output for the JSON. A schema that accepts only JSON converts it on purpose. */
function checkReadBack(schema: StandardSchema, payload: unknown, arrived: unknown, field: string): Eventually<void> {
  const direct: Eventually<Verdict> = orElse(() => schema["~standard"].validate(payload), undefined);
  return andThen<Verdict, void>(direct instanceof Promise ? direct.catch(() => undefined) : direct, (verdict) => {
    if (verdict !== undefined && verdict.issues === undefined) compare(verdict.value, arrived, field, limits.valueMaxDepth);
  });
}

/** Compares kinds and not values, since a schema's defaults may differ each time. */
function compare(direct: unknown, arrived: unknown, field: string, levels: number): void {
  if (direct !== undefined && arrived === undefined) throw invalid(field, "wouldn't come back from JSON; copy it into a plain object");
  if (typeof direct !== "object" || direct === null || levels === 0) return;
  const isSameClass = arrived !== null && Object.getPrototypeOf(direct) === Object.getPrototypeOf(arrived);
  // The schema has built this instance both times.
  if (isSameClass && !Array.isArray(direct) && direct.constructor !== Object) return;
  if ("toJSON" in direct) {
    throw invalid(field, `this ${direct.constructor.name} wouldn't come back from JSON; pass a string, or let \`input\` read it back`);
  }
  for (const name of [...Object.keys(direct), ...gettersOf(direct)])
    compare((direct as Fields)[name], (arrived as Fields | null)?.[name], `${field}.${name}`, levels - 1);
}
