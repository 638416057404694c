// Fills an alert's placeholders in a payload: {{text}}, {{details}}, {{title}}, {{severity}} and {{execution_id}}.
// - Substitution is a single pass, so event text is never treated as a placeholder.
// - Each field supplies its own escaping, so a value can't break out of the surrounding syntax.

import { limits } from "../../limits.ts";
import type { Briefing } from "./context.ts";
import { detailedText } from "./details.ts";
import { severityOf, alertText, alertTitle } from "./message.ts";
import { unprocessable } from "../payload.ts";

const PLACEHOLDERS = /\{\{\s*(text|details|title|severity|execution_id)\s*\}\}/g;

export type TemplateValues = Readonly<Record<"text" | "details" | "title" | "severity" | "execution_id", string>>;

export function wordsOf(news: Briefing, executionId: string): TemplateValues {
  return {
    text: alertText(news),
    details: detailedText(news),
    title: alertTitle(news),
    severity: severityOf(news),
    execution_id: executionId,
  };
}

export function firstPlaceholder(text: string): keyof TemplateValues | undefined {
  return [...text.matchAll(PLACEHOLDERS)][0]?.[1] as keyof TemplateValues | undefined;
}

export class Template {
  readonly words: TemplateValues;
  private places = 0;

  constructor(words: TemplateValues) {
    this.words = words;
  }

  /** Fills the placeholders in every string within `value`. Object keys are left alone. */
  fill(value: unknown, encode: (word: string) => string = (word) => word): unknown {
    if (typeof value === "string")
      return value.replace(PLACEHOLDERS, (_, name: keyof TemplateValues) => this.take(encode(this.words[name])));
    if (Array.isArray(value)) return value.map((part) => this.fill(part, encode));
    if (typeof value !== "object" || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, this.fill(part, encode)]));
  }

  private take(word: string): string {
    if (++this.places <= limits.alertPlacesMax) return word;
    throw unprocessable("payload", `at most ${limits.alertPlacesMax} placeholders like {{text}} are allowed`);
  }
}
