// On a real node, what one team does must not surprise another: searches that select too much, and waits that take all the room.

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";

test("teams on one node", async (t) => {
  const { nodes, client } = await layOut(t, ["node-a"]);
  const [node = assert.fail()] = nodes;
  node.start();
  await node.ready();
  const ask = (token: string, jobs: number, wait: string): Promise<number> => {
    const body = JSON.stringify({ jobs: Array.from({ length: jobs }, () => ({ job_id: "j0" })), wait });
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    return fetch(`${node.api}/api/v1/results`, { method: "POST", headers, body }).then(
      ({ status }) => status,
      () => 0,
    );
  };
  await until("results can be read", 20_000, async () => (await ask(TOKEN, 1, "0s")) === 200);
  for (const [at, description] of ["team a", "team b", "team c"].entries()) {
    await client.jobs.submit({ job_id: `j${at}`, job_type: "noop", schedule_time: new Date(Date.now() + 86_400_000), description });
  }

  await t.test("an operation is refused if its search selects more than the exact text", async () => {
    const begin = (search: string, action: "pause" | "cancel" = "pause"): Promise<unknown> =>
      client.operations.begin({ action, select: { search }, dry_run: true });
    await assert.rejects(begin("team a"), { code: "unprocessable", message: /2 of the 3 jobs .* '"team a"'/ });
    await Promise.all([begin('"team a"'), begin("team b"), begin("team a", "cancel")]);
  });

  await t.test("a caller whose waits fill the node blocks neither other callers nor requests that don't wait", async () => {
    const greedy = (await client.tokens.add({ name: "greedy", grants: ["viewer@default"] })).token ?? "";
    const waits = Array.from({ length: limits.resultJobsMax / 512 + 1 }, () => ask(greedy, 512, "30s"));
    assert.equal(await Promise.race(waits), 429);
    assert.deepEqual([await ask(greedy, 1, "0s"), await ask(TOKEN, 1, "1ms")], [200, 200]);
  });
});
