// Tests `pawl worker check` with real nodes: a correct worker passes every case, and each bug fails the case meant to catch it.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { hookCases, stepCases, workerCases, workflowCases } from "../../src/cli/worker-check/cases.ts";
import { ran, root } from "../support/processes.ts";

const reference = join(root, "test", "support", "workers", "reference.mjs");
const mistakes: Readonly<Record<string, readonly [mistake: string, why: RegExp]>> = {
  result: ["forgets-newest", /started \d+ times, not 1/],
  idle: ["never-waits", /send `wait`/],
  "lost-result": ["keeps-results", /keeps sending a result/],
  unavailable: ["gives-up", /the worker exited with 1/],
  cancel: ["ignores-cancel", /the job ends as cancelled/],
  "at-most-once": ["keeps-instance", /started a second time/],
  "same-name": ["never-exits", /the second process exits/],
  "late-result": ["gives-up", /the worker exited with 1/],
  stop: ["just-dies", /without reporting/],
  steps: ["forgets-steps", /ran 4 times, not 3/],
  "lost-step": ["runs-ahead", /went on before its step was confirmed/],
  "refused-step": ["ignores-refusal", /stop after a refusal/],
  "failed-step": ["forgets-failures", /store a failure/],
  sleep: ["changes-keys", /had the key/],
  "ask-first": ["never-asks", /with `ask_first`/],
  "on-failure": ["ignores-type", /the hook ran the job's handler/],
  "on-cancel": ["own-key", /not its key/],
  "step-retry": ["never-retries", /ran 1 times, not 2/],
  race: ["ignores-order", /stored order/],
  child: ["keeps-text", /JSON as text/],
};

test("the help lists the cases that the program runs", async () => {
  const [, list = ""] = (await ran(["worker", "check", "--help"])).stdout.split("Cases:");
  assert.deepEqual(
    [...list.matchAll(/^ {2}([a-z-]+) /gm)].map(([, name]) => name),
    Object.keys(workerCases),
  );
});

test("pawl worker check", { concurrency: 2 }, async (t) => {
  await Promise.all([
    t.test("passes a correct worker", async () => {
      const { code, stdout, stderr } = await ran(["worker", "check", "--", process.execPath, reference], 120_000);
      assert.deepEqual([code, stdout.match(/^pass /gm)?.length], [0, Object.keys(workerCases).length], stdout + stderr);
    }),
    t.test("skips the cases for steps, hooks and workflows if the worker has none, unless they are asked for", async () => {
      const command = ["--", process.execPath, reference, "no-steps"];
      const optional = Object.keys({ ...stepCases, ...hookCases, ...workflowCases });
      const others = Object.keys(workerCases).filter((name) => name !== "result" && !optional.includes(name));
      const { code, stdout, stderr } = await ran(["worker", "check", "--skip", others.join(), ...command], 120_000);
      assert.deepEqual([code, stdout.match(/(?<=^skip {2})[a-z-]+/gm)], [0, optional], stdout + stderr);
      assert.match(stdout, /^1 passed, 0 failed$/m);
      const asked = await ran(["worker", "check", "--only", "sleep", ...command], 120_000);
      assert.equal(asked.code, 1, asked.stderr);
      assert.match(asked.stdout, /^FAIL {2}sleep: the worker doesn't send `steps`/);
    }),
    t.test("fails each mistake in its case", async () => {
      // Each worker is named after a test case, and uses its name to choose which bug to simulate. This lets one cluster test all the bugs.
      const arms = Object.entries(mistakes).map(([name, [mistake]]) => `${name}) m=${mistake};;`);
      const pick = `case $PAWL_WORKER_NAME in ${arms.join(" ")} esac`;
      const command = ["sh", "-c", `${pick}; exec "$0" "$1" $m`, process.execPath, reference];
      const { code, stdout, stderr } = await ran(["worker", "check", "--only", Object.keys(mistakes).join(), "--", ...command], 120_000);
      assert.equal(code, 1, stderr);
      for (const [name, [, why]] of Object.entries(mistakes)) assert.match(stdout, new RegExp(`^FAIL  ${name}: .*${why.source}`, "m"));
    }),
  ]);
});
