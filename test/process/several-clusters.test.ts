// Runs the example in docs/examples/clusters on real nodes: its README, and moves under load that break off at every call.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { createClient, type Client, type ClientOptions, type NewJob } from "../../src/client/index.ts";
import { connect, defineJob, defineWorkflow } from "../../src/library/index.ts";
import { commandsOf } from "../docs/console.ts";
import { blocksOf, pageAt } from "../docs/pages.ts";
import { freePorts, healthOf, layOut, Pawl, temporaryFolder, until } from "../support/processes.ts";
import { EXAMPLE_FOLDER, openExample, type Example } from "../support/several-clusters.ts";

test("the README works as written", async (t) => {
  const [page, ports] = [pageAt("docs/examples/clusters/README.md"), await freePorts(4)];
  const stops: (() => unknown)[] = [];
  const cwd = temporaryFolder(t, () => Promise.all(stops.map((stop) => stop())));
  symlinkSync(join(EXAMPLE_FOLDER, "main.mjs"), join(cwd, "main.mjs"));
  const argsOf = (line: string): string[] =>
    (line.match(/"[^"]*"|\S+/g) ?? [])
      .slice(1)
      .map((word) => word.replaceAll('"', "").replace(/7([56])([12])0$/, (_, a, b) => String(ports[2 * (a - 5) + (b - 1)])));
  for (const line of blocksOf(page, "sh").join("").trim().split("\n")) {
    const node = new Pawl(argsOf(line.replace("--data-dir ", `--data-dir ${cwd}/`)));
    stops.push(() => node.kill("SIGKILL"));
  }
  for (const port of ports.slice(0, 2)) await until("a node is ready", 60_000, () => healthOf(`http://127.0.0.1:${port}`));
  let reports = "";
  for (const { line, printed } of commandsOf(page)) {
    assert.equal((await promisify(execFile)(process.execPath, argsOf(line), { cwd })).stdout, printed, line);
    const [, cluster] = /add-cluster (\w+)/.exec(line) ?? [];
    if (cluster === undefined) continue;
    const worker = spawn(process.execPath, ["main.mjs", "work", cluster], { cwd, stdio: ["ignore", "pipe", "ignore"] });
    worker.stdout.on("data", (text) => (reports += `${cluster}: ${text}`));
    stops.push(() => worker.kill("SIGKILL"));
  }
  await until("the second worker reports", 30_000, () => reports.includes("west: report for acme"));
});

/** What the handlers did, each with its cluster. */
type Effects = { readonly name: string; readonly cluster: string }[];

function jobsOn(cluster: string, effects: Effects) {
  const note = (name: string): void => void effects.push({ name, cluster });
  return {
    invoice: defineJob("invoice", { run: (_: unknown, { jobId }) => note(jobId) }),
    tick: defineJob("tick", { overlap: "allow", run: (_: unknown, { jobId, scheduledAt }) => note(`${jobId} ${scheduledAt.getTime()}`) }),
    order: defineWorkflow("order", {
      async run(_: unknown, ctx) {
        await ctx.step("charge", () => note(`${ctx.jobId} charge`));
        await ctx.waitFor("packed", { timeout: "1h" });
        await ctx.step("ship", () => note(`${ctx.jobId} ship`));
      },
    }),
  };
}

const { invoice, tick, order } = jobsOn("", []);

async function addCluster(t: TestContext, { admin, directory }: Example, name: string, effects: Effects): Promise<Client> {
  const { nodes, folder, client } = await layOut(t, [name]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  await admin.addCluster(
    name,
    nodes.map(({ api }) => api),
    join(folder, "admin.token"),
  );
  const { servers, workerToken: token } = directory.cluster(name);
  const pawl = connect({ servers, token, logger: { warn: () => undefined } });
  void pawl.work(Object.values(jobsOn(name, effects)), { grace: 1 });
  t.after(() => pawl.close());
  return client;
}

/** Clients whose `count`th call takes effect, but isn't answered, as if the process had been killed. */
function breakingAt(count: number): (options: ClientOptions) => Client {
  const breaking = <Calls extends object>(calls: Calls): Calls =>
    new Proxy(calls, {
      get:
        (_, name) =>
        (...args: unknown[]): unknown => {
          const result = (calls[name as keyof Calls] as (...given: unknown[]) => unknown)(...args);
          return result instanceof Promise && --count === 0 ? result.finally(() => assert.fail("killed")) : result;
        },
    });
  return (options) => {
    const client = createClient(options);
    return { ...client, jobs: breaking(client.jobs), tokens: breaking(client.tokens) };
  };
}

/** Each attempt gets one call further. */
async function moveWithBreaks(open: (newClient: ReturnType<typeof breakingAt>) => Promise<Example>, to: string): Promise<void> {
  for (let calls = 1; ; calls++) {
    try {
      await (await open(breakingAt(calls))).admin.move("acme", to);
      return assert.ok(calls > 5);
    } catch (error) {
      if ((error as Error).message !== "killed") throw error;
    }
  }
}

async function checkRefusals({ admin, directory }: Example, east: Client, upstream: string): Promise<void> {
  await assert.rejects(admin.addCustomer("*"), /must be a namespace/);
  const jobs = [
    [{ schedule: { cron: "0 9 * * *", jitter: "PT30M" } }, /because it has jitter/],
    [{ schedule: { cron: "0 9 * * *", max_executions: 8 } }, /because it has max_executions/],
    [{ depends_on: [{ job_id: upstream }] }, /because it runs after a schedule/],
  ] as const;
  for (const [job, refusal] of jobs) {
    await east.jobs.submit({ job_id: "odd", job_type: "noop", namespace: "acme", ...job } as NewJob);
    await assert.rejects(admin.move("acme", "west"), refusal);
    assert.equal(directory.customer("acme")?.move, undefined);
    await east.jobs.cancel("odd");
  }
}

test("a new cluster takes new customers, and moves repeat and lose nothing, although one process is outdated", async (t) => {
  const [file, effects] = [join(temporaryFolder(t), "directory.db"), [] as Effects];
  const open = async (newClient?: ReturnType<typeof breakingAt>): Promise<Example> => {
    const example = await openExample(file, newClient);
    t.after(() => example.close());
    return example;
  };
  const [app, other, outdated] = [await open(), await open(), await open()];
  const timesOf = (id: string): number[] =>
    effects.filter(({ name }) => name.startsWith(`${id} `)).map(({ name }) => Number(name.split(" ")[1]));
  const east = await addCluster(t, app, "east", effects);
  await app.admin.addCustomer("acme");
  const schedule = ({ customers }: Example, key: string): Promise<{ id: string }> =>
    customers.schedule("acme", tick, {}, { key, cron: key === "one" ? "* * * * * *" : "@every 1s" });
  const ticks = [(await schedule(outdated, "one")).id, (await schedule(app, "two")).id];
  const paused = (await app.customers.schedule("acme", tick, {}, { key: "paused", cron: "0 0 1 1 *" })).id;
  await east.jobs.pause(paused);
  const expected = new Set([await outdated.customers.enqueue("acme", invoice, {}, { key: "first" })]);
  const orderId = await app.customers.enqueue("acme", order, {}, { key: "7" });
  await until("the order is charged", 30_000, () => effects.some(({ name }) => name === `${orderId} charge`));

  // Two processes send each new key, and one of them an earlier key again.
  const calls: Promise<unknown>[] = [];
  const send = ({ customers }: Example, key: number): number =>
    calls.push(customers.enqueue("acme", invoice, {}, { key }).then((id) => expected.add(id)));
  let sent = 0;
  const timer = setInterval(() => void [send(app, ++sent), send(other, sent), send(other, Math.ceil(sent / 2))], 200);
  t.after(() => clearInterval(timer));

  for (const [cluster, newcomer] of [
    ["west", "globex"],
    ["north", "initech"],
  ] as const) {
    const client = await addCluster(t, app, cluster, effects);
    assert.deepEqual(await Promise.all([app, outdated].map(({ admin }) => admin.addCustomer(newcomer))), [cluster, cluster]);
    await app.admin.addCustomer(`${newcomer}-2`);
    if (cluster === "west") await checkRefusals(app, east, ticks[0] ?? "");
    await moveWithBreaks(open, cluster);
    assert.equal((await client.jobs.get(paused)).status, "paused");
    for (const id of ticks)
      await until(`${id} runs there`, 30_000, () => effects.some((each) => each.cluster === cluster && each.name.startsWith(id)));
  }
  clearInterval(timer);
  await Promise.all(calls);

  // This process still believes that the customer is on the first cluster.
  await schedule(outdated, "one");
  for (const key of ["first", sent, "last"]) expected.add(await outdated.customers.enqueue("acme", invoice, {}, { key }));
  await outdated.customers.enqueue("acme", order, {}, { key: "7" });
  await outdated.customers.withJob("acme", order, "7", (pawl, id) => pawl.signal(id, "packed"));
  const nowMs = Date.now();
  const isWhole = (times: number[]): boolean =>
    Math.max(...times) > nowMs && new Set(times).size === 1 + (Math.max(...times) - Math.min(...times)) / 1_000;
  await until("no scheduled time is missing", 30_000, () => ticks.map(timesOf).every(isWhole));
  const missing = (): string[] => [...expected.add(`${orderId} ship`).difference(new Set(effects.map(({ name }) => name)))];
  await until("every job has run", 30_000, () => missing().length === 0).catch(() => assert.deepEqual(missing(), []));
  assert.deepEqual(
    [...Map.groupBy(effects, ({ name }) => name).values()].filter((each) => each.length > 1),
    [],
  );
  assert.deepEqual(
    effects.filter(({ name }) => name.startsWith(orderId)).map(({ cluster }) => cluster),
    ["east", "east"],
  );
  assert.equal(effects.find(({ name }) => name.endsWith(":last"))?.cluster, "north");
  await assert.rejects(app.admin.move("acme", "east"), /can't return/);
});
