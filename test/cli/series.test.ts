// Recurrence rules, `before` and `expires` on the command line, against a real node.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import type { Client } from "../../src/client/index.ts";
import { realSystem } from "../../src/system.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { folder, ranWith } from "./helpers.ts";

const WEEKLY = "--rrule DTSTART:20990302T090000 --rrule RRULE:FREQ=WEEKLY;COUNT=3 --tz Europe/Berlin";
const WAIT_MS = 20_000;
const BEGAN_MS = Date.now();

/** Noon in UTC, that many days from now. */
const inDays = (days: number): string => `${new Date(BEGAN_MS + days * DAY_MS).toISOString().slice(0, 10)}T12:00:00Z`;
const asLine = (instant: string): string => instant.replaceAll(/[-:]/g, "");

type Fixture = {
  readonly t: TestContext;
  readonly client: Client;
  readonly jobs: Client["jobs"];
  readonly env: Readonly<Record<string, string>>;
  readonly pawl: (line: string, ...more: string[]) => Promise<string>;
  readonly add: (id: string, flags: string) => Promise<string>;
  readonly hasRun: (id: string) => Promise<unknown>;
};

type Check = (fixture: Fixture) => Promise<void>;

/** In order: later ones use the jobs of earlier ones. */
const checks: Readonly<Record<string, Check>> = {
  "previews show each run with its event, with and without a server": async ({ env, pawl }) => {
    const near = `--rrule DTSTART:${asLine(inDays(1))} --rrule RRULE:FREQ=DAILY --before 4d --count 2 --json`;
    for (const command of ["schedule next", "schedule preview"]) {
      assert.match(
        await pawl(`${command} ${WEEKLY} --before 1d`),
        /^2099-03-01T08:00:00.000Z 2099-03-02T08:00:00.000Z\n(.*Z\n){2}Every week/,
      );
      const text = "DTSTART;TZID=Asia/Tokyo:20990302T090000\r\nRRULE:FREQ=DAILY;COUNT=1\r\n";
      assert.match(await pawl(`${command} --rrule`, text), /^2099-03-02T00:00:00.000Z\nEvery day/);
      const { stdout } = await ranWith(`${command} ${near}`.split(" "), { env, system: realSystem });
      const [first] = JSON.parse(stdout) as [{ at: string; event_time: string }];
      assert.ok(Date.parse(first.at) <= Date.now() + 1, "the run for an event that is near is due at once");
      assert.equal(Date.parse(first.event_time), Date.parse(inDays(1)));
      assert.match(await pawl(`${command} --before 30d`, "* * * * *"), /--before: over 1000 events/);
      assert.match(await pawl(command), /give either an expression or --rrule/);
    }
  },

  "a series is added, shown, skipped, changed and rolled back": async ({ jobs, pawl, add }) => {
    const added = await add("weekly", `${WEEKLY} --before 24h --expires 10m`);
    assert.match(added, /Sun 2099-03-01 09:00:00 Europe\/Berlin, in .*, for the event at Mon 2099-03-02 09:00:00\n/);
    assert.match(await pawl("job get weekly"), /rrule DTSTART:20990302T090000 RRULE:\S+, .* before 24h\n[^]*expires +10 min/);
    assert.match(await pawl("job ls"), /weekly rule Europe\/Berlin; 24h before/);
    assert.match(await pawl("job why weekly"), /next run is at 2099-03-01 09:00, for the event at 2099-03-02 09:00/);
    assert.match(await pawl("job skip weekly"), /will skip the event at 2099-03-02 08:00:00Z.*\nruns next at 2099-03-08/);
    await pawl("job skip weekly --at 2099-03-16T09:00");
    assert.match(await pawl("job why weekly"), /^skipped: /);
    assert.match(await pawl("job why weekly --at 2099-03-16T09:00"), /^skipped: [^]*--undo --at 2099-03-16T08:00/);
    await pawl("job update weekly --before 1d");
    assert.match(await pawl("job history weekly --changes"), /schedule.before: "24h" -> "1d"/);
    await pawl("job update weekly --unset schedule.before --unset expires");
    assert.equal((await jobs.get("weekly")).next_run, "2099-03-09T08:00:00.000Z");
    await pawl("job rollback weekly");
    const { schedule, expires } = await jobs.get("weekly");
    assert.deepEqual([schedule?.before, expires], ["P1D", "PT10M"]);
    await pawl("job update weekly --end-at 2099-03-10T00:00");
    assert.match(await pawl("job why weekly --at 2099-03-16T09:00"), /^outside_window: /);
  },

  "a new time keeps `before`": async ({ jobs, pawl, add }) => {
    await add("once", "--at 2099-03-02T09:00:00Z");
    await pawl("job update once --before 10m");
    await pawl("job update once --at 2099-03-03T09:00:00Z");
    assert.equal((await jobs.get("once")).next_run, "2099-03-03T08:50:00.000Z");
    await add("cron", "--cron @yearly --tz Asia/Tokyo --before 1h");
    await pawl("job update cron --at 2099-03-03T09:00");
    assert.deepEqual((await jobs.get("cron")).schedule, { at: "2099-03-03T00:00:00.000Z", timezone: "Asia/Tokyo", before: "PT1H" });
    await pawl("job update cron --unset schedule.before");
    const { schedule, schedule_time: at } = await jobs.get("cron");
    assert.deepEqual([schedule, at], [null, "2099-03-03T00:00:00.000Z"]);
  },

  "a single event is a one-off job for bulk actions": async ({ client, pawl }) => {
    const preview = (action: "trigger" | "cancel", select: object) =>
      client.operations.preview({ action, select: { prefix: "once", ...select } });
    assert.equal((await preview("trigger", {})).sample.length, 0);
    assert.equal((await preview("cancel", { recurring: false })).sample.length, 1);
    assert.match(await pawl("job trigger once"), /extra run of a one-off job/);
  },

  "refusals name flags": async ({ add }) => {
    for (const [flags, message] of [
      ["--before 1h", /--before needs --at, /],
      ["--after weekly --before 1h", /--before needs --at, /],
      ["--at 2020-01-01T00:00:00Z --before 1h", /--at: the event has passed/],
      ["--rrule DTSTART:20200101T000000Z", /--rrule: no occurrence is left/],
      ["--rrule DTSTART:20990101T000000", /--rrule: DTSTART has no time zone; set --tz/],
      ["--rrule DTSTART:20990101T000000Z --rrule RRULE:FREQ=MINUTELY", /use --every or --cron instead/],
      [`${WEEKLY} --every-node`, /a job with --rrule or --before can't/],
      [`${WEEKLY} --cron @daily`, /only one of --cron and --rrule/],
    ] as const) {
      assert.match(await add("refused", flags), message);
    }
  },

  "each event is explained by its own record, even after `before` has changed": async ({ jobs, pawl, add, hasRun }) => {
    await add("near", `--rrule DTSTART:${asLine(inDays(1))} --rrule RRULE:FREQ=DAILY --before 4d`);
    await hasRun("near");
    const event = inDays(1).replace("T", " ");
    assert.match(await pawl("job history near"), new RegExp(`EVENT[^]*${event} +completed`));
    assert.match(await pawl(`execution get ${(await jobs.get("near")).execution_id}`), new RegExp(`event_time +${event}`));
    for (const before of ["4d", "1h"]) {
      await pawl(`job update near --before ${before}`);
      assert.match(await pawl(`job why near --at ${inDays(1)}`), /^ran: /);
      assert.match(await pawl(`job why near --at ${inDays(2)}`), /^missed: .*several events were due at once/);
      assert.match(await pawl(`job why near --at ${inDays(9)}`), /^will_run: /);
    }
  },

  "an export leaves out a single event that has begun, and tells of the runs that an import repeats": async ({ t, jobs, pawl }) => {
    await pawl(`job add --id begun --at ${inDays(1)} --before 3d --retry-delay 1h -- false`);
    await until("it waits for its retry", WAIT_MS, async () => (await jobs.get("begun")).error !== null);
    const file = join(folder(t), "jobs.ndjson");
    assert.match(await pawl("job export --out", file), /1 one-off job that has begun[^]*the runs of 1 job for events that are still ahead/);
    assert.equal(await pawl("job import", file), "submitted 0, unchanged 4\n");
    await pawl(`execution cancel ${(await jobs.get("begun")).execution_id}`);
    assert.match(await pawl("job why begun"), /^cancelled: /);
  },

  "a second apply plans nothing, and doesn't bring back a single event that was deleted during its run": async ({
    t,
    jobs,
    pawl,
    hasRun,
  }) => {
    const file = join(folder(t), "jobs.json");
    const zoned = "DTSTART;TZID=America/New_York:20990302T090000\nRRULE:FREQ=WEEKLY;UNTIL=21000101T000000Z\nEXDATE:20990309T130000Z";
    const failing = { job_type: "shell", payload: { argv: ["false"] }, retry: { initial_delay: "1h" } };
    const listed = [
      { job_id: "zoned", job_type: "noop", expires: "10m", schedule: { rrule: zoned, before: "24h" } },
      { job_id: "ended", job_type: "noop", schedule: { rrule: ["DTSTART:20200101T090000Z", "RRULE:FREQ=DAILY;COUNT=3"] } },
      { job_id: "sent", job_type: "noop", schedule: { at: inDays(1), before: "3d" } },
      { job_id: "deleted", ...failing, schedule: { at: inDays(1), before: "3d" } },
    ];
    writeFileSync(file, JSON.stringify(listed));
    assert.match(await pawl("apply --name series --yes", file), /job ended \(all of its events have passed[^]*Applied 4 changes/);
    await hasRun("sent");
    await until("it has failed once", WAIT_MS, async () => (await jobs.get("deleted")).error !== null);
    await jobs.cancel("deleted");
    assert.equal((await jobs.get("deleted")).status, "cancelled");
    assert.match(await pawl("apply --name series --dry-run", file), /Nothing to apply: 4 unchanged/);
  },

  async "an apply that extends a finished series doesn't run its last event again"({ t, jobs, pawl }) {
    const file = join(folder(t), "jobs.json");
    const apply = (count: number): Promise<string> => {
      const schedule = { rrule: [`DTSTART:${asLine(inDays(1))}`, `RRULE:FREQ=WEEKLY;COUNT=${count}`], before: "2d" };
      writeFileSync(file, JSON.stringify([{ job_id: "extended", job_type: "noop", schedule }]));
      return pawl("apply --name extended --yes", file);
    };
    await apply(1);
    await until("it has finished", WAIT_MS, async () => (await jobs.get("extended")).status === "completed");
    await apply(2);
    const { last_run: last, next_run: next } = await jobs.get("extended");
    assert.deepEqual([last, Date.parse(next ?? "")], [null, Date.parse(inDays(6))]);
  },
};

test("series on the command line", async (t) => {
  const { nodes, client } = await layOut(t, ["node-a"], "[shell]\nenabled = true\n");
  const [node] = nodes;
  assert.ok(node);
  node.start();
  await node.ready();
  const { jobs } = client;
  const env = { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN };
  const pawl = async (line: string, ...more: string[]): Promise<string> => {
    const { stdout, stderr } = await ranWith([...line.split(" "), ...more], { env, system: realSystem });
    // An import shows its progress only on a slow machine.
    return stdout + stderr.replaceAll(/^import: \[.*\n/gm, "");
  };
  const add = (id: string, flags: string): Promise<string> => pawl(`job add --id ${id} --type noop ${flags}`);
  const hasRun = (id: string): Promise<unknown> => until(`${id} has run`, WAIT_MS, async () => (await jobs.get(id)).end_time !== null);

  for (const [name, check] of Object.entries(checks)) await t.test(name, () => check({ t, client, jobs, env, pawl, add, hasRun }));
});
