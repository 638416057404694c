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

test("the last release's tests pass with this build", async () => {
  const runs = share(runsIn("rotating"), FILES_IN_SHARE, ({ pairing, name }) => `${pairing.name}: ${name}`);
  assert.ok(await judge({ released: builtRelease(LAST_RELEASE), current: root }, runs));
});
