// Which server and which token, and the note of a running `pawl dev`.

import assert from "node:assert/strict";
import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { adminTokens } from "../../src/api/auth.ts";
import { PawlError } from "../../src/base/errors.ts";
import { findConnection } from "../../src/cli/connection.ts";
import type { ConnectionOptions } from "../../src/cli/connection.ts";
import { readDevNote, removeDevNote, writeDevNote } from "../../src/cli/devfile.ts";
import { fakeServer, folder, ranWith } from "./helpers.ts";

const PID_OF_NOBODY = 2 ** 22 + 1;

function refusal(options: ConnectionOptions, env: Record<string, string>): string {
  try {
    findConnection(options, env);
  } catch (error) {
    if (error instanceof PawlError && error.code === "config") return error.message;
    throw error;
  }
  return "accepted";
}

test("flags win over variables, variables over a running pawl dev", (t) => {
  const dir = folder(t);
  const file = (name: string, text: string): string => {
    writeFileSync(join(dir, name), text);
    return join(dir, name);
  };
  const env = { HOME: dir };
  const tokenFile = file("dev.token", "of-dev\n");
  writeDevNote(env, { pid: process.pid, servers: ["http://127.0.0.1:1", "http://127.0.0.1:2"], tokenFile });
  assert.equal(statSync(join(dir, ".pawl", `dev-${process.pid}.json`)).mode & 0o777, 0o600);
  const found = (options: ConnectionOptions, given: Record<string, string>) => {
    const { tokenFrom: _, ...connection } = findConnection(options, given);
    return connection;
  };
  assert.deepEqual(found({}, env), { servers: ["http://127.0.0.1:1", "http://127.0.0.1:2"], token: "of-dev", ca: undefined });
  assert.equal(findConnection({ server: "127.0.0.1:2" }, env).token, "of-dev");
  const set = { ...env, PAWL_SERVER: "https://a.example:1,https://b.example:2", PAWL_TOKEN: "of-env", PAWL_CA_FILE: file("ca", "pem") };
  assert.deepEqual(found({}, set), { servers: ["https://a.example:1", "https://b.example:2"], token: "of-env", ca: "pem" });
  assert.equal(findConnection({}, { ...env, PAWL_TOKEN_FILE: file("t", "of-file") }).token, "of-file");
  const flags = { server: "c.example:3", tokenFile: file("flag", " of-flag ") };
  assert.deepEqual(found(flags, set), { servers: ["https://c.example:3"], token: "of-flag", ca: "pem" });
});

test("the token of pawl dev goes to no other server (N1)", (t) => {
  const dir = folder(t);
  const env = { HOME: dir };
  writeFileSync(join(dir, "token"), "of-dev");
  writeDevNote(env, { pid: process.pid, servers: ["http://127.0.0.1:1"], tokenFile: join(dir, "token") });
  for (const server of ["http://evil.example", "http://127.0.0.1:1,http://evil.example"]) {
    assert.equal(refusal({ server }, env), "no token: set --token-file, PAWL_TOKEN or PAWL_TOKEN_FILE, or log in: `pawl login`");
  }
});

test("a note whose process is gone, or that is damaged, counts as none (D1)", (t) => {
  const env = { HOME: folder(t) };
  assert.equal(readDevNote(env), undefined);
  writeDevNote(env, { pid: PID_OF_NOBODY, servers: ["http://127.0.0.1:1"], tokenFile: "x" });
  assert.equal(readDevNote(env), undefined);
  for (const text of ["", "null", '{"pid":1}', '{"pid":1,"servers":[],"tokenFile":"x"}']) {
    writeFileSync(join(env.HOME, ".pawl", "dev.json"), text);
    assert.equal(readDevNote(env), undefined, text);
  }
  assert.match(refusal({}, env), /^no server: set --server or PAWL_SERVER/);
});

test("a note is taken away by its writer only", (t) => {
  const env = { HOME: folder(t) };
  writeDevNote(env, { pid: process.pid, servers: ["http://127.0.0.1:1"], tokenFile: "x" });
  removeDevNote(env, PID_OF_NOBODY);
  assert.equal(readDevNote(env)?.pid, process.pid);
  removeDevNote(env, process.pid);
  assert.equal(readDevNote(env), undefined);
});

test("what is not a server or a token file is refused in one line", (t) => {
  const dir = folder(t);
  writeFileSync(join(dir, "empty"), "\n");
  for (const server of ["ftp://a", "http://a/path", "http://", "a b"]) {
    assert.match(refusal({ server }, { PAWL_TOKEN: "x" }), /^--server: expected http\(s\):\/\/host:port, got "/, server);
  }
  for (const [server, address] of [["7500:7500", "0.0.29.76"], ["https://10.1", "10.0.0.1"], ["0x0a000001", "10.0.0.1"]] as const) {
    const told = refusal({ server }, { PAWL_TOKEN: "x" });
    assert.equal(told, `--server: "${server}" would be read as the address ${address}; use that address or a host name`);
  }
  assert.match(refusal({ server: "http://a", tokenFile: join(dir, "none") }, {}), /none: cannot be read \(ENOENT\)/);
  assert.match(refusal({ server: "http://a", tokenFile: join(dir, "empty") }, {}), /empty is empty/);
});

test("digits alone are a port of this machine", () => {
  const servers = ["7500", ":7501", "127.1:7502", "10.0.0.1:7503", "localhost:7504", "https://[::1]:7505"];
  assert.deepEqual(findConnection({ server: servers.join(",") }, { PAWL_TOKEN: "x" }).servers, [
    "http://127.0.0.1:7500", "http://127.0.0.1:7501", "http://127.0.0.1:7502", "https://10.0.0.1:7503", "http://localhost:7504",
    "https://[::1]:7505",
  ]);
  assert.match(refusal({ server: "75000" }, { PAWL_TOKEN: "x" }), /^--server: expected http/);
});

test("a server that was named without a scheme never gets the token in clear text", async (t) => {
  const server = await fakeServer(t, {});
  // This address reaches the loopback server, but doesn't count as loopback.
  const address = server.url.replace("http://127.0.0.1", "0.0.0.0");
  const { code, stderr } = await ranWith(["job", "ls", "--server", address], { env: { PAWL_TOKEN: "x" } });
  assert.notEqual(code, 0);
  assert.match(stderr, /it doesn't use TLS on this port; if it's safe to send the token unencrypted, use http:\/\//);
  assert.deepEqual(server.asked, []);
});

test("token files as people save them are read, or refused with the cause", (t) => {
  const dir = folder(t);
  const token = "b4c2727dd5addbc64ac25c063d99bc58";
  const isAdmin = (given: string): boolean => adminTokens(() => [token])(given) >= 0;
  const sent = (text: string, encoding: BufferEncoding = "utf8"): string => {
    writeFileSync(join(dir, "t"), text, encoding);
    return findConnection({ server: "http://a", tokenFile: join(dir, "t") }, {}).token;
  };
  const saved = [
    `${token}\r\n`, `\ufeff${token}`, `"${token}"\n`, `'${token}'`, `PAWL_TOKEN=${token}\n`, `export PAWL_TOKEN="${token}"`,
    `${token}\n${token}\n`,
  ];
  for (const text of saved) assert.equal(isAdmin(sent(text)), true, text);
  assert.equal(sent(`\ufeff${token}\r\n`, "utf16le"), token);
  // A node whose own file has quotes takes what it always took.
  for (const text of [`"${token}"`, token]) assert.equal(adminTokens(() => [`"${token}"`])(text), 0);
  for (const wrong of [`"${token}`, `${token}"`, `""${token}""`, `A B=${token}`]) {
    assert.equal(isAdmin(wrong), false, wrong);
  }
  // While a token is replaced the file has both, and the first is sent.
  assert.equal(sent(`${token}\n${"n".repeat(32)}\n`), token);
  assert.throws(() => sent(`${token}\nother\n`), /t has 2 lines; it must contain only the token/);
  assert.throws(() => sent("Passwörter sind keine Token"), /t must contain one token of visible ASCII characters/);
});

test("who has the wrong token hears which one it was", async (t) => {
  const body = { type: "urn:pawl:problem:unauthorized", code: "unauthorized", reason: "bad_token", detail: "this token is not known here" };
  const server = await fakeServer(t, { "GET /api/v1/nodes": { status: 401, body } });
  const file = join(folder(t), "short");
  writeFileSync(file, "secret\n");
  const ran = await ranWith(["--server", server.url, "--token-file", file, "node", "ls"]);
  const short = "and has only 6 characters (tokens have at least 16)";
  assert.equal(ran.stderr, `pawl: this token is not known here; the token came from --token-file ${file}, ${short}\n`);
});
