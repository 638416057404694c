// Tests which local processes are trusted as peers when TLS is off. The user who owns a peer's process is looked up in the OS connection
// table. If this machine has no second user account, the tests fake that user.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { test } from "node:test";
import { usersAt, usersIn, type PortPair } from "../../src/net/localpeers.ts";
import { linux, requires, rootUser } from "../support/requires.ts";
import { closeAll, freePorts, makeNode, upCount, type TestNode } from "./harness.ts";

const OTHER_UID = 65_534;

test("the connection table shows who owns the other end", () => {
  const row = (local: string, remote: string, state: string, user: number): string =>
    `   0: ${local} ${remote} ${state} 00000000:00000000 00:00000000 00000000  ${user}        0 1234 1 0000000000000000 20 4 30 10 -1`;
  const ends: PortPair = { localPort: 7600, remotePort: 40_000 };
  const [theirs, ours] = ["0100007F:9C40", "0100007F:1DB0"];
  const table = (...rows: string[]): string => ["  sl  local_address rem_address   st", ...rows, ""].join("\n");
  assert.deepEqual(usersIn(table(row(ours, theirs, "01", 0), row(theirs, ours, "01", 1000)), ends), [1000]);
  assert.deepEqual(usersIn(table(row(theirs, ours, "04", 0), row(theirs, ours, "06", 0)), ends), [], "nobody's any more");
  assert.deepEqual(usersIn(table(row(theirs, ours, "01", 0), row("0200007F:9C40", ours, "01", 1000)), ends), [0, 1000]);
  const mapped = "0000000000000000FFFF00000100007F";
  assert.deepEqual(usersIn(table(row(`${mapped}:9C40`, `${mapped}:1DB0`, "01", 1000)), ends), [1000]);
});

test("a connection from another user is detected", async (t) => {
  if (!requires(t, linux, rootUser)) return;
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const script = `exec 3<>/dev/tcp/127.0.0.1/${port}; read -r line <&3`;
  const child = spawn("/bin/bash", ["-c", script], { uid: OTHER_UID, gid: OTHER_UID, cwd: "/", env: {}, stdio: "ignore" });
  const [socket] = (await once(server, "connection")) as [Socket];
  assert.deepEqual(usersAt(socket), [OTHER_UID]);
  socket.end("go\n");
  await once(child, "exit");
  server.close();
});

/** Starts two nodes that each see the other as running under a different user. */
async function pair(tokens: readonly [string, string | undefined]): Promise<[TestNode, TestNode]> {
  const ports = await freePorts("a", "b");
  const node = (id: string, token: string | undefined): TestNode =>
    makeNode(id, ports, { neighbours: { secrets: () => (token === undefined ? [] : [token]), usersAt: () => [OTHER_UID] } });
  const [a, b] = [node("a", tokens[0]), node("b", tokens[1])];
  await Promise.all([a.links.start(), b.links.start()]);
  return [a, b];
}

const nextDials = (...nodes: readonly TestNode[]): void => nodes.forEach(({ system }) => system.advance(2_000));

test("a process of another user is refused until it proves that it has the same admin token, at both ends", async () => {
  const [a, b] = await pair(["the token of all", "the token of all"]);
  await Promise.all([a, b].map(({ watch }) => watch.until(() => watch.of("refused").length >= 2)));
  nextDials(a, b);
  await Promise.all([a.watch.until(() => upCount(a, "b") === 1), b.watch.until(() => upCount(b, "a") === 1)]);
  const reasons = [...a.watch.of("refused"), ...b.watch.of("refused")].map(({ reason }) => reason);
  assert.deepEqual([...new Set(reasons)], ["foreign_user"]);
  assert.equal(
    a.watch.of("log").some(({ message }) => message.includes("refused this node")),
    false,
    "to be asked is no failure",
  );
  await closeAll(a, b);
});

test("a missing or wrong token gets an error with the remedy", async () => {
  for (const token of [undefined, "another token"]) {
    const [a, b] = await pair(["the token of all", token]);
    for (let round = 1; round <= 3; round++) {
      await b.watch.until(() => b.watch.of("refused").length >= 2 * round);
      nextDials(b);
    }
    const messages = b.watch
      .of("log")
      .map(({ message }) => message)
      .filter((message) => message.includes("refused this node"));
    assert.match(messages.join(), /runs as a different system user.*the same auth\.admin_token_file, or use TLS/);
    assert.deepEqual([upCount(a, "b"), upCount(b, "a")], [0, 0]);
    await closeAll(a, b);
  }
});
