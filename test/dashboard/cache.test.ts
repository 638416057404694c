// Tests in a real browser that cached data doesn't outlive the right to see it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { layOut } from "../support/processes.ts";
import { BrowserPage } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";

test(
  "Back doesn't keep showing a job that the user may no longer see",
  withChromium(async (t, path) => {
    const { nodes, client } = await layOut(t, ["node-a"]);
    const [node] = nodes;
    assert.ok(node);
    node.start();
    const browser = await launch(path);
    t.after(() => browser.close());
    await node.ready();
    await client.jobs.submit({ job_id: "wages", job_type: "noop", description: "Pays everyone", schedule: { cron: "0 0 1 1 *" } });
    const { code } = await client.users.add({ name: "ben", grants: ["viewer@default"] });
    const page = new BrowserPage(await browser.newPage(), node.api);
    await page.open(`/jobs/wages#code=${code}`);
    await page.write("New password", "seven lamps beside the quay");
    await page.press("Log in");
    await page.sees(/Pays everyone/);
    await page.press("Queues");
    await client.users.set("ben", { grants: ["viewer@shop"] });
    await page.tab.goBack();
    assert.doesNotMatch(await page.sees(/This job doesn't exist/), /Pays everyone/);
  }),
);
