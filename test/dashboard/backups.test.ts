// Tests the Cluster page's Backups section in a real browser.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { BACKUP_JOB } from "../../src/definition/backup-job.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { BrowserPage } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";

test(
  "scheduled backups in a browser",
  withChromium(async (t, path) => {
    const { nodes, client, folder } = await layOut(t, ["node-a"]);
    const [[node], to] = [nodes, join(folder, "backups")];
    assert.ok(node);
    node.start({ PAWL_BACKUP_FOLDERS: to });
    const browser = await launch(path);
    t.after(() => browser.close());
    await node.ready();
    const page = new BrowserPage(await browser.newPage(), node.api);
    await page.open("/cluster");
    await page.write("Admin token", TOKEN);
    await page.press("Log in");
    await page.sees(/No backups are scheduled\. To start/);

    await until("the schedule is set", 20_000, () =>
      client.backups.schedule({ to, incremental: true, schedule: { cron: "@yearly" } }).catch(() => false),
    );
    await page.sees(/No backup yet/);
    await page.press("Back up now");
    await page.sees(/create or mount it.*Failed/);
    assert.deepEqual(await findingsOn(page), []);
    mkdirSync(to);
    await client.jobs.pause(BACKUP_JOB);
    await page.sees(/Resume backups/);
    await page.press("Resume backups");
    await page.sees(/Back up now/);
    await page.press("Back up now");
    await page.sees(/Up to date.*incremental.*Uploaded/);
    await page.open(`/jobs/${BACKUP_JOB}`);
    await page.sees(/Backs up the cluster.*Completed/);
  }),
);
