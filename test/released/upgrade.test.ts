// Without a hold, a rolling upgrade ends at the newest state version, and the last release's worker and library stay at work throughout.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import type { Fault } from "../chaos/faults/fault.ts";
import { acknowledged } from "../chaos/load.ts";
import type { Stage } from "../chaos/stage.ts";
import { Pawl, root, TOKEN, until } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import { leadFrom, playUnderLoad, restart, WAIT_MS, type Action } from "./rolling.ts";
import { LAST_RELEASE, lastRelease } from "./versions.ts";

const release = builtRelease(LAST_RELEASE);
const { connect, defineWorkflow } = (await import(join(release, "dist/library/index.js"))) as typeof import("../../src/library/index.ts");

/** An application and a `pawl worker` of the release. Neither is ever restarted. */
class OldPrograms {
  readonly effects: string[] = [];
  private readonly pawl;
  private readonly worker: Pawl;
  private readonly stage: Stage;
  private readonly order = defineWorkflow("order", {
    run: async (id: string, { step, waitFor }) => {
      await step("charge", () => void this.effects.push(`charge ${id}`));
      await waitFor("packed", { timeout: "1d" });
      await step("ship", () => void this.effects.push(`ship ${id}`));
      return id;
    },
  });

  constructor(stage: Stage) {
    const servers = stage.nodes.map(({ options }) => options.url);
    const flags = ["--join", servers.join(), "--name", "old", "--tags", "old", "--http-allow-addresses", stage.network.range];
    this.stage = stage;
    this.worker = new Pawl(["worker", ...flags], { PAWL_TOKEN: TOKEN }, release);
    this.pawl = connect({ servers, token: TOKEN, namespace: "own" });
    void this.pawl.work([this.order]);
  }

  async begin(id: string): Promise<void> {
    const job = await this.pawl.enqueue(this.order, id, { key: id });
    await until(`${id} waits`, WAIT_MS, async () => (await this.pawl.status(job)).waits?.[0]?.name === "packed");
    const tagged = { job_id: `own:${id}`, namespace: "own", job_type: "noop", schedule_time: new Date(), placement: { tags: ["old"] } };
    await acknowledged(() => this.stage.client.jobs.submit(tagged, { idempotencyKey: id }));
    await until("the worker has run a job", WAIT_MS, async () => {
      assert.ok(this.worker.isRunning, this.worker.tail);
      return (await this.stage.client.jobs.get(tagged.job_id)).status === "completed";
    });
  }

  async finish(id: string): Promise<void> {
    await this.pawl.signal(this.order, id, "packed");
    assert.equal(await this.pawl.result(`own:order:${id}`, { timeout: "2m" }), id);
  }

  async stop(): Promise<void> {
    await Promise.all([this.pawl.close(), this.worker.kill("SIGTERM")]);
  }
}

function check(name: string, action: Action): Fault {
  return { name, holdMs: 0, strike: (stage) => action(stage).then(() => ({ whom: "nobody", heal: () => Promise.resolve() })) };
}

function allAt(stage: Stage, version: number): Promise<unknown> {
  const isThere = async (): Promise<boolean> => (await stage.looks()).every((look) => look?.state_version === version);
  return until(`every member is at state version ${version}`, WAIT_MS, isThere);
}

test("three members are upgraded one by one under load, beside the release's worker and library", async (t) => {
  assert.ok(NEWEST_STATE_VERSION > lastRelease.number, "open the next state version");
  let old!: OldPrograms;
  t.after(() => old?.stop());
  const ids = ["before", "mixed", "after"];
  const findings = await playUnderLoad(t, [
    check("start", (stage) => (old = new OldPrograms(stage)).begin("before")),
    restart(0, root, {}),
    restart(1, root, {}, leadFrom(2)),
    restart(2, root, {}, async (stage) => {
      await leadFrom(0)(stage);
      await old.begin("mixed");
      await allAt(stage, lastRelease.number);
    }),
    restart(0, root, {}, (stage) => allAt(stage, NEWEST_STATE_VERSION).then(() => leadFrom(0)(stage))),
    check("finish", async () => {
      await old.begin("after");
      for (const id of ids) await old.finish(id);
      await old.stop();
    }),
  ]);
  assert.deepEqual(findings, []);
  assert.deepEqual(old.effects, [...ids.map((id) => `charge ${id}`), ...ids.map((id) => `ship ${id}`)]);
});
