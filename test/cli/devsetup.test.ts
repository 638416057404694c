// Tests how `pawl dev` handles busy ports, a second instance and the PATH. Also tests how other commands detect that they are talking to a
// dev cluster.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join, relative } from "node:path";
import { test, type TestContext } from "node:test";
import { connectedDev } from "../../src/cli/dev/attached.ts";
import { invocationOf } from "../../src/cli/dev/invocation.ts";
import { devSettings, planDev } from "../../src/cli/dev/plan.ts";
import { choosePorts } from "../../src/cli/dev/ports.ts";
import { writeDevNote } from "../../src/cli/devfile.ts";
import { recordOf } from "../../src/cli/flags/payload.ts";
import { fakeServer, folder, ranWith } from "./helpers.ts";

const TOKEN = "the-token-of-pawl-dev-0123456789";
/** The first port to use. It is below the ephemeral range, and depends on the PID so that concurrent test runs don't collide. */
const FIRST = 30_000 + 30 * (process.pid % 90);
const ranges = [FIRST, FIRST + 10];

async function occupy(t: TestContext, port: number): Promise<void> {
  const server = createServer();
  await new Promise<void>((resolve) => void server.listen(port, "127.0.0.1", resolve));
  t.after(() => new Promise((resolve) => server.close(resolve)));
}

/** The environment of a user whose `pawl dev` runs on these servers. */
function withDev(t: TestContext, servers: readonly string[]): { readonly HOME: string } {
  const env = { HOME: folder(t) };
  const tokenFile = join(env.HOME, "admin.token");
  writeFileSync(tokenFile, TOKEN);
  writeDevNote(env, { pid: process.pid, servers, tokenFile });
  return env;
}

test("two instances get different port ranges, and a third gets any free ports (P1)", async () => {
  const wishes = { nodes: 2, ranges };
  const all = [await choosePorts(wishes), await choosePorts(wishes), await choosePorts(wishes)];
  await Promise.all(all.map((each) => each.release()));
  const [first, second, third] = all.map(({ ports }) => ports.map(({ api }) => api));
  assert.deepEqual(
    [first, second],
    [
      [FIRST, FIRST + 1],
      [FIRST + 10, FIRST + 11],
    ],
  );
  assert.equal(new Set([first, second, third].flat()).size, 6);
  assert.deepEqual(
    all.map(({ taken }) => taken),
    [undefined, first, first],
  );
});

test("instances that start together share no port, and use none that the system gives to other programs (P2)", async () => {
  const all = await Promise.all(Array.from({ length: 40 }, () => choosePorts({ nodes: 7, port: 0 })));
  await Promise.all(all.map((each) => each.release()));
  const ports = all.flatMap((each) => each.ports.flatMap(({ api, peer }) => [api, peer]));
  assert.equal(new Set(ports).size, 40 * 14);
  assert.ok(Math.max(...ports) < 32_768, `${Math.max(...ports)} is an ephemeral port`);
});

test("an existing data directory can change its API ports, but not its peer ports", async (t) => {
  await occupy(t, FIRST + 1);
  const before = [
    { api: FIRST, peer: FIRST + 20 },
    { api: FIRST + 1, peer: FIRST + 21 },
  ];
  const moved = await choosePorts({ nodes: 2, ranges, before });
  await moved.release();
  assert.deepEqual(moved.ports, [
    { api: FIRST + 10, peer: FIRST + 20 },
    { api: FIRST + 11, peer: FIRST + 21 },
  ]);
  const back = await choosePorts({ nodes: 1, ranges, before: moved.ports.slice(0, 1) });
  await back.release();
  assert.deepEqual(back.ports, before.slice(0, 1), "it comes back as soon as it can");
  await occupy(t, FIRST + 21);
  await assert.rejects(choosePorts({ nodes: 2, ranges, before }), /^PawlError: --data-dir: .* need that port to reach each other/);
});

test("a folder serves one `pawl dev` at a time, and keeps its token", async (t) => {
  const options = { nodes: 1, dataDir: folder(t), shell: true };
  const first = await planDev(options);
  await assert.rejects(planDev(options), { code: "config", message: /is in use by another `pawl dev`/ });
  await first.release();
  const second = await planDev(options);
  await second.release();
  assert.equal(second.token, first.token);
  await assert.rejects(planDev({ ...options, dataDir: first.tokenFile }), { code: "config", message: /can't be used/ });
});

test("mail goes to the inbox unless a mail server was named", async (t) => {
  const options = { nodes: 1, dataDir: folder(t), shell: true };
  await (await planDev(options, { PAWL_EMAIL_FROM: "me@example.com" })).release();
  assert.deepEqual(devSettings(options.dataDir).inbox, {
    folder: join(options.dataDir, "inbox"),
    from: { name: "", address: "me@example.com" },
  });
  await (await planDev(options, { PAWL_EMAIL_URL: "smtp://127.0.0.1:1" })).release();
  assert.equal(devSettings(options.dataDir).inbox, undefined);
});

test("a connection is to `pawl dev` only with its servers and its token (B1)", (t) => {
  const [own, other] = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
  const env = withDev(t, [own]);
  assert.deepEqual(connectedDev({ servers: [own], token: TOKEN }, env), { pid: process.pid, folder: env.HOME });
  assert.equal(connectedDev({ servers: [own], token: "that-of-a-cluster-on-the-same-port" }, env), undefined);
  assert.equal(connectedDev({ servers: [own, other], token: TOKEN }, env), undefined);
  writeDevNote(env, { pid: process.ppid, servers: [other], tokenFile: join(env.HOME, "admin.token") });
  const pids = [own, other].map((server) => connectedDev({ servers: [server], token: TOKEN }, env)?.pid);
  assert.deepEqual(pids, [process.pid, process.ppid], "with two running, each is recognized");
  assert.equal(connectedDev({ servers: [own], token: TOKEN }, { HOME: folder(t) }), undefined);
});

test("a command with a relative path runs in this folder on `pawl dev`, and warns elsewhere", async (t) => {
  const server = await fakeServer(t, { "POST /api/v1/jobs": { status: 201, body: { status: "submitted", job_id: "a" } } });
  const dev = withDev(t, [server.url]);
  const script = `./${relative(".", import.meta.filename)}`;
  const added = async (env: Record<string, string>, ...argv: string[]): Promise<readonly [unknown, string]> => {
    const { stderr } = await ranWith(["job", "add", "--", ...argv], { env });
    return [recordOf(recordOf(server.asked.at(-1)?.body)["payload"])["cwd"], stderr];
  };
  for (const argv of [[script], ["node", script]]) assert.equal((await added(dev, ...argv))[0], process.cwd());
  assert.deepEqual(await added(dev, import.meta.filename, "hello"), [undefined, ""]);
  const [cwd, warning] = await added(server.env, script);
  assert.deepEqual([cwd, /^warning: .* use an absolute path\n$/.test(warning)], [undefined, true]);
});

test("without `pawl` on the PATH, it says what to type meanwhile and how to install it", (t) => {
  const [bin, npmBin] = [folder(t), join(folder(t), "node_modules", ".bin")];
  mkdirSync(npmBin, { recursive: true });
  for (const dir of [bin, npmBin]) writeFileSync(join(dir, "pawl"), "", { mode: 0o755 });
  const clone = { kind: "clone", program: "/my code/pawl/bin/pawl" } as const;
  assert.deepEqual(invocationOf(clone, `/nowhere:${bin}`, "/"), { command: "pawl", install: undefined });
  assert.deepEqual(invocationOf(clone, npmBin, "/my code/pawl"), { command: "bin/pawl", install: "npm install -g '/my code/pawl'" });
  assert.equal(invocationOf(clone, undefined, "/tmp").command, "'/my code/pawl/bin/pawl'");
  assert.deepEqual(invocationOf({ kind: "executable", program: "/a/pawl" }, "", "/a"), {
    command: "./pawl",
    install: "sudo install /a/pawl /usr/local/bin/pawl",
  });
});
