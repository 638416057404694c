// Tests how a node cleans up leftover commands at startup. It must kill the commands listed in its journal, and no other process (H6h, J1,
// L1). The journal may have been written by an older version. outlive.test.ts tests the same cleanup after really killing a node.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { Journal, type CommandRecord } from "../../src/worker/journal.ts";
import { killLeftovers } from "../../src/worker/shell/kill.ts";
import { processTable } from "../../src/worker/shell/processes.ts";
import { linux, requires } from "../support/requires.ts";
import { ProcessSystem, isAlive } from "./fixtures.ts";
import { ownId } from "./shellparts.ts";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "pawl-leftovers-"));
after(() => fs.rmSync(folder, { recursive: true, force: true }));

const journal = new Journal(folder);
const kill = (): readonly string[] => {
  const { killed, living } = killLeftovers(journal, processTable(), new ProcessSystem());
  assert.deepEqual(living, []);
  return killed.map(({ executionId }) => executionId);
};
const recordOf = (group: number, executionId: string, token = "64"): CommandRecord => {
  return { group, executionId, token, startedAt: processTable().startOf(group), cgroup: undefined };
};

/** Starts `command` in a new session with the environment variables `marks`, and waits until it has printed `count` pids. */
async function spawnSession(command: string, marks: Readonly<Record<string, string>> = {}, count = 1) {
  const env = { PATH: process.env["PATH"] ?? "", ...marks };
  const leader = spawn("sh", ["-c", command], { detached: true, stdio: ["ignore", "pipe", "ignore"], env });
  const group = leader.pid ?? assert.fail("not started");
  const exit = once(leader, "exit");
  const pids: number[] = [];
  while (pids.length < count)
    pids.push(
      ...String(await once(leader.stdout, "data"))
        .trim()
        .split(/\s+/)
        .map(Number),
    );
  after(() => pids.filter(isAlive).forEach((pid) => process.kill(pid, "SIGKILL")));
  return { group, pids, exit };
}

test("a pid reused by another process is left alone (L1)", async (t) => {
  if (!requires(t, linux)) return;
  const { group, exit } = await spawnSession("echo $$; exec sleep 600");
  const file = path.join(folder, String(group));
  journal.add(recordOf(group, `${ownId}-7`));
  const record = JSON.parse(fs.readFileSync(file, "utf8")) as CommandRecord;
  assert.match(record.startedAt, /^\d+$/);
  const changes = [{ startedAt: "1" }, { bootId: "another" }, { group: 1 }, { group: -1 }, { executionId: undefined }];
  for (const other of changes.map((change) => ({ ...record, ...change }))) {
    fs.writeFileSync(file, JSON.stringify(other));
    assert.deepEqual(kill(), [], JSON.stringify(other));
    assert.ok(isAlive(group));
    assert.deepEqual(fs.readdirSync(folder), []);
  }
  fs.writeFileSync(file, JSON.stringify(record).slice(0, 20));
  assert.deepEqual(kill(), []);
  journal.add(recordOf(group, `${ownId}-7`));
  assert.deepEqual(kill(), [`${ownId}-7`]);
  assert.deepEqual(await exit, [null, "SIGKILL"]);
});

test("once a session's leader is gone, its processes are killed only if they have the run's ids (L1)", async (t) => {
  if (!requires(t, linux)) return;
  const carried = [[`${ownId}-8`, "64"], [`${ownId}-88`, "64"], [`${ownId}-8`, "65"], undefined] as const;
  for (const marks of carried) {
    const env = marks && { PAWL_EXECUTION_ID: marks[0], PAWL_FENCING_TOKEN: marks[1] };
    const { group, pids, exit } = await spawnSession("sleep 600 & echo $!", env);
    await exit;
    journal.add(recordOf(group, `${ownId}-8`));
    assert.deepEqual(kill(), marks === carried[0] ? [`${ownId}-8`] : []);
    assert.equal(isAlive(pids[0] as number), marks !== carried[0]);
  }
});

test("version 1 records without a token work, even for processes that left the session", async (t) => {
  if (!requires(t, linux)) return;
  const marks = { PAWL_EXECUTION_ID: `${ownId}-9`, PAWL_FENCING_TOKEN: "128" };
  const stay = "sh -c 'echo $$; exec sleep 600'";
  const { group, pids } = await spawnSession(`setsid ${stay} & timeout 600 ${stay} & wait`, marks, 2);
  const { pids: newer } = await spawnSession("echo $$; exec sleep 600", { ...marks, PAWL_FENCING_TOKEN: "192" });
  const { startedAt } = recordOf(group, `${ownId}-9`);
  const bootId = fs.readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  fs.writeFileSync(path.join(folder, String(group)), JSON.stringify({ group, executionId: `${ownId}-9`, startedAt, bootId }));
  assert.deepEqual(kill(), [`${ownId}-9`]);
  assert.deepEqual([[group, ...pids].filter(isAlive), newer.filter(isAlive)], [[], newer]);
});
