// Deployments that go back or remove code, on the test clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeHealth } from "../../src/jobs/health/conditions.ts";
import { stateFacts, waitFacts } from "../../src/jobs/health/state-facts.ts";
import { defineJob } from "../../src/library/index.ts";
import { Application } from "../lifecycle/application.ts";

const bill = defineJob("bill", { keep: { completed: "1h" }, run: () => undefined });
const schedules = [{ job: bill, every: "1h" }];
const BILL = "default:bill:system";

function health({ cluster, pawl }: Application, code: string): string {
  const waits = waitFacts(cluster.state, (onNoNode) => cluster["leadership"]?.waits({ onNoNode }) ?? {});
  const findings = judgeHealth({ ...stateFacts(cluster.state), ...waits, nowMs: pawl.now().getTime(), hasMajority: true, members: [] });
  return findings.flatMap((each) => (each.code === code ? `${each.text}: ${each.command}` : [])).join();
}

const why = async ({ pawl }: Application, id: string): Promise<string> => Object.values(await pawl.client.jobs.why(id)).join(" ");

test("after a rollback, health and `job why` name the way back", async () => {
  await using app = await Application.start([bill]);
  const { pawl } = app;
  await pawl.setSchedules("system", schedules, { version: 41 });
  await pawl.setSchedules("system", [], { version: 42 });
  assert.equal((await pawl.setSchedules("system", schedules, { version: 41 })).status, "outdated");
  assert.equal(health(app, "schedules_outdated"), "");
  await pawl.advance("2m");
  app.restart();
  assert.match(health(app, "schedules_outdated"), /version 42, .* version 41: pawl schedule reset system --namespace default$/);
  assert.match(await why(app, BILL), /`setSchedules\("system"\)` no longer listed it.*pawl schedule reset system/);
  assert.equal((await app.send("POST", "/schedule-sets/reset", { name: "other" }))["code"], "not_found");
  await app.send("POST", "/schedule-sets/reset", { name: "system" });
  assert.deepEqual((await pawl.setSchedules("system", schedules, { version: 41 })).created, [BILL]);
  assert.equal(health(app, "schedules_outdated"), "");
});

test("an old process isn't reported if its list is the same, or once a newer one has started", async () => {
  await using app = await Application.start([bill]);
  const isReportedAfter = async (version: number, list: typeof schedules): Promise<boolean> => {
    await app.pawl.setSchedules("system", list, { version });
    await app.pawl.advance("2m");
    return health(app, "schedules_outdated") !== "";
  };
  assert.equal(await isReportedAfter(42, schedules), false);
  assert.equal(await isReportedAfter(41, schedules), false);
  assert.equal(await isReportedAfter(41, []), true);
  assert.equal(await isReportedAfter(42, schedules), false);
});

test("an old process can repeat its `set` of a schedule that a set has adopted", async () => {
  await using app = await Application.start([bill]);
  const set = (every: string) => app.pawl.set(bill, undefined, { key: "system", every });
  await set("1h");
  await app.pawl.advance("90m");
  await app.pawl.setSchedules("system", schedules);
  assert.equal((await set("1h")).status, "unchanged");
  await assert.rejects(set("2h"), { code: "exists" });
  assert.deepEqual(app.warnings, []);
});

async function dropLeftover(app: Application, id: string): Promise<void> {
  const [advice = "no advice", leftover = ""] = /pawl job rm '?([^`']+)/.exec(health(app, "no_node")) ?? [];
  for (const each of [id, leftover]) assert.match((await why(app, each)).replaceAll("'", ""), new RegExp(advice.replace("'", "")));
  await app.pawl.client.jobs.cancel(leftover);
  await app.pawl.advance("1s");
  assert.equal(health(app, "no_node"), "");
}

test("health and `job why` say how to drop the run of a removed schedule", async () => {
  await using app = await Application.start([]);
  await app.pawl.setSchedules("system", schedules);
  await app.pawl.advance("90m");
  await app.pawl.setSchedules("system", []);
  await app.pawl.advance("1s");
  await dropLeftover(app, BILL);
});

test("health and `job why` say how to drop a removed hook", async () => {
  await using app = await Application.start([]);
  const [{ pawl }, stop] = [app, new AbortController()];
  const run = (isFixed: boolean): void => assert.ok(isFixed);
  const scan = defineJob("scan", { retry: { attempts: 2, delay: "1m" }, run });
  void pawl.work([scan.implement(run, { onFailure: () => undefined })], { signal: stop.signal });
  const { id } = await pawl.set(scan, false, { key: 1 });
  await pawl.advance("1s");
  stop.abort();
  void pawl.work([scan]);
  await pawl.advance("2m");
  assert.match(await why(app, id), /if its code was removed/);
  await pawl.set(scan, true, { key: 1 });
  await pawl.advance("1s");
  await dropLeftover(app, id);
  assert.equal((await pawl.status(id)).status, "completed");
});
