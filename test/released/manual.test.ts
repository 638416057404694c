// Runs the programs of the last release's manual against this build. PAWL_PROGRAMS=backup.md,old-shop runs only those.

import assert from "node:assert/strict";
import { test } from "node:test";
import { root, temporaryFolder } from "../support/processes.ts";
import { builtExecutable, builtRelease } from "./compat/builds.ts";
import { names, programs } from "./compat/programs.ts";
import { runTests } from "./compat/run-tests.ts";
import { layOutStage } from "./compat/stage.ts";
import { LAST_RELEASE } from "./versions.ts";

for (const name of process.env["PAWL_PROGRAMS"]?.split(",") ?? names) {
  test(name, async (t) => {
    const program = programs.find((each) => each.name === name) ?? assert.fail(`the programs are ${names.join(", ")}`);
    const [stage, release] = [temporaryFolder(t), builtRelease(LAST_RELEASE)];
    layOutStage(stage, release, program.hasOldLibraries ? release : root);
    await runTests(t, stage, program, {
      PAWL_RECORD: undefined,
      PAWL_PAGES: program.page,
      PAWL_TEST_EXECUTABLE: builtExecutable(root),
      PAWL_TEST_RELEASED_EXECUTABLE: program.page === "upgrades" ? builtExecutable(release) : undefined,
    });
  });
}
