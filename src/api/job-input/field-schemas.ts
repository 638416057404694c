// Generates the request and response schemas of a job's fields from the table in definition/fields.ts.

import Type from "typebox";
import type { TOptional, TSchema, TUnsafe } from "typebox";
import type { FieldKind } from "../../definition/fields.ts";
import { inputFields, shownFields, type ChangeableFields, type Field, type NewFields, type ShownFields } from "../../definition/table.ts";
import { limits } from "../../limits.ts";
import { closed, text, unlisted } from "../../protocol/schema-parts.ts";

type Shapes<T> = { [Name in keyof T]-?: undefined extends T[Name] ? TOptional<TUnsafe<Exclude<T[Name], undefined>>> : TUnsafe<T[Name]> };

export const LABEL_KEY_CHARS = `[A-Za-z0-9._/-]{1,${limits.labelKeyMaxChars}}`;
const tag = Type.String({ minLength: 1, maxLength: limits.tagMaxChars });

export const duration = Type.String({ maxLength: 64, description: "a duration like 30s, 1h30m or PT30S" });

export function labelsUpTo(maxProperties: number): TUnsafe<Readonly<Record<string, string>>> {
  const value = Type.String({ maxLength: limits.labelValueMaxChars });
  return Type.Unsafe(Type.Record(Type.String({ pattern: `^${LABEL_KEY_CHARS}$` }), value, { ...closed, maxProperties }));
}

const inputValues = Type.Record(text, Type.String({ maxLength: limits.inputValueMaxChars }), {
  maxProperties: limits.inputsMax,
  propertyNames: { maxLength: limits.inputNameMaxChars },
  description: "Strings by name. In a job, these are the defaults, and an empty string means no default",
});

type Shaper = (field: Field) => TSchema;
const integer: Shaper = ({ schema }) => Type.Integer(schema);
const number: Shaper = ({ schema }) => Type.Number(schema);
const count: Shaper = () => Type.Integer({ minimum: 0 });

/** Schema builders for each field kind: [request, response]. Response schemas omit limits, which a later release may raise. */
const shapers: Readonly<Record<FieldKind, readonly [Shaper, Shaper]>> = {
  word: [({ words = [] }) => Type.Enum([...words]), () => text],
  text: [({ schema }) => Type.String(schema), () => text],
  boolean: [({ schema }) => Type.Boolean(schema), () => Type.Boolean()],
  integer: [integer, count],
  mebibytes: [integer, count],
  number: [number, () => Type.Number()],
  processors: [number, () => Type.Number()],
  duration: [() => duration, () => text],
  tags: [() => Type.Array(tag, { maxItems: limits.tagsMax }), () => Type.Array(text)],
  labels: [() => labelsUpTo(limits.labelsMax), () => Type.Record(text, text)],
  inputs: [() => inputValues, () => Type.Record(text, text)],
  group: [({ parts }) => Type.Object(inputsOf(parts), closed), ({ parts }) => Type.Object(outputsOf(parts))],
};

function shapeFor(field: Field, side: 0 | 1): TSchema {
  const shape = shapers[field.kind][side](field);
  return field.use === "internal" ? Type.Unsafe({ ...shape, ...unlisted }) : shape;
}

const inputOf: Shaper = (field) => shapeFor(field, 0);

function inputsOf(fields: readonly Field[]): Record<string, TSchema> {
  return Object.fromEntries(fields.map((field) => [field.name, Type.Optional(inputOf(field))]));
}

function outputsOf(fields: readonly Field[]): Record<string, TSchema> {
  return Object.fromEntries(
    fields.map((field) => {
      const shape = field.optional && field.kind === "group" ? inputOf(field) : shapeFor(field, 1);
      return [field.name, field.optional ? Type.Optional(shape) : shape];
    }),
  );
}

export const newShapes = inputsOf(inputFields) as Shapes<NewFields>;
export const changeableShapes = inputsOf(inputFields.filter(({ fixed }) => !fixed)) as Shapes<ChangeableFields>;
export const shownShapes = outputsOf(shownFields) as Shapes<ShownFields>;

export function shapeOf<Name extends keyof NewFields>(name: Name): TUnsafe<NonNullable<NewFields[Name]>> {
  return Type.Unsafe(inputOf(inputFields.find((field) => field.name === name) as Field));
}
