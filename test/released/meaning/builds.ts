// Proves which builds answer in a stage. Each test reaches Pawl the way the release's tests do, asks the running code for its folder, and
// compares that folder's contents with the intended build's.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { createClient } from "../../../src/client/index.ts";
import { loadConfig } from "../../../src/config/config.ts";
import { ranWith, stillSystem } from "../../cli/helpers.ts";
import { needsPython, runPython } from "../../python/python.ts";
import { temporaryFolder, until } from "../../support/processes.ts";
import { INTERNAL } from "../compat/adapter.ts";
import { WAIT_MS, builds, startServer } from "./support.ts";

function digestOf(folder: string): string {
  const files = globSync("**/*.{js,py}", { cwd: folder }).sort();
  assert.notEqual(files.length, 0, folder);
  return files.reduce((hash, file) => hash.update(readFileSync(join(folder, file))), createHash("sha256")).digest("hex");
}

function assertCalledBy(build: string, stack: unknown): true {
  const url = /file:\S+?\/dist\//.exec(String(stack))?.[0] ?? assert.fail(String(stack));
  assert.equal(digestOf(fileURLToPath(url)), digestOf(join(build, "dist")), `${url} isn't the build in ${build}`);
  return true;
}

test("the server is the intended build", async (t) => {
  const plugin = join(temporaryFolder(t), "stack.mjs");
  writeFileSync(plugin, 'export const stack = { type: "stack", run: async () => new Error().stack };');
  const { client } = await startServer(t, `[[plugins]]\ntype = "stack"\nmodule = ${JSON.stringify(plugin)}\n`);
  await client.jobs.submit({ job_id: "stack", job_type: "stack", schedule: { cron: "@yearly" }, keep_result: true });
  const { execution_id: id } = await client.jobs.trigger("stack");
  const stack = await until("the plugin has run", WAIT_MS, async () => (await client.executions.get(String(id))).result ?? false);
  assertCalledBy(builds.server, stack);
});

test("the Node.js package and its command line are the intended build", async () => {
  assert.throws(
    () => createClient({ servers: [], token: "none" }),
    ({ stack }: Error) => assertCalledBy(builds.packages, stack),
  );
  const caller = new Error();
  const wallMs = (): number => {
    Error.captureStackTrace(caller);
    return stillSystem.wallMs();
  };
  await ranWith(["schedule", "next", "@daily"], { system: { ...stillSystem, wallMs } });
  assertCalledBy(builds.packages, caller.stack);
});

test("the Python package is the intended build", needsPython(), async () => {
  const folder = await runPython(["-c", "import pawl; print(pawl.__path__[0], end='')"]);
  assert.equal(digestOf(folder), digestOf(join(builds.packages, "clients/python/src/pawl")));
});

test("the release's internals are out of reach", () => {
  assert.throws(() => loadConfig({ flags: {}, env: {} }), { message: `${INTERNAL} loadConfig` });
});
