// Checks in a real browser that a change does what its form or dialog says, and no more.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { connect, defineWorkflow } from "../../src/library/index.ts";
import { layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { BrowserPage, WITHIN_MS } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";

const YEARLY = { job_type: "noop", schedule: { cron: "0 9 1 1 *", timezone: "Europe/Berlin" } };
const retry = { attempts: 1 };

async function secrets(page: BrowserPage, client: Client): Promise<void> {
  await client.secrets.set("stripe", "the first value");
  await page.open("/secrets");
  await page.press("Set a secret");
  await page.write("Name", "stripe");
  await page.write("Value", "the second value");
  await page.press("Save secret");
  await page.sees(/stripe already exists in default/);
  await page.tab.getByLabel("Replace its value").check();
  await page.press("Save secret");
  await page.sees(/stripe was saved/);
  assert.equal((await client.secrets.get("stripe")).revision, 2);
}

async function refunds(page: BrowserPage): Promise<void> {
  const refunded: string[] = [];
  const order = defineWorkflow("order", {
    retry,
    onCancel: (who: string) => void refunded.push(who),
    async run(who: string, { step }) {
      await step("charge", () => 1);
      await step("ship", () => assert.fail("closed")).finally(() => who === "caught" && step("refund", () => 1));
    },
  });
  await using pawl = connect({ servers: page.api, token: TOKEN });
  void pawl.work([order]);
  const jobs = await Promise.all(["ann", "bob", "caught"].map((who) => pawl.enqueue(order, who, { key: who })));
  await Promise.allSettled(jobs.map((job) => job.result()));
  await page.open("/failures");
  await page.sees(/3 jobs need you.*order caught/);
  await page.tab.getByLabel("Select all shown").check();
  await page.press("Cancel permanently");
  await page.sees(/Permanently cancel 2 jobs\b.*This runs 2 onCancel hooks/);
  const confirm = page.tab.locator("dialog button.first");
  assert.equal(await confirm.getAttribute("aria-disabled"), "true");
  await page.tab.getByLabel("Include 1 job whose work may have been undone").check();
  await page.sees(/Permanently cancel 3 jobs\b.*The work of 1 job may have been undone already \(.*refund/);
  await page.tab.getByLabel("Include 1 job").uncheck();
  await page.write("Type 2", "2");
  await page.press("Cancel permanently");
  await page.sees(/done for 2 jobs/);
  await until("both are refunded", WITHIN_MS, () => refunded.length === 2);
  await page.open(`/jobs/${jobs[2]?.id}`);
  await page.press("Cancel permanently");
  await page.sees(/This runs its onCancel hook.*may have been undone already/);
  assert.deepEqual(refunded.toSorted(), ["ann", "bob"]);
}

async function waitingWorkflow(page: BrowserPage, client: Client): Promise<void> {
  const hook = Promise.withResolvers<void>();
  const review = defineWorkflow("review", {
    onCancel: () => hook.promise,
    run: (_: string, { waitFor }) => waitFor("answer", { timeout: "1d" }),
  });
  await using pawl = connect({ servers: page.api, token: TOKEN });
  void pawl.work([review]);
  const { id } = await pawl.enqueue(review, "lovelace", { key: 1 });
  try {
    await page.open(`/jobs/${id}`);
    await page.press("Send signal");
    await page.write("Value", "12345678901234567890");
    await page.press("Send signal");
    await page.sees(/12345678901234567890 has too many digits/);
    await page.press("Cancel");
    await page.press("Erase data");
    await page.sees(/hasn't finished/);
    await page.tab.getByLabel("Cancel unfinished jobs").check();
    await page.sees(/These jobs will be erased.*--cancel/);
    await page.press("Erase 1 job");
    await page.sees(/The erasure is waiting for review 1/);
  } finally {
    hook.resolve();
  }
  await page.sees(/Erased 2 jobs/);
  assert.partialDeepStrictEqual(await client.jobs.get(id), { status: "cancelled", payload: null });
}

async function zoneInWords(page: BrowserPage, client: Client): Promise<void> {
  await page.open("/new");
  await page.write("Name", "tokyo");
  await page.write("Type", "noop");
  await page.write("Schedule", "weekdays at 9:30 Tokyo");
  await page.sees(/Next runs At 09:30.*Asia\/Tokyo/);
  await page.press("Create");
  await page.sees(/tokyo was created/);
  assert.equal((await client.jobs.get("tokyo")).schedule?.timezone, "Asia/Tokyo");

  await page.press("Edit");
  await page.write("Schedule", "daily at 9:00 Berlin");
  await page.sees(/Next runs At 09:00.*What will change ?1 field.*Schedule .*Asia\/Tokyo.*Europe\/Berlin/);
  await page.write("Number of runs", "3");
  await page.write("Schedule", "daily at 9:00 Berlin; 5 times");
  await page.press("Save");
  await page.sees(/already sets this.*Not saved/);
  await page.write("Schedule", "daily at 9:00 Berlin");
  await page.press("Save");
  await page.sees(/tokyo was updated/);
  assert.partialDeepStrictEqual((await client.jobs.get("tokyo")).schedule, {
    cron: "0 9 * * *",
    timezone: "Europe/Berlin",
    max_executions: 3,
  });
}

async function skips(page: BrowserPage, client: Client): Promise<void> {
  const dst = { gap: "skip", overlap: "both" } as const;
  await client.jobs.submit({ ...YEARLY, job_id: "yearly", schedule: { ...YEARLY.schedule, dst }, paused: true });
  await page.open("/jobs/yearly");
  await page.press("Skip next run");
  await page.sees(/The run [^.]*1 Jan[^.]* 09:00 will be recorded as skipped/);
  await page.press("Skip next run");
  await page.sees(/Runs that will be skipped/);
  await page.press("Edit");
  await page.write("Schedule", "0 9 1 1 *; 0 7 1 6 *");
  await page.sees(/What will change ?1 field.*Schedule .*09:00.*07:00.*June/);
  await page.write("Schedule", "0 8 1 1 *; 0 7 1 6 *");
  await page.write("Timeout per attempt", "90m");
  await page.sees(/What will change.*Timeout ?1 h ?1 h 30 min.*Planned skip [^.]*1 Jan/);
  await page.press("Save");
  await page.sees(/It is no longer due [^.]*1 Jan/);
  assert.deepEqual(
    (await client.jobs.get("yearly")).schedule?.any_of?.map((rule) => rule.dst),
    [dst, dst],
  );
}

async function labels(page: BrowserPage, client: Client): Promise<void> {
  for (const [id, team, tier] of [
    ["first", "data science", "1"],
    ["tenth", "data science", "10"],
    ["sales", "sales", "1"],
  ] as const)
    await client.jobs.submit({ ...YEARLY, job_id: id, labels: { team, tier, city: "Paris, France" } });
  await page.open("/jobs?label=tier%3D1");
  await page.sees(/2 jobs found/);
  await page.press("Add filter");
  await page.tab.getByRole("option", { name: "Label" }).click();
  await page.tab.getByRole("combobox").fill("team=sa");
  await page.tab.getByRole("option", { name: "team=sales" }).click();
  await page.sees(/1 job found.*Label tier=1.*Label team=sales/);
  await page.open(`/jobs?q=${encodeURIComponent('team="data science" tier=1')}`);
  await page.sees(/1 job found.*first/);
  await page.open("/jobs/first/edit");
  await page.write("Labels", "city=Paris, Texas, tier=2");
  await page.press("Save");
  await page.sees(/first was updated/);
  assert.deepEqual((await client.jobs.get("first")).labels, { city: "Paris, Texas", tier: "2" });
}

async function otherSchedules(page: BrowserPage, client: Client): Promise<void> {
  await client.jobs.submit({ ...YEARLY, job_id: "extract" });
  await page.tab.setViewportSize({ width: 1920, height: 1080 });
  await page.open("/new");
  await page.write("Name", "load");
  await page.write("URL", "true");
  await page.write("How often", "after");
  await page.write("Runs after", "extract");
  await page.tab.getByRole("button", { name: "Create" }).click({ delay: 50 });
  await page.sees(/load was created/);
  assert.partialDeepStrictEqual((await client.jobs.get("load")).depends_on, [{ job_id: "extract" }]);

  await client.jobs.update("extract", { schedule: { every: "PT90M" } });
  await page.open("/jobs/extract");
  assert.doesNotMatch(await page.sees(/interval nothing to 1 h 30 min/), /anchor|1970|PT1H/);
  await page.press("Edit");
  await page.write("Every", "2w");
  for (const zone of ["Asia/Kolkata", "Europe/Kyiv"]) {
    await page.write("In time zone", zone);
    await page.sees(new RegExp(`First run, in that time zone.*${zone}`));
  }
}

async function alerts(page: BrowserPage, client: Client): Promise<void> {
  const alert = { job_type: "email", payload: { to: "ops@example.com" }, alert: { on: ["failed" as const], match: { job_id: "broken" } } };
  await client.jobs.submit({ ...alert, job_id: "alert-email", paused: true });
  await page.open("/alerts");
  await page.press("Resume");
  await page.sees(/alert-email was resumed/);
  await client.jobs.submit({ job_id: "broken", job_type: "shell", payload: { command: "exit 3" }, retry: { max_attempts: 1 } });
  await until("the email is there", WITHIN_MS, async () => (await client.inbox.list()).length > 0);
  await page.open("/inbox/1");
  await page.tab.locator(".mail pre a").first().click();
  await page.sees(/broken failed.*exit code 3/);
  assert.doesNotMatch(page.tab.url(), /inbox/);
}

async function ownTeam(page: BrowserPage, client: Client): Promise<void> {
  const { code } = await client.users.add({ name: "vera", grants: ["admin@shop", "cluster:read@*"] });
  const own = new BrowserPage(await (page.tab.context().browser() ?? assert.fail()).newPage(), page.api);
  await own.open(`/login#${code}`);
  await own.write("New password", "violet kettle drum");
  await own.press("Log in");
  await own.press("Alerts");
  await own.press("Add an alert");
  await own.write("Email address", "shop@example.com");
  await own.press("Add the alert");
  await own.sees(/alert-email-2 was created/);
  await client.users.set("vera", { grants: ["admin@*"] });
  await own.open("/people");
  await own.press("Delete");
  await own.sees(/This is you/);
  await own.tab.close();
}

async function refusals(page: BrowserPage, client: Client): Promise<void> {
  await page.open("/people");
  await page.press("Add a token");
  await page.write("Name", "ci");
  await page.write("Namespace", "Reports");
  await page.sees(/A namespace can contain only lowercase/);
  await page.write("Namespace", "reports");
  await page.write("Expires after", "9999d");
  await page.press("Add the token");
  await page.sees(/Expiry: must be at most 3650 d/);
  await client.queues.set("default", { rate_limit: { count: 900, per: "PT1M" } });
  await page.tab.setViewportSize({ width: 390, height: 844 });
  await page.open("/queues");
  await page.sees(/900 per/);
  await page.press("Update");
  await page.write("Rate limit", "0/1m");
  await page.tab.keyboard.press("Enter");
  await page.sees(/Rate limit: must be 1 to 1000000, not 0/);
}

async function audit(page: BrowserPage, client: Client): Promise<void> {
  await client.jobs.submit({ ...YEARLY, job_id: "payroll" });
  await client.jobs.pause("payroll");
  await page.open("/audit?from=2020-01-01T11:00:00.000Z");
  await page.tab.getByLabel("From").focus();
  for (const key of ["Tab", "Tab", ..."2021"]) await page.tab.keyboard.press(key);
  await page.tab.waitForURL(/from=2021-01-01T11/);
  await page.tab.getByRole("searchbox").fill("PAYROL paused");
  await until("only that record is left", WITHIN_MS, async () => (await page.count("tbody tr")) === 1);
  await page.sees(/admin paused payroll/);
  await page.press("Queues");
  await page.tab.waitForURL("**/queues");
}

async function largeText(page: BrowserPage): Promise<void> {
  await page.open("/queues");
  await page.tab.evaluate(`document.body.style.fontSize = "24px"`);
  for (const [link, text] of [
    ["Types", /noop/],
    ["Queues", /Update/],
  ] as const) {
    await page.tab.setViewportSize({ width: 1280, height: 900 });
    await page.press(link);
    await page.sees(text);
    for (const width of [1280, 900, 390]) {
      await page.tab.setViewportSize({ width, height: 900 });
      assert.equal(await page.tab.evaluate("document.documentElement.scrollWidth"), width, link);
    }
  }
}

async function inBrowser(t: TestContext, path: string): Promise<void> {
  const { nodes, client } = await layOut(t, ["a"], '[shell]\nenabled = true\n[email]\ninbox = "inbox"\n');
  const [node] = nodes as [RealNode];
  node.start();
  const browser = await launch(path);
  t.after(() => browser.close());
  await node.ready();
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, timezoneId: "Europe/Berlin", locale: "en-US" });
  const first = new BrowserPage(await context.newPage(), node.api);
  await first.open(`/settings#code=${(await client.signInCode()).code}`);
  await first.sees(/Logged in as/);
  await first.tab.close();
  const parts = {
    "a secret is replaced only on request": secrets,
    "cancelling many failures needs their number, and spares those that have undone their work": refunds,
    "a signal's number isn't rounded, and an erasure can cancel and wait": waitingWorkflow,
    "a time zone in the words wins, and what the preview refuses isn't saved": zoneInWords,
    "a paused job can skip a run, and a new time names the skip that it ends": skips,
    "several labels match exactly, and a value may have a space or a comma": labels,
    "dependencies and intervals can be set, and their history is in words": otherSchedules,
    "a paused alert can be resumed, and its email links to the run": alerts,
    "a team's alert gets a free name, and deleting yourself says so": ownTeam,
    "refusals are in the form's words": refusals,
    "the audit log takes a retyped year and words": audit,
    "large text doesn't widen the page": largeText,
  };
  for (const [name, run] of Object.entries(parts)) {
    const page = new BrowserPage(await context.newPage(), node.api);
    const errors: string[] = [];
    page.tab.on("pageerror", ({ message }) => errors.push(message));
    page.tab.on("dialog", (dialog) => void dialog.accept());
    await t.test(name, () => run(page, client).then(() => assert.deepEqual(errors, [])));
    await page.tab.close();
  }
}

test("edits, in a browser", withChromium(inBrowser));
