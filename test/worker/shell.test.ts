// Checks: commands as real processes, awaited by their own events; only the grace of a kill is the test's clock.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import type { OutputSink, OutputStream, RunContext } from "../../src/worker/executor.ts";
import { notStartedError } from "../../src/base/notstarted.ts";
import { limits } from "../../src/limits.ts";
import { Journal } from "../../src/worker/journal.ts";
import { OutputStore } from "../../src/worker/outputs.ts";
import { until } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";
import { ProcessSystem, isAlive, runnerWith, silent, startBatch, stopBatch } from "./fixtures.ts";
import { commandContext, ownId, shellIn } from "./shellparts.ts";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "pawl-shell-"));
after(() => fs.rmSync(folder, { recursive: true, force: true }));

/** Linux takes 128 KiB with the end of the text. */
const LONGEST = 128 * 1024 - 1;

const system = new ProcessSystem();
const shell = shellIn(folder, system);
const journalled = (): string[] => fs.readdirSync(path.join(folder, "shell"));

async function run(payload: unknown, overrides: Partial<RunContext> = {}) {
  const made = commandContext(payload, overrides);
  const outcome = await shell.run(made.context);
  return { error: outcome.ok ? undefined : outcome.error, stdout: made.text("stdout"), stderr: made.text("stderr") };
}

/** Starts a command that writes a line when it is ready; `stopped` is its end. */
function started(payload: unknown, sink?: OutputSink) {
  let ready: ((line: string) => void) | undefined;
  const line = new Promise<string>((resolve) => (ready = resolve));
  const { context, controller } = commandContext(payload);
  let text = "";
  const write = (stream: OutputStream, data: Uint8Array | string): void => {
    sink?.write(stream, data);
    if (stream === "stdout") text += Buffer.from(data as Uint8Array).toString();
    if (text.includes("\n")) ready?.(text.trim());
  };
  return { line, controller, stopped: Promise.resolve(shell.run({ ...context, output: { write } })) };
}

test("payloads that can never run are refused with the field", () => {
  const refused: [unknown, string][] = [
    [null, "payload.argv"], [{ argv: ["a"], command: "a" }, "payload.argv"], [{ argv: "ls" }, "payload.argv"],
    [{ argv: [] }, "payload.argv"],
    [{ argv: ["a", 1] }, "payload.argv.1"], [{ argv: ["a", "\0"] }, "payload.argv.1"], [{ argv: ["-c", "x"] }, "payload.argv.0"],
    [{ argv: [""] }, "payload.argv.0"],
    [{ argv: Array(limits.argvMax + 1).fill("a") }, "payload.argv"], [{ command: 5 }, "payload.command"],
    [{ command: "a", env: [] }, "payload.env"],
    [{ command: "a", env: { "A=B": "1" } }, "payload.env"], [{ command: "a", env: { A: 1 } }, "payload.env.A"],
    [{ command: "a", cwd: 1 }, "payload.cwd"], [{ command: "a", stdin: 1 }, "payload.stdin"],
    [{ argv: ["a", "x".repeat(LONGEST + 1)] }, "payload.argv.1"], [{ argv: ["a", "ü".repeat(LONGEST / 2 + 1)] }, "payload.argv.1"],
    [{ command: "x".repeat(LONGEST + 1) }, "payload.command"], [{ command: "a", env: { AB: "x".repeat(LONGEST - 2) } }, "payload.env.AB"],
    [{ command: "a", env: { PAWL_ATTEMPT: "9" } }, "payload.env.PAWL_ATTEMPT"], [{ command: "a", shell: "zsh" }, "payload.shell"],
  ];
  assert.throws(() => shell.validate({ comand: "a", enviroment: {}, zz: 1 }), {
    message: /^payload: unknown fields comand \(did you mean command\?\), enviroment, zz; the fields are argv, command, env, cwd/,
  });
  for (const [payload, field] of refused) {
    assert.throws(() => shell.validate(payload), { code: "unprocessable", field }, JSON.stringify(payload));
  }
});

test("arguments arrive exactly as they were given (S1)", async () => {
  const odd = [
    "$(touch /tmp/x)", "; rm -rf /", "a b", "'", '"', "\\", "-rf", "--", "*", "\n",
    "`id`", "", "ü☃", "x".repeat(100_000), "$HOME", "|| true",
  ];
  const probe = "process.stdout.write(JSON.stringify(process.argv.slice(1)))";
  const { error, stdout } = await run({ argv: [process.execPath, "-e", probe, "--", ...odd] });
  assert.equal(error, undefined);
  assert.deepEqual(JSON.parse(stdout), odd);
});

test("the longest argument and variable run; what is longer comes by standard input, which is a file (C2)", async () => {
  const longest = "x".repeat(LONGEST);
  assert.equal((await run({ argv: ["printf", "%s", longest] })).stdout.length, LONGEST);
  assert.equal((await run({ argv: ["printenv", "AB"], env: { AB: longest.slice(3) } })).stdout.length, LONGEST - 2);
  assert.throws(() => shell.validate({ command: `${longest}x` }), /131072 bytes, .* is 131071: .* payload\.stdin, or in a file/);
  const stdin = `ü\n${longest}${longest}\0`;
  assert.equal((await run({ argv: ["cat"], stdin })).stdout, stdin);
  assert.equal((await run({ command: "read -r a; cat /dev/stdin | head -c 1; test -s /dev/stdin", stdin: "a\nb\n" })).error, undefined);
  assert.deepEqual(await run({ argv: ["cat"] }), { error: undefined, stdout: "", stderr: "" });
  assert.deepEqual(await run({ argv: ["cat"], stdin: "" }), { error: undefined, stdout: "", stderr: "" });
});

test("a folder may begin at home, which the job can name", async () => {
  const home = path.join(folder, "home");
  fs.mkdirSync(path.join(home, "inner"), { recursive: true });
  assert.equal((await run({ command: "pwd -P", cwd: "~/inner", env: { HOME: home } })).stdout, `${fs.realpathSync(home)}/inner\n`);
  assert.equal((await run({ command: "pwd -P", cwd: "~" })).stdout, `${fs.realpathSync(os.userInfo().homedir)}\n`);
});

test("standard output and error can be opened by name, and keep their order", async (t) => {
  if (!requires(t, linux)) return;
  const command = "echo 1; echo 2 > /dev/stdout; echo 3; echo a >&2; echo b > /dev/stderr; sh -c 'echo c >> /proc/self/fd/2'; echo d >&2";
  assert.deepEqual(await run({ command }), { error: undefined, stdout: "1\n2\n3\n", stderr: "a\nb\nc\nd\n" });
});

test("a command is a shell line; its exit code or signal is the error", async () => {
  assert.deepEqual(await run({ command: "echo out; echo err >&2" }), { error: undefined, stdout: "out\n", stderr: "err\n" });
  assert.equal((await run({ command: "exit 3" })).error, "exit code 3");
  assert.equal((await run({ command: "kill -9 $$" })).error, "killed by SIGKILL");
  const missing = await run({ argv: ["no-such-program-here"] });
  assert.equal(missing.error, "exit code 127");
  assert.match(missing.stderr, /not found/);
  assert.equal((await run({ command: "true", cwd: "/no/such/folder" })).error, "cannot start in /no/such/folder: no such directory");
  assert.deepEqual(journalled(), []);
});

test("the environment is cron's and what is declared, and nothing else of this process is in it (V1)", async () => {
  process.env["SECRET_OF_THE_NODE"] = "1";
  const { stdout } = await run({ argv: ["env"], env: { MINE: "a=b", LANG: "de_DE", TZ: "Asia/Tokyo" }, cwd: folder });
  delete process.env["SECRET_OF_THE_NODE"];
  // Where /bin/sh is bash, as on macOS, it adds SHLVL and _.
  const lines = stdout.trim().split("\n").filter((line) => !/^(?:PWD|SHLVL|_|PAWL_CHECKPOINT)=/.test(line));
  const { username, homedir } = os.userInfo();
  assert.deepEqual(lines.sort(), [
    `HOME=${homedir}`, "LANG=de_DE", `LOGNAME=${username}`, "MINE=a=b", `PATH=${process.env["PATH"]}`, "PAWL_ATTEMPT=2",
    `PAWL_EXECUTION_ID=${ownId}`, "PAWL_FENCING_TOKEN=451", "PAWL_JOB_ID=job-a", "PAWL_SCHEDULED_AT=2026-11-21T09:30:00.000Z",
    "SHELL=/bin/sh", "TZ=Asia/Tokyo", `USER=${username}`,
  ]);
  const inside = await run({ command: "pwd; (true <&3) 2>/dev/null && echo open || echo closed", cwd: folder });
  assert.equal(inside.stdout, `${fs.realpathSync(folder)}\nclosed\n`);
});

test("a cancelled command ends with its grandchildren, the group being killed as one (S3)", async () => {
  const { line, controller, stopped } = started({ command: "sh -c 'sleep 600 & echo $!; wait' & wait" });
  const grandchild = Number(await line);
  assert.ok(isAlive(grandchild));
  assert.equal(journalled().length, 1);
  controller.abort(new Error("cancelled"));
  assert.deepEqual(await stopped, { ok: false, error: "killed by SIGTERM" });
  assert.equal(isAlive(grandchild), false);
  assert.deepEqual([journalled(), system.timersCount], [[], 0]);
});

test("every member of the group gets the TERM and may still end properly (S3)", async () => {
  const outputs = new OutputStore();
  const sink = outputs.open("x", 1);
  const member = 'trap "echo got it; exit" TERM; echo ready; sleep 600 & wait';
  const { line, controller, stopped } = started({ command: `trap : TERM; sh -c '${member}' & wait; wait; echo ended` }, sink);
  await line;
  controller.abort(new Error("cancelled"));
  assert.deepEqual(await stopped, { ok: false, error: "cancelled" });
  assert.equal(outputs.read("x")[0]?.text, "ready\ngot it\nended\n");
});

test("a command that ignores TERM is killed after the grace (S3)", async () => {
  const { line, controller, stopped } = started({ command: "trap '' TERM; echo ready; while :; do sleep 600; done" });
  await line;
  controller.abort(new Error("timed out"));
  system.advance(limits.killGraceMs - 1);
  assert.equal(journalled().length, 1);
  system.advance(1);
  assert.deepEqual(await stopped, { ok: false, error: "killed by SIGKILL" });
});

test("closing kills at once whatever runs", async () => {
  const { line, stopped } = started({ command: "trap '' TERM; echo ready; while :; do sleep 600; done" });
  await line;
  shell.close?.();
  assert.deepEqual(await stopped, { ok: false, error: "killed by SIGKILL" });
  assert.deepEqual(journalled(), []);
});

test("a flood of output is kept to its bound", async () => {
  const outputs = new OutputStore();
  const { context } = commandContext({ command: "head -c 20000000 /dev/zero | tr '\\0' x; echo end; head -c 3000000 /dev/zero >&2" });
  assert.deepEqual(await shell.run({ ...context, output: outputs.open("x", 1), logger: silent }), { ok: true });
  const [out, err] = outputs.read("x").sort((a, b) => b.bytes - a.bytes);
  assert.deepEqual([out?.bytes, err?.bytes], [20_000_004, 3_000_000]);
  assert.ok((out?.text.length ?? 0) < limits.outputMaxBytes + 100 && out?.text.endsWith("xend\n"));
  assert.ok(outputs.size < 3 * limits.outputMaxBytes);
});

test("a command whose group cannot be journalled does not run (S2)", async () => {
  const broken = path.join(folder, "broken");
  const refusing = shellIn(broken, system, undefined, new Journal(path.join(broken, "journal")));
  fs.rmSync(path.join(broken, "journal"), { recursive: true });
  const marker = path.join(folder, "ran");
  const outcome = await refusing.run(commandContext({ argv: ["touch", marker] }).context);
  assert.match(outcome.ok ? "it ran" : outcome.error, /cannot write the journal of running commands/);
  assert.equal(fs.existsSync(marker), false);
});

test("a command that finds the disk full is handed back, but not forever", async (t) => {
  if (!requires(t, linux)) return;
  const journal = new Journal(path.join(folder, "full", "journal"));
  t.mock.method(journal, "add", () => fs.writeFileSync("/dev/full", "x"));
  const marker = path.join(folder, "ran on a full disk");
  const shell = shellIn(path.join(folder, "full"), system, undefined, journal);
  const outcome = await shell.run({ ...commandContext({ argv: ["touch", marker] }).context, attempt: 1 });
  assert.deepEqual(outcome, { ok: false, error: notStartedError(1), waitMs: 30_000, isGivenBack: true });
  const later = await shell.run({ ...commandContext({ argv: ["touch", marker] }).context, attempt: limits.fullDiskGivenBackMax + 1 });
  assert.ok(!later.ok && later.isGivenBack === undefined && later.error.includes("ENOSPC"));
  assert.equal(fs.existsSync(marker), false);
});

test("a command that exits with 0 after a stop signal hasn't completed", async () => {
  const { runner, rows } = runnerWith([{ type: "shell", validate() {}, run: (context) => shell.run({ ...context, keepsResult: true }) }]);
  const trapping = (code: number, sequence: number) => {
    const ready = path.join(folder, `trapping-${sequence}`);
    const command = `trap 'echo 7 > "$PAWL_RESULT"; exit ${code}' TERM; touch ${ready}; while :; do sleep 0.05; done`;
    const details = { payload: { command }, executionId: `${ownId}${sequence}` };
    return { ready, sequence, token: sequence, type: "shell", details };
  };
  const starts = [trapping(0, 1), trapping(143, 2), trapping(0, 3)];
  runner.start(startBatch(starts));
  await until("the traps are set", 10_000, () => starts.every(({ ready }) => fs.existsSync(ready)));
  runner.stop(stopBatch(3, 3));
  await runner.giveBack();
  const ended = rows().toSorted((one, other) => one.sequence - other.sequence);
  assert.deepEqual(ended.map(({ outcome }) => outcome), ["not_started", "not_started", "cancelled"]);
});
