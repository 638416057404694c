// Checks that user-facing text is plain English and uses the terms in docs/terms.md. This covers the program's messages, the manual, the
// example settings and the changelog.

import assert from "node:assert/strict";
import { test } from "node:test";
import { manualPages, pageAt } from "./pages.ts";
import { programTexts, type ProgramText } from "./texts.ts";

const BETTER: readonly (readonly [avoided: RegExp, better: string])[] = [
  [/\bone-shots?\b/i, "one-off job"],
  [/\brepeated jobs?\b/i, "recurring job"],
  [/\bended jobs?\b/i, "finished job"],
  [/\bdue times?\b/i, "scheduled time, or run"],
  [/\bunrun\b/i, "missed, or skipped"],
  [/\btried (?:again|anew)\b|\b(?:\d+|of|many|few|more) tries\b/i, "retry, or attempt"],
  [/\bfor good\b/i, "permanently, or dead letter"],
  [/\b(?:is|are|be|were|was) made up\b/i, "catch up"],
  [/\bchanges? of the clocks?\b/i, "daylight saving time"],
  [/\btake a machine out\b/i, "drain a node"],
  [/(?<!certificate )\bauthorit(?:y|ies)\b/i, "CA"],
  [/(?<![\w-])(?:an? |the |each |by )mails?\b(?! server)|(?<![\w-])mails\b/i, "email"],
  [/\b(?:sign|signs|signed|signing)[ -](?:in|out)\b/i, "log in, or log out"],
  [/\bpassword codes?\b/i, "login code"],
  [/\bexecutors?\b/i, "job type, or handler"],
  [/\b(?:ends?|ended) with (?:code )?\d+\b/i, "exits with"],
  [/\banew\b|\bshall\b|\bfor ever\b|\bso many as\b|\bwhoever\b/i, "plain English"],
  [/\b(?:he|him|his|himself)\b/i, "they"],
];

/** Strips code spans, link targets and identifiers, which are exempt. */
const withoutCode = (text: string): string => text.replaceAll(/`[^`]*`|\]\([^)]*\)|\b\w+(?:[_/.]\w[\w-]*)+/g, "");

function allTexts(): ProgramText[] {
  const others = ["docs/benchmarks.md", "bench/measured/results.md", "CHANGELOG.md", "cluster.example.toml"];
  const pages = [...manualPages(), ...others.map(pageAt)];
  assert.deepEqual(
    pages.filter(({ text }) => text === "").map(({ path }) => path),
    [],
    "these pages are empty",
  );
  const lines = pages.flatMap(({ path, text }) => text.split("\n").map((line, at) => ({ path, line: at + 1, text: line })));
  // The wording of 0.8.0 can't be changed. Users see that of src/jobs/refusal-table.ts.
  const stored = ["src/migrations/old-wording.ts"];
  return [...programTexts().filter(({ path }) => !stored.includes(path)), ...lines];
}

test("every text uses the agreed terms", () => {
  const texts = allTexts();
  assert.ok(texts.some(({ path }) => path.endsWith(".tsx")) && texts.length > 5_000);
  const findings = texts.flatMap(({ path, line, text }) =>
    BETTER.flatMap(([avoided, better]) => {
      const word = avoided.exec(withoutCode(text))?.[0];
      return word === undefined ? [] : `\n${path}:${line}: "${word}": write ${better}`;
    }),
  );
  assert.ok(findings.length === 0, findings.join(""));
});
