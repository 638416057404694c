// Owns: how the CLI writes: JSON for programs, tables and lines for people, colours on a terminal only. What is said is each
// command's business.
// (O1) Colours only where stdout is a terminal and NO_COLOR is unset or empty.
// (O2) A terminal shows the control characters of texts that came from elsewhere, like ^[ for escape, and does not obey them. Of what is
//      printed as it is, it obeys line ends, tabs and colours; what goes to a file or another program is untouched.

import { styleText } from "node:util";
import type { System } from "../system.ts";
import { fittedLines, GAP, widthOf } from "./format/fit-table.ts";
import { ownTime, timesFor } from "./format/timestamps.ts";
import type { ShowTime } from "./format/timestamps.ts";
import { CONTROL, named, plainText } from "../base/plain-text.ts";

export type Sink = {
  /** `done` is called when it has left. */
  write(part: string | Uint8Array, done?: (error?: Error | null) => void): unknown;
  readonly isTTY?: boolean | undefined;
  readonly fd?: number | undefined;
  readonly rows?: number | undefined;
  readonly columns?: number | undefined;
};

/** What a command may see of the process. */
export type Io = {
  readonly stdout: Sink;
  readonly stderr: Sink;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly system: System;
  /** Standard input, read on demand. */
  readonly input: () => AsyncIterable<Uint8Array>;
};

export type Style = Parameters<typeof styleText>[0];
export type Paint = (style: Style, text: string) => string;

export function painter(io: Io): Paint {
  const coloured = io.stdout.isTTY === true && !io.env["NO_COLOR"];
  return (style, text) => (coloured ? styleText(style, text, { validateStream: false }) : text);
}

/** What is kept beside them: line ends, tabs, and colours, but not the one that hides a text. */
const KEPT_OR_CONTROL = new RegExp(String.raw`\r?\n|\t|\u001b\[(?!(?:\d*;)*0*8[;m])[\d;]*m|${CONTROL.source}`, "gu");

/** A text from elsewhere as a part of a line (O2). */
export function plain(value: unknown): string {
  return value === undefined || value === null ? "" : plainText(String(value));
}

/** A whole text on its way to `sink` (O2). */
export function shownOn(sink: Sink, text: string): string {
  if (sink.isTTY !== true) return text;
  return text.replace(KEPT_OR_CONTROL, (found) => (found.length > 1 || found === "\n" || found === "\t" ? found : named(found)));
}

/** Writes what a job has printed. Its colours end with it. */
export function writeJobOutput(sink: Sink, text: string): void {
  sink.write(shownOn(sink, text));
  if (sink.isTTY === true && text.includes("\u001b")) sink.write("\u001b[0m");
}

/** Rows under heads, without borders, as lines. Cells must be plain (O2); they may be painted. */
export function tableLines(paint: Paint, head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const all = [head.map((cell) => paint("bold", cell)), ...rows];
  const widths: number[] = [];
  for (const row of all) for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 1, widthOf(cell));
  const padded = (cell: string, at: number): string => cell + " ".repeat((widths[at] ?? 0) - widthOf(cell) + GAP);
  return all.map((row) => row.map(padded).join("").trimEnd());
}

const styleOfStatus: Readonly<Record<string, Style>> = {
  completed: "green", up: "green", leader: "green", running: "cyan", started: "cyan", retrying: "yellow", queued: "yellow",
  paused: "yellow", draining: "yellow", cancelling: "yellow", failed: "red", unknown: "red", down: "red", unreachable: "red",
  regressed: "red", no_leader: "red", catching_up: "yellow", snapshot: "yellow", missed: "magenta", skipped: "gray", cancelled: "gray",
  waiting: "gray", warned: "yellow", sleeping: "blue",
};

export function statusText(paint: Paint, status: string): string {
  const style = styleOfStatus[status];
  return style === undefined ? plain(status) : paint(style, plain(status));
}

/** How values look on this stdout. */
export type Display = {
  readonly paint: Paint;
  readonly time: ShowTime;
  /** Only of a terminal. Without it, tables keep the layout that scripts know. */
  readonly width?: number | undefined;
};

/** For a terminal that reports no size. */
const WIDTH_DEFAULT = 100;

export type Output = Display & {
  /** One value for programs: pretty-printed JSON. */
  json(value: unknown): void;
  line(text?: string): void;
  table(head: readonly string[], rows: readonly (readonly string[])[]): void;
};

export function output(io: Io): Output {
  const paint = painter(io);
  const line = (text = ""): void => void io.stdout.write(`${shownOn(io.stdout, text)}\n`);
  const { isTTY, columns } = io.stdout;
  const width = isTTY === true && columns !== undefined ? columns || WIDTH_DEFAULT : undefined;
  const linesOf = (head: readonly string[], rows: readonly (readonly string[])[]): string[] => {
    if (width === undefined) return tableLines(paint, head, rows);
    return fittedLines(head, rows, { width, paint, now: ownTime(new Date(io.system.wallMs()).toISOString(), io.env) });
  };
  return {
    paint,
    width,
    time: timesFor(io.stdout.isTTY === true, io.env),
    line,
    json: (value) => line(JSON.stringify(value, undefined, 2)),
    table: (head, rows) => linesOf(head, rows).forEach((text) => line(text)),
  };
}

export function counted(many: number, what: string): string {
  return `${many} ${what}${many === 1 ? "" : "s"}`;
}
