// The room's door: one-shots, intervals, counting, sharing; and the properties that hold for every schedule.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { CronExpressionParser } from "cron-parser";
import fc from "../support/fc.ts";
import { PawlError } from "../../src/base/errors.ts";
import { limits } from "../../src/limits.ts";
import { compileSchedule, countBetween, parseCron, type DueTimes } from "../../src/schedule/schedule.ts";
import type { OverlapPolicy, ScheduleSpec } from "../../src/definition/spec.ts";
import { localText, zoneOf } from "../../src/schedule/zone.ts";
import { SEED } from "../support/seeds.ts";
import { expression, pick, seeded } from "./random.ts";

const NOW = Date.parse("2026-11-21T12:34:56.789Z");

function cron(text: string, timezone = "UTC"): DueTimes {
  return compileSchedule(parseCron(text, timezone, "run_at_gap_end", "first"));
}

/** Undefined for the few expressions that never fire. */
function tryCompile(text: string, timezone: string, overlap: OverlapPolicy): DueTimes | undefined {
  try {
    return compileSchedule({ kind: "cron", expression: text, timezone, gap: "run_at_gap_end", overlap });
  } catch (error) {
    assert.ok(error instanceof PawlError && error.code === "unprocessable", `${text}: ${String(error)}`);
    return undefined;
  }
}

function cpuMs(run: () => void): number {
  const before = process.cpuUsage();
  run();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

describe("one-shots and intervals", () => {
  test("a one-shot is due once, strictly after the question", () => {
    const schedule = compileSchedule({ kind: "at", atMs: NOW });
    assert.deepEqual([NOW - 1, NOW, NOW + 1].map((at) => schedule.nextAfter(at)), [NOW, undefined, undefined]);
  });

  test("an interval starts at its anchor and keeps its distance", () => {
    const schedule = compileSchedule({ kind: "every", everyMs: 7_000, anchorMs: 1_000_000 });
    const asked = [-5, 999_999, 1_000_000, 1_006_999, 1_007_000, 1_070_001];
    assert.deepEqual(asked.map((at) => schedule.nextAfter(at)), [1_000_000, 1_000_000, 1_007_000, 1_007_000, 1_014_000, 1_077_000]);
  });

  test("an interval is exact over the whole range of instants", async () => {
    const whole = (max: number) => fc.integer({ min: -max, max });
    await fc.assert(
      fc.property(fc.integer({ min: 1000, max: limits.everyMaxMs }), whole(6e13), whole(2.5e14), (everyMs, anchorMs, after) => {
        const next = compileSchedule({ kind: "every", everyMs, anchorMs }).nextAfter(after);
        if (next === undefined) return assert.ok(after + everyMs > 2.5e14);
        assert.ok(next > after);
        assert.equal((BigInt(next) - BigInt(anchorMs)) % BigInt(everyMs), 0n);
        assert.ok(next === anchorMs || next - everyMs <= after);
      }),
      { seed: SEED, numRuns: 2000 },
    );
  });

  const bad: readonly (readonly [ScheduleSpec, field: string])[] = [
    [{ kind: "every", everyMs: 999, anchorMs: 0 }, "schedule.every"],
    [{ kind: "every", everyMs: 1000.5, anchorMs: 0 }, "schedule.every"],
    [{ kind: "every", everyMs: limits.everyMaxMs + 1, anchorMs: 0 }, "schedule.every"],
    [{ kind: "every", everyMs: Number.NaN, anchorMs: 0 }, "schedule.every"],
    [{ kind: "every", everyMs: 1000, anchorMs: 0.5 }, "schedule.anchor"],
    [{ kind: "every", everyMs: 1000, anchorMs: 9e15 }, "schedule.anchor"],
    [{ kind: "at", atMs: Number.NaN }, "schedule_time"],
  ];
  for (const [spec, field] of bad) {
    test(`refused: ${JSON.stringify(spec)}`, () => {
      assert.throws(() => compileSchedule(spec), { name: "PawlError", code: "invalid", field });
    });
  }
});

describe("counting", () => {
  function walked(schedule: DueTimes, from: number, to: number, max: number): { count: number; lastMs: number } {
    const due: number[] = [];
    for (let next = schedule.nextAfter(from - 1) ?? Infinity; next <= to && due.length < max; next = schedule.nextAfter(next) ?? Infinity) {
      due.push(next);
    }
    return { count: due.length, lastMs: due.at(-1) ?? 0 };
  }

  test("both ends belong to the range and max caps it", () => {
    const hourly = cron("0 * * * *");
    const from = Date.parse("2026-11-21T10:00:00Z");
    assert.deepEqual(countBetween(hourly, from, from + 3 * 3_600_000, 100), { count: 4, lastMs: from + 3 * 3_600_000 });
    assert.deepEqual(countBetween(hourly, from + 1, from + 3 * 3_600_000 - 1, 100), { count: 2, lastMs: from + 2 * 3_600_000 });
    assert.deepEqual(countBetween(hourly, from, from + 3 * 3_600_000, 2), { count: 2, lastMs: from + 3_600_000 });
    assert.deepEqual(countBetween(hourly, from, from - 1, 100), { count: 0, lastMs: 0 });
    assert.deepEqual(countBetween(hourly, from, from, 0), { count: 0, lastMs: 0 });
    assert.deepEqual(countBetween(compileSchedule({ kind: "at", atMs: from }), from, from, 5), { count: 1, lastMs: from });
  });

  test("intervals are counted as a walk would, without walking", async () => {
    const part = fc.integer({ min: -50_000, max: 50_000 });
    await fc.assert(
      fc.property(fc.integer({ min: 1000, max: 9000 }), part, part, part, fc.nat(20), (everyMs, anchorMs, from, to, max) => {
        const schedule = compileSchedule({ kind: "every", everyMs, anchorMs });
        assert.deepEqual(countBetween(schedule, from, to, max), walked(schedule, from, to, max));
      }),
      { seed: SEED, numRuns: 2000 },
    );
    const century = compileSchedule({ kind: "every", everyMs: 1000, anchorMs: 0 });
    assert.deepEqual(countBetween(century, 0, 3e12, Number.MAX_SAFE_INTEGER), { count: 3e9 + 1, lastMs: 3e12 });
  });
});

describe("every cron schedule", () => {
  const zones = ["UTC", "Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Asia/Kolkata", "Africa/Casablanca"];

  test("answers strictly later, on whole seconds, and alike whether asked at once or step by step", (t) => {
    t.diagnostic(`PAWL_SEED=${SEED}`);
    const random = seeded(SEED);
    for (let round = 0; round < 3000; round++) {
      const text = expression(random, random(2) === 0);
      const schedule = tryCompile(text, pick(random, zones), pick(random, ["first", "second", "both"]));
      if (schedule === undefined) continue;
      const after = random(2_500_000_000) * 1000 + random(3) * 499.5;
      const next = schedule.nextAfter(after);
      if (next === undefined) continue;
      assert.ok(next > after && next % 1000 === 0, `${text} after ${after}: ${next}`);
      assert.ok((schedule.nextAfter(next) ?? Infinity) > next, `${text} after ${next}`);
      const between = after + (next - after) * (random(1000) / 1000);
      assert.equal(schedule.nextAfter(between), next, `${text} after ${between}`);
      assert.equal(schedule.nextAfter(after), next);
    }
  });

  test("gives up within its horizon instead of searching for ever", () => {
    const rare = cron("0 0 * 2 1#5");
    const next = (day: string): string => new Date(rare.nextAfter(Date.parse(day)) ?? Number.NaN).toJSON()?.slice(0, 10) ?? "none";
    assert.deepEqual(["2000-03-01", "2044-03-01", "2072-02-29"].map(next), ["2016-02-29", "2072-02-29", "2112-02-29"]);
    assert.equal(cron("* * * * *").nextAfter(8.64e15), undefined);
    assert.equal(cron("* * * * *").nextAfter(Number.POSITIVE_INFINITY), undefined);
    assert.equal(cron("0 0 1 1 *").nextAfter(-8.64e15), Date.parse("1900-01-01T00:00:00Z"));
  });

  test("compiles within 5 ms of CPU", () => {
    const random = seeded(SEED + 2);
    for (const zone of zones) cron("0 0 1 1 *", zone).nextAfter(NOW);
    let slowest = 0;
    for (let round = 0; round < 4000; round++) {
      const zone = pick(random, zones);
      const text = expression(random, true);
      // The best of three, each under another policy and so not yet kept: a collection of garbage is not taken for work.
      const spent = (["first", "second", "both"] as const).map((overlap) => cpuMs(() => tryCompile(text, zone, overlap)));
      slowest = Math.max(slowest, Math.min(...spent));
    }
    assert.ok(slowest < 5, `${slowest} ms`);
  });

  test("agrees with cron-parser where no clock changes", (t) => {
    t.diagnostic(`PAWL_SEED=${SEED}`);
    const random = seeded(SEED + 3);
    let compared = 0;
    for (let round = 0; round < 1500; round++) {
      const zone = pick(random, zones);
      const text = expression(random, random(2) === 0);
      const schedule = tryCompile(text, zone, "first");
      if (schedule === undefined) continue;
      const period = (atMs: number): number => zoneOf(zone).periodAt(atMs / 1000).until;
      let after = Date.UTC(2027, 4, 1) + random(90 * 86_400) * 1000;
      const theirs = CronExpressionParser.parse(text, { tz: zone, currentDate: new Date(after) });
      for (let step = 0; step < 3; step++) {
        const next: number | undefined = schedule.nextAfter(after);
        if (next === undefined || period(next) !== period(after)) break;
        assert.equal(new Date(theirs.next().getTime()).toISOString(), new Date(next).toISOString(), `${text} in ${zone} after ${after}`);
        compared += 1;
        after = next;
      }
    }
    assert.ok(compared > 2000, `only ${compared} compared`);
  });
});

test("an instant as people of its zone write it", () => {
  const at = Date.parse("2026-10-05T07:00:00Z");
  assert.equal(localText(at, "Europe/Berlin"), "Mon 2026-10-05 09:00 Europe/Berlin");
  assert.equal(localText(at + 61_000, "UTC"), "Mon 2026-10-05 07:01:01 UTC");
  assert.equal(localText(Date.parse("2026-12-31T20:00:00Z"), "Asia/Kolkata"), "Fri 2027-01-01 01:30 Asia/Kolkata");
});

describe("sharing", () => {
  test("equal expressions, zones and policies share one schedule; others do not", () => {
    const spec = { kind: "cron", expression: "7 7 * * *", timezone: "UTC", gap: "skip", overlap: "first" } as const;
    assert.equal(compileSchedule(spec), compileSchedule({ ...spec }));
    for (const change of [{ expression: "8 7 * * *" }, { timezone: "Etc/UTC" }, { gap: "run_at_gap_end" }, { overlap: "both" }] as const) {
      assert.notEqual(compileSchedule(spec), compileSchedule({ ...spec, ...change }));
    }
  });

  test("the oldest schedules are forgotten when the bound is reached", () => {
    const zones = Intl.supportedValuesOf("timeZone").slice(0, 100);
    const spec = (at: number): ScheduleSpec => {
      const part = Math.floor(at / zones.length);
      const expression = `${part % 60} ${Math.floor(part / 60)} * * 4`;
      return { kind: "cron", expression, timezone: zones[at % zones.length] as string, gap: "skip", overlap: "first" };
    };
    const first = compileSchedule(spec(0));
    assert.equal(compileSchedule(spec(0)), first);
    for (let at = 1; at <= limits.compiledSchedulesMax; at++) compileSchedule(spec(at));
    assert.notEqual(compileSchedule(spec(0)), first);
  });
});
