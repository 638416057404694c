// What a row of fields.ts can say, and the types that follow from a table of rows.

/** Of each kind of field: how callers write a value, and how it is held inside. Words and groups take their types from the row. */
type Forms = {
  text: [string, string];
  boolean: [boolean, boolean];
  integer: [number, number];
  number: [number, number];
  /** Like 5m or PT5M, and always ISO 8601 in responses; milliseconds inside. */
  duration: [string, number];
  /** Thousandths inside. */
  processors: [number, number];
  mebibytes: [number, number];
  tags: [readonly string[], readonly string[]];
  labels: [Readonly<Record<string, string>>, Readonly<Record<string, string>>];
  /** Names with their defaults (inputs.ts). */
  inputs: [Readonly<Record<string, string>>, Readonly<Record<string, string>>];
};

export type FieldKind = keyof Forms | "word" | "group";

export type FieldRow = {
  /** Its name inside and in the stored form. */
  readonly key: string;
  readonly kind: FieldKind;
  readonly words?: readonly string[];
  /** The fields of a group. A change may name just some of them. */
  readonly parts?: FieldRows;
  /** Bounds and description, as JSON Schema. */
  readonly schema?: Readonly<Record<string, string | number>>;
  readonly minMs?: number;
  /** 30 days if absent. */
  readonly maxMs?: number;
  /** The value that the stored form leaves out; an empty one if absent. Stored jobs depend on it, so it never changes. */
  readonly omitted?: unknown;
  /** What a caller gets who doesn't name the field; `omitted` if absent. This may change. */
  readonly default?: unknown;
  /** An empty value means that the job doesn't have the field, and answers leave it out. Every new field is optional. */
  readonly optional?: true;
  /** Only a new job can set it. */
  readonly fixed?: true;
  /** The state version that introduced the field, or those of its values for which `isNew` holds. */
  readonly since?: number;
  readonly isNew?: (value: unknown, namespace: string) => boolean;
  readonly flag?: string;
  /** The word that a flag without an argument stands for. */
  readonly sets?: string;
  /** For `--help` and the manual. */
  readonly help?: string;
  /** For the manual: the default in words, and a page that explains the field. */
  readonly otherwise?: string;
  readonly see?: string;
};

/** By the name in the API. */
export type FieldRows = Readonly<Record<string, FieldRow>>;

type Plain<Row, Side extends 0 | 1> = Row extends { words: readonly (infer Word)[] }
  ? Word
  : Row extends { kind: infer Of extends keyof Forms }
    ? Forms[Of][Side]
    : never;
type Flat<T> = { [Name in keyof T]: T[Name] } & {};
type Optional = { optional: true };

type Value<Row> = Row extends { parts: infer Parts extends FieldRows } ? Values<Parts> : Plain<Row, 1>;
/** The fields as they are held inside. */
export type Values<T extends FieldRows> = Flat<
  { readonly [Name in keyof T as T[Name] extends Optional ? never : T[Name]["key"]]: Value<T[Name]> } & {
    readonly [Name in keyof T as T[Name] extends Optional ? T[Name]["key"] : never]?: Value<T[Name]> | undefined;
  }
>;

type Input<Row> = Row extends { parts: infer Parts } ? Inputs<Parts> : Plain<Row, 0>;
/** The fields as callers send them. */
export type Inputs<T> = Flat<{ -readonly [Name in keyof T]?: Input<T[Name]> }>;

/** The fields as answers show them. */
export type Shown<T> = Flat<
  { -readonly [Name in keyof T as T[Name] extends Optional ? never : Name]: Required<Input<T[Name]>> } & {
    -readonly [Name in keyof T as T[Name] extends Optional ? Name : never]?: Input<T[Name]>;
  }
>;

/** The rows that a change may name. */
export type Changeable<T> = { [Name in keyof T as T[Name] extends { fixed: true } ? never : Name]: T[Name] };
