// Lays out a folder that looks like the last release's checkout, with its manual and its tests. But the server and the command line are
// this build's, and the libraries are this build's or the release's.

import assert from "node:assert/strict";
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../support/processes.ts";
import { breaks, type Edit } from "../breaks.ts";
import { loosened } from "./loosened.ts";

const TESTS = ["docs", "example", "process", "python", "support", "testing"].map((folder) => `test/${folder}`);
/** The modules of src/ that the tests use as tools, which stay the release's. */
// oxfmt-ignore
const TOOLS = [
  "base/duration", "base/errors", "base/fallbacks", "cli/dev/ports", "client/index", "library/node/http", "net/certificates", "offline",
  "storage/backups/s3-client", "system", "testing/clock", "workernode",
];

function applyEdit(stage: string, { file, was, now }: Edit): void {
  const text = readFileSync(join(stage, file), "utf8");
  assert.ok(text.includes(was), `the release's ${file} doesn't contain ${was}`);
  writeFileSync(join(stage, file), text.split(was).join(now));
}

export function layOutStage(stage: string, release: string, libraries: string): void {
  const copy = (from: string, ...paths: readonly string[]): void => {
    for (const path of paths) cpSync(join(from, path), join(stage, path), { recursive: true });
  };
  const link = (from: string, path: string): void => symlinkSync(join(from, path), join(stage, path));
  const redirect = (build: string, module: string): void => {
    const file = join(stage, "src", `${module}.ts`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `export * from ${JSON.stringify(join(build, "dist", `${module}.js`))};`);
  };
  copy(release, ...TESTS, "bench/ports.ts", "test/chaos/fakeclock.ts", "docs", "README.md", "clients/node");
  copy(libraries, "dist", "package.json", "bin/package.json", "bin/process.json", "clients/python");
  link(libraries, "node_modules");
  symlinkSync(join(release, "node_modules"), join(stage, "test/node_modules"));
  link(libraries, "bin/library.mjs");
  link(root, "bin/pawl");
  // Otherwise `npm pack` would try to build dist/ again.
  writeFileSync(join(stage, "bin/prepare.mjs"), "");
  for (const module of TOOLS) redirect(release, module);
  for (const module of ["library/index", "testing/index"]) redirect(libraries, module);
  redirect(root, "config/config");
  const steps = breaks.flatMap(({ edit, isInLibraries }) => (isInLibraries && libraries === release ? [] : (edit ?? [])));
  for (const edit of [...steps, ...loosened]) applyEdit(stage, edit);
}
