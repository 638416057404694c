// Tests how the runner handles steps, using a scripted log. The behavior that handlers see is tested in test/library/steps.test.ts.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { StepWrite } from "../../src/definition/steps.ts";
import { handlerExecutor, type Handler } from "../../src/worker/plugin.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import { allRefused, type StoreVerdicts } from "../../src/handler/step-batches.ts";
import { runnerWith, settled, startBatch, type Start } from "./fixtures.ts";
import { PROMOTION, type WorkflowAtStart, type WorkflowNews } from "../../src/definition/workflows.ts";
import { GiveUp } from "../../src/handler/errors.ts";

const vault = new Vault();
vault.take(["k".repeat(43)]);

const retry = { maxAttempts: 3, backoff: "fixed", initialMs: 1_000, maxMs: 1_000, multiplier: 1, jitter: 0 } as const;
const WORKFLOW: WorkflowAtStart = { retry, timeoutMs: 60_000, waits: [], failures: 0 };

/** What the cluster answers to each run's first write. */
function newsFor(writes: readonly StepWrite[], more: Partial<WorkflowNews> = {}): StoreVerdicts {
  return writes.map(({ step }, at) => {
    const outcomes = step?.kind === "step" || step?.kind === "failure" ? [{ name: step.name, kind: step.kind }] : [];
    return { at, from: 0, count: outcomes.length, outcomes, ...more };
  });
}

function running(handler: Handler, details: Start["details"] = {}, count = 1) {
  const { runner, system, rows, log } = runnerWith([handlerExecutor("job", handler)], 100, vault);
  const sent: ({ writes: readonly StepWrite[] } & PromiseWithResolvers<StoreVerdicts>)[] = [];
  log.storeSteps = (writes) => {
    if (writes.every(({ step }) => step === PROMOTION)) return Promise.resolve(newsFor(writes, { workflow: WORKFLOW }));
    const answer = Promise.withResolvers<StoreVerdicts>();
    sent.push({ writes, ...answer });
    return answer.promise;
  };
  const starts = Array.from({ length: count }, (_, i) => ({ sequence: i + 1, token: i + 1, type: "job", details }));
  runner.start(startBatch(starts));
  const outcomes = async (afterMs = 0): Promise<string[]> => {
    for (const ms of [0, 0, 0, afterMs, 0, 0]) await settled().then(() => (system.advance(ms), system.turn()));
    return rows().map(({ outcome }) => outcome);
  };
  return { runner, sent, outcomes };
}

test("steps of one turn share a write, which is repeated through a failover", async () => {
  const { sent, outcomes } = running(({ step }) => step("a", () => 1).catch(() => undefined), {}, 2);
  await outcomes();
  sent[0]?.reject(new Error("no leader"));
  assert.deepEqual([await outcomes(100), sent.map(({ writes }) => writes.length)], [[], [2, 2]]);
  sent[1]?.resolve([...allRefused([0]), ...newsFor(sent[1].writes).slice(1)]);
  assert.deepEqual((await outcomes()).sort(), ["cancelled", "completed"]);
});

test("large values are spread over several writes", async () => {
  const { sent, outcomes } = running(({ step }) => step("a", () => "x".repeat(60_000)), {}, 3);
  await outcomes();
  assert.deepEqual(
    sent.map(({ writes }) => writes.length),
    [2, 1],
  );
});

test("no function runs before the run has room", async () => {
  const keys: string[] = [];
  const handler: Handler = ({ step }) => Promise.all(["a", "b"].map((name) => step(name, ({ key }) => keys.push(key))));
  const { sent, outcomes } = running(handler, { steps: { key: "root", stored: [], mustAsk: true } }, 2);
  await outcomes();
  assert.deepEqual([keys.length, sent[0]?.writes.map(({ step }) => step)], [0, [undefined, undefined]]);
  sent[0]?.resolve(allRefused([0]));
  await outcomes();
  assert.deepEqual(keys, ["root:a", "root:b"]);
});

test("a stored failure has its secrets masked", async () => {
  const secret = 'sk_"live"_12345678';
  const secrets = { stripe: vault.encrypt("default", "stripe", secret, new Uint8Array(12)) };
  const handler: Handler = ({ step, sleep }) => step("a", () => Promise.reject(new GiveUp(`bad ${secret}`))).catch(() => sleep("b", 1));
  const { sent, outcomes } = running(handler, { secrets });
  assert.deepEqual(
    [await outcomes(), sent[0]?.writes[0]?.step?.value],
    [[], '{"tries":1,"name":"GiveUp","message":"bad [secret stripe]","final":true}'],
  );
});

test("a step that a shutdown cuts off isn't stored, and a handler that swallows its error hasn't completed", async () => {
  const { runner, sent, outcomes } = running(async ({ step, signal }) => {
    for (const name of ["a", "b"]) await step(name, () => once(signal, "abort").then(() => signal.throwIfAborted())).catch(() => undefined);
  });
  const leaving = runner.giveBack();
  await outcomes();
  for (const { resolve } of sent) resolve([]);
  await leaving;
  const stored = sent.flatMap(({ writes }) => writes.filter(({ step }) => step?.kind !== "fault"));
  assert.deepEqual([await outcomes(), stored], [["not_started"], []]);
});

test("a suspended handler is garbage collected, even if its context is kept", async () => {
  const kept: unknown[] = [];
  let local: WeakRef<object> | undefined;
  const { runner, sent, outcomes } = running(async (context) => {
    const value = {};
    local = new WeakRef(value);
    kept.push(context);
    await context.sleep("rest", "3d");
    return value;
  });
  await outcomes();
  sent[0]?.resolve(newsFor(sent[0].writes));
  assert.deepEqual([await outcomes(), runner.isBusy], [["snoozed"], false]);
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  assert.deepEqual([local?.deref(), kept.length], [undefined, 1]);
});
