// Tests the Cluster page's section on disk space in a real browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { spaceUse } from "../../src/client/index.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { BrowserPage } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";

test(
  "freeing disk space in a browser",
  withChromium(async (t, path) => {
    const { nodes, client } = await layOut(t, ["node-a"]);
    const [node] = nodes;
    assert.ok(node);
    node.start();
    const browser = await launch(path);
    t.after(() => browser.close());
    await node.ready();
    await client.jobs.submit({ job_id: "done", job_type: "noop" });
    const { day } = await until("its body is in a file", 60_000, async () => (await spaceUse(client)).days[0]);
    const page = new BrowserPage(await browser.newPage(), node.api);
    await page.open("/cluster");
    await page.write("Admin token", TOKEN);
    await page.press("Log in");
    await page.sees(/Disk space of finished jobs/);
    assert.deepEqual(await findingsOn(page), []);
    await page.press("Free space");
    await page.write(`Type ${day}`, day);
    await page.press("Free space");
    await page.sees(/Dropped the bodies of up to 1 job\./);
    assert.equal((await client.jobs.get("done")).removed, "expired");
  }),
);
