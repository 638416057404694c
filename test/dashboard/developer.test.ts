// Tests what an application developer uses, in a real browser: the log viewer, a handler's run and the job types.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test, type TestContext } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { StepWorker } from "../support/step-worker.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";

const STACK = "error Error: too wide\n    at resize (app.js:7:3)\n";

async function seesLine({ tab }: BrowserPage, line: number): Promise<void> {
  await until(`line ${line} is scrolled into view`, WITHIN_MS, () =>
    tab.locator(`[data-line="${line}"]`).evaluate(({ offsetTop, parentElement: pre }): boolean => {
      return offsetTop >= pre.scrollTop && offsetTop < pre.scrollTop + pre.clientHeight;
    }),
  );
}

async function readLog(page: BrowserPage, worker: StepWorker): Promise<void> {
  const { tab } = page;
  const { token, execution_id: id } = await worker.start("chatty");
  const write = (output: string): Promise<unknown> => worker.call({ running: [{ token, output }] });
  await write(`${[0, 1, 2, 3, 4, 5, 6, 7].map((n) => `\u001B[3${n}mcolor \u001B[4${n};8mneedle\u001B[m`).join(" ")} <img src=x>\n`);
  await page.open(`/executions/${id}`);
  await page.sees(/needle <img src=x>/);
  assert.deepEqual([await page.count(".output .ansi-green"), await page.count("#page img"), await findingsOn(page)], [2, 0, []]);
  await write(`${"hay\n".repeat(3_000)}Needle\n`);
  await seesLine(page, 3_002);
  assert.equal(await page.count("[data-line]"), 1_000);

  await tab.getByLabel("Search the output").fill("needle");
  await page.sees(/1 of 2 lines/);
  await write("hay\n".repeat(100));
  await page.sees(/2,102 later lines/);
  await seesLine(page, 1);
  await tab.keyboard.press("Enter");
  await seesLine(page, 3_002);
  await tab.getByLabel("Follow").check();
  await page.press("Full screen");
  await write("last\n");
  await seesLine(page, 3_103);
  assert.deepEqual(await tab.locator("dialog .output").boundingBox(), { x: 0, y: 0, ...tab.viewportSize() });
  await tab.keyboard.press("Escape");
  await tab.locator("button:focus", { hasText: "Full screen" }).waitFor();
  const [download] = await Promise.all([tab.waitForEvent("download"), page.press("Download")]);
  assert.match(await readFile(await download.path(), "utf8"), /<img src=x>\n(hay\n){3000}Needle/);
}

async function followRun(page: BrowserPage, client: Client): Promise<void> {
  const worker = new StepWorker(client, "resize");
  const attempt = await worker.start("photo", { payload: { width: 640 }, schedule: { cron: "0 0 1 1 *" } });
  await worker.call({ running: [{ token: attempt.token, progress: { percent: 40 }, output: STACK }] });
  await page.open(`/executions/${attempt.execution_id}`);
  await page.tab.locator('progress[value="40"]').waitFor();
  assert.doesNotMatch(await page.sees(/Progress: 40%/), /percent/);
  await worker.end(attempt, { error: "no such size", retry: false });
  const text = await page.sees(/photo failed.*Run again.*at resize.*"width": 640/);
  for (const fact of ["no such size", "at resize", '"width"']) assert.equal(text.split(fact).length, 2, fact);
  assert.doesNotMatch(text, /current payload/);
  assert.deepEqual(await page.tab.locator("main .first").allInnerTexts(), ["Run again"]);
  await page.press("Run again");
  await worker.end(await worker.next());
  await page.sees(/photo completed/);

  await client.jobs.update("photo", { payload: { width: 320 } });
  await page.open(`/executions/${attempt.execution_id}`);
  assert.doesNotMatch(await page.sees(/Start a new run.*current payload.*320/), /Run again/);
}

async function listTypes(page: BrowserPage, client: Client, worker: StepWorker): Promise<void> {
  await worker.sleeper("asleep");
  await worker.deadLetter("broken");
  await worker.end(await worker.start("flaky", { retry: { max_attempts: 2 } }), { error: "busy", retry_after: "1h" });
  await client.jobs.submit({ job_id: "unrelated", job_type: "noop", payload: { fail: true }, retry: { max_attempts: 1 } });
  await client.nodes.drain("order");
  await client.jobs.submit({ job_id: "held", job_type: "order" });
  await client.jobs.submit({ job_id: "later", job_type: "order", schedule: { cron: "0 0 1 1 *" } });
  await page.open("/types");
  await page.sees(/3 job types\. 1 has no worker\./);
  await page.sees(/noop 1 node-a order 1 1 .+ 1 1 1 1 (\d+ ([\d.]+ m?s ){2})?No worker resize 1 1 ([\d.]+ m?s ){2}resize/);
  assert.deepEqual(await findingsOn(page), []);
  const counted = { scheduled: "later", waiting: "held", running: "chatty", retrying: "flaky", sleeping: "asleep", failed: "broken" };
  for (const [status, job] of Object.entries(counted)) {
    await page.open("/types");
    await page.tab.locator(`tr:has-text("order") a.${status}`).click();
    await page.tab.locator("tbody a.job", { hasText: job }).waitFor();
    assert.deepEqual(await page.tab.locator("tbody a.job").allInnerTexts(), [job]);
  }
  await client.nodes.drain("resize");
  await client.jobs.trigger("photo");
  await page.open("/types");
  await page.tab.locator('tr:has-text("resize") a.waiting').click();
  await page.tab.locator("tbody a.job", { hasText: "photo" }).waitFor();
  assert.equal(await page.count("tbody a.job"), 1);
}

async function findSlowest(page: BrowserPage, client: Client): Promise<void> {
  const durations = { middling: 700, slow: 1_400, quick: 0 };
  for (const [id, ms] of Object.entries(durations)) {
    await client.jobs.submit({ job_id: id, job_type: "noop", payload: { duration_ms: ms } });
    await until(`${id} has completed`, WITHIN_MS, async () => (await client.jobs.get(id)).status === "completed");
  }
  await page.open("/types");
  await page.tab.locator('tr:has-text("noop")').getByTitle("List the slowest runs").last().click();
  await page.sees(/slow .*middling .*quick /);
  assert.equal(await page.tab.locator('th[aria-sort="descending"]').innerText(), "Took");
  await page.press("Took");
  await page.sees(/quick .*middling .*slow /);
  assert.deepEqual(await findingsOn(page), []);
}

async function inBrowser(t: TestContext, chromium: string): Promise<void> {
  const { nodes, client } = await layOut(t, ["node-a"]);
  nodes[0]?.start();
  const browser = await launch(chromium);
  t.after(() => browser.close());
  await nodes[0]?.ready();
  const page = new BrowserPage(await browser.newPage(), nodes[0]?.api ?? "");
  await page.open("/types");
  await page.write("Admin token", TOKEN);
  await page.press("Log in");
  await page.sees(/0 job types/);
  const worker = new StepWorker(client, "order");
  await t.test("output has colors, search, follow, full screen and download", () => readLog(page, worker));
  await t.test("a run shows each fact once, and offers only a redrive that can work", () => followRun(page, client));
  await t.test("a job type's links list what they count", () => listTypes(page, client, worker));
  await t.test("a type's durations lead to its slowest runs", () => findSlowest(page, client));
}

test("a developer's pages", withChromium(inBrowser));
