// Owns: the checks that payloads of the built-in executors share. Which fields there are is each executor's business.

import { PawlError } from "../base/errors.ts";
import { nearest } from "../base/didyoumean.ts";
import { limits } from "../limits.ts";
import { payloadForms } from "./payload-schemas.ts";

export function unprocessable(field: string, message: string): PawlError {
  return new PawlError("unprocessable", `${field}: ${message}`, { field });
}

/** The payload as an object with no other fields than its type has; null and absent are an empty one. */
export function payloadFields(payload: unknown, type: keyof typeof payloadForms): Readonly<Record<string, unknown>> {
  const known = Object.keys(payloadForms[type].properties);
  const fields = recordOf(payload ?? {}, "payload");
  const wrong = Object.keys(fields).filter((name) => !known.includes(name));
  if (wrong.length === 0) return fields;
  const said = wrong.slice(0, limits.fieldErrorsShown).map((name) => {
    const near = nearest(name, known);
    return `${name}${near === undefined ? "" : ` (did you mean ${near}?)`}`;
  });
  const message = `payload: unknown ${said.length === 1 ? "field" : "fields"} ${said.join(", ")}; the fields are ${known.join(", ")}`;
  throw new PawlError("unprocessable", message, { field: `payload.${wrong[0]}` });
}

export function recordOf(value: unknown, field: string): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) throw unprocessable(field, "expected an object");
  return value as Readonly<Record<string, unknown>>;
}

export function textOf(value: unknown, field: string): string {
  if (typeof value !== "string") throw unprocessable(field, "expected a string");
  return value;
}
