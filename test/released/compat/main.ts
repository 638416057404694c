// `npm run compat`: runs the last release's tests against this checkout's build. test/released/README.md describes the options.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { known, refuse, taskArguments } from "../../../bench/taskarguments.ts";
import { root } from "../../support/processes.ts";
import { LAST_RELEASE } from "../versions.ts";
import { builtRelease } from "./builds.ts";
import { judge } from "./judge.ts";
import { fileOf } from "./stage.ts";
import { pairings, type Pairing, type Run } from "./suites.ts";

const { values, positionals: names } = taskArguments({
  pairing: { type: "string" },
  release: { type: "string", default: LAST_RELEASE },
});
const only = values.pairing ?? (names.length > 0 ? "upgraded" : undefined);
if (only !== undefined)
  known(
    "--pairing",
    only,
    pairings.map(({ name }) => name),
  );

function runsOf(pairing: Pairing): readonly Run[] {
  const listed = [...pairing.rotating, ...pairing.rest];
  return (names.length > 0 ? names : listed).map((name) => ({ pairing, name }));
}

const released = builtRelease(values.release);
const runs = pairings.filter(({ name }) => name === (only ?? name)).flatMap(runsOf);
const missing = runs.find(({ name }) => !existsSync(join(released, fileOf(name))));
if (missing !== undefined) refuse(`there is no ${fileOf(missing.name)} to run for ${values.release}; name tests like cli/job`);
process.once("SIGINT", () => process.exit(130));

if (!(await judge({ released, current: root }, runs))) {
  console.log(`Read a failing test with \`git show ${values.release}:test/FILE\`, and see test/released/README.md for what to do.`);
  process.exitCode = 1;
}
