// Tests that an attempt's outcome follows the job's rules for exit codes and HTTP statuses. The rules don't apply if Pawl itself stopped
// the attempt.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { openEngine } from "../../src/worker/container/discovery.ts";
import type { RunContext } from "../../src/worker/executor.ts";
import { httpExecutor } from "../../src/worker/http.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import { temporaryFolder } from "../support/processes.ts";
import { FakeEngine } from "./engine.ts";
import { HandMade, ProcessSystem, TestSystem, contextOf, runnerWith, silent, startBatch, stopBatch } from "./fixtures.ts";
import { commandContext, shellIn } from "./shellparts.ts";

const codes = "75=retry 100=ok 3=give-up 1=warn 0=retry";
const byExitCode = [
  [100, { ok: true }],
  [1, { ok: true, warning: "exit code 1" }],
  [3, { ok: false, error: "exit code 3, which this job doesn't retry", isFinal: true }],
  [75, { ok: false, error: "exit code 75" }],
  [9, { ok: false, error: "exit code 9" }],
  [0, { ok: false, error: "exit code 0, which this job counts as a failure" }],
] as const;

test("a command", async (t) => {
  const shell = shellIn(temporaryFolder(t), new ProcessSystem());
  const run = (command: string, given: Partial<RunContext>) => shell.run(commandContext({ command }, given).context);
  for (const [code, outcome] of byExitCode) assert.deepEqual(await run(`exit ${code}`, { codes }), outcome);
  const kept = await run('echo 7 > "$PAWL_RESULT"; exit 1', { codes, keepsResult: true });
  assert.deepEqual(kept, { ok: true, result: "7", warning: "exit code 1" });
  assert.deepEqual(await run("kill -9 $$", { codes: "other=ok" }), { ok: false, error: "killed by SIGKILL" });
  const stop = new AbortController();
  const stopped = { codes: "other=ok", signal: stop.signal, output: { write: () => stop.abort() } };
  assert.deepEqual(await run("trap 'exit 1' TERM; echo up; while :; do sleep 0.05; done", stopped), { ok: false, error: "exit code 1" });
});

test("a container", async (t) => {
  const engine = await new FakeEngine().open();
  t.after(() => engine.close());
  const executor = await openEngine({ socket: engine.socket, mounts: [] }, temporaryFolder(t), new ProcessSystem(), silent);
  const run = (command: string[], given: Partial<RunContext>) => executor.run(contextOf({ image: "tool:1", command }, given).context);
  for (const [code, outcome] of byExitCode) assert.deepEqual(await run(["exit", String(code)], { codes }), outcome);
  assert.deepEqual(await run(["hog"], { codes: "other=ok" }), { ok: false, error: "exit code 137" });
});

test("a request", async (t) => {
  const server = createServer(({ url = "" }, response) => {
    response.writeHead(Number(url.slice(1, 4)), { "retry-after": "7", "content-length": 2 });
    if (url.endsWith("cut")) response.write("4", () => response.destroy());
    else response.end("42");
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const executor = httpExecutor({ system: new TestSystem(), allowAddresses: ["127.0.0.0/8"] });
  t.after(() => {
    executor.close?.();
    server.close();
  });
  const run = (path: string, rules: string, more: object = {}, keepsResult = false) => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}`;
    return executor.run(contextOf({ url, ...more }, { codes: rules, keepsResult }).context);
  };
  const rules = "404=ok 207=warn 4xx=give-up 429=retry";
  const asks = "the target asked to wait 7 s";
  assert.deepEqual([await run("200", rules), await run("404", rules)], [{ ok: true }, { ok: true }]);
  assert.deepEqual(await run("207", rules, {}, true), { ok: true, result: "42", warning: "HTTP 207" });
  assert.deepEqual(await run("429", rules), { ok: false, error: `HTTP 429: ${asks}`, waitMs: 7_000 });
  const gaveUp = { ok: false, error: `HTTP 410, which this job doesn't retry: ${asks}`, isFinal: true };
  assert.deepEqual([await run("410", rules), await run("410cut", rules)], [gaveUp, gaveUp]);
  assert.equal((await run("404cut", rules)).ok, false);
  const expecting = { expected_status: [201, 410] };
  const outcomes = await Promise.all(["201", "200", "410"].map(async (path) => run(path, "410=warn other=give-up", expecting)));
  assert.deepEqual(
    outcomes.map((each) => (each.ok ? (each.warning ?? "ok") : each.isFinal)),
    ["ok", true, "HTTP 410"],
  );
});

test("the runner reports a warning with the whole masked result, and a cancellation before giving up", async () => {
  const vault = new Vault();
  vault.take(["k".repeat(43)]);
  const secrets = { db: vault.encrypt("default", "db", "password-1234", new Uint8Array(12)) };
  const hand = new HandMade();
  const { runner, rows } = runnerWith([hand], 100, vault);
  runner.start(startBatch([1, 2, 3].map((n) => ({ sequence: n, token: n, type: "hand", details: { payload: {}, secrets } }))));
  runner.stop(stopBatch(3, 3));
  const long = "x".repeat(2_000);
  await hand.end(0, { ok: true, warning: "exit code 1", result: `"${long}password-1234"` });
  for (const at of [1, 2]) await hand.end(at, { ok: false, error: "no", isFinal: true });
  const expected = [
    ["warned", `exit code 1\n"${long}[secret db]"`],
    ["gaveUp", "no"],
    ["cancelled", "no"],
  ];
  assert.deepEqual(
    rows().map(({ outcome, error }) => [outcome, error]),
    expected,
  );
});
