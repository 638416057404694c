// Tests the note about slots that don't come free.

import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeHealth } from "../../src/jobs/health/conditions.ts";
import type { Finding } from "../../src/jobs/health/facts.ts";
import { FullSlotWatch, stateFacts } from "../../src/jobs/health/state-facts.ts";
import type { SlotWait } from "../../src/jobs/health/stuck-runs.ts";
import { summarize } from "../../src/jobs/health/summary.ts";
import type { Rights } from "../../src/jobs/access.ts";
import { Shop } from "../planner/shop.ts";

class Watched extends Shop {
  private readonly watch = new FullSlotWatch(this.machine.state);

  after(seconds: number): Finding[] {
    this.leader.pass(1_000 * seconds);
    this.leader.settle();
    const { clockMs: nowMs, state } = this.machine;
    const slotWaits: SlotWait[] = [];
    this.leader.planner?.waits(nowMs, { onSlotWait: (wait) => slotWaits.push(wait) });
    const slotHolders = this.watch.look({ nowMs, monotonicMs: nowMs, slotWaits, silent: [] });
    const findings = judgeHealth({ ...stateFacts(state), slotHolders, nowMs, members: [], hasMajority: true });
    return findings.filter(({ code }) => code === "slots_full");
  }
}

function hungShop(): Watched {
  const shop = new Watched({ version: 6, slots: 3 });
  shop.add("hung", 2, { queue: "webhooks" });
  shop.add("slow", 1, {});
  assert.deepEqual(shop.after(0).concat(shop.after(100)), [], "nothing waits");
  shop.add("report", 1, { queue: "reports", priority: "low" });
  assert.deepEqual(shop.after(10).concat(shop.after(59)), [], "too early");
  return shop;
}

test("a note names the queue that holds the slots, to those who may read every namespace's jobs", () => {
  const findings = hungShop().after(1);
  const shownTo = (may: Rights["may"]): string[] => summarize(findings, { may } as Rights).notes.map(({ text }) => text);
  assert.match(shownTo(() => true).join(), /no slot came free; the queue webhooks holds 2 of the 3 slots that they could use$/);
  const others: Rights["may"][] = [(_, namespace) => namespace === "default", (permission) => permission === "cluster:read"];
  assert.deepEqual(others.flatMap(shownTo), []);
});

test("there is no note for a minute after a slot came free, even if another run took it", () => {
  const shop = hungShop();
  shop.add("urgent", 1, { queue: "reports", priority: "high" });
  shop.machine.result(shop.machine.only("slow.3"), "completed");
  assert.deepEqual(shop.after(1).concat(shop.after(59)), []);
  assert.equal(shop.starts.at(-1), "urgent");
  assert.equal(shop.after(1).length, 1);
});
