// Each intended break names its upgrade step, and edits something that the release has. names.test.ts checks the names that are gone.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pageAt } from "../docs/pages.ts";
import { breaks } from "./breaks.ts";
import { builtRelease } from "./compat/builds.ts";
import { LAST_RELEASE } from "./versions.ts";

function upgradeSteps(changelog: string): readonly string[] {
  const [, newest] = changelog.split(/^## /m);
  const steps = newest?.split(/^### /m).find((section) => section.startsWith("Upgrade steps\n"));
  return steps?.match(/^\| .*/gm)?.slice(1) ?? [];
}

test("only rows of the newest upgrade steps count", () => {
  const table = (row: string): string => `| If you | What changed | What you gain | What to do |\n|---|---|---|---|\n| ${row} |\n\n`;
  const released = `## [0.7.0]\n\n### Upgrade steps\n\n${table("old")}`;
  const newest = `## [0.8.0]\n\n### Upgrade steps\n\n${table("new")}### Added\n\n${table("other")}`;
  assert.deepEqual([upgradeSteps(newest + released), upgradeSteps(`## [Unreleased]\n\n${released}`)], [["| new |"], []]);
});

test("each break quotes one of the changelog's upgrade steps", () => {
  const rows = upgradeSteps(pageAt("CHANGELOG.md").text);
  const unexplained = breaks.filter(({ step }) => rows.filter((row) => row.includes(step)).length !== 1);
  assert.deepEqual(unexplained, []);
});

test("a break whose edit matches nothing is removed", () => {
  const release = builtRelease(LAST_RELEASE);
  const stale = breaks.filter(({ edit }) => edit !== undefined && !readFileSync(join(release, edit.file), "utf8").includes(edit.was));
  assert.deepEqual(stale, []);
});
