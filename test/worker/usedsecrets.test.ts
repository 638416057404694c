// Tests how attempts use secrets:
// - An attempt receives the secrets that its job refers to.
// - If a secret is missing, the error names it.
// - An attempt's outcome never contains a secret's value.

import assert from "node:assert/strict";
import { test } from "node:test";
import { alertPayload } from "../../src/worker/alerts/webhook.ts";
import { parseRequest } from "../../src/worker/request.ts";
import { commandOf } from "../../src/worker/shell/command.ts";
import { checkReferences } from "../../src/worker/secrets/references.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import type { Executor, RunOutcome } from "../../src/worker/executor.ts";
import { runnerWith, settled, startBatch } from "./fixtures.ts";

const VALUE = "sk_live_12345678";
const vault = new Vault();
vault.take(["k".repeat(43)]);
const sealed = vault.encrypt("default", "stripe", VALUE, new Uint8Array(12));

/** An executor that resolves its environment like a shell job, and passes the secret's value to `leak`. */
function leakingExecutor(leak: (value: string) => RunOutcome | Promise<RunOutcome>): Executor {
  return { type: "shell", validate: () => undefined, run: (context) => leak(commandOf(context).env["KEY"] ?? "") };
}

async function outcomeOf(executor: Executor, name: string, secrets: Record<string, string> | undefined, own = vault) {
  const { runner, rows } = runnerWith([executor], 100, own);
  const payload = { command: "x", env: { KEY: { $secret: name, prefix: "Bearer " } } };
  runner.start(startBatch([{ sequence: 1, token: 1, type: "shell", details: { payload, ...(secrets && { secrets }) } }]));
  await settled();
  const [row] = rows();
  return [row?.outcome, row?.error];
}

test("errors and results show the name in place of the value, whether they come at once, later or are thrown", async () => {
  const masked = "used Bearer [secret stripe]";
  const ways: readonly ((value: string) => RunOutcome | Promise<RunOutcome>)[] = [
    (value) => ({ ok: false, error: `used ${value}` }),
    async (value) => ({ ok: false, error: `used ${value}` }),
    (value) => {
      throw new Error(`used ${value}`);
    },
    (value) => Promise.reject(new Error(`used ${value}`)),
  ];
  for (const way of ways) assert.deepEqual(await outcomeOf(leakingExecutor(way), "stripe", { stripe: sealed }), ["failed", masked]);
  const kept = await outcomeOf(
    leakingExecutor(async (value) => ({ ok: true, result: JSON.stringify({ value }) })),
    "stripe",
    { stripe: sealed },
  );
  assert.deepEqual(kept, ["completed", '{"value":"Bearer [secret stripe]"}']);
});

test("a missing secret fails the attempt before it starts, and is named", async () => {
  const never = leakingExecutor(() => assert.fail("it ran"));
  const other = new Vault();
  other.take(["o".repeat(43)]);
  const table = [
    [undefined, vault, /the secret stripe doesn't exist/],
    [{ another: sealed }, vault, /the secret stripe in default doesn't exist/],
    [{ stripe: sealed }, other, /the secret stripe in default was encrypted with a different cluster key: set it again/],
  ] as const;
  for (const [secrets, own, message] of table) {
    const [outcome, error] = await outcomeOf(never, "stripe", secrets, own);
    assert.equal(outcome, "failed");
    assert.match(error ?? "", message);
  }
});

test("a node that does not have the cluster's key yet gives the attempt back", async () => {
  const never = leakingExecutor(() => assert.fail("it ran"));
  assert.equal((await outcomeOf(never, "stripe", { stripe: sealed }, new Vault()))[0], "not_started");
});

test("secret references are allowed only in supported fields", () => {
  const it = { $secret: "a" };
  checkReferences("http", { url: "x", headers: { a: it }, sign: [it], body: { a: [1, null] } });
  checkReferences("shell", { env: { A: it } });
  // Handler payloads aren't checked, because only the handler interprets them.
  checkReferences("greet", { data: it });
  const table: readonly (readonly [string, unknown, string])[] = [
    ["http", { method: it }, "payload.method"],
    ["http", { body: { a: [1, it] } }, "payload.body.a.1"],
    ["http", { env: { A: it } }, "payload.env.A"],
    ["shell", { argv: ["x", it] }, "payload.argv.1"],
    ["shell", { stdin: it }, "payload.stdin"],
    ["http", it, "payload"],
  ];
  for (const [type, payload, field] of table) assert.throws(() => checkReferences(type, payload), { code: "unprocessable", field });
});

test("the request of an alert has its secrets, too", () => {
  const news = { events: [], more: 1 };
  const headers = { authorization: { $secret: "chat", prefix: "Bearer " } };
  const payload = { url: "https://example.com/", headers, sign: { $secret: "hook" } };
  const request = parseRequest(alertPayload(payload, news, "a-1"), (name) => `value of ${name}`);
  assert.deepEqual([request.headers["authorization"], request.signers], ["Bearer value of chat", ["value of hook"]]);
});
