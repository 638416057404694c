// The pages of access as people go them: somebody is let in, chooses a password, and gets what he may do and no more.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Browser } from "playwright-core";
import type { Client } from "../../src/client/index.ts";
import { BrowserPage } from "./browsing.ts";

const VALUE = "seven lamps beside the quay";

async function toldOnce(page: BrowserPage): Promise<string> {
  await page.sees(/is shown only now/);
  const text = await page.tab.locator("dialog[open] code").first().innerText();
  await page.press("I have it");
  return text;
}

/** Sets a secret, replaces and deletes it; its value is nowhere afterwards. */
async function keepSecret(page: BrowserPage): Promise<void> {
  await page.open("/secrets");
  await page.write("Name", "stripe");
  await page.write("Value", "short");
  await page.press("Set it");
  await page.sees(/must be 8 to [\d,]+ bytes/);
  await page.write("Value", VALUE);
  await page.press("Set it");
  await page.sees(/stripe is set/);
  await page.press("Replace");
  await page.write("New value", `${VALUE}!`);
  await page.press("Replace");
  await page.sees(/stripe has a new value/);
  assert.ok(!(await page.tab.content()).includes(VALUE));
  await page.press("Delete");
  await page.write("Type stripe", "stripe");
  await page.press("Delete");
  await page.sees(/stripe is deleted/);
}

async function limitNamespace(page: BrowserPage): Promise<void> {
  await page.press("Limit");
  await page.write("Jobs at most", "many");
  await page.press("Limit");
  await page.sees(/write a number, or nothing for no limit/);
  await page.write("Jobs at most", "5000");
  await page.press("Limit");
  await page.sees(/jobs? of 5,000.*may have 5,000 jobs/);
}

export async function admit(t: TestContext, browser: Browser, page: BrowserPage, client: Client): Promise<void> {
  await client.jobs.submit({ job_id: "ben-reports", job_type: "noop", namespace: "reports", schedule: { cron: "0 0 1 1 *" } });
  await page.open("/people");
  await page.write("Name", "ben");
  await page.write("In the namespace", "reports");
  await page.press("Add the user");
  const link = await toldOnce(page);
  await page.sees(/Has a code ben may change and run jobs in reports/);
  await limitNamespace(page);
  await keepSecret(page);

  const context = await browser.newContext();
  t.after(() => context.close());
  const own = new BrowserPage(await context.newPage(), page.api);
  await own.tab.goto(link);
  await own.sees(/Choose a password/);
  await own.write("New password", "short");
  await own.press("Sign in");
  await own.sees(/10 characters or more/);
  await own.write("New password", VALUE);
  await own.press("Sign in");
  await own.sees(/ben All is well\. 1 job runs on time/);
  await own.open("/jobs");
  await own.sees(/1 job\..*ben-reports/);
  await own.press("ben-reports");
  await own.press("Run now");
  await own.sees(/ben-reports runs now/);
  await own.open("/forecast");
  await own.sees(/Nothing is coming|1 start in a minute/);
  await own.open("/queues");
  await own.sees(/Nobody waits\..*reports/);
  await own.open("/cluster");
  await own.tab.getByRole("button", { name: "Drain" }).first().click({ force: true });
  await own.sees(/Drain: Needs cluster:operate in all namespaces/);

  await own.open("/people");
  await own.write("Name", "laptop");
  await own.press("Add the token");
  assert.match(await toldOnce(own), /^pawl_t_/);
  await own.press("Delete");
  await own.write("Type ben:laptop", "ben:laptop");
  await own.press("Delete");
  await own.sees(/ben:laptop is deleted/);
  await own.open("/settings");
  await own.press("Change your password");
  await own.write("Present password", "wrong");
  await own.write("New password", `${VALUE}!`);
  await own.press("Change it");
  await own.sees(/wrong name or password/);
  await own.write("Present password", VALUE);
  await own.press("Change it");
  await own.sees(/You have a new password/);
  await own.press("ben");
  await own.press("Sign out");
  await own.write("Password", "wrong");
  await own.press("Sign in");
  await own.sees(/wrong name or password/);
  await own.write("Password", `${VALUE}!`);
  await own.press("Sign in");
  await own.sees(/Settings.*Signed in as ?ben/);

  await page.open("/audit");
  await page.sees(/deleted the token ben:laptop.*deleted the secret stripe in default.*added the user ben, who may change and run jobs/);
  const saved = page.tab.waitForEvent("download");
  await page.press("Save as file");
  assert.equal((await saved).suggestedFilename(), "audit-access.json");
}
