// How the dashboard behaves during real outages: lost connections, killed nodes and a changed token.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { TestContext } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { until, type RealNode } from "../support/processes.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { Proxy } from "./proxy.ts";

type Cluster = { readonly page: BrowserPage; readonly nodes: readonly RealNode[]; readonly client: Client };

const OTHER_TOKEN = "another-token-of-the-process-tests-0123456789";

/** Creates a job that, in practice, runs only when triggered. */
async function quietJob(client: Client, jobId: string): Promise<void> {
  await client.jobs.submit({ job_id: jobId, job_type: "noop", schedule: { cron: "0 0 1 1 *" } });
}

async function countRuns(client: Client, jobId: string): Promise<number> {
  let count = 0;
  for await (const _ of client.executions.list({ job_id: jobId })) count++;
  return count;
}

/** Returns the positions of the headings and buttons. They must not move when an outage notice appears. */
function positions({ tab }: BrowserPage): Promise<unknown> {
  const script = `JSON.stringify([...document.querySelectorAll("h1, h2, .head button")].map((each) => each.getBoundingClientRect().y))`;
  return tab.evaluate(script);
}

export async function connection(t: TestContext, { page: { tab }, nodes, client }: Cluster): Promise<void> {
  const proxy = new Proxy(nodes[0]?.api ?? "");
  const page = new BrowserPage(await tab.context().newPage(), await proxy.listen(t));
  await quietJob(client, "once");
  await page.open("/jobs/once");
  await page.sees(/once hasn't run yet/);
  proxy.loses = "POST";
  await page.press("Run now");
  await page.sees(/Running once: not confirmed yet/);
  await until("it was asked again", WITHIN_MS, () => proxy.lost > 1);
  proxy.loses = undefined;
  await page.sees(/Started a run of once/);
  assert.equal(await countRuns(client, "once"), 1);
  await page.tab.getByRole("button", { name: "Run now" }).dblclick();
  await until("it runs once more", WITHIN_MS, async () => (await countRuns(client, "once")) === 2);

  await page.open("/jobs/once/edit");
  await page.write("Description", "kept");
  proxy.loses = "PUT";
  await page.press("Save");
  await page.sees(/Updating once: not confirmed yet/);
  proxy.loses = undefined;
  await page.sees(/once was updated/);
  assert.equal((await client.jobs.get("once")).revision, 2);

  // Wait until the runs and the revisions are shown before measuring. The two lists load separately, and each lengthens the page.
  await page.sees(/Live.*No output.*run duration.*(Completed started manually.*){2}created it/);
  await page.sees(/changed it · revision 2/);
  const before = await positions(page);
  proxy.cut(true);
  await page.sees(/Not live since \d\d:\d\d:\d\d\. There is no connection to the node\. Open this page on node-b, node-c/);
  assert.equal(await page.tab.getByRole("button", { name: "Run now" }).getAttribute("title"), "There is no connection to the node");
  assert.deepEqual(await positions(page), before);
  await client.jobs.pause("once");
  proxy.cut(false);
  await page.sees(/^(?!.*Not live).*once .*It is paused/);
  await page.tab.close();
}

async function leaderOf(client: Client, nodes: readonly RealNode[]): Promise<RealNode> {
  return until("somebody leads", WITHIN_MS, async () => {
    const { leader_id: leader } = await client.cluster.status();
    return nodes.find(({ id }) => id === leader);
  });
}

/** Kills the leader, after making sure that it isn't the node serving the page. */
export async function killedLeader({ page, nodes, client }: Cluster): Promise<void> {
  await quietJob(client, "while-none-leads");
  if ((await leaderOf(client, nodes)) === nodes[0]) await client.cluster.transfer("node-b");
  const leader = await until("another one leads", WITHIN_MS, async () => {
    const now = await leaderOf(client, nodes);
    return now !== nodes[0] && now;
  });
  await page.open("/jobs/while-none-leads");
  await page.sees(/hasn't run yet.*Live|Live.*hasn't run yet/);
  await leader.kill("SIGKILL");
  await page.press("Run now");
  await page.sees(/Started a run of while-none-leads/);
  assert.doesNotMatch(await page.text(), /no majority|Not live/i);
  assert.equal(await countRuns(client, "while-none-leads"), 1);
}

export async function noMajority({ page, nodes }: Cluster): Promise<void> {
  const running = nodes.slice(1).filter((node) => node.process?.isRunning === true);
  await Promise.all(running.map((node) => node.kill("SIGKILL")));
  await page.sees(/Not live since \d\d:\d\d:\d\d\. The cluster has no majority, so you can't make changes/);
  await page.press("Jobs");
  await page.sees(/jobs\..*once/);
  await page.press("once");
  const button = page.tab.getByRole("button", { name: "Run now" });
  await button.waitFor();
  assert.match((await button.getAttribute("title")) ?? "", /no majority/);
  assert.equal(await button.getAttribute("aria-disabled"), "true");
  for (const node of nodes.slice(1)) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  await page.press("Run now");
  await page.sees(/Run once now\?.*paused/);
  await page.press("Run now");
  await page.sees(/^(?!.*[Nn]o majority).*Started a run of once/);
}

/** Must run last, because it invalidates the client's token. */
export async function otherToken({ page, nodes }: Cluster): Promise<void> {
  const [node] = nodes;
  assert.ok(node !== undefined);
  await page.open("/jobs/once/edit");
  await page.write("Description", "typed before");
  await node.kill("SIGKILL");
  writeFileSync(join(dirname(node.configFile), "admin.token"), OTHER_TOKEN);
  await page.sees(/There is no connection to the node/);
  node.start();
  await page.sees(/You are logged out/);
  await page.write("Admin token", OTHER_TOKEN);
  await page.press("Log in");
  await page.press("Save");
  await page.sees(/once was updated/);
  await page.sees(/typed before/);
}
