// Stopping real members makes no work run twice (H7).

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { connect, defineJob } from "../../src/library/index.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";

const WITHIN_MS = 20_000;

for (const ids of [["a"], ["a", "b", "c"]]) {
  test(`a cluster of ${ids.length} that is stopped at once serves a worker, and stores the result of its last run`, async (t) => {
    const requests: ServerResponse[] = [];
    const target = createServer((_, response) => requests.push(response)).listen(0, "127.0.0.1");
    t.after(() => target.close().closeAllConnections());
    await once(target, "listening");
    const { nodes, client } = await layOut(t, ids);
    const start = async (): Promise<void> => {
      for (const node of nodes) node.start({ PAWL_NODE_GRACE_SECONDS: "600" });
      await Promise.all(nodes.map((node) => node.ready()));
    };
    const completes = (id: string): Promise<boolean> =>
      until(`${id} completes`, WITHIN_MS, async () => (await client.jobs.get(id)).status === "completed");
    await start();

    const pawl = connect({ servers: nodes.map(({ api }) => api), token: TOKEN });
    t.after(() => pawl.close());
    const handlers: (() => void)[] = [];
    const charge = defineJob("charge", { run: () => new Promise<void>((resolve) => handlers.push(resolve)) });
    const working = pawl.work([charge]);
    const now = { schedule_time: new Date().toISOString() };
    const payload = { url: `http://127.0.0.1:${(target.address() as AddressInfo).port}/` };
    await client.jobs.submit({ job_id: "own", job_type: "http", payload, timeout: "PT10M", ...now });
    const remote = await pawl.enqueue(charge, undefined);
    await until("both runs start", WITHIN_MS, () => requests.length === 1 && handlers.length === 1);

    const exits = nodes.map((node) => node.kill("SIGTERM"));
    await until("all are stopping", WITHIN_MS, () => nodes.every((node) => node.process?.stdout.includes("stopping: ")));
    handlers[0]?.();
    await completes(remote.id);
    await client.jobs.submit({ job_id: "meanwhile", job_type: "noop", ...now });
    await Promise.all([pawl.close(), working]);
    requests[0]?.end();
    for (const exit of exits) assert.equal((await exit)?.code, 0);

    await start();
    for (const id of ["own", "meanwhile"]) await completes(id);
    assert.deepEqual([requests.length, handlers.length], [1, 1]);
  });
}
