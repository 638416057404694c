// Without a hold, a rolling upgrade ends at the newest state version, and the last release's worker and library stay at work throughout.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import type { Stage } from "../chaos/stage.ts";
import { root, until } from "../support/processes.ts";
import { OldPrograms } from "./old-programs.ts";
import { check, leadFrom, playUnderLoad, restart, WAIT_MS } from "./rolling.ts";
import { lastRelease } from "./versions.ts";

function allAt(stage: Stage, version: number): Promise<unknown> {
  const isThere = async (): Promise<boolean> => (await stage.looks()).every((look) => look?.state_version === version);
  return until(`every member is at state version ${version}`, WAIT_MS, isThere);
}

test("three members are upgraded one by one under load, beside the release's worker and library", async (t) => {
  assert.ok(NEWEST_STATE_VERSION > lastRelease.number, "open the next state version");
  let old!: OldPrograms;
  t.after(() => old?.stop());
  const findings = await playUnderLoad(t, [
    check("start", (stage) => (old = new OldPrograms(stage)).begin("before")),
    restart(0, root, {}),
    restart(1, root, {}, leadFrom(2)),
    restart(2, root, {}, async (stage) => {
      await leadFrom(0)(stage);
      await old.begin("mixed");
      await allAt(stage, lastRelease.number);
    }),
    restart(0, root, {}, (stage) => allAt(stage, NEWEST_STATE_VERSION).then(() => leadFrom(0)(stage))),
    check("finish", async () => {
      await old.begin("after");
      await old.finish();
    }),
  ]);
  assert.deepEqual(findings, []);
});
