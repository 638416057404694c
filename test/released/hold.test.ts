// Under a hold, this build writes and sends nothing that the last release can't read, so an upgrade can be taken back.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import { logEndNote } from "../../src/config/identity.ts";
import { faultOf } from "../chaos/faults/index.ts";
import type { Stage } from "../chaos/stage.ts";
import { root, temporaryFolder, until } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import type { DatedNode } from "./dated.ts";
import { assertCompatible } from "./kept.ts";
import { OldPrograms } from "./old-programs.ts";
import { check, leadFrom, playUnderLoad, restart, WAIT_MS } from "./rolling.ts";
import { readData, writeData } from "./stored.ts";
import { LAST_RELEASE, lastRelease as version } from "./versions.ts";

const hold = { PAWL_CLUSTER_MAX_STATE_VERSION: String(version.number) };

async function assertHeld({ client }: Stage): Promise<void> {
  const { problems, notes } = await until("every member reports its hold", WAIT_MS, async () => {
    const health = await client.cluster.health();
    return health.notes.some(({ code, text }) => code === "version_held" && text.includes("a, b and c holds")) && health;
  });
  assert.ok(!problems.some(({ code }) => code === "versions_differ"), JSON.stringify([problems, notes]));
  assert.equal((await client.cluster.status()).state_version, version.number);
}

test("three members are upgraded under load, are all killed, and go back to the release without losing anything", async (t) => {
  const from = builtRelease(LAST_RELEASE);
  let old!: OldPrograms;
  t.after(() => old?.stop());
  // The hold stays in the environment, also for the release.
  const steps = [
    check("start", (stage) => (old = new OldPrograms(stage)).begin("before")),
    restart(0, root, hold),
    restart(1, root, hold, leadFrom(2)),
    restart(2, root, hold, leadFrom(0)),
    check("go on", () => old.begin("held")),
    faultOf("kill-all"),
    restart(0, from, hold, assertHeld),
    restart(1, from, hold, leadFrom(2)),
    restart(2, from, hold, leadFrom(0)),
    check("finish", () => old.finish()),
  ];
  assert.deepEqual(await playUnderLoad(t, steps), []);
});

test("the release reads every kind of data and backup that this build stores under a hold", async (t) => {
  const nodes: DatedNode[] = [];
  const folder = temporaryFolder(t, () => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  const held = (node: DatedNode): void => {
    node.env = hold;
    nodes.push(node);
  };
  const written = await writeData(version, root, folder, join(folder, "data.tar.gz"), held);
  const byRelease = await readData(written, builtRelease(LAST_RELEASE), join(folder, "release"), held);
  assertCompatible(version, "data of a held node", byRelease, await readData(written, root, join(folder, "build"), held));
});

test("an embedded node goes back under a hold, and can't once the hold is gone", (t) => {
  const dataDir = temporaryFolder(t);
  const released = builtRelease(LAST_RELEASE);
  /** Adds a job, and prints the state version and all jobs. The program doesn't stop its node. */
  function embedded(build: string, id: string, options: object, env: object = {}): string {
    const program = `
      const { createNode } = await import(${JSON.stringify(pathToFileURL(join(build, "dist/index.js")))});
      const { client } = await createNode(${JSON.stringify({ dataDir, ...options })});
      await client.jobs.submit({ job_id: "${id}", job_type: "noop", schedule: { cron: "@yearly" } });
      const ids = (await Array.fromAsync(client.jobs.list())).map((job) => job.job_id).sort();
      process.stdout.write((await client.cluster.status()).state_version + " " + ids, () => process.kill(process.pid, "SIGKILL"));`;
    const { stdout, stderr } = spawnSync(process.execPath, ["--input-type=module"], { input: program, env: { ...env }, timeout: 60_000 });
    return `${stdout}${stderr}`;
  }
  assert.equal(embedded(released, "a", {}), `${version.number} a`);
  assert.equal(embedded(root, "b", {}, hold), `${version.number} a,b`);
  assert.equal(embedded(root, "c", { maxStateVersion: version.number }), `${version.number} a,b,c`);
  assert.ok(logEndNote(dataDir).read());
  assert.equal(embedded(released, "d", { maxStateVersion: version.number }, hold), `${version.number} a,b,c,d`);
  assert.equal(logEndNote(dataDir).read(), undefined, "the release drops a note that it wouldn't keep up");
  assert.equal(embedded(root, "e", {}), `${NEWEST_STATE_VERSION} a,b,c,d,e`);
  assert.match(embedded(root, "late", {}, hold), /the hold came too late/);
  assert.match(embedded(root, "wrong", { maxStateVersion: "0.7.0" }), /maxStateVersion: expected a state version/);
  assert.match(embedded(released, "f", {}), /a newer Pawl wrote/);
});
