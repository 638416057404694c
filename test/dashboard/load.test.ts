// Tests the Cluster page's section on the load in a real browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { layOut, TOKEN } from "../support/processes.ts";
import { BrowserPage } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";

test(
  "the Cluster page says what holds work back",
  withChromium(async (t, path) => {
    const { nodes, client } = await layOut(t, ["node-a"]);
    const node = nodes[0] ?? assert.fail();
    node.start();
    const browser = await launch(path);
    t.after(() => browser.close());
    await node.ready();
    const page = new BrowserPage(await browser.newPage(), node.api);
    await page.open("/cluster");
    await page.write("Admin token", TOKEN);
    await page.press("Log in");
    await page.sees(/Nothing holds work back\.\s+The leader has \d+% room/);
    await client.queues.set("slow", { rate_limit: { count: 1, per: "PT1H" } });
    for (const queue of ["slow", "slow"]) await client.jobs.submit({ job_type: "noop", queue });
    await client.jobs.submit({ job_type: "noop", placement: { tags: ["gpu"] } });
    await page.sees(/Held back by slots: 1 due run waits for a suitable node[^]*Held back by a rule: 1 due run waits for a rate limit/);
    assert.deepEqual(await findingsOn(page), []);
  }),
);
