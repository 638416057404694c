// Runs the shared tests in engine-contract.ts against the mock engine. Also tests engine crashes, which only a mock can time exactly.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { until } from "../support/processes.ts";
import { contract, executorOn, WAIT_MS, type TestEngine } from "./engine-contract.ts";
import { FakeEngine } from "./engine.ts";

async function mock(t: TestContext, kind: TestEngine["kind"]): Promise<TestEngine & { readonly engine: FakeEngine }> {
  const engine = await new FakeEngine(kind).open();
  t.after(() => engine.close());
  const images = { repository: "tool", privateRepository: "ghcr.io/acme/tool", login: "ann:right:one" };
  return {
    ...images,
    kind,
    engine,
    socket: engine.socket,
    crash: async () => engine.crash(),
    restart: async () => void (await engine.open()),
  };
}

for (const kind of ["Docker", "Podman"] as const) {
  test(`the mock of ${kind} keeps the contract`, async (t) => {
    const target = await mock(t, kind);
    for (const [name, check] of Object.entries(contract)) await t.test(name, (inner) => check(inner, target));
  });
}

test("a run is handed back only if the engine crashed before it was asked to start the container", async (t) => {
  const target = await mock(t, "Docker");
  const { join, start, offers } = await executorOn(t, target);
  join();
  for (const [request, isLost] of Object.entries({ create: false, archive: false, attach: false, start: true, wait: true })) {
    target.engine.crashesAt = request;
    const outcome = await start({ command: ["stay"] }).outcome;
    assert.deepEqual(["isLost" in outcome, "isGivenBack" in outcome, offers.at(-1)], [isLost, !isLost, false], request);
    await target.restart();
    await until("the type is offered again", WAIT_MS, () => offers.at(-1));
    assert.equal(target.engine.containers.size, 0);
  }
});

test("a container that is still running hasn't succeeded, even if the wait for it ends", async (t) => {
  const target = await mock(t, "Podman");
  const { outcome } = (await executorOn(t, target)).start({ command: ["stay"] });
  const container = await until("Pawl waits", WAIT_MS, () => [...target.engine.containers.values()].find(({ waiting }) => waiting[0]));
  container.output?.end();
  container.waiting.pop()?.();
  assert.deepEqual(await outcome, { ok: false, error: "Docker or Podman stopped waiting for the container", isLost: true });
});
