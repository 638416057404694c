// The dashboard's main user flows: signing in, browsing, and creating, editing and deleting a job.

import assert from "node:assert/strict";
import type { Client } from "../../src/client/index.ts";
import { TOKEN } from "../support/processes.ts";
import { MARKUP } from "./hostile.ts";
import type { BrowserPage, Page } from "./browsing.ts";

export async function signIn(page: Page): Promise<void> {
  await page.open("/");
  await page.sees(/Log in to Pawl/);
  await page.write("Admin token", "wrong");
  await page.press("Log in");
  await page.sees(/this isn't the admin token/);
  await page.write("Admin token", TOKEN);
  await page.press("Log in");
  await page.sees(/members? up/);
}

type Failures = { readonly failed: string; readonly refused: string };

/** Each page's path, and the text it should show for the jobs from hostile.ts. */
export function pagesWith({ failed, refused }: Failures): readonly (readonly [string, RegExp])[] {
  return [
    ["/", /hostile ?exit code 3/],
    ["/jobs", /[34] jobs\..*hostile/],
    ["/jobs/hostile", /hostile failed at.*<img src=x.*team=<img src=x/],
    ["/jobs/after-hostile", /It is waiting for hostile, which ?failed\..*Dependencies.*3 jobs, 2 failed and 1 blocked/],
    ["/jobs/hostile/edit", /Edit hostile.*No changes/],
    ["/new", /New job.*Create/],
    ["/executions", /hostile.*exit code 3/],
    [`/executions/${failed}`, /hostile failed.*<\/pre><img src=x onerror=alert\(1\)>/],
    [`/executions/${refused}`, /failed.*<img src=x onerror=alert\(1\)>/],
    ["/failures?job=hostile", /2 jobs need you.*exit code 3.*<img src=x.*Blocked jobs ?after-hostile.*Payload.*<img src=x/],
    ["/alerts", /Nobody is notified when a job fails.*Add an alert/],
    ["/types", /job types\..*shell.*node-a/],
    ["/queues", /No runs are waiting\..*default/],
    // Ask for a 72-hour forecast, because the jobs run at midnight. Between 00:00 and 01:00, the 24-hour forecast ends before the next
    // midnight.
    ["/forecast?hours=72", /3 starts in a minute/],
    ["/nodes", /\d members? and 1 worker are accepting runs.*node-a.*hands.*gpu/],
    ["/nodes/hands", /hands ?is accepting runs.*Nothing is running on this node.*stores no data/],
    ["/cluster", /node-a/],
    ["/people", /No users or tokens yet.*Add a user/],
    ["/secrets", /No secrets yet.*Set a secret/],
    ["/audit", /created hostile/],
    ["/settings", /Logged in as ?admin/],
  ];
}

export async function edit(page: Page, client: Client): Promise<void> {
  await page.open("/new");
  await page.write("Name", "made-here");
  await page.write("Type", "container");
  await page.write("Image", "tool:1");
  await page.write("Command", "resize 'a");
  await page.press("Create");
  await page.sees(/Not saved\. “Command” has an invalid value/);
  await page.write("Command", "resize 'a b'");
  await page.press("Create");
  await page.sees(/Container jobs are off/);
  await page.write("Type", "noop");
  await page.write("Schedule", "0 7 * * 1-5");
  await page.write("Time zone", "Europe/Berlin");
  await page.write("Attempts", "two");
  await page.press("Create");
  await page.sees(/Not saved\. “Attempts” has an invalid value/);
  await page.write("Attempts", "2");
  await page.press("Create");
  await page.sees(/made-here hasn't run yet.*At 07:00, Monday to Friday, Berlin/);
  await page.press("Did it run");
  await page.write("At", "2026-01-02T07:00");
  await page.press("Check");
  await page.sees(/made-here didn't exist yet: it was created at .*pawl job history made-here --earlier/);

  await page.press("Edit");
  await page.sees(/No changes/);
  await page.write("Schedule", "30 8 * * 1-5");
  await page.sees(/Cron ?0 7 \* \* 1-5 ?30 8 \* \* 1-5/);
  await client.jobs.update("made-here", { description: "by somebody else" });
  await page.press("Save");
  await page.sees(/Someone else changed this job while you were editing/);
  await page.press("Reapply my changes");
  await page.press("Save");
  await page.sees(/made-here was updated/);
  const { schedule, description } = await client.jobs.get("made-here");
  assert.deepEqual([schedule?.cron, description], ["30 8 * * 1-5", "by somebody else"]);
}

export async function useJobActions(page: Page): Promise<void> {
  await page.press("Pause");
  await page.sees(/made-here is paused/);
  await page.press("Resume");
  await page.sees(/was resumed\./);
  await page.press("Run now");
  await page.sees(/Started a run of made-here/);
  await page.press("Delete");
  await page.write("Type made-here", "made-here");
  await page.press("Delete");
  await page.sees(/made-here was deleted/);
}

/** Sets one failure aside, redrives another, and creates a job that depends on one of them. */
export async function triageFailures(page: Page, failed: string): Promise<void> {
  await page.open("/failures");
  await page.press("Set aside");
  await page.write("Reason", MARKUP);
  await page.press("Set aside");
  await page.sees(/1 job needs you.*The failure of hostile was set aside/);
  await page.open("/failures");
  await page.press("Run again");
  await page.sees(/is running again\. Jobs waiting for it will follow/);
  await page.open(`/executions/${failed}`);
  await page.sees(/Set aside ?by admin (at|yesterday).* \d\d:\d\d(:\d\d)?: <img/);

  await page.open("/new");
  await page.write("Name", "follows");
  await page.write("Type", "noop");
  await page.write("How often", "after");
  await page.write("Runs after", "hostile");
  await page.press("Add");
  await page.sees(/And after/);
  await page.press("Create");
  // The failure of hostile was set aside, so it blocks nothing.
  await page.sees(/follows hasn't run yet\. It runs when hostile has succeeded.*Dependencies/);

  await page.open("/new");
  await page.write("Name", "worded");
  await page.write("Type", "noop");
  await page.write("Schedule", "every mondy at noon");
  await page.sees(/Unknown word "mondy"/);
  await page.write("Schedule", "yearly on 1 March at noon");
  await page.sees(/At 12:00, the 1st, in March, UTC/);
  await page.press("Create");
  await page.sees(/worded was created/);
}

export async function manageAlert(page: Page): Promise<void> {
  await page.open("/alerts");
  await page.press("Add an alert");
  await page.write("Notify by", "command");
  await page.write("Command", "exit 7");
  await page.write("Alert name", "tell-me");
  await page.press("Add the alert");
  await page.sees(/any job: fails its last attempt, recovers.*tell-me was created/);
  await page.press("Test");
  await page.sees(/1 alert ?couldn't be delivered.*The alert tell-me couldn't be delivered: ?exit code 7/);
  await page.open("/alerts");
  await page.press("Mute for an hour");
  await page.sees(/muted until/);
  await page.press("Delete");
  await page.write("Type tell-me", "tell-me");
  await page.press("Delete");
  await page.sees(/tell-me was deleted/);
}

/**
 * Sets a limit on a queue. Then pauses the queue, a node and the cluster. For each pause, the page must show who paused, why, and what work
 * is waiting.
 */
export async function limitAndPause(page: Page, client: Client): Promise<void> {
  await client.queues.set("a-queue", { weight: 2 });
  await page.open("/queues");
  await page.press("Update");
  await page.write("Rate limit", "many");
  await page.press("Update");
  await page.sees(/enter a number and a period, like 100\/1m/);
  await page.write("Rate limit", "100/1m");
  await page.sees(/pawl queue set a-queue --rate 100\/1m/);
  await page.press("Update");
  await page.sees(/a-queue was updated/);
  const { weight, rate_limit: rate } = await client.queues.get("a-queue");
  assert.deepEqual([weight, rate], [2, { count: 100, per: "PT1M", burst: 0 }]);

  await page.press("Pause");
  await page.write("Reason", MARKUP);
  await page.press("Pause");
  await page.sees(/a-queue is paused/);
  await client.jobs.submit({ job_id: "held", job_type: "noop", schedule_time: new Date().toISOString(), queue: "a-queue" });
  await page.sees(/1 run is waiting for a pause to end.*by admin at \d\d:\d\d: <img/);
  await page.press("a-queue");
  await page.sees(/held ?Waiting ?Its queue a-queue is paused by admin: <img/);
  await page.press("held");
  await page.sees(/held is waiting to start\. Its queue a-queue is paused by admin: <img/);
  await page.press("Queues");
  await page.press("Resume");
  await page.sees(/No runs are waiting/);

  await page.press("Cluster");
  await page.press("Drain");
  await page.write("Reason", "a new disk");
  await page.press("Drain");
  await page.sees(/node-a gets no new runs\..*by admin at \d\d:\d\d: a new disk/);
  await page.press("Resume");
  await page.sees(/^(?!.*gets no new runs).*node-a/);
  await page.press("Pause everything");
  await page.write("Reason", "a test");
  await page.press("Pause everything");
  await page.press("Overview");
  await page.sees(/No runs are starting\. The cluster was paused by admin at \d\d:\d\d: a test/);
  await page.press("Resume");
  await page.sees(/^(?!.*No runs are starting).*Needs you/);
}

const MANY = 120;

/**
 * Creates more than a page of jobs that are all due at the same time, and checks that the forecast shows the peak. Then pauses and
 * deletes the jobs in bulk, and checks that the results are still shown after a reload.
 */
export async function bulkActions(page: BrowserPage, client: Client): Promise<void> {
  const cron = `7 ${(new Date().getUTCHours() + 6) % 24} * * *`;
  const job = { job_type: "noop", schedule: { cron }, labels: { batch: "many" } };
  // Only a selection with a one-off job can be cancelled permanently.
  await client.jobs.submit({ job_id: "many-0", job_type: "noop", schedule_time: "2099-01-01T00:00:00Z", labels: job.labels });
  await Promise.all(Array.from({ length: MANY - 1 }, (_, i) => client.jobs.submit({ ...job, job_id: `many-${i + 1}` })));
  await page.open("/forecast");
  await page.sees(/Busiest minutes.*many-\d+.* more starts/);
  const all = async (action: string): Promise<void> => {
    await page.open("/jobs?label=batch%3Dmany");
    await page.tab.getByLabel("Select all shown").check();
    await page.press("Select all that match");
    await page.press(action);
  };
  await all("Pause");
  await page.sees(/Pause jobs with batch=many\? ?120 jobs match\..*pawl job pause --select batch=many/);
  await page.press("Pause");
  await page.sees(/Paused 120 jobs/);
  await all("Delete");
  await page.sees(/Paused 120 jobs.*120 jobs match/);
  await page.tab.getByLabel("keep the key taken").check();
  await page.sees(/120 jobs match.*keys stay taken.*--final/);
  await page.write("Type the number", "12");
  assert.equal(await page.count('dialog button.first[aria-disabled="true"]'), 1);
  await page.write("Type the number", "120");
  await page.press("Delete");
  await page.sees(/Deleted 120 jobs/);
  const begun = (await client.operations.list()).filter(({ dry_run: isDry }) => !isDry);
  assert.deepEqual(
    begun.map(({ action, done }) => [action, done]),
    [
      ["cancel", MANY],
      ["pause", MANY],
    ],
  );
}

/** Finds, opens and runs a job using only the keyboard. */
export async function byKeyboard(page: BrowserPage, client: Client): Promise<void> {
  const { keyboard } = page.tab;
  await client.jobs.submit({ job_id: "by-keys", job_type: "noop", schedule: { cron: "0 0 1 1 *" } });
  await page.open("/");
  await page.sees(/Needs you/);
  await keyboard.press("/");
  await keyboard.type("by-k");
  await keyboard.press("Enter");
  await page.sees(/by-keys hasn't run yet/);
  await keyboard.press("Alt+r");
  await page.sees(/Started a run of by-keys/);
}
