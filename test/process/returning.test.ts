// A restarted follower must accept tokens created while it was down. Until it has caught up, it responds with 503, never 401.

import assert from "node:assert/strict";
import { test } from "node:test";
import { leaderAmong } from "../support/asking.ts";
import { TOKEN, layOut, type RealNode } from "../support/processes.ts";

const ROUNDS = 3;

test("a node never rejects a token created while it was down", async (t) => {
  const { nodes } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  const leader = await leaderAmong(nodes);
  const away = nodes.find((node) => node !== leader) as RealNode;
  const seen = new Set<number>();
  for (let round = 0; round < ROUNDS; round++) {
    await away.kill("SIGKILL");
    const token = await createToken(leader, `t${round}`);
    away.start();
    let status = 0;
    // Retry only while the node is unreachable (0) or catching up (503).
    while (status === 0 || status === 503) status = await statusFor(away, token);
    seen.add(status);
  }
  assert.deepEqual([...seen], [200]);
});

async function createToken(node: RealNode, name: string): Promise<string> {
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
  const body = JSON.stringify({ name, grants: ["viewer@*"] });
  const response = await fetch(`${node.api}/api/v1/tokens`, { method: "POST", headers, body });
  return ((await response.json()) as { token: string }).token;
}

/** Returns the HTTP status, or 0 if there is no response. */
function statusFor(node: RealNode, token: string): Promise<number> {
  const headers = { authorization: `Bearer ${token}` };
  return fetch(`${node.api}/api/v1/jobs`, { headers }).then(
    async (response) => (await response.body?.cancel(), response.status),
    () => 0,
  );
}
