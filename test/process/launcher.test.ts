// Tests the bin/pawl launcher, in an installed package and in a git clone.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { root, temporaryFolder } from "../support/processes.ts";

/** A preload script that makes the launcher see Node.js 24. */
const OLD = `Object.defineProperty(process, "versions", { value: { ...process.versions, node: "24.24.0" } });
Object.defineProperty(process, "version", { value: "v24.24.0" });`;

test("an old Node.js and a missing program are reported with a remedy", (t) => {
  const folder = temporaryFolder(t);
  const old = join(folder, "old.cjs");
  writeFileSync(old, OLD);
  const wrong = "needs Node.js 26 or newer, this is v24.24.0; install a newer one, see https://nodejs.org";
  const cases: readonly [string, readonly string[], boolean, (home: string) => string][] = [
    ["installed", ["src/README.md", "dist/cli/main.js"], true, () => wrong],
    [
      "installed-without-program",
      [],
      false,
      (home) =>
        `the program is missing from ${home}: install pawl again, and let npm run its ` + "scripts if you install it from its repository",
    ],
    ["clone", ["src/index.ts", "dist/cli/main.js"], true, () => wrong],
    ["clone-without-program", ["src/index.ts"], false, (home) => `not built yet: run \`npm run build\` in ${home}`],
  ];
  for (const [name, files, isOld, message] of cases) {
    const home = join(folder, name);
    for (const file of [...files, "bin/pawl"]) mkdirSync(dirname(join(home, file)), { recursive: true });
    for (const file of files) writeFileSync(join(home, file), "");
    for (const file of ["package.json", "bin/package.json", "bin/pawl"]) copyFileSync(join(root, file), join(home, file));
    const command = [...(isOld ? ["--require", old] : []), join(home, "bin", "pawl"), "--version"];
    const done = spawnSync(process.execPath, command, { encoding: "utf8" });
    assert.deepEqual([done.status, done.stdout, done.stderr], [2, "", `pawl: ${message(home)}\n`], name);
  }
});

test("a command's output arrives in full, even if it exceeds the pipe buffer", () => {
  const command = [join(root, "bin", "pawl"), "schedule", "next", "* * * * *", "--count", "10000", "--json"];
  const { status, stdout } = spawnSync(process.execPath, command, { encoding: "utf8" });
  assert.equal(status, 0);
  assert.ok(stdout.length > 4 * 65_536 && stdout.endsWith("\n"), `${stdout.length} characters came`);
});
