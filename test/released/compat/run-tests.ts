// Runs some tests of another file as part of a test.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { summarize } from "../../../bin/testsummary.mjs";
import { noObstacle, requires } from "../../support/requires.ts";

/** `file` is like "docs/typed", and `title` is part of the titles of its tests to run. Without one, all run. */
export type Tests = { readonly file: string; readonly title?: string };

/** Fails if one of them fails or none runs, and is skipped if one is. */
export async function runTests(t: TestContext, checkout: string, { file, title = "." }: Tests, own: NodeJS.ProcessEnv): Promise<void> {
  const args = ["--test-reporter=spec", `--test-name-pattern=${title}`, join(checkout, "test", `${file}.test.ts`)];
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, ...own };
  const child = spawn(process.execPath, args, { cwd: checkout, env, stdio: ["ignore", "pipe", "pipe"] });
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  const { passed, failed, skipped, details } = summarize(stdout, code, Boolean(process.env["CI"]));
  assert.ok(failed === 0, [`${file} failed. For what to do, see test/released/README.md.`, ...details, stderr].join("\n"));
  t.diagnostic(`${passed} passed in ${file}`);
  requires(t, noObstacle(skipped > 0 ? details.join() : undefined));
}
