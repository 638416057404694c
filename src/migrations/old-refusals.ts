// Converts between a refusal and the sentence that stood for it up to 0.8.0: in stored data, and in replies between members.

import type { ErrorCode } from "../base/errors.ts";
import { supports } from "../base/state-versions.ts";
import { refusalTable, type RefusalName, type RefusalText } from "../jobs/refusal-table.ts";
import { filled, joined, PLACEHOLDER, quoted, wording, type Phrase, type NamedRefusal } from "../jobs/refusals.ts";
import { oldClauses, olderClauses, oldRefusals } from "./old-wording.ts";

export type OldRefusal = { readonly code: ErrorCode; readonly message: string; readonly field?: string | undefined };
export type StoredRefusal = NamedRefusal | OldRefusal;

type Texts = Readonly<Partial<Record<string, RefusalText>>>;

const texts: Texts = { ...oldRefusals, ...oldClauses, quoted: "{text}" };
const olderTexts: Texts = { ...texts, ...olderClauses };

/** The text that apply may store, since it never changes. It also serves where a refusal becomes a run's error. */
export function frozenText({ name, values }: Phrase, version: number): string {
  const text = (supports(version, "namedCancels") ? texts : olderTexts)[name] ?? name.replaceAll("_", " ");
  return filled(text, values, (each) => frozenText(each, version));
}

/** What a member of 0.8.0 needs to find the reason. */
export function forwardedText(phrase: Phrase): string {
  const text = texts[phrase.name];
  return text === undefined ? wording(phrase) : filled(text, phrase.values, forwardedText);
}

export function storedRefusal(why: NamedRefusal, version: number): StoredRefusal {
  const { code, name, values } = why;
  return supports(version, "reasonCodes") ? { code, name, values } : { code, message: frozenText(why, version) };
}

/** Gives an old sentence its name and values. One that matches no row is quoted. */
export function refusalFrom(stored: StoredRefusal): NamedRefusal {
  if ("name" in stored) return stored;
  const { code, message, field } = stored;
  const { refusals, clauses } = (patterns ??= compilePatterns());
  for (const [name, pattern] of refusals) {
    const match = refusalTable[name].code === code ? pattern.exec(message) : null;
    if (match === null) continue;
    // Some rows consist of little more than one of these clauses, and would otherwise match any sentence.
    const part = match.groups?.["obstacle"] ?? match.groups?.["problem"];
    if (part !== undefined && !clauses.some((each) => each.test(part))) continue;
    return { code, name, values: { ...match.groups }, ...(field !== undefined && { field }) };
  }
  return quoted(code, message, field);
}

type Patterns = { readonly refusals: readonly (readonly [RefusalName, RegExp])[]; readonly clauses: readonly RegExp[] };

let patterns: Patterns | undefined;

/** The text with more fixed words comes first, because it is the more specific one. */
function compilePatterns(): Patterns {
  const fixedLength = (text: RefusalText): number => joined(text).replaceAll(PLACEHOLDER, "").length;
  const sorted = Object.entries(oldRefusals).sort(([, a], [, b]) => fixedLength(b) - fixedLength(a));
  return {
    refusals: sorted.map(([name, text]) => [name as RefusalName, patternOf(text)]),
    clauses: Object.values(oldClauses).map(patternOf),
  };
}

function patternOf(text: RefusalText): RegExp {
  const parts = joined(text)
    .split(PLACEHOLDER)
    .map((part, at, all) => {
      if (at % 2 === 0) return RegExp.escape(part);
      if (all.indexOf(part) < at) return String.raw`\k<${part}>`;
      return `(?<${part}>${part.endsWith("Id") ? String.raw`\S+` : ".*?"})`;
    });
  return new RegExp(`^${parts.join("")}$`, "s");
}
