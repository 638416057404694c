// Tests how `pawl start` handles a full disk: it either restarts the node or gives up. test/process/lasting.test.ts uses a real disk.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Restarter, outlastingFullDisks, type Life } from "../../src/threads/restarts.ts";
import { diskReserve, limits } from "../../src/limits.ts";
import { TestSystem } from "../api/harness.ts";

const noSpace = new Error("IO error: 000005.log: No space left on device");
const never = new Promise<never>(() => undefined);

function machine(failure: Error, inodes: number, discarded = Promise.resolve()) {
  const system = new TestSystem();
  const events: string[] = [];
  const disk: { inodes: number; startError?: Error | undefined } = { inodes };
  const lifeOf = (failed: Promise<unknown>): Life => ({
    failed,
    apiAddress: "",
    isAnswering: () => true,
    isLogStuck: () => false,
    isBusy: () => false,
    abandon: () => undefined,
    stop: async () => void events.push("stop"),
    discard: () => discarded.then(() => void events.push("discard")),
  });
  const start = async (): Promise<Life> => {
    events.push("start");
    if (disk.startError !== undefined) throw disk.startError;
    return lifeOf(never);
  };
  const node = outlastingFullDisks(lifeOf(Promise.resolve(failure)), {
    system,
    start,
    after: "full_disk",
    freeSpace: async () => ({ bytes: 1e12, inodes: disk.inodes }),
    openDoor: async () => undefined,
    complain: () => undefined,
  });
  const ended = (error: unknown): void => void events.push(`ended: ${(error as Error).message}`);
  node.failed.then(ended, ended);
  /** Advances the clock by a few minutes and returns the events that occurred. */
  const next = async (): Promise<string[]> => {
    for (let round = 0; round < 10; round++) {
      await new Promise<void>((resolve) => system.soon(resolve));
      system.advance(limits.stopMaxMs);
    }
    return events.splice(0);
  };
  return { node, disk, next };
}

test("it waits for free space, and for more if a restart runs out again", async () => {
  const { node, disk, next } = machine(noSpace, 0);
  assert.deepEqual(await next(), ["discard"]);
  Object.assign(disk, { inodes: diskReserve.minInodes / 8, startError: noSpace });
  assert.deepEqual(await next(), ["start"]);
  Object.assign(disk, { inodes: diskReserve.minInodes / 4, startError: undefined });
  assert.deepEqual(await next(), ["start"]);
  await node.stop();
  assert.deepEqual(await next(), ["stop"]);
});

test("a stop ends the wait, and starts nothing", async () => {
  const { node, disk, next } = machine(noSpace, 0);
  await next();
  disk.inodes = diskReserve.minInodes;
  assert.deepEqual(await Promise.all([node.stop(), next()]), [undefined, []]);
});

test("the process exits on other failures, ENOSPC with free space, damaged data or a hung shutdown", async () => {
  assert.deepEqual(await machine(new Error("EIO"), 0).next(), ["ended: EIO"]);
  assert.deepEqual(await machine(noSpace, diskReserve.minInodes).next(), [`ended: ${noSpace.message}`]);
  assert.deepEqual(await machine(noSpace, 0, never).next(), ["ended: the data directory's disk is full (0 inodes free, see `df -i`)"]);
  const { disk, next } = machine(noSpace, 0);
  await next();
  Object.assign(disk, { inodes: diskReserve.minInodes, startError: new Error("damaged") });
  assert.deepEqual(await next(), ["start", "ended: damaged"]);
});

test("an embedded node restarts once its handlers have ended, and backs off while that fails", async () => {
  const system = new TestSystem();
  const startsMs: number[] = [];
  const [beganMs, done] = [system.monotonicMs(), async (): Promise<undefined> => undefined];
  const isBusy = (): boolean => system.monotonicMs() - beganMs < 60_000;
  const probes = { isBusy, isAnswering: () => true, isLogStuck: () => false };
  const life: Life = { ...probes, apiAddress: "", failed: Promise.resolve(new Error("odd")), abandon: () => {}, stop: done, discard: done };
  const restarter = new Restarter({
    system,
    after: "any_failure",
    start: async () => (startsMs.push(system.monotonicMs() - beganMs) === 1 ? life : Promise.reject(new Error("odd"))),
    freeSpace: async () => ({ bytes: 1e12, inodes: 1e6 }),
    openDoor: done,
    complain: () => undefined,
  });
  await restarter.start();
  void restarter.lastFailure();
  for (let round = 0; round < 260; round++) {
    await new Promise<void>((resolve) => system.soon(resolve));
    system.advance(500);
  }
  assert.deepEqual(startsMs, [0, 60_500, 61_500, 63_500, 67_500, 75_500, 91_500, 121_500]);
  await restarter.stop();
});
