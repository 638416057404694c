// Tests an every-node command on a real node and two real workers, with inputs, exit codes, and a skip that must survive a crash.

import assert from "node:assert/strict";
import { test } from "node:test";
import { realSystem } from "../../src/system.ts";
import { ranWith } from "../cli/helpers.ts";
import { layOut, Pawl, TOKEN, until, type RealNode } from "../support/processes.ts";

const PATIENCE_MS = 30_000;

test("inputs and a skip reach every copy, and a copy's warning reaches the parent and its alert", async (t) => {
  const { nodes, client } = await layOut(t, ["a"]);
  const node = nodes[0] as RealNode;
  node.start();
  await node.ready();
  for (const name of ["w1", "w2"]) {
    const worker = new Pawl(["worker", "--join", node.api, "--name", name, "--tags", "sh", "--shell"], { PAWL_TOKEN: TOKEN });
    t.after(() => worker.kill("SIGKILL"));
  }
  await until("both workers are listed", PATIENCE_MS, async () => (await client.nodes.list()).length === 3);
  const pawl = async (...argv: string[]): Promise<string> => {
    const { code, stdout, stderr } = await ranWith(argv, { env: { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN }, system: realSystem });
    assert.equal(code, 0, stderr);
    return stdout + stderr;
  };
  const command = 'echo "month $month"; test "$PAWL_JOB_ID" = report@w1';
  const flags = ["--every", "1000h", "--every-node", "--tag", "sh", "--input", "month", "--exit-codes", "1=warn"];
  await pawl("job", "add", "--id", "report", ...flags, "--", "sh", "-c", command);
  const alert = { on: ["warned" as const], match: { job_id: "report" } };
  await client.jobs.submit({ job_id: "tell", job_type: "shell", payload: { command: 'echo "$PAWL_DETAILS"' }, alert });
  await pawl("job", "trigger", "report", "--set", "month=11");
  await until("all runs have completed", PATIENCE_MS, async () => {
    return (await client.jobs.get("report")).copies?.completed === 2 && Boolean((await client.jobs.get("tell")).end_time);
  });
  for (const copy of ["report@w1", "report@w2"]) assert.match(await pawl("job", "logs", copy), /month 11/);
  assert.match(await pawl("job", "logs", "tell"), /report@w2 completed with a warning/);
  await pawl("job", "skip", "report", "--reason", "audit");

  await node.kill("SIGKILL");
  node.start();
  await node.ready();
  await until("both workers are back", PATIENCE_MS, async () => (await client.jobs.get("report")).copies?.completed === 2);
  assert.match(await pawl("job", "get", "report"), /2 of 2, w2 has a warning\n[^]*report@w2 completed with a warning: exit code 1/);
  for (const id of ["report", "report@w1", "report@w2"]) assert.match(await pawl("job", "why", id), /will be skipped.* by admin: audit/);
  assert.match(await pawl("job", "update", "report", "--every", "2000h"), /report still runs on every node/);
  const spread = ["--type", "noop", "--cron", "@daily", "--jitter", "1h", "--every-node"];
  assert.match(await pawl("job", "add", "--id", "spread", ...spread), /each node has its own delay/);
});
