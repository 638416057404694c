// Tests the values derived from a job's id: the numbers for H in a cron expression, and the jitter delay.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { hashText } from "../../src/base/checksum.ts";
import { PawlError } from "../../src/base/errors.ts";
import { parseCron, scheduleOfJob } from "../../src/schedule/schedule.ts";
import { delayOf } from "../../src/schedule/spread.ts";

const JOBS = Array.from({ length: 6_000 }, (_, at) => hashText(`report-${at}`));

function expandH(expression: string, idHash: number): string {
  const spec = parseCron(expression, "UTC", "skip", "first", idHash);
  assert.ok(spec.kind === "cron");
  return spec.expression;
}

describe("H", () => {
  const FORMS: readonly (readonly [expression: string, form: RegExp])[] = [
    ["H * * * *", /^\d+ \* \* \* \*$/],
    ["H/15 * * * *", /^(\d|1[0-4])-59\/15 \* \* \* \*$/],
    ["H(1-5) H(0-7) * * *", /^[1-5] [0-7] \* \* \*$/],
    ["H(0-29)/10 * * * *", /^\d-29\/10 \* \* \* \*$/],
    ["H/40 3 * * *", /^(\d-59\/40|1\d-59\/40|[23]\d) 3 \* \* \*$/],
    ["H H H * *", /^\d+ \d+ \d+ \* \*$/],
    ["H H * * H", /^\d+ \d+ \* \* [0-6]$/],
    ["H 0 3 * * THU", /^\d+ 0 3 \* \* THU$/],
  ];
  for (const [expression, form] of FORMS) {
    test(`${expression} is filled in, the same each time`, () => {
      for (const job of JOBS.slice(0, 200)) {
        const text = expandH(expression, job);
        assert.match(text, form);
        assert.equal(expandH(expression, job), text);
        assert.equal(expandH(text, 0), text, "what is told is taken back");
      }
    });
  }

  test("spreads jobs evenly and independently over minutes and hours", () => {
    const perMinute = new Map<string, number>();
    for (const job of JOBS) {
      const [minute = "", hour = ""] = expandH("H H(0-9) * * *", job).split(" ");
      for (const key of [`minute ${minute}`, `hour ${hour}`]) perMinute.set(key, (perMinute.get(key) ?? 0) + 1);
    }
    assert.equal(perMinute.size, 70);
    for (const [key, count] of perMinute) {
      const fair = key.startsWith("minute") ? 100 : 600;
      assert.ok(Math.abs(count - fair) < fair / 2, `${key}: ${count}`);
    }
    assert.equal(new Set(JOBS.map((job) => expandH("H H(0-9) * * *", job))).size > 590, true, "no pair of minute and hour is left out");
  });

  const WRONG = ["H(5-1) * * * *", "H(0-70) * * * *", "H/61 * * * *", "H(1-3)/9 * * * *", "Hourly * * * *", "H H H(1-31) * *"];
  for (const wrong of WRONG) {
    test(`${wrong} is refused with what to write`, () => {
      assert.throws(
        () => expandH(wrong, 1),
        (error) => error instanceof PawlError && /between|within|write /.test(error.message),
      );
    });
  }
});

describe("jitter", () => {
  const spec = { kind: "any", of: [parseCron("0 9 * * *", "UTC", "skip", "first")], jitterMs: 300_000 } as const;
  const nineMs = Date.parse("2026-03-02T09:00Z");

  test("each job has a constant delay, so its interval is unchanged", () => {
    for (const job of JOBS.slice(0, 100)) {
      const schedule = scheduleOfJob(spec, job);
      const firstMs = schedule.nextAfter(nineMs - 1) ?? 0;
      assert.equal(firstMs, nineMs + delayOf(job, 300_000));
      assert.equal(schedule.nextAfter(firstMs), firstMs + 86_400_000);
      assert.equal(schedule.nextAfter(firstMs - 1), firstMs);
    }
  });

  test("uses the whole range, from zero to the maximum", () => {
    const delays = JOBS.map((job) => delayOf(job, 300_000));
    assert.deepEqual([Math.min(...delays), Math.max(...delays)], [0, 300_000]);
    assert.ok(delays.every((delay) => delay % 1000 === 0));
    const firstHalf = delays.filter((delay) => delay < 150_000).length;
    assert.ok(Math.abs(firstHalf - 3_000) < 300, `${firstHalf} in the first half`);
  });
});
