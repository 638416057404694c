// Decides which of a file's all-day events are days off. Published files also list observances, regional holidays and extra working days,
// and no standard marks those. So a file that shows signs of them is refused until the user chooses.

import { PawlError } from "../../../base/errors.ts";
import { plain } from "../../output.ts";
import type { CalendarEvent } from "./events.ts";

/** Patterns for an event's name, category or description. `flag` says how the caller's user writes an option. */
export type EventChoice = {
  readonly only?: readonly string[] | undefined;
  readonly except?: readonly string[] | undefined;
  readonly flag?: (name: string) => string;
};

const NO_DAY_OFF = [
  /observance|regional|holiday in \p{L}|not a (?:public )?holiday|Gedenktag/iu,
  /(?<!non-|non |not a )work(?:ing)?[ -]?day|make-?up|[补補上]班|[(（]班[)）]/iu,
];
const KINDS_SHOWN = 8;
const KIND_CHARS = 60;

/** Returns the events that are days off. */
export function chosenEvents(
  events: readonly CalendarEvent[],
  { only = [], except = [], flag = (name) => `--${name}` }: EventChoice,
): CalendarEvent[] {
  if (only.length + except.length === 0) {
    const kinds = doubtfulKinds(events);
    if (kinds.length === 0) return [...events];
    const how = `Choose by name, category or description with ${flag("only")} or ${flag("except")}, where * matches any text`;
    throw new PawlError("unprocessable", `some of the file's events may not be days off: it has ${listed(kinds, events)}. ${how}`);
  }
  const idle = [...only, ...except].find((pattern) => !events.some((event) => matches(event, pattern)));
  if (idle !== undefined) throw new PawlError("unprocessable", `no all-day event has the name, category or description "${plain(idle)}"`);
  const isIn = (patterns: readonly string[], event: CalendarEvent): boolean => patterns.some((pattern) => matches(event, pattern));
  return events.filter((event) => (only.length === 0 || isIn(only, event)) && !isIn(except, event));
}

function textsOf({ properties }: CalendarEvent, ...names: readonly string[]): string[] {
  return properties.filter(({ name, value }) => names.includes(name) && value !== "").map(({ value }) => value);
}

function kindsOf(event: CalendarEvent): string[] {
  return textsOf(event, "CATEGORIES", "DESCRIPTION", "X-APPLE-SPECIAL-DAY");
}

function wordsOf(event: CalendarEvent): string[] {
  return [...kindsOf(event), ...textsOf(event, "SUMMARY")];
}

/** In any language, a text that events of different names share is a kind of event. One that all events have tells nothing. */
function doubtfulKinds(events: readonly CalendarEvent[]): string[] {
  const uses = events.flatMap((event) => [...new Set(kindsOf(event))].map((kind) => ({ kind, name: textsOf(event, "SUMMARY").join() })));
  const shared = [...Map.groupBy(uses, ({ kind }) => kind)]
    .filter(([, own]) => own.length < events.length && new Set(own.map(({ name }) => name)).size > 1)
    .map(([kind]) => kind);
  const marked = events.flatMap(wordsOf).filter((text) => NO_DAY_OFF.some((sign) => sign.test(text)));
  return marked.length > 0 || shared.length > 1 ? [...new Set([...shared, ...marked])] : [];
}

function listed(kinds: readonly string[], events: readonly CalendarEvent[]): string {
  const shown = kinds.slice(0, KINDS_SHOWN).map((kind) => {
    const count = events.filter((event) => wordsOf(event).includes(kind)).length;
    return `"${plain(kind.length > KIND_CHARS ? `${kind.slice(0, KIND_CHARS)}*` : kind)}" (${count})`;
  });
  return `${shown.join(", ")}${kinds.length > KINDS_SHOWN ? ` and ${kinds.length - KINDS_SHOWN} more` : ""}`;
}

function matches(event: CalendarEvent, pattern: string): boolean {
  const parts = pattern
    .normalize()
    .split(/\*+/)
    .map((part) => part.replace(/[\\^$.+?()[\]{}|]/g, "\\$&"));
  const form = new RegExp(`^${parts.join(".*")}$`, "is");
  return ["", ...wordsOf(event)].some((text) => form.test(text.normalize()));
}
