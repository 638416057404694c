// Turns the OpenAPI document's JSON schemas into Python 3.9 types, with a TypedDict for each object. A named schema keeps its name, and
// any other object is named after the place where it stands. So no name depends on which other fields there are, or on their order.

import assert from "node:assert/strict";

export type JsonSchema = {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly JsonSchema[];
  readonly items?: JsonSchema;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: JsonSchema | boolean;
};

type PythonField = { readonly name: string; readonly type: string; readonly isRequired: boolean };

const LINE_MAX = 140;
const scalars: Readonly<Record<string, string>> = { string: "str", integer: "int", number: "float", boolean: "bool", null: "None" };
const keywords = new Set(
  (
    "and as assert async await break class continue def del elif else except finally for from global if import in is lambda nonlocal not " +
    "or pass raise return try while with yield"
  ).split(" "),
);

export function identifier(name: string): string {
  const plain = name.replaceAll(/\W/g, "_");
  return keywords.has(plain) ? `${plain}_` : plain;
}

export function pascal(name: string): string {
  return name.replaceAll(/(?:^|[^A-Za-z0-9]+)(.)/g, (_, first: string) => first.toUpperCase());
}

/** Breaks a long line after commas. Python allows that, because every comma of the generated code is inside brackets. */
export function wrapLine(line: string): string {
  const indent = `${/^ */.exec(line)?.[0] ?? ""}        `;
  const lines: string[] = [];
  let rest = line;
  while (rest.length > LINE_MAX && rest.lastIndexOf(", ", LINE_MAX - 1) > 0) {
    const at = rest.lastIndexOf(", ", LINE_MAX - 1);
    lines.push(rest.slice(0, at + 1));
    rest = indent + rest.slice(at + 2);
  }
  return [...lines, rest].join("\n");
}

export class PythonTypes {
  /** The generated type definitions, in dependency order. */
  readonly definitions: string[] = [];
  private readonly components: Readonly<Record<string, JsonSchema>>;
  /** The names of the named schemas, by their text. A route may spell one out. */
  private readonly named: ReadonlyMap<string, string>;
  private readonly names = new Set<string>();

  constructor(components: Readonly<Record<string, JsonSchema>>) {
    this.components = components;
    this.named = new Map(Object.entries(components).map(([name, schema]) => [JSON.stringify(schema), name]));
    for (const name of Object.keys(components)) this.component(name);
  }

  /** Returns the Python type annotation for a schema. If a new object type has to be defined, it is called `name`. */
  of(schema: JsonSchema, name: string): string {
    if (schema.$ref !== undefined) return this.component(schema.$ref.slice(schema.$ref.lastIndexOf("/") + 1));
    if (schema.enum !== undefined) return `Literal[${schema.enum.map(literal).join(", ")}]`;
    if (schema.anyOf !== undefined) return union(schema.anyOf.map((each, at) => this.of(each, at === 0 ? name : `${name}${at + 1}`)));
    if (typeof schema.type === "object") return union(schema.type.map((type) => this.of({ ...schema, type }, name)));
    if (schema.type === "array") return `list[${this.of(schema.items ?? {}, `${name}Item`)}]`;
    if (schema.type !== "object") return scalars[schema.type ?? ""] ?? "Any";
    if (Object.keys(schema.properties ?? {}).length > 0) return this.object(schema, name);
    const values = typeof schema.additionalProperties === "object" ? schema.additionalProperties : {};
    return `dict[str, ${this.of(values, `${name}Value`)}]`;
  }

  /** Like `of`, but prefixes generated type names with `types.`, for use outside types.py. */
  qualified(schema: JsonSchema, name: string): string {
    return this.of(schema, name).replaceAll(/"[^"]*"|\w+/g, (word) => (this.names.has(word) ? `types.${word}` : word));
  }

  private component(name: string): string {
    if (this.names.has(name)) return name;
    const schema = this.components[name];
    assert.ok(schema, `no schema is named ${name}`);
    const type = this.of(schema, schema.type === "object" ? name : `${name}Form`);
    if (type !== name) this.define(name, wrapLine(`${name} = ${type}`));
    return name;
  }

  private object(schema: JsonSchema, name: string): string {
    const named = this.named.get(JSON.stringify(schema));
    if (named !== undefined && !Object.hasOwn(this.components, name)) return this.component(named);
    const fields = Object.entries(schema.properties ?? {}).map(([field, value]) => ({
      name: field,
      type: this.of(value, name + pascal(field)),
      isRequired: schema.required?.includes(field) === true,
    }));
    const [required, optional] = [fields.filter((field) => field.isRequired), fields.filter((field) => !field.isRequired)];
    if (required.length === 0 || optional.length === 0) return this.define(name, typedDict(name, fields));
    // Python 3.9 has no NotRequired, so required and optional fields go into two base classes.
    const parts = [typedDict(`_${name}Required`, required), typedDict(`_${name}Optional`, optional)];
    return this.define(name, [...parts, `${wrapLine(`class ${name}(_${name}Required, _${name}Optional):`)}\n    pass`].join("\n\n\n"));
  }

  private define(name: string, text: string): string {
    assert.ok(!this.names.has(name), `two Python types would be named ${name}`);
    this.names.add(name);
    this.definitions.push(text);
    return name;
  }
}

function typedDict(name: string, fields: readonly PythonField[]): string {
  const total = fields.every((field) => field.isRequired) ? "" : ", total=False";
  if (fields.every((field) => identifier(field.name) === field.name)) {
    return [`class ${name}(TypedDict${total}):`, ...fields.map((field) => wrapLine(`    ${field.name}: ${field.type}`))].join("\n");
  }
  const entries = fields.map((field) => wrapLine(`    "${field.name}": ${field.type},`));
  return [`${name} = TypedDict("${name}", {`, ...entries, `}${total})`].join("\n");
}

function literal(value: unknown): string {
  if (value === null) return "None";
  return typeof value === "boolean" ? pascal(String(value)) : JSON.stringify(value);
}

function union(types: readonly string[]): string {
  const distinct = [...new Set(types)];
  if (distinct.includes("Any")) return "Any";
  const some = distinct.filter((type) => type !== "None");
  const joined = some.length === 1 ? some.join("") : `Union[${some.join(", ")}]`;
  return some.length < distinct.length ? `Optional[${joined}]` : joined;
}
