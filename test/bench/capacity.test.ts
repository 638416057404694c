// The estimates from `npm run capacity` match the recorded benchmarks. test/tidy.test.ts checks the table in docs/capacity.md.

import assert from "node:assert/strict";
import { test } from "node:test";
import { estimateNeeds } from "../../bench/capacity.ts";
import { nameOf } from "../../bench/figure.ts";
import { readRecord, type BenchRecord } from "../../bench/record.ts";

const idle = { jobs: 1, runsPerDay: 0, oneShotsPerDay: 0, peak: 0, payloadBytes: 0, retentionDays: 30 };

test("at a size that was measured, the estimate is the measurement", () => {
  const measured = readRecord("scale-1")?.figures.find((each) => nameOf(each) === "while firing: own memory of a node");
  assert.equal(Math.round(estimateNeeds({ ...idle, jobs: 10_000_000 }).memoryMib), measured?.value);
});

test("finished jobs take their payload, and what the benchmark `aged` measured beside it", () => {
  const measured = readRecord("aged")?.figures.findLast(({ figure }) => figure === "disk");
  const finished = { ...idle, oneShotsPerDay: Number(measured?.of?.replaceAll(/\D/g, "")) / 30 };
  const diskMib = (payloadBytes: number): number => estimateNeeds({ ...finished, payloadBytes }).diskMib;
  assert.ok(Math.abs(diskMib(1_024) / Number(measured?.value) - 1) < 0.01);
  assert.ok(diskMib(200_000) > (0.7 * 200_000 * 30 * finished.oneShotsPerDay) / 2 ** 20);
});

test("a peak is based on the burst benchmark", () => {
  const draining =
    (value: number) =>
    (bench: string): BenchRecord | undefined => {
      const record = readRecord(bench);
      return record && { ...record, figures: record.figures.map((each) => (each.figure === "drained" ? { ...each, value } : each)) };
    };
  const seconds = [20_000, 60_000].map((rate) => estimateNeeds({ ...idle, jobs: 600_000, peak: 600_000 }, draining(rate)).peakSeconds);
  assert.deepEqual(seconds, [30, 10]);
});

test("a load too large for one cluster is split over several", () => {
  const large = estimateNeeds({ ...idle, jobs: 150_000_000 });
  assert.deepEqual(large, { ...estimateNeeds({ ...idle, jobs: 75_000_000 }), clusters: 2 });
  const sustained = Number(readRecord("sustained")?.figures.find(({ figure }) => figure === "due")?.value);
  assert.equal(estimateNeeds({ ...idle, runsPerDay: 2.5 * sustained * 86_400 }).clusters, 3);
});

test("a missing benchmark result is named", () => {
  assert.throws(() => estimateNeeds(idle, () => undefined), /bench\/records\/burst\.json has no figure "drained"/);
});

test("an application's jobs are as late as in the fleet's benchmark at that rate", () => {
  const name = "pawl, three nodes: Fleet at 1,157 jobs/s, from enqueue to the handler, p95";
  const measured = readRecord("peers-fleet")?.figures.find((each) => nameOf(each) === name);
  assert.equal(estimateNeeds({ ...idle, oneShotsPerDay: 100_000_000 }).latenessMs, measured?.value);
});

test("the jobs of a peak are late by the time that they wait for each other", () => {
  const { latenessMs, peakSeconds } = estimateNeeds({ ...idle, oneShotsPerDay: 1_000_000, peak: 1_000_000 });
  assert.ok(latenessMs > 900 * peakSeconds);
});
