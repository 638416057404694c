// Tests in a real browser that no page shows old data as current, while a cluster of three loses its leader and then its majority.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { StepWorker } from "../support/step-worker.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";

type Fixture = { readonly page: BrowserPage; readonly client: Client; readonly nodes: readonly RealNode[] };
type Check = (fixture: Fixture) => Promise<void>;

const YEARLY = { cron: "0 0 1 1 *" };
const NO_MAJORITY = /Not live since \d\d:\d\d:\d\d\. The cluster has no majority/;

/** Presses Tab until the control with this text has the focus, and then Enter. */
async function pressByKeyboard({ tab }: BrowserPage, text: RegExp): Promise<void> {
  await until(`${text} has the focus`, WITHIN_MS, async () => {
    await tab.keyboard.press("Tab");
    return text.test(String(await tab.evaluate("document.activeElement.closest('a, button')?.textContent")));
  });
  await tab.keyboard.press("Enter");
}

/** In order: the last ones take the cluster apart. */
const checks: Readonly<Record<string, Check>> = {
  "the overview's rows follow its headline, though the keyboard's focus is in it": async ({ page, client }) => {
    const worker = new StepWorker(client, "invoice");
    const attempt = await worker.start("billing", { schedule: YEARLY });
    await page.open("/");
    await page.sees(/Nothing right now/);
    await page.tab.getByRole("link", { name: "Show on a wall" }).press("Tab");
    await worker.end(attempt, { error: "no tariff", retry: false });
    assert.doesNotMatch(await page.sees(/hasn't been updated since \d\d:\d\d:\d\d\. 1 new/), /Nothing right now/);
    await pressByKeyboard(page, /^1 new$/);
    await page.sees(/1 job needs you.*Failed billing no tariff/);
    await client.jobs.trigger("billing");
    await worker.end(await worker.next());
    await page.tab.getByRole("link", { name: "Show on a wall" }).press("Tab");
    await page.sees(/^(?!.*(Failed billing|hasn't been updated)).*Nothing right now/);
  },

  "Run now asks if a run has begun since the page was loaded": async ({ page, client }) => {
    await client.jobs.submit({ job_id: "sync", job_type: "noop", schedule: YEARLY, placement: { tags: ["gpu"] } });
    await page.open("/jobs/sync");
    await page.sees(/sync hasn't run yet/);
    await client.jobs.trigger("sync");
    await pressByKeyboard(page, /^Run now/);
    await page.sees(/It has an unfinished run already/);
    assert.equal((await client.jobs.get("sync")).running, 1);
    await client.jobs.cancel("sync");
  },

  "a tested alert has sent something": async ({ page, client }) => {
    await client.jobs.submit({ job_id: "tell", job_type: "noop", alert: { on: ["missed"] } });
    await page.open("/alerts");
    await page.sees(/Nothing sent yet/);
    await page.press("Test");
    await page.sees(/^(?!.*Nothing sent yet).*The last message was sent/);
  },

  "a page says since when an answer is old, and why": async ({ page }) => {
    await page.open("/forecast");
    await page.sees(/No upcoming runs/);
    await page.tab.route("**/api/v1/forecast*", async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, headers: { ...response.headers(), "pawl-staleness-ms": "1440000" } });
    });
    await page.press("6 h");
    await page.sees(/Partly live.*Part of this page hasn't been updated since/);
    assert.deepEqual(await findingsOn(page), []);
    await page.press("Queues");
    await page.sees(/^(?!.*Partly live).*No runs are waiting/);
    await page.tab.route("**/api/v1/queues*", (route) => route.fulfill({ status: 503, json: { detail: "the disk is stalled" } }));
    await page.sees(/Not live since \d\d:\d\d:\d\d\. Part of this page couldn't be loaded: the disk is stalled/);
    await page.tab.unrouteAll({ behavior: "wait" });
    await page.sees(/^(?!.*Not live).*No runs are waiting/);
  },

  "every page counts the same slots while a node is drained": async ({ page, client }) => {
    await client.nodes.drain("node-c");
    const slots = (await client.nodes.list()).reduce((sum, node) => sum + (node.node_id === "node-c" ? 0 : node.slots), 0);
    await page.press("Overview");
    await page.sees(new RegExp(`running on ${slots} slots`));
    await page.press("Cluster");
    await page.sees(new RegExp(`${slots} slots in total`));
    await client.nodes.resume("node-c");
  },

  "a killed leader is never up in one place and unreachable in another": async ({ page, client, nodes }) => {
    await until("node-b leads", WITHIN_MS, async () => {
      return (await client.cluster.status()).leader_id === "node-b" || void (await client.cluster.transfer("node-b"));
    });
    await page.press("Overview");
    await page.sees(/Up node-b/);
    await nodes[1]?.kill("SIGKILL");
    assert.doesNotMatch(await page.sees(/node-b is unreachable.*(Unreachable|Down) node-b/), /Down node-b/, "it waited for the lease");
    await page.press("Cluster");
    await page.sees(/node-b is unhealthy.*Unreachable node-b/);
  },

  "without a majority, the open page says so, and shows who is unreachable": async ({ page, nodes }) => {
    await nodes[2]?.kill("SIGKILL");
    await page.sees(NO_MAJORITY);
    const text = await page.sees(/No majority\..*Unreachable node-b.*Unreachable node-c.*Unknown until the cluster has a leader/);
    assert.doesNotMatch(text, /Nothing holds work back|in sync.*in sync/);
    assert.deepEqual(await findingsOn(page), []);
  },

  "without a majority, every page is whole and says the same": async ({ page }) => {
    const pages = {
      "/": /Needs you.*Job types.*Upcoming.*Nodes.*Unreachable node-c/,
      "/nodes/node-c": /node-c is unreachable/,
      "/nodes/node-a": /node-a is up, but no runs start/,
      "/jobs": /billing/,
      "/jobs/billing": /billing completed/,
      "/types": /invoice/,
      "/executions": /no tariff/,
      "/failures": /No failures need your attention/,
      "/queues": /The number of waiting runs is unknown.*Unknown default/,
      "/forecast": /No upcoming runs/,
      "/alerts": /tell/,
      "/audit": /admin/,
    };
    for (const [address, wanted] of Object.entries(pages)) {
      await page.open(address);
      await page.sees(wanted);
      assert.doesNotMatch(await page.sees(NO_MAJORITY), /consistency=|couldn't be/, address);
    }
  },

  "with a majority again, the page is live without a reload": async ({ page, nodes }) => {
    await page.press("Cluster");
    nodes[2]?.start();
    await page.sees(/^(?!.*Not live).*node-b is unhealthy.*Up node-c/);
  },
};

test(
  "old data in a browser",
  withChromium(async (t, path) => {
    const { nodes, client } = await layOut(t, ["node-a", "node-b", "node-c"]);
    for (const node of nodes) node.start();
    const browser = await launch(path);
    t.after(() => browser.close());
    await Promise.all(nodes.map((node) => node.ready()));
    const page = new BrowserPage(await browser.newPage(), nodes[0]?.api ?? "");
    await page.open("/settings");
    await page.write("Admin token", TOKEN);
    await page.press("Log in");
    await page.sees(/Logged in as/);
    for (const [name, check] of Object.entries(checks)) await t.test(name, () => check({ page, client, nodes }));
  }),
);
