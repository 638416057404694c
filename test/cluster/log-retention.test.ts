// How long a leader keeps its log for a member that joins (H53).

import assert from "node:assert/strict";
import { test } from "node:test";
import { LogRetention } from "../../src/cluster/upkeep/log-retention.ts";
import type { PeerStatus } from "../../src/raft/types.ts";

/** The leader appends 100 entries a minute, and the member starts 10,000 behind. */
function minutesKept(entriesPerMinute: number, bytes = 2, more: Partial<PeerStatus> = {}): number {
  const log = { bytes, firstIndex: 1, lastIndex: 10_000 };
  const peer = { id: "b", match: 0, state: "replicate", recentActive: true, ...more };
  const retention = new LogRetention({ log, maxBytes: 1, peers: () => [peer as PeerStatus], freeBytes: () => Infinity });
  retention.checks("b", 0, 0);
  let minutes = 0;
  for (; minutes < 90 && retention.droppableIndex(log.lastIndex, minutes * 60_000) === peer.match; minutes++) {
    log.lastIndex += 100;
    peer.match += entriesPerMinute;
  }
  return minutes;
}

test("H53a: the log stays while a member gains, and for ten minutes if it falls behind or is silent", () => {
  assert.deepEqual([minutesKept(101), minutesKept(99), minutesKept(0, 2, { recentActive: false })], [90, 12, 11]);
});

test("the log has a limit even for a member that gains, and any member that is heard gets a part of that", () => {
  assert.deepEqual([minutesKept(101, 17), minutesKept(99, 1), minutesKept(0, 1, { recentActive: false })], [0, 90, 11]);
});

test("H53a: urgent wipes make a member start its copy again only once", () => {
  const log = { bytes: 1, firstIndex: 1, lastIndex: 10_000 };
  const peer = { id: "b", match: 0, state: "snapshot", recentActive: true } as PeerStatus;
  const retention = new LogRetention({ log, maxBytes: 1, peers: () => [peer], freeBytes: () => Infinity });
  retention.isOverruled = true;
  retention.checks("b", 100, 0);
  assert.equal(retention.droppableIndex(200, 0), 200);
  log.firstIndex = 201;
  retention.checks("b", 300, 0);
  assert.equal(retention.droppableIndex(400, 0), 300);
});
