// Tests that the core thread spends only a fixed budget of time on forecasts, no matter how many teams request them (F1, F2).

import assert from "node:assert/strict";
import { test } from "node:test";
import { Forecasts } from "../../src/cluster/answers/forecast/forecastcache.ts";
import { Slices } from "../../src/cluster/answers/slices.ts";
import { limits } from "../../src/limits.ts";
import { everySecond, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";

/** The number of steps it takes to forecast a few jobs. */
const STEPS = 4;

/** Reading the clock advances it by 1 ms, so each step takes 1 ms. Otherwise time moves only when the test advances it. */
class Fixture {
  readonly machine = new Machine();
  nowMs = 0;
  tookMs = 0;
  private readonly system = {
    monotonicMs: () => this.nowMs + ++this.tookMs,
    wallMs: () => NOON + this.nowMs,
    soon: (run: () => void) => queueMicrotask(run),
  };
  private readonly forecasts = new Forecasts(this.machine.state, new Slices(this.system), this.system, String);

  constructor() {
    this.machine.create("job", spec(everySecond), NOON + SECOND);
  }

  ahead(): void {
    this.forecasts.ahead(1);
  }

  /** Returns the age of the forecast that a caller gets for this namespace. */
  async ageOf(name?: string): Promise<number> {
    const { asOfMs } = await this.forecasts.between(NOON, NOON + 60_000, name === undefined ? undefined : [name]);
    return NOON + this.nowMs - asOfMs;
  }
}

test("a single caller gets a new forecast once the cached one expires", async () => {
  const fixture = new Fixture();
  assert.equal(await fixture.ageOf(), 0);
  fixture.nowMs += limits.forecastKeptMs / 2;
  assert.equal(await fixture.ageOf(), limits.forecastKeptMs / 2);
  fixture.nowMs += 10 * limits.forecastKeptMs;
  assert.equal(await fixture.ageOf(), 0);
});

test("nobody gets a forecast that expired long ago, even while its successor is being built", async () => {
  const fixture = new Fixture();
  await fixture.ageOf();
  fixture.nowMs += 50 * limits.forecastKeptMs;
  assert.deepEqual(await Promise.all([fixture.ageOf(), fixture.ageOf()]), [0, 0]);
});

test("the first caller gets the precomputed forecast (F3)", async () => {
  const fixture = new Fixture();
  fixture.ahead();
  assert.equal(await fixture.ageOf(), 0);
  const tookMs = fixture.tookMs;
  fixture.nowMs += SECOND;
  assert.equal(await fixture.ageOf(), SECOND);
  assert.ok(fixture.tookMs - tookMs < STEPS, "nothing was worked out again");
});

test("all teams' forecasts share a single budget, and each team gets its turn", async () => {
  const fixture = new Fixture();
  const teams = Array.from({ length: 10 }, (_, i) => `team-${i}`);
  for (const team of teams) assert.equal(await fixture.ageOf(team), 0, "the first one waits for nobody");
  const restMs = limits.forecastRest * STEPS;
  const made = new Map(teams.map((team) => [team, new Set([0])]));
  for (let poll = 0; poll < 3_600; poll++) {
    fixture.nowMs += 1_000;
    for (const team of teams) made.get(team)?.add(fixture.nowMs - (await fixture.ageOf(team)));
  }
  const counts = Array.from(made.values(), ({ size }) => size);
  const all = counts.reduce((sum, count) => sum + count, 0);
  assert.ok(all * restMs <= fixture.nowMs + fixture.tookMs + teams.length * restMs, `${all} in an hour, with ${restMs} ms for each`);
  assert.ok(Math.min(...counts) > 0 && Math.max(...counts) - Math.min(...counts) <= 1, counts.join(" "));
});

test("when the cache is full, another team is told when to retry", async () => {
  const fixture = new Fixture();
  for (let i = 0; i < limits.forecastsKeptMax; i++) await fixture.ageOf(`team-${i}`);
  await assert.rejects(fixture.ageOf("one-more"), /busy with 256 other forecasts; retry in \d+ s, or try another node/);
  fixture.nowMs += 86_400_000;
  assert.equal(await fixture.ageOf("one-more"), 0);
});
