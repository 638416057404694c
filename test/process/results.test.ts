// Tests reading a job's result and progress on three real nodes. The requests go to a member that isn't running the job.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient, type Client, type TakeAnswer, type TakeRequest } from "../../src/client/index.ts";
import { createWorker } from "../../src/workernode.ts";
import { gauge, layOut, Pawl, TOKEN, until, type RealNode } from "../support/processes.ts";

const wait = "20s";
const set = { if_exists: "replace", declare_type: true } as const;

function awaited(node: RealNode, count: number): Promise<unknown> {
  return until(`${count} results are awaited`, 20_000, async () => (await gauge(node, "pawl_results_awaited")) === count);
}

async function fromHttpWorker(near: Client, far: Client): Promise<void> {
  const take = (fields: Partial<TakeRequest>): Promise<TakeAnswer> =>
    near.nodes.take("w", { instance: "of-the-test", types: ["resize"], ...fields });
  const { receipt } = await near.jobs.upsert({ job_id: "resize", job_type: "resize", keep_result: true }, set);
  const { newest: token, features } = await take({ wait });
  assert.equal(features?.join(" "), "progress steps overrun workflows keep_open hooks light_types current_step move");
  for (const progress of [{ percent: 5 }, "x".repeat(5_000)]) await take({ newest: token, running: [{ token, progress }] });
  const { execution_id: runId = "", progress, seen } = await far.jobs.result("resize", { wait, seen: "0" });
  assert.deepEqual([progress, (await far.executions.get(runId)).progress], [{ percent: 5 }, { percent: 5 }]);
  const news = far.jobs.results([{ job_id: "idle" }, { job_id: "resize", receipt, seen }], { wait });
  await take({ newest: token, results: [{ token, result: null }] });
  assert.deepEqual(await news, [{ index: 1, job_id: "resize", done: true, status: "completed", execution_id: runId, result: null }]);
}

async function refusals(node: RealNode, client: Client): Promise<void> {
  await assert.rejects(client.jobs.result("idle", { wait: "31s" }), { code: "invalid", field: "wait" });
  await assert.rejects(client.jobs.results([{ job_id: "idle", receipt: "x" }]), { field: "jobs.0.receipt" });
  const { token } = await client.tokens.add({ name: "other", grants: ["viewer@other"] });
  const other = createClient({ server: node.api, token: token ?? "" });
  // This read makes the member catch up with the leader, so that it knows the new token before the next request.
  await client.jobs.get("idle");
  await assert.rejects(other.jobs.result("idle", { wait }), { code: "not_found" });
  assert.partialDeepStrictEqual(await other.jobs.results([{ job_id: "resize" }]), [{ done: true, status: "not_found" }]);
  await other.close();
}

test("results and progress in a cluster", async (t) => {
  const { nodes, client } = await layOut(t, ["n1", "n2", "n3"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const idle = { job_id: "idle", job_type: "noop", paused: true };
  await until("the state is upgraded", 20_000, () => client.jobs.upsert(idle, set).catch(() => undefined));
  const { members } = await client.cluster.status();
  const leader = nodes.find(({ id }) => members.some((member) => member.id === id && member.role === "leader")) as RealNode;
  const [first, second] = nodes.filter((node) => node !== leader) as [RealNode, RealNode];
  const [near, far] = [first, second].map(({ api }) => createClient({ server: api, token: TOKEN })) as [Client, Client];
  t.after(() => Promise.all([near.close(), far.close()]));

  await t.test("come from an HTTP worker", () => fromHttpWorker(near, far));
  await t.test("are refused for bad input and other namespaces", () => refusals(second, far));
  await t.test("reach `pawl job wait` from createWorker, although its member, the leader, is killed", async () => {
    const finish = Promise.withResolvers<number>();
    const worker = await createWorker({
      servers: [first.api],
      token: TOKEN,
      handlers: {
        export: ({ progress }) => {
          for (const rows of [1, 2, 3]) progress({ rows });
          return finish.promise;
        },
      },
    });
    await near.jobs.upsert({ job_id: "export", job_type: "export", keep_result: true }, set);
    const command = new Pawl(["job", "wait", "export", "--timeout", "1m", "--server", `${leader.api},${second.api}`], {
      PAWL_TOKEN: TOKEN,
    });
    try {
      await until("the progress is printed", 30_000, () => command.stderr.includes('progress: {"rows":3}'));
      await leader.kill("SIGKILL");
      finish.resolve(7);
      assert.deepEqual([(await command.ended).code, command.stdout], [0, "7\n"]);
    } finally {
      finish.resolve(0);
      await worker.stop();
    }
  });
  await t.test("aren't awaited for a caller who has left, or on a member that is cut off", async () => {
    const leaving = new AbortController();
    const [url, headers] = [`${second.api}/api/v1/jobs/idle/result?wait=30s`, { authorization: `Bearer ${TOKEN}` }];
    const [left, stays] = [fetch(url, { headers, signal: leaving.signal }), fetch(url, { headers })];
    await awaited(second, 2);
    leaving.abort();
    await assert.rejects(left);
    await awaited(second, 1);
    await first.kill("SIGKILL");
    assert.equal((await stays).status, 503);
  });
});
