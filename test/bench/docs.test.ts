// docs/benchmarks.md is what `npm run bench:docs` makes of the kept figures: it can neither be ahead of them nor behind them.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { benches, runsOf } from "../../bench/benches.ts";
import { rendered, renderedParts, renderedSummary } from "../../bench/docs.ts";
import { verdict } from "../../bench/figure.ts";
import type { BenchRecord, ComparisonRecord } from "../../bench/record.ts";
import { scalingPicture } from "../../bench/scaling-picture.ts";

test("docs/benchmarks.md is what the kept figures make of it", () => {
  const text = readFileSync(join(import.meta.dirname, "..", "..", "docs", "benchmarks.md"), "utf8");
  assert.equal(text, renderedSummary(), "run `npm run bench:docs`");
  const results = readFileSync(join(import.meta.dirname, "..", "..", "bench", "measured", "results.md"), "utf8");
  assert.equal(results, rendered(), "run `npm run bench:docs`");
  const parts = readFileSync(join(import.meta.dirname, "..", "..", "bench", "measured", "parts.md"), "utf8");
  assert.equal(parts, renderedParts(), "run `npm run bench:docs`");
  const picture = readFileSync(join(import.meta.dirname, "..", "..", "docs", "pictures", "scaling.svg"), "utf8");
  assert.equal(picture, scalingPicture(), "run `npm run bench:docs`");
});

const made: BenchRecord = {
  bench: "loop", scale: "full", options: {}, date: "2026-11-21T18:00Z", commit: "abc", loadBefore: 0.5, loadAfter: 1, seconds: 7,
  machine: { processor: "P", cores: 2, memoryGib: 8, system: "Linux 6.1", node: "24.0.0" },
  figures: [
    { figure: "turn", value: 7, unit: "ms", aim: "< 5" },
    { of: "minute 1", figure: "p95", value: 1.25, unit: "ms" },
    { of: "minute 2", figure: "p95", value: 12_345, unit: "ms" },
  ],
};

test("a record is told with its date, commit and load; figures of things alike are a table; what misses its aim is bold", () => {
  const text = [rendered, renderedParts].map((page) => page((name) => (name === "loop" ? made : undefined))).join();
  assert.ok(text.includes("*loop: 2026-11-21, commit abc, P, 7 s, load 0.5 → 1.*"));
  assert.ok(text.includes("| turn | **7 ms** | < 5 | missed |"));
  assert.ok(text.includes("| period | p95 (ms) |\n| --- | --- |\n| minute 1 | 1.25 |\n| minute 2 | 12,345 |"), text);
  assert.ok(text.includes("P, 2 cores, 8 GiB, Linux 6.1, Node 24.0.0."));
  assert.ok(text.includes("*Not measured yet: `history`.*"));
});

test("figures of other sizes than a benchmark's own are told as such", () => {
  const text = renderedParts((name) => (name === "loop" ? { ...made, options: { jobs: 1000 } } : undefined));
  assert.ok(text.includes("*loop: **with --jobs 1000**; 2026-11-21"));
  assert.ok(renderedParts((name) => (name === "loop" ? { ...made, scale: "smoke" } : undefined)).includes("not a real measurement"));
});

test("an aim with a number is met or missed, one without is neither", () => {
  const of = (value: number, aim?: string): string | undefined => verdict({ figure: "f", value, unit: "u", aim });
  assert.deepEqual([of(20, "<= 20"), of(21, "<= 20"), of(20, "< 20"), of(100_000, ">= 100,000, one node"), of(1, "> 1")],
    ["met", "missed", "missed", "met", "missed"]);
  assert.deepEqual([of(1), of(1, "as low as it gets")], [undefined, undefined]);
});

test("the comparison is told as a table with a column for each side, and how many times Pawl is ahead", () => {
  const facts = { versions: "v", durability: "d", bulk: "b", handling: "h", ticking: "t" };
  const bulk = { figure: "bulk", unit: "jobs/s", better: "higher" } as const;
  const figure = (of: string, value: number): ComparisonRecord["figures"][0] => ({ of, value, ...bulk });
  const { figures: _, ...about } = made;
  const sides = ["Pawl", "other"].map((name) => ({ name, ...facts }));
  const figures = [figure("Pawl", 300), figure("other", 100)];
  const text = rendered(() => undefined, { ...about, bench: "peers", own: ["Pawl"], sides, figures });
  assert.ok(text.includes("| figure | Pawl | other |\n| --- | --- | --- |\n| bulk (jobs/s) | 300 | 100 |"), text);
  assert.ok(text.includes("| ↳ Pawl's advantage: one node, three nodes | | 3.0× |"), text);
  assert.ok(text.includes("| other | v | d | b | h | t |"));
});

test("every benchmark is on a page, and the summary quotes the failover trial", () => {
  const pages = rendered() + renderedParts();
  for (const { name } of benches.flatMap(runsOf)) assert.ok(pages.includes(`\n*${name}: `), name);
  const [, p50, p99] = /due after the kill \| (\d+) ms \| \**(\d+) ms/.exec(pages) ?? [];
  assert.ok(renderedSummary().includes(`${p50} ms at p50, ${p99} ms at p99`));
});

test("every table of the results names its first column and its rows", () => {
  assert.doesNotMatch(rendered(), /^\| +\|/m);
});
