// Tests starting, watching, stopping and diagnosing runs from the job and execution pages, in a real browser.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { duration } from "../../src/descriptions/humanize.ts";
import { layOut, until } from "../support/processes.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { withChromium, launch } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";
import { signIn } from "./user-flows.ts";

const YEARLY = { cron: "0 0 1 1 *" };
const DISK_FULL = "echo copying; echo 'cp: <b>No space left on device</b>' >&2; exit 1";
const ERROR_TEXT = "exit code 1: cp: <b>No space left on device</b>";

function shell(id: string, script: string): Parameters<Client["jobs"]["submit"]>[0] {
  return { job_id: id, job_type: "shell", schedule: YEARLY, retry: { max_attempts: 1 }, payload: { argv: ["sh", "-c", script] } };
}

async function runToEnd(client: Client, jobId: string): Promise<string> {
  const { execution_id: id } = await client.jobs.trigger(jobId);
  await until(`${jobId} ends`, WITHIN_MS, async () => (await client.executions.get(id)).end_time !== null);
  return id;
}

async function checkVisuals(page: BrowserPage): Promise<void> {
  assert.deepEqual(await findingsOn(page), []);
}

async function runAndCancel(page: BrowserPage, client: Client): Promise<void> {
  await client.jobs.submit(shell("export", "echo exported 7 rows"));
  for (let runs = 0; runs < 4; runs++) await runToEnd(client, "export");
  await page.open("/jobs/export");
  await page.press("Run now");
  await page.sees(/Last run Completed.*exported 7 rows/);
  await until("the table has it", WITHIN_MS, async () => (await page.count(".story .completed")) === 5);

  await client.jobs.update("export", { payload: { argv: ["sh", "-c", "echo still exporting; sleep 600"] } });
  const { execution_id: id } = await client.jobs.trigger("export");
  await page.open("/jobs/export");
  await page.sees(/Running now.*Slower than usual \(\d.*still exporting.*History.*Slower than usual/);
  await page.press("Cancel run");
  await page.sees(/export has been running for \d.*isn't retried/);
  await checkVisuals(page);
  await page.press("Go back");
  await page.open("/executions?job=export");
  await page.sees(/Running.*Slower than usual/);
  await page.tab.keyboard.press("Control+k");
  await page.tab.keyboard.type(id);
  await page.press("Cancel run");
  await page.sees(/export has been running for \d/);
  await page.press("Go back");
  await page.open(`/executions/${id}`);
  await page.sees(/export is running.*Slower than usual/);
  await page.press("Cancel run");
  await page.sees(/has been running for/);
  const { status, detail } = await client.executions.get(id);
  assert.deepEqual([status, detail], ["running", undefined]);
  await page.press("Cancel run");
  await page.sees(/export was cancelled/);
}

async function nameFailure(page: BrowserPage, client: Client): Promise<void> {
  await client.jobs.submit(shell("backup", DISK_FULL));
  const id = await runToEnd(client, "backup");
  for (const address of ["/", "/failures", "/executions", "/jobs?q=backup", "/jobs/backup"]) {
    await page.open(address);
    await page.sees(new RegExp(ERROR_TEXT));
  }
  const { start_time: start, end_time: end } = await client.executions.get(id);
  const took = duration(Date.parse(end ?? "") - Date.parse(start ?? ""));
  assert.deepEqual(await page.tab.locator(".run-line > .soft, .story td.when").allInnerTexts(), [`after ${took}`, took]);
  await page.open(`/executions/${id}`);
  await page.sees(new RegExp(`backup failed after ${took}\\..*${ERROR_TEXT}`));
  await page.press("Start a new run");
  await page.tab.waitForURL((url) => !url.pathname.endsWith(id));
  await page.sees(new RegExp(`${ERROR_TEXT}.*Started manually`));
}

async function boundRequests(page: BrowserPage, client: Client): Promise<void> {
  await client.jobs.submit(shell("often", DISK_FULL));
  await Promise.all(Array.from({ length: 40 }, () => runToEnd(client, "often")));
  const requested: string[] = [];
  page.tab.on("request", (request) => void (request.url().endsWith("/logs") && requested.push(request.url())));
  await page.tab.setViewportSize({ width: 1280, height: 450 });
  await page.open("/executions?job=often&status=failed");
  await page.sees(new RegExp(`(${ERROR_TEXT}.*){3}`));
  assert.ok(requested.length < 10, `${requested.length} outputs were fetched for the few rows on the screen`);
  const last = page.tab.locator("table.runs tbody tr").last();
  await last.scrollIntoViewIfNeeded();
  await last.getByText("No space left").waitFor();
  assert.equal(new Set(requested).size, requested.length);
  await page.tab.setViewportSize({ width: 1280, height: 900 });
}

async function explainWait(page: BrowserPage, client: Client): Promise<void> {
  await page.open("/jobs/train");
  await page.sees(/[Nn]o node .{0,30}gpu/);
  assert.match((await client.jobs.why("train")).next_step, /pawl node ls/);
  const times = await client.jobs.occurrences("train", { limit: 100 });
  assert.deepEqual(new Set(times.map(({ status }) => status)), new Set(["scheduled"]), "no time is skipped or missed while it waits");
}

async function backfill(page: BrowserPage, client: Client): Promise<void> {
  await client.jobs.submit({ job_id: "yearly", job_type: "noop", schedule: YEARLY });
  await client.jobs.backfill("yearly", { from: "2020-01-01T00:00:00Z", to: "2020-06-01T00:00:00Z" });
  const id = await until("it is backfilled", WITHIN_MS, async () => {
    const { execution_id: last, end_time: end } = await client.jobs.get("yearly");
    return end !== null && (last ?? false);
  });
  await page.open("/jobs/yearly");
  assert.doesNotMatch(await page.sees(/Completed.*backfill/), /\d{4} d/);
  await page.open(`/executions/${id}`);
  assert.doesNotMatch(await page.sees(/Backfill for/), /later|\d{4} d/);
}

async function timeChain(page: BrowserPage, client: Client): Promise<void> {
  const loads = Array.from({ length: 30 }, (_, i) => `load-${i + 1}`);
  await client.jobs.submit({ job_id: "extract", job_type: "noop", schedule: YEARLY });
  const shared = { job_type: "noop", depends_on: [{ job_id: "extract" }] };
  await Promise.all(loads.map((id) => client.jobs.submit({ ...shared, job_id: id, payload: { duration_ms: id === "load-17" ? 200 : 0 } })));
  await client.jobs.submit({ job_id: "summary", job_type: "noop", depends_on: loads.map((id) => ({ job_id: id })) });
  for (let round = 0; round < 5; round++) {
    const { execution_id: before } = await client.jobs.get("summary");
    await client.jobs.trigger("extract");
    await until("summary has run", WITHIN_MS, async () => {
      const { execution_id: id, end_time: end } = await client.jobs.get("summary");
      return id !== before && end !== null;
    });
  }
  await page.open("/jobs/extract");
  await page.sees(/The next run of summary should finish .*This is an estimate.*The slowest job is load-17: .* last time, usually/);
  await client.jobs.update("load-17", { payload: { duration_ms: 600_000 } });
  await client.jobs.trigger("extract");
  await page.open("/jobs/summary");
  await page.sees(
    /or later\..*load-17 is already taking longer.*slowest job is load-17: .* so far.*\d+ jobs load-17, .*slow, .*summary Waiting/,
  );
  await checkVisuals(page);
}

async function showOthers(page: BrowserPage, client: Client): Promise<void> {
  await client.jobs.submit({ ...shell("rotate", DISK_FULL), every_node: true });
  await page.open("/jobs/rotate");
  await page.press("Run now");
  await page.sees(new RegExp(`On each node.*Failed node-a .*${ERROR_TEXT}`));
  await client.jobs.submit({ ...shell("sync", "echo 2 files vanished; exit 24"), exit_codes: "24=warn", inputs: { region: "eu" } });
  await page.open("/jobs/sync");
  await page.press("Run with");
  await page.write("region", "us");
  await page.press("Run");
  await page.sees(/Last run Warned.*with region=us.*exit code 24: 2 files vanished/);
}

/** Asserts that the column is marked as sorted and that its values are in that order. Returns the values. */
async function sortedBy(page: BrowserPage, name: string, direction: "ascending" | "descending"): Promise<readonly string[]> {
  const head = page.tab.locator(`table:has(tbody tr) th[aria-sort=${direction}]`, { hasText: name });
  const values = await head.evaluate((th) =>
    [...th.closest("table").tBodies[0].rows].map(({ cells }): string => {
      return cells[th.cellIndex].querySelector("time")?.dateTime ?? cells[th.cellIndex].innerText;
    }),
  );
  assert.deepEqual(values, direction === "ascending" ? values.toSorted() : values.toSorted().toReversed(), name);
  return values;
}

async function showOrder(page: BrowserPage, client: Client): Promise<void> {
  // Add runs that would expose a wrong sort order. The job that failed first fails again, and the run that was due first ends last.
  await runToEnd(client, "backup");
  await runToEnd(client, "yearly");
  await client.jobs.backfill("yearly", { from: "2019-01-01T00:00:00Z", to: "2019-06-01T00:00:00Z" });
  for (const [address, column, rows] of [
    ["/executions?job=yearly", "Ended", 3],
    ["/jobs/yearly", "When", 4],
  ] as const) {
    await until("all three have ended", WITHIN_MS, async () => {
      await page.open(address);
      const ends = await sortedBy(page, column, "descending");
      return ends.length === rows && !ends.includes("not yet");
    });
  }
  await page.open("/");
  assert.ok((await sortedBy(page, "When", "descending")).length >= 2);
  await sortedBy(page, "Node", "ascending");
  await page.open("/cluster");
  await sortedBy(page, "Member", "ascending");
}

async function groupByError(page: BrowserPage, client: Client): Promise<void> {
  const ids = Array.from({ length: 9 }, (_, i) => `a-${i}`);
  await Promise.all(ids.map((id) => client.jobs.submit(shell(id, `echo no key for ${id} >&2; exit 1`)).then(() => runToEnd(client, id))));
  await page.open("/");
  await page.sees(/By type and error.*exit code 1 a-0: no key for a-0 a-1: no key for a-1 a-2: no key for a-2 (?!a-3)/);
  await checkVisuals(page);
}

async function inBrowser(t: TestContext, chromium: string): Promise<void> {
  const { nodes, client } = await layOut(t, ["node-a"], "[shell]\nenabled = true\n");
  nodes[0]?.start();
  const browser = await launch(chromium);
  t.after(() => browser.close());
  await nodes[0]?.ready();
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 } });
  const page = new BrowserPage(await context.newPage(), nodes[0]?.api ?? "");
  const errors: string[] = [];
  page.tab.on("pageerror", ({ message }) => errors.push(message));
  await client.jobs.submit({ job_id: "train", job_type: "noop", schedule: { every: "PT1S" }, placement: { tags: ["gpu"] } });
  await signIn(page);
  await t.test("a failure has its last line and one duration", () => nameFailure(page, client));
  await t.test("shows a run that was started, says when it is slow, and asks before cancelling", () => runAndCancel(page, client));
  await t.test("fetches output only for rows on the screen", () => boundRequests(page, client));
  await t.test("a backfill isn't late", () => backfill(page, client));
  await t.test("a chain has its slowest job and an estimate", () => timeChain(page, client));
  await t.test("shows runs on every node, inputs and warnings", () => showOthers(page, client));
  await t.test("a job without a node names what is missing", () => explainWait(page, client));
  await t.test("tables show their actual sort order", () => showOrder(page, client));
  await t.test("a group of exit codes shows the last lines of three jobs", () => groupByError(page, client));
  assert.deepEqual(errors, []);
}

test("runs in the dashboard", withChromium(inBrowser));
