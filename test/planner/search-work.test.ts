// Searches for the schedules that cost the leader the most, and counts the steps that each turn takes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkFuture, scheduleSpecOf } from "../../src/api/job-input/schedule.ts";
import { parseCalendarBody } from "../../src/api/routes/calendars.ts";
import { DAY_MS } from "../../src/base/duration.ts";
import { PawlError } from "../../src/base/errors.ts";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import type { ClassSpec, ScheduleSpec } from "../../src/definition/spec.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import type { Plannable } from "../../src/planner/changes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { searches } from "../../src/schedule/steps.ts";
import { NOON, plainClass, spec } from "../jobs/machine.ts";
import { costlyCalendar, costlySchedule } from "../schedule/costly.ts";
import { pick, seeded, type Random } from "../schedule/random.ts";
import { sized } from "../support/depth.ts";
import { seeds } from "../support/seeds.ts";
import { Bench } from "./onerun.ts";

/** A step takes about 50 ns. */
const STEPS_PER_MS = 20_000;
const TURN_STEPS_MAX = 30 * STEPS_PER_MS;

function bounded<T>(what: string, work: () => T): T {
  const { steps } = searches;
  const result = work();
  assert.ok(searches.steps - steps <= TURN_STEPS_MAX, `${searches.steps - steps} steps: ${what.slice(0, 2_000)}`);
  return result;
}

function accepted(random: Random): { readonly schedule: ScheduleSpec; readonly text: string } {
  for (;;) {
    const body = costlySchedule(random, NOON);
    const text = JSON.stringify(body);
    const schedule = bounded(`reading ${text}`, () => {
      try {
        const spec = scheduleSpecOf(body);
        checkFuture(spec, "costly", NOON);
        return spec;
      } catch (error) {
        if (error instanceof PawlError) return undefined;
        throw error;
      }
    });
    if (schedule !== undefined) return { schedule, text };
  }
}

function leaderWithCalendar(random: Random): Bench {
  const bench = new Bench(NEWEST_STATE_VERSION);
  assert.equal(bench.ask({ kind: "calendar", name: "costly", value: parseCalendarBody(costlyCalendar(random, NOON)) }), "changed");
  bench.machine.state.calendars.refreshes.clear();
  bench.leader.elect(new ScheduleBook(bench.machine.state, () => searches.steps / STEPS_PER_MS));
  return bench;
}

await test("no schedule makes a plan or a change long, however far behind its jobs are", () => {
  for (const seed of seeds(sized(6, 60))) {
    const random = seeded(seed);
    const bench = leaderWithCalendar(random);
    const { schedule, text } = accepted(random);
    const policies: Partial<ClassSpec> = {
      overlap: pick(random, ["allow", "skip", "queue"] as const),
      misfire: {
        ...plainClass.misfire,
        policy: pick(random, ["fire_once", "fire_all", "skip"] as const),
        max: pick(random, [100, 10_000]),
      },
      ...(random(4) === 0 && { expiresMs: 600_000 }),
    };
    const what = `seed ${seed}: ${JSON.stringify(policies)} ${text}`;
    const ids = ["a", "b", "c", "d", "e", "f"];
    const added = ids.map((jobId) =>
      bounded(`adding, ${what}`, () => bench.ask({ kind: "create", jobId, spec: spec(schedule, policies) })),
    );
    if (added[0].includes("no runs are left")) continue;
    for (let skips = random(2) * 32; skips > 0; skips--) bounded(`skipping, ${what}`, () => bench.skip("a", skips * 1_440));
    bench.leader.pass(pick(random, [1, 3, 60, 1_200]) * DAY_MS);
    if (random(2) === 0) bench.leader.servedSinceMs = bench.machine.clockMs;
    const changes: (Plannable & { readonly jobId: string })[] = [
      { kind: "update", jobId: "a", patch: { schedule } },
      { kind: "pause", jobId: "b" },
      { kind: "resume", jobId: "b" },
      { kind: "cancel", jobId: "c" },
    ];
    for (const change of changes) {
      const reply = bounded(`${change.kind}, ${what}`, () => bench.ask(change));
      // A series that has missed its last event finishes first.
      assert.ok(reply !== "stale" || findJob(bench.machine.state, change.jobId) === 0, `${change.kind}, ${what}`);
    }
    for (let plans = 0; plans < 6; plans++) bench.leader.apply(bounded(`planning, ${what}`, () => bench.leader.plan()));
  }
});

await test("costly jobs take as many turns of their queue as their work is worth", () => {
  const bench = leaderWithCalendar(seeded(1));
  bench.machine.up("large", { slots: 100 });
  for (let at = 0; at < 20; at++) {
    bench.add(`costly-${at}`, scheduleSpecOf({ cron: "* * * * * *", before: `${at + 1}s` }), { queue: "costly" });
  }
  bench.leader.pass(DAY_MS);
  bench.leader.servedSinceMs = bench.machine.clockMs;
  const ids = Array.from({ length: 70 }, (_, at) => `plain-${at}`);
  for (const id of ids) bench.add(id, { kind: "at", atMs: bench.machine.clockMs });
  for (let plans = 0; plans < 3; plans++) bench.leader.apply(bounded("planning", () => bench.leader.plan()));
  assert.equal(ids.filter((id) => bench.machine.liveOf(id).length === 0).length, 0);
});
