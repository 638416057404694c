// The shape of a row in fields.ts, and the types derived from a table of rows.

/** Maps each kind of field to [API type, internal type]. For "word" and "group", the field's own row defines the types. */
type Forms = {
  text: [string, string];
  boolean: [boolean, boolean];
  integer: [number, number];
  number: [number, number];
  /** Requests use a form like "5m" or "PT5M". Responses always use ISO 8601. The internal value is in milliseconds. */
  duration: [string, number];
  /** The internal value is in thousandths of a CPU. */
  processors: [number, number];
  mebibytes: [number, number];
  tags: [readonly string[], readonly string[]];
  labels: [Readonly<Record<string, string>>, Readonly<Record<string, string>>];
  /** Maps input names to their defaults. */
  inputs: [Readonly<Record<string, string>>, Readonly<Record<string, string>>];
};

export type FieldKind = keyof Forms | "word" | "group";

export type FieldRow = {
  /** The field's name internally and in storage. */
  readonly key: string;
  readonly kind: FieldKind;
  readonly words?: readonly string[];
  /** The fields of a group. An update may set just some of them. */
  readonly parts?: FieldRows;
  /** The field's limits and description, written as JSON Schema. */
  readonly schema?: Readonly<Record<string, string | number | readonly boolean[]>>;
  readonly minMs?: number;
  /** Defaults to 30 days. */
  readonly maxMs?: number;
  /**
   * When the field has this value, it is left out of the stored job. `omitted` defaults to the field's empty value. Never change it,
   * because stored jobs rely on it.
   */
  readonly omitted?: unknown;
  /** The value used when a caller doesn't set the field. If absent, `omitted` is used. Only `default` may change between releases. */
  readonly default?: unknown;
  /** An empty value means that the field is unset, and responses leave it out. New fields must be optional. */
  readonly optional?: true;
  /** The field can only be set when the job is created. */
  readonly fixed?: true;
  readonly flag?: string;
  /** For a flag that takes no argument, the value that it gives the field. */
  readonly sets?: string;
  readonly help?: string;
  /** Used in the manual. `otherwise` describes the default value, and `see` names a page that explains the field. */
  readonly otherwise?: string;
  readonly see?: string;
};

/** Keyed by the field's API name. */
export type FieldRows = Readonly<Record<string, FieldRow>>;

type Plain<Row, Side extends 0 | 1> = Row extends { words: readonly (infer Word)[] }
  ? Word
  : Row extends { kind: infer Of extends keyof Forms }
    ? Forms[Of][Side]
    : never;
type Flat<T> = { [Name in keyof T]: T[Name] } & {};
type Optional = { optional: true };

type Value<Row> = Row extends { parts: infer Parts extends FieldRows } ? Values<Parts> : Plain<Row, 1>;
/** The fields in their internal form. */
export type Values<T extends FieldRows> = Flat<
  { readonly [Name in keyof T as T[Name] extends Optional ? never : T[Name]["key"]]: Value<T[Name]> } & {
    readonly [Name in keyof T as T[Name] extends Optional ? T[Name]["key"] : never]?: Value<T[Name]> | undefined;
  }
>;

type Input<Row> = Row extends { parts: infer Parts } ? Inputs<Parts> : Plain<Row, 0>;
/** The fields as callers send them. */
export type Inputs<T> = Flat<{ -readonly [Name in keyof T]?: Input<T[Name]> }>;

/** The fields as they appear in responses. */
export type Shown<T> = Flat<
  { -readonly [Name in keyof T as T[Name] extends Optional ? never : Name]: Required<Input<T[Name]>> } & {
    -readonly [Name in keyof T as T[Name] extends Optional ? Name : never]?: Input<T[Name]>;
  }
>;

export type Changeable<T> = { [Name in keyof T as T[Name] extends { fixed: true } ? never : Name]: T[Name] };
