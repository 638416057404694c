// A refusal is the name of a row in refusal-table.ts, with values. Apply makes refusals, and they are worded on their way to a caller.

import { PawlError, type ErrorCode } from "../base/errors.ts";
import type { oldClauses, oldRefusals } from "../migrations/old-wording.ts";
import { clauseTable, refusalTable, type ClauseName, type RefusalName, type RefusalRow, type RefusalText } from "./refusal-table.ts";

type Value = string | number | Phrase;

/** A refusal or a clause. */
export type Phrase = { readonly name: RefusalName | ClauseName | "quoted"; readonly values: Readonly<Record<string, Value>> };
export type NamedRefusal = Phrase & { readonly code: ErrorCode; readonly field?: string };
export type WordedRefusal = { readonly code: ErrorCode; readonly message: string; readonly field?: string; readonly reason?: string };

type Placeholders<Text> = Text extends readonly (infer Part)[]
  ? Placeholders<Part>
  : Text extends `${string}{${infer Key}}${infer Rest}`
    ? Key | Placeholders<Rest>
    : never;
type OldText<Name> = (typeof oldRefusals & typeof oldClauses)[Name & (keyof typeof oldRefusals | keyof typeof oldClauses)];
/** The compiler demands exactly the values that a row names, today or in the wording of 0.8.0. */
type ValuesFor<Text> = [Placeholders<Text>] extends [never] ? [] : [values: Readonly<Record<Placeholders<Text>, Value>>];
export type RefusalValues<Name extends RefusalName> = ValuesFor<(typeof refusalTable)[Name]["text"] | OldText<Name>>;

export const PLACEHOLDER = /\{(\w+)\}/g;

const rows: Readonly<Partial<Record<string, RefusalRow>>> = refusalTable;
const clauses: Readonly<Partial<Record<string, RefusalText>>> = clauseTable;

export function refusal<Name extends RefusalName>(name: Name, ...[values]: RefusalValues<Name>): NamedRefusal {
  const { code, field }: RefusalRow = refusalTable[name];
  return { code, name, values: values ?? {}, ...(field !== undefined && { field }) };
}

export function clause<Name extends ClauseName>(name: Name, ...[values]: ValuesFor<(typeof clauseTable)[Name] | OldText<Name>>): Phrase {
  return { name, values: values ?? {} };
}

/** Passes on a text that has no row, such as a run's error. Nothing may decide by it. */
export function quoted(code: ErrorCode, text: string, field?: string): NamedRefusal {
  return { code, name: "quoted", values: { text }, ...(field !== undefined && { field }) };
}

/** False for a name that only a newer member knows. */
export function hasWording({ name, values }: Phrase): boolean {
  const isKnown = name === "quoted" || name in rows || name in clauses;
  return isKnown && Object.values(values).every((value) => typeof value !== "object" || hasWording(value));
}

export function wording({ name, values }: Phrase): string {
  return filled(rows[name]?.text ?? clauses[name] ?? "{text}", values, wording);
}

export function joined(text: RefusalText): string {
  return typeof text === "string" ? text : text.join(" ");
}

/** `word` words the clauses among the values. */
export function filled(text: RefusalText, values: Phrase["values"], word: (phrase: Phrase) => string): string {
  return joined(text).replaceAll(PLACEHOLDER, (_, key: string) => {
    const value = values[key];
    return typeof value === "object" ? word(value) : String(value);
  });
}

export function worded(why: NamedRefusal): WordedRefusal {
  const { code, field } = why;
  const reason = rows[why.name]?.reason;
  return { code, message: wording(why), ...(reason !== undefined && { reason }), ...(field !== undefined && { field }) };
}

/** Keeps its refusal, so that a member that forwarded the change can word it itself. */
export class RefusalError extends PawlError {
  readonly refusal: NamedRefusal;

  constructor(why: NamedRefusal) {
    const { code, message, field, reason } = worded(why);
    super(code, message, { field, reason });
    this.refusal = why;
  }
}
