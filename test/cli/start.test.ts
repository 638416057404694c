// `pawl start` around the node: settings, the token it makes, and how it ends. And the certificates that it asks for.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdirSync, existsSync, cpSync, readFileSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import type { Context } from "../../src/cli/context.ts";
import { output } from "../../src/cli/output.ts";
import { runUntilStopped } from "../../src/cli/start.ts";
import { makeAdminToken } from "../../src/config/admin-token.ts";
import { limits } from "../../src/limits.ts";
import { loadConfig } from "../../src/config/config.ts";
import { folder, ranWith, stillSystem } from "./helpers.ts";
import { NodeClock } from "../../src/cli/connect/node-clock.ts";

const alone = '[node]\nid = "a"\ndata_dir = "data"\n[cluster]\nname = "test"\n';

function contextOf(exits: number[], told: unknown[]): Context {
  const sink = { write: () => undefined };
  // A guard against a stop that never ends must not fire at once here.
  const after = (delayMs: number, run: () => void): { cancel(): void } => {
    if (delayMs < limits.stopMaxMs) queueMicrotask(run);
    return { cancel: () => undefined };
  };
  const system = { ...stillSystem, after };
  const io = { stdout: sink, stderr: sink, env: {}, system, input: async function* () {} };
  const none = (): void => undefined;
  return {
    clock: new NodeClock(io.system),
    io, argv: [], out: output(io), exit: none, complain: (error) => void told.push(error), onSignal: none, onInputEnd: none,
    exitNow: (code) => void exits.push(code), connect: () => assert.fail("no server is needed"),
 open: () => assert.fail("no server is needed"),
  };
}

test("--check tells whether all is well and touches nothing (P1)", async (t) => {
  const dir = folder(t);
  writeFileSync(join(dir, "c.toml"), alone);
  const good = await ranWith(["start", "--check", "--config", join(dir, "c.toml")]);
  assert.deepEqual(good, { code: 0, stdout: "ok: node a of cluster test, 1 member(s)\n", stderr: "" });
  const flags = ["--node-id", "b", "--shell-enabled", "--worker-slots", "7"];
  const flag = await ranWith(["start", "--check", "--config", join(dir, "c.toml"), ...flags]);
  assert.equal(flag.stdout, "ok: node b of cluster test, 1 member(s)\n");
  const bad = await ranWith(["start", "--config", join(dir, "c.toml"), "--data-dir", "other"], { env: { PAWL_API_LISTEN: "nowhere" } });
  const said = 'pawl: PAWL_API_LISTEN: expected host:port, got "nowhere"; set PAWL_API_LISTEN=127.0.0.1:7500\n';
  assert.deepEqual(bad, { code: 2, stdout: "", stderr: said });
  assert.deepEqual(readdirSync(dir), ["c.toml"]);
});

test("the admin token is made once, for its owner alone", (t) => {
  const dir = folder(t);
  writeFileSync(join(dir, "c.toml"), alone);
  const load = () => loadConfig({ file: join(dir, "c.toml"), flags: {}, env: {} });
  makeAdminToken(load().auth.adminTokenFile);
  const file = join(dir, "data", "admin.token");
  const token = readFileSync(file, "utf8");
  assert.match(token, /^[\w-]{43}\n$/);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  makeAdminToken(load().auth.adminTokenFile);
  assert.equal(readFileSync(file, "utf8"), token);
  assert.deepEqual(readdirSync(join(dir, "data")), ["admin.token"]);
});

const plainNode = {
  apiAddress: "", stop: async () => undefined, abandon: () => undefined, isAnswering: () => true, isLogStuck: () => false,
};

test("the first request stops in order, the second ends at once, with what runs there (P2)", async () => {
  const exits: number[] = [];
  let abandoned = 0;
  let ask: () => void = () => assert.fail("nobody waits for requests");
  let stopped: () => void = () => assert.fail("the node was not stopped");
  const stop = () => new Promise<void>((resolve) => (stopped = resolve));
  const node = { ...plainNode, failed: new Promise<never>(() => undefined), stop, abandon: () => abandoned++ };
  const ended = runUntilStopped(node, (then) => (ask = then), contextOf(exits, []));
  ask();
  assert.deepEqual(exits, []);
  ask();
  assert.deepEqual([exits, abandoned], [[1], 1]);
  stopped();
  assert.equal(await ended, 0);
});

test("the time limit of a stop grows with the grace period", async (t) => {
  const context = contextOf([], []);
  const after = t.mock.method(context.io.system, "after");
  await runUntilStopped({ ...plainNode, failed: new Promise<never>(() => undefined) }, (then) => then(), context, 90_000);
  assert.equal(after.mock.calls[0]?.arguments[0], 110_000);
});

test("a log that nobody reads does not hold up the end", async () => {
  const exits: number[] = [];
  const node = { ...plainNode, failed: new Promise<never>(() => undefined), isLogStuck: () => true };
  const context = contextOf(exits, []);
  await new Promise<void>((resolve) => {
    void runUntilStopped(node, (then) => then(), { ...context, exitNow: (code) => (context.exitNow(code), resolve()) });
  });
  assert.deepEqual(exits, [0]);
});

test("a node that cannot go on ends with the code of its reason", async () => {
  const told: unknown[] = [];
  const error = new PawlError("io", "the disk is gone");
  const rejects = { ...plainNode, failed: Promise.reject(error) };
  assert.equal(await runUntilStopped(rejects, () => undefined, contextOf([], told)), 74);
  const resolves = { ...plainNode, failed: Promise.resolve(error) };
  assert.equal(await runUntilStopped(resolves, () => undefined, contextOf([], told)), 74);
  const doubtful = new PawlError("io", "the log could not be written", { outcome: "unknown" });
  const fails = { ...plainNode, failed: Promise.resolve(doubtful) };
  assert.equal(await runUntilStopped(fails, () => undefined, contextOf([], told)), 74, "the disk is said before the outcome");
  assert.equal(await runUntilStopped(fails, (then) => then(), contextOf([], told)), 74, "also when the stop itself went through");
  assert.deepEqual(told, [error, error, doubtful, doubtful]);
});

test("cluster certs makes what a node beyond loopback needs, and never writes over anything (T1)", async (t) => {
  const dir = folder(t);
  const member = (id: string, at: number): string =>
    `[[cluster.members]]\nid = "${id}"\npeer = "10.0.0.${at}:7600"\napi = "10.0.0.${at}:7500"\n`;
  writeFileSync(join(dir, "c.toml"), `${alone}${member("a", 1)}${member("b", 2)}`);
  const argv = ["cluster", "certs", "--config", join(dir, "c.toml"), "--out", join(dir, "certs")];
  const made = await ranWith(argv);
  assert.deepEqual([made.code, made.stderr], [0, ""]);
  assert.deepEqual(readdirSync(join(dir, "certs")).sort(), ["a", "b", "ca-key.pem"]);
  for (const file of ["ca-key.pem", "a/node-key.pem"]) assert.equal(statSync(join(dir, "certs", file)).mode & 0o777, 0o600);
  const again = await ranWith(argv);
  assert.deepEqual([again.code, /certs already exists; choose a new folder/.test(again.stderr)], [2, true]);
  mkdirSync(join(dir, "data"));
  cpSync(join(dir, "certs", "a"), join(dir, "data", "tls"), { recursive: true });
  writeFileSync(join(dir, "data", "admin.token"), "0123456789abcdef");
  assert.equal((await ranWith(["start", "--check", "--config", join(dir, "c.toml")])).code, 0);
  writeFileSync(join(dir, "single.toml"), alone);
  const single = await ranWith(["cluster", "certs", "--config", join(dir, "single.toml"), "--out", join(dir, "none")]);
  assert.match(single.stderr, /single\.toml: \[\[cluster\.members\]\]: missing; add \[\[cluster\.members\]\] with id, peer and api/);
  assert.equal(existsSync(join(dir, "none")), false);
});

test("certificates are made for one more node, all anew, and by another authority that is believed beside the old one", async (t) => {
  const dir = folder(t);
  const member = `[[cluster.members]]\nid = "a"\npeer = "10.0.0.1:7600"\napi = "a.example:7500"\n`;
  writeFileSync(join(dir, "c.toml"), `${alone}${member}`);
  const certs = (...argv: string[]): ReturnType<typeof ranWith> => ranWith(["cluster", "certs", ...argv]);
  const [first, next, other] = ["certs", "certs-2028", "other"].map((name) => join(dir, name)) as [string, string, string];
  assert.equal((await certs("--config", join(dir, "c.toml"), "--out", first)).code, 0);
  const added = await certs("--ca", first, "--add", "d", "--host", "10.0.0.4", "--host", "d.example");
  assert.deepEqual([added.code, added.stderr], [0, ""]);
  const read = (...path: string[]): X509Certificate => new X509Certificate(readFileSync(join(...path)));
  const shared = "DNS:localhost, IP Address:127.0.0.1, DNS:member.pawl.internal";
  const names = `URI:spiffe://test/server/d, IP Address:10.0.0.4, DNS:d.example, ${shared}`;
  assert.equal(read(first, "d", "node.pem").subjectAltName, names);
  assert.ok(read(first, "d", "node.pem").verify(read(first, "a", "ca.pem").publicKey));
  assert.equal((await certs("--ca", first, "--renew", "--out", next)).code, 0);
  assert.deepEqual(readdirSync(next).sort(), ["a", "ca-key.pem", "d"]);
  assert.equal(read(next, "d", "node.pem").subjectAltName, names);
  assert.notEqual(read(next, "a", "node.pem").serialNumber, read(first, "a", "node.pem").serialNumber);
  assert.equal(read(next, "d", "ca.pem").fingerprint256, read(first, "a", "ca.pem").fingerprint256);
  assert.equal((await certs("--config", join(dir, "c.toml"), "--out", other, "--trust", join(next, "a", "ca.pem"))).code, 0);
  const both = readFileSync(join(other, "a", "ca.pem"), "utf8");
  assert.equal(both, readFileSync(join(other, "ca.pem"), "utf8") + readFileSync(join(next, "a", "ca.pem"), "utf8"));
  const wrong: [string[], RegExp][] = [
    [["--ca", first, "--add", "d", "--host", "h"], /--add: .*certs\/d already exists; choose a new folder/],
    [["--ca", first, "--add", "e"], /--host is required: the address of e/],
    [["--ca", first], /--ca needs either --add/],
    [["--ca", join(dir, "none"), "--renew", "--out", join(dir, "x")], /none\/ca-key.pem cannot be read/],
    [["--out", join(dir, "x")], /--config is required: the settings file/],
    [["--config", join(dir, "c.toml"), "--out", join(dir, "x"), "--trust", join(dir, "c.toml")], /--trust: .*c.toml has no certificate/],
  ];
  for (const [argv, expected] of wrong) {
    const refused = await certs(...argv);
    assert.equal(refused.code, 2);
    assert.match(refused.stderr, expected);
  }
  assert.equal(existsSync(join(dir, "x")), false);
});
