// How a command discovers clusters on this machine, and the advice it gives for connection errors.

import assert from "node:assert/strict";
import { readFileSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { withAdvice } from "../../src/cli/connect/connection-advice.ts";
import { findConnection, findPlace } from "../../src/cli/connection.ts";
import { removeDevNote, writeClusterNote, writeDevNote, writeNodeNote } from "../../src/cli/devfile.ts";
import { saveLogin } from "../../src/cli/auth/login-file.ts";
import { fakeServer, folder, ranWith } from "./helpers.ts";
import { FakeMachine } from "./fake-machine.ts";

const urlOf = (port: number): string => `http://127.0.0.1:${port}`;

class LocalMachine {
  readonly machine: FakeMachine;
  readonly env: { readonly HOME: string; readonly PAWL_SERVICE_ROOT: string };

  constructor(t: TestContext) {
    this.machine = new FakeMachine(t);
    this.env = { HOME: folder(t), PAWL_SERVICE_ROOT: this.machine.path("/") };
  }

  /** Records a local cluster on `port`, using the port number as its token. */
  note(port: number, pid = process.pid): { pid: number; servers: string[]; tokenFile: string } {
    const tokenFile = join(this.env.HOME, `${port}.token`);
    writeFileSync(tokenFile, String(port));
    return { pid, servers: [urlOf(port)], tokenFile };
  }

  startNode(port: number, pid = process.pid, members: readonly number[] = []): () => void {
    return writeNodeNote(this.env, { ...this.note(port, pid), id: `n${port}`, members: members.map(urlOf) }, "/data");
  }

  logIn(port: number): void {
    saveLogin(this.env, { servers: [urlOf(port)], name: "anna", token: "of-anna", expiresAt: "" });
  }

  found(server?: string): string {
    const { servers, token } = findConnection({ server }, this.env);
    return `${servers.join(",")} ${token}`;
  }
}

test("a running node is found, and its token goes nowhere else (N1)", (t) => {
  const local = new LocalMachine(t);
  const stop = local.startNode(1);
  assert.equal(local.found(), `${urlOf(1)} 1`);
  assert.throws(() => local.found("2"), /no token/);
  stop();
  assert.throws(() => local.found(), /no server/);
});

test("two clusters are named and none is used; nodes of one cluster count once", (t) => {
  const local = new LocalMachine(t);
  local.startNode(1, process.pid, [1, 2]);
  const stop = local.startNode(2, process.ppid, [1, 2]);
  assert.match(local.found(), /:(\d) \1$/);
  stop();
  local.startNode(3, process.ppid);
  const choice = "--server http://127.0.0.1:[13] for the running node n[13]";
  assert.throws(() => local.found(), {
    code: "config",
    message: new RegExp(`^found 2 clusters; choose one with ${choice}, or ${choice} `),
  });
  assert.deepEqual([local.found("1"), local.found("3")], [`${urlOf(1)} 1`, `${urlOf(3)} 3`]);
});

test("pawl dev wins over a running node, and a note mentions the node", async (t) => {
  const local = new LocalMachine(t);
  const { url } = await fakeServer(t, { "GET /api/v1/jobs": { body: [] } });
  writeDevNote(local.env, { ...local.note(3), servers: [url] });
  const listed = (...flags: string[]) => ranWith(["job", "ls", "--json", ...flags], { env: local.env });
  assert.deepEqual(await listed(), { code: 0, stdout: "[]\n", stderr: "" });
  local.startNode(1);
  const note = `note: using the newest \`pawl dev\`, at ${url}; otherwise add --server ${urlOf(1)} for the running node n1\n`;
  assert.deepEqual(await listed(), { code: 0, stdout: "[]\n", stderr: note });
  assert.equal((await listed("--server", url)).stderr, "");
});

test("the newer of two pawl dev is used, then the remaining one", (t) => {
  const local = new LocalMachine(t);
  writeDevNote(local.env, local.note(1));
  utimesSync(join(local.env.HOME, ".pawl", `dev-${process.pid}.json`), 1, 1);
  writeDevNote(local.env, local.note(2, process.ppid));
  assert.equal(local.found(), `${urlOf(2)} 2`);
  removeDevNote(local.env, process.ppid);
  assert.equal(local.found(), `${urlOf(1)} 1`);
});

test("a login keeps its server, but isn't silently preferred to a cluster created here", (t) => {
  const local = new LocalMachine(t);
  local.logIn(9);
  local.startNode(1);
  assert.equal(local.found(), `${urlOf(9)} of-anna`);
  writeClusterNote(local.env, { ...local.note(2), name: "shop", folder: "/shop" });
  assert.throws(() => local.found(), /your login as anna, or .* the cluster shop/);
  local.logIn(2);
  assert.equal(local.found(), `${urlOf(2)} of-anna`);
});

test("a node's discovery file is ignored once its PID is reused, and never goes in a data directory", (t) => {
  const local = new LocalMachine(t);
  writeNodeNote(local.env, { ...local.note(1), id: "a", members: [] }, local.env.HOME);
  assert.deepEqual(readdirSync(local.env.HOME), ["1.token"]);
  local.startNode(1);
  const file = join(local.env.HOME, ".pawl", `node-${process.pid}.json`);
  writeFileSync(file, JSON.stringify({ ...(JSON.parse(readFileSync(file, "utf8")) as object), birth: "earlier" }));
  assert.throws(() => local.found(), /no server/);
});

test("the service is found by its settings; without its token one can still log in, or use pawl dev", async (t) => {
  const local = new LocalMachine(t);
  const { machine, env } = local;
  await machine.install({ yes: true });
  assert.throws(() => local.found(), /no server/, "while it is stopped, anybody may listen on its port");
  machine.put("/run/systemd/units/invocation:pawl.service", "");
  assert.equal(local.found(), `${urlOf(7500)} ${machine.read("/etc/pawl/admin.token")?.trim()}`);
  machine.put("/etc/pawl/environment", "PAWL_API_LISTEN=0.0.0.0:8500\nPAWL_CLUSTER_MEMBERS=b=node.1:1/node.1:2\n");
  machine.put("/var/lib/pawl/tls/ca.pem", "pem");
  rmSync(machine.path("/etc/pawl/admin.token"));
  assert.throws(() => local.found(), /run this with sudo, or log in: `pawl login`/);
  const { servers, ca } = findPlace({}, env);
  assert.deepEqual([servers, ca], [["https://127.0.0.1:8500"], "pem"]);
  writeDevNote(env, local.note(1));
  assert.equal(local.found(), `${urlOf(1)} 1`);
});

test("login warns when an environment variable wins over it", async (t) => {
  const body = { name: "hugo", expires_at: "2026-12-21T09:30:00.000Z", token: "pawl_s_1" };
  const server = await fakeServer(t, { "POST /api/v1/auth/login": { body } });
  const env = { HOME: folder(t), PAWL_TOKEN_FILE: "admin.token" };
  const { code, stderr } = await ranWith(["login", "hugo", "--server", server.url], { env, input: "secret words\n" });
  assert.equal(code, 0);
  assert.match(stderr, /^warning: PAWL_TOKEN_FILE is set and overrides this login; to work as hugo, run: unset /);
});

test("a wrong scheme, port or CA gets helpful advice", () => {
  const cases = [
    ["https://a:1: unable to verify the first certificate; if the root CA is installed locally, try running Node.js", /PAWL_CA_FILE$/],
    ["http://a:1: other side closed", /use https:\/\/$/],
    ["http://a:1: Response does not match the HTTP/1.1 protocol (Expected HTTP/)", /not the peer port$/],
    ["https://a:1: error:0A000460:SSL routines:tlsv1 alert no application protocol\n", /not the peer port$/],
    ["https://a:1: other side closed", /^https:\/\/a:1: other side closed$/],
    ["https://a:1: self-signed certificate; https://b:2: connect ECONNREFUSED", /PAWL_CA_FILE; https:\/\/b:2: connect ECONNREFUSED$/],
  ] as const;
  for (const [message, advice] of cases) assert.match(withAdvice(message), advice);
});
