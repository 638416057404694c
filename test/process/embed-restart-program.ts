// Run by embed-restart.test.ts, with a disk whose faults it controls.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { createNode } from "pawl";
import { connect, defineJob, toHandlers } from "pawl/jobs";
import { DiskFaults, type DiskFault } from "../chaos/shim/diskfaults.ts";
import { until } from "../support/processes.ts";

const [path = "", ending] = process.argv.slice(2);
const faults = new DiskFaults(process.env["DISKFAULTS_CONTROL"] ?? "");
const full: DiskFault[] = [
  { call: "write", fail: "ENOSPC", path },
  { call: "free", bytes: 0, path },
];
// The test passes this program's stderr back to its stdin.
const reports: string[] = [];
createInterface(process.stdin.unref()).on("line", (line) => reports.push(line));
const reported = (pattern: RegExp): Promise<unknown> => until(`${pattern}`, 30_000, () => pattern.test(reports.shift() ?? ""));
const inside = defineJob("inside", { run: (text: string) => text });
const worked = defineJob("worked", { run: (text: string) => text });

mkdirSync(path);
faults.set(full);
const starting = createNode({ dataDir: path, handlers: toHandlers([inside]), listen: "127.0.0.1:0", restartOnFailure: true });
await reported(/disk is full .* restarts automatically when you free some space/);
faults.set([]);
const node = await starting;
let hasFailed = false;
void node.failed.then(() => (hasFailed = true));
const readiness = async (): Promise<string> => (await fetch(`${node.apiAddress}/readyz`)).text();

async function fail(given: readonly DiskFault[]): Promise<void> {
  faults.set(given);
  await assert.rejects(node.client.cluster.confirmClock());
  await reported(/restarts automatically/);
}

if (ending === "stop") {
  const pawl = connect({ node });
  const stopping = new AbortController();
  const working = pawl.work([worked], { signal: stopping.signal });
  const early = await pawl.enqueue(worked, "early", { in: "2s" });
  const result = early.result();
  await fail(full);
  await assert.rejects(pawl.enqueue(inside, "refused"), { code: "disk_full", outcome: "rejected" });
  await assert.rejects(node.client.jobs.get(early.id), { code: "unavailable", message: /disk is full/ });
  await until("the port explains", 10_000, async () => /disk is full/.test(await readiness().catch(String)));
  faults.set([]);
  await reported(/has restarted/);
  assert.equal(await result, "early");
  assert.equal(await (await pawl.enqueue(inside, "late")).result(), "late");
  stopping.abort();
  await working;
  await pawl.close();

  faults.set([{ call: "sync", hang: true, path: join(path, "log-1") }]);
  const submitted = node.client.jobs.submit({ job_type: "noop" });
  await until("it isn't ready", 10_000, async () => /waiting for the disk/.test(await readiness()));
  const problems = async (): Promise<string[]> => (await node.client.cluster.health()).problems.map((each) => `${each.class} ${each.code}`);
  await until("health says so", 10_000, async () => (await problems()).includes("critical disk_stalled"));
  faults.set([]);
  await submitted;
  await until("health forgets it", 10_000, async () => !(await problems()).includes("critical disk_stalled"));
  await fail(full);
  assert.equal(hasFailed, false);
} else {
  await fail([{ call: "sync", fail: "EIO", path }]);
  writeFileSync(join(path, "admin.token"), "short");
  faults.set([]);
  assert.match(String(await node.failed), /has 5 characters/);
}
await node.stop();
await assert.rejects(node.client.cluster.status(), { code: "unavailable", message: /has stopped/ });
