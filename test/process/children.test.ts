// Tests which file descriptors the child processes of a node or worker inherit. Linux only, because they are read from /proc.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  readdirSync,
  readlinkSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { Client, NewJob } from "../../src/client/index.ts";
import { underLoad } from "../support/load.ts";
import { TOKEN, launcher, layOut, processesNaming, program, root, temporaryFolder, until, type RealNode } from "../support/processes.ts";
import { listed } from "../support/listed.ts";
import { installed, requires, rootUser } from "../support/requires.ts";

const skip = process.platform !== "linux";
const isRoot = process.getuid?.() === 0;
/**
 * Lists the shell's file descriptors. The trailing `true` stops the shell from replacing itself with `ls`. Otherwise the list would include
 * a descriptor that `ls` opened.
 */
const LIST = "ls -m /proc/$$/fd; true";
const STREAMS = "0, 1, 2";
/** A file descriptor to leak on purpose. Its number is high because Node.js already hides low ones from child processes. */
const LEFT_OPEN_FD = 200;
/** Gives a child process its own timeout, because the test's timeout can't interrupt a blocking call or kill a child. */
const bounded = { timeout: underLoad(240_000), killSignal: "SIGKILL" } as const;

const PLUGIN = `import { exec, execSync } from "node:child_process";
import { promisify } from "node:util";
export const list = { type: "list", run: async ({ logger }) => {
  logger.info(String(execSync("${LIST}")).trim() + " and " + (await promisify(exec)("${LIST}")).stdout.trim());
} };`;

/** Starts a process with an extra inherited descriptor, runs `use`, then stops the process. */
async function withProcess([file = "", ...args]: readonly string[], use: (pid: number) => Promise<void>, env = {}): Promise<void> {
  const fd = openSync(import.meta.filename, "r");
  const unused = Array.from({ length: LEFT_OPEN_FD - 3 }, () => "ignore" as const);
  const child = spawn(file, args, {
    stdio: ["ignore", "ignore", "inherit", ...unused, fd],
    env: { PATH: process.env["PATH"], ...env },
    ...bounded,
  });
  closeSync(fd);
  const ended = once(child, "exit");
  try {
    await use(child.pid ?? 0);
  } finally {
    child.kill("SIGTERM");
    await ended;
  }
}

function assertNotPassedOn(parent: number, children: readonly number[]): void {
  const holds = (pid: number): boolean => {
    const link = `/proc/${pid}/fd/${LEFT_OPEN_FD}`;
    return existsSync(link) && readlinkSync(link) === import.meta.filename;
  };
  assert.notDeepEqual(children, []);
  assert.deepEqual([parent, ...children].filter(holds), [parent]);
}

async function outputOf(client: Client, job: NewJob): Promise<string> {
  const { job_id } = await client.jobs.submit({ ...job, schedule_time: new Date().toISOString() });
  const { execution_id } = await until(`${job.job_type} has run`, 60_000, async () => {
    return (await listed(client.executions, { job_id })).find(({ status }) => status === "completed");
  });
  return until("its output is there", 20_000, async () => {
    return (
      (await client.executions.logs(execution_id ?? ""))
        .map(({ text }) => text)
        .join("")
        .trim() || undefined
    );
  });
}

async function assertStreamsOnly(client: Client): Promise<void> {
  const command = (): Promise<string> => outputOf(client, { job_type: "shell", payload: { command: LIST } });
  const [pluginOutput, ...commandOutputs] = await Promise.all([
    outputOf(client, { job_type: "list" }),
    ...Array.from({ length: 4 }, command),
  ]);
  assert.deepEqual([...new Set(commandOutputs)], [STREAMS]);
  assert.match(pluginOutput, new RegExp(`${STREAMS} and ${STREAMS}$`));
}

/** Submits jobs until LevelDB writes a table. The purpose is to make LevelDB open new files. */
async function load({ api, dataDir }: RealNode): Promise<void> {
  const line = JSON.stringify({ job_type: "noop", schedule: { every: "P1D" }, payload: { data: "x".repeat(4_000) } });
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/x-ndjson" };
  await until("a database has written a table", 120_000, async () => {
    await (await fetch(`${api}/api/v1/jobs/batch?results=errors`, { method: "POST", headers, body: `${line}\n`.repeat(2_000) })).text();
    return readdirSync(join(dataDir, "state-1")).some((name) => name.endsWith(".ldb")) && !existsSync(join(dataDir, "log-1"));
  });
}

async function oneNode(t: TestContext): Promise<{ node: RealNode; client: Client; folder: string; plugins: readonly string[] }> {
  const { nodes, client, folder } = await layOut(t, ["a"], "[storage]\nlog_memory_mib = 16\nlog_keep_mib = 16");
  writeFileSync(join(folder, "list.mjs"), PLUGIN);
  return { node: nodes[0] as RealNode, client, folder, plugins: ["--plugins", `list=${join(folder, "list.mjs")}`] };
}

const asNobody = isRoot ? ["--shell-user", "nobody"] : [];
const ways = [
  ["the package, while it loads jobs", launcher, [], true],
  ["the package, with shell.user", launcher, asNobody, false],
  ["the executable", program, [], false],
  ["the executable, with shell.user, while it loads jobs", program, asNobody, true],
] as const;
for (const [name, pawl, user, isBusy] of ways) {
  test(`commands and programs of plugins get three descriptors from a node: ${name}`, { skip }, async (t) => {
    const { node, client, plugins } = await oneNode(t);
    await withProcess([...pawl, "start", "--config", node.configFile, "--shell-enabled", ...plugins, ...user], async () => {
      await node.ready();
      await assertStreamsOnly(client);
      if (!isBusy) return;
      const progress = { isLoading: true };
      const loaded = load(node).finally(() => (progress.isLoading = false));
      while (progress.isLoading) await assertStreamsOnly(client);
      await loaded;
    });
  });
}

test("a worker passes on no inherited descriptors; other users can't access a node's files", { skip }, async (t) => {
  const { node, client, folder, plugins } = await oneNode(t);
  mkdirSync(node.dataDir, { mode: 0o755 });
  node.start();
  await node.ready();
  const worker = ["worker", "--join", node.api, "--token-file", join(folder, "admin.token"), "--shell", ...plugins];
  await withProcess(
    [...program, ...worker],
    async (pid) => {
      await until("the worker has joined", 60_000, async () => JSON.stringify(await client.nodes.list()).includes('"list"'));
      await assertStreamsOnly(client);
      const guardians = processesNaming(join(folder, "pawl-worker-"));
      assertNotPassedOn(pid, guardians);
    },
    { TMPDIR: folder },
  );
  assert.deepEqual(
    readdirSync(node.dataDir).filter((name) => (statSync(join(node.dataDir, name)).mode & 0o077) !== 0),
    [],
  );
});

test("`pawl dev` passes no inherited descriptors to its nodes", { skip }, async (t) => {
  const home = temporaryFolder(t);
  await withProcess(
    [...program, "dev", "--nodes", "1"],
    async (pid) => {
      await until("it is ready", 60_000, () => existsSync(join(home, ".pawl", `dev-${pid}.json`)));
      assertNotPassedOn(pid, processesNaming(home));
    },
    { HOME: home, TMPDIR: home },
  );
});

test("a program that embeds a node passes on the descriptors that it lists, and none of the node's", { skip }, (t) => {
  const text = `import { execSync } from "node:child_process";
    import { createNode } from "${root}/dist/index.js";
    const node = await createNode({ dataDir: ${JSON.stringify(temporaryFolder(t))} });
    for (const stdio of [[0, 1, 2], [0, 1, 2, 1]]) execSync("${LIST}", { stdio });
    await node.stop();`;
  const printed = execFileSync(process.execPath, [writeModule(t, text)], bounded);
  assert.equal(String(printed), `${STREAMS}\n${STREAMS}, 3\n`);
});

function writeModule(t: TestContext, text: string): string {
  const file = join(temporaryFolder(t), "program.mjs");
  writeFileSync(file, text);
  return file;
}

test("a command of shell.user gets none of the capabilities that let the node become that user", { skip }, async (t) => {
  if (!requires(t, rootUser, installed("/usr/bin/setpriv"))) return;
  const { node, client, folder } = await oneNode(t);
  chmodSync(folder, 0o777);
  const capabilities = "+kill,+setuid,+setgid,+dac_override";
  const asService = ["setpriv", "--reuid=1", "--regid=1", "--clear-groups", `--inh-caps=${capabilities}`, `--ambient-caps=${capabilities}`];
  await withProcess([...asService, ...program, "start", "--config", node.configFile, "--shell-enabled", ...asNobody], async () => {
    await node.ready();
    const sets = await outputOf(client, { job_type: "shell", payload: { command: "grep -E '^Cap(Inh|Prm|Eff|Amb)' /proc/self/status" } });
    assert.match(sets, /^(Cap\w+:\s+0+\s*){4}$/);
  });
});

test("a worker's commands run as --shell-user, with results and checkpoints, and are cleaned up after kill -9", { skip }, async (t) => {
  if (!requires(t, rootUser, installed("/usr/bin/setpriv"))) return;
  const { node, client, folder } = await oneNode(t);
  node.start();
  await node.ready();
  chmodSync(folder, 0o777);
  const capabilities = "+kill,+setuid,+setgid,+chown,+dac_read_search";
  const asService = ["setpriv", "--reuid=1", "--regid=1", "--clear-groups", `--inh-caps=${capabilities}`, `--ambient-caps=${capabilities}`];
  const token = join(folder, "admin.token");
  chmodSync(token, 0o600);
  const worker = [...program, "worker", "--join", node.api, "--token-file", token];
  assert.throws(() => execFileSync(worker[0] ?? "", [...worker.slice(1), "--shell-user", "root"], bounded), /user root has full access/);
  await withProcess(
    [...asService, ...worker],
    async (pid) => {
      await until("the worker has joined", 60_000, async () => JSON.stringify(await client.nodes.list()).includes('"shell"'));
      const who = `id -un; grep CapEff /proc/self/status; test -r ${token} || echo closed`;
      assert.match(await outputOf(client, { job_type: "shell", payload: { command: who } }), /^nobody\nCapEff:\s+0+\nclosed$/);
      const command = "test -s $PAWL_CHECKPOINT || { echo 7 > $PAWL_CHECKPOINT; exit 1; }; tee $PAWL_RESULT < $PAWL_CHECKPOINT";
      assert.equal(await outputOf(client, { job_id: "twice", job_type: "shell", keep_result: true, payload: { command } }), "7");
      const [run] = await listed(client.executions, { job_id: "twice" });
      assert.equal((await client.executions.get(run?.execution_id ?? "")).result, 7);
      const seconds = `600.${process.pid}`;
      await client.jobs.submit({ job_type: "shell", payload: { argv: ["sleep", seconds] }, schedule_time: new Date().toISOString() });
      await until("the command runs", 20_000, () => processesNaming(seconds).length > 0);
      process.kill(pid, "SIGKILL");
      await until("the command is gone", 20_000, () => processesNaming(seconds).length === 0);
      await until("its folders are gone", 20_000, () => !readdirSync(folder).some((name) => /^pawl-(?:worker|results)-/.test(name)));
    },
    { TMPDIR: folder, PAWL_WORKER_SHELL_USER: "nobody" },
  );
});

test("without the fork handler, the warning sees that files leak", { skip }, (t) => {
  const text = `import { inheritanceWarning, withholdDescriptors } from "${root}/src/base/children.ts";
    import { holdDirectory } from "${root}/src/storage/disk/hold.ts";
    await holdDirectory(import.meta.dirname);
    console.log(inheritanceWarning());
    withholdDescriptors();
    console.log(inheritanceWarning());`;
  const printed = execFileSync(process.execPath, [writeModule(t, text)], bounded);
  assert.match(String(printed), /can inherit this process's open files.*\nundefined\n$/);
});

test("the committed addons were built from today's source: else run `node bin/native.mjs`", () => {
  const read = (name: string): Buffer => readFileSync(join(root, "src", "base", "native", name));
  const sums = String(read("SHA256SUMS"))
    .trim()
    .split("\n")
    .map((line) => line.split("  "));
  assert.deepEqual(
    sums.map(([, name = ""]) => [hash("sha256", read(name)), name]),
    sums,
  );
});
