// Dashboard flows for run inputs, skipped runs, and intervals measured from the end of a run.

import assert from "node:assert/strict";
import type { Client } from "../../src/client/index.ts";
import type { Page } from "./browsing.ts";

export async function checkRunOverrides(page: Page, client: Client): Promise<void> {
  await page.open("/new");
  await page.write("Name", "differs");
  await page.write("Type", "noop");
  await page.write("Inputs", "month\nregion=eu");
  await page.write("How often", "every");
  await page.write("Count the interval", "end");
  await page.sees(/10 minutes after each run ends.*These are the earliest times/);
  await page.press("Create");
  await page.sees(/Then 10 minutes after each run ends.*Inputs ?month, region=eu/);

  await page.press("Skip next run");
  await page.write("Reason", "<img src=x>");
  await page.press("Skip next run");
  await page.sees(/Runs that will be skipped.*by admin: <img src=x>/);
  await page.press("Undo skip");
  await page.sees(/differs no longer skips that run/);
  assert.equal((await client.jobs.get("differs")).skips, undefined);

  await page.press("Run with");
  await page.write("month", "11");
  await page.sees(/pawl job trigger differs --set month=11 --set region=eu/);
  await page.press("Run");
  await page.press("View run");
  await page.sees(/Input month ?11 ?Input region ?eu/);
  await page.sees(/differs completed after/);
  await page.press("Start a new run");
  await page.sees(/These values apply to this run only.*--set month=11/);
  await client.jobs.cancel("differs");

  await page.open("/new");
  await page.write("Name", "not-at-boot");
  await page.write("Type", "noop");
  await page.write("How often", "boot");
  await page.write("How often", "cron");
  await page.press("Create");
  await page.press("Defaults and revision");
  await page.sees(/Runs on ?any node/);
  await client.jobs.cancel("not-at-boot");
}
