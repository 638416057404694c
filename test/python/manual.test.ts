// Runs the examples of docs/python.md and docs/python-reference.md against a real node.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Client, Execution } from "../../src/client/index.ts";
import { blocksOf, pageAt } from "../docs/pages.ts";
import { listed } from "../support/listed.ts";
import { layOut, until } from "../support/processes.ts";
import { needsPython, python, pythonEnv, runPython } from "./python.ts";

type Fixture = { readonly client: Client; readonly folder: string; readonly env: Readonly<Record<string, string>> };

const page = pageAt("docs/python.md");
const blocks = [page, pageAt("docs/python-reference.md")].flatMap((each) => blocksOf(each, "python"));
const examples = new Map(blocks.map((text) => [/^# (\w+\.py)\n/.exec(text)?.[1] ?? "", text]));

async function setUp(t: TestContext): Promise<Fixture> {
  const { nodes, folder, client } = await layOut(t, ["a"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  for (const [name, text] of examples) writeFileSync(join(folder, name), text);
  const grants = [...page.text.matchAll(/--grant '?([^\s']+)/g)].map(([, grant = ""]) => grant);
  const { token } = await client.tokens.add({ name: "python", grants });
  return { client, folder, env: { PAWL_SERVER: nodes[0]?.api ?? "", PAWL_TOKEN: token ?? "" } };
}

/** Starts a worker and waits until Pawl lists it. Returns a function that sends SIGTERM and expects exit code 0. */
async function startWorker(t: TestContext, { client, folder, env }: Fixture, file: string): Promise<() => Promise<void>> {
  const child = spawn(python, [file], { cwd: folder, env: { ...pythonEnv, ...env }, stdio: ["ignore", "ignore", "pipe"] });
  t.after(() => child.kill("SIGKILL"));
  let log = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => (log += text));
  await until(`${file} is listed`, 20_000, async () => {
    assert.equal(child.exitCode, null, log);
    return (await client.nodes.list()).some((node) => node.node_id.endsWith(`-${child.pid}`));
  });
  return async () => {
    child.kill("SIGTERM");
    assert.deepEqual(await once(child, "close"), [0, null], log);
    assert.doesNotMatch(log, /stopped before/);
  };
}

function waitForRun(client: Client, jobId: string, status: string): Promise<Execution & { execution_id: string }> {
  return until(`${jobId} is ${status}`, 20_000, async () => {
    const items = await listed(client.executions, { job_id: jobId });
    const id = items.find((run) => run.status === status)?.execution_id;
    return id ? { ...(await client.executions.get(id)), execution_id: id } : undefined;
  });
}

/** Runs an example. The comment after each `print` gives the expected output. */
async function assertOutput({ env, folder }: Fixture, file: string): Promise<void> {
  const expected = [...(examples.get(file) ?? "").matchAll(/print\(.*\) {2}# (.+)/g)].map(([, line]) => `${line}\n`);
  assert.equal(await runPython([file], env, folder), expected.join(""));
}

await test("the examples of the Python page work", needsPython(), async (t) => {
  assert.deepEqual(
    [...examples.keys()],
    ["tasks.py", "enqueue.py", "orders.py", "test_tasks.py", "traces.py", "errors.py", "long_jobs.py", "routes.py"],
  );
  const fixture = await setUp(t);
  const { client } = fixture;
  const [stopResizing, stopLongJobs] = await Promise.all([startWorker(t, fixture, "tasks.py"), startWorker(t, fixture, "long_jobs.py")]);
  await assertOutput(fixture, "enqueue.py");
  await assertOutput(fixture, "errors.py");
  await assertOutput(fixture, "routes.py");
  assert.deepEqual((await waitForRun(client, "default:resize:cover", "completed")).result, { width: 640 });
  const gaveUp = await waitForRun(client, "default:resize:album:1", "failed");
  assert.deepEqual([gaveUp.attempt, gaveUp.error], [1, "the width must be positive"]);
  await stopResizing();
  await runPython(["-c", "import test_tasks; test_tasks.test_the_last_edit_wins()"], {}, fixture.folder);
  const ordering = `from orders import order; from pawl.testing import test_pawl
with test_pawl([order]) as jobs: job = jobs.enqueue(order, "tea"); jobs.advance("3d"); job.result()`;
  assert.match(await runPython(["-c", ordering], {}, fixture.folder), /^shipping tea with the idempotency key \S+:ship\n$/);

  const now = { schedule_time: new Date().toISOString(), keep_result: true };
  await client.jobs.submit({ ...now, job_id: "pong", job_type: "ping", payload: { seconds: 0 } });
  await client.jobs.submit({ ...now, job_id: "endless", job_type: "ping", payload: { seconds: 600 } });
  await client.jobs.submit({ ...now, job_id: "export", job_type: "export", payload: { pages: 6000 }, retry: { max_attempts: 1 } });
  assert.equal((await waitForRun(client, "pong", "completed")).result, "pong");
  await client.executions.cancel((await waitForRun(client, "endless", "running")).execution_id);
  await waitForRun(client, "endless", "cancelled");
  const { execution_id: exportId } = await waitForRun(client, "export", "running");
  const saved = async (): Promise<number> => Number((await client.executions.get(exportId)).checkpoint ?? 0);
  await until("a checkpoint is saved", 20_000, async () => (await saved()) > 0);
  await stopLongJobs();
  const resumedAt = await saved();
  writeFileSync(join(fixture.folder, "quick_jobs.py"), examples.get("long_jobs.py")?.replace("sleep(0.1)", "sleep(0)") ?? "");
  const stopAgain = await startWorker(t, fixture, "quick_jobs.py");
  assert.deepEqual((await waitForRun(client, "export", "completed")).result, { resumed_at: resumedAt });
  await stopAgain();
});
