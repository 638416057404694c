// CI's share of `npm run compat`, in which the last release's tests judge this build.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { occurrences } from "../mutants/mutant.ts";
import { root } from "../support/processes.ts";
import { mutants } from "./compat/mutants.ts";

test("the last release's tests pass with this build", () => {
  const { status } = spawnSync(process.execPath, [join(import.meta.dirname, "compat", "main.ts"), "--ci"], { stdio: ["ignore", 2, 2] });
  assert.equal(status, 0);
});

test("each change of meaning in compat/mutants.ts still applies", () => {
  for (const { name, edit } of mutants) assert.equal(occurrences(readFileSync(join(root, edit.file), "utf8"), edit), 1, name);
});
