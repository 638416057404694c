// Tests how each job type receives upstream results and returns its own result.

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import type { UpstreamRun } from "../../src/jobs/about.ts";
import type { Executor, RunContext } from "../../src/worker/executor.ts";
import { limits } from "../../src/limits.ts";
import { httpExecutor } from "../../src/worker/http.ts";
import { handlerExecutor, type HandlerContext } from "../../src/worker/plugin.ts";
import { followedRun } from "../../src/handler/context.ts";
import { upstreamHeader } from "../../src/worker/upstream.ts";
import { ProcessSystem, TestSystem, contextOf } from "./fixtures.ts";
import { commandContext, shellIn } from "./shellparts.ts";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "pawl-handed-"));
after(() => fs.rmSync(folder, { recursive: true, force: true }));

const upstream: UpstreamRun[] = [
  { jobId: "extract", executionId: "x-1", status: "completed", result: '{"rows":7}' },
  { jobId: "cleanup", status: "failed" },
];
const upstreamJson = [
  { job_id: "extract", execution_id: "x-1", status: "completed", result: { rows: 7 } },
  { job_id: "cleanup", execution_id: null, status: "failed" },
];
const news = { events: [{ event: "failed", atMs: 0, jobId: "load", text: "$(touch x); `id` \"'" } as const], more: 2 };
const alertText = "load failed at 1970-01-01T00:00:00.000Z: $(touch x); `id` \"'\nand 2 more";

const omitted = (why: string) => [{ ok: true, warning: `result omitted: ${why}` }, `warn result omitted: ${why}\n`];

async function outcomeOf(executor: Executor, payload: unknown, overrides: Partial<RunContext>) {
  const { context, text } = commandContext(payload, overrides);
  return { outcome: await executor.run(context), log: text("log"), stdout: text("stdout") };
}

test("a command reads its upstream runs and writes its result", async () => {
  const shell = shellIn(folder, new ProcessSystem());
  const run = (command: string, overrides: Partial<RunContext> = {}) => outcomeOf(shell, { command }, { keepsResult: true, ...overrides });
  const followed = await run('printf %s "$PAWL_UPSTREAM"; echo "{\\"a\\": 1}" > "$PAWL_RESULT"', { upstream });
  assert.deepEqual([JSON.parse(followed.stdout), followed.outcome], [upstreamJson, { ok: true, result: '{"a":1}' }]);
  assert.deepEqual((await run('echo done > "$PAWL_RESULT"')).outcome, { ok: true, result: '"done\\n"' });
  assert.deepEqual(await run("true"), { outcome: { ok: true }, log: "", stdout: "" });
  assert.deepEqual((await run('echo 1 > "$PAWL_RESULT"; exit 3')).outcome, { ok: false, error: "exit code 3" });
  const large = await run('head -c 300000 /dev/zero | tr "\\0" x > "$PAWL_RESULT"');
  assert.deepEqual([large.outcome, large.log], omitted("300002 bytes as JSON, but the limit is 262144"));
  const odd = await run('mkfifo "$PAWL_RESULT"');
  assert.deepEqual([odd.outcome, odd.log], omitted("$PAWL_RESULT is not a regular file"));
  assert.deepEqual(
    fs.readdirSync(path.join(folder, "pipes")).filter((name) => name.startsWith("result")),
    [],
  );
  assert.equal((await run('echo "${PAWL_RESULT-none}${PAWL_UPSTREAM-none}"', { keepsResult: false })).stdout, "nonenone\n");
});

test("an alert's text reaches a command through variables and input alone", async () => {
  const shell = shellIn(folder, new ProcessSystem());
  const payload = { command: 'printf "%s\\n" "$PAWL_TEXT" "$PAWL_TITLE" "$MINE"; cat', env: { MINE: "<{{title}}>" }, stdin: "{{text}}" };
  const { stdout } = await outcomeOf(shell, payload, { news });
  assert.equal(stdout, `${alertText}\nload failed, and 2 more\n<load failed, and 2 more>\n${alertText}`);
  const events = await outcomeOf(shell, { argv: ["printenv", "PAWL_EVENTS"] }, { news });
  assert.deepEqual(JSON.parse(events.stdout), {
    events: [{ event: "failed", at: "1970-01-01T00:00:00.000Z", job_id: "load", text: news.events[0]?.text }],
    more: 2,
  });
  const refused = { code: "unprocessable", field: "payload.command", message: /could be executed: write "\$PAWL_TEXT" instead/ };
  await assert.rejects(async () => shell.run(commandContext({ command: "echo '{{text}}'" }, { news }).context), refused);
  assert.throws(() => shell.validate({ command: "echo '{{text}}'" }, true), refused);
  shell.validate({ command: "echo '{{text}}'" });
  assert.equal((await outcomeOf(shell, { command: "echo '{{text}}'" }, {})).stdout, "{{text}}\n");
});

test("a handler gets upstream results, and its result is kept", async () => {
  const seen: HandlerContext[] = [];
  const returning = (value: unknown) => handlerExecutor("mine", (context) => (seen.push(context), value));
  const { outcome } = await outcomeOf(returning({ a: 1 }), { say: "{{title}}" }, { keepsResult: true, upstream, news });
  assert.deepEqual(outcome, { ok: true, result: '{"a":1}' });
  assert.deepEqual(seen[0]?.upstream, [
    { jobId: "extract", executionId: "x-1", status: "completed", result: { rows: 7 } },
    { jobId: "cleanup", status: "failed" },
  ]);
  const title = "load failed, and 2 more";
  const details = alertText.replace("1970-01-01T00:00:00.000Z", "1970-01-01 00:00:00 UTC");
  assert.deepEqual([seen[0]?.payload, seen[0]?.news], [{ say: title }, { title, text: alertText, details, runs: [], ...news }]);
  assert.deepEqual((await outcomeOf(returning(5), null, {})).outcome, { ok: true });
  const circular: unknown[] = [];
  circular.push(circular);
  const odd = await outcomeOf(returning(circular), null, { keepsResult: true });
  assert.deepEqual([odd.outcome, odd.log], omitted("JSON can't represent a BigInt or a circular reference"));
});

test("HTTP: sends upstream ids, keeps the response", async (t) => {
  const executor = httpExecutor({ system: new TestSystem(), allowAddresses: ["127.0.0.0/8"] });
  const requests: http.IncomingMessage[] = [];
  const server = http.createServer((request, response) => {
    requests.push(request);
    const large = request.url === "/large" ? `[${" ".repeat(4 * limits.largeValueMaxBytes)}]` : undefined;
    response.end(large ?? { "/json": '{ "rows": 7 }', "/text": "fine ☃" }[request.url ?? ""]);
  });
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    executor.close?.();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const run = async (url: string, overrides: Partial<RunContext> = {}) => {
    const { context, text } = contextOf({ url: `http://127.0.0.1:${port}${url}` }, { keepsResult: true, ...overrides });
    return [await executor.run(context), text("log")];
  };
  assert.deepEqual(await run("/json", { upstream }), [{ ok: true, result: '{"rows":7}' }, ""]);
  assert.equal(requests[0]?.headers["pawl-upstream"], "x-1");
  assert.deepEqual(await run("/text"), [{ ok: true, result: '"fine ☃"' }, ""]);
  assert.deepEqual(await run("/empty"), [{ ok: true }, ""]);
  assert.deepEqual(await run("/large"), omitted(`the response is too large (${4 * limits.largeValueMaxBytes + 2} bytes)`));
  assert.deepEqual(await run("/json", { keepsResult: false }), [{ ok: true }, ""]);
  assert.equal(requests.at(-1)?.headers["pawl-upstream"], undefined);
});

test("a truncated fan-in is always marked as such", async () => {
  const run = { status: "completed", result: JSON.stringify("r".repeat(200)) };
  const many = Array.from({ length: 1_000 }, (_, n) => ({ ...run, jobId: `job-${n}`, executionId: `x-${n}` }));
  const shell = shellIn(folder, new ProcessSystem());
  const printed = async (command: string) => (await outcomeOf(shell, { command }, { upstream: many })).stdout;
  assert.match(await printed("printenv PAWL_UPSTREAM"), /^too large.*PAWL_UPSTREAM_FILE/);
  assert.equal(await printed(`tr , '\\n' < "$PAWL_UPSTREAM_FILE" | grep -c '"result"'`), "1000\n");
  assert.deepEqual(
    fs.readdirSync(path.join(folder, "pipes")).filter((name) => name.startsWith("upstream")),
    [],
  );
  assert.match(upstreamHeader(many), /^x-0, .*\d, truncated$/);
  assert.ok(upstreamHeader(many).length <= limits.upstreamHeaderMaxBytes);
});

test("a handler can't take an omitted result for an absent one", () => {
  const run = followedRun({ jobId: "big", status: "completed", resultOmitted: "5002 bytes" });
  assert.equal(run.resultOmitted, "5002 bytes");
  assert.throws(() => run.result, /the result of big was omitted: 5002 bytes/);
});
