// The Python worker passes the cases of `pawl worker check`, on real nodes.

import assert from "node:assert/strict";
import { join } from "node:path";
import { describe, test } from "node:test";
import { stepCases, workerCases } from "../../src/cli/worker-check/cases.ts";
import { Pawl } from "../support/processes.ts";
import { needsPython, packageFolder, python, pythonEnv } from "./python.ts";

async function passes(cases: readonly string[], kind: string): Promise<void> {
  const worker = [python, join(packageFolder, "tests", "check_worker.py"), kind];
  const check = new Pawl(["worker", "check", "--only", cases.join(","), "--", ...worker], pythonEnv);
  const { code } = await check.ended;
  assert.equal(code, 0, check.stdout + check.stderr);
  assert.match(check.stdout, new RegExp(`^${cases.length} passed, 0 failed$`, "m"));
}

await describe("the Python worker passes the table of cases", { concurrency: true, ...needsPython() }, () => {
  void test("in threads: all of them", () => passes(Object.keys(workerCases), "threads"));
  void test("with asyncio, and in a pool of processes: those that depend on how a handler runs", async () => {
    const cases = ["result", "failure", "cancel", "timeout", "checkpoint", "stop", ...Object.keys(stepCases)];
    await passes(cases, "async");
    await passes(cases, "processes");
  });
});
