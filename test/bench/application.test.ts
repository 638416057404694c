// Runs the application workloads of the benchmark comparison at their smallest size, to check that they work. Speed isn't checked.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compareCosts } from "../../bench/builds/costs.ts";
import { costRows } from "../../bench/builds/rows.ts";
import { nextPayload } from "../../bench/peers/application/driver.ts";
import { fleetRow } from "../../bench/peers/application/fleet-rows.ts";
import { ApplicationComparison, applicationRows, inTurns, smokeApplication } from "../../bench/peers/application/rows.ts";
import { delaysOf, RunningApplication } from "../../bench/peers/application/running.ts";
import { pawlSides, THIS_BUILD } from "../../bench/peers/application/sides.ts";
import { linux, requires } from "../support/requires.ts";

for (const key of ["pawl1", "floor"])
  test(`every row has figures for ${key}`, async (t) => {
    const side = pawlSides().find((each) => each.key === key);
    assert.ok(side);
    const application = await RunningApplication.start(side, "throughput");
    t.after(() => application.stop());
    await application.connect();
    const figures = [];
    for (const row of Object.values(applicationRows).filter(({ purpose }) => purpose !== "fleet" && purpose !== "orders"))
      figures.push(...(await inTurns([application], row, smokeApplication)));
    for (const { figure, value } of figures) assert.ok(value > 0 && Number.isFinite(value), `${figure} is ${value}`);
    assert.equal(figures[0]?.rounds?.length, smokeApplication.rounds);
    assert.equal(figures.map(({ figure }) => figure[0]).join(""), "AABCCDDEE");
    // With a backlog of several full responses, the worker has two calls open at once.
    assert.equal((await application.backlog(5_000)).delaysMs.length, 5_000);
  });

test("the fleet's row counts Pawl's calls", async (t) => {
  const side = pawlSides().find(({ key }) => key === "pawl1");
  assert.ok(side);
  const application = await RunningApplication.start(side, "fleet");
  t.after(() => application.stop());
  await application.connect(smokeApplication.fleet);
  const figures = await inTurns([application], fleetRow, smokeApplication);
  assert.equal(figures.length, 10);
  for (const { figure, value } of figures) assert.ok(value > 0 && Number.isFinite(value), `${figure} is ${value}`);
});

test("a row with records has figures", async (t) => {
  if (!requires(t, linux)) return;
  const figures = await new ApplicationComparison().run(pawlSides().slice(0, 1), "1kb", smokeApplication);
  assert.equal(figures.length, 3);
  for (const { figure, value } of figures) assert.ok(value > 0 && Number.isFinite(value), `${figure} is ${value}`);
});

test("two builds are measured at once", async (t) => {
  if (!requires(t, linux)) return;
  const rounds = await compareCosts({ ...costRows["retries"], jobs: 20 }, { builds: [THIS_BUILD, THIS_BUILD], nodes: 1, rounds: 1 });
  assert.equal(rounds.flat().length, 2);
  for (const each of rounds.flat()) assert.ok(each["servers, µs a job"] > each["busiest thread, µs a job"], JSON.stringify(each));
});

test("a round fails if a job was not handled, even if the count is right", () => {
  const handled = new Map<number, number>().set(1, 5).set(3, 9);
  assert.deepEqual(delaysOf([1, 3], handled), [4, 6]);
  assert.throws(() => delaysOf([1, 2], handled), /1 of 2 jobs were not handled/);
});

test("payloads have 300 bytes and identify their jobs", () => {
  const payloads = Array.from({ length: 1_000 }, nextPayload);
  assert.deepEqual(new Set(payloads.map((each) => JSON.stringify(each).length)), new Set([300]));
  assert.equal(new Set(payloads.map(({ dueAtMs }) => dueAtMs)).size, payloads.length);
});
