// Checks how the benchmarks read lateness and the order of starts.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { overtaken } from "../../bench/burst.ts";
import { percentiles } from "../../bench/scrape.ts";
import { Exposition } from "../../src/base/exposition.ts";
import { Histogram } from "../../src/base/histogram.ts";

function scraped(lateness: Histogram): Map<string, number> {
  const { text } = new Exposition().durations("start_lateness", "", lateness);
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return new Map(lines.map((line) => [line.slice(0, line.lastIndexOf(" ")), Number(line.slice(line.lastIndexOf(" ") + 1))]));
}

describe("lateness as the benchmarks read it", () => {
  test("percentiles of two scrapes see only what lies between them", () => {
    const lateness = new Histogram(1, 100_000);
    for (let i = 0; i < 1000; i++) lateness.add(5_000);
    const before = scraped(lateness);
    for (let ms = 1; ms <= 100; ms++) lateness.add(ms);
    const found = percentiles([{ before, after: scraped(lateness) }], "pawl_start_lateness_seconds");
    assert.equal(found.count, 100);
    for (const [share, seconds] of [
      [0.01, 0.001],
      [0.05, 0.005],
      [0.5, 0.05],
      [0.95, 0.095],
      [1, 0.1],
    ] as const) {
      const value = found.at(share);
      assert.ok(value >= seconds && value <= seconds * 1.15, `the share ${share} is at ${value}`);
    }
  });

  test("an early start counts as on time, one beyond the last bound as beyond it", () => {
    const lateness = new Histogram(1, 100_000);
    lateness.add(-3);
    lateness.add(0.7);
    lateness.add(60_000);
    lateness.add(1e9);
    const values = scraped(lateness);
    const below = (bound: string): number | undefined => values.get(`pawl_start_lateness_seconds_bucket{le="${bound}"}`);
    assert.deepEqual([below("0.001"), below("63"), below("+Inf")], [2, 3, 4]);
    assert.equal(values.get("pawl_start_lateness_seconds_count"), 4);
  });
});

test("a start is overtaken by one of the same priority that is due later", () => {
  const starts = (...pairs: (readonly [priority: number, dueMs: number])[]): number =>
    overtaken(pairs.map(([priority, dueMs]) => ({ dueMs, priority })));
  assert.equal(starts([0, 1], [0, 2], [0, 2], [1, 1], [1, 2]), 0);
  assert.equal(starts([1, 5], [0, 4], [2, 1], [0, 8]), 0, "priorities take turns");
  assert.equal(starts([0, 9], [1, 5], [0, 4], [0, 8]), 2);
});
