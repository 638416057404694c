// Tests when runs count as stuck, and how those without a node are grouped. test/sim/health.test.ts runs whole clusters.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MINUTE_MS } from "../../src/base/duration.ts";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { judgeHealth } from "../../src/jobs/health/conditions.ts";
import type { HealthFacts } from "../../src/jobs/health/facts.ts";
import { waitFacts } from "../../src/jobs/health/state-facts.ts";
import { StuckRunWatch, type WaitSample } from "../../src/jobs/health/stuck-runs.ts";
import { troublesOf } from "../../src/jobs/health/troubles.ts";
import { settingNames, type Trouble } from "../../src/jobs/tables/settings.ts";
import { at, Machine, NOON, plainClass, spec } from "./machine.ts";
import { Pool } from "./pool.ts";

function stuckIn({ clockMs }: Machine, watch: StuckRunWatch, more: Partial<WaitSample> = {}): string {
  const found = watch.look({ nowMs: clockMs, monotonicMs: clockMs, slotWaits: [], silent: [], ...more });
  return found.map(({ example }) => example?.reason).join();
}

test("only attempts that were handed back in a row, quickly and lately make a run stuck", () => {
  const pool = new Pool();
  const watch = new StuckRunWatch(pool.state);
  pool.run("job", { delivery: "at_least_once", timeoutMs: 60 * MINUTE_MS });
  const slot = pool.only("job");
  const attempts = (count: number, outcome: "notStarted" | "failed", tookMs = 25_000): string => {
    for (let i = 0; i < count; i++) {
      pool.start(slot, pool.session("a"));
      pool.clockMs += tookMs;
      pool.result(slot, outcome, pool.clockMs + 1, "no quota");
    }
    return stuckIn(pool, watch);
  };
  assert.equal(attempts(2, "notStarted"), "");
  assert.equal(attempts(1, "notStarted"), "handed back 3 times: no quota");
  assert.equal(attempts(1, "failed"), "");
  assert.equal(attempts(2, "notStarted", 40_000), "");
  assert.equal(attempts(3, "notStarted", 2 * MINUTE_MS), "");
  assert.equal(attempts(4, "notStarted"), "handed back 4 times: no quota");
  pool.state.settings.put(settingNames.halt, "{}");
  assert.equal(stuckIn(pool, watch), "");
  pool.state.settings.put(settingNames.halt, "");
  pool.start(slot, pool.session("a"));
  pool.clockMs += 30_000;
  assert.match(stuckIn(pool, watch), /4 times/);
  pool.clockMs += 10_000;
  assert.equal(stuckIn(pool, watch), "");
});

test("a pod is stuck after it has waited for five minutes, however long it ran before", () => {
  const pool = new Pool();
  const watch = new StuckRunWatch(pool.state);
  const attempt = pool.bound("job");
  const after = (minutes: number): string => ((pool.clockMs += minutes * MINUTE_MS), stuckIn(pool, watch));
  assert.equal(after(10), "");
  pool.write(attempt, { serial: 2, waiting: "unschedulable" });
  assert.deepEqual([after(0), after(4), after(1)], ["", "", "waits for its pod: unschedulable"]);
  assert.match(stuckIn(pool, new StuckRunWatch(pool.state)), /unschedulable/, "a new leader");
  pool.write(attempt, { serial: 3, waiting: "" });
  assert.equal(after(0), "");
});

test("runs that wait for a slot are stuck if their nodes are idle, and nothing like them starts", () => {
  const reasonWith = (slots: number, { isBusy = false, silent = [] as string[], isMoving = false }): string => {
    const machine = new Machine();
    const [watch, group, session] = [new StuckRunWatch(machine.state), {}, machine.up("n1", { slots })];
    for (const id of ["runs", "waits"]) machine.create(id, spec(at(NOON)), NOON);
    if (isBusy) machine.fire("runs", 0, session);
    const look = (progress: number): string =>
      stuckIn(machine, watch, { silent, slotWaits: [{ group, progress, needs: plainClass, job: machine.job("waits"), count: 1 }] });
    assert.equal(look(0), "");
    machine.clockMs += MINUTE_MS;
    return look(Number(isMoving));
  };
  assert.equal(reasonWith(1, { silent: ["n1"] }), "n1 could run it, but isn't responding");
  assert.equal(reasonWith(2, { isBusy: true }), "n1 has room for it, but it doesn't start");
  const healthy = [reasonWith(1, { isBusy: true }), reasonWith(2, { isBusy: true, silent: ["n1"] }), reasonWith(2, { isMoving: true })];
  assert.deepEqual(healthy, ["", "", ""]);
});

function troubles(facts: Partial<HealthFacts>, known: readonly Trouble[], isNew = false): Trouble[] {
  const calm = { nowMs: NOON, hasMajority: true, isPaused: false, members: [], undeliveredAlerts: [], withdrawn: [] };
  return troublesOf({ judgedBy: "n1", members: [], findings: judgeHealth({ ...calm, ...facts }) }, known, isNew);
}

test("each missing type or tag is a problem of its own, which only its namespace's alerts name", () => {
  const pool = new Pool();
  pool.attach("b", { types: ["mail", "sms"] }, { tags: [] });
  const gpu: Partial<ClassSpec> = { placement: { tags: ["gpu"], mode: "all" } };
  const jobs = { old: { jobType: "legacy" }, a: { jobType: "mail", ...gpu }, b: { jobType: "sms", ...gpu }, c: { jobType: "resize" } };
  for (const [id, policy] of Object.entries(jobs)) pool.create(id, spec(at(NOON), policy), NOON);
  const factsOf = (...ids: string[]): Partial<HealthFacts> =>
    waitFacts(pool.state, (onNoNode) => {
      for (const id of ids) onNoNode(pool.job(id), id === "c" ? 200 : 1);
      return {};
    });
  const all = factsOf(...Object.keys(jobs));
  assert.deepEqual(
    all.withoutNode?.map(({ count, need }) => `${count} ${need}`),
    ["200 the type resize", "2 the tag gpu", "1 the type legacy"],
  );
  const found = troubles(all, troubles(factsOf("old"), []));
  assert.deepEqual(found[0]?.own, {
    namespace: "default",
    text: "runs are due that no node can take, waiting for the type resize in default",
  });
  assert.deepEqual([found.length, found.some(({ text }) => /resize|gpu|legacy|default/.test(text))], [3, false]);
});

test("a new leader doesn't resolve the alert about stuck runs before it can know", () => {
  const known = troubles({ stuck: [{ kind: "stalled", namespace: "default", jobType: "mail", count: 1 }] }, []);
  assert.deepEqual(
    [known.length, troubles({}, known, true), troubles({ isPaused: true }, known), troubles({}, known)],
    [1, known, known, []],
  );
});
