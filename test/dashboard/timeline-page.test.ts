// A job's timeline in a real browser: who changed what, the change that preceded failures, rollback, drift and audit links.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient, type Client } from "../../src/client/index.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { BrowserPage } from "./browsing.ts";
import { withChromium, launch } from "./chromium.ts";
import { findingsOn, topsOf } from "./visual-checks.ts";

async function runOnce({ jobs, executions }: Client, status: string): Promise<void> {
  const { execution_id: id } = await jobs.trigger("report");
  await until(`the run has ${status}`, 20_000, async () => (await executions.get(id)).status === status);
}

async function breakJob(client: Client, api: string): Promise<void> {
  const definition = { job_type: "shell", schedule: { cron: "0 6 1 1 *" }, payload: { argv: ["true"] }, retry: { max_attempts: 1 } };
  const commit = { id: "3f2a9c1d", committed_at: "2026-01-01T00:00:00Z" };
  const id = await until("it can apply", 20_000, () => client.apply.begin("shop", { planned_on: 0, commit }).catch(() => undefined));
  assert.deepEqual(await client.apply.steps("shop", id, [{ kind: "job", name: "report", definition, fingerprint: "" }]), []);
  const { token } = await client.tokens.add({ name: "anna", grants: ["admin@*"] });
  const anna = createClient({ servers: [api], token: token ?? "" });
  await anna.jobs.update("report", { schedule: { cron: "30 6 1 1 *" } });
  await runOnce(client, "completed");
  await anna.jobs.update("report", { payload: { argv: ["false", "<img src=x>"] } });
  await runOnce(client, "failed");
  await runOnce(client, "failed");
}

test(
  "a job's timeline in a browser",
  withChromium(async (t, path) => {
    const {
      nodes: [node],
      client,
    } = await layOut(t, ["node-a"], "[shell]\nenabled = true\n");
    assert.ok(node);
    node.start();
    const browser = await launch(path);
    t.after(() => browser.close());
    await node.ready();
    await breakJob(client, node.api);
    const page = new BrowserPage(await (await browser.newContext({ viewport: { width: 1280, height: 900 } })).newPage(), node.api);
    await page.open("/jobs/report");
    await page.write("Admin token", TOKEN);
    await page.press("Log in");

    await t.test("shows changes between runs, the change before the failures, and drift", async () => {
      await page.sees(/2 runs failed .*anna changed it .*1 run completed .*anna changed it · revision 2 cron 0 6 1 1 \* to 30 6 1 1 \*/);
      await page.sees(/pawl apply --name shop \(commit 3f2a9c1, run by admin\) created it/);
      await page.sees(/Failing since \S*anna changed the command .*It has drifted/);
      await page.press("Compare two revisions");
      await page.write("From revision", "1");
      await until("both changes are listed", 20_000, async () => (await page.count(".compare .changes li")) === 2);
      assert.equal(await page.count("#page img"), 0);
      assert.deepEqual(await findingsOn(page), []);
    });
    await t.test("sits beside the times and the definition, and the now marker stays visible in a narrow window", async () => {
      const [story, ...others] = await topsOf(page, ".job-facts > section, .job-facts > div > section:first-child");
      assert.deepEqual(others, [story, story]);
      await page.tab.reload();
      await page.tab.locator(".now").waitFor();
      await page.tab.setViewportSize({ width: 390, height: 844 });
      const isInSight = `document.querySelector(".now b").getBoundingClientRect().right < innerWidth`;
      await until("now is in sight", 20_000, () => page.tab.evaluate<boolean>(isInSight));
      await page.tab.setViewportSize({ width: 1280, height: 900 });
    });
    await t.test("rolls back, but not over somebody else's change", async () => {
      await page.press("Roll back to revision 1");
      await page.sees(/This creates a new revision with these changes: .*cron 30 6 1 1 \* to 0 6 1 1 \*.*Managed by/);
      assert.deepEqual(await findingsOn(page), []);
      await client.jobs.update("report", { owner: "ben" });
      await page.press("Roll back");
      await page.sees(/Someone changed the job in the meantime/);
      await page.tab.keyboard.press("Escape");
      await page.sees(/owner nothing to ben/);
      await page.press("Roll back to revision 1");
      await page.sees(/owner ben to nothing/);
      await page.press("Roll back");
      await page.sees(/It matches what was last applied.*revision 5, same as 1/);
    });
    await t.test("is reached from the audit page", async () => {
      await page.open("/audit?book=work");
      await page.tab.locator("table.audit a", { hasText: "anna" }).first().click();
      await page.sees(/2 changes by 1 user/);
      assert.deepEqual(await findingsOn(page), []);
      await page.press("report");
      await page.sees(/Story/);
    });
  }),
);
