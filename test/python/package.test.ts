// Tests that the Python package installs offline, and that both the package and the manual's examples pass a strict type check.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { blocksOf, pageAt } from "../docs/pages.ts";
import { temporaryFolder } from "../support/processes.ts";
import { needsPython, packageFolder, runPython } from "./python.ts";

async function installs(source: string, target: string): Promise<void> {
  const pip = ["-m", "pip", "install", "--no-index", "--no-cache-dir", "--no-compile", "--disable-pip-version-check", "--target", target];
  await runPython([...pip, source], { PYTHONPATH: "" });
  const program = "import importlib.metadata as m, pawl; assert m.version('pawl-client') == pawl.__version__; print(pawl.__file__)";
  assert.equal(await runPython(["-c", program], { PYTHONPATH: target }), `${join(target, "pawl", "__init__.py")}\n`);
  assert.ok(existsSync(join(target, "pawl", "py.typed")));
}

await test("pip installs the Python package from its folder and from a git URL", needsPython("pip"), async (t) => {
  const folder = temporaryFolder(t);
  const repository = join(folder, "repository");
  cpSync(packageFolder, join(repository, "clients", "python"), { recursive: true });
  const git = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"];
  for (const args of [["init"], ["add", "."], ["commit", "-m", "test"]]) {
    execFileSync("git", [...git, ...args], { cwd: repository, env: { PATH: process.env["PATH"] }, stdio: "pipe" });
  }
  await Promise.all([
    installs(packageFolder, join(folder, "from-folder")),
    installs(`git+file://${repository}#subdirectory=clients/python`, join(folder, "from-git")),
  ]);
});

await test("the Python package and the manual's examples pass mypy --strict", needsPython("mypy"), async (t) => {
  const folder = temporaryFolder(t);
  const examples = ["docs/python.md", "docs/python-reference.md"].flatMap((path) => blocksOf(pageAt(path), "python"));
  for (const text of examples) writeFileSync(join(folder, text.slice(2, text.indexOf("\n"))), text);
  assert.match(
    await runPython(["-m", "mypy", "--strict", "--cache-dir", "/dev/null", "src", "backend", "tests/check_types.py", folder]),
    /^Success/,
  );
});
