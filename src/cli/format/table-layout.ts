// Lays out rows in columns of given widths. Text wraps, but an id, a path or a URL is never broken, because people copy it.

import { stripVTControlCharacters } from "node:util";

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

export function longestId(cell: string): number {
  const words = stripVTControlCharacters(cell).split(" ");
  return words.reduce((most, word) => (UNBREAKABLE.test(word) ? Math.max(most, word.length) : most), 0);
}

/** An ellipsis marks what is cut off after `linesMax`. */
export function wrapped(cell: string, width: number, linesMax = Number.POSITIVE_INFINITY): string[] {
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
export function rowLines(cells: readonly (readonly string[])[], widths: readonly number[], right: number): string[] {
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
