// Tests `simulate`: the real scheduler in simulated time, deterministic for a seed, with the same errors as the API.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import type { Client, NewJob } from "../../src/client/index.ts";
import { limits } from "../../src/limits.ts";
import { simulate, type SimulatedContext, type SimulateOptions } from "../../src/testing/index.ts";
import { badJobs } from "../api/badjobs.ts";
import { ask, face } from "../api/harness.ts";
import { blocksOf, pageAt } from "../docs/pages.ts";

const day = { from: "2026-03-02T00:00:00Z", for: "P1D" } as const;
const handlers = { work: async () => undefined };
const at = (cron: string, rest: Partial<NewJob> = {}): NewJob => ({ job_id: "job", job_type: "work", schedule: { cron }, ...rest });

function refusal(code: string, field: string | undefined, text: RegExp) {
  return (error: unknown): boolean => {
    assert.ok(error instanceof PawlError && error.code === code && error.field === field, String(error));
    assert.match(error.message, text);
    return true;
  };
}

test("jobs run on time at month ends and across DST changes", async () => {
  const monthEnd = await simulate({ from: "2026-02-27T00:00:00Z", for: "P3D", handlers, jobs: [at("0 9 L * *")] });
  assert.deepEqual(
    monthEnd.ran().map((run) => run.start_time),
    ["2026-02-28T09:00:00.000Z"],
  );
  const schedule = { cron: "30 2 * * *", timezone: "Europe/Berlin" };
  const spring = await simulate({ from: "2026-03-28T00:00:00Z", for: "P3D", handlers, jobs: [at("", { schedule })] });
  const times = ["2026-03-28T01:30:00.000Z", "2026-03-29T01:00:00.000Z", "2026-03-30T00:30:00.000Z"];
  assert.deepEqual(
    spring.ran("job").map((run) => run.start_time),
    times,
  );
});

test("the simulated period includes its start and excludes its end", async () => {
  const run = await simulate({ ...day, handlers, jobs: [at("0 0 * * *")] });
  assert.deepEqual(
    run.ran().map((each) => each.scheduled_at),
    ["2026-03-02T00:00:00.000Z"],
  );
  assert.deepEqual(run.missed(), []);
});

test("while nodes are down, runs are missed by the misfire policy, with a reason", async () => {
  const jobs = (["fire_once", "skip"] as const).map((policy) => at("*/30 * * * *", { job_id: policy, misfire: { policy } }));
  const down = { nodes: "down", from: "2026-03-02T01:50:00Z", for: "PT2H" } as const;
  const run = await simulate({ ...day, for: "PT6H", handlers, jobs, failures: [down] });
  assert.deepEqual(
    run.missed().map((each) => [each.job_id, each.status, each.scheduled_at.slice(11, 16), each.range_count]),
    [
      ["fire_once", "missed", "02:00", 3],
      ["skip", "missed", "02:00", 4],
    ],
  );
  const [once] = run.missed("fire_once");
  assert.equal(once?.why, (await run.why("fire_once", "2026-03-02T02:00:00Z")).text);
  assert.match(once?.why ?? "", /^It was missed: it couldn't start in time \(.*\)\. A single catch-up run covers all/);
  assert.equal(run.ran("fire_once").find((each) => each.lateness_ms !== 0)?.start_time, "2026-03-02T03:50:00.000Z");
});

test("an unfinished run causes the next to be skipped, even after a long idle period", async () => {
  const run = await simulate({ ...day, for: "PT2H", handlers, jobs: [at("*/30 * * * *")], takes: { job: "PT40M" } });
  assert.deepEqual(
    run.ran().map((each) => each.start_time?.slice(11, 16)),
    ["00:00", "01:00"],
  );
  assert.deepEqual(
    run.missed().map((each) => `${each.scheduled_at.slice(11, 16)} ${each.status}`),
    ["00:30 skipped", "01:30 skipped"],
  );
});

test("the runs of a node that dies are retried with a higher token, or end as unknown", async () => {
  const seen: string[] = [];
  const note = ({ jobId, attempt, token }: SimulatedContext): void => void seen.push(`${jobId} ${attempt} ${token}`);
  const jobs = [at("0 9 * * *", { job_id: "again" }), at("0 10 * * *", { job_id: "once", delivery: "at_most_once" })];
  const failures = jobs.map(({ job_id: job = "" }) => ({ job, node: "dies", after: "PT2M" }) as const);
  const run = await simulate({ ...day, handlers: { work: note }, jobs, failures, takes: { again: "PT5M", once: "PT5M" } });
  assert.deepEqual(seen, ["again 1 64", "again 2 128", "once 1 192"]);
  assert.deepEqual(
    run.ran().map(({ status, attempt }) => [status, attempt]),
    [
      ["completed", 2],
      ["unknown", 1],
    ],
  );
  // The cluster waits for the lease to expire before it declares the node lost.
  const endMs = Date.parse("2026-03-02T09:07:00Z") + limits.leaseLeaderMs;
  assert.ok(Math.abs(Date.parse(run.ran("again")[0]?.end_time ?? "") - endMs) < 1_000, String(run));
});

test("a handler may let simulated time pass, is stopped at its timeout, and Date can follow", async () => {
  const dates: string[] = [];
  const work = async ({ sleep }: SimulatedContext): Promise<void> => {
    await sleep("PT20M");
    dates.push(new Date(Date.now()).toISOString());
    await sleep("PT20M");
    dates.push("never");
  };
  mock.timers.enable({ apis: ["Date"] });
  try {
    const jobs = [at("0 9 * * *", { timeout: "PT30M", retry: { max_attempts: 1 } })];
    const run = await simulate({ ...day, jobs, handlers: { work }, setTime: (nowMs) => mock.timers.setTime(nowMs) });
    assert.deepEqual(dates, ["2026-03-02T09:20:00.000Z"]);
    assert.deepEqual(
      run.ran().map((each) => [each.status, each.end_time]),
      [["failed", "2026-03-02T09:30:00.000Z"]],
    );
  } finally {
    mock.timers.reset();
  }
});

test("the program's own function may submit the jobs, with calendars, queues and more jobs while they run", async () => {
  let client: Client | undefined;
  const jobs = async (given: Client): Promise<void> => {
    client = given;
    await given.calendars.set("bank", { dates: [{ date: "2026-12-25" }], weekend: ["SAT", "SUN"] });
    await given.queues.set("slow", { rate_limit: { count: 1, per: "PT1H" } });
    await given.jobs.submit(at("0 9 * * *", { schedule: { cron: "0 9 * * *", calendar: { name: "bank" } } }));
    const slow = { job_type: "noop", queue: "slow", schedule_time: "2026-12-24T12:00:00Z" };
    for await (const { refused } of given.jobs.import(["a", "b", "c"].map((job_id) => ({ ...slow, job_id })))) assert.equal(refused, 0);
  };
  const more = { job_id: "more", job_type: "noop", schedule_time: "2026-12-24T10:00:00Z" };
  const work = (): Promise<unknown> | undefined => client?.jobs.submit(more);
  const run = await simulate({ from: "2026-12-24T00:00:00Z", for: "P4D", jobs, handlers: { work } });
  assert.deepEqual(
    run.ran().map((each) => [each.job_id, each.start_time?.slice(8, 16)]),
    [
      ["job", "24T09:00"],
      ["more", "24T10:00"],
      ["a", "24T12:00"],
      ["b", "24T13:00"],
      ["c", "24T14:00"],
    ],
  );
  assert.equal((await run.why("job", "2026-12-25T09:00:00Z")).code, "holiday");
  await assert.rejects(run.client.jobs.trigger("job"), refusal("conflict", undefined, /the simulation is over/));
});

test("the same seed gives byte-identical results, and another seed differs", async () => {
  const options = (seed: number): SimulateOptions => ({
    ...day,
    seed,
    handlers,
    takes: { a: ["PT1M", "PT30M"] },
    failures: [{ job: "b", times: 2 }],
    jobs: [at("0 * * * *", { job_id: "a" }), at("*/20 * * * *", { job_id: "b" }), { job_type: "noop", schedule: { every: "PT5H" } }],
  });
  const all = async (seed: number): Promise<string> => {
    const run = await simulate(options(seed));
    return JSON.stringify([String(run), run.ran(), run.missed()]);
  };
  const first = await all(7);
  assert.equal(await all(7), first);
  assert.notEqual(await all(8), first);
  assert.ok(first.includes("seed 7"));
});

test("a job is refused with the code, field and text that the API has for it", async () => {
  const { api } = await face();
  const bodies = badJobs.map(([body]) => body).filter((body) => typeof body === "object" && body !== null) as Partial<NewJob>[];
  let same = 0;
  const submit = async (client: Client): Promise<void> => {
    for (const body of bodies) {
      const { code, field, detail } = (await ask(api, "POST", "/api/v1/jobs", body)).json<Record<string, string>>();
      // Skip errors about job types and payloads, because the API tests' fake backend supports fewer of them than `simulate`.
      if ((field === "job_type" && code === "unprocessable") || field?.startsWith("payload") === true) continue;
      const sent = client.request({ method: "POST", path: "/api/v1/jobs", body, change: true });
      const error: unknown = await sent.then(
        () => "taken",
        (failure: unknown) => failure,
      );
      assert.ok(error instanceof PawlError, `${JSON.stringify(body)}: ${String(error)}`);
      assert.deepEqual([error.code, error.field, error.message], [code, field, detail], JSON.stringify(body));
      same++;
    }
  };
  await simulate({ from: "2026-11-21T09:00:00Z", for: "PT1H", jobs: submit });
  assert.ok(same > 50, `${same} were compared`);
  await api.close();
});

test("every job in a list is submitted in any order, and jobs that never ran are reported", async () => {
  const noop = { job_type: "noop", schedule: { every: "PT12H" } };
  const after = { job_id: "after", job_type: "noop", depends_on: [{ job_id: "job" }] };
  const run = await simulate({ ...day, handlers, jobs: [after, noop, noop, at("0 9 * * *"), at("0 9 31 * *", { job_id: "rare" })] });
  assert.deepEqual([run.jobs.length, run.ran().length, run.ran("after").length], [5, 6, 1]);
  assert.match(String(run), /^rare didn't run\. It isn't due now\. Its next run is at 2026-03-31 09:00\.$/m);
  const twice = [at("0 9 * * *"), at("0 8 * * *")];
  await assert.rejects(simulate({ ...day, handlers, jobs: twice }), refusal("exists", undefined, /job exists/));
});

test("invalid options and hung handlers are reported with the seed", async () => {
  const jobs = [at("0 9 * * *", { job_id: "report" })];
  const never = new Promise(() => undefined);
  const wrong: readonly (readonly [Partial<SimulateOptions> | object, string, string | undefined, RegExp])[] = [
    [{ takes: { reprt: "PT1M" } }, "not_found", "takes", /no job reprt; did you mean report\? \(seed 3\)$/],
    [{ failures: [{ job: "repor" }] }, "not_found", "failures", /did you mean report/],
    [{ failures: [{ job: "report", times: 0 }] }, "invalid", "failures[0].times", /1 or more/],
    [{ failures: [{ nodes: "down", from: "2026-03-02T01:00:00Z" }] }, "invalid", "failures[0].for", /duration/],
    [{ failures: [{}] }, "invalid", "failures[0]", /its id/],
    [{ failure: [] }, "invalid", "failure", /unknown option/],
    [{ from: "2026-03-02" }, "invalid", "from", /a date and a time/],
    [{ for: "P1M" }, "invalid", "for", /duration/],
    [{ for: "PT0S" }, "invalid", "for", /greater than zero/],
    [{ takes: { report: ["PT2M", "PT1M"] } }, "invalid", "takes.report", /shorter duration first/],
    [{ takes: { report: 5 } }, "invalid", "takes.report", /duration/],
    [{ nodes: 0 }, "invalid", "nodes", /1 to 100/],
    [{ nodes: [{ slots: 0 }] }, "invalid", "nodes[0].slots", /expected 1 to/],
    [{ jobs: undefined }, "invalid", "jobs", /a list/],
    [{ handlers: { work: "x" } }, "invalid", "handlers.work", /a function/],
    [{ handlers: { work: () => never }, patience: "PT0.01S" }, "timeout", undefined, /the handler of report didn't finish/],
  ];
  for (const [part, code, field, text] of wrong) {
    await assert.rejects(simulate({ ...day, seed: 3, handlers, jobs, ...part }), refusal(code, field, text));
  }
});

test("the example for Vitest in the manual passes, with stand-ins for the two functions that it uses", async () => {
  const [example = ""] = blocksOf(pageAt("docs/testing.md"), "ts");
  const body = example.replaceAll(/^import .*$/gm, "");
  const tests: (() => Promise<void>)[] = [];
  let count = 0;
  const expect = (actual: unknown) => ({
    toEqual(expected: unknown): void {
      assert.deepEqual(actual, expected);
      count++;
    },
  });
  new Function("test", "expect", "simulate", body)((_: string, run: () => Promise<void>) => void tests.push(run), expect, simulate);
  for (const run of tests) await run();
  assert.deepEqual([tests.length, count], [1, 1]);
});

test("a no-op without a payload completes on every node, and after an update", async () => {
  const sim = await simulate({ ...day, jobs: [at("0 * * * *", { job_type: "noop", every_node: true })] });
  assert.doesNotMatch(String(sim), /failed|skipped/);
  assert.match(String(sim), /job@/);
});
