// Tests in a real browser that pages agree with the server, and with each other, about what a job is doing and why.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { connect, defineJob, defineWorkflow } from "../../src/library/index.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { StepWorker } from "../support/step-worker.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";

type Fixture = { readonly page: BrowserPage; readonly client: Client };
type Check = (fixture: Fixture) => Promise<void>;

const YEARLY = { cron: "0 0 1 1 *" };

async function askWhetherItRan(page: BrowserPage, jobId: string): Promise<void> {
  await page.open(`/jobs/${jobId}`);
  await page.press("Did it run at");
  // The job didn't exist yet at the start of this minute.
  await page.write("At", new Date(Date.now() + 60_000).toISOString().slice(0, 16));
  await page.press("Check");
}

const checks: Readonly<Record<string, Check>> = {
  "only the runs that are left are shown and forecast": async ({ page, client: { jobs } }) => {
    await jobs.submit({ job_id: "six", job_type: "noop", schedule: { every: "1s", max_executions: 100 } });
    await until("it has run", WITHIN_MS, async () => ((await jobs.get("six")).executions_made ?? 0) > 0);
    await jobs.pause("six");
    const { executions_made: made = 0 } = await jobs.get("six");
    await jobs.update("six", { schedule: { every: "1h", max_executions: made + 3 } });
    await jobs.resume("six");
    await jobs.skip("six");
    await page.open("/jobs/six");
    await page.sees(/Next runs.*will be skipped.*Runs that will be skipped/);
    assert.equal(await page.count(".times.marked li"), 4);
    await page.open("/forecast");
    const text = await page.sees(/Including.* 1 six/);
    assert.equal(text.split("Busiest minutes")[0]?.match(/ \d\d:00 1\b/g)?.length, 3);
    await jobs.pause("six");
    await page.open("/jobs/six");
    await page.press("Undo skip");
    assert.doesNotMatch(await page.sees(/six no longer skips that run/), /will run as scheduled/);
  },

  "a chained job that no node can run waits for one, everywhere": async ({ page, client: { jobs } }) => {
    await jobs.submit({ job_id: "fetch", job_type: "noop", schedule: YEARLY });
    await jobs.submit({ job_id: "train", job_type: "noop", depends_on: [{ job_id: "fetch" }], placement: { tags: ["gpu"] } });
    await jobs.trigger("train");
    await jobs.trigger("fetch");
    await until("it is due behind its run", WITHIN_MS, async () => (await jobs.get("train")).next_run !== null);
    await page.open("/jobs/train");
    await page.sees(/train is waiting to start\. No node has the tag gpu\..*2 jobs, 1 waiting.*train Waiting/);
    await page.open("/jobs?q=train");
    await page.sees(/train Waiting No node has the tag gpu/);
    await jobs.cancel("train");
  },

  "a one-off job can be paused while its run is queued, and then waits nowhere": async ({ page, client: { jobs } }) => {
    await jobs.submit({ job_id: "held", job_type: "noop", placement: { tags: ["gpu"] } });
    await until("its run is queued", WITHIN_MS, async () => (await jobs.get("held")).status === "queued");
    await page.open("/");
    await page.sees(/\b1 due and waiting/);
    await page.open("/jobs/held");
    await page.press("Pause");
    await until("it is paused", WITHIN_MS, async () => (await jobs.get("held")).status === "paused");
    await page.open("/");
    await page.sees(/\b0 due and waiting/);
    await jobs.cancel("held");
  },

  "a failure blocks only the jobs that need a success": async ({ page, client }) => {
    const worker = new StepWorker(client, "etl");
    const attempt = await worker.start("extract", { schedule: YEARLY });
    await client.jobs.submit({ job_id: "load", job_type: "noop", depends_on: [{ job_id: "extract" }] });
    await client.jobs.submit({ job_id: "page", job_type: "noop", depends_on: [{ job_id: "extract", on: "failure" }] });
    await worker.end(attempt, { error: "no file", retry: false });
    await until("page has run", WITHIN_MS, async () => (await client.jobs.get("page")).end_time !== null);
    await page.open("/jobs");
    await page.sees(/load Waiting It waits for extract, which failed.*page Completed/);
    await askWhetherItRan(page, "load");
    await page.sees(/It is waiting for extract, which failed\..*1 failed and 1 blocked.*Now it is waiting for extract, which failed/);
    await client.jobs.pause("extract");
    await askWhetherItRan(page, "page");
    await page.sees(/Now it is waiting for extract, which is paused/);
  },

  "a workflow that has woken in a paused queue is waiting, everywhere": async ({ page, client }) => {
    const worker = new StepWorker(client, "reminder");
    const attempt = await worker.start("soon", { queue: "mail" });
    await worker.sleeper("later", { queue: "mail" });
    await client.queues.pause("mail");
    await worker.end(attempt, { outcome: "snoozed", sleep: "nap", retry_after: "1s" });
    await page.open("/queues");
    await page.sees(/1 run is waiting for a pause to end/);
    await page.press("Overview");
    await page.sees(/1 due and waiting 1 sleeping/);
    await page.tab.locator(".types a.waiting").click();
    await page.sees(/^(?!.*later Sleeping).*soon Waiting Its queue mail is paused/);
  },

  "a run that is resumed in a paused queue isn't said to run, and a queue of failures is listed": async ({ page, client }) => {
    await new StepWorker(client, "parcel").deadLetter("parcel-1", { queue: "depot" });
    await page.open("/queues");
    await page.sees(/Idle depot/);
    await client.queues.pause("depot");
    await page.open("/jobs/parcel-1");
    await page.press("Resume");
    await page.sees(/Queued a run of parcel-1\. Its queue depot is paused/);
  },

  "a signal isn't sent once a colleague has answered": async ({ page, client }) => {
    const worker = new StepWorker(client, "claim", ["workflow"]);
    const attempt = await worker.start("claim-1");
    await worker.call({ steps: [{ token: attempt.token, seen: 0, kind: "signal", name: "approved", for_ms: 86_400_000 }] });
    await worker.end(attempt, { outcome: "snoozed", seen: 0 });
    await page.open("/jobs/claim-1");
    await page.press("Send signal");
    await page.sees(/Send a signal to/);
    await client.jobs.signal("claim-1", { topic: "approved" });
    await page.press("Send signal");
    await page.sees(/The run no longer waits for approved, so the signal wasn't sent/);
  },

  "an order that a colleague has cancelled permanently says so": async ({ page, client }) => {
    const label = defineJob("label", { retry: { attempts: 1 }, run: (_payload: void) => assert.fail("closed") });
    const sale = defineWorkflow("sale", { onCancel: () => undefined, run: (_: void, { call }) => call("label", label) });
    await using pawl = connect({ servers: [page.api], token: TOKEN });
    void pawl.work([sale, label]);
    const order = await pawl.enqueue(sale, undefined, { key: 1 });
    await assert.rejects(order.result());
    const childId = `${(await client.jobs.get(order.id)).execution_id}:label`;
    await page.open(`/jobs/${order.id}`);
    await page.press("Cancel permanently");
    await page.sees(/This runs its onCancel hook/);
    await client.jobs.cancel(order.id, { final: true });
    await page.press("Cancel permanently");
    await page.sees(/sale 1 was already cancelled/);
    const text = await page.sees(/cancelled by admin after it had failed.*Cancelled .*Failed run/);
    assert.doesNotMatch(text, /Started never|Redrive of/);
    assert.match((await client.jobs.why(childId)).text, /which was cancelled\..*its parent no longer waits for it/);
  },

  "saving grants unchanged changes nothing": async ({ page, client }) => {
    await client.users.add({ name: "vera", grants: ["viewer@default"] });
    await page.open("/people");
    await page.press("Edit grants");
    await page.tab.locator("dialog[open] input").first().press("Enter");
    await page.sees(/No changes to vera/);
  },

  "a note on the cluster doesn't look like a problem": async ({ page }) => {
    const note = { code: "retention_behind", text: "the history is behind", command: "pawl status" };
    await page.tab.route("**/api/v1/cluster/health", async (route) => {
      await route.fulfill({ json: { ...((await (await route.fetch()).json()) as object), notes: [note] } });
    });
    await page.open("/cluster");
    await page.sees(/Note: the history is behind/);
    assert.match((await page.tab.getByText("Note: the history").getAttribute("class")) ?? "", /calm/);
    await page.tab.unrouteAll({ behavior: "wait" });
  },
};

test(
  "pages agree in a browser",
  withChromium(async (t, path) => {
    const { nodes, client } = await layOut(t, ["node-a"]);
    const node = nodes[0] ?? assert.fail();
    node.start();
    const browser = await launch(path);
    t.after(() => browser.close());
    await node.ready();
    const page = new BrowserPage(await browser.newPage({ timezoneId: "UTC" }), node.api);
    await page.open("/settings");
    await page.write("Admin token", TOKEN);
    await page.press("Log in");
    await page.sees(/Logged in as/);
    for (const [name, check] of Object.entries(checks)) await t.test(name, () => check({ page, client }));
  }),
);
