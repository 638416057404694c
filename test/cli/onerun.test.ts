// End-to-end tests of inputs, skipped runs and --after-end intervals: the CLI against a real node, with real commands and requests.

import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Client, Execution } from "../../src/client/index.ts";
import { realSystem } from "../../src/system.ts";
import { startWorker } from "../../src/workernode.ts";
import { layOut, TOKEN, until } from "../support/processes.ts";
import { folder, ranWith, type Ran } from "./helpers.ts";

type Fixture = { readonly client: Client; readonly api: string; pawl(line: string, ...more: readonly string[]): Promise<Ran> };

const YEARLY = ["--cron", "0 3 1 1 *", "--tz", "Europe/Berlin"];
const WAIT_MS = 20_000;

async function waitForEnd({ client }: Fixture, { stdout }: Ran): Promise<Execution> {
  const id = stdout.trim().split(" ").at(-1) ?? "";
  await until(`${id} ends`, WAIT_MS, async () => (await client.executions.get(id)).end_time !== null);
  return client.executions.get(id);
}

async function checkCommandInputs(t: TestContext, fixture: Fixture): Promise<void> {
  const { pawl, client } = fixture;
  const file = join(folder(t), "seen");
  const script = 'printf "%s|%s|%s" "$month" "$region" "${go-unset}" > "$0"';
  await pawl("job add --id report --input month --input region=eu --input go", ...YEARLY, "--", "sh", "-c", script, file);
  const month = ' $(echo no); "11" {"$secret": "x"} ';
  const run = await waitForEnd(fixture, await pawl("job trigger report --set go=on --set", `month=${month}`));
  assert.equal(readFileSync(file, "utf8"), `${month}|eu|on`);
  assert.deepEqual(run.inputs, { month, region: "eu", go: "on" });
  assert.match((await pawl(`execution get ${run.execution_id}`)).stdout, /^inputs +month=.*, region=eu, go=on$/m);
  await waitForEnd(fixture, await pawl("job trigger report"));
  assert.equal(readFileSync(file, "utf8"), "|eu|unset");
  await pawl("job update report --input day=1 --unset inputs.go");
  assert.deepEqual((await client.jobs.get("report")).inputs, { month: "", region: "eu", day: "1" });
}

async function checkRequestInputs(t: TestContext, fixture: Fixture): Promise<void> {
  let seen: IncomingHttpHeaders = {};
  const server = createServer((request, response) => {
    seen = request.headers;
    response.end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close().closeAllConnections());
  const key = Buffer.alloc(32, 7);
  const secret = `whsec_${key.toString("base64")}`;
  await until("the cluster has its key", WAIT_MS, () =>
    fixture.client.secrets.set("hook", secret).then(
      () => true,
      () => false,
    ),
  );
  const payload = { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, sign: { $secret: "hook" } };
  const add = "job add --id hook --type http --input authorization --input Start_day=1";
  await fixture.pawl(add, ...YEARLY, "--payload", JSON.stringify(payload));
  const run = await waitForEnd(fixture, await fixture.pawl("job trigger hook --set", "authorization= 5% für a:b"));
  const lines = ["pawl-input-authorization:%205%25 f%C3%BCr a:b", "pawl-input-start-day:1"];
  assert.deepEqual(
    Object.keys(seen)
      .filter((name) => /input-|^author/.test(name))
      .map((name) => `${name}:${String(seen[name])}`),
    lines,
  );
  const signed = `inputs:${run.execution_id}.${String(seen["webhook-timestamp"])}.${lines.join("\n")}`;
  assert.equal(seen["pawl-inputs-signature"], `v1,${createHmac("sha256", key).update(signed).digest("base64")}`);
}

async function checkHandlerInputs(fixture: Fixture): Promise<void> {
  const seen: unknown[] = [];
  const sum = ({ payload }: { readonly payload: unknown }): void => {
    if (seen.push(payload) === 1) throw new Error("not yet");
  };
  const worker = await startWorker({ servers: [fixture.api], token: TOKEN, name: "hands", handlers: { sum } });
  try {
    const add = "job add --id sum --type sum --max-attempts 1 --input month --input year --payload";
    await until("the type is known", WAIT_MS, async () => (await fixture.pawl(add, '{"month":1,"year":2026}', ...YEARLY)).code === 0);
    assert.equal((await waitForEnd(fixture, await fixture.pawl("job trigger sum --set month=11"))).status, "failed");
    assert.deepEqual((await waitForEnd(fixture, await fixture.pawl("job redrive sum"))).inputs, { month: "11" });
    assert.deepEqual(seen, [
      { month: "11", year: 2026 },
      { month: "11", year: 2026 },
    ]);
    assert.match((await fixture.pawl("job update sum --payload [1]")).stderr, /the payload must be an object/);
  } finally {
    await worker.stop();
  }
}

async function checkRejections({ pawl }: Fixture): Promise<void> {
  const add = "job add --type noop";
  const table: readonly (readonly [string, RegExp])[] = [
    ...["PATH", "LD_PRELOAD", "BASH_ENV", "NODE_OPTIONS", "PAWL_JOB_ID", "pawl_x", "https_proxy", "PYTHONPATH"].map((name) => {
      return [`${add} --input ${name}`, new RegExp(`--input: ${name} is reserved`)] as const;
    }),
    [`${add} --input a-b`, /--input: "a-b" is not a valid name/],
    [`${add} --input __proto__`, /this name is not allowed/],
    [`${add} --input a --input A`, /differ only in case/],
    [`${add} --input a=1\n2`, /must be one line/],
    ["job update report --input LD_AUDIT", /LD_AUDIT is reserved/],
    ["job trigger report --set PATH=/tmp", /--set: report has no input "PATH"; it has month, region, day/],
    ["job trigger report --set month=1\r\nx:y", /--set: the value of "month" must be one line/],
    [`job trigger report --set month=${"x".repeat(1_025)}`, /1,?024/],
    ["job trigger report --set month", /--set: expected name=value/],
    ["job trigger --all --set month=1", /--set needs the job's name/],
    [`${add} --after-end`, /--after-end needs --every/],
    [`${add} --after-end --in 1h`, /--after-end needs --every/],
    [`${add} --every 1h --after-end --jitter 1m`, /--jitter: needs fixed times, so it can't be combined with --after-end/],
    ["job skip report --at 2099-01-01T04:00", /--at: report isn't due then; its first run after that is at 2100-01-01/],
    ["job skip report --undo", /report has no skip to undo/],
    ["job skip nobody", /there is no job nobody/],
  ];
  for (const [line, message] of table) {
    const { code, stderr } = await pawl(line);
    assert.notEqual(code, 0, line);
    assert.match(stderr, message, line);
  }
}

async function checkNonString({ client }: Fixture): Promise<void> {
  const inputs = JSON.parse('{"month": {"$secret": "hook"}}') as Record<string, string>;
  await assert.rejects(client.jobs.trigger("report", { inputs }), { code: "invalid", field: "inputs.month" });
}

async function checkSkips(t: TestContext, { pawl, client }: Fixture): Promise<void> {
  const [first, second] = (await client.jobs.occurrences("report", { limit: 2 })).map(({ at }) => at);
  const { stdout, stderr } = await pawl("job skip report --reason", "disk swap");
  assert.equal(stdout, "planned a skip for report\n");
  assert.match(stderr, /^will skip \d{4}-01-01 02:00:00Z \(by admin: disk swap\)\nruns next at \d{4}-01-01 02:00:00Z\n$/);
  await pawl("job skip report --at 2099-01-01T03:00");
  const job = await client.jobs.get("report");
  assert.deepEqual([job.skips?.map(({ at }) => at), job.next_run], [[first, "2099-01-01T02:00:00.000Z"], second]);
  assert.match((await pawl("job get report")).stdout, /^skips +.* \(by admin: disk swap\); 2099-01-01 02:00:00Z \(by admin\)$/m);
  const coming = await client.jobs.occurrences("report", { limit: 2 });
  assert.deepEqual(
    coming.map(({ status, reason }) => [status, reason]),
    [
      ["skipped", "by admin: disk swap"],
      ["scheduled", null],
    ],
  );
  assert.match((await pawl("job why report")).stdout, /^skipped: .* will be skipped, as requested by admin: disk swap\. Its next/);
  assert.match((await pawl("job why report --at 2099-01-01T03:00")).stdout, /--undo --at 2099-01-01T02:00:00.000Z` lets it run/);
  const file = join(folder(t), "job.json");
  writeFileSync(file, (await pawl("job get report --json")).stdout);
  assert.equal((await pawl("job update report --file", file)).code, 0);
  await pawl("job skip report --undo --at 2099-01-01T03:00");
  assert.equal((await pawl("job skip report --undo")).stdout, "removed a planned skip for report\n");
  assert.equal((await client.jobs.get("report")).next_run, first);
}

async function checkAfterEnd(t: TestContext, { pawl, client }: Fixture): Promise<void> {
  await pawl("job add --id poll --type noop --every 5m");
  assert.equal((await pawl("job update poll --after-end")).stderr, "");
  await pawl("job update poll --every 10m");
  const { schedule, schedule_text: text } = await client.jobs.get("poll");
  assert.deepEqual([schedule, text], [{ every: "PT10M", after_end: true }, "10 minutes after each run ends"]);
  assert.match((await pawl("job ls --prefix poll")).stdout, /10 min after each run ends/);
  assert.match((await pawl("job backfill poll --from 1h")).stderr, /no fixed times to backfill/);
  const [preview] = await client.schedules.preview([{ ...schedule, after: "2027-01-01T00:03:00Z", count: 2 }]);
  assert.ok(preview !== undefined && "next" in preview);
  assert.deepEqual([preview.next, preview.notes?.length], [["2027-01-01T00:13:00.000Z", "2027-01-01T00:23:00.000Z"], 1]);
  const exported = join(folder(t), "jobs.ndjson");
  writeFileSync(
    exported,
    (await pawl("job export")).stdout
      .split("\n")
      .filter((line) => /"(?:poll|report)"/.test(line))
      .join("\n"),
  );
  const before = await client.jobs.get("poll");
  assert.equal((await pawl("job import --update", exported)).code, 0);
  assert.deepEqual(await client.jobs.get("poll"), before);
  await pawl("job update poll --unset schedule.after_end");
  assert.equal((await client.jobs.get("poll")).schedule_text, "Every 10 minutes");
}

test("per-run overrides", async (t) => {
  const { nodes, client } = await layOut(t, ["node-a"], "[shell]\nenabled = true\n");
  for (const node of nodes) node.start();
  await nodes[0]?.ready();
  const api = nodes[0]?.api ?? "";
  const options = { env: { PAWL_SERVER: api, PAWL_TOKEN: TOKEN }, system: realSystem };
  const fixture: Fixture = { client, api, pawl: (line, ...more) => ranWith([...line.split(" "), ...more], options) };
  await t.test("a command gets inputs as environment variables", (each) => checkCommandInputs(each, fixture));
  await t.test("a request gets them as signed headers", (each) => checkRequestInputs(each, fixture));
  await t.test("a handler on a worker gets them in its payload, and again in a redrive", () => checkHandlerInputs(fixture));
  await t.test("invalid requests are rejected in command-line terms", () => checkRejections(fixture));
  await t.test("an input is a string, never a secret reference", () => checkNonString(fixture));
  await t.test("a skip shows wherever the job does", (each) => checkSkips(each, fixture));
  await t.test("an interval can be switched to count from the end, and back", (each) => checkAfterEnd(each, fixture));
});
