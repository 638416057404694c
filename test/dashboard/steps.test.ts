// Tests a run's durable steps in a real browser: the step timeline, waking a sleeping run, and redriving a failed run by resuming it or
// starting over. It also tests a workflow's waits and signals.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { connect, defineJob, defineWorkflow } from "../../src/library/index.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { StepWorker } from "../support/step-worker.ts";
import { BrowserPage } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";

test(
  "a run's steps in a browser",
  withChromium(async (t, path) => {
    const { nodes, client } = await layOut(t, ["node-a"]);
    const [node] = nodes;
    assert.ok(node);
    node.start();
    const browser = await launch(path);
    t.after(() => browser.close());
    await node.ready();
    const worker = new StepWorker(client, "order");
    const id = await worker.sleeper("order-7");
    const page = new BrowserPage(await browser.newPage(), node.api);
    await page.open(`/executions/${id}`);
    await page.write("Admin token", TOKEN);
    await page.press("Log in");
    await page.sees(/order-7 is sleeping in cooling-off until .*1 completed, 1 sleeping .*Completed charge .*Sleeping cooling-off/);
    assert.deepEqual(await findingsOn(page), []);

    await page.press("Wake now");
    await page.sees(/skips the rest of the sleep/);
    await page.press("Wake now");
    const woken = await worker.next();
    await worker.store(woken, Object.fromEntries(Array.from({ length: 998 }, (_, at) => [`<img src=${at}>`, "<img src=x>"])));
    await worker.end(woken, { error: "out of stock", retry: false });
    await page.open(`/executions/${id}`);
    await page.press("<img src=997>");
    await page.sees(/failed after 1,000 steps.*"<img src=x>"/);
    await page.press("Show 999 steps");
    await page.sees(/Slept cooling-off/);
    assert.deepEqual([await page.count(".step-list tbody tr"), await page.count("#page img")], [1_000, 0]);

    await page.press("Resume");
    const resumed = await worker.next();
    assert.equal(resumed.steps?.length, 1_000);
    await worker.end(resumed, { error: "out of stock", retry: false });
    await page.open("/failures");
    await page.sees(/After 1,000 steps: out of stock/);
    await page.press("Restart");
    await page.sees(/Every step runs again/);
    await page.press("Restart");
    assert.deepEqual((await worker.next()).steps ?? [], []);

    await steerWorkflow(page, client);
    await resumeFamily(page, client, node.api);
    await giveUp(page, node.api);
    await recoverFromDeployment(page, client, node.api);
    await countChildren(page, client);
  }),
);

async function steerWorkflow(page: BrowserPage, client: Client): Promise<void> {
  const worker = new StepWorker(client, "claim", ["workflow"]);
  const first = await worker.start("claim-1");
  const own = { token: first.token, seen: 0 };
  await worker.call({
    steps: [
      { ...own, name: "charge", value: "1" },
      { ...own, kind: "signal", name: "approved", for_ms: 86_400_000 },
      { ...own, kind: "signal", name: "appeal", for_ms: 172_800_000 },
      { ...own, kind: "call", name: "audit", value: '{"job_type":"audit"}' },
    ],
  });
  await worker.end(first, { outcome: "snoozed", seen: 1 });
  await client.jobs.signal("claim-1", { topic: "<img src=x>", value: 1 });
  await page.open("/jobs/claim-1");
  await page.sees(
    /is waiting for the signal approved until .*1 completed, 2 waiting, 1 queued .*Queued audit .*1 unread signal .*<img src=x>/,
  );
  assert.deepEqual(await findingsOn(page), []);

  await page.press("Cancel run");
  await page.sees(/Cancel the run of claim-1 .*This cancels 1 unfinished child/);
  await page.press("Go back");
  await page.press("Send signal");
  await page.sees(/approved appeal Another topic/);
  assert.equal(await page.count("dialog :checked"), 0);
  await page.tab.getByLabel("Another topic").check();
  await page.write("Topic", "approve");
  await page.sees(/Nothing waits for approve,/);
  await page.press("Cancel");

  await page.press("End wait");
  await page.sees(/ends approved as if its time had run out/);
  await page.press("End wait");
  await worker.end(await worker.next(), { outcome: "snoozed", seen: 2 });
  await page.sees(/is waiting for the signal appeal .*approved timed out/);
  await page.press("Send signal");
  await page.write("Value", "yes");
  await page.press("Send signal");
  await page.sees(/The value must be JSON/);
  await page.write("Value", '"yes"');
  await page.press("Send signal");
  const last = await worker.next();
  assert.deepEqual(JSON.parse(last.workflow?.outcomes.at(-1)?.value ?? ""), { topic: "appeal", value: '"yes"' });

  await worker.end(last, { error: "a bug", retry: false });
  await page.sees(/claim-1 failed/);
  await page.press("Resume");
  await page.sees(/may have been undone, because its error came from outside a step.*--force/);
  await page.press("Resume");
  assert.equal((await worker.next()).workflow?.outcomes.length, 3);
}

async function giveUp(page: BrowserPage, server: string): Promise<void> {
  const refunds: string[] = [];
  const sale = defineWorkflow("sale", {
    retry: { attempts: 1 },
    onCancel: (_: boolean, { jobId }) => void refunds.push(jobId),
    run: (isFailing: boolean, { step, sleep }) => (isFailing ? step("ship", () => assert.fail("closed")) : sleep("rest", "1d")),
  });
  await using pawl = connect({ servers: [server], token: TOKEN });
  void pawl.work([sale]);
  const [failed, sleeping] = [await pawl.enqueue(sale, true, { key: 1 }), await pawl.enqueue(sale, false, { key: 2 })];
  await page.open(`/jobs/${failed.id}`);
  await page.press("Cancel permanently");
  await page.sees(/This runs its onCancel hook.*key stay taken.*--final.*Go back/);
  await page.press("Cancel permanently");
  await page.sees(/sale 1 was cancelled permanently/);
  await page.open(`/jobs/${sleeping.id}`);
  await page.sees(/is sleeping/);
  await page.press("Cancel run");
  await page.sees(/keeps its id and key if it has begun/);
  await page.tab.getByLabel("keep the key taken").check();
  await page.sees(/key stay taken/);
  await page.press("Cancel run");
  await until("both are refunded", 20_000, async () => refunds.length === 2);
  for (const key of [1, 2]) assert.equal((await pawl.enqueue(sale, false, { key })).status, "kept");
}

async function resumeFamily(page: BrowserPage, client: Client, server: string): Promise<void> {
  let isDown = true;
  const label = defineJob("label", { retry: { attempts: 1 }, run: (_payload: void) => isDown && assert.fail("503") });
  const parcel = defineWorkflow("parcel", {
    async run(isSaga: boolean, { call, step, sleep }) {
      await call("label", label).finally(() => isSaga && step("refund", () => 1));
      await sleep("rest", "1d");
    },
  });
  await using pawl = connect({ servers: [server], token: TOKEN });
  void pawl.work([parcel, label]);
  const [plain, saga] = [await pawl.enqueue(parcel, false), await pawl.enqueue(parcel, true)];
  await Promise.allSettled([plain.result(), saga.result()]);
  isDown = false;
  await page.open("/failures");
  await page.sees(/Failures ?2 .*2 jobs need you\. 2 failed children aren't listed/);
  await page.press("CLI commands");
  await page.sees(/ls --skip-children.*redrive --all --skip-children/);
  await leaveOutRefunded(page, `${(await client.jobs.get(saga.id)).execution_id}:label`);
  await page.open(`/jobs/${saga.id}`);
  await page.sees(/label failed .*, and refund ran afterward/);
  await page.press("Resume");
  await page.sees(/refund ran after label had failed. Resuming won't run label again/);
  await page.press("Cancel");
  await client.jobs.cancel(saga.id, { final: true });
  await page.press("Erase data");
  await page.sees(/These jobs will be erased:.* \/ label/);
  await page.press("Erase 2 jobs");
  await page.sees(/This job's data was erased/);

  await page.open(`/jobs/${(await client.jobs.get(plain.id)).execution_id}:label`);
  await page.sees(/parcel …\w+ \/ label failed.*Resume parcel …/);
  await page.press("Set aside");
  await page.sees(/has also failed its parent/);
  await page.write("Reason", "twice");
  await page.press("Set aside");
  await page.sees(/was set aside/);
  await page.open(`/jobs/${plain.id}`);
  await page.press("Resume");
  await page.sees(/Resuming starts label over and repeats that work.*--retry label/);
  await page.press("Resume");
  await until("it sleeps", 20_000, async () => (await client.jobs.get(plain.id)).detail === "sleeping");

  await page.open(`/jobs/${plain.id}/edit`);
  await page.write("At", "2099-01-01T12:00");
  await page.press("Save");
  await page.sees(/a new time adds another, which repeats every step/);
}

async function leaveOutRefunded(page: BrowserPage, childId: string): Promise<void> {
  await page.open(`/failures?q=${childId}&job=${childId}`);
  await page.sees(/\/ label.*503/);
  await page.open(`/jobs?q=${childId}&status=failed`);
  await page.tab.getByLabel("Select all shown").check();
  await page.tab.getByRole("region", { name: "Selected jobs" }).getByText("Run again").click();
  await page.sees(/Run again: .*may have been undone/);
}

async function recoverFromDeployment(page: BrowserPage, client: Client, server: string): Promise<void> {
  let [isBroken, charges] = [true, 0];
  const sale = defineWorkflow("sale", {
    async run(waitMs: number, { step, sleep }) {
      await step("charge", () => ++charges);
      await sleep("cooling-off", waitMs);
      assert.ok(!isBroken);
    },
  });
  await using pawl = connect({ servers: [server], token: TOKEN });
  void pawl.work([sale]);
  await pawl.enqueue(sale, 86_400_000);
  const sales = await Promise.all([1, 2, 3].map((waitMs) => pawl.enqueue(sale, waitMs)));
  await Promise.allSettled(sales.map((each) => each.result()));
  await page.open("/failures?type=sale");
  await page.sees(/3 matching jobs need you.*1 more sale run is sleeping/);
  await page.press("Pause the queue");
  await page.press("Pause");
  await page.sees(/The queue default is paused/);
  isBroken = false;
  await page.tab.getByLabel("Select all shown").check();
  await page.tab.getByRole("region", { name: "Selected failures" }).getByText("Resume").click();
  await page.sees(/No job will run again\. 3 jobs may have been undone .*outside a step.*will be left out/);
  await page.tab.getByLabel("I have checked").check();
  await page.sees(/3 jobs will run again/);
  await page.press("Resume");
  await page.sees(/done for 3 jobs/);
  await page.press("Resume the queue");
  for (const { id } of sales) await until("it completes", 20_000, async () => (await client.jobs.get(id)).status === "completed");
  assert.equal(charges, 4);
}

async function countChildren(page: BrowserPage, client: Client): Promise<void> {
  const worker = new StepWorker(client, "album", ["workflow"]);
  const first = await worker.start("album-1");
  const call = { token: first.token, seen: 0, kind: "call", value: '{"job_type":"photo"}' } as const;
  await worker.call({ steps: Array.from({ length: 21 }, (_, at) => ({ ...call, name: `photo-${at}` })) });
  await worker.end(first, { outcome: "snoozed", seen: 0 });
  await page.open("/jobs/album-1");
  await page.sees(/is waiting for 21 children/);
  await page.open("/executions?q=album-1");
  await page.sees(/for several children/);
}
