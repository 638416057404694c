// Tests the overview, forecast, cluster and wall display pages in a real browser, on three nodes with 100,000 jobs. Set PAWL_TEST_PICTURES
// to a folder to save screenshots of the pages there.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { createClient, type Client } from "../../src/client/index.ts";
import { layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { withChromium, launch } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";

type Scene = { readonly page: BrowserPage; readonly nodes: readonly RealNode[]; readonly client: Client; readonly home: RealNode };

const HOUR_MS = 3_600_000;
const MANY = 100_000;
const FOLLOWERS = 31;
const inHours = (hours: number): string => new Date(Date.now() + hours * HOUR_MS).toISOString();
const rarely = { every: "P300D", start_at: inHours(2_400) };

/** Returns a time zone whose local time is now between 22:00 and 23:00. */
function eveningZone(): string {
  const ahead = ((22 - new Date().getUTCHours() + 36) % 24) - 12;
  return `Etc/GMT${ahead > 0 ? "-" : "+"}${Math.abs(ahead)}`;
}

async function looksRight(page: BrowserPage, name: string): Promise<void> {
  assert.deepEqual(await findingsOn(page), []);
  const folder = process.env["PAWL_TEST_PICTURES"];
  if (folder === undefined) return;
  for (const [colorScheme, width, height] of [
    ["dark", 390, 844],
    ["light", 1280, 720],
  ] as const) {
    await page.tab.emulateMedia({ colorScheme });
    await page.tab.setViewportSize({ width, height });
    await page.tab.screenshot({ path: `${folder}/${name}-${width}.png`, fullPage: true });
  }
}

async function runOnce(client: Client, jobId: string): Promise<void> {
  const { execution_id: id = "" } = await client.jobs.trigger(jobId);
  await until(`${jobId} has run`, WITHIN_MS, async () => (await client.executions.get(id)).end_time !== null);
}

async function fill(client: Client): Promise<void> {
  const shell = { job_type: "shell", schedule: rarely, retry: { max_attempts: 1 }, exit_codes: "1=warn" };
  await until("the cluster takes new fields", WITHIN_MS, async () => {
    return client.jobs.submit({ ...shell, job_id: "grumbles", payload: { command: "exit 1" } }).then(
      () => true,
      () => false,
    );
  });
  for (const id of ["broken", "healed"]) await client.jobs.submit({ ...shell, job_id: id, payload: { command: "exit 3" } });
  for (const id of ["grumbles", "broken", "healed", "broken"]) await runOnce(client, id);
  await client.jobs.update("healed", { payload: { command: "true" } });
  await runOnce(client, "healed");
  await client.jobs.submit({ job_id: "ticker", job_type: "noop", schedule: { cron: "*/5 * * * * *" } });
  await client.jobs.submit({ job_id: "lonely", job_type: "noop", schedule_time: inHours(2) });
  await client.jobs.submit({ job_id: "extract", job_type: "noop", schedule: { cron: `7 ${(new Date().getUTCHours() + 4) % 24} * * *` } });
  const after = { job_type: "noop", depends_on: [{ job_id: "extract" }] };
  await Promise.all(Array.from({ length: FOLLOWERS }, (_, i) => client.jobs.submit({ ...after, job_id: `load-${i}` })));
  const quiet = Array.from({ length: MANY }, (_, i) => ({ job_id: `quiet-${i}`, job_type: "noop", schedule: rarely }));
  for await (const { errors } of client.jobs.import(quiet)) assert.deepEqual(errors, []);
}

async function lastNight({ page }: Scene): Promise<void> {
  await page.sees(/Tonight: 2 jobs failed since 18:00, 1 has recovered \(healed\)\. 1 job had a warning\./);
  const morning = new BrowserPage(await page.tab.context().newPage(), page.api);
  await morning.tab.addInitScript(`{ const now = Date.now; Date.now = () => now() + ${11 * HOUR_MS}; }`);
  await morning.open("/");
  await morning.sees(/Last night: 2 jobs failed between 18:00 and 08:00, 1 has recovered/);
  await morning.press("2 jobs failed");
  await morning.sees(/3 failed runs/);
  await morning.tab.close();
}

async function oneSince({ page }: Scene): Promise<void> {
  const since = (): Promise<string | null> => page.tab.locator("tr:has-text('broken') td.when time").getAttribute("datetime");
  const onOverview = await since();
  await page.press("Failures");
  await page.sees(/needs? you\..*What happened/);
  assert.equal(await since(), onOverview);
}

async function waiting({ page, client }: Scene): Promise<void> {
  await client.queues.set("slow", { rate_limit: { count: 1, per: "PT1H" } });
  const overdue = { job_type: "noop", queue: "slow", schedule_time: inHours(0) };
  await Promise.all(Array.from({ length: 4 }, () => client.jobs.submit(overdue)));
  await page.open("/");
  await page.sees(/1 job needs you\. 100,0\d\d run on time\. 3 are waiting to start\./);
  await client.jobs.pause("extract");
  await page.sees(/1 is paused\..* 31 are blocked upstream\./);
  assert.equal(await page.count('h1 a[href$="jobs?status=paused"]'), 1);
  await client.jobs.submit({ job_id: "train", job_type: "noop", schedule: { every: "PT1S" }, placement: { tags: ["gpu"] } });
  await page.sees(/Failures ?1 .*1 job needs you\. No node can run 1 due job\..*train: No node has the tag gpu/);
  // A live update can move the chart between mouse down and mouse up, so retry the click.
  await until("a bar is open", WITHIN_MS, async () => {
    await page.tab.locator("rect.hit").last().click();
    return page.tab.url().includes("at=");
  });
  await page.sees(/Runs in this bar.*Completed/);
  await looksRight(page, "overview");
  await client.jobs.cancel("train");
  await page.sees(/^(?!.*No node can run).*1 job needs you/);
}

async function forecast({ page }: Scene): Promise<void> {
  await page.open("/forecast?hours=6");
  await page.sees(/44 starts in a minute.* 13 lonely and 12 more starts/);
  await page.sees(/ 44 extract \(\+31 after it\) and 12 more starts/);
  assert.doesNotMatch(await page.text(), /ticker/);
  await page.open("/?span=24h");
  await page.sees(/Upcoming(?!.*ticker).* 13 lonely.* 44 extract/);
}

async function oneTable({ page, home }: Scene): Promise<void> {
  const taken = await fetch(`${home.api}/api/v1/workers/by-curl/take`, {
    method: "POST",
    headers: { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" },
    body: JSON.stringify({ instance: "the-only-one", types: ["resize"], slots: 2, wait: "PT0S" }),
  });
  assert.equal(taken.status, 200, await taken.text());
  for (const address of ["/nodes", "/cluster"]) {
    await page.open(address);
    await page.sees(/can lose 1 and keep its majority.*3 members and 1 worker are accepting runs/);
    await page.sees(/accepting runs.*Members.*node-c.*Workers.*by-curl.*resize HTTP worker/);
  }
  await looksRight(page, "cluster");
}

async function wallAndElection({ page, nodes, client, home }: Scene): Promise<RealNode> {
  const leaderId = async (): Promise<string | null> => (await client.cluster.status()).leader_id;
  const first = await until("a leader", WITHIN_MS, async () => (await leaderId()) ?? undefined);
  if (first === home.id) await client.cluster.transfer("node-b");
  const leader = await until("another node leads", WITHIN_MS, async () => {
    const id = await leaderId();
    return nodes.find((node) => node.id === id && node !== home);
  });
  // Fake a long election, because a real election could start and finish before the page polls again.
  await page.tab.route(/\/api\/v1\/cluster$/, async (route) => {
    const real = (await (await route.fetch()).json()) as { members: { id: string }[] };
    const members = real.members.map((member) => ({ ...member, healthy: member.id !== leader.id }));
    await route.fulfill({ json: { ...real, members, leader_id: null } });
  });
  await page.sees(/A new leader is being elected\. 2 of 3 voters are reachable, which is a majority/);
  await page.tab.unrouteAll({ behavior: "wait" });
  await page.open("/wall");
  await page.sees(/1 job needs you.*2 jobs failed since 18:00.*Leave the wall/);
  await looksRight(page, "wall");
  await page.tab.evaluate(`window.said = []; new MutationObserver(() => said.push(document.body.textContent))
    .observe(document.body, { subtree: true, childList: true, characterData: true })`);
  const heard = page.tab.waitForResponse(async (response) => /\/activity/.test(response.url()) && leader.process?.isRunning !== true);
  await leader.kill("SIGKILL");
  await until("a new leader", WITHIN_MS, async () => ![null, leader.id].includes(await leaderId()));
  await heard;
  await page.sees(new RegExp(`${leader.id} is unreachable\\. 1 job needs you\\.`));
  assert.equal(await page.count('.pages a[href$="cluster"] b'), 1);
  assert.deepEqual(await page.tab.evaluate("said.filter((text) => /no majority|no leader/i.test(text))"), []);
  return leader;
}

async function restart(t: TestContext, { page, home }: Scene, dead: RealNode): Promise<void> {
  dead.start();
  // Stop cleanly to write a checkpoint. The restarted node then has no log to replay, and must count activity from its history.
  await home.kill("SIGTERM");
  await page.sees(/Not live since \d\d:\d\d:\d\d\. There is no connection to the node/);
  assert.equal(await page.count(".ribbon"), 0);
  home.start();
  await Promise.all([dead.ready(), home.ready()]);
  await page.sees(/1 job needs you/);
  const own = createClient({ servers: [home.api], token: TOKEN });
  t.after(() => own.close());
  const failures: number[] = [];
  for await (const run of own.executions.list({ status: "failed" })) failures.push(Date.parse(run.end_time ?? "") / 60_000);
  const counted = await until("the history is read", WITHIN_MS, async () => {
    const { counted_since: since, steps } = await own.activity({ step_minutes: 1 });
    return since < inHours(-24) && steps.flatMap(({ at, failed }) => Array.from({ length: failed }, () => Date.parse(at) / 60_000));
  });
  assert.deepEqual(counted, failures.map(Math.floor).reverse());
  await page.open("/?span=8h");
  await page.tab.locator("g:has(rect.bad) title", { hasText: "broken started failing" }).waitFor({ state: "attached" });
  assert.equal(await page.count("rect.blank"), 0);
  await page.open(`/?span=8h&at=${new Date((counted[0] ?? 0) * 60_000).toISOString()}`);
  await page.sees(/Runs in this bar.*broken Failed.*exit code 3.*Needs you/);
}

async function unknownAndSignedOut({ page }: Scene): Promise<void> {
  await page.tab.route(/\/api\/v1\/activity/, async (route) => {
    await route.fulfill({ json: { ...((await (await route.fetch()).json()) as object), counted_since: inHours(-6) } });
  });
  await page.open("/wall");
  await page.sees(/not counted before/);
  assert.equal(await page.count("rect.blank"), 1);
  await looksRight(page, "hatched");
  await page.tab.unrouteAll({ behavior: "wait" });
  await page.tab.context().clearCookies();
  await page.sees(/Not live since \d\d:\d\d:\d\d\. The session has ended/);
  await looksRight(page, "ended");
}

async function inBrowser(t: TestContext, path: string): Promise<void> {
  const { nodes, client } = await layOut(t, ["node-a", "node-b", "node-c"], "[shell]\nenabled = true\n");
  for (const node of nodes) node.start();
  const browser = await launch(path);
  t.after(() => browser.close());
  await Promise.all(nodes.map((node) => node.ready()));
  await fill(client);
  const home = nodes[0] as RealNode;
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, timezoneId: eveningZone() });
  const scene = { page: new BrowserPage(await context.newPage(), home.api), nodes, client, home };
  // A code works only on the node that made it.
  const { code } = await createClient({ server: home.api, token: TOKEN }).signInCode();
  await scene.page.open(`/#code=${code}`);
  await t.test("sums up last night", () => lastNight(scene));
  await t.test("both pages agree on when a job started failing", () => oneSince(scene));
  await t.test("counts a chain in the forecast, and names what makes a minute busy", () => forecast(scene));
  await t.test("separates held back from late, and lists a job no node can run", () => waiting(scene));
  await t.test("shows members and workers on one page", () => oneTable(scene));
  await t.test("keeps the wall through an election, and the chart through a restart", async (own) => {
    await restart(own, scene, await wallAndElection(scene));
  });
  await t.test("hatches what isn't known, and says when the session has ended", () => unknownAndSignedOut(scene));
}

test("the night, in a browser", withChromium(inBrowser));
