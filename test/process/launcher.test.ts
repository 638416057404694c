// Tests the bin/pawl launcher when the installed Node.js is too old. Checks the launcher's messages, both in an installed package and in a
// git clone. The launcher runs the pinned Node.js version as a child process, and that child must exit when the launcher exits.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { freePorts, processesNaming, root, temporaryFolder, until } from "../support/processes.ts";

/** A preload script that makes the launcher see Node.js 20. It doesn't affect the launcher's child, where PAWL_LAUNCHED is set. */
const OLD = `if (!process.env.PAWL_LAUNCHED) {
  Object.defineProperty(process, "versions", { value: { ...process.versions, node: "20.20.2" } });
  Object.defineProperty(process, "version", { value: "v20.20.2" });
}`;

test("an old Node.js and a missing program are reported with a remedy", (t) => {
  const folder = temporaryFolder(t);
  const old = join(folder, "old.cjs");
  writeFileSync(old, OLD);
  const wrong = "needs Node 22.19 or newer, this is v20.20.2";
  const cases: readonly [string, readonly string[], boolean, (home: string) => string][] = [
    ["installed", ["src/README.md", "dist/cli/main.js"], true, () => `${wrong}; install a newer one, see https://nodejs.org`],
    [
      "installed-without-program",
      [],
      false,
      (home) =>
        `the program is missing from ${home}: install pawl again, and let npm run its ` + "scripts if you install it from its repository",
    ],
    ["clone", ["src/index.ts", "dist/cli/main.js"], true, (home) => `${wrong}; run \`npm ci\` in ${home} to get one beside it`],
    ["clone-without-program", ["src/index.ts"], true, (home) => `not built yet: run \`npm run build\` in ${home}`],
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

test("a node stops cleanly when its launcher is killed", async (t) => {
  const folder = temporaryFolder(t, async () => {
    for (const pid of processesNaming(folder)) process.kill(pid, "SIGKILL");
  });
  writeFileSync(join(folder, "old.cjs"), OLD);
  const [api, peer] = await freePorts(2);
  const places = ["--data-dir", join(folder, "data"), "--api-listen", `127.0.0.1:${api}`, "--peer-listen", `127.0.0.1:${peer}`];
  const start = ["start", "--node-id", "a", "--cluster-name", "c", ...places];
  const command = ["--require", join(folder, "old.cjs"), join(root, "bin", "pawl"), ...start];
  const launcher = spawn(process.execPath, command, { stdio: ["ignore", "pipe", "inherit"] });
  let log = "";
  launcher.stdout.setEncoding("utf8").on("data", (text: string) => (log += text));
  await until("the node has started", 60_000, () => log.includes("node started"));
  assert.equal(processesNaming(folder).length, 2);
  launcher.kill("SIGKILL");
  await until("no process is left", 20_000, () => processesNaming(folder).length === 0);
  assert.match(log, /"msg":"stopped"/);
});

test("a command that a signal ends doesn't exit with 1, which would mean that nothing was changed", (t) => {
  const preload = join(temporaryFolder(t), "old.cjs");
  writeFileSync(preload, `if (process.env.PAWL_LAUNCHED) process.kill(process.pid, "SIGKILL");\n${OLD}`);
  assert.equal(spawnSync(process.execPath, ["--require", preload, join(root, "bin", "pawl"), "--version"]).status, 137);
});
