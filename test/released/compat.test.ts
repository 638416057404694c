// The part of `npm run compat` that always runs: the black-box tests in meaning/.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { occurrences } from "../mutants/mutant.ts";
import { root } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import { judge } from "./compat/judge.ts";
import { mutants } from "./compat/mutants.ts";
import { runsIn } from "./compat/suites.ts";
import { LAST_RELEASE } from "./versions.ts";

test("programs that were written for the last release mean the same with this build", async () => {
  assert.ok(await judge({ released: builtRelease(LAST_RELEASE), current: root }, runsIn("always")));
});

test("each change of meaning in compat/mutants.ts still applies", () => {
  for (const { name, edit } of mutants) assert.equal(occurrences(readFileSync(join(root, edit.file), "utf8"), edit), 1, name);
});
