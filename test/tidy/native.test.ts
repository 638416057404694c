// Checks that the committed native addons are identical to a fresh build of their source.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { installed, requires } from "../support/requires.ts";

const root = join(import.meta.dirname, "..", "..");
const COMPILERS = ["x86_64-linux-gnu-gcc", "aarch64-linux-gnu-gcc", "arm-linux-gnueabihf-gcc"];

test("rebuilding the addons reproduces the committed files", (t) => {
  if (!requires(t, ...COMPILERS.map(installed))) return;
  const isMet = COMPILERS.every((compiler) => execFileSync(compiler, ["--version"]).includes("(Debian 12."));
  if (!requires(t, { name: "Debian 12's compilers", isMet })) return;
  const folder = mkdtempSync(join(tmpdir(), "pawl-native-"));
  t.after(() => rmSync(folder, { recursive: true }));
  execFileSync(process.execPath, [join(root, "bin", "native.mjs"), "--out", folder]);
  for (const name of ["children-x64.node", "children-arm64.node", "children-arm.node"]) {
    const committed = readFileSync(join(root, "src", "base", "native", name));
    assert.ok(committed.equals(readFileSync(join(folder, name))), `${name} differs: run \`node bin/native.mjs\``);
  }
});
