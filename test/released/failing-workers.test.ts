// Avoiding a failing worker changes which runs meet it, so schedules.test.ts turns that off. This compares the totals with it on.

import assert from "node:assert/strict";
import { test } from "node:test";
import { root } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import type { Player } from "./schedules/differences.ts";
import { generate } from "./schedules/generate.ts";
import { playerOf } from "./schedules/guard.ts";
import { intended } from "./schedules/intended.ts";
import type { Program } from "./schedules/program.ts";
import { withoutEvidence } from "./schedules/turned-off.ts";
import { LAST_RELEASE } from "./versions.ts";

const PROGRAMS = 60;

type Totals = { completed: number; wasted: number };

function failingWorkers({ actions }: Program): string[] {
  return actions.flatMap((action) => (action.kind === "start worker" && action.fault === "fails" ? action.name : []));
}

async function totalsOf(play: Player, programs: readonly Program[]): Promise<Totals> {
  const totals: Totals = { completed: 0, wasted: 0 };
  for (const program of programs) {
    const failing = failingWorkers(program);
    const runs = (await play(program, 1)).runs.filter(({ job }) => job !== undefined);
    totals.completed += runs.filter(({ outcome }) => outcome?.startsWith("completed")).length;
    totals.wasted += runs.flatMap(({ attempts }) => attempts).filter(({ worker = "" }) => failing.includes(worker)).length;
  }
  return totals;
}

test("beside failing workers, no fewer runs complete than on the last release, and no more attempts go to those workers", async (t) => {
  const programs: Program[] = [];
  for (let seed = 1; programs.length < PROGRAMS; seed++) {
    const program = generate(seed);
    if (failingWorkers(program).length > 0) programs.push(program);
  }
  const others = intended.filter(({ turnOff }) => turnOff !== withoutEvidence);
  const build = await totalsOf(await playerOf(root, others), programs);
  const release = await totalsOf(await playerOf(builtRelease(LAST_RELEASE)), programs);
  t.diagnostic(JSON.stringify({ build, release }));
  assert.ok(release.wasted > 0, "no attempt met a failing worker");
  assert.ok(build.completed >= release.completed && build.wasted <= release.wasted, JSON.stringify({ build, release }));
});
