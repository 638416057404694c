// Runs that can't start hide no others and cost nothing, and each kind of run takes its turn behind a backlog (H17h, H17i).

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { ClassSpec } from "../../src/definition/spec.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { planLimits } from "../../src/limits/planning.ts";
import { Lines } from "../../src/planner/lines/lines.ts";
import { at, HOUR, SECOND } from "../jobs/machine.ts";
import { key, Shop } from "./shop.ts";

const onTag = (tag: string): Partial<ClassSpec> => ({ placement: { tags: [tag], mode: "any" } });

function shopWith(count: number, policyOf: (at: number) => Partial<ClassSpec>, each = 1): Shop {
  const shop = new Shop({ version: 8, jobsMax: 4_000 });
  for (let index = 0; index < count; index++) shop.add(`c${index}`, each, policyOf(index));
  return shop;
}

function setQueue(shop: Shop, name: string, value: object | undefined): void {
  shop.change({ kind: "set", name, value, what: "queue" });
}

/** How many looks at waiting runs it takes to start each of 50, while the clock stands still. */
function looksPerStart(t: TestContext, shop: Shop): number {
  shop.run(3, 0);
  const [looks, before] = [t.mock.method(Lines.prototype, "next"), shop.starts.length];
  shop.run(50, 0);
  looks.mock.restore();
  assert.equal(shop.starts.length - before, 50);
  return looks.mock.callCount() / 50;
}

const crowds: Readonly<Record<string, (at: number) => Partial<ClassSpec>>> = {
  queues: (index) => ({ queue: `q${index}`, ...onTag("away") }),
  tags: (index) => onTag(`away${index}`),
  types: (index) => ({ jobType: `type${index}`, ...onTag("away") }),
  namespaces: (index) => ({ namespace: `n${index}`, queue: `n${index}`, ...onTag("away") }),
  sizes: (index) => ({ resources: { cpuMilli: 0, memoryMib: index + 1 } }),
};

for (const [name, policyOf] of Object.entries(crowds)) {
  test(`more waiting ${name} than a plan looks at neither hide another run nor make it dearer`, (t) => {
    const { scans } = planLimits;
    t.after(() => Object.assign(planLimits, { scans }));
    Object.assign(planLimits, { scans: 200 });
    const shop = shopWith(500, policyOf);
    shop.leader.pass(1);
    shop.add("other", 60, {});
    assert.ok(looksPerStart(t, shop) < 10);
  });
}

test("queues that wait for one slot start in turn, each at the cost of a few looks", (t) => {
  const shop = shopWith(500, (index) => ({ queue: `q${index}` }), 2);
  shop.machine.up("idle", { tags: ["other"], slots: 0 });
  assert.ok(looksPerStart(t, shop) < 10);
  shop.run(447, 0);
  assert.equal(new Set(shop.starts).size, 500);
});

test("of many held queues, one starts at once when it is resumed, has room, or its rate allows", () => {
  const shop = shopWith(100, (index) => ({ queue: `q${index}` }), 3);
  shop.machine.up("more", { slots: 10 });
  for (let index = 0; index < 100; index++) setQueue(shop, settingNames.queueHalt(`q${index}`), { reason: "", by: "admin", atMs: 1 });
  setQueue(shop, settingNames.queue("q7"), { weight: 1, maxConcurrent: 1 });
  setQueue(shop, settingNames.queue("q8"), { weight: 1, rate: { count: 1, perMs: 50, burst: 0 } });
  assert.equal(shop.run(2, 0), "");
  setQueue(shop, settingNames.queueHalt("q7"), undefined);
  assert.equal(shop.run(3, 0), "c7 c7 c7");
  setQueue(shop, settingNames.queueHalt("q8"), undefined);
  assert.deepEqual([shop.run(2, 0), shop.run(1, 60)], ["c8", "c8"]);
});

test("an endless supply of new queues doesn't starve a busy one", () => {
  const shop = shopWith(1, () => ({ queue: "old" }), 20);
  for (let index = 0; index < 200; index++) {
    shop.add("new", 1, { queue: `q${index}` });
    shop.run(1, 1);
  }
  assert.ok(shop.starts.filter((name) => name === "c0").length >= 5);
});

for (const fair of [false, true]) {
  test(`a retry, a trigger and a wake take their turns behind an old backlog${fair ? " of their key in a fair queue" : ""}`, () => {
    const policy = fair ? key("a", { maxConcurrent: 5 }) : {};
    const shop = new Shop({ version: 8, fair });
    const { machine } = shop;
    shop.add("retried", 1, policy);
    shop.run(1);
    const later = at(machine.clockMs + HOUR);
    const [triggered, woken] = [shop.add("triggered", 1, policy, later), shop.add("woken", 1, policy, later)];
    shop.add("backlog", 100, policy);
    shop.leader.pass(2 * limits.queueAfterMs);
    shop.leader.settle();
    machine.result(shop.running()[0] as number, "failed", machine.clockMs + SECOND);
    shop.change({ kind: "trigger", jobId: triggered });
    shop.change({ kind: "wake_job", jobId: woken });
    const started = shop.run(7, SECOND).split(" ");
    assert.deepEqual(new Set(started), new Set(["retried", "triggered", "woken", "backlog"]));
  });
}
