// Reads the events of an iCalendar file (RFC 5545) with ical.js.

import ICAL from "ical.js";
import { PawlError, messageOf } from "../../../base/errors.ts";
import { plain } from "../../output.ts";

type Parameters = { readonly tzid?: string; readonly range?: string };
/** A property and a component in jCal (RFC 7265), with names in lower case. */
type Property = readonly [name: string, parameters: Parameters, type: string, ...values: string[]];
type Component = readonly [name: string, properties: readonly Property[], components: readonly Component[]];

export type CalendarProperty = Parameters & { readonly name: string; readonly value: string };
/** `label` names the event in messages. A list like EXDATE has one property for each value. */
export type CalendarEvent = { readonly label: string; readonly properties: readonly CalendarProperty[] };
/** `zones` lists the time zones that the file declares, most reliable first. */
export type CalendarContent = { readonly events: readonly CalendarEvent[]; readonly zones: readonly string[] };

const SHOWN_CHARS = 100;

// Leave dates and rules as they are written. ical.js would turn a malformed date into a wrong one, and refuse a file for a rule that Pawl
// doesn't need.
ICAL.design.icalendar.value = { text: (ICAL.design.icalendar.value as { readonly text: unknown }).text };

export function contentOf(text: string): CalendarContent {
  const components = [parse(text)];
  for (const [, , inner] of components) for (const component of inner) components.push(component);
  const isEvent = ([name]: Component): boolean => name.trim() === "vevent";
  const others = components.filter((component) => !isEvent(component)).flatMap(propertiesOf);
  const valuesOf = (name: string): string[] => others.filter((property) => property.name === name).map(({ value }) => value);
  const events = components.filter(isEvent).map((event, index): CalendarEvent => {
    const properties = propertiesOf(event);
    const valueOf = (wanted: string): string | undefined => properties.find(({ name }) => name === wanted)?.value;
    const title = valueOf("SUMMARY") ?? valueOf("UID");
    return { label: `event ${index + 1}${title ? ` (${shown(title)})` : ""}`, properties };
  });
  const defined = valuesOf("TZID");
  return { events, zones: [...valuesOf("X-WR-TIMEZONE"), ...(defined.length === 1 ? defined : [])] };
}

function parse(text: string): Component {
  // ical.js can't read a blank line inside a folded one, or a parameter without a value, as in "DTSTART;:20271224".
  const lines = `\n${text.trim()}\n`
    .replaceAll(/[\r\n]+([ \t])?/g, (_, fold?: string) => (fold === undefined ? "\n" : ""))
    .replaceAll(/(\n[\w-]+)(?:;[^=;:\n]*)+(?=[;:])/g, "$1");
  if (!/^\nBEGIN: *VCALENDAR/i.test(lines)) throw new PawlError("invalid", "an iCalendar file must start with BEGIN:VCALENDAR");
  // ical.js accepts an END too many, and would lose the event that lacks its BEGIN.
  const [begins, ends] = [/\nBEGIN:/gi, /\nEND:/gi].map((pattern) => lines.match(pattern)?.length ?? 0);
  if (begins !== ends) throw new PawlError("invalid", `the file is incomplete: it has ${begins} BEGIN and ${ends} END lines`);
  try {
    // The outer calendar gives one root to a file that has several.
    return ICAL.parse(`BEGIN:VCALENDAR${lines}END:VCALENDAR`) as Component;
  } catch (error) {
    throw new PawlError("invalid", `the file is not valid iCalendar: ${shown(messageOf(error))}`);
  }
}

function propertiesOf([, properties]: Component): CalendarProperty[] {
  return properties.flatMap(([name, parameters, , ...values]) => {
    if (!/^[\w-]+$/.test(name)) throw new PawlError("invalid", `expected a property name like SUMMARY, got "${shown(name)}"`);
    return values.map((value) => ({ ...parameters, name: name.toUpperCase(), value: `${value}`.replaceAll("\n", " ").trim() }));
  });
}

function shown(text: string): string {
  return plain(text.slice(0, SHOWN_CHARS));
}
