// Fits a table to a terminal. One that is too wide gives up as little as it can, in this order: columns that are empty or zero, today's
// date, a single line for each row, and its spare columns. It says which of those it has left out.

import type { LocalTime } from "../../base/local-time.ts";
import { withShortTimes } from "./timestamps.ts";
import { stripVTControlCharacters } from "node:util";

export type Terminal = {
  readonly width: number;
  readonly now: LocalTime | undefined;
  readonly paint: (style: "bold" | "gray", text: string) => string;
};
/** `ids` go below the cells. */
type Column = { readonly head: string; readonly cells: readonly string[]; readonly ids?: readonly string[] };

/** By a table's first column. The least useful come first. */
const SPARE_COLUMNS: Readonly<Record<string, readonly string[]>> = {
  JOB: ["FAILURES", "STEPS", "RUNNING", "OWNER", "ATTEMPTS", "TYPE", "LAST RUN"],
  RUN: ["TOKEN", "LATE", "NODE", "ATTEMPT", "TOOK"],
  MEMBER: ["PEER", "APPLIED", "VERSION", "CLOCK"],
  NODE: ["VERSION", "KIND"],
  OPERATION: ["BY", "LEFT"],
  TYPE: ["PAUSED", "WORKERS", "SLEEPING", "MEDIAN 1H"],
  ALERT: ["TYPE"],
};
/** A time in these is a user's text, and stays as it is. */
const VERBATIM = new Set(["JOB", "NAME", "ERROR", "VALUE", "DETAILS", "SUBJECT", "CHANGE"]);
/** Text is wrapped to these widths before a column is left out. An error or a name is cut off after a few lines. */
const [TEXT_MIN, ERROR_MIN, LINES_MAX] = [24, 36, 3];
/** A longer id runs into the next columns, instead of widening its own for every row. */
const ID_WIDTH_MAX = 48;
const NARROWEST = 8;

/** Cells must be plain, but may be painted. */
export function fittedLines(head: readonly string[], rows: readonly (readonly string[])[], terminal: Terminal): string[] {
  const { width, now, paint } = terminal;
  let columns = head.map((name, at): Column => ({ head: name, cells: rows.map((row) => row[at] ?? "") }));
  if (total(columns.map(fullWidth)) > width) {
    columns = columns.filter(({ cells }, at) => at === 0 || cells.some((cell) => cell !== "" && cell !== "0"));
    const shortened = (each: Column): Column => ({ ...each, cells: each.cells.map((cell) => withShortTimes(cell, now)) });
    columns = columns.map((each) => (VERBATIM.has(each.head) ? each : shortened(each)));
  }
  const isCramped = (): boolean => total(columns.map(readableWidth)) > width;
  if (isCramped()) columns = withIdsBelow(columns);
  const hidden: string[] = [];
  for (const name of SPARE_COLUMNS[head[0] ?? ""] ?? []) {
    if (!isCramped() || !columns.some((each) => each.head === name)) continue;
    columns = columns.filter((each) => each.head !== name);
    hidden.push(name);
  }
  const widths = widthsFor(columns, width);
  const right = Math.max(width, total(widths));
  const linesOf = (row: number): string[][] =>
    columns.map(({ head: name, cells, ids }, at) => [
      ...wrapped(cells[row] ?? "", widths[at] ?? 0, name === "ERROR" || ids?.[row] ? LINES_MAX : undefined),
      ...(ids?.[row] ? [`  ${paint("gray", ids[row])}`] : []),
    ]);
  const heads = columns.map((each) => [each.head && paint("bold", each.head)]);
  const note = `Too narrow for ${head.filter((name) => hidden.includes(name)).join(", ")}; widen the terminal, or use --json.`;
  return [
    ...rowLines(heads, widths, right),
    ...rows.flatMap((_, row) => rowLines(linesOf(row), widths, right)),
    ...(hidden.length === 0 ? [] : wrapped(paint("gray", note), width)),
  ];
}

/** A job's name takes the place of its id, which moves to the next line. */
function withIdsBelow(columns: readonly Column[]): Column[] {
  const names = columns.find(({ head }) => head === "NAME");
  if (names === undefined || !columns.some(({ head }) => head === "JOB")) return [...columns];
  const merged = ({ head, cells }: Column): Column => ({
    head,
    cells: cells.map((id, row) => names.cells[row] || id),
    ids: cells.map((id, row) => (names.cells[row] ? id : "")),
  });
  return columns.flatMap((each) => (each === names ? [] : each.head === "JOB" ? merged(each) : each));
}

/** The widest column gives way first. Columns get narrower than is readable only if nothing else helps. */
function widthsFor(columns: readonly Column[], width: number): number[] {
  const widths = columns.map((column) => Math.min(width, fullWidth(column)));
  for (const floors of [columns.map(readableWidth), columns.map(({ head }) => Math.max(NARROWEST, head.length))]) {
    while (total(widths) > width) {
      const spare = widths.map((own, at) => (own > (floors[at] ?? 0) ? own : 0));
      const widest = Math.max(...spare);
      if (widest === 0) break;
      widths[spare.indexOf(widest)] = widest - 1;
    }
  }
  return widths;
}

function fullWidth({ head, cells }: Column): number {
  return cells.reduce((most, cell) => Math.max(most, widthOf(cell)), head.length);
}

function readableWidth(column: Column): number {
  const longest = column.cells.reduce((most, cell) => Math.max(most, longestId(cell)), 0);
  return Math.min(fullWidth(column), Math.max(column.head === "ERROR" ? ERROR_MIN : TEXT_MIN, Math.min(longest, ID_WIDTH_MAX)));
}

function total(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + width + GAP, -GAP);
}

// Lays out rows in columns of given widths. Text wraps, but an id, a path or a URL is never broken, because people copy it.

export const GAP = 2;

/** The colour that a cell starts with, and the code that ends it. */
// oxlint-disable-next-line no-control-regex
const PAINTED = /^(\u001b\[[\d;]*m)[^\u001b]*(\u001b\[[\d;]*m)$/;
const UNBREAKABLE = /^\(?(?:[\w.:@~/-]+|https?:\S+)[),;]*$/;
const WIDE = /[\p{Emoji_Presentation}\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\u3000-\u303f\u30fc\uff01-\uff60]|\ufe0f/u;
const ASCII = /^[ -~]*$/;
let segmenter: Intl.Segmenter | undefined;

function charactersOf(text: string): string[] {
  return ASCII.test(text) ? text.split("") : Array.from((segmenter ??= new Intl.Segmenter()).segment(text), ({ segment }) => segment);
}

/** How many cells of a terminal it takes. */
export function widthOf(painted: string): number {
  if (ASCII.test(painted)) return painted.length;
  return charactersOf(stripVTControlCharacters(painted)).reduce((sum, each) => sum + (WIDE.test(each) ? 2 : 1), 0);
}

function longestId(cell: string): number {
  const words = stripVTControlCharacters(cell).split(" ");
  return words.reduce((most, word) => (UNBREAKABLE.test(word) ? Math.max(most, word.length) : most), 0);
}

/** An ellipsis marks what is cut off after `linesMax`. */
function wrapped(cell: string, width: number, linesMax = Number.POSITIVE_INFINITY): string[] {
  if (widthOf(cell) <= width) return [cell];
  const lines: string[] = [];
  for (const word of stripVTControlCharacters(cell).split(" ")) {
    const last = lines.at(-1);
    if (last !== undefined && widthOf(`${last} ${word}`) <= width) lines[lines.length - 1] = `${last} ${word}`;
    else for (const piece of UNBREAKABLE.test(word) ? [word] : piecesOf(word, width)) lines.push(piece);
  }
  if (lines.length > linesMax) lines.splice(linesMax - 1, Infinity, cutOff(lines[linesMax - 1] ?? "", width));
  const [, start = "", end = ""] = PAINTED.exec(cell) ?? [];
  return lines.map((line) => start + line + end);
}

function cutOff(line: string, width: number): string {
  return `${piecesOf(line, width - 1)[0]}…`;
}

function piecesOf(word: string, width: number): string[] {
  const pieces = [""];
  let used = 0;
  for (const character of charactersOf(word)) {
    const own = widthOf(character);
    if (used > 0 && used + own > width) [pieces[pieces.length], used] = ["", 0];
    pieces[pieces.length - 1] += character;
    used += own;
  }
  return pieces;
}

/** Each cell is a list of lines. If one is too wide for its column, what it would cover moves down. At `right`, it moves left. */
function rowLines(cells: readonly (readonly string[])[], widths: readonly number[], right: number): string[] {
  const taken = cells.map(() => 0);
  const lines: string[] = [];
  while (cells.some((cell, column) => (taken[column] ?? 0) < cell.length)) {
    let [line, offset] = ["", 0];
    for (const [column, cell] of cells.entries()) {
      const [text, blanks] = [cell[taken[column] ?? 0], offset - widthOf(line)];
      const beyond = Math.max(0, offset + widthOf(text ?? "") - right);
      if (text && line !== "" && (blanks < GAP || beyond > 0)) break;
      if (text) line += " ".repeat(Math.max(0, blanks - beyond)) + text;
      taken[column] = (taken[column] ?? 0) + 1;
      offset += (widths[column] ?? 0) + GAP;
    }
    lines.push(line);
  }
  return lines;
}
