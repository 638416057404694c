// Tests that the single executable bundles all its assets, and needs nothing but a data folder.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { chmodSync, chownSync, copyFileSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { freePorts, temporaryFolder, until } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";

const run = promisify(execFile);
const builtPath = join(dirname(fileURLToPath(import.meta.url)), "..", "..", "dist.binary", "pawl");
const executable = process.env["PAWL_TEST_EXECUTABLE"] ?? builtPath;
const TOKEN = "a-token-for-this-test-alone";
const NOBODY = 65_534;
const PLUGIN = `import { definePlugin } from "pawl";
export const greet = definePlugin({ type: "greet", run: ({ logger }) => logger.info("hello") });
`;

/** Whether other users can traverse this folder and all its ancestors. */
function isOpenToAll(folder: string): boolean {
  const above = dirname(folder);
  return (statSync(folder).mode & 1) === 1 && (above === folder || isOpenToAll(above));
}

test("one file, in a folder that nobody may write to, as another user, without HOME", async (t) => {
  if (!requires(t, linux)) return;
  assert.notEqual(executable, "", "`npm run build:binary` has failed");
  const folder = temporaryFolder(t, async () => chmodSync(program, 0o755));
  chmodSync(folder, 0o755);
  const user = process.getuid?.() === 0 && isOpenToAll(folder) ? { uid: NOBODY, gid: NOBODY } : {};
  const [program, data] = [join(folder, "program"), join(folder, "data")];
  mkdirSync(program);
  mkdirSync(data);
  copyFileSync(executable, join(program, "pawl"));
  writeFileSync(join(program, "greet.mjs"), PLUGIN);
  writeFileSync(join(data, "token"), TOKEN, { mode: 0o600 });
  if (user.uid !== undefined) for (const path of [data, join(data, "token")]) chownSync(path, user.uid, user.gid);
  chmodSync(program, 0o555);

  const [api, peer] = await freePorts(2);
  const server = `http://127.0.0.1:${api}`;
  const settings = {
    PAWL_NODE_ID: "a",
    PAWL_CLUSTER_NAME: "one",
    PAWL_NODE_DATA_DIR: join(data, "node"),
    PAWL_AUTH_ADMIN_TOKEN_FILE: join(data, "token"),
    PAWL_API_LISTEN: `127.0.0.1:${api}`,
    PAWL_PEER_LISTEN: `127.0.0.1:${peer}`,
    PAWL_SHELL_ENABLED: "true",
    PAWL_PLUGINS: `greet=${join(program, "greet.mjs")}`,
  };
  const pawl = (args: readonly string[], env = {}) => run(join(program, "pawl"), args, { cwd: "/", env, ...user });
  const node = pawl(["start"], settings);
  const ended = node.then(
    () => 0,
    (error: { code?: number; stderr?: string }) => error.stderr ?? error.code,
  );
  t.after(() => node.child.kill("SIGKILL"));
  await until("it is ready", 20_000, async () => (await fetch(`${server}/readyz`).catch(() => undefined))?.ok);

  const page = await (await fetch(`${server}/`)).text();
  const script = /src="([^"]+\.js)"/.exec(page)?.[1] ?? "";
  assert.match(await (await fetch(server + script)).text(), /./, "the dashboard is inside");
  const headers = { authorization: `Bearer ${TOKEN}` };
  const document = (await (await fetch(`${server}/api/v1/openapi.json`, { headers })).json()) as { openapi?: string };
  assert.equal(document.openapi, "3.1.0");

  const clientEnv = { PAWL_SERVER: server, PAWL_TOKEN: TOKEN };
  await pawl(["job", "add", "--id", "hi", "--", "echo", "hi there"], clientEnv);
  await pawl(["job", "add", "--id", "greet", "--type", "greet"], clientEnv);
  for (const [job, expected] of [
    ["hi", /hi there/],
    ["greet", /hello/],
  ] as const) {
    const ran = await until(`${job} has run`, 20_000, async () => {
      const found: unknown = JSON.parse((await pawl(["job", "history", job, "--json"], clientEnv)).stdout);
      return (found as { execution_id: string; status: string }[]).find(({ status }) => status === "completed");
    });
    assert.match((await pawl(["execution", "logs", ran.execution_id], clientEnv)).stdout, expected);
  }
  const next = ["schedule", "next", "30 2 * * *", "--tz", "Europe/Berlin", "--after", "2026-07-01T00:00:00Z", "--count", "1"];
  const { stdout } = await pawl(next);
  assert.match(stdout, /^2026-07-01T00:30/, "the rules of the zones are inside");
  assert.match((await pawl(["licenses"])).stdout, /^Node\.js$/m);
  node.child.kill("SIGTERM");
  assert.equal(await ended, 0);
});
