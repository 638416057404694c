// One worker fails everything while the healthy one is busy, and the node is killed meanwhile. No job may become a dead letter (H57g).

import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, defineJob, type JobContext } from "../../src/library/index.ts";
import { listed } from "../support/listed.ts";
import { TOKEN, layOut, until, type RealNode } from "../support/processes.ts";

const JOBS_EACH = 10;
const retry = { attempts: 3, delay: "1ms" };

function jobsWith(work: () => Promise<void>) {
  const plain = defineJob("plain", { retry, run: work });
  return [plain, defineJob("stepped", { retry, run: (_: void, ctx: JobContext) => ctx.step("work", work) })] as const;
}

test("a broken worker makes no dead letters while the healthy one is busy", async (t) => {
  const { nodes, client } = await layOut(t, ["a"]);
  const [node] = nodes as [RealNode];
  node.start();
  await node.ready();
  await using pawl = connect({ servers: node.api, token: TOKEN, logger: { warn: () => undefined } });
  const [busy, begun] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const healthy = jobsWith(() => (begun.resolve(), busy.promise));
  void pawl.work(healthy, { concurrency: 1, name: "healthy" });
  await pawl.enqueue(healthy[0]);
  await begun.promise;
  const broken = jobsWith(() => Promise.reject(new Error("the disk is full")));
  void pawl.work(broken, { name: "broken" });
  const handles = await Promise.all(healthy.flatMap((job) => Array.from({ length: JOBS_EACH }, () => pawl.enqueue(job))));
  const allWait = async (): Promise<boolean> => {
    assert.deepEqual(await listed(client.deadLetters), []);
    const runs = await listed(client.executions);
    return runs.filter((run) => /on another node: it has failed on broken/.test(JSON.stringify(run))).length === handles.length;
  };
  await until("every job waits for the healthy worker", 30_000, allWait);
  await node.kill("SIGKILL");
  node.start();
  await node.ready();
  await until("they still wait", 30_000, allWait);
  busy.resolve();
  await Promise.all(handles.map((handle) => handle.result()));
  assert.deepEqual(await listed(client.deadLetters), []);
});
