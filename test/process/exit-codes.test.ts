// Tests exit code rules on a real node and worker: what the CLI, events, metrics and alerts show, including after a crash.

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import type { Execution } from "../../src/client/index.ts";
import { ranWith } from "../cli/helpers.ts";
import { realSystem } from "../../src/system.ts";
import { listed } from "../support/listed.ts";
import { Pawl, TOKEN, gauge, layOut, until, type RealNode } from "../support/processes.ts";

const PATIENCE_MS = 30_000;

test("exit codes decide on a worker, and a warning shows everywhere", async (t) => {
  const { nodes, client, folder } = await layOut(t, ["a"]);
  const node = nodes[0] as RealNode;
  node.start();
  await node.ready();
  const worker = new Pawl(["worker", "--join", node.api, "--tags", "sh", "--shell"], { PAWL_TOKEN: TOKEN });
  t.after(() => worker.kill("SIGKILL"));
  await until("the worker is listed", PATIENCE_MS, async () => (await client.nodes.list()).some(({ tags }) => tags.includes("sh")));
  const pawl = async (...argv: string[]): Promise<string> => {
    const { code, stdout, stderr } = await ranWith(argv, { env: { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN }, system: realSystem });
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const ended = (id: string): Promise<Execution> =>
    until(`${id} has ended`, PATIENCE_MS, async () => {
      const [run] = await listed(client.executions, { job_id: id });
      return run?.end_time ? run : undefined;
    });
  await client.jobs.submit({ job_id: "tell", job_type: "shell", payload: { command: 'echo "$PAWL_DETAILS"' }, alert: { on: ["warned"] } });
  for (const [id, code, keep] of [
    ["fine", 100, "1s"],
    ["odd", 1, "90d"],
    ["hopeless", 3, "1s"],
  ] as const) {
    const flags = ["--in", "0s", "--tag", "sh", "--exit-codes", "100=ok 3=give-up 1=warn", "--keep-output", keep];
    await pawl("job", "add", "--id", id, ...flags, "--", "sh", "-c", `echo said by ${id}; exit ${code}`);
  }
  const runs = await Promise.all(["fine", "odd", "hopeless"].map(ended));
  assert.deepEqual(
    runs.map(({ status, detail, warning, attempt }) => [status, detail, warning, attempt]),
    [
      ["completed", undefined, undefined, 1],
      ["completed", "warned", "exit code 1", 1],
      ["failed", undefined, undefined, 1],
    ],
  );
  const message = await client.executions.logs((await ended("tell")).execution_id ?? "");
  assert.match(JSON.stringify(message), /odd completed with a warning at .*: exit code 1.*\| said by odd/);
  assert.equal(await gauge(node, "pawl_executions_warned_total"), 1);
  const timedFiles = (): string[] => readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) => name.includes("-until-"));
  await until("only the output of 90 days is left", PATIENCE_MS, () => timedFiles().length === 1);

  await node.kill("SIGKILL");
  node.start();
  await node.ready();
  assert.match(await pawl("job", "get", "odd"), /warning +exit code 1\n[^]*exit_codes +100=ok 3=give-up 1=warn\nkeep_output +90 d/);
  assert.match(await pawl("job", "why", "odd", "--at", runs[1]?.scheduled_at ?? ""), /with a warning: exit code 1/);
  assert.match(await pawl("job", "ls"), /^odd .* warned /m);
  assert.match(await pawl("job", "logs", "odd"), /said by odd/);
  assert.doesNotMatch(await pawl("job", "logs", "fine"), /said by/);
  for (const list of [
    ["execution", "ls"],
    ["job", "history", "odd"],
  ]) {
    assert.match(await pawl(...list, "--status", "warned"), /^RUN .*\n\S+ +odd .* warned .* exit code 1\n$/);
  }
  assert.equal((await listed(client.executions, { job_id: "fine", status: "warned" })).length, 0);
});
