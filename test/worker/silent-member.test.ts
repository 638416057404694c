// How an attached worker leaves a silent member, and gets past one while it connects.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { silenceLimits } from "../../src/limits/silence.ts";
import { Attachment } from "../../src/worker/remote/attachment.ts";
import { MemberConnection } from "../../src/worker/remote/connection.ts";
import { TestSystem } from "./fixtures.ts";

const ignore = (): void => undefined;
const offer = { types: [], namespaces: [], version: "1", cpuMilli: 0, memoryMib: 0 };

/** Returns a function that attaches the worker, and counts the beats without a lease until it leaves. */
function attached(answersChecks: boolean): (beatMs?: number) => number {
  const system = new TestSystem();
  let hasLeft = false;
  const io = { send: ignore, start: ignore, stop: ignore, welcomed: ignore, refused: ignore, silent: () => void (hasLeft = true) };
  const check = (): void => void (answersChecks && worker.checked());
  const worker = new Attachment({ node: "w", slots: 1, tags: [], offer, lostAfterMs: 15_000, birth: 1 }, system, { ...io, check });
  return (firstBeatMs = limits.workerBeatMs) => {
    hasLeft = false;
    worker.connected();
    worker.received({ kind: "welcome", clusterId: "c", servers: [], takesTargets: true });
    for (let beats = 1; ; beats++) {
      system.advance(beats === 1 ? firstBeatMs : limits.workerBeatMs);
      worker.watch();
      worker.beat();
      if (hasLeft) return beats;
    }
  };
}

test("a worker leaves after an unanswered check, but not twice in a row, and a member that answers keeps its time", () => {
  const beatsUntilLeft = attached(false);
  assert.deepEqual([beatsUntilLeft(), beatsUntilLeft(), attached(true)()], [3, 6, 6]);
});

test("a worker that was paused itself asks before it leaves", () => {
  assert.equal(attached(false)(4_000), 2);
});

test("a worker dials the next member beside a slow one, and keeps whichever opens first", () => {
  for (const winner of [0, 1]) {
    const system = Object.assign(new TestSystem(), { random: () => 0 });
    const [sockets, events]: [EventEmitter[], string[]] = [[], []];
    const connection = new MemberConnection(
      {
        servers: ["https://a", "https://b"],
        token: () => "",
        ca: undefined,
        system,
        dial: ({ host }) => {
          const socket = new EventEmitter();
          sockets.push(socket);
          return Object.assign(socket, { readyState: 0, send: ignore, ping: ignore, close: ignore, terminate: () => events.push(host) });
        },
      },
      {
        connected: (server) => events.push(server),
        disconnected: () => events.push("disconnected"),
        answered: () => events.push("answered"),
        checked: () => events.push("checked"),
        warn: ignore,
        received: ignore,
        failed: ignore,
      },
    );
    connection.connect();
    system.advance(silenceLimits.nextDialMs);
    sockets[winner]?.emit("open");
    sockets[1 - winner]?.emit("close");
    sockets[winner]?.emit("pong", Buffer.from("check"));
    system.advance(limits.workerWelcomeMs);
    assert.deepEqual([events, sockets.length], [winner === 0 ? ["b", "https://a", "checked"] : ["a", "https://b", "checked"], 2]);
  }
});
