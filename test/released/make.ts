// Records the test fixtures for a release: its data directories and its responses. For version 2, job definitions are recorded too.
// Existing files aren't overwritten.
// Usage: node test/released/make.ts NUMBER [CHECKOUT]
// NUMBER is a version from versions.ts. CHECKOUT is a built checkout of that version. If you omit CHECKOUT, the script builds one.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { play } from "./calls/play.ts";
import { releasedBuild } from "./calls/builds.ts";
import { builtRelease } from "./compat/builds.ts";
import { definitionsOf } from "./definitions.ts";
import { assertCompatible } from "./kept.ts";
import { readData, writeData } from "./stored.ts";
import { folderOf, versions, type Version } from "./versions.ts";

async function makeData(version: Version, build: string, folder: string, target: string): Promise<void> {
  const written = await writeData(version, build, folder, join(target, "data.tar.gz"));
  write(target, "data", await readData(written, build, join(folder, "again")));
}

/** Runs the calls twice. Anything that differs between the runs must be masked in calls/normal.ts. */
async function recordResponses(version: Version, build: string, folder: string, target: string): Promise<void> {
  const [first, second] = [join(folder, "first"), join(folder, "second")];
  for (const each of [first, second]) mkdirSync(each);
  const answers = await play(await releasedBuild(build), first);
  const again = await play(await releasedBuild(build), second);
  assertCompatible(version, "the second play", answers, again, []);
  write(target, "answers", answers);
}

async function makeDefinitions(build: string, target: string): Promise<void> {
  const rows = (await definitionsOf(build)).map((row) => JSON.stringify(row));
  writeFileSync(join(target, "definitions.json"), `[\n${rows.join(",\n")}\n]\n`);
}

function write(target: string, name: string, value: unknown): void {
  writeFileSync(join(target, `${name}.json`), `${formatJson(value, name === "data" ? 3 : 1)}\n`);
}

/** Formats JSON with line breaks in the top `levels` levels only, so that it is readable but short. */
function formatJson(value: unknown, levels: number): string {
  if (levels === 0 || typeof value !== "object" || value === null || Array.isArray(value)) return JSON.stringify(value);
  const rows = Object.entries(value).map(([name, each]) => `${JSON.stringify(name)}: ${formatJson(each, levels - 1)}`);
  return `{\n${rows.join(",\n")}\n}`;
}

const [number, given] = process.argv.slice(2);
const version = versions.find((each) => String(each.number) === number);
assert.ok(version !== undefined, `usage: node test/released/make.ts ${versions.map((each) => each.number).join("|")} [CHECKOUT]`);
const target = folderOf(version);
const parts = ["data", "answers", ...(version.number === 2 ? ["definitions"] : [])];
const missing = parts.filter((name) => !existsSync(join(target, `${name}.json`)));
assert.ok(missing.length > 0, `${target} is whole, and what was released is not made anew`);
const folder = mkdtempSync(join(tmpdir(), "pawl-released-"));
try {
  mkdirSync(target, { recursive: true });
  const build = given ?? builtRelease(version.commit);
  if (missing.includes("definitions")) await makeDefinitions(build, target);
  if (missing.includes("data")) await makeData(version, build, folder, target);
  if (missing.includes("answers")) await recordResponses(version, build, folder, target);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
