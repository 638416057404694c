// Owns: the thread that works out hashes of passwords: each takes some tenths of a second of a processor, on purpose. Neither the HTTP face
// nor libuv's threads, which write the log, may wait for that.
// (P1) A new password is refused when somebody who knows the usual ones and how people change them finds it soon.

import { execFileSync } from "node:child_process";
import { scryptSync } from "node:crypto";
import { readlinkSync } from "node:fs";
import { setPriority } from "node:os";
import { parentPort, workerData } from "node:worker_threads";

export type HashRequest = {
  readonly id: number;
  readonly password: string;
  readonly salt: string;
  readonly cost: readonly [N: number, r: number, p: number];
  /** Of a new password: names that everybody knows who tries to guess it. */
  readonly known?: readonly string[] | undefined;
};
/** "left_over": with the processor time that nothing else on the machine wants. */
export type HashPriority = "soon" | "left_over";
/** Without a hash: it is too easy (P1). */
export type HashAnswer = { readonly id: number; readonly hash: string | undefined };

const HASH_BYTES = 32;
const SPARE_BYTES = 1_048_576;
const BLOCK_BYTES = 128;
const NICE = 5;
const NICEST = 19;
const GUESSES_MIN = 1e6;

// On Linux that is the priority of this thread alone, and each may lower its own.
if (process.platform === "linux") setPriority(0, NICE);
if (process.platform === "linux" && (workerData as HashPriority) === "left_over") giveWay();

/**
 * A low priority alone means a smaller share: a thread that wakes up may still have to wait until this one's turn is over. In the system's
 * class for idle times it takes its place at once. Node.js has no call for that, but nearly each Linux has the command.
 */
function giveWay(): void {
  const thread = readlinkSync("/proc/thread-self").split("/").at(-1) ?? "";
  try {
    execFileSync("chrt", ["-i", "-p", "0", thread], { stdio: "ignore" });
  } catch {
    setPriority(0, NICEST);
  }
}

let judge: Promise<(password: string, known: readonly string[]) => number> | undefined;

/** Its lists take some megabytes, which only a node needs where passwords are set. */
async function guesses(): Promise<(password: string, known: readonly string[]) => number> {
  const [{ ZxcvbnFactory }, { adjacencyGraphs, dictionary }] = await Promise.all([
    import("@zxcvbn-ts/core"),
    import("@zxcvbn-ts/language-common"),
  ]);
  const factory = new ZxcvbnFactory({ graphs: adjacencyGraphs, dictionary });
  return (password, known) => factory.check(password, [...known]).guesses;
}

parentPort?.on("message", async ({ id, password, salt, cost: [N, r, p], known }: HashRequest) => {
  if (known !== undefined && (await (judge ??= guesses()))(password, known) < GUESSES_MIN) {
    return parentPort?.postMessage({ id, hash: undefined } satisfies HashAnswer);
  }
  const maxmem = BLOCK_BYTES * r * (N + p) + SPARE_BYTES;
  const hash = scryptSync(password, Buffer.from(salt, "base64url"), HASH_BYTES, { N, r, p, maxmem }).toString("base64url");
  parentPort?.postMessage({ id, hash } satisfies HashAnswer);
});
