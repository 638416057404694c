// Turns the API's schemas into the client's types. The client imports the schemas as types only, so it never loads them.

import type { Static, TSchema } from "typebox";

type ReadonlyArrays<T> = T extends readonly (infer Item)[]
  ? readonly ReadonlyArrays<Item>[]
  : T extends object
    ? { [Name in keyof T]: ReadonlyArrays<T[Name]> }
    : T;

/** Like `Static`, but with read-only arrays. */
export type Shape<Schema extends TSchema> = ReadonlyArrays<Static<Schema>>;

/** Replaces fields of `T`, for cases where the client's published type differs from the schema. */
export type Override<T, Fields> = Omit<T, keyof Fields> & Fields;

/** Lets a caller pass `undefined` for an optional field. */
export type Input<T> = { [Name in keyof T]: undefined extends T[Name] ? T[Name] | undefined : T[Name] };

/** Adds the comments in `Hints` to the fields of `T`, because editors can't show a schema's descriptions. */
export type WithHints<T, Hints extends Partial<Record<keyof T, unknown>>> = Override<
  T,
  { [Name in keyof Hints]: Required<T>[Name & keyof T] }
>;
