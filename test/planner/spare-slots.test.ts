// Tests that alerts get through when every slot is taken (H58), with the real planner and state.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { HOUR, SECOND, spec } from "../jobs/machine.ts";
import { Shop } from "./shop.ts";

/** The hung jobs have the same policies as the alerts, and more of them wait. A hung HTTP request would give up its slot. */
const email = { jobType: "email", overlap: "queue", timeoutMs: 24 * HOUR } as const;

function fullShop(options: ConstructorParameters<typeof Shop>[0] = {}): Shop {
  const shop = new Shop({ version: 8, slots: 2, ...options });
  shop.change({ kind: "set", name: settingNames.offer("n"), value: { cpuMilli: 1_000, memoryMib: 0 }, what: "setting" });
  shop.add("hung", 5, email);
  wait(shop);
  return shop;
}

function wait({ leader }: Shop, ms: number = limits.rereadMs): void {
  leader.pass(ms);
  leader.settle();
}

/** Creates alerts, and a problem for them to report. */
function alert(shop: Shop, count: number, policy: Partial<ClassSpec> = {}): string {
  const { machine, starts } = shop;
  const [from, when] = [starts.length, { kind: "alert", on: ["cluster"], match: {}, everyMs: SECOND }] as const;
  for (let number = 0; number < count; number++) machine.create(`alert.${number}`, spec(when, { ...email, ...policy }), 0);
  machine.one({ kind: "put", key: undefined, name: settingNames.trouble, text: '[{"name":"away","text":"away"}]', from: "" });
  wait(shop, 5 * SECOND);
  return starts.slice(from).join(" ");
}

test("H58a: a full member runs two HTTP or email alerts, and the third once one has ended", () => {
  for (const [jobType, fair] of [["http", false] as const, ["email", false] as const, ["http", true] as const]) {
    const shop = fullShop({ fair });
    assert.equal(alert(shop, 3, { jobType }), "alert alert");
    wait(shop, limits.queueAfterMs);
    shop.restart();
    shop.machine.result(shop.machine.only("alert.0"), "completed");
    wait(shop);
    assert.equal(shop.starts.join(" "), "hung hung alert alert alert");
  }
});

test("H58a: an older run's claim on the node doesn't hold an alert back", () => {
  const shop = fullShop();
  shop.add("large", 1, { priority: "high", resources: { cpuMilli: 1_000, memoryMib: 0 } });
  for (let second = 0; second < 30; second++) wait(shop, SECOND);
  assert.equal(alert(shop, 1), "alert");
});

test("H58b: nothing else gets a spare slot", () => {
  assert.equal(alert(fullShop({ version: 6 }), 1), "");
  assert.equal(alert(fullShop(), 1, { jobType: "shell" }), "");
  assert.equal(alert(fullShop({ slots: 0 }), 1), "");
  const drained = fullShop();
  Object.assign(drained.machine.state.nodes.find("n") ?? {}, { halt: { by: "ann", reason: "", atMs: 0 } });
  assert.equal(alert(drained, 1), "");
  const worker = fullShop();
  Object.assign(worker.machine.state.nodes.find("n") ?? {}, { worker: { offer: { namespaces: [] } } });
  assert.equal(alert(worker, 1), "");
});

test("H58b: apply refuses a spare slot to an ordinary job, a third alert, and any alert before state version 7", () => {
  for (const [version, waiting, running] of [[7, "hung.5", 3] as const, [7, "alert.2", 4] as const, [6, "alert.2", 2] as const]) {
    const shop = fullShop({ version });
    alert(shop, waiting === "hung.5" ? 1 : 3);
    wait(shop, limits.queueAfterMs);
    shop.machine.start(shop.machine.only(waiting), 1);
    assert.equal(shop.running().length, running);
  }
});

test("H58a: a healthy member's spare slot goes before a sick member's free one", () => {
  const shop = fullShop();
  const sick = shop.machine.up("sick", { tags: ["alerts"] });
  Object.assign(shop.machine.state.nodes.find("n") ?? {}, { tags: ["alerts"] });
  Object.assign(shop.machine.state.nodes.find("sick") ?? {}, { slots: 100 });
  const { pools } = shop.leader.planner ?? assert.fail();
  const healthy = { failingVersion: 0, isFailing: () => false, isGone: () => false, admits: () => false, takesNewJobs: () => true };
  pools.fitness = { version: 1, isLastChoice: (session) => session === sick, shunned: () => [], ...healthy };
  alert(shop, 3, { placement: { tags: ["alerts"], mode: "any" } });
  const { machine } = shop;
  const onSick = [0, 1, 2].filter((number) => machine.state.live.session[machine.only(`alert.${number}`)] === sick);
  assert.equal(onSick.length, 1);
});

test("H58a: it also goes before a shunned member's, for a last attempt", () => {
  const shop = fullShop();
  const shunned = shop.machine.up("shunned", { tags: ["alerts"], slots: 100 });
  Object.assign(shop.machine.state.nodes.find("n") ?? {}, { tags: ["alerts"] });
  shop.shun("shunned");
  alert(shop, 3, { placement: { tags: ["alerts"], mode: "any" }, delivery: "at_most_once" });
  const { machine } = shop;
  assert.equal([0, 1, 2].filter((number) => machine.state.live.session[machine.only(`alert.${number}`)] === shunned).length, 1);
});

test("H58c: a slot that comes free goes to the next job, although alerts are still running", () => {
  const shop = fullShop();
  alert(shop, 2);
  for (const [jobId, waitMs] of [["hung.1", 0] as const, ["hung.2", limits.queueAfterMs] as const]) {
    wait(shop, waitMs);
    shop.machine.result(shop.machine.only(jobId), "completed");
    wait(shop);
  }
  assert.equal(shop.starts.join(" "), "hung hung alert alert hung hung");
});

test("H58c: an alert in a spare slot doesn't cost its queue a turn", () => {
  for (const turnsBefore of [0, 1, 2, 3, 4]) {
    const [usual, withAlerts] = [0, 2].map((alerts) => {
      const shop = fullShop({ slots: 1 });
      shop.add("other", 8, { queue: "other" });
      shop.run(turnsBefore);
      alert(shop, alerts);
      return shop.run(3);
    });
    assert.equal(withAlerts, usual);
  }
});
