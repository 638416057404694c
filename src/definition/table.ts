// The rows of fields.ts as lists to walk, with what each row leaves unsaid filled in. The dashboard loads this too.

import { policyRows, propertyRows } from "./fields.ts";
import type { Changeable, FieldRow, Inputs, FieldKind, FieldRows, Shown } from "./row.ts";

type AllRows = typeof policyRows & typeof propertyRows;
export type NewFields = Inputs<AllRows>;
export type ChangeableFields = Inputs<Changeable<AllRows>>;
export type GroupFields = Inputs<{ [Name in keyof AllRows as AllRows[Name] extends { kind: "group" } ? Name : never]: AllRows[Name] }>;
/** That a job is paused shows in its status. */
export type ShownFields = Shown<Omit<AllRows, "paused">>;

/** Values by name or by key, where the rows decide which there are. */
export type FieldValues = Readonly<Record<string, unknown>>;

export type Field = Omit<FieldRow, "parts"> & {
  readonly name: string;
  /** Like "retry.jitter". */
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
    // One shape for all keeps the loops over fields fast.
    const head = { name, path: prefix + name, key: row.key, kind: row.kind, optional: row.optional, isPolicy, omitted, parts };
    return Object.assign(head, row, { omitted, default: initial, parts }) as Field;
  });
}

/** By key, without the optional fields. */
export function valuesOf(fields: readonly Field[], which: "omitted" | "default"): FieldValues {
  return Object.fromEntries(fields.filter(({ optional }) => !optional).map((field) => [field.key, field[which]]));
}

export const policyFields: readonly Field[] = fieldsOf(policyRows, true);
export const propertyFields: readonly Field[] = fieldsOf(propertyRows, false);
export const allFields: readonly Field[] = [...policyFields, ...propertyFields];
export const groupNames: readonly string[] = allFields.filter(({ kind }) => kind === "group").map(({ name }) => name);

/** Released requests and answers each have their own order of fields, and keep it. Newer fields follow. */
function inOrder(names: string): readonly Field[] {
  const released = names.split(" ").flatMap((name) => allFields.filter((field) => field.name === name));
  return [...new Set([...released, ...allFields])];
}

export const inputFields: readonly Field[] = inOrder(
  "keep_result priority description labels retry timeout heartbeat_timeout overlap max_concurrent concurrency_key queue resources " +
    "misfire delivery placement namespace paused",
);
export const shownFields: readonly Field[] = inOrder(
  "priority namespace description labels overlap delivery timeout heartbeat_timeout retry misfire placement queue max_concurrent " +
    "concurrency_key resources keep_result",
).filter(({ name }) => name !== "paused");
/** An Idempotency-Key belongs to the bytes of a body, so the same flags must keep making the same body. */
export const typedFields: readonly Field[] = inOrder(
  "priority description labels timeout heartbeat_timeout overlap misfire delivery placement max_concurrent concurrency_key queue " +
    "namespace resources retry paused keep_result",
);

/** With each group replaced by its parts. */
export function leavesOf(fields: readonly Field[]): readonly Field[] {
  return fields.flatMap((field) => (field.kind === "group" ? field.parts : [field]));
}

/** Whether the stored form leaves this value out. */
export function isOmitted(field: Field, value: unknown): boolean {
  if (value === undefined || value === field.omitted) return true;
  if (typeof value !== "object") return false;
  if (field.kind === "group") return field.parts.every((part) => isOmitted(part, (value as FieldValues)[part.key]));
  for (const _ in value) return false;
  return true;
}
