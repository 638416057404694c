// The part of `npm run compat` of which CI runs a share: the last release's own tests.

import assert from "node:assert/strict";
import { test } from "node:test";
import { root } from "../support/processes.ts";
import { share } from "../support/seeds.ts";
import { builtRelease } from "./compat/builds.ts";
import { judge } from "./compat/judge.ts";
import { runsIn } from "./compat/suites.ts";
import { LAST_RELEASE } from "./versions.ts";

const FILES_IN_SHARE = 14;
/** 0.4.0 */
const FIRST_WITH_LIBRARIES = "5a88416f";

test("the last release's tests pass with this build", async () => {
  const runs = share(runsIn("rotating"), FILES_IN_SHARE, ({ pairing, name }) => `${pairing.name}: ${name}`);
  assert.ok(await judge({ released: builtRelease(LAST_RELEASE), current: root }, runs));
});

test("programs for the first job libraries still compile, and those libraries and their server work with today's", async () => {
  const runs = runsIn("always").filter(
    ({ pairing, name }) => name === (pairing.server === pairing.packages ? "meaning/types" : "meaning/library"),
  );
  assert.ok(await judge({ released: builtRelease(FIRST_WITH_LIBRARIES), current: root }, runs));
});
