// Runs the upgrade test of test/process/deploy.test.ts with the last release as the old executable.

import { test } from "node:test";
import { root } from "../support/processes.ts";
import { builtExecutable, builtRelease } from "./compat/builds.ts";
import { runTests } from "./compat/run-tests.ts";
import { LAST_RELEASE } from "./versions.ts";

test("`pawl cluster deploy` installs the release, upgrades it under load, and takes it back", (t) => {
  const executables = {
    PAWL_TEST_EXECUTABLE: builtExecutable(root),
    PAWL_TEST_RELEASED_EXECUTABLE: builtExecutable(builtRelease(LAST_RELEASE)),
  };
  return runTests(t, root, { file: "process/deploy", title: "upgrades under load" }, executables);
});
