// Tests that none of a command's processes outlive its attempt (S2, S3). If the node is killed with kill -9, the processes must be gone
// once the node has restarted (H6h). The tests use real processes that detach from their process group, session and parent. They run once
// without cgroups, and again with cgroups if available.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import type { SpecSettings } from "../../src/definition/spec.ts";
import { limits } from "../../src/limits.ts";
import { shellExecutor } from "../../src/worker/shell.ts";
import { Cgroups } from "../../src/worker/shell/cgroups.ts";
import { killLeftovers } from "../../src/worker/shell/kill.ts";
import { Pipes } from "../../src/worker/shell/pipes.ts";
import { processTable } from "../../src/worker/shell/processes.ts";
import { processesNaming, until } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";
import { ProcessSystem, isAlive } from "./fixtures.ts";
import { commandContext, journalIn, ownId, shellIn } from "./shellparts.ts";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "pawl-outlive-"));
after(() => fs.rmSync(folder, { recursive: true, force: true }));

const STAY = "sh -c 'echo $$; exec sleep 600'";
/** Commands that escape their process group, session or parent. Each prints its pid, keeps running and ignores SIGTERM. */
const escapes = [
  `setsid ${STAY} &`,
  `(set -m; ${STAY} &)`,
  `timeout 600 ${STAY} &`,
  `(setsid ${STAY} &)`,
  `(env -i PATH="$PATH" ${STAY} &)`,
];
/** A command that clears its environment and leaves its session, so that only a cgroup can track it. */
const unmarked = `(env -i PATH="$PATH" setsid ${STAY} &)`;

/** The job's next run is waiting already, so leftovers are killed at once. */
const withoutGrace = {
  scheduledAtMs: 0,
  settings: { schedule: { kind: "every", everyMs: 1_000, anchorMs: 0 }, class: { overlap: "queue" } } as SpecSettings,
};

const system = new ProcessSystem();
const cgroups = Cgroups.tried();
after(() => cgroups?.close());

/** Collects `count` pids from the output. Any that are still alive after the test are killed. */
function collectPids(count: number) {
  let text = "";
  let done: (pids: number[]) => void = () => undefined;
  const pids = new Promise<number[]>((resolve) => (done = resolve));
  const read = (): number[] => text.split("\n").slice(0, -1).map(Number);
  const take = (data: Uint8Array | string): void => {
    text += Buffer.from(data as Uint8Array).toString();
    if (read().length === count) done(read());
  };
  after(() =>
    read()
      .filter(isAlive)
      .forEach((pid) => process.kill(pid, "SIGKILL")),
  );
  return { pids, take };
}

type Tracking = { readonly name: string; readonly groups: Cgroups | undefined; readonly command: string; readonly count: number };

const tracking = (name: string, groups: Cgroups | undefined, left: readonly string[]): Tracking => {
  const command = ["trap '' TERM HUP PIPE", "echo $$", ...left, "while :; do sleep 600; done"].join("\n");
  return { name, groups, command, count: 1 + left.length };
};
const ways = [tracking("marks", undefined, escapes), ...(cgroups ? [tracking("control group", cgroups, [...escapes, unmarked])] : [])];

for (const { name, groups, command, count } of ways) {
  const own = path.join(folder, name);

  const startCommand = async (shell: ReturnType<typeof shellIn>) => {
    const { pids, take } = collectPids(count);
    const { context, controller } = commandContext({ command }, withoutGrace);
    const stopped = Promise.resolve(shell.run({ ...context, output: { write: (_, data) => take(data) } }));
    const early = stopped.then((outcome) => assert.fail(JSON.stringify(outcome)));
    return { pids: await Promise.race([pids, early]), controller, stopped };
  };

  test(`a command's processes end when it ends, is stopped, or its node stops: they are known by their ${name} (S2, S3)`, async (t) => {
    if (!requires(t, linux)) return;
    const shell = shellIn(own, system, groups);
    const ending = await startCommand(shell);
    process.kill(ending.pids[0] as number, "SIGKILL");
    assert.deepEqual([await ending.stopped, ending.pids.filter(isAlive)], [{ ok: false, error: "killed by SIGKILL" }, []]);

    const aborted = await startCommand(shell);
    assert.equal(aborted.pids.filter(isAlive).length, count);
    aborted.controller.abort(new Error("timed out"));
    system.advance(limits.killGraceMs);
    assert.deepEqual([await aborted.stopped, aborted.pids.filter(isAlive)], [{ ok: false, error: "killed by SIGKILL" }, []]);

    const closed = await startCommand(shell);
    shell.close?.();
    assert.deepEqual(closed.pids.filter(isAlive), []);
    assert.deepEqual([await closed.stopped, fs.readdirSync(path.join(own, "shell"))], [{ ok: false, error: "killed by SIGKILL" }, []]);
  });

  test(`a command that ends at once has no time to leave anything behind, by its ${name} (S2)`, async (t) => {
    if (!requires(t, linux)) return;
    const shell = shellIn(own, system, groups);
    const mark = `600.${process.pid}${name.length}`;
    const quick = `setsid sleep ${mark} & (setsid sh -c '(exec sleep ${mark}) &' >/dev/null 2>&1 &)`;
    const contexts = Array.from(
      { length: 10 },
      (_, n) => commandContext({ command: quick }, { ...withoutGrace, jobId: `job${n}`, executionId: `${ownId}${n}` }).context,
    );
    const runs = contexts.map((context) => shell.run(context));
    assert.deepEqual([(await Promise.all(runs)).filter(({ ok }) => !ok), processesNaming(mark)], [[], []]);
  });
}

test("without /proc a stopped command takes its group and its children's children with it", async (t) => {
  if (!requires(t, linux)) return;
  const own = path.join(folder, "ps");
  const options = { system, journal: journalIn(own), pipes: new Pipes(path.join(own, "pipes")), cgroups: undefined };
  const shell = shellExecutor({ ...options, table: processTable("darwin") });
  const { pids, take } = collectPids(3);
  const { context, controller } = commandContext({ command: `${STAY} & timeout 600 ${STAY} & setsid ${STAY} & wait` });
  const stopped = shell.run({ ...context, output: { write: (_, data) => take(data) } });
  const numbers = await pids;
  controller.abort(new Error("timed out"));
  assert.deepEqual([await stopped, numbers.filter(isAlive)], [{ ok: false, error: "killed by SIGTERM" }, []]);
});

test("a killed node's commands are killed on restart (H6h)", async (t) => {
  if (!requires(t, linux)) return;
  const own = (name: string): string => path.join(folder, `killed ${name}`);
  const child = nodeProcess(
    ways
      .map(
        ({ name, groups, command }) => `{
    const { context } = commandContext({ command: ${JSON.stringify(command)} }, { executionId: ${JSON.stringify(ownId + name)} });
    shellIn(${JSON.stringify(own(name))}, realSystem, ${groups && "Cgroups.tried()"}).run({ ...context, output });
  }`,
      )
      .join(""),
  );
  const { pids, take } = collectPids(ways.reduce((sum, { count }) => sum + count, 0));
  child.stdout.on("data", take);
  const numbers = await pids;
  child.kill("SIGKILL");
  await once(child, "exit");
  assert.deepEqual(numbers.filter(isAlive), numbers);
  for (const { name } of ways) {
    const killed = [{ jobId: "job-a", executionId: ownId + name }];
    assert.deepEqual(killLeftovers(journalIn(own(name)), processTable(), system), { killed, living: [] });
    assert.deepEqual(journalIn(own(name)).records(), []);
  }
  // Init may take a while to reap the orphans.
  await until("none is left", 10_000, () => !numbers.some(isAlive));
});

/** Spawns a minimal stand-in for a node, which forwards its command's output to stdout. */
function nodeProcess(body: string) {
  const module = (file: string): string => JSON.stringify(path.resolve(file));
  const script = `
    import { realSystem } from ${module("src/system.ts")};
    import { Cgroups } from ${module("src/worker/shell/cgroups.ts")};
    import { commandContext, journalIn, shellIn } from ${module("test/worker/shellparts.ts")};
    const output = { write: (stream, data) => process.stdout.write(data) };
    ${body}`;
  return spawn(process.execPath, ["--input-type=module", "-e", script], { stdio: ["ignore", "pipe", "inherit"] });
}

test("the command does not run when the process dies before the journal has it (S1)", async () => {
  const marker = path.join(folder, "ran");
  const own = JSON.stringify(path.join(folder, "early"));
  const child = nodeProcess(`
    const journal = journalIn(${own});
    journal.add = ({ group }) => { console.log(group); process.kill(process.pid, "SIGKILL"); };
    shellIn(${own}, realSystem, undefined, journal).run(commandContext({ argv: ["touch", ${JSON.stringify(marker)}] }).context)`);
  const [line] = (await once(child.stdout, "data")) as [Buffer];
  while (isAlive(Number(line.toString()))) await fs.promises.stat(folder);
  assert.equal(fs.existsSync(marker), false);
});
