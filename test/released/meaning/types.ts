// Programs that were written for the release still pass a strict type check, and no public name has gone.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { blocksOf, pageAt } from "../../docs/pages.ts";
import { needsPython, runPython } from "../../python/python.ts";
import { root, temporaryFolder } from "../../support/processes.ts";
import { exportedNames } from "../compat/adapter.ts";
import { assertNone, builds } from "./support.ts";

/** Each import path, with the release's file that lists its names. */
const entryPoints = { pawl: "index", "pawl/client": "client/index", "pawl/jobs": "library/exports", "pawl/testing": "testing/index" };
/** Files that import only public names. */
// oxfmt-ignore
const programs = [
  "docs/client-example", "process/embed-example", "process/embed.test", "process/everynode.test", "process/httpworkers.test",
  "process/roles.test", "process/steps.test", "process/take-steps.test", "library/cluster.test", "python/languages.test",
  "testing/example.test", "testing/onerun.test", "testing/setup.test", "testing/upsert.test",
];
/** 0.5.0's test passes a token that may be null, which its own types refuse too. */
const OWN_ERRORS = /^test\/library\/cluster\.test\.ts\((?:77|78|81),\d+\): error TS2322: Type 'string \| null' .*\n .*\n/gm;

test("the release's programs and every name that it exports pass tsc --strict", () => {
  const files = programs.map((name) => join(root, "test", `${name}.ts`)).filter((file) => existsSync(file));
  for (const [path, module] of Object.entries(entryPoints)) {
    const declarations = join(builds.release, "dist", `${module}.d.ts`);
    if (!existsSync(declarations)) continue;
    files.push(join(root, `${path.replace("/", "-")}.ts`));
    writeFileSync(files.at(-1) as string, `export type { ${exportedNames(declarations).join(", ")} } from "${path}";`);
  }
  const strict = ["--strict", "--exactOptionalPropertyTypes", "--skipLibCheck", "--noEmit", "--ignoreConfig", "--singleThreaded"];
  const platform = ["--target", "esnext", "--module", "nodenext", "--types", "node", "--allowImportingTsExtensions"];
  const args = ["node_modules/.bin/tsc", ...strict, ...platform, ...files];
  const { status, stdout } = spawnSync(process.execPath, args, { cwd: root, encoding: "utf8" });
  assert.ok(status === 0 || (stdout !== "" && stdout.replaceAll(OWN_ERRORS, "") === ""), stdout);
});

test("the release's Python examples pass mypy --strict", needsPython("mypy"), async (t) => {
  const folder = temporaryFolder(t);
  for (const text of blocksOf(pageAt("docs/python.md"), "python")) writeFileSync(join(folder, text.slice(2, text.indexOf("\n"))), text);
  const files = [folder, "tests/check_types.py", join(import.meta.dirname, "library.py")];
  assert.match(await runPython(["-m", "mypy", "--strict", "--cache-dir", "/dev/null", ...files]), /^Success/m);
});

test("the Python package keeps every name, parameter, default, key and literal value", needsPython(), async () => {
  const factsOf = async (build: string): Promise<string[]> =>
    (await runPython([join(import.meta.dirname, "surface.py")], { PYTHONPATH: join(build, "clients/python/src") })).split("\n");
  const [released, current] = [await factsOf(builds.release), new Set(await factsOf(root))];
  assert.ok(released.length > 1_000);
  assertNone(released.filter((fact) => !current.has(fact)));
});
