// Pawl on a real kernel with 256 MB and no swap, and in processes that have too little address space.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { WORK } from "../../bench/cluster.ts";
import { SmallMachine } from "../../bench/smallmachine.ts";
import { API, executable, request, startNode, submit } from "../../bench/smallnode.ts";
import { checkAddressSpace } from "../../src/base/machine.ts";
import { sparseColumn } from "../../src/base/sparse.ts";
import { freePorts, program, temporaryFolder, until } from "../support/processes.ts";
import { installed, linux, requires } from "../support/requires.ts";

type Run = { readonly status: string; readonly error: unknown };

const MEMORY_MIB = Number(process.env["PAWL_TEST_MEMORY_MIB"] ?? 256);
const needs = [
  ...["linux.uml", "mkfs.ext4", "ip", "curl", "perl", "systemd-notify"].map(installed),
  { name: "`npm run build:binary`", isMet: existsSync(executable) },
];
/** Plays systemd's part. It goes into the background once its socket exists. */
const NOTIFY_LISTENER = `perl -MSocket -e '
  socket(S, AF_UNIX, SOCK_DGRAM, 0); bind(S, pack_sockaddr_un("/run/notify")) or die; exit if fork;
  $| = 1; print "$_\\n" while sysread(S, $_, 4096)' > /run/notified`;

async function boot(t: TestContext): Promise<SmallMachine> {
  const machine = new SmallMachine(executable);
  t.after(() => machine.remove());
  await machine.boot(MEMORY_MIB);
  const facts = await machine.run("cat /proc/sys/vm/overcommit_memory; grep SwapTotal /proc/meminfo; ls /sys/class/net");
  assert.match(facts, /^0\nSwapTotal: +0 kB\nlo\n$/);
  return machine;
}

/** A fork fails if one accounted ("ac") mapping exceeds the memory. The kernel merges neighbors, so this asks for a wide margin. */
function checkMappings(t: TestContext, smaps: string): void {
  const counted = smaps.split(/^Size: +/m).filter((mapping) => /^VmFlags:.* ac /m.test(mapping));
  const sizesMib = counted.map((mapping) => Number.parseInt(mapping, 10) / 1_024);
  t.diagnostic(`the largest mapping that a fork counts has ${Math.max(...sizesMib).toFixed(1)} MiB`);
  assert.ok(sizesMib.length > 0 && Math.max(...sizesMib) < 100, sizesMib.join());
}

test("with 256 MB, the executable notifies systemd and runs shell, HTTP and handler jobs", async (t) => {
  if (!requires(t, ...needs)) return;
  const machine = await boot(t);
  await machine.run(NOTIFY_LISTENER);
  await startNode(machine, "NOTIFY_SOCKET=/run/notify");
  const payloads = { shell: { command: "uname" }, http: { url: `${API}/livez`, method: "GET" }, [WORK]: {} };
  const jobs = Object.entries(payloads).map(([type, payload]) => ({ job_type: type, payload, schedule_time: new Date().toISOString() }));
  await submit(machine, jobs.map((job) => JSON.stringify(job)).join("\n"));
  await until("all jobs complete", 60_000, async () => {
    const runs = JSON.parse(await request(machine, "/api/v1/executions")) as Run[];
    for (const { error } of runs) assert.equal(error, null);
    return runs.filter(({ status }) => status === "completed").length === jobs.length;
  });
  await until("systemd hears of it", 30_000, async () => (await machine.run("cat /run/notified")).includes("READY=1"));
  checkMappings(t, await machine.run("cat /proc/$(cat /run/pid)/smaps"));
});

test("with 256 MB, an embedded node runs those jobs, and its program can still start processes", async (t) => {
  if (!requires(t, ...needs)) return;
  const machine = await boot(t);
  const output = await machine.run(`'${process.execPath}' '${join(import.meta.dirname, "small-machine-host.mjs")}' > seen`);
  const { mappings, ...seen } = JSON.parse(await machine.run("cat seen")) as { mappings: string };
  assert.deepEqual(seen, { outcomes: { shell: "completed", http: "completed", greet: "completed" }, spawned: "Linux" }, output);
  checkMappings(t, mappings);
});

test("a node that can't reserve its address space says so, and exits with 2", async (t) => {
  if (!requires(t, linux)) return;
  const [api, peer] = await freePorts(2);
  const node = ["--node-id", "a", "--cluster-name", "a", "--data-dir", temporaryFolder(t)];
  const command = [...program, "start", ...node, "--api-listen", `127.0.0.1:${api}`, "--peer-listen", `127.0.0.1:${peer}`];
  const { status, stderr } = spawnSync("prlimit", [`--as=${4 * 2 ** 30}`, ...command], { encoding: "utf8", timeout: 120_000 });
  assert.match(stderr, /^pawl: can't reserve address space.*ulimit -v/);
  assert.equal(status, 2);
});

test("a table that can't be reserved gives the same error", () => {
  assert.throws(() => sparseColumn(Uint8Array, 2 ** 52), { code: "config", message: /can't reserve address space/ });
});

test("a node needs 64 bits", () => {
  for (const arch of ["arm", "ia32", "s390"]) assert.throws(() => checkAddressSpace(arch), { code: "config", message: /64-bit/ });
  for (const arch of ["x64", "arm64", "riscv64", "s390x"]) assert.doesNotThrow(() => checkAddressSpace(arch));
});
