// Converts job fields between their API and internal forms. Input has already passed schema validation.

import { DAY_MS } from "../base/duration.ts";
import { PawlError } from "../base/errors.ts";
import { formatDuration, parseDuration } from "../base/time.ts";
import { limits } from "../limits.ts";
import { DEFAULT_QUEUE, keyIn, type JobSpec } from "./spec.ts";
import { isOmitted, shownFields, type Field, type FieldValues, type ShownFields } from "./table.ts";

/** Parses each of `fields` that `body` has, and stores it in `values`. Null restores the default, or unsets an optional field. */
export function parseFields<T extends object>(fields: readonly Field[], body: object, values: T): T {
  for (const field of fields) {
    const given = (body as FieldValues)[field.name];
    if (given !== undefined) (values as Record<string, unknown>)[field.key] = given === null ? field.default : parseValue(field, given);
  }
  return values;
}

function parseValue({ kind, path, parts, minMs = 0, maxMs = limits.timeoutMaxMs, default: defaults }: Field, given: {}): unknown {
  if (kind === "group") return parseFields(parts, given, { ...(defaults as FieldValues) });
  if (kind === "processors") return Math.round((given as number) * 1_000);
  if (kind !== "duration") return given;
  const ms = parseDuration(given as string, path);
  if (ms >= minMs && ms <= maxMs) return ms;
  throw new PawlError("unprocessable", `${path}: must be between ${minMs} ms and ${maxMs / DAY_MS} days`, { field: path });
}

/** The default values, formatted once because most jobs in a list use them. */
const shownOmitted = shownFields.map((field) => showValue(field, field.omitted));

export function showFields(spec: JobSpec): ShownFields {
  const { queue = DEFAULT_QUEUE, concurrencyKey: key } = spec.class;
  const policies: FieldValues = { ...spec.class, queue, concurrencyKey: key?.slice(keyIn(spec.namespace, "").length) };
  const shown: Record<string, unknown> = {};
  for (let at = 0; at < shownFields.length; at++) {
    const field = shownFields[at] as Field;
    const value = (field.isPolicy ? policies : (spec as FieldValues))[field.key];
    if (field.optional && isOmitted(field, value)) continue;
    shown[field.name] = value === field.omitted ? shownOmitted[at] : showValue(field, value);
  }
  return shown as ShownFields;
}

export function showValue({ kind, parts, optional }: Field, value: unknown): unknown {
  if (kind === "duration") return formatDuration(value as number);
  if (kind === "processors") return (value as number) / 1_000;
  if (kind !== "group") return value;
  const shown: Record<string, unknown> = {};
  for (const part of parts) {
    const each = (value as FieldValues)[part.key];
    if (!optional || !isOmitted(part, each)) shown[part.name] = showValue(part, each);
  }
  return shown;
}
