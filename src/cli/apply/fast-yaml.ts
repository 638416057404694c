// Reads plain YAML with js-yaml, which is over ten times faster than the parser of `pawl job import`. Invalid or ambiguous files are left
// to the slower parser.

import { EVENT_ID, SCALAR_STYLE, YAMLException, constructFromEvents, parseEvents, type Event } from "js-yaml";
import { isObject } from "../../base/values.ts";
import { limits } from "../../limits.ts";
import { type Fields } from "../import/unknown-values.ts";
import { FREE_FIELDS, scalarIssue, truncateList } from "../import/documents/yaml-scalars.ts";

export type YamlEntry = { readonly line: number; readonly value: Fields };
/** What keeps a file from being read here, and where it is. */
export type YamlObstacle = { readonly line: number; readonly what: string };
type Remark = { readonly start: number; readonly text: string };
type Outline = { readonly starts: readonly number[]; readonly notes: readonly Remark[] };

const RESPELLED_KEY = /^(?:(?:null|true|false|Infinity|NaN|<<)$|[-\d])/;
/** The parser's events take many times the memory of their text, so a file is parsed in pieces of about this size. */
const PIECE_CHARS = 256 * 1024;
/** Matches each line that has content, and captures a document marker, or a list item's dash with its indentation. */
const LINE_START = /(?<![^\n])(?:(---| *-)(?=[ \t\r\n])|[ \t]*[^\s#])/g;
const NEEDS_QUOTES = "a value that needs quotes";
const ANCHOR_OR_TAG = "an anchor, alias or tag";

/**
 * Every document must be a mapping or a list of mappings, with no anchors, tags, directives or unusual numbers. Otherwise this reports the
 * first obstacle, without parsing the rest, and returns undefined.
 */
export function plainEntries(
  text: string,
  report?: (obstacle: YamlObstacle) => void,
): { readonly entries: YamlEntry[]; readonly notes: string[] } | undefined {
  const entries: YamlEntry[] = [];
  const notes: string[] = [];
  const [entryLine, noteLine] = [lineFinder(text), lineFinder(text)];
  let from = 0;
  for (const to of pieceEnds(text)) {
    const piece = readPiece(text.slice(from, to));
    if ("text" in piece) return void report?.({ line: entryLine(from + piece.start), what: piece.text });
    for (const [at, value] of piece.values.entries()) entries.push({ line: entryLine(from + (piece.starts[at] as number)), value });
    for (const note of piece.notes) notes.push(`line ${noteLine(from + note.start)}: ${note.text}`);
    from = to;
  }
  return { entries, notes: truncateList(notes) };
}

/** Cuts only between documents, or between the items of a document that is a list. */
function* pieceEnds(text: string): Generator<number> {
  let from = 0;
  let firstMark: string | undefined;
  for (const { 1: mark = "", index } of text.matchAll(LINE_START)) {
    if (index - from >= PIECE_CHARS && mark !== "" && (mark === "---" || mark === firstMark)) yield (from = index);
    firstMark = mark === "---" ? undefined : (firstMark ?? mark);
  }
  yield text.length;
}

function readPiece(text: string): (Outline & { readonly values: readonly Fields[] }) | Remark {
  // If a huge document can't be cut, at least look at its start first.
  if (text.length > limits.importDocumentMaxBytes) {
    const head = readPiece(text.slice(0, text.lastIndexOf("\n", PIECE_CHARS) + 1));
    if ("text" in head && head.text === ANCHOR_OR_TAG) return head;
  }
  try {
    const events = parseEvents(text, {});
    const outline = outlineOf(events, text);
    if ("text" in outline) return outline;
    const values = constructFromEvents(events, { source: text }).flat();
    const { starts } = outline;
    if (values.length !== starts.length || !values.every(isObject)) {
      const before = starts[values.findIndex((value) => !isObject(value)) - 1];
      return { start: before ?? 0, text: "an entry that isn't a mapping, after the one" };
    }
    const inexact = starts[values.findIndex((value) => !isExact(value))];
    return inexact === undefined ? { ...outline, values } : { start: inexact, text: "an unusual key or number in the entry" };
  } catch (error) {
    if (error instanceof YAMLException) return { start: error.mark?.position ?? 0, text: "a syntax error or a repeated key" };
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
function outlineOf(events: readonly Event[], text: string): Outline | Remark {
  const starts: number[] = [];
  const notes: Remark[] = [];
  let [depth, isFree, lastEnd] = [0, false, 0];
  for (const event of events) {
    if (event.type === EVENT_ID.POP) depth = Math.max(0, depth - 1);
    else if (event.type === EVENT_ID.DOCUMENT) {
      if (event.directives.length > 0) return { start: Math.max(0, text.search(/^%/m)), text: "a directive" };
    } else if (event.type === EVENT_ID.ALIAS || event.anchorStart >= 0) return { start: event.anchorStart, text: ANCHOR_OR_TAG };
    else if (event.tagStart >= 0) return { start: event.tagStart, text: ANCHOR_OR_TAG };
    else if (event.type === EVENT_ID.MAPPING && depth++ === 0) starts.push(event.start);
    else if (event.type === EVENT_ID.SEQUENCE && depth > 0) depth++;
    else if (event.type === EVENT_ID.SCALAR) {
      const { valueStart: start, valueEnd: end, style } = event;
      // The parser reports no offset for an empty value, so inspect the text after the previous scalar instead.
      if (start < 0 && mayBeEmptyByMistake(text.slice(lastEnd, lastEnd + 256), isFree)) return { start: lastEnd, text: NEEDS_QUOTES };
      if (start < 0) continue;
      lastEnd = end;
      const isKey = text[style === SCALAR_STYLE.PLAIN ? end : end + 1] === ":";
      if (depth === 1 && isKey) isFree = FREE_FIELDS.has(text.slice(start, end));
      if (isKey || !isFree || style !== SCALAR_STYLE.PLAIN) continue;
      const doubt = scalarIssue(text, start, end);
      if (doubt?.isRefused === true) return { start, text: NEEDS_QUOTES };
      if (doubt !== undefined) notes.push({ start, text: doubt.text });
    }
  }
  return { starts, notes };
}

/** As in `key: #text` or `{text: hello, world}`. */
function mayBeEmptyByMistake(afterKey: string, isFree: boolean): boolean {
  return /^["']?[ \t]*(?::|\n\s*-)[ \t]+#[^\s#]/.test(afterKey) || (isFree && !/^["']?[ \t]*:/.test(afterKey));
}

/** False if a number may have lost precision, or if js-yaml and the import parser might read a key differently. */
function isExact(value: unknown): boolean {
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object" || value === null) return true;
  if (Array.isArray(value)) return value.every(isExact);
  for (const name in value) if (RESPELLED_KEY.test(name) || !isExact((value as Fields)[name])) return false;
  return true;
}
