// Whatever the library can't obey is refused before anything is sent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob } from "../../src/library/index.ts";
import { Scripted } from "./support.ts";

type Loose = Record<string, (...given: unknown[]) => unknown>;

const pay = defineJob<unknown>("pay");
const labels = { user: "42" };

test("a misplaced or unknown argument sends nothing", async () => {
  const cluster = new Scripted();
  const { pawl } = cluster;
  const handles: unknown[] = [pawl, pawl.jobs(pay), pawl.queue("q"), pawl.group(pay, 1), pawl.outbox(() => assert.fail("inserted"))];
  const [own, set, queue, group, outbox] = handles as [Loose, Loose, Loose, Loose, Loose];
  const calls: [Loose, string, ...unknown[]][] = [
    ...["cancel", "wake", "redrive", "setAside", "list", "counts", "pause", "resume"].map((name): [Loose, string, object, object] => [
      set,
      name,
      {},
      { labels },
    ]),
    [set, "cancel", {}, "user=42"],
    [set, "cancel", { dryRun: "false" }],
    [set, "counts", { label: "user=42" }],
    [own, "cancel", pay, 1, { dry_run: true }],
    [own, "cancel", pay, 1, { labels }],
    [own, "cancel", pay, 1, {}, { running: true }],
    [own, "cancel", { id: "a", running: true }],
    [own, "status", "a", { detail: true }],
    [{ defineJob } as Loose, "defineJob", "pay", {}, { retry: { attempts: 9 } }],
    [own, "wake", pay, 1, { dryRun: true }],
    [own, "erase", { label: "user=42" }, 1],
    [own, "erase", "a", {}, { dryRun: true }],
    [own, "enqueue", pay, 1, {}, { in: "1h" }],
    [own, "enqueueMany", pay, [1], {}, { key: 1 }],
    [own, "set", pay, 1, { key: 1 }, { in: "1h" }],
    [own, "signal", "a", "paid", 1, {}, { id: 1 }],
    [own, "setSchedules", "system", [], {}, { version: 1 }],
    [queue, "pause", {}, { dryRun: true }],
    [queue, "resume", { dryRun: true }],
    [queue, "jobs", pay],
    [group, "cancel", {}, { running: true }],
    [group, "summarize", { dryRun: true }],
    [outbox, "cancel", pay, 1, { dryRun: true }],
    [outbox, "erase", { label: "user=42", cancel: true }],
    [outbox, "erase", { label: "user=42" }, { dryRun: true }],
    [outbox, "enqueue", pay, 1, {}, { key: 1 }],
  ];
  for (const [handle, name, ...given] of calls) {
    await assert.rejects(async () => handle[name]?.(...given), { code: "invalid" }, `${name} ${JSON.stringify(given)}`);
  }
  assert.deepEqual([await cluster.sent(), cluster.warnings], [[], []]);
});

test("a setting that JSON would lose is refused by name, in a definition and in a call", async () => {
  const { pawl } = new Scripted();
  const settings = {
    concurrencyKey: { concurrencyKey: (payload: { customer: string }) => payload.customer },
    maxConcurrent: { maxConcurrent: Number(undefined) },
    "retry.attempts": { retry: { attempts: Infinity } },
    labels: { labels: new Map([["user", "42"]]) },
    "labels.user": { labels: { user: Promise.resolve("42") } },
  };
  for (const [field, options] of Object.entries(settings)) {
    assert.throws(() => defineJob("pay", options as never), { code: "invalid", field });
    await assert.rejects(pawl.enqueue(pay, 1, options as never), { code: "invalid", field });
  }
});

test("a payload whose getters JSON would drop is refused each time", async () => {
  const { pawl } = new Scripted();
  class Order {
    readonly cents = 300;
    get euros(): number {
      return this.cents / 100;
    }
  }
  for (const key of [1, 2]) await assert.rejects(pawl.enqueue(pay, { order: new Order() }, { key }), { field: "payload.order" });
});
