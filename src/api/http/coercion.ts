// Fixes input that failed validation, if the intent is clear. It handles enum values in the wrong case, like "HIGH", and optional fields
// that are null.

import type { TSchema } from "typebox";
import type { SchemaNode } from "./schema-errors.ts";

/** Coerces the value to match the schema where the intent is clear. Doesn't modify the original. */
export function respelled(schema: TSchema, value: unknown): unknown {
  return coerceNode(schema as SchemaNode, value);
}

/** Dropping a null from a filter would widen the selection. */
function coerceNode(node: SchemaNode, value: unknown, isFilter = false): unknown {
  if (typeof value === "string") return matchEnum(node.enum, value);
  if (Array.isArray(value)) return node.items === undefined ? value : value.map((item) => coerceNode(node.items as SchemaNode, item));
  const { properties, required = [] } = node;
  if (typeof value !== "object" || value === null || properties === undefined) return value;
  // If the schema allows null, keep the nulls instead of dropping them. In an update, for example, null resets a field.
  const hasMeaning = isFilter || Object.values(properties).some(isNullable);
  const fields = Object.entries(value).flatMap(([name, field]: [string, unknown]) => {
    const own = Object.hasOwn(properties, name) ? properties[name] : undefined;
    if (own === undefined) return [[name, field] as const];
    const isLeftOut = field === null && !hasMeaning && !required.includes(name) && (own.type ?? own.enum) !== undefined;
    return isLeftOut ? [] : [[name, coerceNode(own, field, name === "select")] as const];
  });
  return Object.fromEntries(fields);
}

function isNullable({ type }: SchemaNode): boolean {
  return type !== undefined && [type].flat().includes("null");
}

function matchEnum(words: readonly unknown[] | undefined, value: string): string {
  if (words === undefined || words.includes(value)) return value;
  const plain = value.trim().toLowerCase().replaceAll("-", "_");
  return words.includes(plain) ? plain : value;
}
