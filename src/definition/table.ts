// Turns the field definitions in fields.ts into lists, and fills in their defaults. The dashboard imports this file too.

import {
  policyRows,
  propertyRows,
  type Changeable,
  type FieldKind,
  type FieldRow,
  type FieldRows,
  type Inputs,
  type Public,
  type Shown,
} from "./fields.ts";

type AllRows = Public<typeof policyRows & typeof propertyRows>;
export type NewFields = Inputs<AllRows>;
export type ChangeableFields = Inputs<Changeable<AllRows>>;
export type GroupFields = Inputs<{ [Name in keyof AllRows as AllRows[Name] extends { kind: "group" } ? Name : never]: AllRows[Name] }>;
/** The fields in a response. `paused` is left out, because the job's status already shows it. */
export type ShownFields = Shown<Omit<AllRows, "paused">>;

/** Field values, keyed by either API name or internal key. */
export type FieldValues = Readonly<Record<string, unknown>>;

export type Field = Omit<FieldRow, "parts"> & {
  readonly name: string;
  /** The field's full name, such as "retry.jitter". */
  readonly path: string;
  readonly isPolicy: boolean;
  readonly parts: readonly Field[];
};

const empty: Readonly<Partial<Record<FieldKind, unknown>>> = { text: "", boolean: false, tags: [], labels: {}, inputs: {} };

function fieldsOf(rows: FieldRows, isPolicy: boolean, prefix = ""): readonly Field[] {
  return Object.entries(rows).map(([name, row]) => {
    const parts = fieldsOf(row.parts ?? {}, isPolicy, `${name}.`);
    const omitted = row.parts ? valuesOf(parts, "omitted") : (row.omitted ?? empty[row.kind] ?? 0);
    const initial = row.parts ? valuesOf(parts, "default") : (row.default ?? omitted);
    // Giving every field the same object shape keeps loops over them fast.
    const head = { name, path: prefix + name, key: row.key, kind: row.kind, optional: row.optional, isPolicy, omitted, parts };
    return Object.assign(head, row, { omitted, default: initial, parts }) as Field;
  });
}

export function valuesOf(fields: readonly Field[], which: "omitted" | "default"): FieldValues {
  return Object.fromEntries(fields.filter(({ optional }) => !optional).map((field) => [field.key, field[which]]));
}

export const policyFields: readonly Field[] = fieldsOf(policyRows, true);
export const propertyFields: readonly Field[] = fieldsOf(propertyRows, false);
const apiFields: readonly Field[] = [...policyFields, ...propertyFields].filter(({ use }) => use !== "stored");
/** The fields that users can choose. */
export const allFields: readonly Field[] = apiFields.filter(({ use }) => use === undefined);
export const groupNames: readonly string[] = allFields.filter(({ kind }) => kind === "group").map(({ name }) => name);

/** Returns `fields`, starting with `names`, so that requests and responses keep the field order of earlier releases. */
function inOrder(names: string, fields: readonly Field[] = apiFields): readonly Field[] {
  const released = names.split(" ").flatMap((name) => fields.filter((field) => field.name === name));
  return [...new Set([...released, ...fields])];
}

export const inputFields: readonly Field[] = inOrder(
  "keep_result priority description labels retry timeout heartbeat_timeout overlap max_concurrent concurrency_key queue resources " +
    "misfire delivery placement namespace paused",
);
export const shownFields: readonly Field[] = inOrder(
  "priority namespace description labels overlap delivery timeout heartbeat_timeout retry misfire placement queue max_concurrent " +
    "concurrency_key resources keep_result",
).filter(({ name }) => name !== "paused");
/** The CLI's field order. Don't change it: the same flags must produce the same request body, or an Idempotency-Key won't match. */
export const cliFields: readonly Field[] = inOrder(
  "priority description labels timeout heartbeat_timeout overlap misfire delivery placement max_concurrent concurrency_key queue " +
    "namespace resources retry paused keep_result",
  allFields,
);

export function leavesOf(fields: readonly Field[]): readonly Field[] {
  return fields.flatMap((field) => (field.kind === "group" ? field.parts : [field]));
}

export function isOmitted(field: Field, value: unknown): boolean {
  if (value === undefined || value === field.omitted) return true;
  if (typeof value !== "object") return false;
  if (field.kind === "group") return field.parts.every((part) => isOmitted(part, (value as FieldValues)[part.key]));
  for (const _ in value) return false;
  return true;
}
