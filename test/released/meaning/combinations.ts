// Programs that combine features in ways that newer rules could block.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { Client } from "pawl/client";
import { GiveUp, JobFailed, connect, defineJob, defineWorkflow, type Pawl } from "pawl/jobs";
import { until } from "../../support/processes.ts";
import { WAIT_MS, startServer } from "./support.ts";

const soon = { timeout: 3 * WAIT_MS };

async function awaitsLaterJob(pawl: Pawl): Promise<void> {
  const shared = { concurrencyKey: "order" };
  const earlier = defineJob("earlier", { run: () => 1 });
  const later = defineJob("later", { run: () => 2 });
  const outer = defineJob("outer", {
    async run() {
      await pawl.enqueue(earlier, undefined, shared);
      return (await pawl.enqueue(later, undefined, shared)).result();
    },
  });
  void pawl.work([outer, earlier], { concurrency: 1 });
  void pawl.work([later]);
  assert.equal(await (await pawl.enqueue(outer, undefined)).result(soon), 2);
}

async function repairsParent(pawl: Pawl, { deadLetters, jobs }: Client): Promise<void> {
  let packed = 0;
  const parcel = defineJob("parcel", {
    async run(_: void, { step }) {
      if ((await step("pack", () => ++packed)) === 1) throw new GiveUp("the parcel is damaged");
      return "sent";
    },
  });
  const order = defineWorkflow("order", { run: (_: void, { call }) => call("parcel", parcel) });
  void pawl.work([parcel, order]);
  const { id } = await pawl.enqueue(order, undefined);
  await assert.rejects(pawl.result(id, soon), JobFailed);
  const child = `${(await jobs.get(id)).execution_id}:parcel`;
  await deadLetters.putAside(child, "a duplicate");
  await jobs.cancel(child);
  await deadLetters.redrive(id, { steps: "resume", force: true });
  assert.equal(await pawl.result(id, soon), "sent");
}

/** The first schedule's runs take twice its interval, so it falls ever further behind. */
async function sharesKey(pawl: Pawl): Promise<void> {
  const starts: string[] = [];
  const report = defineJob("report", {
    timeout: "2s",
    retry: { attempts: 1 },
    async run(name: string, { signal }) {
      starts.push(name);
      await once(signal, "abort");
    },
  });
  const settings = { concurrencyKey: "reports", overlap: "allow", every: "1s" } as const;
  void pawl.work([report]);
  await pawl.set(report, "behind", { ...settings, key: "behind" });
  await until("the schedule is behind", soon.timeout, async () => starts.length >= 10);
  await pawl.set(report, "new", { ...settings, key: "new" });
  const from = starts.length;
  await until("the new schedule runs", soon.timeout, async () => starts.includes("new"));
  assert.ok(starts.indexOf("new") - from <= 3, starts.join(" "));
}

test("combinations", { concurrency: true }, async (t) => {
  const { client, env } = await startServer(t);
  await using pawl = connect({ servers: env.PAWL_SERVER, token: env.PAWL_TOKEN });
  await Promise.all([
    t.test("a handler awaits a job while it holds the slot of an earlier one with that key", () => awaitsLaterJob(pawl)),
    t.test("deleting a child and forcing the resume repairs its parent", () => repairsParent(pawl, client)),
    t.test("a schedule that is behind shares its key", () => sharesKey(pawl)),
  ]);
});
