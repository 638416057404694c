// Runs the tests of the Python worker's pool of processes against a real node.

import { test } from "node:test";
import { TOKEN, layOut } from "../support/processes.ts";
import { needsPython, runUnittest } from "./python.ts";

await test("a pool of processes ends handlers, survives crashes and leaves no orphans", needsPython(), async (t) => {
  const { nodes } = await layOut(t, ["a"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  await runUnittest("test_pool.py", { PAWL_SERVER: nodes.map(({ api }) => api).join(), PAWL_TOKEN: TOKEN });
});
