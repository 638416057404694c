// Splits an iCalendar file (RFC 5545) into events and their properties.

import { PawlError } from "../../../base/errors.ts";

/** `at` is the line on which the property starts. */
export type CalendarProperty = { readonly at: number; readonly name: string; readonly parameters: string; readonly value: string };
/** An event's properties by name, excluding those of its alarms. */
export type CalendarEvent = { readonly at: number; readonly properties: ReadonlyMap<string, readonly CalendarProperty[]> };
/** `zones` lists the time zones that the file declares, most reliable first. */
export type CalendarContent = { readonly events: readonly CalendarEvent[]; readonly zones: readonly string[] };

export function refusedAt(at: number, why: string): PawlError {
  return new PawlError("invalid", `line ${at}: ${why}`);
}

/** Some programs fold long lines in the middle of a UTF-8 character. This moves the fold to after the character. */
export function withWholeCharacters(bytes: Uint8Array): Uint8Array {
  const text = Buffer.from(bytes).toString("latin1");
  return Buffer.from(text.replace(/(?<=[\x80-\xf4])(\r?\n[ \t])([\x80-\xbf]{1,3})/g, "$2$1"), "latin1");
}

export function contentOf(text: string): CalendarContent {
  const lines = propertiesOf(text);
  const [first] = lines;
  const isCalendar = first?.name === "BEGIN" && first.value.trim().toUpperCase() === "VCALENDAR";
  if (!isCalendar) throw refusedAt(1, "an iCalendar file must start with BEGIN:VCALENDAR");
  const events: { at: number; properties: Map<string, CalendarProperty[]> }[] = [];
  const open: string[] = [];
  const [named, defined]: [string[], string[]] = [[], []];
  for (const line of lines) {
    const { at, name, value } = line;
    const what = value.trim().toUpperCase();
    if (name === "BEGIN") {
      open.push(what);
      if (what === "VEVENT") events.push({ at, properties: new Map() });
    } else if (name === "END") {
      if (open.pop() !== what) throw refusedAt(at, `END:${what} has no matching BEGIN`);
    } else if (open.at(-1) === "VEVENT") {
      const properties = events.at(-1)?.properties;
      if (properties?.get(name)?.push(line) === undefined) properties?.set(name, [line]);
    } else if (name === "X-WR-TIMEZONE") named.push(value.trim());
    else if (name === "TZID") defined.push(value.trim());
  }
  if (open.length > 0) throw refusedAt(lines.at(-1)?.at ?? 1, `the file is incomplete: it ends inside ${open.at(-1)}`);
  return { events, zones: [...named, ...(defined.length === 1 ? defined : [])] };
}

function propertiesOf(text: string): CalendarProperty[] {
  const unfolded: { at: number; whole: string }[] = [];
  for (const [at, line] of text
    .replace(/^\uFEFF/, "")
    .split(/\r\n|\n|\r/)
    .entries()) {
    const last = unfolded.at(-1);
    if (/^[ \t]/.test(line) && last !== undefined) last.whole += line.slice(1);
    else if (line.trim() !== "") unfolded.push({ at: at + 1, whole: line });
  }
  return unfolded.map(({ at, whole }) => {
    // A quoted parameter value may contain a colon.
    const [, name, parameters = "", value] = /^([\w-]+)(;(?:"[^"]*"|[^":])*)?:(.*)$/s.exec(whole) ?? [];
    if (name === undefined || value === undefined) throw refusedAt(at, "expected an iCalendar line like SUMMARY:Christmas");
    return { at, name: name.toUpperCase(), parameters, value };
  });
}
