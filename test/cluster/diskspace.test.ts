// What is refused while disks are nearly full, by whom, and when that ends.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { DiskStep } from "../../src/base/freespace.ts";
import { DiskSpace } from "../../src/cluster/upkeep/diskspace.ts";
import { limits } from "../../src/limits.ts";
import { spaceLimits } from "../../src/limits/space.ts";
import { decodeWorkerMessage, encodeWorkerMessage } from "../../src/dispatch/messages.ts";
import { realSystem } from "../../src/system.ts";
import { freeSpaceIn } from "../../src/base/freespace.ts";

class Machine {
  sizeBytes = 2 ** 30;
  free = Number.POSITIVE_INFINITY;
  inodes = Number.POSITIVE_INFINITY;
  mono = 0;
  readonly alarms: string[] = [];
  readonly space: DiskSpace;
  private next: () => void = () => assert.fail("nothing waits");

  constructor(...voters: readonly (readonly string[])[]) {
    const after = (delayMs: number, run: () => void): { cancel(): void } => {
      assert.equal(delayMs, limits.diskCheckMs);
      this.next = run;
      return { cancel: () => undefined };
    };
    this.space = new DiskSpace({
      self: "a", system: { ...realSystem, monotonicMs: () => this.mono, after },
      freeSpace: async () => ({ bytes: this.free, inodes: this.inodes, sizeBytes: this.sizeBytes }),
      membership: () => ({ voters }), alarm: (message) => void this.alarms.push(message),
    });
  }

  async looks(free: number): Promise<void> {
    this.free = free;
    this.next();
    await Promise.resolve();
    await Promise.resolve();
  }

  refused(kind = "create"): string | undefined {
    return this.space.refusal({ kind })?.code;
  }
}

test("a small disk keeps half in reserve, and is checked more often while jobs arrive", async () => {
  const at = new Machine(["a"]);
  at.sizeBytes = 40 * 2 ** 20;
  await at.space.watch();
  await at.looks(20 * 2 ** 20);
  assert.equal(at.refused(), undefined);
  at.free--;
  at.mono += 50;
  await Promise.resolve(at.refused());
  assert.equal(at.refused(), "disk_full");
  await at.looks(25 * 2 ** 20);
  assert.equal(at.refused(), undefined);
});

test("below the reserve what grows is refused, what shrinks or goes on is not; it ends by itself, not by a hair (S1, S2)", async () => {
  const at = new Machine(["a"]);
  await at.space.watch();
  await at.looks(limits.diskReserveBytes);
  assert.deepEqual([at.refused(), at.alarms.length], [undefined, 0]);
  await at.looks(limits.diskReserveBytes - 1);
  const growing = ["create", "create_many", "update", "trigger"];
  assert.deepEqual(growing.map((kind) => at.refused(kind)), growing.map(() => "disk_full"));
  const goOn = ["cancel", "pause", "resume", "cancel_execution", "confirm_clock", "membership", "transfer"];
  assert.deepEqual(goOn.filter((kind) => at.refused(kind) !== undefined), []);
  await at.looks(limits.diskReserveEndBytes - 1);
  assert.equal(at.refused(), "disk_full");
  await at.looks(limits.diskReserveEndBytes);
  assert.equal(at.refused(), undefined);
  assert.deepEqual(at.alarms.map((text) => /no longer/.test(text)), [false, true]);
});

const EXHAUSTED: DiskStep = [2 ** 20, false, true];

test("a leader refuses when the disks that are not low make no majority, in each of two sets of voters", () => {
  const at = new Machine(["a", "b", "c"]);
  at.space.heard("b", EXHAUSTED);
  assert.ok(at.space.isAnyExhausted, "filing rests for a member that may give no room back");
  assert.equal(at.refused(), undefined);
  at.space.heard("c", EXHAUSTED);
  assert.equal(at.refused(), "disk_full");
  at.mono += limits.diskToldMaxMs;
  assert.equal(at.refused(), undefined, "what was heard long ago does not count");
  const joint = new Machine(["a", "b", "c"], ["a", "d", "e"]);
  joint.space.heard("d", EXHAUSTED);
  assert.equal(joint.refused(), undefined);
  joint.space.heard("e", EXHAUSTED);
  assert.equal(joint.refused(), "disk_full");
  joint.space.heard("e", false);
  assert.equal(joint.refused(), undefined);
});

test("H49h: a disk is checked as soon as much has been written", async () => {
  const at = new Machine(["a"]);
  at.free = limits.diskReserveBytes;
  await at.space.watch();
  at.free--;
  await Promise.resolve(at.space.wrote(limits.archiveMaxBytes));
  assert.equal(at.space.isLow, true);
});

test("H49h: a leader takes a low follower's steps, and waits for it, but not for long", async () => {
  const [leader, follower] = [new Machine(["a", "b", "c"]), new Machine(["a"])];
  follower.free = 80 * 2 ** 20;
  await follower.space.watch();
  const diskLow = follower.space.report({ isBehind: true });
  const sent = { kind: "beat", node: "b", session: 1, sentAtMs: 0, wallMs: 0, leaving: false, diskLow } as const;
  assert.deepEqual(decodeWorkerMessage(encodeWorkerMessage(sent)), sent);
  for (; leader.mono <= spaceLimits.behindMaxMs; leader.mono += limits.beatMs) {
    leader.space.heard("b", diskLow);
    assert.deepEqual([leader.space.stepBytes, leader.space.isAnyBehind], [10 * 2 ** 20, leader.mono < spaceLimits.behindMaxMs]);
  }
  leader.mono += limits.diskToldMaxMs;
  assert.equal(leader.space.stepBytes, Infinity);
});

test("inodes have a reserve as bytes do, and the messages say which of both is short", async () => {
  const at = new Machine(["a"]);
  await at.space.watch();
  const { diskReserveInodes: begin, diskReserveEndInodes: end } = limits;
  for (const [inodes, isLow] of [[begin, false], [begin - 1, true], [end - 1, true], [end, false]] as const) {
    at.inodes = inodes;
    await at.looks(1e12);
    assert.equal(at.space.refusal({ kind: "create" })?.message.includes(`(${inodes} inodes free`) ?? false, isLow, String(inodes));
  }
  assert.match(at.alarms[0] ?? "", /1023 inodes free, see `df -i`/);
});

test("free blocks are counted in the file system's own unit, not in its best size for a write", () => {
  const mount = { bavail: 10, bsize: 2 ** 20, files: 0, ffree: 0 };
  assert.deepEqual([freeSpaceIn({ ...mount, frsize: 4_096 }).bytes, freeSpaceIn(mount).bytes], [40_960, 10 * 2 ** 20]);
});

test("a ZFS dataset counts as a large disk, because its size shrinks as its pool fills", () => {
  const mount = { bavail: 10, blocks: 11, bsize: 2 ** 20, files: 0, ffree: 0 };
  assert.deepEqual([0xef53, 0x2fc12fc1].map((type) => freeSpaceIn({ ...mount, type }).sizeBytes), [11 * 2 ** 20, undefined]);
});
