// Tests remote workers with three real nodes. A worker must take work, and fail over when the member that serves it is killed. No matter
// how the worker exits, it must leave nothing behind.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Client, Execution, NewJob } from "../../src/client/index.ts";
import { createWorker } from "../../src/workernode.ts";
import { layOut, Pawl, TOKEN, until, type RealNode } from "../support/processes.ts";

const SLOW_JOBS = 20;

/** A worker with an unknown token exits with an explanation. */
async function checkBadToken(t: TestContext, folder: string, api: string): Promise<void> {
  const tokenFile = join(folder, "wrong.token");
  writeFileSync(tokenFile, `${TOKEN}x`);
  const stranger = new Pawl(["worker", "--join", api, "--token-file", tokenFile]);
  t.after(() => stranger.kill("SIGKILL"));
  assert.equal((await stranger.ended).code, 1);
  assert.match(stranger.stderr, /this token is unknown, expired or revoked/);
}

/**
 * Runs an alert on a worker. The alert needs to know where the failed run ran and what it printed. Checks that the worker can fetch both
 * from the member it is connected to.
 */
async function checkAlert(client: Client, api: string): Promise<void> {
  let details: string | undefined;
  const worker = await createWorker({
    servers: [api],
    token: TOKEN,
    name: "pager",
    http: false,
    handlers: {
      broken: ({ logger }) => {
        logger.error("disk full");
        throw new Error("broken");
      },
      page: ({ news }) => void (details = news?.details),
    },
  });
  try {
    await client.jobs.submit({ job_id: "page", job_type: "page", alert: { on: ["failed"], match: { job_id: "broken" } } });
    await client.jobs.submit({ job_id: "broken", job_type: "broken", schedule_time: new Date().toISOString(), retry: { max_attempts: 1 } });
    assert.match(await until("the alert has run", 20_000, () => details), / on node pager\nLast lines of output:\n\| error disk full\n/);
    const types = (await client.nodes.list()).find((node) => node.types?.includes("page"))?.types;
    assert.equal(types?.includes("http"), false);
  } finally {
    await worker.stop();
  }
}

async function newestRun(client: Client, jobId: string): Promise<Execution | undefined> {
  for await (const run of client.executions.list({ job_id: jobId })) return run;
  return undefined;
}

test("workers take work, survive the loss of their member, and stop cleanly", async (t) => {
  const { nodes, folder, client } = await layOut(t, ["n1", "n2", "n3"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const [first] = nodes as [(typeof nodes)[0]];
  const runs = (jobId: string): Promise<Execution | undefined> => newestRun(client, jobId);
  const submit = (job: NewJob): Promise<unknown> => client.jobs.submit({ schedule_time: new Date().toISOString(), ...job });
  const ended = (jobId: string): ReturnType<typeof runs> =>
    until(`${jobId} has ended`, 40_000, async () => {
      // Ignore errors, because the client still tries the dead member occasionally.
      const run = await runs(jobId).catch(() => undefined);
      return run !== undefined && ["completed", "failed", "unknown"].includes(run.status) ? run : undefined;
    });

  await Promise.all([checkBadToken(t, folder, first.api), checkAlert(client, first.api)]);

  await assert.rejects(submit({ job_id: "early", job_type: "greet" }), /unknown job type "greet"/);
  const greeted: unknown[] = [];
  // The slow jobs block until the member that dispatched them has been killed.
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const own = await createWorker({
    servers: [first.api],
    token: TOKEN,
    name: "greeter",
    tags: ["own"],
    lostAfterMs: 15_000,
    handlers: {
      greet: ({ payload, attempt, logger }) => {
        greeted.push([payload, attempt]);
        logger.info("hello");
      },
      slow: () => released,
    },
  });
  t.after(() => own.stop());
  await submit({ job_id: "greeting", job_type: "greet", payload: "you" });
  assert.equal((await ended("greeting"))?.node_id, "greeter");
  assert.deepEqual(greeted, [["you", 1]]);
  const greeting = await runs("greeting");
  const output = await client.executions.logs(greeting?.execution_id ?? "");
  assert.match(JSON.stringify(output), /hello/);

  const jobs = Array.from({ length: SLOW_JOBS }, (_, at) => `slow-${at}`);
  await Promise.all(jobs.map((id) => submit({ job_id: id, job_type: "slow" })));
  await until("all of them run", 20_000, async () => {
    const all = await Promise.all(jobs.map(runs));
    return all.every((run) => run?.status === "running") ? true : undefined;
  });
  await first.kill("SIGKILL");
  release();
  for (const id of jobs) {
    const run = await ended(id);
    assert.deepEqual([run?.status, run?.attempt], ["completed", 1], id);
  }
  first.start();

  const servers = nodes.map(({ api }) => api).join(",");
  const shell = new Pawl(["worker", "--join", servers, "--tags", "sh", "--shell", "--grace", "1s"], { PAWL_TOKEN: TOKEN });
  t.after(() => shell.kill("SIGKILL"));
  await until("it is listed", 20_000, async () => ((await client.nodes.list()).some(({ tags }) => tags.includes("sh")) ? true : undefined));
  const cut = { job_type: "shell", payload: { command: "sleep 61.7" }, placement: { tags: ["sh"] }, retry: { max_attempts: 1 } };
  await submit({ job_id: "cut", ...cut });
  await until("the command runs", 20_000, async () => ((await runs("cut"))?.status === "running" ? true : undefined));
  assert.equal((await shell.kill("SIGTERM")).code, 0);
  const left = await until("it waits for another node", 10_000, async () => {
    const run = await runs("cut");
    return run?.status === "running" ? undefined : run;
  });
  assert.ok(["queued", "retrying"].includes(left.status), left.status);
});

test("a worker takes HTTP jobs unless a flag or an environment variable turns them off", async (t) => {
  const { nodes, client } = await layOut(t, ["a"]);
  const node = nodes[0] as RealNode;
  node.start();
  await node.ready();
  const workers = { flag: [["--no-http"], {}], usual: [[], {}], variable: [[], { PAWL_WORKER_HTTP: "false" }] } as const;
  for (const [name, [flags, env]] of Object.entries(workers)) {
    const worker = new Pawl(["worker", "--join", node.api, "--name", name, "--shell", ...flags], { PAWL_TOKEN: TOKEN, ...env });
    t.after(() => worker.kill("SIGKILL"));
  }
  await until("all have told their types", 30_000, async () => (await client.nodes.list()).filter(({ types }) => types).length === 4);
  const taking = (await client.nodes.list()).filter(({ types }) => types?.includes("http"));
  assert.deepEqual(taking.map(({ node_id: id }) => id).sort(), ["a", "usual"]);
});
