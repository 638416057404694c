// Tests what counts as evidence that a peer's process has exited (H24), with real sockets and a fake clock.

import assert from "node:assert/strict";
import { connect, createServer, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { limits } from "../../src/limits.ts";
import { ExitWatch } from "../../src/net/exits.ts";
import { closeAll, eventually, FakeSystem, freePorts, makeNode, makePair, outbound, upCount, type TestNode } from "./harness.ts";

const exitsOf = (node: TestNode): string[] => node.watch.of("exited").map(({ peer, evidence }) => `${peer} ${evidence}`);

/** Waits until all connections from "a" to "b" have closed, and "a" has `inbound` incoming connections left. */
function unlinked(a: TestNode, inbound: number): Promise<void> {
  const isWaiting = (lane: "control" | "bulk"): boolean => outbound(a, "b", lane).state === "waiting";
  return eventually(() => isWaiting("control") && isWaiting("bulk") && a.links.stats().inbound.connections === inbound);
}

/** Advances the clock by `ms`, and waits for the resulting connection attempts to fail. */
async function dialAfter(a: TestNode, ms: number, inbound = 0): Promise<void> {
  const { dials } = outbound(a, "b", "control");
  a.system.advance(ms);
  assert.ok(outbound(a, "b", "control").dials > dials, "nothing was dialled");
  await unlinked(a, inbound);
}

/** Starts two nodes: "a" reaches "b" through a proxy, and "b" reaches "a" directly. Calling `end` stops the proxy. */
async function proxied(t: TestContext): Promise<{ a: TestNode; b: TestNode; end: () => void }> {
  const { proxy = 0, ...ports } = await freePorts("a", "b", "proxy");
  const sockets: Socket[] = [];
  const server = createServer((near) => {
    const far = connect(ports["b"] ?? 0, "127.0.0.1");
    sockets.push(near, far);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const)
      from.on("error", () => to.destroy()).pipe(to);
  });
  await new Promise<void>((resolve) => server.listen(proxy, "127.0.0.1", resolve));
  const [a, b] = [makeNode("a", { ...ports, b: proxy }), makeNode("b", ports)];
  const end = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  t.after(() => closeAll(a, b).then(end));
  await b.links.start();
  await a.links.start();
  await Promise.all([a.watch.until(() => upCount(a, "b") === 1), b.watch.until(() => upCount(b, "a") === 1)]);
  return { a, b, end };
}

test("a peer whose connections have ended is dialled at once, and a refusal is evidence", async (t) => {
  const [a, b] = await makePair();
  t.after(() => closeAll(a));
  await closeAll(b);
  await unlinked(a, 0);
  assert.deepEqual(exitsOf(a), []);
  await dialAfter(a, 0);
  assert.deepEqual(exitsOf(a), ["b refused"]);
});

test("a proxy that accepts and then hangs up is no evidence", async (t) => {
  const { a, b } = await proxied(t);
  await closeAll(b);
  await unlinked(a, 0);
  await dialAfter(a, 0);
  await dialAfter(a, limits.linkProbeMs);
  assert.deepEqual(exitsOf(a), []);
});

test("a refusal isn't evidence while the peer has open connections, and is rechecked when they close", async (t) => {
  const { a, b, end } = await proxied(t);
  end();
  await unlinked(a, 2);
  await dialAfter(a, 2 * limits.linkReconnectMinMs, 2);
  assert.deepEqual(exitsOf(a), []);
  await closeAll(b);
  await unlinked(a, 0);
  await dialAfter(a, 0);
  assert.deepEqual(exitsOf(a), ["b refused"]);
});

test("a newer process of the peer is evidence, before the link is up again", async (t) => {
  const [a, b] = await makePair();
  await closeAll(b);
  await unlinked(a, 0);
  const next = makeNode("b", { a: a.port, b: b.port }, { incarnation: 2, birth: "00000000000000b2" });
  t.after(() => closeAll(a, next));
  await next.links.start();
  await a.watch.until(() => upCount(a, "b") === 2);
  assert.deepEqual(exitsOf(a), ["b restarted"]);
  assert.deepEqual(
    a.watch.seen.map(({ kind }) => kind).filter((kind) => kind === "up" || kind === "exited"),
    ["up", "exited", "up"],
  );
});

function watching(): { watch: ExitWatch; system: FakeSystem; seen: string[] } {
  const [system, seen] = [new FakeSystem(), [] as string[]];
  const watch = new ExitWatch({ system, isLinked: () => false, dial: () => seen.push("dial"), exited: () => seen.push("exited") });
  return { watch, system, seen };
}

test("only a refusal at the address where the peer was reached counts, also among several addresses of a host name", () => {
  const failure = (code: string, address: string, port = 7600): Error => Object.assign(new Error(code), { code, address, port });
  const counts = (error: Error, isReached = true): boolean => {
    const { watch, seen } = watching();
    watch.dialFailed("b", error, isReached ? { host: "127.0.0.1", port: 7600 } : undefined);
    return seen.length > 0;
  };
  const refusal = failure("ECONNREFUSED", "127.0.0.1");
  assert.equal(counts(refusal), true);
  assert.equal(counts(refusal, false), false);
  assert.equal(counts(failure("ECONNREFUSED", "127.0.0.2")), false);
  assert.equal(counts(failure("ECONNREFUSED", "127.0.0.1", 7601)), false);
  assert.equal(counts(new AggregateError([failure("EADDRNOTAVAIL", "::1"), refusal])), true);
  assert.equal(counts(new AggregateError([failure("ECONNREFUSED", "::1"), failure("ETIMEDOUT", "127.0.0.1")])), false);
});

test("a link that breaks again and again is probed only once in a while", () => {
  const { watch, system, seen } = watching();
  for (let breaks = 0; breaks < 20; breaks++) {
    watch.linkEnded("b");
    system.advance(limits.linkProbeRestMs / 10);
  }
  assert.equal(seen.length, 2 * limits.linkProbes);
});
