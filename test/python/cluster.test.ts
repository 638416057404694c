// Runs the Python package's own tests against three real nodes with TLS.

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { TOKEN, layOut, ran } from "../support/processes.ts";
import { needsPython, runUnittest } from "./python.ts";

await test("the Python package works with real nodes, also after the leader is killed", needsPython(), async (t) => {
  const { nodes, folder } = await layOut(t, ["a", "b", "c"]);
  const out = join(folder, "certs");
  const { code, stderr } = await ran(["cluster", "certs", "--config", nodes[0]?.configFile ?? "", "--out", out]);
  assert.equal(code, 0, stderr);
  for (const node of nodes) {
    cpSync(join(out, node.id), join(node.dataDir, "tls"), { recursive: true });
    node.start();
  }
  await runUnittest("test_cluster.py", {
    PAWL_SERVER: nodes.map((node) => node.api.replace("http:", "https:")).join(","),
    PAWL_TOKEN: TOKEN,
    PAWL_CA_FILE: join(out, "a", "ca.pem"),
    NODE_PIDS: JSON.stringify(Object.fromEntries(nodes.map((node) => [node.id, node.process?.pid]))),
  });
});
