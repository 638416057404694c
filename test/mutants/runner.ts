// Owns: whether a copy of the code is found out: by a test file or by the simulator.
// (R1) Only a test that fails, or a seed, kills. Code that cannot be loaded is no mutant but a mistake in the list.
// (R2) One failing test is enough: what the file still does after it is waited for only a little, so that it can clear up.
// (R3) A control plays a file only until the tests that killed have passed. Its time limits are the mutants'.

import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { realSystem } from "../../src/system.ts";
import type { Timer } from "../../src/system.ts";
import { underLoad } from "../support/load.ts";
import type { Killer } from "./mutant.ts";

export type Verdict = {
  readonly outcome: "killed" | "alive" | "broken";
  readonly by: string;
  /** The line that the failed test prints when it passes. */
  readonly passLine?: string;
  readonly isTimeout?: boolean;
};

const TEST_TIMEOUT_MS = 30_000;
/** A simulation at full size takes minutes on sound code too. */
const SIMULATION_TIMEOUT_MS = 300_000;
/** Whether a mutant is caught must not depend on the seeds that its own source draws. */
const SOURCE_SEED = "20261121";
const CLEARING_UP_MS = 1_000;
const OUTPUT_KEPT = 100_000;
const FAILED_TEST = /^ *not ok \d+ - (.*)\n/m;
const FAILED_SEED = /seed (\d+) failed/;

const running = new Set<ChildProcess>();

/** With `passLines`, the code is alive once a test file has printed them all (R3). */
export function judge(copy: string, killer: Killer, passLines: readonly string[] = []): Promise<Verdict> {
  return typeof killer === "number" ? simulate(copy, killer) : play(copy, killer, passLines);
}

/** Ends everything that runs, for a run that breaks off. */
export function endAll(): void {
  for (const child of running) end(child);
}

async function play(copy: string, file: string, passLines: readonly string[]): Promise<Verdict> {
  const timeoutMs = underLoad(file.startsWith("test/sim/") ? SIMULATION_TIMEOUT_MS : TEST_TIMEOUT_MS);
  const args = ["--test", "--test-reporter=tap", `--test-timeout=${timeoutMs}`, join(copy, file)];
  const hasPassed = (text: string): boolean => passLines.length > 0 && passLines.every((line) => text.includes(`\n${line}`));
  const { code, output } = await run(copy, args, (text) => FAILED_TEST.test(text) || hasPassed(text));
  const failure = FAILED_TEST.exec(output);
  if (code === 0 || hasPassed(output.slice(0, failure?.index))) return { outcome: "alive", by: file };
  const [line = "", failed = file] = failure ?? [];
  if (failed.endsWith(file)) return { outcome: "broken", by: `${file}: ${reason(output)}` };
  const isTimeout = /failureType: '(\w+)'/.exec(output)?.[1] === "testTimeoutFailure";
  const by = `${file}: ${failed.replaceAll("\\", "")}${isTimeout ? ", which timed out" : ""}`;
  return { outcome: "killed", by, passLine: line.replace("not ok", "ok"), isTimeout };
}

async function simulate(copy: string, seeds: number): Promise<Verdict> {
  const args = [join(copy, "test", "sim", "main.ts"), "--seeds", String(seeds), "--workers", "1"];
  const { code, output } = await run(copy, args, (text) => FAILED_SEED.test(text));
  if (code === 0) return { outcome: "alive", by: `${seeds} seeds` };
  const seed = FAILED_SEED.exec(output)?.[1];
  if (seed === undefined) return { outcome: "broken", by: reason(output) };
  return { outcome: "killed", by: `seed ${seed}: ${reason(output)}` };
}

function reason(output: string): string {
  return (/^.*?(?:Violation|Error|error)\b[^:\n]*: *["']?([^\n]*)/m.exec(output)?.[1] ?? output.trim().split("\n")[0] ?? "").slice(0, 90);
}

/** The code is that of the process; null when it was ended because its output was enough (R2, R3). */
type Exit = { code: number | null; output: string };

function run(copy: string, args: readonly string[], isEnough: (output: string) => boolean): Promise<Exit> {
  return new Promise((resolve) => {
    const env = { ...process.env, PAWL_SOURCE_SEED: SOURCE_SEED, NODE_COMPILE_CACHE: join(copy, "compiled") };
    const child = spawn(process.execPath, args, { cwd: copy, env, stdio: ["ignore", "pipe", "pipe"], detached: true });
    running.add(child);
    let output = "";
    let clearing: Timer | undefined;
    const take = (data: Buffer): void => {
      if (output.length < OUTPUT_KEPT) output += data.toString();
      if (clearing === undefined && isEnough(output)) clearing = realSystem.after(CLEARING_UP_MS, () => end(child));
    };
    child.stdout.on("data", take);
    child.stderr.on("data", take);
    child.on("close", (code) => {
      clearing?.cancel();
      running.delete(child);
      resolve({ code, output });
    });
  });
}

/** The whole group: a test file is a process of its own below that of the test runner. */
function end(child: ChildProcess): void {
  if (child.pid !== undefined && child.exitCode === null && child.signalCode === null) process.kill(-child.pid, "SIGKILL");
}
