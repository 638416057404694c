// Owns: the entry of the program: hands the process to src/cli/program.ts and ends with its exit code.

import type { Door } from "../api/http/startup-server.ts";
import { scriptArguments } from "../base/packed.ts";
import { limits } from "../limits.ts";
import { exitCodes } from "./exitcodes.ts";
import { leaveFirstProcess } from "./daemon/pid-one.ts";
import type { ExitCode } from "./exitcodes.ts";
import { harmlessSignals } from "./daemon/stop-signals.ts";
import { realSystem } from "../system.ts";

/**
 * Ends the process at once. Where a call to a disk hangs, process.exit would wait for the thread that makes it, for ever: another program
 * takes the place of this one, which the kernel does without asking its threads.
 */
function end(code: ExitCode): never {
  process.execve?.(process.execPath, [process.execPath, ...scriptArguments(`process.exit(${code})`)], {});
  process.exit(code);
}

const isNode = ["start", "dev"].includes(process.argv[2] ?? "");
if (isNode) leaveFirstProcess();
// Node undoes what nohup has set, and the terminal may be closed while the program is still loading.
const isDetached = (isNode || process.argv[2] === "worker") && !process.stdout.isTTY;
if (isDetached) for (const name of harmlessSignals) process.on(name, () => undefined);
// Other users could read the code in `ps` while its owner types a password.
if (process.argv.includes("login") && process.argv.some((arg) => arg.startsWith("--code"))) process.title = "pawl login";

/** In parts, between which those are answered who ask meanwhile. */
async function early(): Promise<Door | undefined> {
  if (process.argv[2] !== "start") return undefined;
  const { answerMeanwhile, openEarly } = await import("./daemon/early-listener.ts");
  const door = await openEarly(process.argv.slice(3), process.env);
  if (door === undefined) return undefined;
  await answerMeanwhile(realSystem);
  await import("commander");
  await answerMeanwhile(realSystem);
  return door;
}

async function main(): Promise<never> {
  const door = await early();
  // A reader that has seen enough (`pawl job ls | head`) is no failure, but of a backup all is needed.
  const isBackup = process.argv.includes("backup");
  process.stdout.on("error", (error: NodeJS.ErrnoException) => process.exit(error.code === "EPIPE" && !isBackup ? 0 : 1));
  const { run } = await import("./program.ts");
  const io = { stdout: process.stdout, stderr: process.stderr, env: process.env, system: realSystem, input: () => process.stdin };
  const code = await run(process.argv.slice(2), io, {
    onSignal: (signals, then) => {
      let heardAtMs = Number.NEGATIVE_INFINITY;
      const once = (): void => {
        const nowMs = realSystem.monotonicMs();
        if (nowMs - heardAtMs >= limits.signalRepeatMs) then();
        heardAtMs = nowMs;
      };
      for (const signal of signals) process.on(signal, once);
    },
    onInputEnd: (then) => void process.stdin.once("close", then).resume(),
    exitNow: end,
    outliveOutput: () => {
      for (const sink of [process.stdout, process.stderr]) sink.removeAllListeners("error").on("error", () => undefined);
    },
    door,
  });
  if (code === exitCodes.disk) end(code);
  // A pipe takes what it has room for, and process.exit drops the rest. Nodes end whether or not somebody reads their log.
  if (!isNode) for (const sink of [process.stdout, process.stderr]) await new Promise((resolve) => sink.write("", resolve));
  process.exit(code);
}

void main();
