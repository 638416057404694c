// Tests that the forecast for each minute matches the jobs' individual schedules, even when many jobs share a schedule (F1).

import assert from "node:assert/strict";
import { test } from "node:test";
import { ForecastBuilder, type ComputedForecast } from "../../src/cluster/answers/forecast/forecast.ts";
import type { RuleSpec, ScheduleSpec } from "../../src/definition/spec.ts";
import { compileSchedule } from "../../src/schedule/schedule.ts";
import { at, daily, HOUR, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";
import fc from "../support/fc.ts";

const MINUTE = 60 * SECOND;
const MINUTES = 600;

function forecastOf({ state }: Machine): ComputedForecast {
  const maker = new ForecastBuilder(state, NOON, MINUTES);
  while (!maker.step());
  return maker.result();
}

const cron = (expression: string): ScheduleSpec => ({ kind: "cron", expression, timezone: "UTC", gap: "run_at_gap_end", overlap: "first" });

const minutesAround = fc.integer({ min: -100, max: 700 });

const schedules = fc.oneof(
  fc.constantFrom("* * * * *", "*/7 * * * *", "0 * * * *", "30 13 * * *", "15,45 14-18 * * *").map(cron),
  fc.tuple(fc.integer({ min: 1, max: 300 }), fc.integer({ min: 0, max: 500 })).map(([minutes, anchor]): ScheduleSpec => {
    return { kind: "every", everyMs: minutes * MINUTE, anchorMs: anchor * MINUTE };
  }),
  fc.integer({ min: 1, max: 700 }).map((minutes) => at(NOON + minutes * MINUTE)),
  fc.tuple(fc.boolean(), minutesAround, fc.option(minutesAround, { nil: undefined })).map(([isCron, start, length]): ScheduleSpec => {
    const startMs = NOON + start * MINUTE;
    const rule = isCron ? cron("*/7 * * * *") : { kind: "every", everyMs: 11 * MINUTE, anchorMs: startMs };
    return { kind: "any", of: [rule as RuleSpec], startMs, ...(length !== undefined && { endMs: startMs + Math.abs(length) * MINUTE }) };
  }),
);

test("each minute's count equals the sum over the individual schedules", async () => {
  await fc.assert(
    fc.property(fc.array(schedules, { maxLength: 40 }), fc.constantFrom(4, 5), (given, version) => {
      const machine = new Machine();
      machine.entry([{ kind: "raiseVersion", to: version }]);
      const expected = new Float64Array(MINUTES);
      given.forEach((schedule, i) => {
        const compiled = compileSchedule(schedule);
        const first = compiled.nextAfter(NOON) ?? 0;
        machine.create(`job-${i}`, spec(schedule), first);
        for (let dueMs: number | undefined = first; dueMs; dueMs = compiled.nextAfter(dueMs)) {
          if (dueMs >= NOON + MINUTES * MINUTE) break;
          const minute = (dueMs - NOON) / MINUTE;
          expected[minute] = (expected[minute] as number) + 1;
        }
      });
      const { perMinute, isWhole } = forecastOf(machine);
      assert.deepEqual([perMinute, isWhole], [expected, true]);
    }),
    { numRuns: 60 },
  );
});

test("sub-minute intervals count every run, and paused jobs don't count", () => {
  const machine = new Machine();
  machine.create("often", spec({ kind: "every", everyMs: 5 * SECOND, anchorMs: 0 }), NOON + 2 * MINUTE);
  machine.create("paused", spec(daily, {}, { paused: true }), 0);
  const { perMinute, fromMs } = forecastOf(machine);
  assert.equal(fromMs, NOON);
  assert.deepEqual([...perMinute.slice(0, 4)], [0, 0, 12, 12]);
  assert.equal(perMinute.at(-1), 12);
});

test("a queue has a forecast of its own", () => {
  const machine = new Machine();
  machine.create("etl-1", spec(at(NOON + MINUTE), { queue: "etl" }), NOON + MINUTE);
  machine.create("other", spec(at(NOON + MINUTE)), NOON + MINUTE);
  const dueIn = (queue?: string): number => {
    const maker = new ForecastBuilder(machine.state, NOON, MINUTES, undefined, queue);
    while (!maker.step());
    return maker.result().perMinute[1] as number;
  };
  assert.deepEqual([dueIn(), dueIn("etl"), dueIn("none")], [2, 1, 0]);
});

test("jobs that share a schedule are grouped", () => {
  const machine = new Machine();
  for (const id of ["a", "b", "c"]) machine.create(id, spec(cron("0 15 * * *")), NOON + 3 * HOUR);
  const { largest, perMinute } = forecastOf(machine);
  assert.deepEqual(
    largest.map(({ job, count }) => [job, count]),
    [[machine.job("a"), 3]],
  );
  assert.equal(perMinute[180], 3);
});

test("schedules can be deleted mid-forecast", () => {
  const machine = new Machine();
  machine.create("stays", spec(cron("0 * * * *")), NOON + HOUR);
  machine.create("every", spec({ kind: "every", everyMs: 90 * MINUTE, anchorMs: 0 }), NOON + HOUR);
  machine.create("cron", spec(cron("30 * * * *")), NOON + HOUR / 2);
  const maker = new ForecastBuilder(machine.state, NOON, MINUTES);
  assert.equal(maker.step(), false, "all rows are counted, and nothing else is done");
  for (const jobId of ["every", "cron"]) {
    machine.one({ kind: "cancel", key: undefined, ref: machine.ref(jobId), jobId, cancelRunning: false });
  }
  while (!maker.step());
  const { perMinute, isWhole } = maker.result();
  assert.deepEqual([perMinute.reduce((sum, count) => sum + count, 0), isWhole], [9, true]);
});

test("a chain counts with its first job, except on-failure jobs and those behind a paused job", () => {
  const machine = new Machine();
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  const after = (jobId: string, ids: string[], on: "success" | "failure" = "success", paused = false): void => {
    const upstreams = ids.map((id) => ({ jobId: id, on }));
    machine.create(jobId, spec({ kind: "after", upstreams }, { overlap: "queue" }, { paused }), 0);
  };
  machine.create("same-schedule", spec(cron("0 15 * * *")), NOON + 3 * HOUR);
  machine.create("extract", spec(cron("0 15 * * *")), NOON + 3 * HOUR);
  machine.create("often", spec(cron("30 * * * *")), NOON + HOUR / 2);
  const loads = Array.from({ length: 30 }, (_, i) => `load-${i}`);
  for (const id of loads) after(id, ["extract"]);
  after("summary", loads);
  after("both", ["often", "summary"]);
  after("clean-up", ["extract"], "failure");
  after("paused", ["extract"], "success", true);
  after("behind-paused", ["paused"]);
  const { perMinute, largest } = forecastOf(machine);
  assert.deepEqual([perMinute[30], perMinute[180]], [1, 34]);
  assert.deepEqual([largest[0]?.job, largest[0]?.followers], [machine.job("extract"), 32]);
});
