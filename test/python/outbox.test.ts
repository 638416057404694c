// Runs the outbox's tests against a real node. They use SQLite, or the empty database in PAWL_TEST_DATABASE_URL.

import { test } from "node:test";
import { TOKEN, layOut } from "../support/processes.ts";
import { needsPython, runUnittest } from "./python.ts";

await test("the outbox sends each committed row once", needsPython("sqlite3"), async (t) => {
  const { nodes } = await layOut(t, ["a"]);
  for (const node of nodes) node.start();
  const database = process.env["PAWL_TEST_DATABASE_URL"] ?? "";
  await runUnittest("test_outbox.py", { PAWL_SERVER: nodes.map(({ api }) => api).join(), PAWL_TOKEN: TOKEN, DATABASE_URL: database });
});
