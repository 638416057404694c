// What becomes of a handler that is still executing when its attempt is stopped (H7).

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineJob } from "../../src/library/index.ts";
import { testPawl } from "../../src/testing/index.ts";

type Work = (signal: AbortSignal, outlast: () => Promise<void>) => Promise<unknown>;

const listener = (): void => undefined;
const FINISHED: Readonly<Record<string, Work>> = {
  "ignores its signal": (_, outlast) => outlast(),
  "checked it in time": (signal, outlast) => (signal.throwIfAborted(), outlast()),
  "has stopped listening": (signal, outlast) => {
    signal.addEventListener("abort", listener);
    signal.removeEventListener("abort", listener);
    return outlast();
  },
};
const CUT_SHORT: Readonly<Record<string, Work>> = {
  "is listening": (signal, outlast) => (signal.addEventListener("abort", listener), outlast()),
  "has set onabort": (signal, outlast) => (Reflect.set(signal, "onabort", listener), outlast()),
  "sees it aborted": (signal, outlast) => outlast().then(() => signal.aborted),
  "reads the reason": (signal, outlast) => outlast().then(() => String(signal.reason)),
  "swallows the reason": (signal, outlast) =>
    outlast()
      .then(() => signal.throwIfAborted())
      .catch(listener),
  "watches a derived signal": (signal, outlast) => {
    const derived = AbortSignal.any([signal]);
    return outlast().then(() => derived.aborted);
  },
  "derives a signal afterward": (signal, outlast) => outlast().then(() => AbortSignal.any([signal]).aborted),
};

for (const [cases, expected] of [
  [FINISHED, ["completed", 1]],
  [CUT_SHORT, ["failed", 3]],
] as const) {
  for (const [name, work] of Object.entries(cases)) {
    test(`a handler that ${name}, and returns after its timeout, has ${expected[0]}`, async () => {
      const job = defineJob("mail", { timeout: "1m", run: (_, { signal }): unknown => work(signal, () => pawl.delay("70s")) });
      await using pawl = await testPawl({ jobs: [job] });
      await pawl.enqueue(job);
      await pawl.advance("10m");
      const [run] = await pawl.runs();
      assert.deepEqual([run?.status, run?.attempt], expected);
    });
  }
}

test("a cancelled handler keeps its key until it ends, for up to 30 seconds", async () => {
  const writesOf = async (takes: string): Promise<string> => {
    const writes: string[] = [];
    const write = (time: string): Promise<number> => pawl.delay(time).then(() => writes.push(time));
    const job = defineJob("write", { concurrencyKey: "doc", run: write });
    await using pawl = await testPawl({ jobs: [job] });
    await pawl.enqueue(job, takes, { key: 1 });
    await pawl.advance("1s");
    await pawl.cancel(job, 1, { running: true });
    await pawl.enqueue(job, "1s", { key: 2 });
    await pawl.advance("1m");
    return writes.join();
  };
  assert.deepEqual([await writesOf("20s"), await writesOf("40s")], ["20s,1s", "1s,40s"]);
});

test("a step's late value counts unless the step has heard its timeout", async () => {
  for (const [work, expected] of [
    [FINISHED["checked it in time"], ["completed", 1]],
    [CUT_SHORT["sees it aborted"], ["failed", 3]],
  ] as const) {
    let tries = 0;
    const copy = ({ signal }: { readonly signal: AbortSignal }): unknown => (tries++, work?.(signal, () => pawl.delay("70s")));
    const job = defineJob("copy", { timeout: "1m", run: (_, { step }) => step("copy", copy) });
    await using pawl = await testPawl({ jobs: [job] });
    await pawl.enqueue(job);
    await pawl.advance("10m");
    assert.deepEqual([(await pawl.runs())[0]?.status, tries], expected);
  }
});

test("a step that returns because its handler's signal has aborted isn't stored", async () => {
  const hooks: unknown[] = [];
  const job = defineJob("copy", {
    run: (_, { step, signal }) => step("copy", (): Promise<string> => pawl.delay("1h", { signal }).then(String, () => "half")),
    onCancel: (_, { steps }) => hooks.push(steps),
  });
  await using pawl = await testPawl({ jobs: [job] });
  const { id } = await pawl.enqueue(job);
  await pawl.advance("1s");
  await pawl.cancel(id, { running: true });
  await pawl.advance("1m");
  assert.deepEqual(hooks, [{}]);
});

test("a handler that is busy after its steps keeps its key too, and completes unless it begins another step", async () => {
  for (const [goesOn, status] of [
    [false, "completed"],
    [true, "cancelled"],
  ] as const) {
    const writes: string[] = [];
    const job = defineJob("write", {
      concurrencyKey: "doc",
      async run(takes: string, { step }) {
        await step("read", () => 1);
        await pawl.delay(takes).then(() => writes.push(takes));
        if (goesOn) await step("more", () => 2);
      },
    });
    await using pawl = await testPawl({ jobs: [job] });
    const { id } = await pawl.enqueue(job, "20s");
    await pawl.advance("1s");
    await pawl.cancel(id, { running: true });
    await pawl.enqueue(job, "1s");
    await pawl.advance("25s");
    assert.deepEqual([writes, (await pawl.runs())[0]?.status], [["20s", "1s"], status]);
  }
});
