// What becomes of the processes that a command leaves behind, with and without cgroups.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { keepingBackground } from "../../src/definition/background.ts";
import type { SpecSettings } from "../../src/definition/spec.ts";
import { limits } from "../../src/limits.ts";
import type { RunContext } from "../../src/worker/executor.ts";
import { graceMsOf } from "../../src/worker/shell/background.ts";
import { Cgroups } from "../../src/worker/shell/cgroups.ts";
import { folder } from "../cli/helpers.ts";
import { until } from "../support/processes.ts";
import { ProcessSystem, isAlive, runnerWith, startBatch } from "./fixtures.ts";
import { commandContext, ownId, shellIn } from "./shellparts.ts";

const DAEMON = "sleep 600 & echo $!";
const KILLED = /^its background processes were killed; .*KEEP_BACKGROUND_PROCESSES=1/;

function rig(t: TestContext, hasCgroups: boolean) {
  const [root, system] = [folder(t), new ProcessSystem()];
  const shell = shellIn(root, system, hasCgroups ? Cgroups.tried() : undefined);
  t.after(() => shell.close?.());
  let tokens = 0;
  const start = (command: string, env = {}, overrides: Partial<RunContext> = {}) => {
    const { context, text } = commandContext(
      { command: `echo $$ >&2; ${command}`, env, cwd: root },
      { token: String(++tokens), ...overrides },
    );
    const exited = (): Promise<unknown> =>
      until(
        "the command has exited",
        10_000,
        () => text("stdout") !== "" && !fs.existsSync(`/proc/${Number(text("stderr"))}`) && !isAlive(Number(text("stderr"))),
      );
    return {
      outcome: Promise.resolve(shell.run(context)),
      exited,
      printed: () => text("stdout"),
      pid: () => Number.parseInt(text("stdout")),
    };
  };
  const passes = (what: string, isSo: () => boolean): Promise<unknown> =>
    until(what, 10_000, () => {
      system.advance(1_000);
      return isSo();
    });
  return { root, system, shell, start, passes, journalled: () => fs.readdirSync(path.join(root, "shell")).length };
}

for (const hasCgroups of [false, true]) {
  const how = hasCgroups ? "cgroups, if any" : "no cgroups";

  test(`kept background work outlives its run and the next, and its output is still read (B1; ${how})`, async (t) => {
    const { root, start, passes, journalled } = rig(t, hasCgroups);
    const first = start("(until test -e go; do sleep 0.02; done; echo late) & echo $!", keepingBackground, { timeoutMs: 3_600_000 });
    assert.deepEqual(await first.outcome, { ok: true });
    assert.deepEqual(await start("exit 3", keepingBackground).outcome, { ok: false, error: "exit code 3" });
    assert.deepEqual([isAlive(first.pid()), journalled()], [true, 1]);
    fs.writeFileSync(path.join(root, "go"), "");
    await until("its output has arrived", 10_000, () => first.printed().endsWith("late\n"));
    await passes("it is forgotten", () => journalled() === 0);
  });

  test(`kept background work ends at the timeout, or with its node (B1; ${how})`, async (t) => {
    const { system, shell, start, passes, journalled } = rig(t, hasCgroups);
    const short = start(`trap '' TERM; ${DAEMON}`, keepingBackground, { timeoutMs: 60_000 });
    const long = start(DAEMON, keepingBackground, { timeoutMs: 86_400_000 });
    await Promise.all([short.outcome, long.outcome]);
    system.advance(60_000);
    await passes("the first has ended", () => journalled() === 1);
    assert.deepEqual([isAlive(short.pid()), isAlive(long.pid())], [false, true]);
    await shell.stopBackground?.();
    assert.equal(isAlive(long.pid()), false);
  });

  test(`other leftovers can finish within the grace, and are then killed with a warning (B2; ${how})`, async (t) => {
    const { root, start, passes } = rig(t, hasCgroups);
    const quick = start("(until test -e go; do sleep 0.02; done; echo late) & echo $!");
    await quick.exited();
    fs.writeFileSync(path.join(root, "go"), "");
    assert.deepEqual([await quick.outcome, quick.printed().endsWith("late\n")], [{ ok: true }, true]);
    const slow = start(DAEMON);
    await slow.exited();
    await passes("it is killed", () => !isAlive(slow.pid()));
    const outcome = await slow.outcome;
    assert.match(outcome.ok ? (outcome.warning ?? "") : "", KILLED);
  });
}

test("a job's next run starts only after the leftovers of the last are gone (B2)", async (t) => {
  const { start } = rig(t, false);
  const first = start(DAEMON);
  await first.exited();
  // Any scan that follows the first one's shows that its grace has begun.
  await start("true", {}, { jobId: "other" }).outcome;
  const second = start(`ps -o stat= -p ${first.pid()} | grep -v Z; echo checked`);
  await Promise.all([first.outcome, second.outcome]);
  assert.equal(second.printed(), "checked\n");
});

test("a stop during the grace doesn't change how the command ended (S2)", async (t) => {
  const { root, shell } = rig(t, false);
  const { runner, rows } = runnerWith([shell]);
  const starts = [0, 3].map((code, at) => {
    const payload = { command: `sleep 600 & echo $$ > ${code}.new; mv ${code}.new ${code}; exit ${code}`, cwd: root };
    return { sequence: at + 1, token: at + 1, type: "shell", details: { payload, jobId: `job${at}`, executionId: `${ownId}${at}` } };
  });
  runner.start(startBatch(starts));
  const hasExited = (name: string): boolean => {
    const file = path.join(root, name);
    return (
      fs.existsSync(file) &&
      !fs.existsSync(`/proc/${Number(fs.readFileSync(file, "utf8"))}`) &&
      !isAlive(Number(fs.readFileSync(file, "utf8")))
    );
  };
  await until("both have exited", 10_000, () => hasExited("0") && hasExited("3"));
  await runner.giveBack();
  assert.deepEqual(
    rows()
      .toSorted((one, other) => one.sequence - other.sequence)
      .map(({ outcome }) => outcome),
    ["warned", "failed"],
  );
});

test("the grace ends before the job's next run is due (B2)", () => {
  const graceAt = (nowMs: number, everyMs: number, overlap = "skip"): number => {
    const settings = { schedule: { kind: "every", everyMs, anchorMs: 0 }, class: { overlap } } as SpecSettings;
    return graceMsOf({ jobId: "a", settings, scheduledAtMs: 0 }, nowMs);
  };
  assert.deepEqual(
    [graceAt(100, 60_000), graceAt(100, 2_000), graceAt(59_900, 60_000), graceAt(70_000, 60_000), graceAt(70_000, 60_000, "queue")],
    [limits.killGraceMs, 1_150, 0, limits.killGraceMs, 0],
  );
});
