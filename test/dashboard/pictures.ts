// `node bin/run.mjs pictures` takes the manual's dashboard screenshots, on a cluster that has been running jobs for a minute.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { TOKEN, layOut, root, until } from "../support/processes.ts";
import { findChromium, launch } from "./chromium.ts";
import { runOrder } from "./pictured-order.ts";

const TIMEOUT_MS = 120_000;
const RUNS = 24;
/** A page has finished loading once its text matches this pattern. */
const READY_PATTERNS: Readonly<Record<string, RegExp>> = {
  overview: /on time[^]*not a number/,
  jobs: /(?:failed last time|needs? you)[^]*not a number/,
  execution: /Download[^]*reading feed/,
  job: /Roll back[^]*Download[^]*Next runs[^]*in \d/,
  chain: /count-store-\d[^]*notify-suppliers/,
  failures: /Download[^]*none on record[^]*load-warehouse[^]*argv/,
  cluster: /of \d+ ?[^]*node-c/,
  queues: /runs are waiting[^]*paused by admin/i,
  workflow: /charge[^]*label[^]*delivered/,
  people: /carla[^]*prometheus/,
};

function shell(line: string, schedule: object, description: string, team: string): object {
  const payload = { argv: ["sh", "-c", line] };
  return { job_type: "shell", schedule, payload, description, labels: { team }, retry: { max_attempts: 2 } };
}

const CHECK_FEED = `echo 'reading feed of 2,417 prices'
[ "$1" != --strict ] || { echo 'line 812: price is not a number: n/a' >&2; exit 2; }`;

const jobs: Readonly<Record<string, object>> = {
  "sync-orders": shell("sleep 0.$(date +%N | cut -c1)", { every: "PT2S" }, "Copies shop orders to the ledger", "shop"),
  "warm-cache": shell("sleep 0.1", { every: "PT5S" }, "Keeps the home page fast", "web"),
  "import-prices": { ...shell("", { every: "PT10S" }, "Imports supplier prices", "shop"), payload: { argv: ["check-feed"] } },
  "rebuild-search": shell('for i in $(seq 1 200); do echo "shard $i of 200"; sleep 3; done', { cron: "0 3 * * *" }, "Search index", "web"),
  "nightly-backup": shell("true", { cron: "30 1 * * *", timezone: "Europe/Berlin" }, "Backs up databases off-site", "platform"),
  "send-invoices": shell("true", { cron: "0 7 * * 1-5", timezone: "Europe/Berlin" }, "Sends yesterday's invoices", "finance"),
  "close-the-books": shell("true", { cron: "0 6 1 * *", timezone: "Europe/Berlin" }, "Month-end close", "finance"),
  "rotate-logs": shell("true", { cron: "*/10 * * * *" }, "", "platform"),
  "check-certificates": shell("true", { cron: "15 */6 * * *" }, "Warns a month before expiry", "platform"),
};

function after(...ids: readonly string[]): object {
  return { job_type: "shell", payload: { argv: ["sh", "-c", "true"] }, depends_on: ids.map((job_id) => ({ job_id })) };
}

/** A large chain of jobs, blocked because "clean-prices" fails on invalid input. */
const chain: Readonly<Record<string, object>> = {
  "clean-prices": shell("echo 'line 812: price is not a number: n/a' >&2; exit 2", { cron: "0 2 * * *" }, "", "shop"),
  "clean-orders": shell("true", { cron: "0 2 * * *" }, "", "shop"),
  ...Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`count-store-${i + 1}`, after("clean-orders")])),
  "load-warehouse": after("clean-prices", ...Array.from({ length: 40 }, (_, i) => `count-store-${i + 1}`)),
  "publish-report": after("load-warehouse"),
  "notify-suppliers": after("load-warehouse"),
};

async function work(client: Client): Promise<{ readonly failed: string }> {
  type Job = Parameters<Client["jobs"]["submit"]>[0];
  await Promise.all(Object.entries(jobs).map(([job_id, job]) => client.jobs.submit({ job_id, ...job } as Job)));
  for (const [job_id, job] of Object.entries(chain)) await client.jobs.submit({ job_id, ...job } as Job);
  for (const id of ["clean-prices", "clean-orders", "rebuild-search"]) await client.jobs.trigger(id);
  for (const id of ["nightly-backup", "send-invoices", "check-certificates"]) await client.jobs.trigger(id);
  await until("import-prices has worked", TIMEOUT_MS, async () => {
    for await (const _ of client.executions.list({ job_id: "import-prices", status: "completed" })) return true;
    return false;
  });
  await client.jobs.update("import-prices", { payload: { argv: ["check-feed", "--strict"] } });
  await until("all have run often enough", TIMEOUT_MS, async () => {
    let runs = 0;
    for await (const _ of client.executions.list({ job_id: "sync-orders", status: "completed" })) runs++;
    return runs >= RUNS;
  });
  for await (const { execution_id: failed } of client.executions.list({ job_id: "import-prices", status: "failed" })) {
    if (failed !== null) return { failed };
  }
  throw new Error("import-prices has not failed");
}

/** Creates queues that each have waiting runs. */
async function fillQueues({ queues, jobs: { submit } }: Client): Promise<void> {
  await queues.set("emails", { rate_limit: { count: 2, per: "PT1M" } });
  await queues.set("etl", { weight: 3, max_concurrent: 1 });
  await queues.set("reports", { weight: 1 });
  await queues.pause("reports", "the warehouse is down");
  const waiting = Object.entries({ emails: 12, etl: 4, reports: 3 }).flatMap(([queue, count]) => Array<string>(count).fill(queue));
  const now = new Date().toISOString();
  const payload = { argv: ["sleep", "60"] };
  await Promise.all(waiting.map((queue, i) => submit({ job_id: `${queue}-${i}`, job_type: "shell", payload, schedule_time: now, queue })));
}

/** Adds users and tokens for two teams. */
async function addUsers({ users, tokens }: Client): Promise<void> {
  await users.add({ name: "anna", grants: ["admin@*"] });
  await users.add({ name: "ben", grants: ["admin@reports"] });
  await users.add({ name: "carla", grants: ["submitter@reports", "viewer@shop"] });
  await tokens.add({ name: "ci", grants: ["submitter@reports"], expires: "P90D" });
  await tokens.add({ name: "prometheus", grants: ["metrics:read@*"], expires: "P20D" });
}

test("dashboard screenshots", { timeout: 10 * TIMEOUT_MS }, async (t) => {
  const found = findChromium();
  if (found === undefined) throw new Error("the pictures need Chromium");
  const { nodes, client } = await layOut(t, ["node-a", "node-b", "node-c"], "[shell]\nenabled = true\n");
  const tools = mkdtempSync(join(tmpdir(), "pawl-pictures-"));
  t.after(() => rmSync(tools, { recursive: true }));
  writeFileSync(join(tools, "check-feed"), `#!/bin/sh\n${CHECK_FEED}\n`, { mode: 0o755 });
  process.env["PATH"] += `:${tools}`;
  for (const node of nodes) node.start();
  const browser = await launch(found);
  t.after(() => browser.close());
  await Promise.all(nodes.map((node) => node.ready()));
  const { failed } = await work(client);
  const tab = await browser.newPage({ viewport: { width: 1360, height: 850 }, colorScheme: "light" });
  const loading = new Set<unknown>();
  tab.on("request", (request) => loading.add(request));
  tab.on("response", (response) => loading.delete(response.request()));
  tab.on("framenavigated", () => loading.clear());
  tab.on("requestfailed", (request) => loading.delete(request));
  await tab.goto(nodes[0]?.api ?? "");
  await tab.getByLabel("Admin token").fill(TOKEN);
  await tab.getByRole("button", { name: "Log in" }).click();
  await tab.getByRole("navigation").first().waitFor();
  const folder = join(root, "docs", "pictures");
  mkdirSync(folder, { recursive: true });
  const pages = {
    overview: "/",
    jobs: "/jobs",
    job: "/jobs/import-prices",
    chain: "/jobs/load-warehouse",
    failures: "/failures?job=clean-prices",
    execution: `/executions/${failed}`,
    cluster: "/cluster",
    queues: "/queues",
    people: "/people",
    workflow: "/jobs/default:order:2001",
  };
  for (const [name, address] of Object.entries(pages)) {
    if (name === "queues") await fillQueues(client);
    if (name === "people") await addUsers(client);
    if (name === "workflow") await runOrder(t, nodes[0]?.api ?? "");
    await tab.goto(`${nodes[0]?.api}${address}`, { waitUntil: "load" });
    await until(`${address} is there`, TIMEOUT_MS, async () => {
      const text = await tab.locator("main").innerText();
      return !/Loading…|^$/.test(text) && (READY_PATTERNS[name] ?? /./).test(text);
    });
    await until(`${address} has loaded`, TIMEOUT_MS, () => loading.size === 0);
    await tab.screenshot({ path: join(folder, `${name}.png`) });
  }
});
