// Runs the PHP, Ruby, Go and Java programs in docs/examples/ against a real node. A language is skipped if it isn't installed.

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { underLoad } from "../support/load.ts";
import { TOKEN, layOut, until } from "../support/processes.ts";
import { root } from "./pages.ts";

const languages = [
  { program: "php", probe: "--version", args: [], file: "enqueue.php" },
  { program: "ruby", probe: "--version", args: [], file: "enqueue.rb" },
  { program: "go", probe: "version", args: ["run"], file: "enqueue.go" },
  { program: "java", probe: "--describe-module=jdk.compiler", args: [], file: "Enqueue.java" },
] as const;

const authorization = `Bearer ${TOKEN}`;

async function launchNode(t: TestContext): Promise<{ api: string; folder: string }> {
  const {
    nodes: [node = assert.fail("no node")],
    folder,
  } = await layOut(t, ["a"]);
  node.start();
  const isUp = (): Promise<boolean> =>
    fetch(`${node.api}/api/v1/jobs`, { headers: { authorization } }).then(
      ({ ok }) => ok,
      () => false,
    );
  await until("the node is up", 20_000, isUp);
  return { api: node.api, folder };
}

await test("a request that offers an upgrade to HTTP/2, as Java's do, is answered like any other", async (t) => {
  const { api } = await launchNode(t);
  const headers = { authorization, "content-type": "application/json", connection: "Upgrade", upgrade: "h2c" };
  const answer = await new Promise<string>((resolve, reject) => {
    request(`${api}/api/v1/jobs`, { method: "POST", headers, agent: false }, (response) => resolve(text(response)))
      .on("error", reject)
      .end(JSON.stringify({ job_id: "offered", job_type: "noop", schedule: { every: "PT1H" } }));
  });
  assert.deepEqual(JSON.parse(answer), { status: "submitted", job_id: "offered" });
});

for (const { program, probe, args, file } of languages) {
  const skip = spawnSync(program, [probe]).status !== 0 && `not tried: needs ${program}`;
  await test(`${file} queues its job`, { skip }, async (t) => {
    const { api, folder } = await launchNode(t);
    const source = readFileSync(join(root, "docs", "examples", file), "utf8");
    writeFileSync(join(folder, file), source.replace("http://127.0.0.1:7500", api));
    writeFileSync(join(folder, "shop.token"), `${TOKEN}\n`);
    const { stdout } = await promisify(execFile)(program, [...args, file], { cwd: folder, timeout: underLoad(60_000) });
    assert.match(stdout, /^\{"status":"submitted","job_id":"invoice-\d+"\}/);
  });
}
