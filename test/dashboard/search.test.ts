// Tests keyboard shortcuts, the job list and Ctrl-K in a real browser, with 100,000 jobs.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { layOut, until } from "../support/processes.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { withChromium, launch } from "./chromium.ts";
import { findingsOn, topsOf } from "./visual-checks.ts";
import { signIn } from "./user-flows.ts";

const JOBS = 100_000;
/** Every 70th job has "acme" in its id. */
const ACME_JOBS = Math.ceil(JOBS / 70);
const PAGES = [
  ["executions", "/executions"],
  ["people", "/people"],
  ["wall", "/wall"],
];
const RARE = { job_type: "noop", schedule: { cron: "0 0 29 2 *" } };

type Scene = { readonly page: BrowserPage; readonly client: Client; readonly changes: string[] };

async function fill(client: Client): Promise<void> {
  const id = await client.apply.begin("shop", { planned_on: 0 });
  await client.apply.steps("shop", id, [{ kind: "job", name: "from-git-acme", definition: RARE, fingerprint: "" }]);
  const jobs = Array.from({ length: JOBS }, (_, i) => ({ ...RARE, job_id: `sync-${i % 70 === 0 ? "acme" : "other"}-${i}` }));
  for await (const { refused } of client.jobs.import(jobs)) assert.equal(refused, 0);
  await client.jobs.submit({ ...RARE, job_id: "report", description: "The Monthly Invoices", namespace: "finance", owner: "anna" });
  await client.jobs.submit({ ...RARE, job_id: "other-1" });
  await client.jobs.submit({ job_id: "odd-nodes", job_type: "noop", schedule: RARE.schedule, every_node: true });
  await client.jobs.submit({ job_id: "odd-soon", job_type: "noop", schedule_time: new Date(Date.now() + 1_800_000).toISOString() });
  for (let i = 0; i < 6; i++) {
    const fails = { job_type: "shell", payload: { command: "exit 3" }, retry: { max_attempts: 1 } };
    await client.jobs.submit({ ...RARE, ...fails, job_id: `broken-${i}` });
    await client.jobs.trigger(`broken-${i}`);
  }
}

async function typing({ page, changes }: Scene): Promise<void> {
  const { keyboard } = page.tab;
  await page.open("/jobs/report");
  await page.sees(/report hasn't run yet/);
  await page.tab.getByRole("button", { name: "Run now" }).focus();
  await keyboard.type("report Report prepare");
  await keyboard.press("Alt+p");
  await page.sees(/report is paused.*Resume|Resume.*report is paused/);
  assert.deepEqual([changes, new URL(page.tab.url()).pathname], [["/jobs/report/pause"], "/jobs/report"]);
  await page.press("Resume");
  await page.sees(/was resumed and will run when it is due/);

  await page.open("/settings");
  await page.tab.getByLabel("Use single-key shortcuts").uncheck();
  await page.open("/queues");
  await page.sees(/No runs are waiting/);
  await keyboard.type("n/");
  assert.deepEqual([new URL(page.tab.url()).pathname, await page.count("dialog")], ["/queues", 0]);
  await keyboard.press("Control+k");
  await keyboard.type("settings\n");
  await page.tab.getByLabel("Use single-key shortcuts").check();
}

async function slash({ page }: Scene): Promise<void> {
  for (const address of ["/", "/jobs/report", "/executions", "/audit", "/jobs"]) {
    await page.open(address);
    await page.sees(/Find a job/);
    if (address === "/") await page.press("Find a job");
    await page.tab.keyboard.type(address === "/" ? "monthly inv" : "/monthly inv");
    assert.equal(await page.tab.locator(":focus").inputValue(), "monthly inv", address);
  }
  await page.sees(/1 job found.*report ?finance/);
}

/** A script that records every heading shown once the URL's query no longer contains "nowhere". */
const WATCH = `window.said = new Set();
new MutationObserver(() => location.search.includes("nowhere") || said.add(document.querySelector("h1").textContent.trim()))
  .observe(document.body, { subtree: true, childList: true, characterData: true })`;

async function searching({ page }: Scene): Promise<void> {
  await page.open("/jobs?q=nowhere");
  await page.sees(/0 jobs found/);
  // Simulate a node that returns many empty pages before it finds a match.
  let empty = 60;
  await page.tab.route(/\/jobs\?search=other-99999/, (route) => {
    if (empty-- > 0) return route.fulfill({ json: [], headers: { link: '</api/v1/jobs?cursor=empty>; rel="next"' } });
    return route.continue({ url: route.request().url().replace("&cursor=empty", "") });
  });
  await page.tab.evaluate(WATCH);
  await page.tab.getByRole("searchbox").fill("other-99999");
  await page.sees(/(?<!least )1 job found.*sync-other-99999/);
  const headings = await page.tab.evaluate<string[]>("[...said]");
  assert.deepEqual(
    headings.filter((text) => !text.startsWith("At least 1 ")),
    ["Loading…", "1 job found."],
  );
  await page.tab.unrouteAll();
}

async function countOf(jobs: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of jobs) count++;
  return count;
}

async function selectAll(page: BrowserPage, query: string, action: string): Promise<void> {
  await page.open(`/jobs?${query}`);
  await page.tab.locator("tbody input").first().check();
  await page.press("Select all that match");
  await page.press(action);
}

async function allThatMatch({ page, client, changes }: Scene): Promise<void> {
  await selectAll(page, "q=ACME", "Pause");
  await page.sees(/1,430 jobs match\. At least 1 of them is managed by pawl apply \(shop\).*pawl job pause --search ACME/);
  await page.press("Pause");
  await page.sees(/Paused 1,430 jobs/);
  assert.deepEqual(changes, ["/operations", "/operations"], "one to count, and one to pause");
  assert.equal(await countOf(client.jobs.list({ status: "paused" })), ACME_JOBS + 1);

  await until("all six have failed", WITHIN_MS, async () => (await countOf(client.jobs.list({ last_status: "failed" }))) === 6);
  await selectAll(page, "last=failed", "Run now");
  await page.sees(/6 jobs match/);
  assert.equal(await page.count("dialog input"), 0);
  const nextHour = [0, 3_600_000].map((ms) => new Date(Date.now() + ms).toISOString()).join("/");
  for (const select of [{ owner: "anna" }, { search: "odd-", start_time: nextHour }]) {
    const { operation_id: id } = await client.operations.begin({ action: "pause", select, dry_run: true });
    await until("it has counted", WITHIN_MS, async () => (await client.operations.get(id)).status === "done");
    const counted = await client.operations.get(id);
    assert.deepEqual([counted.done, counted.select], [1, select]);
  }
}

async function redriveSix({ page }: Scene): Promise<void> {
  await page.open("/failures");
  await page.tab.getByLabel("Select all shown").check();
  await page.tab.getByRole("region", { name: "Selected failures" }).getByRole("button", { name: "Run again" }).click();
  await page.sees(/Run 6 jobs again\?/);
  assert.equal(await page.count("dialog input"), 0);
  await page.press("Run again");
  await page.sees(/done for 6 jobs/);
}

async function list({ page, client }: Scene): Promise<void> {
  await page.open("/jobs");
  await page.sees(/from-git-acme ?managed/);
  const onScreen = await page.tab.evaluate<number>(
    `[...document.querySelectorAll("tbody tr")].filter((row) => row.getBoundingClientRect().bottom <= innerHeight).length`,
  );
  assert.ok(onScreen >= 25, `${onScreen} jobs are on the screen`);
  await client.jobs.skip("report");
  await page.write("Namespace", "finance");
  await page.sees(/1 job found.*report ?skips a run ?finance/);
  await page.tab.getByLabel(/^Owner/).waitFor();
  assert.equal(new Set(await topsOf(page, ".filter")).size, 1, "the filters are in one row");
  await page.open("/jobs?q=odd-");
  await page.sees(/jobs found.*odd-nodes ?every node/);
  for (const [direction, first] of [
    ["ascending", "odd-nodes"],
    ["descending", "odd-soon"],
  ] as const) {
    await page.tab.getByRole("button", { name: "Job", exact: true }).click();
    await page.tab.locator(`th[aria-sort=${direction}]`).waitFor();
    assert.equal(await page.tab.locator("a.job").first().innerText(), first);
  }
  assert.deepEqual(await findingsOn(page), []);
  await page.press("Queues");
  await page.tab.locator("th[aria-sort=ascending]", { hasText: "Queue" }).waitFor();
}

async function palette({ page, client, changes }: Scene): Promise<void> {
  const { keyboard } = page.tab;
  const find = async (text: string): Promise<void> => {
    await keyboard.press("Control+k");
    await keyboard.type(text);
  };
  const { execution_id: run } = await client.jobs.trigger("report");
  await page.open("/cluster");
  await page.sees(/node-a/);
  // Thousands of ids contain "other-1", and the job with exactly that id is the last of them.
  for (const [text, path] of [["other-1", "/jobs/other-1"], [run, `/executions/${run}`], ["de-a", "/nodes/node-a"], ...PAGES]) {
    await find(`${text}\n`);
    await page.tab.waitForURL(`**${path}`);
  }
  await page.open("/cluster");
  await page.sees(/node-a/);
  await find("other-2");
  await page.sees(/20 results shown/);
  assert.deepEqual(await findingsOn(page), []);
  await keyboard.press("ArrowDown");
  await page.tab.getByRole("group", { name: "Actions for sync-other-20" }).waitFor();
  for (const key of ["Tab", "Tab", "Enter"]) await keyboard.press(key);
  await page.sees(/sync-other-20 is paused/);

  await page.tab.setViewportSize({ width: 390, height: 844 });
  await page.press("Find");
  await keyboard.type("sync-other-9999");
  await page.tab.getByRole("option", { name: "sync-other-99999" }).waitFor();
  const cut = `[...document.querySelectorAll("#hits :is(b, .s)")].filter((each) => each.scrollWidth > each.clientWidth).length`;
  assert.equal(await page.tab.evaluate(cut), 0, "no name or state is cut off");
  await page.tab.getByRole("combobox").fill("broken");
  await page.tab.getByRole("option", { name: "broken-3" }).getByTitle("Show actions").click();
  await page.press("Delete");
  await page.sees(/Delete broken-3\?.*Type broken-3/);
  await page.press("Cancel");
  await page.press("Find");
  await keyboard.type("defau");
  await page.press("Pause");
  await page.sees(/Pause default.*Reason/);
  assert.deepEqual(changes, ["/jobs/sync-other-20/pause"]);
}

async function asViewer({ page, client, changes }: Scene): Promise<void> {
  const { code } = await client.users.add({ name: "reader", grants: ["viewer@finance"] });
  await page.tab.context().clearCookies();
  await page.open(`/login#${code}`);
  await page.write("New password", "long enough to pass");
  await page.press("Log in");
  await page.press("Jobs");
  await page.sees(/1 job\./);
  await page.press("Find");
  await page.tab.keyboard.type("r");
  await page.tab.getByRole("option", { name: "report" }).getByTitle("Show actions").click();
  assert.equal(await page.tab.getByRole("option", { name: "other" }).count(), 0);
  await page.tab.getByRole("button", { name: "Run now" }).click({ force: true });
  await page.sees(/Run now: Needs jobs:trigger in finance/);
  assert.deepEqual(
    changes.filter((path) => path.startsWith("/jobs")),
    [],
  );
}

async function inBrowser(t: TestContext, chromium: string): Promise<void> {
  const {
    nodes: [node],
    client,
  } = await layOut(t, ["node-a"], "[shell]\nenabled = true\n");
  assert.ok(node !== undefined);
  node.start();
  const browser = await launch(chromium);
  t.after(() => browser.close());
  await node.ready();
  await fill(client);
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 } });
  const page = new BrowserPage(await context.newPage(), node.api);
  const errors: string[] = [];
  const changes: string[] = [];
  page.tab.on("pageerror", (error) => errors.push(`${page.tab.url()}: ${error.stack}`));
  page.tab.on("request", (request) => {
    const path = new URL(request.url()).pathname.replace("/api/v1", "");
    if (request.method() !== "GET" && !path.startsWith("/schedules")) changes.push(path);
  });
  await signIn(page);
  const steps = [
    ["typing changes nothing, and single keys can be turned off", typing],
    ["/ and Find a job lose no keystroke on any page", slash],
    ["the list says that nothing is found only when the node has looked at all jobs", searching],
    ["the list is dense, and shows namespaces, marks and its order", list],
    ["all that match are one operation, with the true count in the question", allThatMatch],
    ["running six jobs again needs no typing", redriveSix],
    ["Ctrl-K finds anything and acts on it, on a phone too", palette],
    ["Ctrl-K keeps to your rights", asViewer],
  ] as const;
  for (const [name, step] of steps) {
    changes.length = 0;
    await t.test(name, () => step({ page, client, changes }));
  }
  assert.deepEqual(errors, []);
}

test("finding jobs, in a browser", withChromium(inBrowser));
