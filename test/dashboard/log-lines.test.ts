// Tests how the log viewer splits, colors, searches and bounds output.

import assert from "node:assert/strict";
import { test } from "node:test";
import { plain } from "../../src/dashboard/format/sanitize.ts";
import { appendOutput, logLines, matchingLines, paintLines } from "../../src/dashboard/runs/log-lines.ts";
import type { OutputPiece } from "../../src/dashboard/runs/describe.ts";

/** `^` stands for Escape. */
function piece(text: string, stream = "stdout"): OutputPiece {
  return { attempt: 1, stream, text: text.replaceAll("^", "\u001B") };
}

function looks(...pieces: OutputPiece[]): string[] {
  return paintLines(logLines(pieces), "").flatMap((spans) => spans.map(({ text, look }) => `${text} ${look}`.trim()));
}

test("a color lasts across lines, but only in its own stream", () => {
  const found = looks(piece("^[1;31ma\n^[Kb\n"), piece("c\n", "stderr"), piece("^[22md^[me"));
  assert.deepEqual(found, ["a ansi-red ansi-bold", "b ansi-red ansi-bold", "c", "d ansi-red", "e"]);
});

test("every color becomes one of the theme's, and black and white become plain text", () => {
  const found = looks(piece("^[38;5;46ma^[38;2;10;20;200mb^[97mc^[30md^[43me"));
  assert.deepEqual(found, ["a ansi-green", "b ansi-blue", "c", "d", "e ansi-yellow ansi-boxed"]);
});

test("a line's own timestamp is set apart", () => {
  const found = looks(piece("2026-03-01T10:00:00.5Z a\n[10:00:01] b\nat 10:00:02 c"));
  assert.deepEqual(found, ["2026-03-01T10:00:00.5Z  ansi-dim", "a", "[10:00:01]  ansi-dim", "b", "at 10:00:02 c"]);
});

test("output can't overwrite or swallow text", () => {
  assert.deepEqual(looks(piece("one\r^[2K^[1Atwo\r\n^[\nthree")), ["one", "two", "\u001B[", "three"]);
});

test("a line stays whole when another stream interrupts it", () => {
  const other = piece("x\n", "stderr");
  assert.deepEqual(looks(piece("^[3"), other, piece("1mconn"), other, piece("ected\n"), other, piece("^[mend")), [
    "connected ansi-red",
    "x",
    "x",
    "x",
    "end",
  ]);
});

test("a stack of accents is shortened, even if colors or joiners divide it", () => {
  for (const divider of ["", "^[m", "\u200D", `^[${"0".repeat(99)}m`]) {
    const shown = looks(piece(`a${`\u0301${divider}`.repeat(1_000)}`)).map(plain);
    assert.equal(shown.join("").length, 18);
  }
});

test("search is literal, ignores case, and crosses colors", () => {
  const lines = logLines([piece("xA^[31m.(b a.(\nab(\n")]);
  assert.deepEqual([matchingLines(lines, "a.("), matchingLines(lines, "31m"), matchingLines(lines, "")], [[0], [], []]);
  const [first = []] = paintLines(lines, "a.(");
  assert.equal(first.map(({ text, isMatch }) => (isMatch ? `<${text}>` : text)).join(""), "x<A><.(>b <a.(>");
});

test("a flood of colors or matches keeps its text in a few spans", () => {
  const spans = paintLines(logLines([piece("^[31mx^[32mx".repeat(10_000))]), "x").flat();
  assert.deepEqual([spans.length, spans.map(({ text }) => text).join("").length], [11, 20_000]);
});

test("one endless stream is cut, and its dropped lines are counted", () => {
  const half = piece(`${"x".repeat(999)}\n`.repeat(500));
  const { pieces, dropped } = appendOutput(appendOutput({ pieces: [], dropped: {} }, [half, half, half]), [half]);
  assert.deepEqual([logLines(pieces).length, dropped], [1_000, { 1: 1_000 }]);
});
