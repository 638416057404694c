// Recurrence rules, `before` and `expires` in a real browser: the editor, a job's page, a run's page and the forecast.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS, HOUR_MS } from "../../src/base/duration.ts";
import type { Client } from "../../src/client/index.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { BrowserPage } from "./browsing.ts";
import { launch, withChromium } from "./chromium.ts";
import { findingsOn } from "./visual-checks.ts";

const RULE = ["DTSTART:20990302T090000", "RRULE:FREQ=WEEKLY;COUNT=3"];
const startIn = (ms: number): string => `DTSTART:${new Date(Date.now() + ms).toISOString().replaceAll(/[-:]|\.\d+/g, "")}`;

type Fixture = { readonly page: BrowserPage; readonly jobs: Client["jobs"] };

type Check = (fixture: Fixture) => Promise<void>;

/** In order: later ones use the jobs of earlier ones. */
const checks: Readonly<Record<string, Check>> = {
  "the editor previews a rule, shows its refusals, and creates the job": async ({ page, jobs }) => {
    await page.write("Name", "standup");
    await page.write("Type", "noop");
    await page.write("How often", "rrule");
    await page.write("Recurrence rule", `${RULE[0]}\nRRULE:FREQ=WEEKLY;BYDAYS=MO`);
    await page.sees(/RRULE has "BYDAYS", which isn't supported; did you mean BYDAY\?.*None until you correct the schedule/);
    await page.write("Recurrence rule", RULE.join("\n"));
    await page.write("Run before", "400d");
    await page.sees(/It must be at most 366 days/);
    await page.write("Run before", "24h");
    await page.write("Expires after", "10m");
    await page.sees(/3 times, Europe\/Berlin; runs 24 hours before(.*for the event .{1,30}09:00){3}/);
    assert.match(await page.tab.locator("main").textContent().then(String), /--rrule DTSTART:20990302T090000 --rrule .* --before PT24H/);
    assert.deepEqual(await findingsOn(page), []);
    await page.press("Create");
    await page.sees(/standup hasn't run yet/);
    const { schedule, expires } = await jobs.get("standup");
    assert.deepEqual([schedule?.rrule, schedule?.before, expires], [RULE, "PT24H", "PT10M"]);
  },

  "its page shows events, and a skip names one": async ({ page, jobs }) => {
    await page.sees(/Next runs(.*for the event){3}.*Rule DTSTART:20990302T090000 .*Expires 10 min after it is due/);
    await page.press("Skip a run");
    await page.tab.locator(".times button").nth(1).click();
    await page.press("Skip");
    await page.sees(/will be skipped for the event.*Events that will be skipped/);
    assert.equal((await jobs.get("standup")).skips?.[0]?.at, "2099-03-09T08:00:00.000Z");
    assert.deepEqual(await findingsOn(page), []);
    await page.open("/jobs");
    await page.sees(/Weekly rule, Berlin, 24h before/);
  },

  "an untouched series has no changes, and an edit changes only its field": async ({ page, jobs }) => {
    const { schedule } = await jobs.get("standup");
    await page.open("/jobs/standup/edit");
    await page.sees(/runs 24 hours before.*No changes/);
    assert.equal(await page.tab.locator('[data-field="schedule.before"]').inputValue(), "24h");
    await page.write("Recurrence rule", `${RULE.join("\n")}\nEXDATE:20990302T090000\n`);
    await page.press("Save");
    await page.sees(/standup was updated/);
    assert.deepEqual((await jobs.get("standup")).schedule, { ...schedule, rrule: [...RULE, "EXDATE:20990302T090000"] });
  },

  "a one-off job gets `before`, keeps it with a new time, and loses it": async ({ page, jobs }) => {
    await jobs.submit({ job_id: "call", job_type: "noop", schedule_time: "2099-03-02T08:00:00Z" });
    for (const [label, text, next] of [
      ["Run before", "10m", "2099-03-02T07:50:00.000Z"],
      ["Event at", "2099-03-03T09:00", "2099-03-03T07:50:00.000Z"],
      ["Run before", "", "2099-03-03T08:00:00.000Z"],
    ] as const) {
      await page.open("/jobs/call/edit");
      await page.sees(/No changes/);
      await page.write(label, text);
      await page.press("Save");
      await page.sees(/call was updated/);
      assert.equal((await jobs.get("call")).next_run, next);
    }
  },

  "runs show their event, and records their reason": async ({ page, jobs }) => {
    const rrule = [startIn(DAY_MS), "RRULE:FREQ=DAILY;COUNT=4"];
    await jobs.submit({ job_id: "near", job_type: "noop", schedule: { rrule, before: "60h" } });
    const runId = await until("it has run", 20_000, async () => (await jobs.get("near")).execution_id ?? false);
    await page.open("/jobs/near");
    await page.sees(/several events were due at once, and only the next one ran/);
    await page.sees(/Last run Completed .{0,30}for the event/);
    await page.sees(/Next runs(?:(?:(?!for the event).)*for the event){2}(?!.*for the event)/);
    await page.open(`/executions/${runId}`);
    await page.sees(/Due .* Event .* Started/);
    await jobs.upsert({ job_id: "over", job_type: "noop", schedule: { rrule: [startIn(-DAY_MS)] } }, { if_exists: "replace" });
    await jobs.submit({ job_id: "late", job_type: "noop", schedule_time: new Date(Date.now() - HOUR_MS), expires: "1m" });
    await page.open("/executions");
    await page.sees(/it expired before it could start/);
    await page.sees(/all of its events had passed/);
    await page.open("/jobs/late");
    await page.sees(/it expired before it could start/);
  },

  "the forecast counts a series' runs": async ({ page, jobs }) => {
    await jobs.cancel("near");
    const rrule = [startIn(3 * HOUR_MS), "RRULE:FREQ=HOURLY;COUNT=7"];
    await jobs.submit({ job_id: "hourly", job_type: "noop", schedule: { rrule, before: "1h" } });
    await page.open("/forecast");
    const text = await page.sees(/Including.* 1 hourly/);
    assert.equal(text.split("Busiest minutes")[0]?.match(/ \d\d:00 1\b/g)?.length, 7);
  },
};

test(
  "series in a browser",
  withChromium(async (t, path) => {
    const { nodes, client } = await layOut(t, ["node-a"]);
    const [node] = nodes;
    assert.ok(node);
    node.start();
    const browser = await launch(path);
    t.after(() => browser.close());
    await node.ready();
    const { jobs } = client;
    const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, timezoneId: "Europe/Berlin" });
    const page = new BrowserPage(await context.newPage(), node.api);
    await page.open("/new");
    await page.write("Admin token", TOKEN);
    await page.press("Log in");

    for (const [name, check] of Object.entries(checks)) await t.test(name, () => check({ page, jobs }));
  }),
);
