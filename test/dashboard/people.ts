// Browser scenarios for the access control pages. A user is added, chooses a password, and can then do only what their grants allow.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Browser } from "playwright-core";
import type { Client } from "../../src/client/index.ts";
import { BrowserPage } from "./browsing.ts";

const VALUE = "seven lamps beside the quay";

async function readOneTimeValue(page: BrowserPage): Promise<string> {
  await page.sees(/won't be shown again/);
  const text = await page.tab.locator("dialog[open] code").first().innerText();
  await page.press("Done");
  return text;
}

/** Sets, replaces and deletes a secret, and checks that its value doesn't remain in the page. */
async function manageSecret(page: BrowserPage): Promise<void> {
  await page.open("/secrets");
  await page.press("Set a secret");
  await page.write("Name", "stripe");
  await page.write("Value", "short");
  await page.press("Save secret");
  await page.sees(/must be 8 to [\d,]+ bytes/);
  await page.write("Value", VALUE);
  await page.press("Save secret");
  await page.sees(/stripe was saved/);
  await page.press("Replace");
  await page.write("New value", `${VALUE}!`);
  await page.press("Replace");
  await page.sees(/stripe has a new value/);
  assert.ok(!(await page.tab.content()).includes(VALUE));
  await page.press("Delete");
  await page.write("Type stripe", "stripe");
  await page.press("Delete");
  await page.sees(/stripe was deleted/);
}

async function limitNamespace(page: BrowserPage): Promise<void> {
  await page.press("Limit");
  await page.write("Job limit", "many");
  await page.press("Limit");
  await page.sees(/enter a number, or leave it empty for no limit/);
  await page.write("Job limit", "5000");
  await page.press("Limit");
  await page.sees(/jobs? of 5,000.*can have up to 5,000 jobs/);
}

export async function onboardUser(t: TestContext, browser: Browser, page: BrowserPage, client: Client): Promise<void> {
  await client.jobs.submit({ job_id: "ben-reports", job_type: "noop", namespace: "reports", schedule: { cron: "0 0 1 1 *" } });
  await page.open("/people");
  await page.press("Add a user");
  await page.write("Name", "ben");
  await page.write("Namespace", "reports");
  await page.press("Add the user");
  const link = await readOneTimeValue(page);
  await page.sees(/Has a code ben may edit and run jobs in reports/);
  await limitNamespace(page);
  await manageSecret(page);

  const context = await browser.newContext();
  t.after(() => context.close());
  const own = new BrowserPage(await context.newPage(), page.api);
  await own.tab.goto(link);
  await own.sees(/Choose a password/);
  await own.write("New password", "short");
  await own.press("Log in");
  await own.sees(/10 characters or more/);
  await own.write("New password", VALUE);
  await own.press("Log in");
  await own.sees(/ben All is well\. 1 job runs on time/);
  await own.open("/jobs");
  await own.sees(/1 job\..*ben-reports/);
  await own.press("ben-reports");
  await own.press("Run now");
  await own.sees(/Started a run of ben-reports/);
  await own.open("/forecast");
  await own.sees(/No upcoming runs|1 start in a minute/);
  await own.open("/queues");
  await own.sees(/No runs are waiting\..*reports/);
  await own.open("/cluster");
  await own.tab.getByRole("button", { name: "Drain" }).first().click({ force: true });
  await own.sees(/Drain: Needs cluster:operate in all namespaces/);

  await own.open("/people");
  await own.press("Add a token");
  await own.write("Name", "laptop");
  await own.press("Add the token");
  assert.match(await readOneTimeValue(own), /^pawl_t_/);
  await own.press("Delete");
  await own.write("Type ben:laptop", "ben:laptop");
  await own.press("Delete");
  await own.sees(/ben:laptop was deleted/);
  await own.open("/settings");
  await own.press("Change your password");
  await own.write("Current password", "wrong");
  await own.write("New password", `${VALUE}!`);
  await own.press("Change password");
  await own.sees(/wrong name or password/);
  await own.write("Current password", VALUE);
  await own.press("Change password");
  await own.sees(/Your password was changed/);
  await own.press("ben");
  await own.press("Log out");
  await own.write("Password", "wrong");
  await own.press("Log in");
  await own.sees(/wrong name or password/);
  await own.write("Password", `${VALUE}!`);
  await own.press("Log in");
  await own.sees(/Settings.*Logged in as ?ben/);
  await readAudit(page);
}

async function readAudit(page: BrowserPage): Promise<void> {
  await page.open("/audit");
  await page.sees(/deleted the token ben:laptop.*deleted the secret stripe in default.*added the user ben, who may edit and run jobs/);
  const saved = ["access", "work"].map((book) =>
    page.tab.waitForEvent("download", (file) => file.suggestedFilename() === `audit-${book}.json`),
  );
  await page.press("Download");
  await Promise.all(saved);
}
