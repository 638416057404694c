import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { CallerTurns, CallerWindows } from "../../src/system/turns.ts";

await test("costly pieces get a turn each, in order, and another caller waits for only one of them", async () => {
  let [nowMs, turnBeganMs, longestMs] = [0, 0, 0];
  const soon = (run: () => void): void =>
    void setImmediate(() => {
      turnBeganMs = nowMs;
      run();
    });
  const turns = new CallerTurns({ monotonicMs: () => nowMs, soon }, limits.callersTurnMs);
  const done: string[] = [];
  const piece = async (caller: number, name: string, tookMs: number): Promise<void> => {
    await turns.enqueue(caller);
    // Work can begin some promises later.
    await Promise.resolve();
    nowMs += tookMs;
    longestMs = Math.max(longestMs, nowMs - turnBeganMs);
    done.push(name);
  };
  const costly = Array.from({ length: 20 }, (_, at) => `costly ${at}`);
  await Promise.all([...costly.map((name) => piece(1, name, 3 * limits.callersTurnMs)), piece(2, "cheap", 0)]);
  assert.deepEqual(done, costly.toSpliced(1, 0, "cheap"));
  assert.equal(longestMs, 3 * limits.callersTurnMs);
});

await test("a caller has only a few pieces under way, also after a failure, and another caller doesn't wait for them", async () => {
  const windows = new CallerWindows(2);
  const begun = new Map<string, PromiseWithResolvers<void>>();
  const run = (caller: number, name: string): Promise<unknown> =>
    windows.run(caller, () => begun.getOrInsert(name, Promise.withResolvers()).promise).catch(() => undefined);
  const [first] = [run(1, "a"), run(1, "b"), run(1, "c"), run(1, "d"), run(2, "other")];
  assert.deepEqual([...begun.keys()], ["a", "b", "other"]);
  begun.get("a")?.reject(new Error("the caller has left"));
  await first;
  void run(1, "e");
  assert.deepEqual([...begun.keys()], ["a", "b", "other", "c"]);
});
