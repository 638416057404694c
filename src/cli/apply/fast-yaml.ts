// Reads plain YAML with js-yaml, which is over ten times faster than the parser of `pawl job import`. Invalid or ambiguous files are left
// to the slower parser.

import { EVENT_ID, SCALAR_STYLE, YAMLException, constructFromEvents, parseEvents, type Event } from "js-yaml";
import { isObject } from "../../base/values.ts";
import { type Fields } from "../import/unknown-values.ts";
import { FREE_FIELDS, scalarIssue, truncateList } from "../import/documents/yaml-scalars.ts";

export type YamlEntry = { readonly line: number; readonly value: Fields };
type Outline = { readonly starts: readonly number[]; readonly notes: readonly { readonly start: number; readonly text: string }[] };

const RESPELLED_KEY = /^(?:(?:null|true|false|Infinity|NaN|<<)$|[-\d])/;

/**
 * Every document must be a mapping or a list of mappings, with no anchors, tags, directives or unusual numbers. Otherwise this returns
 * undefined.
 */
export function plainEntries(text: string): { readonly entries: YamlEntry[]; readonly notes: string[] } | undefined {
  try {
    const events = parseEvents(text, {});
    const { starts, notes = [] } = outlineOf(events, text) ?? {};
    if (starts === undefined) return undefined;
    const values = constructFromEvents(events, { source: text }).flat();
    if (values.length !== starts.length || !values.every(isObject) || !values.every(isExact)) return undefined;
    const [entryLine, noteLine] = [lineFinder(text), lineFinder(text)];
    return {
      entries: values.map((value, at) => ({ line: entryLine(starts[at] as number), value })),
      notes: truncateList(notes.map((note) => `line ${noteLine(note.start)}: ${note.text}`)),
    };
  } catch (error) {
    if (error instanceof YAMLException) return undefined;
    throw error;
  }
}

/** Maps offsets to line numbers. Offsets must be passed in increasing order. */
function lineFinder(text: string): (offset: number) => number {
  let [line, next] = [1, text.indexOf("\n")];
  return (offset) => {
    for (; next >= 0 && next < offset; next = text.indexOf("\n", next + 1)) line++;
    return line;
  };
}

/** Finds the offset of each top-level mapping, and the values that need a warning. */
function outlineOf(events: readonly Event[], text: string): Outline | undefined {
  const starts: number[] = [];
  const notes: Outline["notes"][number][] = [];
  let [depth, isFree, lastEnd] = [0, false, 0];
  for (const event of events) {
    if (event.type === EVENT_ID.POP) depth = Math.max(0, depth - 1);
    else if (event.type === EVENT_ID.DOCUMENT) {
      if (event.directives.length > 0) return undefined;
    } else if (event.type === EVENT_ID.ALIAS || event.tagStart >= 0 || event.anchorStart >= 0) return undefined;
    else if (event.type === EVENT_ID.MAPPING && depth++ === 0) starts.push(event.start);
    else if (event.type === EVENT_ID.SEQUENCE && depth > 0) depth++;
    else if (event.type === EVENT_ID.SCALAR) {
      const { valueStart: start, valueEnd: end, style } = event;
      // The parser reports no offset for an empty value, so inspect the text after the previous scalar instead. If the value may be empty
      // by mistake, as in `key: #text`, leave the file to the slower parser.
      if (start < 0 && /^["']?[ \t]*(?::|\n\s*-)[ \t]+#[^\s#]/.test(text.slice(lastEnd, lastEnd + 256))) return undefined;
      if (start < 0 && isFree && !/^["']?[ \t]*:/.test(text.slice(lastEnd, lastEnd + 256))) return undefined;
      if (start < 0) continue;
      lastEnd = end;
      const isKey = text[style === SCALAR_STYLE.PLAIN ? end : end + 1] === ":";
      if (depth === 1 && isKey) isFree = FREE_FIELDS.has(text.slice(start, end));
      if (isKey || !isFree || style !== SCALAR_STYLE.PLAIN) continue;
      const doubt = scalarIssue(text, start, end);
      if (doubt?.isRefused === true) return undefined;
      if (doubt !== undefined) notes.push({ start, text: doubt.text });
    }
  }
  return { starts, notes };
}

/** False if a number may have lost precision, or if js-yaml and the import parser might read a key differently. */
function isExact(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object" || value === null) return true;
  if (Array.isArray(value)) return value.every(isExact);
  for (const name in value) if (RESPELLED_KEY.test(name) || !isExact((value as Fields)[name])) return false;
  return true;
}
