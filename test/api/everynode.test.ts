// Tests every-node jobs through the real routes and client in simulated time. Also tests the CLI flags that create such jobs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { typedJob, type JobFlags } from "../../src/cli/jobbody.ts";
import type { Client, NewJob } from "../../src/client/index.ts";
import { simulate, type SimulateOptions } from "../../src/testing/index.ts";

const rotate: NewJob = {
  job_id: "rotate",
  job_type: "work",
  schedule: { cron: "0 * * * *" },
  every_node: true,
  retry: { max_attempts: 1 },
};

/** Simulates three nodes for two and a half hours. Runs fail on node-2. */
function play(jobs: SimulateOptions["jobs"], alerted: string[] = []): ReturnType<typeof simulate> {
  return simulate({
    from: "2026-03-02T00:10:00Z",
    for: "PT2H30M",
    jobs,
    handlers: {
      work: ({ jobId }) => assert.notEqual(jobId.split("@")[1], "node-2", "disk full"),
      page: ({ news }) => void alerted.push(...(news?.events ?? []).map((event) => `${event.jobId}`)),
    },
  });
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

test("get, ls and why summarize a parent's copies, and an alert on the parent covers them", async () => {
  const alerted: string[] = [];
  const page: NewJob = { job_id: "page", job_type: "page", alert: { on: ["failed"], match: { job_id: "rotate" } } };
  const { client } = await play([rotate, page], alerted);
  const { copies, next_run: next } = await client.jobs.get("rotate");
  assert.deepEqual([copies?.text, copies?.completed, copies?.total, next], ["2 of 3, node-2 failed", 2, 3, "2026-03-02T03:00:00.000Z"]);
  assert.deepEqual(copies?.nodes?.[1], { node_id: "node-2", job_id: "rotate@node-2", status: "failed" });
  const listed = await collect(client.jobs.list({ prefix: "rotate" }));
  assert.deepEqual(
    listed.map((job) => job.copies?.text ?? job.copy_of),
    [copies?.text, "rotate", "rotate", "rotate"],
  );
  assert.match((await client.jobs.why("rotate")).text, /next run is at 03:00.* On its nodes: 2 of 3, node-2 failed\.$/);
  const then = await client.jobs.why("rotate", { at: "01:00" });
  assert.match(then.text, /^It completed on 2 of 3 nodes\. node-2: It ran.* failed: .*disk full/);
  assert.equal((await client.jobs.why("rotate", { at: "01:30" })).code, "not_due");
  assert.deepEqual(alerted, ["rotate@node-2", "rotate@node-2"]);
  const runs = await collect(client.executions.list({ job_id: "rotate@node-3" }));
  assert.deepEqual(
    runs.map(({ node_id: node }) => node),
    ["node-3", "node-3"],
  );
});

test("an export contains only the parents, and recreates the same jobs", async () => {
  const long = "j".repeat(128);
  const first = await play([
    { ...rotate, job_id: long },
    { job_id: "warm", job_type: "work", schedule: { at_boot: true } },
  ]);
  const exported = await collect(first.client.jobs.export());
  assert.deepEqual(
    exported.map((job) => [job.job_id, job.every_node]),
    [
      [long, true],
      ["warm", true],
    ],
  );
  const second = await play(exported);
  assert.deepEqual(await collect(second.client.jobs.export()), exported);
  assert.equal((await second.client.jobs.get(`${long}@node-1`)).copy_of, long);
  assert.match((await second.client.jobs.why("warm")).text, /next time its machine boots\. On its nodes: 3 nodes, no runs yet/);
});

async function checkRejections(client: Client): Promise<void> {
  const { jobs } = client;
  await jobs.submit(rotate);
  await jobs.submit({ job_id: "warm", job_type: "work", schedule: { at_boot: true } });
  const after = { job_type: "work", depends_on: [{ job_id: "rotate" }] };
  const cases: readonly (readonly [() => Promise<unknown>, RegExp])[] = [
    [() => jobs.submit({ ...rotate, job_id: "rotate@node-9" }), /job_id/],
    [() => jobs.update("rotate@node-1", { description: "mine" }), /change rotate instead/],
    [() => jobs.cancel("rotate@node-1"), /delete rotate instead/],
    [() => jobs.submit(after), /no job can run after it/],
    [() => jobs.submit({ ...after, every_node: true }), /after other jobs can't run on every node/],
    [() => jobs.submit({ job_type: "work", alert: { on: ["failed"] }, every_node: true }), /an alert is sent once/],
    [() => jobs.submit({ job_type: "work", schedule: { at_boot: true, cron: "@daily" } }), /schedule\.cron: a job that runs at boot/],
    [() => jobs.update("warm", { every_node: null }), /a job that runs at boot runs on every node/],
  ];
  for (const [ask, message] of cases) await assert.rejects(ask, { message });
}

test("options that conflict with every_node are rejected", async () => {
  const { client } = await play(checkRejections);
  assert.equal((await collect(client.jobs.list())).length, 8);
});

test("an operation on many jobs reaches each copy once, through its parent", async () => {
  let operations: Client["operations"] | undefined;
  const run = await simulate({
    from: "2026-03-02T00:10:00Z",
    for: "PT10M",
    handlers: {
      work: () => undefined,
      operate: async () => void (await operations?.begin({ action: "trigger", select: { prefix: "rotate" } })),
    },
    jobs: async (client) => {
      ({ operations } = client);
      await client.jobs.submit(rotate);
      await client.jobs.submit({ job_type: "operate", schedule_time: "2026-03-02T00:15:00Z" });
    },
  });
  assert.equal(run.ran().filter(({ kind }) => kind === "trigger").length, 3);
});

test("--node is short for a tag, and --at-boot is a schedule", async () => {
  const typed = async (flags: JobFlags & { tag?: string[] }): Promise<unknown> => {
    return (await typedJob(flags, { argv: [], nowMs: 0, readInput: () => Promise.resolve(new Uint8Array()) })).fields;
  };
  assert.deepEqual(await typed({ node: ["web1"], tag: ["gpu"], atBoot: true }), {
    schedule: { at_boot: true },
    placement: { tags: ["gpu", "node:web1"], mode: "all" },
  });
  assert.deepEqual(await typed({ node: ["a,b"] }), { placement: { tags: ["node:a", "node:b"], mode: "any" } });
  await assert.rejects(typed({ node: ["a", "b"], tag: ["gpu"] }), /not with several/);
  await assert.rejects(typed({ node: [""] }), /--node: expected a node's name/);
  await assert.rejects(typed({ atBoot: true, every: "1h" }), /only one of --every and --at-boot/);
});

test("why doesn't count completed runs for a time that is still ahead", async () => {
  const { client } = await play([{ ...rotate, schedule: { cron: "0 * * * *", jitter: "PT20M" } }]);
  assert.match((await client.jobs.why("rotate", { at: "2026-03-02T09:00" })).text, /^node-1: It won't be due /);
});

test("a job that no longer runs at boot stays on every node, unless the change says otherwise", async () => {
  const schedule = { cron: "0 * * * *" };
  const run = await play(async ({ jobs }) => {
    for (const id of ["stays", "leaves"]) await jobs.submit({ job_id: id, job_type: "work", schedule: { when: "at boot" } });
    await jobs.update("stays", { schedule });
    await jobs.update("leaves", { schedule, every_node: null });
  });
  const ids = new Set(run.ran().map(({ job_id: id }) => id));
  assert.deepEqual([...ids].toSorted(), ["leaves", "stays@node-1", "stays@node-2", "stays@node-3"]);
});
