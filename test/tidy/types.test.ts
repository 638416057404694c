// The build doesn't check types, and the linter skips older files.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";

const root = join(import.meta.dirname, "..", "..");

for (const folder of ["", "src/dashboard"]) {
  test(`${folder || "the source"} has no type errors`, () => {
    const args = [join(root, "node_modules", ".bin", "tsc"), "-p", join(root, folder, "tsconfig.json"), "--noEmit", "--checkers", "1"];
    const { status, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
    assert.deepEqual({ status, stdout }, { status: 0, stdout: "" });
  });
}
