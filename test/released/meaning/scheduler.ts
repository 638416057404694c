// What each of a job's policies means, on the simulated clock. The release tests these on the planner and the state machine directly.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client, NewJob } from "pawl/client";
import { simulate, type SimulateOptions } from "pawl/testing";

type Options = Partial<SimulateOptions>;

const DAY = "2027-03-01T";
const at = (time: string): string => `${DAY}${time}:00Z`;
const once = (id: string, more: object = {}): NewJob => ({ job_id: id, job_type: "work", schedule_time: at("00:10"), ...more });
const every = (id: string, more: object = {}): NewJob => ({ job_id: id, job_type: "work", schedule: { cron: "*/10 * * * *" }, ...more });
const clock = (time: string | null): string => String(time).slice(DAY.length, DAY.length + 5);

/** Simulates 00:05 to 00:55. Returns each job's runs, as "DUE STARTED STATUS", with the last attempt's start. */
async function runsOf(jobs: SimulateOptions["jobs"], options: Options = {}): Promise<Record<string, string[]>> {
  const sim = await simulate({ jobs, handlers: { work: async () => 1 }, from: at("00:05"), for: "PT50M", seed: 1, ...options });
  const runs: Record<string, string[]> = {};
  for (const run of sim.ran()) (runs[run.job_id] ??= []).push(`${clock(run.scheduled_at)} ${clock(run.start_time)} ${run.status}`);
  return runs;
}

const completed = (...times: string[]): string[] => times.map((time) => `${time.includes(" ") ? time : `${time} ${time}`} completed`);

test("overlap skips, queues, cancels or allows a run", async () => {
  const jobs = [every("default"), ...["queue", "cancel_running", "allow"].map((overlap) => every(overlap, { overlap }))];
  assert.deepEqual(await runsOf(jobs, { takes: Object.fromEntries(jobs.map(({ job_id: id }) => [id, "PT24M"])) }), {
    default: [...completed("00:10"), "00:40 00:40 running"],
    queue: [...completed("00:10"), "00:30 00:34 running"],
    cancel_running: [...["00:10", "00:20", "00:30", "00:40"].map((time) => `${time} ${time} cancelled`), "00:50 00:50 running"],
    allow: [...completed("00:10", "00:20", "00:30"), "00:40 00:40 running", "00:50 00:50 running"],
  });
});

test("misfire decides which runs catch up after an outage", async () => {
  const all = every("all", { overlap: "allow", misfire: { policy: "fire_all", max: 2 } });
  const jobs = [every("default"), all, every("skip", { misfire: { policy: "skip" } }), once("one-off")];
  assert.deepEqual(await runsOf(jobs, { failures: [{ nodes: "down", from: at("00:08"), for: "PT36M" }] }), {
    default: completed("00:40 00:44", "00:50"),
    all: completed("00:30 00:44", "00:40 00:44", "00:50"),
    skip: completed("00:50"),
    "one-off": completed("00:10 00:44"),
  });
});

test("retries back off as their policy says", async () => {
  const retry = { max_attempts: 4, initial_delay: "PT2M", max_delay: "PT1H", jitter: 0 };
  const policies = { doubled: {}, fixed: { backoff: "fixed" }, tripled: { multiplier: 3 }, capped: { max_delay: "PT3M" } };
  const jobs = Object.entries(policies).map(([id, more]) => once(id, { retry: { ...retry, ...more } }));
  assert.deepEqual(await runsOf(jobs, { failures: Object.keys(policies).map((job) => ({ job })) }), {
    doubled: ["00:10 00:24 failed"],
    fixed: ["00:10 00:16 failed"],
    tripled: ["00:10 00:36 failed"],
    capped: ["00:10 00:18 failed"],
  });
});

test("a timeout uses up an attempt", async () => {
  const job = once("slow", { timeout: "PT5M", retry: { max_attempts: 2, initial_delay: "PT1M", jitter: 0 } });
  assert.deepEqual(await runsOf([job], { takes: { slow: "PT6M" } }), { slow: ["00:10 00:16 failed"] });
});

test("a lost attempt is repeated without using a retry, unless the job runs at most once", async () => {
  const options: Options = { nodes: 3, takes: { job: "PT5M" }, failures: [{ job: "job", node: "dies", after: "PT2M" }] };
  assert.deepEqual(await runsOf([once("job", { retry: { max_attempts: 1 } })], options), { job: completed("00:10 00:12") });
  assert.deepEqual(await runsOf([once("job", { delivery: "at_most_once" })], options), { job: ["00:10 00:10 unknown"] });
});

test("a chained job follows only the outcome that it names, and a join waits for all", async () => {
  const after = (id: string, needs: NonNullable<NewJob["depends_on"]>): NewJob => ({ job_id: id, job_type: "work", depends_on: needs });
  const outcomes = ["success", "failure", "completion"] as const;
  const chained = ["good", "bad"].flatMap((id) => outcomes.map((on) => after(`${id}-${on}`, [{ job_id: id, on }])));
  const jobs = [once("good"), once("bad"), once("slow"), ...chained, after("join", [{ job_id: "good" }, { job_id: "slow" }])];
  const { join, ...runs } = await runsOf(jobs, { takes: { slow: "PT7M" }, failures: [{ job: "bad" }] });
  assert.deepEqual(Object.keys(runs).sort(), ["bad", "bad-completion", "bad-failure", "good", "good-completion", "good-success", "slow"]);
  assert.match(String(join), /^\S+ 00:17 completed$/);
});

test("keys, queues and resources make runs wait", async () => {
  const cases: readonly (readonly [fields: (index: number) => object, starts: string])[] = [
    [() => ({ concurrency_key: "k" }), "10 15 20"],
    [() => ({ concurrency_key: "k", max_concurrent: 2 }), "10 10 15"],
    [(index) => ({ concurrency_key: "k", namespace: `team${index}` }), "10 10 10"],
    [() => ({ queue: "narrow" }), "10 10 15"],
    [() => ({ queue: "slow" }), "10 12 14"],
    [() => ({ queue: "paused" }), ""],
    [() => ({ placement: { tags: ["gpu"] } }), "10 15 20"],
    [() => ({ placement: { tags: ["gpu", "eu"] } }), ""],
    [() => ({ placement: { tags: ["gpu", "eu"], mode: "any" } }), "10 10 10"],
  ];
  for (const [fields, starts] of cases) {
    const jobs = async (client: Client): Promise<void> => {
      await client.queues.set("narrow", { max_concurrent: 2 });
      await client.queues.set("slow", { rate_limit: { count: 1, per: "PT2M" } });
      await client.queues.set("paused", { weight: 1 });
      await client.queues.pause("paused");
      for (const index of [0, 1, 2]) await client.jobs.submit(once(`j${index}`, fields(index)));
    };
    const nodes = [
      { slots: 1, tags: ["gpu"] },
      { slots: 4, tags: ["eu"] },
    ];
    const runs = Object.values(await runsOf(jobs, { nodes, takes: { j0: "PT5M", j1: "PT5M", j2: "PT5M" } })).flat();
    assert.equal(
      runs
        .map((run) => run.slice(9, 11))
        .sort()
        .join(" "),
      starts,
      String(fields),
    );
  }
});

test("a higher priority starts first", async () => {
  const jobs = ["low", "high"].map((priority) => once(priority, { priority }));
  const runs = await runsOf(jobs, { nodes: [{ slots: 1 }], takes: { low: "PT5M", high: "PT5M" } });
  assert.deepEqual(runs, { high: completed("00:10"), low: completed("00:10 00:15") });
});

test("a pause, a skip, a limit on runs and a holiday each leave runs out", async () => {
  const { paused, ...runs } = await runsOf(async ({ jobs, calendars }) => {
    await calendars.set("closed", { dates: [{ date: DAY.slice(0, -1) }] });
    await jobs.submit(every("holiday", { schedule: { cron: "10 0 * * *", calendar: { name: "closed" } } }));
    await jobs.submit(every("twice", { schedule: { cron: "*/10 * * * *", max_executions: 2 } }));
    await jobs.skip("twice");
    await jobs.submit(every("paused", { paused: true }));
    await jobs.trigger("paused");
  });
  assert.deepEqual(runs, { twice: completed("00:20", "00:30") });
  assert.match(String(paused), /^\S+ 00:05 completed$/, "only the triggered run");
});

test("alerts report a failure and a recovery of the jobs that they match", async () => {
  const alert = (on: "failed" | "recovered", job: string): NewJob => ({
    job_id: `${job}-${on}`,
    job_type: "work",
    alert: { on: [on], match: { job_id: job } },
  });
  const jobs = [every("shaky"), once("retried"), alert("failed", "shaky"), alert("recovered", "shaky"), alert("failed", "retried")];
  const runs = await runsOf(jobs, {
    failures: [
      { job: "shaky", times: 3 },
      { job: "retried", times: 2 },
    ],
  });
  assert.deepEqual(
    [runs["shaky-failed"], runs["shaky-recovered"], runs["retried-failed"]],
    [completed("00:10"), completed("00:20"), undefined],
  );
});
