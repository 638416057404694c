// Fits a table to a terminal. One that is too wide gives up as little as it can, in this order: columns that are empty or zero, today's
// date, a single line for each row, and its spare columns. It says which of those it has left out.

import type { LocalTime } from "../../base/local-time.ts";
import { GAP, longestId, rowLines, widthOf, wrapped } from "./table-layout.ts";
import { withShortTimes } from "./timestamps.ts";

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
