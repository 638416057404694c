// Runs with steps that the last release left unfinished go on, and repeat no stored step. So do those that change hands under a hold, or
// between the two libraries.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import { needsPython, python as pythonCommand, pythonEnv } from "../python/python.ts";
import { layOut, root, TOKEN, until, type RealNode } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import { killAll, startAll, WAIT_MS } from "./older-cluster.ts";
import { LAST_RELEASE, lastRelease } from "./versions.ts";

const released = builtRelease(LAST_RELEASE);
const hold = { PAWL_CLUSTER_MAX_STATE_VERSION: String(lastRelease.number) };
const states = ["sleeping", "retrying", "failed"] as const;
const ids = ["job", "flow"].flatMap((type) => states.map((state) => `default:${type}:${state}`));

/** Each run charges, catches a declined coupon, and then sleeps or ships. Shipping fails while `isDown`. */
const javaScript = (build: string): string => `
  import { appendFileSync } from "node:fs";
  const { connect, defineJob, defineWorkflow, GiveUp } = await import(${JSON.stringify(join(build, "dist/library/index.js"))});
  const [file, isDown] = [process.env.EFFECTS, process.env.IS_DOWN === "true"];
  async function run(state, { step, sleep, jobId }) {
    const effect = (name) => () => appendFileSync(file, jobId + " " + name + "\\n");
    await step("charge", effect("charge"));
    await step("coupon", () => { effect("coupon")(); throw new GiveUp("expired"); }).catch(() => undefined);
    await step("pack", effect("pack"));
    if (state === "sleeping") await sleep("rest", "1d");
    await step("ship", () => { if (isDown) throw state === "failed" ? new GiveUp("no") : new Error("503"); effect("ship")(); });
  }
  await connect().work([defineJob("job", { run }), defineWorkflow("flow", { run })]);`;

const python = `
import os, contextlib, pawl
def run(state, attempt):
    def effect(name, error=None):
        if name != "ship" or error is None:
            with open(os.environ["EFFECTS"], "a") as file:
                file.write(f"{attempt.job_id} {name}\\n")
        if error is not None:
            raise error
    attempt.step("charge", lambda: effect("charge"))
    with contextlib.suppress(Exception):
        attempt.step("coupon", lambda: effect("coupon", pawl.GiveUp("expired")))
    attempt.step("pack", lambda: effect("pack"))
    if state == "sleeping":
        attempt.sleep("rest", "1d")
    error = pawl.GiveUp("no") if state == "failed" else OSError("503")
    attempt.step("ship", lambda: effect("ship", error if os.environ["IS_DOWN"] == "true" else None))
pawl.connect().work([pawl.define_job("job")(run), pawl.define_workflow("flow")(run)])`;

type Language = "JavaScript" | "Python";
type Side = { readonly node: string; readonly env?: typeof hold; readonly library: string };

function work(language: Language, build: string, env: Readonly<Record<string, string>>): AsyncDisposable {
  const [command, ...args] =
    language === "Python" ? [pythonCommand, "-c", python] : [process.execPath, "--input-type=module", "-e", javaScript(build)];
  const own = { ...pythonEnv, ...env, PYTHONPATH: join(build, "clients/python/src") };
  const child = spawn(command, args, { env: own, stdio: "ignore" });
  const exited = once(child, "exit");
  return { [Symbol.asyncDispose]: async () => void (child.kill() && (await exited)) };
}

async function handOver(t: TestContext, language: Language, before: Side, after: Side): Promise<void> {
  const { nodes, client, folder } = await layOut(t, ["a"]);
  const effects = join(folder, "effects");
  const env = { PAWL_SERVER: (nodes[0] as RealNode).api, PAWL_TOKEN: TOKEN, EFFECTS: effects };
  const stateOf = async (id: string): Promise<string | undefined> => {
    const { execution_id: run } = await client.jobs.get(id);
    const execution = run ? await client.executions.get(run) : undefined;
    return execution?.status === "failed" || execution?.status === "completed" ? execution.status : execution?.detail;
  };
  const reach = (wanted: (id: string) => string | undefined): Promise<unknown> =>
    until("the runs have got there", WAIT_MS, async () =>
      (await Promise.all(ids.map(async (id) => (await stateOf(id)) === wanted(id)))).every(Boolean),
    );

  await startAll(nodes, before.node, before.env);
  {
    await using _ = work(language, before.library, { ...env, IS_DOWN: "true" });
    await until("the worker is there", WAIT_MS, async () => (await client.nodes.list()).length === 2);
    for (const id of ids) {
      const [, type = "", payload] = id.split(":");
      await client.jobs.submit({ job_id: id, job_type: type, payload, retry: { initial_delay: "PT1H", max_delay: "PT1H" } });
    }
    await reach((id) => id.split(":")[2]);
  }
  await killAll(nodes);
  await startAll(nodes, after.node, after.env);
  const version = after.node === root && after.env === undefined ? NEWEST_STATE_VERSION : lastRelease.number;
  await until("the state has its version", WAIT_MS, async () => (await client.cluster.status()).state_version === version);
  await using _ = work(language, after.library, { ...env, IS_DOWN: "false" });
  for (const id of ids) await (id.endsWith("failed") ? client.deadLetters.redrive(id, { steps: "resume" }) : client.jobs.wake(id));
  await reach(() => "completed");
  const expected = ids.flatMap((id) => ["charge", "coupon", "pack", "ship"].map((name) => `${id} ${name}`));
  assert.deepEqual(readFileSync(effects, "utf8").trim().split("\n").sort(), expected.sort());
}

const old: Side = { node: released, library: released };
const today: Side = { node: root, library: root };
const held: Side = { ...today, env: hold };

for (const language of ["JavaScript", "Python"] as const) {
  const options = language === "Python" ? needsPython() : {};
  test(`${language}: what the release left sleeping, retrying or failed goes on`, options, (t) => handOver(t, language, old, today));
  test(`${language}: a job's steps work under a hold, and the release goes on with them`, options, (t) => handOver(t, language, held, old));
  test(`${language}: today's library goes on with them at the release's members`, options, (t) =>
    handOver(t, language, old, { node: released, library: root }),
  );
  test(`${language}: the release's library goes on with a job that has become a workflow`, options, (t) =>
    handOver(t, language, today, { node: root, library: released }),
  );
}
