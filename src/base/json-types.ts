// Types that describe how a value changes when it is serialized to JSON and parsed again.

type Scalar = string | number | boolean | null | undefined | void;
type Callable = (...args: never[]) => unknown;
type Lost = bigint | symbol | Callable | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | RegExp | ArrayBufferView;
type Plain = Scalar | readonly Plain[] | { readonly [name: string]: Plain };

/**
 * Marks a part of a payload that wouldn't survive a JSON round trip. Use a string instead, or an `input` schema that restores the value.
 */
export type NotJson = { readonly "isn't JSON: use a string, or an input schema that reads it back": never };

/** A job's snapshot or list entry is plain JSON unless you ask for its `details`. If you did, `enqueue` refuses their dates. */
type IsDetails<T, Name extends keyof T> = [Name, undefined, NonNullable<T[Name]>] extends [
  "details",
  T[Name],
  { readonly status: string; readonly payload: unknown; readonly createdAt: Date },
]
  ? true
  : false;

/** `T`, but the compiler refuses any part that JSON would change, such as a Date, Map or BigInt. */
export type JsonSafe<T> = unknown extends T
  ? T
  : T extends Plain
    ? T
    : T extends Lost | { toJSON(): unknown }
      ? NotJson
      : { [Name in keyof T]: IsDetails<T, Name> extends true ? T[Name] : JsonSafe<T[Name]> };

/** The type that `T` has after a JSON round trip. For example, a Date becomes a string. */
export type AfterJson<T> = unknown extends T
  ? T
  : T extends Plain
    ? T
    : T extends { toJSON(): infer Written }
      ? Written
      : T extends Lost
        ? unknown
        : { [Name in keyof T]: AfterJson<T[Name]> };

/** A schema from Zod, Valibot, ArkType or any other library that implements https://standardschema.dev. */
export type StandardSchema<Input = unknown, Output = Input> = {
  readonly "~standard": {
    readonly version: 1;
    readonly validate: (value: unknown) => SchemaVerdict<Output> | Promise<SchemaVerdict<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
};

type Issue = { readonly message: string; readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined };

/** What a schema's `validate` returns. */
export type SchemaVerdict<Output> = { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] };
