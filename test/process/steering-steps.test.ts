// Tests inspecting and controlling runs that have durable steps, using the API and the CLI against a real node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { backlogSince } from "../../src/cli/rollback/backlog.ts";
import { createClient, type Client } from "../../src/client/index.ts";
import { ranWith } from "../cli/helpers.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { StepWorker } from "../support/step-worker.ts";
import { listed } from "../support/listed.ts";

type Stage = {
  readonly client: Client;
  readonly worker: StepWorker;
  readonly pawl: (line: string, token?: string) => Promise<string>;
  readonly api: string;
};

const schedule = { cron: "0 6 1 1 *" };

async function metricsOf(api: string): Promise<string> {
  return (await fetch(`${api}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
}

async function sleeping({ client, worker, pawl, api }: Stage): Promise<void> {
  const id = await worker.sleeper("order");
  const run = await client.executions.get(id);
  assert.deepEqual([run.status, run.detail, run.sleep, run.attempts?.[0]?.status], ["queued", "sleeping", "cooling-off", "slept"]);
  assert.equal(run.next_attempt_at, run.steps?.[1]?.end_time);
  for (const [status, count] of [
    ["sleeping", 1],
    ["queued", 1],
    ["running", 0],
    ["retrying", 0],
  ] as const) {
    const lists = [await listed(client.executions, { status }), await listed(client.jobs, { status })];
    assert.deepEqual(
      lists.map((items) => items.length),
      [count, count],
      status,
    );
  }
  assert.match(await pawl("job why order"), /^sleeping: It is sleeping in cooling-off until /);
  assert.match(
    await pawl("job types"),
    /^TYPE +WAITING +RUNNING +RETRYING +SLEEPING +FAILED +WORKERS +MEDIAN 1H +P95 1H\n\S+ +0 +0 +0 +1 +0 +1 +- +-\n/,
  );
  assert.match(
    await pawl(`execution get ${id}`),
    /status +sleeping.*\ncharge +completed [^\n]*"pay_1"\ncooling-off +sleeping [^\n]* until /s,
  );
  assert.match(await pawl("job wait order --timeout 0s"), /order is still sleeping/);
  assert.match(
    await metricsOf(api),
    /^pawl_executions_sleeping 1$.*^pawl_live_runs 0$.*^pawl_step_bytes 7$.*^pawl_steps_stored_total 2$/ms,
  );
  const { waiting } = await backlogSince("2999-01-01T00:00:00Z", client);
  assert.deepEqual(
    waiting.map((each) => each.execution_id),
    [id],
    "a takeover must not cancel it",
  );

  assert.equal(await pawl(`execution wake ${id}`), `woken ${id}\n`);
  const second = await worker.next();
  assert.match(await pawl(`execution wake ${id}`), /isn't sleeping/);
  await worker.end(second);
  const { status, retries, steps = [] } = await client.executions.get(id);
  assert.deepEqual([status, retries, steps.map(({ name, value }) => value ?? name)], ["completed", 0, ["charge", "cooling-off"]]);
}

async function rights({ client, worker, pawl, api }: Stage): Promise<void> {
  const id = await worker.sleeper("private", { namespace: "shop" });
  const tokenFor = async (grant: string): Promise<string> =>
    (await client.tokens.add({ name: grant.replace("@", "-"), grants: [grant] })).token ?? "";
  const [viewer, owner, stranger] = [await tokenFor("viewer@shop"), await tokenFor("submitter@shop"), await tokenFor("submitter@other")];
  const viewing = createClient({ servers: [api], token: viewer });
  assert.deepEqual(
    (await viewing.executions.get(id)).steps?.map(({ value }) => value),
    [undefined, undefined],
  );
  await assert.rejects(viewing.executions.wake(id), { code: "forbidden" });
  await viewing.close();
  assert.match(await pawl(`execution get ${id}`, owner), /"pay_1"/);
  assert.match(await pawl(`execution wake ${id}`, stranger), /no such execution/);
  assert.match(await pawl("top --once", owner), / 0 running .* 0 due and waiting, 1 sleeping/);
  assert.equal(await pawl(`execution cancel ${id}`, owner), `cancelled ${id}\n`);
}

async function waits({ client, worker, pawl }: Stage): Promise<void> {
  const id = await worker.sleeper("yearly", { schedule, overlap: "queue" });
  assert.match(await pawl("job ls --prefix yearly"), /0 \(1 sleeping\)/);
  assert.match(await pawl("job graph yearly"), /yearly +sleeping/);
  const later = await client.jobs.trigger("yearly");
  assert.match(await pawl("job why yearly"), /waiting for its previous run, which is sleeping/);
  await client.executions.cancel(later.execution_id);

  const flaky = await worker.start("flaky", { schedule, overlap: "queue" });
  await worker.store(flaky, { charge: 1 });
  await worker.end(flaky, { error: "busy", retry_after: "1h" });
  await client.jobs.trigger("flaky");
  assert.match(await pawl("job why flaky"), /waiting for its previous run to finish/, "a retry isn't a sleep");

  await client.nodes.take("older", { instance: "instance-2", types: ["waits"] });
  await client.nodes.drain("waits");
  await client.executions.wake(id);
  assert.match(await pawl("job why yearly"), /It slept in cooling-off until .* waiting for a worker that supports steps: older doesn't\./);
  await until("the wait is counted", 20_000, async () => (await client.queues.get("default")).waiting_by_reason?.placement === 1);
}

async function redrives({ client, worker, pawl }: Stage): Promise<void> {
  const id = await worker.deadLetter("dead");
  assert.deepEqual(
    (await listed(client.deadLetters)).map(({ steps }) => steps),
    [1],
  );
  assert.match(await pawl("dead-letter show dead"), /"pay_1".*--resume/s);
  assert.match(await pawl("dead-letter redrive dead --resume --fresh"), /not both/);
  assert.match(await pawl("dead-letter redrive --all --dry-run"), /0 jobs would run again\n.*--fresh: dead/);
  assert.match(await pawl("job redrive --all --dry-run"), /0 jobs would be redriven, refused 1/);
  let key = id;
  for (const command of ["dead-letter redrive dead", "dead-letter redrive --all", "job redrive dead", "job redrive --all"]) {
    assert.match(await pawl(command), /dead has 1 stored step; redrive it with --resume/, command);
    for (const isResumed of [true, false]) {
      assert.match(await pawl(`${command} ${isResumed ? "--resume" : "--fresh"}`), /^redriven (dead|1)/);
      const attempt = await worker.next();
      if (!isResumed) key = attempt.execution_id;
      assert.deepEqual([attempt.steps?.length ?? 0, attempt.step_key ?? attempt.execution_id], [Number(isResumed), key], command);
      await worker.store(attempt, { charge: "pay_1" });
      await worker.end(attempt, { error: "out of stock", retry: false });
    }
  }
}

async function quotas({ client, worker, pawl, api }: Stage): Promise<void> {
  await Promise.all(["--jobs 9", "--step-runs 1", "--step-bytes 2k"].map((flag) => pawl(`namespace set team ${flag}`)));
  await worker.sleeper("first", { namespace: "team" });
  const { token, execution_id: id } = await worker.start("second", { namespace: "team" });
  assert.equal((await worker.call({ steps: [{ token }] })).steps?.[0]?.code, "capacity");
  assert.match(await pawl("namespace ls"), /team +2 +9 +1 of 1 \(1 waiting\) +7 of 2048/);
  assert.match(
    await pawl("job why second"),
    /waiting for room before its first step: its namespace team has 1 of 1 unfinished runs with steps\.\n/,
  );
  assert.equal((await client.executions.get(id)).attempts?.[0]?.status, "deferred");
  await until("the wait is counted", 20_000, async () => (await metricsOf(api)).includes('pawl_waiting{for="steps"} 1'));
  await pawl("namespace set team --step-runs none --step-bytes 7");
  assert.match(await pawl("job why second"), /stores 7 of 7 bytes/);
  assert.match(await pawl("namespace set team --step-bytes none"), /at most 9/);
  assert.equal((await worker.next()).execution_id, id);
}

test("runs with steps on a real node", async (t) => {
  const { nodes, client } = await layOut(t, ["node-a"]);
  const [node] = nodes;
  assert.ok(node);
  node.start();
  await node.ready();
  const pawl = async (line: string, token = TOKEN): Promise<string> => {
    const { stdout, stderr } = await ranWith(line.split(" "), { env: { PAWL_SERVER: node.api, PAWL_TOKEN: token } });
    return stdout + stderr;
  };
  const cases = {
    "a sleeper is listed, counted, explained and woken": sleeping,
    "values and waking need their permissions": rights,
    "why names a sleeping earlier run, an upgrade and an older worker": waits,
    "every redrive command resumes, starts fresh, or names the dead letter": redrives,
    "a namespace's limits are merged, shown and explained": quotas,
  };
  for (const [name, play] of Object.entries(cases)) {
    await t.test(name, () => play({ client, pawl, api: node.api, worker: new StepWorker(client, play.name) }));
  }
});
