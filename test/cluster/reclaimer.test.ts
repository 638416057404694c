// How a member with a low disk gives room back, and what waits for that (H49h).

import assert from "node:assert/strict";
import { test } from "node:test";
import { Archiving } from "../../src/cluster/leading/archiving.ts";
import { DiskSpace } from "../../src/cluster/upkeep/diskspace.ts";
import { Reclaimer, type ReclaimerParts } from "../../src/cluster/upkeep/reclaimer.ts";
import { Bulk, BulkWriter } from "../../src/jobs/bulk.ts";
import type { Command } from "../../src/jobs/command.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { limits } from "../../src/limits.ts";
import { spaceLimits } from "../../src/limits/space.ts";
import { piecesOf } from "../../src/storage/key-spans.ts";
import { DeadRanges } from "../../src/storage/state/deadranges.ts";
import { realSystem } from "../../src/system.ts";
import { BodyPlay } from "../jobs/bodyplay.ts";

const MIB = 2 ** 20;
const PAYLOAD = "x".repeat(10_000);
const TABLE = { from: "x/def/0", to: "x/def/9", level: 1, number: 1, bytes: 40 * MIB };

/** A leader whose jobs 16 to 31 share a block. */
class Member {
  readonly play: BodyPlay;
  readonly cold = { totalBytes: 0, oldCopies: new DeadRanges(0), dead: new DeadRanges() };
  readonly done: string[] = [];
  readonly reclaimer: Reclaimer;
  private freeBytes = Infinity;
  private nowMs = 0;
  private task: (() => Promise<void>) | undefined;
  readonly space = new DiskSpace({
    self: "a",
    system: { ...realSystem, after: () => ({ cancel: () => undefined }) },
    freeSpace: async () => ({ bytes: this.freeBytes, inodes: Infinity }),
    membership: () => ({ voters: [["a", "b", "c"]] }),
    alarm: () => undefined,
  });

  constructor(version = 6) {
    const { machine } = (this.play = new BodyPlay(version));
    const writer = new BulkWriter();
    for (let job = 1; job < 32; job++) writer.add(`j${job}`, this.play.specOf({ payload: PAYLOAD }));
    const batch = writer.take();
    for (let at = 0; at < 31; at++) new Bulk(batch).setDueMs(at, machine.clockMs);
    machine.one({ kind: "createMany", key: undefined, batch });
    const noting = (what: string) => async (): Promise<void> => void this.done.push(what);
    const rewriter: ReclaimerParts["rewriter"] = {
      start: (_, task) => (this.task = task),
      checkpoint: noting("checkpoint"),
      read: async (parts) => void Array.from(parts),
      pause: async () => undefined,
      until: async (isMet) => assert.ok(isMet()),
    };
    const kv = { reclaim: noting("compaction"), writeOut: async () => undefined, tables: () => ({ folder: "", tables: [TABLE] }) };
    const { cold, space } = this;
    this.reclaimer = new Reclaimer({
      state: machine.state,
      store: { isReclaimPaced: false },
      kv,
      cold,
      bodies: { totalBytes: 0 },
      space,
      rewriter,
      wake: () => undefined,
    });
  }

  add(command: Command): void {
    this.done.push(command.kind);
    this.play.machine.entry([command]);
  }

  /** Returns what the round did. */
  async round(freeMib: number): Promise<string[]> {
    [this.freeBytes, this.task] = [freeMib * MIB, async () => undefined];
    await this.space.watch();
    this.reclaimer.look((this.nowMs += spaceLimits.tidyMs), this);
    await this.task();
    return this.done.splice(0);
  }
}

test("H49h: only on a low disk, a block loses the payloads of its departed jobs, once for each loss", async () => {
  const member = new Member();
  const payloads = (): number => Math.floor((member.play.machine.state.cold.get(coldKeys.definitionBlock(1))?.length ?? 0) / 10_000);
  member.play.run("j17", "completed", "1");
  assert.deepEqual([await member.round(1_000), payloads()], [[], 16]);
  assert.deepEqual([await member.round(200), await member.round(200), payloads()], [["scrubRows", "checkpoint"], [], 15]);
  member.play.run("j20", "failed");
  assert.deepEqual([await member.round(200), payloads()], [["scrubRows", "checkpoint"], 14]);
  member.play.restart();
  for (const jobId of ["j17", "j18", "j20"]) assert.equal((await member.play.job(jobId))?.spec.payload, PAYLOAD);
});

test("H49h: after a step, archiving waits and starts slow down until its room is back", async () => {
  const member = new Member();
  const { reclaimer, cold, play } = member;
  play.machine.state.jobs.pool.park(1);
  const archiving = new Archiving(play.machine.state, limits, undefined, 0, reclaimer);
  cold.totalBytes += 100 * MIB;
  assert.deepEqual([await member.round(1_000), archiving.isReady(0), reclaimer.startsMax(0)], [[], true, Infinity]);
  await member.round(80);
  reclaimer.planned(Uint32Array.from({ length: 16 }, (_, at) => 2 + at));
  assert.equal(Math.round((archiving.command(0, 0)?.most ?? 0) / 50), 5, "a quarter of 10 MiB");
  cold.totalBytes += 10 * MIB;
  cold.oldCopies.add("x/def/1", 10 * MIB);
  assert.deepEqual([archiving.command(0, 5), reclaimer.mayFile, reclaimer.startsMax(1_000)], [undefined, false, 17]);
  cold.totalBytes += MIB;
  assert.deepEqual([reclaimer.startsMax(1_499), reclaimer.startsMax(1_500)], [0, 17]);
  assert.deepEqual(
    [await member.round(80), archiving.isReady(0), reclaimer.startsMax(0) > 200],
    [["checkpoint", "compaction"], true, true],
  );
  for (const node of play.machine.state.nodes.rows) node.running = 1_000;
  assert.deepEqual([reclaimer.startsMax(1_999), reclaimer.startsMax(2_000)], [0, 17], "a step of payloads is running");
});

test("H49h: starts slow down only for the payloads that they move, and only if the cluster needs the low disk", async () => {
  const member = new Member();
  const { reclaimer, space, play } = member;
  const plan = (job: number): void => reclaimer.planned(new Uint32Array(16).fill(job));
  play.create("tick", play.specOf({ schedule: { kind: "every", everyMs: 1_000, anchorMs: 0 }, payload: PAYLOAD }));
  for (const node of play.machine.state.nodes.rows) node.running = 1_000;
  space.heard("b", [10 * MIB, true, false]);
  await member.round(1_000);
  plan(2);
  assert.equal(reclaimer.startsMax(1_000), Infinity);
  space.heard("c", [10 * MIB, true, false]);
  assert.deepEqual([reclaimer.startsMax(1_000), reclaimer.startsMax(1_001)], [17, 0]);
  plan(play.machine.job("tick"));
  assert.ok(reclaimer.startsMax(1_001) > 200);
});

test("H49h: a compaction that doesn't fit waits for room, and so does all work but runs", async () => {
  const member = new Member();
  const { reclaimer, cold } = member;
  cold.oldCopies.add("x/def/1", 10 * MIB);
  for (const freeMib of [20, 35])
    assert.deepEqual([await member.round(freeMib), reclaimer.mustWait, reclaimer.startsMax(0) > 16], [[], true, true]);
  assert.deepEqual([await member.round(45), reclaimer.mustWait], [["compaction"], false]);
});

test("a long compaction is cut into pieces that cover its span", () => {
  const tables = ["f", "b", "d", "c", "e", "z"].map((key) => ({ ...TABLE, from: key, to: key }));
  const pieces = piecesOf(tables, { from: "a", to: "g" }, 2 * TABLE.bytes);
  assert.equal(pieces.map(({ from, to }) => from + to).join(), "ac,ce,eg");
});
