// Warnings about secrets that other users can read or guess.

import assert from "node:assert/strict";
import { chmodSync, chownSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { makeAdminToken } from "../../src/config/admin-token.ts";
import { exposures, exposureSamples, makePrivate } from "../../src/config/exposure.ts";
import { parseMailServer } from "../../src/config/mailserver.ts";
import { requires, rootUser } from "../support/requires.ts";

test("a world-readable token or key gets a warning, as does a guessable token", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "pawl-exposed-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const [token, key] = [join(folder, "admin.token"), join(folder, "node-key.pem")];
  const tls = { ca: "", certificate: "", key };
  const settings = { auth: { adminTokenFile: token }, tls, shell: { enabled: false }, api: { host: "10.0.0.1", port: 1 } };
  const warnings = (): string[] => exposures(settings).map(({ text }) => text);
  assert.deepEqual(warnings(), [], "nothing is there yet");
  makeAdminToken(token);
  writeFileSync(key, "", { mode: 0o640 });
  chmodSync(folder, 0o755);
  assert.deepEqual(warnings(), []);
  for (const file of [token, key]) chmodSync(file, 0o644);
  assert.deepEqual(warnings(), [
    `${token} is readable by every user of this machine, which gives them admin access: chmod 600 it`,
    `${key} is readable by every user of this machine, which lets them join the cluster: chmod 600 it`,
  ]);
  assert.deepEqual(exposureSamples(settings), [
    ["admin_token", 1],
    ["node_key", 1],
  ]);
  chmodSync(folder, 0o700);
  assert.deepEqual(warnings(), [], "nobody else gets to them");
  writeFileSync(token, "passwordpassword\n");
  assert.deepEqual(warnings(), [`the token in ${token} is easy to guess: create a longer one with openssl rand -hex 32`]);
});

test("trusting this machine as a proxy gets a warning where shell jobs run", () => {
  const settings = { auth: { adminTokenFile: "/nonexistent" }, api: { host: "127.0.0.1", port: 1 } };
  const found = (range: string, enabled: boolean): string[] =>
    exposures({ ...settings, shell: { enabled }, trustedProxies: [range] }).map(({ about }) => about);
  for (const range of ["127.0.0.1", "127.8.0.0/16", "::1", "0.0.0.0/0"]) {
    assert.deepEqual([found(range, true), found(range, false)], [["trusted_proxies"], []], range);
  }
  assert.deepEqual(found("203.0.113.9", true), []);
});

test("a mail login that needs TLS without saying so gets a warning", () => {
  const settings = { auth: { adminTokenFile: "/nonexistent" }, api: { host: "127.0.0.1", port: 1 }, shell: { enabled: false } };
  const from = { name: "", address: "a@example.com" };
  const warnings = (url: string): number =>
    exposures({ ...settings, email: { server: parseMailServer(url) ?? assert.fail(url), from } }).length;
  const quiet = ["smtp://h", "smtps://u:p@h", "smtp://u:p@127.0.0.1", "smtp://u:p@h?tls=never", "smtp://u:p@h?tls=required"];
  assert.deepEqual(["smtp://u:p@h", ...quiet].map(warnings), [1, 0, 0, 0, 0, 0]);
});

function readableToken(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "pawl-exposed-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const token = join(folder, "admin.token");
  makeAdminToken(token);
  chmodSync(folder, 0o755);
  chmodSync(token, 0o644);
  return token;
}

test("a process makes its own world-readable secret private", (t) => {
  const token = readableToken(t);
  makePrivate([token, `${token}.missing`], "jobs");
  assert.equal(statSync(token).mode & 0o777, 0o600);
});

test("somebody else's world-readable secret is refused only where commands run as another user", (t) => {
  if (!requires(t, rootUser)) return;
  const token = readableToken(t);
  chownSync(token, 65_534, 65_534);
  makePrivate([token]);
  assert.equal(statSync(token).mode & 0o777, 0o644);
  assert.throws(() => makePrivate([token], "jobs"), { code: "config", message: /readable by every user, including jobs/ });
});
