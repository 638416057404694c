// Forecasts share a fixed budget of core time, however many teams request them (F1, F2).

import assert from "node:assert/strict";
import { test } from "node:test";
import { Forecasts } from "../../src/cluster/answers/forecast/forecastcache.ts";
import { Slices } from "../../src/cluster/answers/slices.ts";
import { limits } from "../../src/limits.ts";
import { everySecond, Machine, NOON, SECOND, spec } from "../jobs/machine.ts";

/** The number of steps it takes to forecast a few jobs. */
const STEPS = 4;

/** Each clock read, and so each step, takes 1 ms. Otherwise time moves only when the test advances it. */
class Looks {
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
  const looks = new Looks();
  assert.equal(await looks.ageOf(), 0);
  looks.nowMs += limits.forecastKeptMs / 2;
  assert.equal(await looks.ageOf(), limits.forecastKeptMs / 2);
  looks.nowMs += 10 * limits.forecastKeptMs;
  assert.equal(await looks.ageOf(), 0);
});

test("the first caller gets the precomputed forecast (F3)", async () => {
  const looks = new Looks();
  looks.ahead();
  assert.equal(await looks.ageOf(), 0);
  const tookMs = looks.tookMs;
  looks.nowMs += SECOND;
  assert.equal(await looks.ageOf(), SECOND);
  assert.ok(looks.tookMs - tookMs < STEPS, "nothing was worked out again");
});

test("all teams' forecasts share a single budget, and each team gets its turn", async () => {
  const looks = new Looks();
  const teams = Array.from({ length: 10 }, (_, i) => `team-${i}`);
  for (const team of teams) assert.equal(await looks.ageOf(team), 0, "the first one waits for nobody");
  const restMs = limits.forecastRest * STEPS;
  const made = new Map(teams.map((team) => [team, new Set([0])]));
  for (let look = 0; look < 3_600; look++) {
    looks.nowMs += 1_000;
    for (const team of teams) made.get(team)?.add(looks.nowMs - (await looks.ageOf(team)));
  }
  const counts = Array.from(made.values(), ({ size }) => size);
  const all = counts.reduce((sum, count) => sum + count, 0);
  assert.ok(all * restMs <= looks.nowMs + looks.tookMs + teams.length * restMs, `${all} in an hour, with ${restMs} ms for each`);
  assert.ok(Math.min(...counts) > 0 && Math.max(...counts) - Math.min(...counts) <= 1, counts.join(" "));
});

test("when the cache is full, another team is told when to retry", async () => {
  const looks = new Looks();
  for (let i = 0; i < limits.forecastsKeptMax; i++) await looks.ageOf(`team-${i}`);
  await assert.rejects(looks.ageOf("one-more"), /busy with 256 other forecasts; retry in \d+ s, or try another node/);
  looks.nowMs += 86_400_000;
  assert.equal(await looks.ageOf("one-more"), 0);
});
