// Password checks must not starve other work. Tests that they are split between two threads, one at normal priority and one at idle
// priority.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { Passwords } from "../../src/api/access/passwords.ts";
import { temporaryFolder } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";

const IDLE = "5";

/** The Linux scheduling policies of the hashing threads. */
function classes(): string[] {
  const stats = readdirSync("/proc/self/task").map((thread) => readFileSync(`/proc/self/task/${thread}/stat`, "utf8"));
  return stats
    .filter((stat) => stat.includes("(pawl-passwords)"))
    .map((stat) => stat.split(") ")[1]?.split(" ")[38] ?? "")
    .sort();
}

test("passwords are hashed in a process that already runs at a low priority, and never above it", async (t) => {
  if (!requires(t, linux)) return;
  const program = `
    import { readdirSync } from "node:fs";
    import { getPriority, setPriority } from "node:os";
    import { Passwords } from ${JSON.stringify(import.meta.resolve("../../src/api/access/passwords.ts"))};
    setPriority(10);
    await new Passwords({}).isRight("some words that fit", undefined);
    console.log(Math.max(...readdirSync("/proc/self/task").map((thread) => getPriority(Number(thread)))));`;
  const file = join(temporaryFolder(t), "hash.mjs");
  writeFileSync(file, program);
  assert.equal((await promisify(execFile)(process.execPath, [file])).stdout, "15\n");
});

test("a lone password is hashed promptly, and concurrent ones at idle priority (S4)", async (t) => {
  const waits = new Set<() => void>();
  const passwords = new Passwords({
    after: (_ms, run) => {
      waits.add(run);
      return { cancel: () => void waits.delete(run) };
    },
  });
  t.after(() => passwords.close());
  const hash = await passwords.keep("some words that fit", "anna", "password");
  const isLinux = process.platform === "linux";
  assert.equal(await passwords.isRight("some words that fit", hash), true);
  if (isLinux) assert.deepEqual(classes(), ["0"]);
  const results = ["some words that fit", "some words that fit", "other words"].map((each) => passwords.isRight(each, hash));
  assert.deepEqual(await Promise.all([...results, passwords.isRight("some words that fit", undefined)]), [true, true, false, false]);
  if (isLinux) assert.deepEqual(classes(), ["0", IDLE]);
  assert.equal(waits.size, 0);
  const again = [1, 2, 3].map(() => passwords.isRight("some words that fit", hash));
  assert.equal(waits.size, 2, "of all but the first");
  // Fire the timeouts, as if there had been no idle CPU for seconds.
  for (const run of waits) run();
  assert.deepEqual(await Promise.all(again), [true, true, true]);
  assert.equal(await passwords.isRight("other words", hash), false);
});
