// Generates job flags and their help from the table in definition/fields.ts, and converts their values for the API.

import { Option } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { FieldKind } from "../../definition/fields.ts";
import { cliFields, leavesOf, type Field, type FieldValues } from "../../definition/table.ts";
import { isoOfTyped } from "../durations.ts";
import { defined, pairs, type JobBody } from "./payload.ts";
import type { InputValues } from "../../definition/inputs.ts";

const MIB_PER_GIB = 1_024;
const hints: Readonly<Partial<Record<FieldKind, string>>> = {
  tags: ", comma-separated",
  labels: "; can be repeated",
  mebibytes: "; 2g works too",
  inputs: "; can be repeated",
};

export function collect(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

/** Splits "a=1,b=2" into pairs, but keeps commas inside a value. */
export function labelList(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...value.split(/,(?=[^,=]+=)/)];
}

export function fieldOptions(isNewJob: boolean): readonly Option[] {
  return leavesOf(cliFields.filter(({ fixed }) => isNewJob || !fixed)).flatMap(({ flag, help, kind, words, sets }) => {
    if (flag === undefined) return [];
    const choices = words === undefined || sets !== undefined ? "" : `: ${words.join(", ")}`;
    const option = new Option(flag, `${help}${choices}${hints[kind] ?? ""}`);
    return kind === "tags" || kind === "labels" || kind === "inputs" ? option.argParser(collect) : option;
  });
}

export function typedValues(flags: FieldValues, fields: readonly Field[] = cliFields): JobBody {
  return defined(Object.fromEntries(fields.map((field) => [field.name, typedValue(flags, field)])));
}

function typedValue(flags: FieldValues, { kind, parts, flag, sets }: Field): unknown {
  if (kind === "group") {
    const values = typedValues(flags, parts);
    return Object.keys(values).length === 0 ? undefined : values;
  }
  if (flag === undefined) return undefined;
  const option = new Option(flag);
  const [typed, name] = [flags[option.attributeName()], `--${option.name()}`];
  if (typed === undefined) return undefined;
  if (kind === "labels") return pairs(typed as string[], "=", name);
  if (kind === "inputs") return declaredInputs(typed as string[]);
  if (kind === "tags")
    return (typed as string[])
      .flatMap((text) => text.split(","))
      .map((tag) => tag.trim())
      .filter((tag) => tag !== "");
  if (typeof typed !== "string") return sets ?? typed;
  if (kind === "duration") return isoOfTyped(typed, name);
  if (kind === "integer") return numberOf(typed, name);
  if (kind === "number" || kind === "processors") return numberOf(typed, name, /^\d{0,4}(\.\d{1,3})?$(?<=\d)/);
  return kind === "mebibytes" ? mebibytesOf(typed, name) : typed;
}

export function numberOf(text: string | undefined, flag: string, form = /^\d{1,9}$/): number | undefined {
  if (text === undefined) return undefined;
  if (form.test(text)) return Number(text);
  throw new PawlError("invalid", `${flag}: expected a number, got ${JSON.stringify(text)}`);
}

/** Parses a number of MiB, or a Docker-style size like 2g. */
function mebibytesOf(text: string, flag: string): number {
  const [, count, unit = "m"] = /^(\d{1,9})([mg])?(?:i?b)?$/i.exec(text) ?? [];
  if (count === undefined) throw new PawlError("invalid", `${flag}: expected MiB like 512, or 2g, got ${JSON.stringify(text)}`);
  return Number(count) * (unit.toLowerCase() === "g" ? MIB_PER_GIB : 1);
}

// Parses --input and --set. Unlike label values, input values aren't trimmed.

/** Parses input declarations like "month" (no default) or "month=11" (with a default). */
function declaredInputs(texts: readonly string[]): InputValues {
  return Object.fromEntries(texts.map((text) => split(text) ?? [text, ""]));
}

export function setInputs(texts: readonly string[]): InputValues {
  return Object.fromEntries(
    texts.map((text) => {
      const pair = split(text);
      if (pair === undefined) throw new PawlError("invalid", `--set: expected name=value, got ${JSON.stringify(text)}`);
      return pair;
    }),
  );
}

function split(text: string): readonly [string, string] | undefined {
  const at = text.indexOf("=");
  return at < 1 ? undefined : [text.slice(0, at), text.slice(at + 1)];
}
