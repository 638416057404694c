// Erases jobs in a real browser, and checks that no open page goes on showing their data (H35).

import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, defineJob, defineWorkflow } from "../../src/library/index.ts";
import { layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";

const retry = { attempts: 1 };

const mail = defineJob("mail", {
  retry,
  run(who: string, ctx) {
    ctx.log(`output for ${who}`);
    throw new Error(`no mailbox for ${who}`);
  },
});
const order = defineWorkflow("order", {
  retry,
  run: (who: string, { step }) => step("charge", () => `card of ${who}`).then(() => assert.fail("out of stock")),
});

/** Hidden text and tooltips count too. */
function forgets(page: BrowserPage, who: string): Promise<unknown> {
  return until(`${page.tab.url()} no longer has ${who}`, WITHIN_MS, async () => !(await page.tab.content()).includes(who));
}

test(
  "erasing in a browser",
  withChromium(async (t, path) => {
    const { nodes, client } = await layOut(t, ["a"], "[shell]\nenabled = true\n");
    const [node] = nodes as [RealNode];
    node.start();
    const browser = await launch(path);
    t.after(() => browser.close());
    await node.ready();
    await using pawl = connect({ servers: node.api, token: TOKEN });
    void pawl.work([mail, order]);
    const labels = { user: "42" };
    const ada = await pawl.enqueue(mail, "lovelace", { key: 1 });
    const grace = await pawl.enqueue(mail, "hopper", { key: 2, labels });
    const charged = await pawl.enqueue(order, "hopper", { key: 3, labels });
    const command = { job_type: "shell", retry: { max_attempts: 1 }, payload: { command: "echo hopper; exit 3" } };
    await client.jobs.upsert({ job_id: "export", ...command, labels }, { if_exists: "keep" });
    await Promise.allSettled([ada, grace, charged, "export"].map((job) => pawl.result(job)));
    const context = await browser.newContext();
    const opened = async (address: string): Promise<BrowserPage> => {
      const page = new BrowserPage(await context.newPage(), node.api);
      await page.open(address);
      return page;
    };

    const page = await opened(`/jobs/${ada.id}`);
    await page.write("Admin token", TOKEN);
    await page.press("Log in");
    await page.sees(/output for lovelace/);
    await page.press("Erase data");
    await page.press("Erase 1 job");
    await page.sees(/This job's data was erased/);
    await forgets(page, "lovelace");

    await page.open(`/jobs/${charged.id}`);
    await page.press("Erase data");
    await page.sees(/may have to be undone; resume it, cancel it permanently/);

    // These pages are only watched. A list keeps rows that have gone, and a finished run isn't polled.
    const watched = await Promise.all([`/jobs/${grace.id}`, "/failures", "/executions"].map(opened));
    await watched[0]?.sees(/output for hopper/);
    for (const each of watched.slice(1)) await each.sees(/exit code 3: hopper.*mailbox for hopper|mailbox for hopper.*exit code 3: hopper/);
    await page.open("/jobs?q=user%3D42");
    await page.sees(/exit code 3: hopper/);
    await page.tab.locator("thead input[type=checkbox]").check();
    await page.press("Erase data");
    await page.sees(/The erasure will be incomplete:.*order:3 failed with stored steps.*pawl job erase --label user=42/);
    await page.press("Erase 2 jobs");
    await page.sees(/The erasure is incomplete\. Erased 2 jobs, but .*order:3 failed with stored steps/);
    for (const each of [page, ...watched]) await forgets(each, "hopper");
    assert.equal((await client.jobs.get(charged.id)).payload, "hopper");
  }),
);
