// Tests keyboard shortcuts, the job list and Ctrl-K in a real browser, with 100,000 jobs.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { layOut, until } from "../support/processes.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { withChromium, launch } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";
import { signIn } from "./user-flows.ts";

const JOBS = 100_000;
/** Every 70th job has "acme" in its id. */
const ACME_JOBS = Math.ceil(JOBS / 70);
const PAGES = [
  ["executions", "/executions"],
  ["people", "/people"],
  ["wall", "/wall"],
];
const LONG_ERROR = "could not write block 4711 of the temporary file: no space left on device";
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
    const fails = { job_type: "shell", payload: { command: `echo ${LONG_ERROR} >&2; exit ${i < 5 ? 3 : 33}` }, retry: { max_attempts: 1 } };
    await client.jobs.submit({ ...RARE, ...fails, job_id: `broken-${i}`, labels: { customer: i < 2 ? "rome-1" : "rome-10" } });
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
  await page.sees(/was resumed\./);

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
  await page.sees(/1 job found.*report.*finance/);
}

/** A script that records whether the page says that nothing matches, once the URL's query no longer contains "nowhere". */
const WATCH = `window.said = new Set();
new MutationObserver(() => location.search.includes("nowhere") || said.add(/No jobs match|\\b0 jobs/.test(document.body.textContent)))
  .observe(document.body, { subtree: true, childList: true, characterData: true })`;

async function searching({ page }: Scene): Promise<void> {
  await page.open("/jobs?q=nowhere");
  await page.sees(/0 jobs found/);
  // Simulate a node that returns many empty pages before it finds a match.
  let empty = 60;
  await page.tab.route(/v1\/jobs\?match=other-99999/, (route) => {
    if (empty-- > 0) return route.fulfill({ json: [], headers: { link: '</api/v1/jobs?cursor=empty>; rel="next"' } });
    return route.continue({ url: route.request().url().replace("&cursor=empty", "") });
  });
  await page.tab.evaluate(WATCH);
  await page.tab.getByRole("combobox").fill("other-99999");
  await page.sees(/(?<!least )1 job found.*sync-other-99999/);
  assert.deepEqual(await page.tab.evaluate("[...said]"), [false]);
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
  await page.sees(/1,430 jobs match\. from-git-acme, sync-acme-0, .* and 1,422 more.*undo this for 1 job .*pawl job pause --match ACME/);
  await page.press("Pause");
  await page.sees(/1,430 jobs found\. 1,430 paused.*Paused 1,430 jobs/);
  assert.deepEqual(changes, ["/operations"]);
  assert.equal(await countOf(client.jobs.list({ status: "paused" })), ACME_JOBS + 1);
  await page.tab.evaluate("{ const now = Date.now; Date.now = () => now() + 61_000; }");
  await page.tab.getByRole("region", { name: "Bulk operations" }).waitFor({ state: "detached" });

  await until("all six have failed", WITHIN_MS, async () => (await countOf(client.jobs.list({ last_status: "failed" }))) === 6);
  await selectAll(page, "last=failed", "Run now");
  await page.sees(/6 jobs will run/);
  assert.equal(await page.count("dialog input"), 0);
  const nextHour = [0, 3_600_000].map((ms) => new Date(Date.now() + ms).toISOString()).join("/");
  for (const select of [{ owner: "anna" }, { search: "odd-", start_time: nextHour }]) {
    const { operation_id: id } = await client.operations.begin({ action: "pause", select, dry_run: true });
    await until("it has counted", WITHIN_MS, async () => (await client.operations.get(id)).status === "done");
    const counted = await client.operations.get(id);
    assert.deepEqual([counted.done, counted.select], [1, select]);
  }
}

async function pausedJobs({ page, client }: Scene): Promise<void> {
  const runsOf = (id: string): Promise<number> => countOf(client.executions.list({ job_id: id }));
  await page.open("/failures");
  await page.tab.getByLabel("Select all shown").check();
  await page.tab.getByRole("region", { name: "Selected failures" }).getByRole("button", { name: "Run again" }).click();
  await page.sees(/Run 6 jobs again/);
  assert.equal(await page.count("dialog input"), 0);
  await client.jobs.pause("broken-0");
  await page.press("Run again");
  await page.sees(/Run 5 jobs again\? 5 jobs will run again\. broken-1, broken-2.*1 of the 6 selected jobs is paused\. Include it\?/);
  await page.press("Run again");
  await page.sees(/broken-0 Paused.*done for 5 jobs/);
  await page.press("Run again");
  await page.sees(/Run broken-0 again\? This job is paused/);
  await page.open("/jobs/broken-0");
  await page.press("Run now");
  await page.sees(/Run broken-0 now\? This job is paused/);
  await selectAll(page, "q=broken", "Run now");
  await page.sees(/5 jobs will run\. broken-1/);
  await page.press("Run now");
  await page.sees(/Started 5 jobs/);
  assert.equal(await runsOf("broken-0"), 1);
  await client.jobs.pause("broken-1");
  await selectAll(page, "q=broken&status=paused", "Run now");
  await page.sees(/2 jobs will run\. broken-0/);
  await page.press("Run now");
  await until("the paused job has run", WITHIN_MS, async () => (await runsOf("broken-0")) === 2);
}

async function filterBar({ page }: Scene): Promise<void> {
  const field = page.tab.getByRole("combobox");
  const shows = (...ids: readonly string[]): Promise<unknown> =>
    until(
      `the list has ${ids.join()}`,
      WITHIN_MS,
      async () => (await page.tab.locator("a.job").allInnerTexts()).sort().join() === ids.join(),
    );
  for (const address of ["/jobs", "/executions", "/failures"]) {
    await page.open(address);
    await field.fill("customer=rome-1");
    await shows("broken-0", "broken-1");
    await field.fill("4 brok");
    await shows("broken-4");
    await page.press("Add filter");
    await page.tab.getByRole("option", { name: "Label" }).click();
    await field.fill("10 rome");
    await page.tab.getByRole("option", { name: "customer=rome-10" }).waitFor();
    await field.press("Enter");
    await page.tab.waitForURL(/q=4\+brok&label=customer%3Drome-10$/);
    await field.fill("team=a");
    await page.sees(/No \w+ match/);
    await field.fill("");
    await shows("broken-2", "broken-3", "broken-4", "broken-5");
    await page.sees(/4 (jobs found|runs found|matching jobs need you)/);
    await field.press("Backspace");
    await page.tab.waitForURL(`**${address}`);
  }
  await page.press("Add filter");
  await page.sees(/6 jobs need you/);
  assert.deepEqual(await findingsOn(page), []);
  // An error's link keeps the filters, and leaves out the job with exit code 33.
  await page.open("/failures?label=customer%3Drome-10");
  await page.tab.getByRole("link", { name: "exit code 3", exact: true }).click();
  await shows("broken-2", "broken-3", "broken-4");
}

async function rows({ page }: Scene): Promise<void> {
  const cut = `[...document.querySelectorAll("td.cut, td.cut > :is(div, button)")]
    .filter((each) => each.scrollWidth > each.clientWidth || each.scrollHeight > each.clientHeight + 1).length`;
  for (const address of ["/jobs", "/executions", "/failures"]) {
    await page.open(`${address}?q=broken-2`);
    await page.sees(new RegExp(LONG_ERROR));
    assert.equal(await page.tab.locator("tbody td:not(.pick)").first().innerText(), "broken-2");
    assert.equal(await page.tab.evaluate(cut), 0, `${address} shows the whole error`);
  }
  const opacity = (): Promise<string> => page.tab.evaluate(`getComputedStyle(document.querySelector(".row-actions button")).opacity`);
  await page.tab.locator("a.job").hover();
  assert.equal(await opacity(), "1");
  await page.tab.mouse.move(0, 0);
  assert.equal(await opacity(), "0");
  await page.tab.keyboard.press("j");
  assert.equal(await opacity(), "1");
}

async function back({ page }: Scene): Promise<void> {
  await page.open("/jobs?by=job&reverse=1");
  await page.sees(/100,01\d jobs\. 6 failed last time.*Next run sync-other-99999 /);
  await page.press("Show more");
  const link = page.tab.locator("a.job").nth(150);
  await link.scrollIntoViewIfNeeded();
  const [id, top] = [await link.innerText(), await page.tab.evaluate("scrollY")];
  await link.click();
  await page.sees(/hasn't run yet/);
  await page.tab.goBack();
  await until("the position is restored", WITHIN_MS, async () => (await page.tab.evaluate("scrollY")) === top);
  assert.equal(await link.innerText(), id);
}

async function list({ page, client }: Scene): Promise<void> {
  await page.open("/jobs");
  await page.sees(/from-git-acme ?managed/);
  const onScreen = await page.tab.evaluate<number>(
    `[...document.querySelectorAll("tbody tr")].filter((row) => row.getBoundingClientRect().bottom <= innerHeight).length`,
  );
  assert.ok(onScreen >= 25, `${onScreen} jobs are on the screen`);
  await client.jobs.skip("report");
  await page.tab.getByRole("combobox").fill("fina");
  await page.tab.getByRole("option", { name: "Namespace finance" }).click();
  await page.sees(/1 job found.*report ?skips a run.*finance/);
  await page.open("/jobs?q=odd-");
  await page.sees(/jobs found.*odd-nodes ?every node/);
  for (const [direction, first] of [
    ["ascending", "odd-nodes"],
    ["descending", "odd-soon"],
  ] as const) {
    await page.tab.getByRole("button", { name: "Job", exact: true }).click();
    await page.tab.locator(`[aria-busy=false] th[aria-sort=${direction}]`).waitFor();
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
    if (request.method() !== "GET" && !/^\/(schedules|operations\/preview)/.test(path)) changes.push(path);
  });
  await signIn(page);
  const steps = [
    ["typing changes nothing, and single keys can be turned off", typing],
    ["/ and Find a job lose no keystroke on any page", slash],
    ["the list says that nothing is found only when the node has looked at all jobs", searching],
    ["the list is dense, and shows namespaces, marks and its order", list],
    ["the three lists search by words, and complete and match labels", filterBar],
    ["a row starts with the name, has room for the error, and shows actions on hover and focus", rows],
    ["the node counts and sorts all jobs, and Back keeps the rows and the position", back],
    ["all that match are one operation, which names and counts them first, and whose notice expires", allThatMatch],
    ["a paused job runs only if you include it", pausedJobs],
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
