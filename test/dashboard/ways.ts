// The main ways through the pages, as people go them: signing in, looking, making, changing and deleting a job.

import assert from "node:assert/strict";
import type { Client } from "../../src/client/index.ts";
import { TOKEN } from "../support/processes.ts";
import { MARKUP } from "./hostile.ts";
import type { BrowserPage, Page } from "./browsing.ts";

export async function signIn(page: Page): Promise<void> {
  await page.open("/");
  await page.sees(/Sign in to Pawl/);
  await page.write("Admin token", "wrong");
  await page.press("Sign in");
  await page.sees(/this isn't the admin token/);
  await page.write("Admin token", TOKEN);
  await page.press("Sign in");
  await page.sees(/[Nn]eeds you/);
}

type Failures = { readonly failed: string; readonly refused: string };

/** Each page, and what it says of jobs that are markup. */
export function pagesWith({ failed, refused }: Failures): readonly (readonly [string, RegExp])[] {
  return [
    ["/", /hostile ?exit code 3/],
    ["/jobs", /[34] jobs\..*hostile/],
    ["/jobs/hostile", /hostile failed at.*<img src=x.*team=<img src=x/],
    ["/jobs/after-hostile", /It waits for hostile, which ?failed\..*Before and after it.*3 jobs, 2 failed and 1 waits for that/],
    ["/jobs/hostile/edit", /Edit hostile.*Nothing changed/],
    ["/new", /New job.*Make it/],
    ["/executions", /hostile.*exit code 3/],
    [`/executions/${failed}`, /hostile failed.*<\/pre><img src=x onerror=alert\(1\)>/],
    [`/executions/${refused}`, /failed.*<img src=x onerror=alert\(1\)>/],
    ["/failures?job=hostile", /2 jobs ?failed for good.*exit code 3.*<img src=x.*Waits for it ?after-hostile.*Payload.*<img src=x/],
    ["/alerts", /Nobody is told when a job fails.*Add an alert/],
    ["/queues", /Nobody waits\..*default/],
    // At midnight, which on that day is not within 24 hours until an hour has passed.
    ["/forecast?hours=72", /3 starts in a minute/],
    ["/nodes", /\d members? and 1 worker take work.*node-a.*hands.*gpu/],
    ["/nodes/hands", /hands ?takes work.*Nothing runs there now.*keeps no data/],
    ["/cluster", /node-a/],
    ["/people", /Only the admin can sign in.*Add a user/],
    ["/secrets", /No secrets are kept yet.*Set a secret/],
    ["/audit", /Nothing was changed|changed something/],
    ["/settings", /Signed in as ?admin/],
  ];
}

export async function edit(page: Page, client: Client): Promise<void> {
  await page.open("/new");
  await page.write("Id", "made-here");
  await page.write("Type", "container");
  await page.write("Image", "tool:1");
  await page.write("Command", "resize 'a");
  await page.press("Make it");
  await page.sees(/Command: what is typed there can't be read, so nothing is saved yet/);
  await page.write("Command", "resize 'a b'");
  await page.press("Make it");
  await page.sees(/Container jobs are off/);
  await page.write("Type", "noop");
  await page.write("Cron expression", "0 7 * * 1-5");
  await page.write("Time zone", "Europe/Berlin");
  await page.sees(/clocks there go (forward|back) by 1 h/);
  await page.write("Attempts", "two");
  await page.press("Make it");
  await page.sees(/Attempts: what is typed there can't be read, so nothing is saved yet/);
  await page.write("Attempts", "2");
  await page.press("Make it");
  await page.sees(/made-here has not run yet.*Weekdays at 07:00, Berlin/);
  await page.write("At", "2026-01-02T07:00");
  await page.press("Ask");
  await page.sees(/made-here didn't exist yet: it was created at .*pawl job history made-here --earlier/);

  await page.press("Edit");
  await page.sees(/Nothing changed/);
  await page.write("Cron expression", "30 8 * * 1-5");
  await page.sees(/schedule\.cron ?0 7 \* \* 1-5 ?30 8 \* \* 1-5/);
  await client.jobs.update("made-here", { description: "by somebody else" });
  await page.press("Save");
  await page.sees(/Somebody else changed it meanwhile/);
  await page.press("Go on from theirs");
  await page.press("Save");
  await page.sees(/made-here is changed/);
  const { schedule, description } = await client.jobs.get("made-here");
  assert.deepEqual([schedule?.cron, description], ["30 8 * * 1-5", "by somebody else"]);
}

export async function act(page: Page): Promise<void> {
  await page.press("Pause");
  await page.sees(/made-here is paused/);
  await page.press("Resume");
  await page.sees(/runs again when it is due/);
  await page.press("Run now");
  await page.sees(/made-here runs now/);
  await page.press("Delete");
  await page.write("Type made-here", "made-here");
  await page.press("Delete");
  await page.sees(/made-here is deleted/);
}

/** Decides about two failures, and makes a job that runs after one of them. */
export async function decide(page: Page, failed: string): Promise<void> {
  await page.open("/failures");
  await page.press("Put aside");
  await page.write("Why?", MARKUP);
  await page.press("Put aside");
  await page.sees(/1 job ?failed for good.*The failure of hostile is put aside/);
  await page.open("/failures");
  await page.press("Run again");
  await page.sees(/runs again, and what waits for it goes on after it/);
  await page.open(`/executions/${failed}`);
  await page.sees(/Put aside ?by admin (at|yesterday).* \d\d:\d\d(:\d\d)?: <img/);

  await page.open("/new");
  await page.write("Id", "follows");
  await page.write("Type", "noop");
  await page.write("How often", "after");
  await page.write("Runs after", "hostile");
  await page.press("Add");
  await page.sees(/Not after hostile|And after/);
  await page.press("Make it");
  await page.sees(/follows has not run yet\. It waits for hostile, which ?failed.*Before and after it/);

  await page.open("/new");
  await page.write("Id", "worded");
  await page.write("Type", "noop");
  await page.write("How often", "words");
  await page.write("Schedule in words", "every mondy at noon");
  await page.sees(/Unknown word "mondy"/);
  await page.write("Schedule in words", "yearly on 1 March at noon");
  await page.sees(/At 12:00, the 1st, in March, UTC/);
  await page.press("Make it");
  await page.sees(/worded is made/);
}

export async function tell(page: Page): Promise<void> {
  await page.open("/alerts");
  await page.write("Tell by", "command");
  await page.write("Command", "exit 7");
  await page.write("Name of the alert", "tell-me");
  await page.press("Add it");
  await page.sees(/any job: failed for good, works again.*tell-me is made/);
  await page.press("Test");
  await page.sees(/1 alert ?could not be delivered.*The alert tell-me could not be delivered: ?exit code 7/);
  await page.open("/alerts");
  await page.press("Mute for an hour");
  await page.sees(/muted until/);
  await page.press("Delete");
  await page.write("Type tell-me", "tell-me");
  await page.press("Delete");
  await page.sees(/tell-me is deleted/);
}

/** Limits a queue, and pauses it, a node and the cluster: each says who and why, and what it is that waits. */
export async function share(page: Page, client: Client): Promise<void> {
  await client.queues.set("a-queue", { weight: 2 });
  await page.open("/queues");
  await page.press("Change");
  await page.write("Rate", "many");
  await page.press("Change");
  await page.sees(/write a number and a time, like 100\/1m/);
  await page.write("Rate", "100/1m");
  await page.sees(/pawl queue set a-queue --rate 100\/1m/);
  await page.press("Change");
  await page.sees(/a-queue is changed/);
  const { weight, rate_limit: rate } = await client.queues.get("a-queue");
  assert.deepEqual([weight, rate], [2, { count: 100, per: "PT1M", burst: 0 }]);

  await page.press("Pause");
  await page.write("Why?", MARKUP);
  await page.press("Pause");
  await page.sees(/a-queue is paused/);
  await client.jobs.submit({ job_id: "held", job_type: "noop", schedule_time: new Date().toISOString(), queue: "a-queue" });
  await page.sees(/1 execution waits for a pause to end.*by admin at \d\d:\d\d: <img/);
  await page.press("a-queue");
  await page.sees(/Waits ?held ?Its queue a-queue is paused by admin: <img/);
  await page.press("held");
  await page.sees(/held waits to start\. Its queue a-queue is paused by admin: <img/);
  await page.press("Queues");
  await page.press("Resume");
  await page.sees(/Nobody waits/);

  await page.press("Cluster");
  await page.press("Drain");
  await page.write("Why?", "a new disk");
  await page.press("Drain");
  await page.sees(/node-a gets nothing new\..*by admin at \d\d:\d\d: a new disk/);
  await page.press("Resume");
  await page.sees(/^(?!.*gets nothing new).*node-a/);
  await page.press("Pause everything");
  await page.write("Why?", "a test");
  await page.press("Pause everything");
  await page.press("Overview");
  await page.sees(/Nothing starts\. The cluster was paused by admin at \d\d:\d\d: a test/);
  await page.press("Resume");
  await page.sees(/^(?!.*Nothing starts).*Needs you/);
}

const MANY = 120;

/** More jobs than a page shows, and than are well due at once: the forecast tells what to type for each, and the cluster pauses and deletes
 *  them, and tells of that also after a reload. */
export async function many(page: BrowserPage, client: Client): Promise<void> {
  const cron = `7 ${(new Date().getUTCHours() + 6) % 24} * * *`;
  const job = { job_type: "noop", schedule: { cron }, labels: { batch: "many" } };
  await Promise.all(Array.from({ length: MANY }, (_, i) => client.jobs.submit({ ...job, job_id: `many-${i}` })));
  await page.open("/forecast");
  await page.press("List them");
  await page.sees(/119 jobs with the same schedule.*Copy 120 commands.*pawl job update many-\d+ --jitter PT/);
  const all = async (action: string): Promise<void> => {
    await page.open("/jobs?label=batch%3Dmany");
    await page.tab.getByLabel("Select all that are shown").check();
    await page.press("Select all that match");
    await page.press(action);
  };
  await all("Pause");
  await page.sees(/Pause jobs with batch=many\? ?120 jobs match\..*pawl job pause --select batch=many/);
  await page.press("Pause");
  await page.sees(/Paused 120 jobs/);
  await all("Delete");
  await page.sees(/Paused 120 jobs.*120 jobs match/);
  await page.write("Type the number", "12");
  assert.equal(await page.count('dialog button.first[aria-disabled="true"]'), 1);
  await page.write("Type the number", "120");
  await page.press("Delete");
  await page.sees(/Deleted 120 jobs/);
  const begun = (await client.operations.list()).filter(({ dry_run: isDry }) => !isDry);
  assert.deepEqual(begun.map(({ action, done }) => [action, done]), [["cancel", MANY], ["pause", MANY]]);
}

/** Finds a job, opens it and runs it, without a pointer. */
export async function byKeyboard(page: BrowserPage, client: Client): Promise<void> {
  const { keyboard } = page.tab;
  await client.jobs.submit({ job_id: "by-keys", job_type: "noop", schedule: { cron: "0 0 1 1 *" } });
  await page.open("/");
  await page.sees(/Needs you/);
  await keyboard.press("/");
  await keyboard.type("by-k");
  await keyboard.press("Enter");
  await page.sees(/by-keys has not run yet/);
  await keyboard.press("Alt+r");
  await page.sees(/by-keys runs now/);
}
