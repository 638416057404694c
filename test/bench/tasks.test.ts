// Each project task rejects an unknown argument with one line that lists the valid choices.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { text } from "node:stream/consumers";

const run = join(import.meta.dirname, "..", "..", "bin", "run.mjs");

const cases: readonly (readonly [string, readonly string[], RegExp])[] = [
  ["bench", ["nonsense"], /^there is no "nonsense"; there are scale, sustained, .*\n$/],
  ["bench:peers", ["nonsense"], /^there is no work and no side called "nonsense" here; there are "ready", .*\n$/],
  ["capacity", ["--jobs", "many"], /^--jobs: expected a number like 5000, 200k or 2.5M, got many\n$/],
  ["bench:docs", ["nonsense"], /^bench:docs takes no arguments\n$/],
  ["test:all", ["nonsense"], /^there is no part "nonsense"; there are quick, .*\n$/],
  ["sim", ["--nonsense"], /^there is no --nonsense; there are --seed-start, --seeds, .*\n$/],
  ["mutants", ["nonsense"], /^no mutant has "nonsense" in its name or file; there are those of the rules 1, 2, .*\n$/],
  ["chaos", ["nonsense"], /^no fault has "nonsense" in its name; there are kill-leader, .*\n$/],
];

for (const [task, args, expected] of cases) {
  test(`${task} ${args.join(" ")}`, async () => {
    const child = spawn(process.execPath, [run, task, ...args], { stdio: ["ignore", "pipe", "pipe"] });
    const code = new Promise((resolve) => child.once("exit", resolve));
    const [out, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
    assert.deepEqual([await code, out], [2, ""]);
    assert.match(stderr, expected);
  });
}
