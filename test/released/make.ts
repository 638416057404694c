// Records a release's data directories and backups, and what it answers about them. Existing files aren't overwritten.
// Usage: node test/released/make.ts NUMBER [CHECKOUT]
// NUMBER is a version from versions.ts. CHECKOUT is a built checkout of that version. If you omit CHECKOUT, the script builds one.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { builtRelease } from "./compat/builds.ts";
import { endingsOf, writeEndings } from "./endings.ts";
import { readData, writeData } from "./stored.ts";
import { folderOf, versions } from "./versions.ts";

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
const build = given ?? builtRelease(version.commit);
const folder = mkdtempSync(join(tmpdir(), "pawl-released-"));
try {
  mkdirSync(target, { recursive: true });
  if (!existsSync(join(target, "data.json"))) {
    const written = await writeData(version, build, folder, join(target, "data.tar.gz"));
    writeFileSync(join(target, "data.json"), `${formatJson(await readData(written, build, join(folder, "again")), 3)}\n`);
  }
  if (!existsSync(endingsOf(version))) await writeEndings(version, build, join(folder, "endings"));
} finally {
  rmSync(folder, { recursive: true, force: true });
}
