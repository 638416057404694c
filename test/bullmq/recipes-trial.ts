// Runs the recipes of docs/bullmq.md that steer a queue or a worker on both BullMQ and Pawl, and expects the same effect. It needs
// `npm run bench:peers -- --install`, so CI leaves it out.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { libraryLimits } from "../../src/limits/library.ts";
import { until } from "../support/processes.ts";
import { HOUR_MS, startBullmq, startPawl, type Counts, type Side } from "./sides.ts";

const WAIT_MS = 10_000;
const CLOSE_MARGIN_MS = 2_000;
const none: Counts = { waiting: 0, running: 0, delayed: 0, failed: 0, completed: 0 };

/** The application. A job whose name begins with "slow" runs until it is released, and one that begins with "bad" fails at first. */
class Shop {
  readonly starts: string[] = [];
  runningMax = 0;
  private running = 0;
  private readonly gate = Promise.withResolvers<void>();
  readonly release = (): void => this.gate.resolve();

  readonly run = async (name: string): Promise<void> => {
    const isFirst = !this.starts.includes(name);
    this.starts.push(name);
    this.runningMax = Math.max(this.runningMax, ++this.running);
    if (name.startsWith("slow")) await this.gate.promise;
    this.running--;
    if (name.startsWith("bad") && isFirst) throw new Error(`${name} is broken`);
  };

  started(count: number): Promise<unknown> {
    return until(`${count} attempts start`, WAIT_MS, () => this.starts.length === count);
  }
}

function recipe(name: string, play: (side: Side, shop: Shop) => Promise<void>): void {
  for (const [system, start] of Object.entries({ BullMQ: startBullmq, Pawl: startPawl })) {
    test(`${system}: ${name}`, async (t) => {
      const shop = new Shop();
      t.after(shop.release);
      await play(await start(t, shop.run), shop);
    });
  }
}

async function reaches(side: Side, counts: Partial<Counts>): Promise<void> {
  await until(JSON.stringify(counts), WAIT_MS, async () => isDeepStrictEqual(await side.counts(), { ...none, ...counts }));
}

async function addMany(side: Side, prefix: string, count: number): Promise<void> {
  for (let at = 0; at < count; at++) await side.add(`${prefix}-${at}`);
}

/** Leaves two failed jobs, one that waits for a retry, and two that are delayed. */
async function fill(side: Side): Promise<void> {
  await addMany(side, "bad", 2);
  await side.add("bad-retrying", { attempts: 2 });
  for (const name of ["later-0", "later-1"]) await side.add(name, { delayMs: HOUR_MS });
  await side.work(1);
  await reaches(side, { failed: 2, delayed: 3 });
}

recipe("closing a worker waits for its running job", async (side, shop) => {
  await addMany(side, "slow", 2);
  const worker = await side.work(1);
  await shop.started(1);
  const closing = worker.close().then(() => shop.starts.push("closed"));
  // Without a grace period, the worker would have given up on its job by the time that this one is due.
  await side.add("later", { delayMs: libraryLimits.farewellMs + CLOSE_MARGIN_MS });
  await side.work(2);
  await shop.started(3);
  shop.starts.push("released");
  shop.release();
  await closing;
  assert.deepEqual(shop.starts, ["slow-0", "slow-1", "later", "released", "closed"]);
});

recipe("a worker is paused, and continues with a lower concurrency", async (side, shop) => {
  await addMany(side, "slow", 8);
  const worker = await side.work(4);
  await shop.started(4);
  const pausing = worker.pause();
  await reaches(side, { running: 4, waiting: 4 });
  shop.release();
  await pausing;
  await reaches(side, { completed: 4, waiting: 4 });
  shop.runningMax = 0;
  await side.work(1);
  await reaches(side, { completed: 8 });
  assert.deepEqual([shop.starts.length, shop.runningMax], [8, 1]);
});

recipe("a global concurrency limits all workers together", async (side, shop) => {
  await side.setGlobalConcurrency(3);
  await Promise.all([side.work(5), side.work(5)]);
  await addMany(side, "slow", 10);
  await reaches(side, { running: 3, waiting: 7 });
  await shop.started(3);
  shop.release();
  await reaches(side, { completed: 10 });
  assert.equal(shop.runningMax, 3);
});

recipe("a limiter lets its count start at once, and holds back the rest", async (side, shop) => {
  await side.work(20, 10);
  await addMany(side, "job", 15);
  await reaches(side, { completed: 10, waiting: 5 });
  assert.equal(shop.starts.length, 10);
});

recipe("a paused queue finishes its running job, and starts no other", async (side, shop) => {
  await side.work(5);
  await side.add("slow");
  await shop.started(1);
  await side.pause();
  await addMany(side, "job", 3);
  shop.release();
  await reaches(side, { completed: 1, waiting: 3 });
  await side.resume();
  await reaches(side, { completed: 4 });
});

recipe("draining removes only the waiting jobs", async (side, shop) => {
  await fill(side);
  await side.add("slow");
  await shop.started(4);
  await addMany(side, "job", 3);
  await reaches(side, { failed: 2, delayed: 3, running: 1, waiting: 3 });
  await side.drain();
  shop.release();
  await reaches(side, { failed: 2, delayed: 3, completed: 1 });
});

recipe("failed jobs are listed, and cleaned", async (side) => {
  await fill(side);
  assert.deepEqual((await side.listFailed()).toSorted(), ["bad-0", "bad-1"]);
  await side.cleanFailed();
  assert.deepEqual([await side.listFailed(), await side.counts()], [[], { ...none, delayed: 3 }]);
});

recipe("all failed jobs are retried", async (side) => {
  await fill(side);
  await side.retryAll();
  await reaches(side, { completed: 2, delayed: 3 });
});

recipe("delayed jobs and retries are promoted", async (side) => {
  await fill(side);
  await side.promoteAll();
  await reaches(side, { completed: 3, failed: 2 });
});

recipe("single jobs are retried, promoted and removed", async (side, shop) => {
  await fill(side);
  await side.retry("bad-1");
  await side.promote("later-0");
  await side.promote("bad-retrying");
  await side.remove("later-1");
  await reaches(side, { completed: 3, failed: 1 });
  assert.deepEqual(shop.starts.slice(3).toSorted(), ["bad-1", "bad-retrying", "later-0"]);
});
