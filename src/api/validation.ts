// Owns: the check of a value against its schema. The schemas are in schemas.ts, what is said of what does not fit in http/schema-errors.ts.

import { Compile } from "typebox/compile";
import { Value } from "typebox/value";
import type { Static, TSchema } from "typebox";
import { PawlError } from "../base/errors.ts";
import { mismatches, respelled } from "./http/schema-errors.ts";
import { InputError } from "./problem.ts";
import { laterFields, otherWays } from "./schemas.ts";
import { memoized } from "../base/kept.ts";

export type Validator = (value: unknown) => { value: unknown } | { error: PawlError };

const QUERIES_KEPT = 8;

/** With the first value: to compile all schemas takes a third of the time in which a node starts. */
function compiledLater<Schema extends TSchema>(schema: Schema): { readonly Check: (value: unknown) => value is Static<Schema> } {
  let compiled: ReturnType<typeof Compile<Schema>> | undefined;
  return { Check: (value): value is Static<Schema> => (compiled ??= Compile(schema)).Check(value) };
}

/** In the form that Fastify asks for. Texts of a query become what their schema says. */
export function validator(schema: TSchema, isBody: boolean): Validator {
  const compiled = compiledLater(schema);
  // Converting a query is slow, and a busy client sends the same one every time.
  const convert = memoized(QUERIES_KEPT, (text) => Value.Convert(schema, JSON.parse(text)));
  return (value) => {
    const converted = isBody || isEmpty(value) ? value : convert(JSON.stringify(value));
    if (compiled.Check(converted)) return { value: converted };
    const clear = respelled(schema, converted);
    return compiled.Check(clear) ? { value: clear } : { error: inputError(schema, converted, isBody) };
  };
}

/** As `validator` for a body that may also come in a form which `revised` knows: undefined says that a value is not of it. */
export function bodyValidator(schema: TSchema, revised: (value: unknown) => unknown): Validator {
  const check = bodyCheck(schema, "the body", revised);
  return (value) => {
    try {
      return { value: check(value) };
    } catch (error) {
      if (error instanceof PawlError) return { error };
      throw error;
    }
  };
}

/** As most queries are: to convert one costs as much as to check a body. */
function isEmpty(value: unknown): boolean {
  for (const _ in value as object) return false;
  return true;
}

/** Returns a body as it is, or as `revised`, or throws an InputError, in which it is called `what`. */
export function bodyCheck<Schema extends TSchema>(
  schema: Schema, what: string, revised: (value: unknown) => unknown,
): (value: unknown) => Static<Schema> {
  const compiled = compiledLater(schema);
  return (value) => {
    if (compiled.Check(value)) return value;
    const other = revised(value) ?? value;
    if (compiled.Check(other)) return other;
    const clear = respelled(schema, other);
    if (compiled.Check(clear)) return clear;
    throw inputError(schema, other, true, what);
  };
}

/** Says each wrong field once. A field that only a later version knows is a request that cannot be done, not a malformed one. */
function inputError(schema: TSchema, value: unknown, isBody: boolean, what = isBody ? "the body" : "the query"): InputError {
  const all = mismatches(schema, value, what);
  const later = isBody ? all.filter(({ field }) => laterFields.has(field) || Object.hasOwn(otherWays, field)) : [];
  if (later.length === 0 || later.length < all.length) return new InputError("invalid", all);
  const told = later.map(({ field }) => ({ field, detail: `${field}: ${otherWays[field] ?? "not supported by this version"}` }));
  return new InputError("unprocessable", told);
}
