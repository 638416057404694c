// The thread that hashes passwords. Hashing is deliberately slow, and must not block the main thread or libuv's log writes.
// (P1) A new password is rejected if it is easy to guess from common passwords and their usual variations.

import { execFileSync } from "node:child_process";
import { scryptSync } from "node:crypto";
import { readlinkSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import { parentPort, workerData } from "node:worker_threads";

export type HashRequest = {
  readonly id: number;
  readonly password: string;
  readonly salt: string;
  readonly cost: readonly [N: number, r: number, p: number];
  /** Words that an attacker would know, such as the user's name. Given only when a new password is being set. */
  readonly known?: readonly string[] | undefined;
};
/** "left_over" uses only idle CPU time. */
export type HashPriority = "soon" | "left_over";
/** `hash` is undefined if the password is too weak (P1). */
export type HashResponse = { readonly id: number; readonly hash: string | undefined };

const HASH_BYTES = 32;
const SPARE_BYTES = 1_048_576;
const BLOCK_BYTES = 128;
const NICE = 5;
const NICEST = 19;
const GUESSES_MIN = 1e6;

// On Linux this affects only the current thread, and lowering a priority needs no privileges.
if (process.platform === "linux") setPriority(0, Math.min(getPriority(0) + NICE, NICEST));
if (process.platform === "linux" && (workerData as HashPriority) === "left_over") setIdlePriority();

/** Sets SCHED_IDLE through chrt, since Node has no API for it. Unlike nice, it makes this thread yield the CPU immediately. */
function setIdlePriority(): void {
  try {
    const thread = readlinkSync("/proc/thread-self").split("/").at(-1) ?? "";
    execFileSync("chrt", ["-i", "-p", "0", thread], { stdio: "ignore" });
  } catch {
    setPriority(0, NICEST);
  }
}

let estimator: Promise<(password: string, known: readonly string[]) => number> | undefined;

/** Loads the strength estimator on demand, because its dictionaries take several megabytes. */
async function loadEstimator(): Promise<(password: string, known: readonly string[]) => number> {
  const [{ ZxcvbnFactory }, { adjacencyGraphs, dictionary }] = await Promise.all([
    import("@zxcvbn-ts/core"),
    import("@zxcvbn-ts/language-common"),
  ]);
  const factory = new ZxcvbnFactory({ graphs: adjacencyGraphs, dictionary });
  return (password, known) => factory.check(password, [...known]).guesses;
}

parentPort?.on("message", async ({ id, password, salt, cost: [N, r, p], known }: HashRequest) => {
  if (known !== undefined && (await (estimator ??= loadEstimator()))(password, known) < GUESSES_MIN) {
    return parentPort?.postMessage({ id, hash: undefined } satisfies HashResponse);
  }
  const maxmem = BLOCK_BYTES * r * (N + p) + SPARE_BYTES;
  const hash = scryptSync(password, Buffer.from(salt, "base64url"), HASH_BYTES, { N, r, p, maxmem }).toString("base64url");
  parentPort?.postMessage({ id, hash } satisfies HashResponse);
});
