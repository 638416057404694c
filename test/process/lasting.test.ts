// Tests that a node or worker survives signals, closed terminals, broken logs and full disks, and stops only when told to.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { ask, yearly } from "../support/asking.ts";
import { Pawl, layOut, processesNaming, program, until, type RealNode } from "../support/processes.ts";
import { installed, requires } from "../support/requires.ts";

const skip = process.platform !== "linux";
const PATIENCE_MS = 60_000;
const plugin = (type: string): string => `export const ${type} = { type: "${type}", run: ({ payload }) => {
  process.stdout.write("out\\n");
  process.stderr.write("error\\n");
  if (payload?.hangs) return new Promise(() => {});
} };`;

type Fixture = { node: RealNode; client: Client; folder: string; start: string[]; worker: string[] };

/** Sets up a node that runs jobs of type "here", and a worker that runs jobs of type "there". */
async function setUp(t: TestContext): Promise<Fixture> {
  let own = "";
  t.after(() => own !== "" && spawnSync("/bin/sh", ["-c", `kill -9 ${processesNaming(own).join(" ")}`]));
  const { nodes, client, folder } = await layOut(t, ["a"]);
  own = folder;
  const node = nodes[0] as RealNode;
  const plugins = (type: string): string[] => {
    writeFileSync(join(folder, `${type}.mjs`), plugin(type));
    return ["--plugins", `${type}=${join(folder, `${type}.mjs`)}`];
  };
  const worker = ["--token-file", join(folder, "admin.token"), "worker", "--join", node.api, ...plugins("there")];
  return { node, client, folder, worker, start: ["start", "--config", node.configFile, ...plugins("here")] };
}

async function assertRuns(client: Client, job_type: string): Promise<void> {
  await until(`somebody runs ${job_type}`, PATIENCE_MS, async () => JSON.stringify(await client.nodes.list()).includes(`"${job_type}"`));
  const { job_id } = await client.jobs.submit({ job_type, schedule_time: new Date().toISOString() });
  await until(`${job_type} has run`, PATIENCE_MS, async () => (await client.jobs.get(job_id)).status === "completed");
}

test("without a terminal, neither HUP, USR1 and USR2 nor a log reader that goes away ends a node or a worker", async (t) => {
  const { node, client, start, worker } = await setUp(t);
  node.process = new Pawl(start);
  await node.ready();
  for (const [pawl, type] of [
    [new Pawl(worker), "there"],
    [node.process, "here"],
  ] as const) {
    await assertRuns(client, type);
    for (const signal of ["SIGHUP", "SIGUSR1", "SIGUSR2"] as const) pawl.child.kill(signal);
    await assertRuns(client, type);
    assert.doesNotMatch(pawl.stderr, /debugger|inspector/i);
    for (const stream of [pawl.child.stdout, pawl.child.stderr]) stream?.destroy();
    for (let round = 0; round < 2; round++) await assertRuns(client, type);
    assert.deepEqual(await pawl.kill("SIGTERM"), { code: 0, signal: null });
  }
});

test("a log on a full disk ends neither a node nor a worker", { skip }, async (t) => {
  const { node, client, start, worker } = await setUp(t);
  const full = openSync("/dev/full", "w");
  const [file = "", ...first] = program;
  const children = [worker, start].map((args) => spawn(file, [...first, ...args], { stdio: ["ignore", full, full] }));
  closeSync(full);
  await node.ready();
  for (const type of ["there", "here", "there", "here"]) await assertRuns(client, type);
  for (const child of children) {
    assert.ok(child.kill("SIGTERM"));
    assert.deepEqual(await once(child, "exit"), [0, null]);
  }
});

test("a node and a worker stop cleanly when their terminal closes", { skip }, async (t) => {
  if (!requires(t, installed("/usr/bin/script"))) return;
  const { node, client, folder, start, worker } = await setUp(t);
  const terminals = [worker, start].map((args, at) => {
    const codeFile = join(folder, `code-${at}`);
    // This shell forwards SIGHUP, as a login shell does.
    const line = `'${[...program, ...args].join("' '")}' & trap 'kill -HUP $!' HUP; wait; wait $!; echo $? >${codeFile}`;
    const env = { ...process.env, SHELL: "/bin/sh" };
    return { codeFile, terminal: spawn("script", ["-qc", line, "/dev/null"], { env, stdio: ["pipe", "ignore", "ignore"] }) };
  });
  await node.ready();
  await assertRuns(client, "there");
  for (const { codeFile, terminal } of terminals) {
    terminal.kill("SIGKILL");
    assert.equal(await until("it ends", PATIENCE_MS, () => (existsSync(codeFile) && readFileSync(codeFile, "utf8")) || undefined), "0\n");
  }
});

test("a disk that runs out of inodes, then of bytes: the node says which, and goes on when there is room", { skip }, async (t) => {
  let mounted = "";
  t.after(() => spawnSync("umount", ["-l", mounted]));
  const { node, client, start } = await setUp(t);
  mkdirSync((mounted = node.dataDir));
  const mount = spawnSync("mount", ["-t", "tmpfs", "-o", "size=330m,nr_inodes=2000", "pawl-test", mounted]);
  if (!requires(t, { name: "the right to mount a file system", isMet: mount.status === 0 })) return;
  node.process = new Pawl(start);
  await node.ready();
  const accepted: string[] = [];
  let count = 0;
  const waitForStatus = (status: number): Promise<unknown> =>
    until(`it answers ${status}`, PATIENCE_MS, async () => {
      assert.ok(node.process?.isRunning, node.process?.tail);
      const response = await ask(node, "POST", "/jobs", yearly(`job-${++count}`));
      if (response?.status === 201) accepted.push(`job-${count}`);
      return response?.status === status;
    });
  const filler = join(mounted, "filler");
  mkdirSync(filler);
  for (let left = statfsSync(mounted).ffree; left > 100; left--) writeFileSync(join(filler, String(left)), "");
  await waitForStatus(507);
  await until("the log says which", PATIENCE_MS, () => /inodes free, see `df -i`/.test(node.process?.stdout ?? ""));
  rmSync(filler, { recursive: true });
  await waitForStatus(201);

  const fillUntil = (message: RegExp): Promise<unknown> => {
    spawnSync("dd", ["if=/dev/zero", `of=${filler}`, "bs=4M"]);
    return until("a write fails", PATIENCE_MS, async () => {
      await ask(node, "POST", "/cluster/clock/confirm");
      return message.test(node.process?.stderr ?? "");
    });
  };
  await fillUntil(/disk is full \(0 MiB free\)\. This node restarts automatically/);
  rmSync(filler);
  await waitForStatus(201);
  for (const id of accepted) assert.equal((await client.jobs.get(id)).job_id, id);
  await assertRuns(client, "noop");

  await client.jobs.submit({ job_type: "here", payload: { hangs: true }, schedule_time: new Date().toISOString() });
  await until("the plugin runs", PATIENCE_MS, () => /^out$/m.test(node.process?.stdout ?? ""));
  await fillUntil(/a job ignored its abort signal/);
  assert.deepEqual(await node.process.ended, { code: 74, signal: null }, "it must not run beside its own retry");
});
