// Owns: finding each setting in flags, environment and file, in this order, and refusing what has the wrong kind. What the
// settings mean together is src/config/config.ts, the table of them src/config/keys.ts.
// (S1) A flag wins over a variable, a variable over the file; an empty variable counts as absent.
// (S2) What is returned has the kind and passed the test of its key.

import { dirname } from "node:path";
import { PawlError } from "../base/errors.ts";
import { pathMistake } from "./paths.ts";
import { flagOf, refuse, shown, variableOf, written } from "./place.ts";
import type { Place } from "./place.ts";
import { allKeys, keysOfTable, memberFields, pluginFields } from "./keys.ts";
import type { KeySpec } from "./keys.ts";
import type { TomlFile } from "./toml.ts";

export type Sources = {
  readonly toml: TomlFile | undefined;
  /** By the flag's name without dashes: "api-listen". */
  readonly flags: Readonly<Record<string, string | undefined>>;
  readonly env: Readonly<Record<string, string | undefined>>;
};

export type Setting<T> = { readonly value: T; readonly place: Place };
/** One row of an array of tables; every field is a filled text. */
export type Row<Field extends string> = { readonly fields: Readonly<Record<Field, string>>; readonly place: Place };
type Table = Readonly<Record<string, unknown>>;

/** The setting of a text, integer, boolean or list key; undefined when no source has it (S1, S2). */
export function settingOf<T extends string | number | boolean | readonly string[]>(
  sources: Sources, key: KeySpec,
): Setting<T> | undefined {
  const found = findSetting(sources, key);
  if (!found) return undefined;
  const value = found.place.kind === "file" ? found.value : fromText(found.value as string, key);
  const elements: readonly unknown[] = key.kind === "list" && Array.isArray(value) ? value : [value];
  for (const element of elements) {
    const scalar = typeof element === "string" || typeof element === "number" || typeof element === "boolean";
    const isList = key.kind === "list" && !Array.isArray(value);
    if (isList || !scalar || !key.accepts(element)) refuseValue(found.place, key, element);
  }
  const folder = found.place.kind === "file" ? dirname(found.place.file) : ".";
  const mistake = key.expected === "a path" ? pathMistake(folder, value as string) : undefined;
  if (mistake !== undefined) refuse(found.place, key, `${shown(value)}: ${mistake}`);
  return { value: value as T, place: found.place };
}

function refuseValue(place: Place, key: KeySpec, value: unknown): never {
  refuse(place, key, `expected ${expectation(key)}${key.isSecret === true ? "" : `, got ${shown(value)}`}`);
}

function expectation(key: KeySpec): string {
  return key.kind === "list" ? `a list of ${key.expected}` : key.expected;
}

/** Like settingOf, for a key without default. */
export function requiredSetting(sources: Sources, key: KeySpec): Setting<string> {
  const setting = settingOf<string>(sources, key);
  if (setting) return setting;
  const otherwise = `${flagOf(key.path)} ${key.example} or ${variableOf(key.path)}=${key.example}`;
  const place = placeIn(sources.toml);
  if (place.kind === "file") refuse(place, key, "missing", `${written(place, key)}, ${otherwise}`);
  throw new PawlError("config", `${flagOf(key.path)}: missing; use ${otherwise}, or pass a file with --config`, { field: key.path });
}

/** Names all missing keys at once. A single one is left to requiredSetting. */
export function requireAll(sources: Sources, required: readonly KeySpec[]): void {
  const missing = required.filter((key) => findSetting(sources, key) === undefined);
  const [first] = missing;
  if (first === undefined || missing.length === 1) return;
  const flags = missing.map((key) => `${flagOf(key.path)} ${key.example}`).join(" ");
  const { toml } = sources;
  const problem = `${toml ? `${toml.file}: ` : ""}${missing.map(({ path }) => path).join(", ")}: missing`;
  const fix = toml ? `add them to this file, or use ${flags}` : `use ${flags}, or pass a file with --config`;
  throw new PawlError("config", `${problem}; ${fix}`, { field: first.path });
}

/** The file in which a key stands or would stand; without a file, its flag. */
export function placeIn(toml: TomlFile | undefined): Place {
  return toml ? { kind: "file", file: toml.file } : { kind: "flag" };
}

export function findSetting(sources: Sources, key: KeySpec): Setting<unknown> | undefined {
  const found = firstSetting(sources, key);
  const misplaced = key.isEnvOnly === true ? firstSetting({ ...sources, env: {} }, key) : undefined;
  if (misplaced === undefined) return found;
  const fix = `remove it, and ${written({ kind: "env" }, key)} in the environment`;
  refuse(misplaced.place, key, "after a rollback, the older Pawl would refuse to start with this", fix);
}

function firstSetting(sources: Sources, key: KeySpec): Setting<unknown> | undefined {
  const flag = sources.flags[flagOf(key.path).slice(2)];
  if (flag !== undefined) return { value: flag, place: { kind: "flag" } };
  const variable = sources.env[variableOf(key.path)];
  if (variable !== undefined && variable !== "") return { value: variable, place: { kind: "env" } };
  const value = key.path.split(".").reduce<unknown>((at, name) => (isTable(at) ? at[name] : undefined), sources.toml?.root);
  return value === undefined ? undefined : { value, place: placeIn(sources.toml) };
}

/** What cannot be read as the key's kind stays a text, which its test then refuses. */
function fromText(text: string, key: KeySpec): unknown {
  if (key.kind === "integer") return /^-?\d{1,15}$/.test(text) ? Number(text) : text;
  if (key.kind === "boolean") return text === "true" ? true : text === "false" ? false : text;
  if (key.kind === "list") return text.split(",").map((part) => part.trim()).filter((part) => part !== "");
  return text;
}

/** The rows of [[cluster.members]], or of the flag `id=peer/api,...`. */
export function memberRows(sources: Sources, key: KeySpec): Row<"id" | "peer" | "api">[] {
  return rowsOf(sources, key, memberFields, (part) => {
    const match = /^([^=]*)=([^/]*)\/(.*)$/.exec(part);
    return match ? { id: match[1], peer: match[2], api: match[3] } : undefined;
  });
}

/** The rows of [[plugins]], or of the flag `type=module,...`. */
export function pluginRows(sources: Sources, key: KeySpec): Row<"type" | "module">[] {
  return rowsOf(sources, key, pluginFields, (part) => {
    const match = /^([^=]*)=(.*)$/.exec(part);
    return match ? { type: match[1], module: match[2] } : undefined;
  });
}

function rowsOf<Field extends string>(
  sources: Sources, key: KeySpec, fields: readonly Field[], parse: (part: string) => Table | undefined,
): Row<Field>[] {
  const found = findSetting(sources, key);
  if (!found) return [];
  if (found.place.kind === "file") return rowsOfFile(found.value, sources.toml as TomlFile, key, fields);
  const parts = String(found.value).split(",").map((part) => part.trim()).filter((part) => part !== "");
  return parts.map((part) => {
    const table = parse(part) ?? refuse(found.place, key, `expected ${key.expected}, got ${shown(part)}`);
    return row(table, fields, key, found.place);
  });
}

function rowsOfFile<Field extends string>(value: unknown, toml: TomlFile, key: KeySpec, fields: readonly Field[]): Row<Field>[] {
  const place = placeIn(toml);
  const fix = `use [[${key.path}]] with ${fields.join(", ")}`;
  if (!Array.isArray(value)) refuse(place, key, `expected an array of tables, got ${shown(value)}`, fix);
  return value.map((table: unknown, at) => {
    if (!isTable(table)) refuse(place, key, `expected tables, got ${shown(table)}`, fix);
    refuseUnknown(toml, table, key.path, at + 1);
    return row(table, fields, key, { kind: "file", file: toml.file, row: at + 1 });
  });
}

function row<Field extends string>(table: Table, fields: readonly Field[], key: KeySpec, place: Place): Row<Field> {
  const entries = fields.map((field) => {
    const value = table[field];
    const fix = `set ${field} = "..." in this table`;
    if (value === undefined) refuse(place, key, "missing", fix, field);
    if (typeof value !== "string" || value === "") refuse(place, key, `expected a string, got ${shown(value)}`, fix, field);
    return [field, value] as const;
  });
  return { fields: Object.fromEntries(entries) as Record<Field, string>, place };
}

/** Refuses tables and keys that do not exist (K1). The arrays of tables check their own when they are read. */
export function checkShape(toml: TomlFile): void {
  refuseUnknown(toml, toml.root, "");
  for (const name of keysOfTable("")) {
    const table = toml.root[name];
    if (table === undefined || isArrayOfTables(name)) continue;
    if (!isTable(table)) {
      throw new PawlError("config", `${toml.file}: ${name}: expected a table, got ${shown(table)}; use [${name}] with its keys below it`);
    }
    refuseUnknown(toml, table, name);
  }
}

function refuseUnknown(toml: TomlFile, table: Table, title: string, rowNumber?: number): void {
  const known = keysOfTable(title);
  const unknown = Object.keys(table).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  if (title === "") {
    const list = known.map((name) => (isArrayOfTables(name) ? `[[${name}]]` : `[${name}]`)).join(", ");
    throw new PawlError("config", `${toml.file}: ${shown(unknown)}: unknown; the valid tables are ${list}`);
  }
  const shownTitle = rowNumber === undefined ? `[${title}]` : `[[${title}]] #${rowNumber}`;
  throw new PawlError("config", `${toml.file}: ${shownTitle} ${shown(unknown)}: unknown key; the valid keys are ${known.join(", ")}`);
}

function isArrayOfTables(path: string): boolean {
  return allKeys.some((key) => key.path === path);
}

function isTable(value: unknown): value is Table {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Date);
}
