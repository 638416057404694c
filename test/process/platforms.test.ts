// Tests the project's tooling on another platform. macOS is simulated by overriding `process.platform`.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root, temporaryFolder } from "../support/processes.ts";

const AS_MACOS = 'data:text/javascript,Object.defineProperty(process, "platform", { value: "darwin" })';

function onMacos(args: readonly string[], env: NodeJS.ProcessEnv = {}): { status: number | null; stdout: string; stderr: string } {
  return spawnSync(process.execPath, ["--import", AS_MACOS, ...args], { cwd: root, env, encoding: "utf8" });
}

test("a test that needs Linux is skipped elsewhere with the reason, and fails when CI is set", () => {
  const script = `
    import { test } from "node:test";
    import { linux, requires } from "./test/support/requires.ts";
    test("unmet", (t) => void (requires(t, linux) && console.log("unmet ran")));
    test("met", (t) => void (requires(t, { name: "nothing", isMet: true }) && console.log("only this ran")));`;
  const args = ["--test-reporter=tap", "--input-type=module", "-e", script];
  const [local, ci] = [onMacos(args), onMacos(args, { CI: "true" })];
  assert.deepEqual([local.status, ci.status], [0, 1]);
  assert.match(local.stdout, /^ok 1 - unmet # SKIP not tried: needs Linux$/m);
  assert.match(ci.stdout, /^not ok 1 - unmet$.*needs Linux, and CI is set/ms);
  for (const { stdout } of [local, ci]) assert.deepEqual(stdout.match(/^.* ran$/gm), ["only this ran"]);
});

test("the executable isn't built on macOS, and the refusal says what to do instead", (t) => {
  const folder = temporaryFolder(t);
  const { status, stderr } = onMacos(["bin/binary.mjs", join(folder, "pawl")]);
  assert.deepEqual([status, readdirSync(folder)], [1, []]);
  assert.match(stderr, /^pawl: the single executable can only be built on Linux\. .*`npm install --global \.\/bin`.*\n$/);
});
