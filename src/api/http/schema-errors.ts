// Explains why a value failed schema validation, with one message per field and suggestions for misspelled names.
// (A14) Errors are generated lazily up to a limit, so thousands of invalid fields cost no more than twenty.

import type { TSchema } from "typebox";
import { Value } from "typebox/value";
import { nearest } from "../../base/didyoumean.ts";
import { limits } from "../../limits.ts";
import type { FieldError } from "../problem.ts";
import { isObject } from "../../base/values.ts";

/** The parts of JSON Schema that schemas.ts uses. */
type SchemaNode = {
  readonly type?: string | readonly string[];
  readonly description?: string;
  readonly properties?: Readonly<Record<string, SchemaNode>>;
  readonly patternProperties?: Readonly<Record<string, SchemaNode>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: unknown;
  readonly maxProperties?: number;
  readonly propertyNames?: { readonly maxLength?: number };
  readonly items?: SchemaNode;
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly SchemaNode[];
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly minimum?: number;
  readonly maximum?: number;
};
type Fields = Readonly<Record<string, unknown>>;
type Place = { readonly path: string; readonly root: SchemaNode };
type Errors = Generator<FieldError, void, undefined>;

// oxfmt-ignore
/** Field names used by other tools, mapped to Pawl's. */
const aliases: Readonly<Record<string, string>> = {
  id: "job_id", name: "job_id", type: "job_type", kind: "job_type",
  tz: "timezone", time_zone: "timezone", interval: "every", run_at: "schedule_time",
  url: "payload.url", method: "payload.method", headers: "payload.headers", body: "payload.body",
  command: "payload.command", argv: "payload.argv", env: "payload.env", cwd: "payload.cwd",
  retries: "max_attempts", attempts: "max_attempts", tries: "max_attempts", max_retries: "max_attempts",
};

const SHOWN_CHARS = 40;

/** Returns the invalid fields, stopping once the display limit is exceeded (A14). `what` is the value's name in messages. */
export function mismatches(schema: TSchema, value: unknown, what: string): FieldError[] {
  const root = schema as SchemaNode;
  const errors: FieldError[] = [];
  for (const error of mismatch(root, value, { path: "", root })) {
    errors.push(error.field === "" ? { ...error, detail: `${what}: ${error.detail}` } : error);
    if (errors.length > limits.fieldErrorsShown) break;
  }
  return errors.length > 0 ? errors : [{ field: "", detail: `${what} doesn't match the schema in GET /openapi.json` }];
}

function* mismatch(form: SchemaNode, value: unknown, place: Place): Errors {
  const { path } = place;
  if (form.anyOf !== undefined) yield* unionMismatch(form.anyOf, value, place);
  else if (form.enum !== undefined) yield* enumMismatch(form.enum, value, path);
  else if (form.type === undefined) return;
  else if (!isOfType(form.type, value)) yield wrongKind(form, value, path);
  else if (typeof value === "string") yield* textMismatch(form, value, path);
  else if (typeof value === "number") yield* numberMismatch(form, value, path);
  else if (Array.isArray(value)) yield* listMismatch(form, value, place);
  else if (isObject(value)) yield* objectMismatch(form, value, place);
}

/** Reports errors for the anyOf branch that matches the value's type, or else for the first branch. */
function* unionMismatch(forms: readonly SchemaNode[], value: unknown, place: Place): Errors {
  if (forms.some((form) => mismatch(form, value, place).next().done)) return;
  const own = forms.find(({ type }) => type !== undefined && isOfType(type, value)) ?? forms[0];
  if (own !== undefined) yield* mismatch(own, value, place);
}

function* objectMismatch(form: SchemaNode, value: Fields, place: Place): Errors {
  const { properties = {}, patternProperties = {}, required = [], maxProperties = Number.POSITIVE_INFINITY } = form;
  const patterns = Object.entries(patternProperties);
  const names = Object.keys(value);
  for (const name of required) if (!Object.hasOwn(value, name)) yield fieldError(joinPath(place.path, name), "is required");
  if (names.length > maxProperties) yield fieldError(place.path, `has ${names.length} entries; the limit is ${maxProperties}`);
  const { maxLength: nameMax = Number.POSITIVE_INFINITY } = form.propertyNames ?? {};
  for (const name of names) {
    if (name.length > nameMax) yield fieldError(place.path, `the name ${preview(name)} is longer than ${nameMax} characters`);
    const path = joinPath(place.path, name);
    const ofPattern = patterns.find(([pattern]) => new RegExp(pattern, "u").test(name))?.[1];
    const own = Object.hasOwn(properties, name) ? properties[name] : ofPattern;
    if (own !== undefined) yield* mismatch(own, value[name], { path, root: place.root });
    else if (patterns.length > 0)
      yield fieldError(path, `is not a valid name; use 1 to ${limits.labelKeyMaxChars} letters, digits, . _ / or -`);
    else if (form.additionalProperties === false)
      yield { ...fieldError(path, `unknown field${suggestField(name, form, place)}`), reason: "unknown_field" };
  }
}

/** Returns a hint like "; did you mean priority?". Tries sibling fields, then aliases, then the rest of the schema. */
function suggestField(name: string, { properties = {} }: SchemaNode, { path, root }: Place): string {
  const near = nearest(name, Object.keys(properties));
  const known = near === undefined ? elsewhere(name, fieldPaths(root, "")) : joinPath(path, near);
  return known === undefined ? "" : `; did you mean ${known}?`;
}

function elsewhere(name: string, places: readonly string[]): string | undefined {
  const other = aliases[name.toLowerCase()] ?? name;
  if (other.startsWith("payload.") && places.includes("payload")) return other;
  const last = (place: string): string => place.slice(place.lastIndexOf(".") + 1);
  const near = nearest(other, places.map(last));
  return places.find((place) => last(place) === near);
}

function fieldPaths({ properties = {} }: SchemaNode, path: string): string[] {
  return Object.entries(properties).flatMap(([name, form]) => [joinPath(path, name), ...fieldPaths(form, joinPath(path, name))]);
}

function* listMismatch(form: SchemaNode, value: readonly unknown[], { path, root }: Place): Errors {
  const { items = {}, minItems = 0, maxItems = Number.POSITIVE_INFINITY } = form;
  if (value.length < minItems) yield fieldError(path, `needs at least ${minItems} ${minItems === 1 ? "entry" : "entries"}`);
  if (value.length > maxItems) {
    const advice = path === "depends_on" ? ". Split them into groups, add a job after each group, and depend on those jobs" : "";
    yield fieldError(path, `has ${value.length} entries; the limit is ${maxItems}${advice}`);
  }
  for (const [at, item] of value.entries()) yield* mismatch(items, item, { path: joinPath(path, String(at)), root });
}

function* textMismatch(form: SchemaNode, value: string, path: string): Errors {
  // Use the library here, so characters are counted the same way as in validation.
  const fits: boolean = Value.Check(form as TSchema, value);
  if (fits) return;
  const { minLength = 0, maxLength = Number.POSITIVE_INFINITY, description = "another format" } = form;
  if (value.length < minLength) yield fieldError(path, "is empty");
  else if (value.length > maxLength) yield fieldError(path, `has ${value.length} characters; the limit is ${maxLength}`);
  else yield fieldError(path, `expected ${description}, got ${preview(value)}`);
}

function* numberMismatch(form: SchemaNode, value: number, path: string): Errors {
  const { minimum = Number.NEGATIVE_INFINITY, maximum = Number.POSITIVE_INFINITY } = form;
  if (value >= minimum && value <= maximum) return;
  yield fieldError(path, `expected ${Number.isFinite(maximum) ? `${minimum} to ${maximum}` : `${minimum} or more`}, got ${value}`);
}

function* enumMismatch(words: readonly unknown[], value: unknown, path: string): Errors {
  if (words.includes(value)) return;
  const texts = words.map(String);
  const near = typeof value === "string" ? nearest(value, texts) : undefined;
  yield fieldError(path, `must be one of ${texts.join(", ")}, not ${preview(value)}${near === undefined ? "" : `; did you mean ${near}?`}`);
}

const kinds: Readonly<Record<string, string>> = {
  object: "an object",
  array: "a list",
  string: "a string",
  number: "a number",
  integer: "a whole number",
  boolean: "true or false",
};

function wrongKind({ type = [], description, properties }: SchemaNode, value: unknown, path: string): FieldError {
  const [kind = "", ...others] = [type].flat();
  const first = Object.keys(properties ?? {})[0];
  const like = kind === "object" && first !== undefined ? ` like {${JSON.stringify(first)}: ...}` : "";
  const hint = kind === "string" && description !== undefined ? ` (${description})` : like;
  const also = others.map((other) => ` or ${kinds[other] ?? other}`).join("");
  return fieldError(path, `expected ${kinds[kind] ?? kind}${hint}${also}, got ${preview(value)}`);
}

function preview(value: unknown): string {
  if (Array.isArray(value)) return "a list";
  if (isObject(value)) return "an object";
  const text = value === undefined ? "nothing" : JSON.stringify(value);
  return text.length <= SHOWN_CHARS ? text : `${text.slice(0, SHOWN_CHARS)}...`;
}

function isOfType(type: string | readonly string[], value: unknown): boolean {
  if (typeof type !== "string") return type.some((each) => isOfType(each, value));
  if (type === "object") return isObject(value);
  if (type === "array") return Array.isArray(value);
  if (type === "integer") return Number.isInteger(value);
  return type === "null" ? value === null : typeof value === type;
}

function joinPath(path: string, name: string): string {
  return path === "" ? name : `${path}.${name}`;
}

function fieldError(field: string, detail: string): FieldError {
  return { field, detail: field === "" ? detail : `${field}: ${detail}` };
}

// Fixes input that failed validation, if the intent is clear. It handles enum values in the wrong case, like "HIGH", and optional fields
// that are null.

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
