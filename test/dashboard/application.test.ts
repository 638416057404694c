// Tests the pages that someone on call for an application uses, in a real browser and with the job library's real jobs.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Client, Execution } from "../../src/client/index.ts";
import { layOut, until } from "../support/processes.ts";
import { runShop } from "./application.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";
import { signIn } from "./user-flows.ts";
import { findingsOn } from "./visual-checks.ts";

type Scene = { readonly page: BrowserPage; readonly client: Client };

const mainButtons = ({ tab }: BrowserPage): Promise<string[]> => tab.locator("main .first").allInnerTexts();

async function runsOf({ executions }: Client, filter: Parameters<Client["executions"]["list"]>[0]): Promise<Execution[]> {
  const runs: Execution[] = [];
  for await (const run of executions.list(filter)) runs.push(run);
  return runs;
}

async function seeWhatFails({ page }: Scene): Promise<void> {
  await page.open("/");
  await page.sees(
    /45 jobs need you\. 50 webhook jobs are retrying: partner\.example responded with HTTP 500\. (38 run on|Runs are starting)/,
  );
  await page.sees(/Job types.*remind 30 shop-1.*welcome 301 [^A-Z]*shop-1/);
  const rows = [/^50 webhook partner\.example/, /^32 sync-contact CRM rejected contact <email>: 422/, /^12 sync-contact Cannot read/];
  for (const text of rows) {
    const row = page.tab.locator("table.errors tr", { hasText: new RegExp(text.source.replaceAll(" ", " ?")) });
    const box = await row.locator(".when time").boundingBox();
    assert.ok(box !== null && box.y + box.height <= 900, `${text} and since when are on the first screen`);
  }
  assert.deepEqual(await findingsOn(page), []);
  await page.press("CRM rejected contact <email>: 422");
  await page.sees(
    /32 matching jobs need you.*Expires.*sync-contact …[\da-f]{8} CRM rejected contact customer\d+@example\.org: 422.* in 3\d d/,
  );
  await page.open("/failures?type=webhook");
  await page.sees(/Retrying.*50 webhook/);
  await page.open("/jobs?type=sync-contact");
  await page.sees(/300 jobs found\. 300 finished, 44 of them failed\./);
  await page.open("/wall");
  await page.sees(/50 webhook jobs are retrying.*Failures include: sync-contact \(44\) order \(1\)/);
}

async function findByWhatRowsShow({ page, client }: Scene): Promise<void> {
  await page.open("/jobs?q=ann@example.com");
  await page.sees(/1 job found\..*welcome ann@example\.com Completed/);
  await page.open("/jobs?q=partner.example");
  await page.sees(/50 jobs found/);
  await page.open("/executions?q=sync-contact+CRM");
  await page.sees(/32 runs found/);
  await page.open("/failures?q=CRM");
  await page.sees(/32 matching jobs need you/);
  await page.tab.keyboard.press("Control+k");
  await page.tab.keyboard.type("ann@example.com");
  await page.sees(/welcome ann@example\.com/);
  await page.tab.keyboard.press("Enter");
  await page.sees(/welcome ann@example\.com completed/);
  await assert.rejects(client.operations.begin({ action: "cancel", select: { match: "welcome" } }), /select\.match: too wide/);
}

async function wakeSleeper({ page, client }: Scene): Promise<void> {
  const id = "default:order:1041";
  await page.open(`/executions/${(await client.jobs.get(id)).execution_id}`);
  const text = await page.sees(/order 1041 is sleeping in cooling-off until .*Wake now.*Completed charge.*"sku": "DESK-2"/);
  assert.equal(decodeURIComponent(new URL(page.tab.url()).pathname), `/jobs/${id}`);
  assert.doesNotMatch(text, /Pause|Run now|Add a run/);
  assert.deepEqual([await mainButtons(page), await findingsOn(page)], [["Wake now"], []]);
  await page.press("Wake now");
  await page.sees(/skips the rest of the sleep/);
  await page.press("Wake now");
  assert.doesNotMatch(await page.sees(/order 1041 completed after 3 steps/), /Attempt 2|Attempts/);
  assert.equal((await runsOf(client, { job_id: id })).length, 1);

  await page.open("/jobs/default:remind:cart-1");
  await page.sees(/remind cart-1 hasn't run yet\. It runs in (1 d 23 h|2 d)/);
  assert.deepEqual(await mainButtons(page), ["Start now"]);
  await page.press("Start now");
  await page.sees(/moves the scheduled time to now/);
  await page.press("Start now");
  await page.sees(/remind cart-1 completed/);
}

async function resumeFailure({ page, client }: Scene): Promise<void> {
  const id = "default:order:1039";
  const failed = await client.executions.get((await client.jobs.get(id)).execution_id ?? "");
  await page.open("/failures?type=order");
  await page.sees(/order 1039 In ship: .*the carrier has no tariff/);
  await page.press("order 1039");
  const text = await page.sees(/order 1039 failed in ship, after 2 attempts\..*Resume.*Failed ship 2 attempts.*at requestLabel/);
  assert.doesNotMatch(text, /node:internal|Attempt 3/);
  assert.deepEqual([await mainButtons(page), await findingsOn(page)], [["Resume"], []]);
  await page.press("Copy to a new job");
  await page.sees(/The new job does all of the work again, including steps that have succeeded/);
  await page.press("order 1039");
  await page.press("Resume");
  await page.sees(/is running again/);
  const resumed = await until("it has failed again", WITHIN_MS, async () => {
    const { execution_id: newest, status } = await client.jobs.get(id);
    return newest !== failed.execution_id && status === "failed" && client.executions.get(newest ?? "");
  });
  assert.deepEqual(resumed.steps?.[0], { ...failed.steps?.[0], attempt: resumed.steps?.[0]?.attempt }, "the charge wasn't repeated");
  await page.open(`/executions/${failed.execution_id}`);
  assert.doesNotMatch(await page.sees(/order 1039 failed.*This isn't the job's latest run/), /Resume|Start a new run/);
}

async function retryWebhooks({ page, client }: Scene): Promise<void> {
  const retries = async (): Promise<string> => {
    const runs = await runsOf(client, { job_type: "webhook" });
    return `${runs.length} runs, ${runs.reduce((sum, { failed_attempts: failed = 0 }) => sum + failed, 0)} failures`;
  };
  await page.open("/jobs?type=webhook");
  assert.doesNotMatch(await page.sees(/50 jobs found.*webhook …[\da-f]{8} Retrying/), /none/);
  await page.press("webhook …");
  await page.sees(/webhook …[\da-f]{8} is retrying\. Attempt 1 of 10 failed\. It retries (tomorrow )?at \d\d:\d\d\./);
  assert.deepEqual(await mainButtons(page), ["Retry now"]);
  await page.press("Retry now");
  await page.sees(/Attempt 2 of 10 failed/);

  await page.open("/jobs?type=webhook");
  await page.tab.getByLabel("Select all shown").check();
  await page.press("Add a run");
  await page.sees(/This repeats the work of 50 jobs.*webhook …[\da-f]{8}, .*Type 50 to confirm/);
  await page.tab.keyboard.press("Escape");
  await page.press("Retry now");
  await page.sees(/Retry 50 jobs now\?/);
  await page.press("Retry now");
  await until("each has been retried", WITHIN_MS, async () => (await retries()) === "50 runs, 101 failures");

  await page.open("/jobs?type=order");
  await page.tab.locator("tr", { hasText: "order 1042" }).getByRole("checkbox").check();
  await page.press("Select all that match");
  await page.press("Wake now");
  await page.sees(/Wake jobs that are sleeping, of type order\?.*7 jobs match.*order 104\d/);
  await page.tab.keyboard.press("Escape");
}

async function seePause({ page, client }: Scene): Promise<void> {
  await client.jobs.pause("default:order:1042");
  await page.open("/jobs?status=paused");
  await page.sees(/1 job found\..*order 1042 ?paused Sleeping/);
  await page.press("order 1042");
  await page.sees(/Wake now Resume.*This job is paused, but its run continues/);
  await page.press("Overview");
  await page.sees(/1 is paused/);
  await client.jobs.resume("default:order:1042");
}

async function inBrowser(t: TestContext, chromium: string): Promise<void> {
  const cluster = await layOut(t, ["node-a"]);
  const [node] = cluster.nodes;
  node?.start();
  const browser = await launch(chromium);
  t.after(() => browser.close());
  await node?.ready();
  const page = new BrowserPage(await browser.newPage({ viewport: { width: 1280, height: 900 } }), node?.api ?? "");
  await signIn(page);
  await using _ = await runShop(cluster);
  const scene = { page, client: cluster.client };
  await t.test("the first screen says what is failing, and since when", () => seeWhatFails(scene));
  await t.test("a search finds jobs by key, type and error", () => findByWhatRowsShow(scene));
  await t.test("a one-off job's main button moves the run that it has", () => wakeSleeper(scene));
  await t.test("a failed job names its step, and resumes after the finished ones", () => resumeFailure(scene));
  await t.test("retries are explained, and can be hurried singly and in bulk", () => retryWebhooks(scene));
  await t.test("a paused job shows as paused while its run continues", () => seePause(scene));
}

test("an application's jobs", withChromium(inBrowser));
