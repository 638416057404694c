// Owns: the places in a payload that an alert fills: {{text}}, {{details}}, {{title}}, {{severity}} and {{execution_id}}. Their texts
// come from message.ts and details.ts. Each executor decides which fields can have such places.
// - All are filled at once: what comes from an event is never read as a place itself.
// - Each field says how a word must be written there, so that none ends what it stands in.

import { limits } from "../../limits.ts";
import type { Briefing } from "./context.ts";
import { detailedText } from "./details.ts";
import { severityOf, textOf, titleOf } from "./message.ts";
import { unprocessable } from "../payload.ts";

const PLACES = /\{\{\s*(text|details|title|severity|execution_id)\s*\}\}/g;

export type TemplateValues = Readonly<Record<"text" | "details" | "title" | "severity" | "execution_id", string>>;

export function wordsOf(news: Briefing, executionId: string): TemplateValues {
  return { text: textOf(news), details: detailedText(news), title: titleOf(news), severity: severityOf(news), execution_id: executionId };
}

/** The name of the first place in a text; undefined where there is none. */
export function placeIn(text: string): keyof TemplateValues | undefined {
  return [...text.matchAll(PLACES)][0]?.[1] as keyof TemplateValues | undefined;
}

export class Template {
  readonly words: TemplateValues;
  private places = 0;

  constructor(words: TemplateValues) {
    this.words = words;
  }

  /** The value with the places in all of its texts filled; names of fields stay as they are. */
  fill(value: unknown, write: (word: string) => string = (word) => word): unknown {
    if (typeof value === "string") return value.replace(PLACES, (_, name: keyof TemplateValues) => this.take(write(this.words[name])));
    if (Array.isArray(value)) return value.map((part) => this.fill(part, write));
    if (typeof value !== "object" || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, this.fill(part, write)]));
  }

  private take(word: string): string {
    if (++this.places <= limits.alertPlacesMax) return word;
    throw unprocessable("payload", `at most ${limits.alertPlacesMax} placeholders like {{text}} are allowed`);
  }
}
