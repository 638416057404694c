// An alert that covers other namespaces is out of reach for callers who can see only its own.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient, type Client } from "../../src/client/index.ts";
import { listed } from "../support/listed.ts";
import { layOut, until } from "../support/processes.ts";

const WAIT_MS = 30_000;
const forbidden = { code: "forbidden" };

test("only callers who could create an alert can read its messages or change it", async (t) => {
  const { nodes, client: admin } = await layOut(t, ["a"], "[shell]\nenabled = true");
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  const clientWith = async (name: string, ...grants: string[]): Promise<Client> => {
    const { token = "" } = await admin.tokens.add({ name, grants });
    const client = createClient({ servers: nodes.map(({ api }) => api), token });
    t.after(() => client.close());
    return client;
  };
  const [app, team, wide] = [
    await clientWith("app", "submitter@default"),
    await clientWith("team", "operator@default"),
    await clientWith("wide", "operator@default", "viewer@*"),
  ];
  await admin.jobs.submit({
    job_id: "all",
    job_type: "shell",
    payload: { command: "env; exit 1" },
    alert: { on: ["failed"] },
    retry: { max_attempts: 1 },
  });
  await admin.jobs.submit({ job_id: "own", job_type: "noop", alert: { on: ["recovered"], match: { namespace: "default" } } });
  await admin.jobs.submit({ job_id: "payroll", namespace: "hr", job_type: "noop", payload: { fail: true }, retry: { max_attempts: 1 } });
  const message = await until("the alert has run", WAIT_MS, async () => {
    const runs = await listed(admin.executions, { job_id: "all" });
    return runs.find(({ status }) => status === "failed")?.execution_id ?? undefined;
  });

  await t.test("its messages and their output", async () => {
    assert.match(JSON.stringify(await wide.executions.get(message)), /payroll/);
    assert.doesNotMatch(JSON.stringify(await team.executions.get(message)), /payroll/);
    await assert.rejects(team.executions.logs(message), { code: "not_found" });
    const others = [await listed(team.executions), await listed(team.deadLetters), await team.alerts.list(), await team.jobs.why("all")];
    assert.doesNotMatch(JSON.stringify(others), /payroll/);
  });

  await t.test("changes by name", async () => {
    for (const [client, jobId] of [
      [app, "all"],
      [app, "own"],
      [team, "all"],
    ] as const) {
      await assert.rejects(client.jobs.cancel(jobId), forbidden);
      await assert.rejects(client.jobs.pause(jobId), forbidden);
      await assert.rejects(client.jobs.update(jobId, { timeout: "PT1S" }), forbidden);
    }
    await assert.rejects(team.alerts.mute("all", "PT1H"), forbidden);
    await assert.rejects(team.deadLetters.redrive("all"), forbidden);
    await team.jobs.update("own", { timeout: "PT1S" });
    await wide.jobs.update("all", { timeout: "PT1M" });
  });

  await t.test("changes by filter", async () => {
    for (const action of ["pause", "cancel", "redrive"] as const) {
      const { operation_id: id } = await app.operations.begin({ action, select: { namespace: "default" } });
      const { done } = await until("the operation ends", WAIT_MS, async () => {
        const operation = await app.operations.get(id);
        return operation.status !== "running" && operation;
      });
      assert.equal(done, 0, action);
    }
  });

  await t.test("a message from before the alert was narrowed", async () => {
    await admin.jobs.update("all", { alert: { on: ["failed"], match: { namespace: "default" } } });
    assert.doesNotMatch(JSON.stringify(await team.executions.get(message)), /payroll/);
  });
});
