// `npm run compat`: runs the last release's tests against this checkout's build. test/released/README.md describes the options.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { known, refuse, taskArguments } from "../../../bench/taskarguments.ts";
import { root } from "../../support/processes.ts";
import { compareSchedules } from "../schedules/command.ts";
import { LAST_RELEASE } from "../versions.ts";
import { builtRelease } from "./builds.ts";
import { judge } from "./judge.ts";
import { catchesMutants } from "./mutants.ts";
import { fileOf } from "./stage.ts";
import { pairings, type Pairing, type Run } from "./suites.ts";

const { values, positionals: names } = taskArguments({
  mutants: { type: "boolean" },
  pairing: { type: "string" },
  release: { type: "string", default: LAST_RELEASE },
  schedules: { type: "boolean" },
});
if (values.schedules) {
  const [commit, ...others] = names;
  if (others.length > 0 || values.mutants || values.pairing) refuse("--schedules takes only --release, and at most one other commit");
  process.exit((await compareSchedules(builtRelease(values.release), commit === undefined ? root : builtRelease(commit))) ? 0 : 1);
}
const only = values.pairing ?? (names.length > 0 ? "upgraded" : undefined);
if (only !== undefined)
  known(
    "--pairing",
    only,
    pairings.map(({ name }) => name),
  );

function runsOf(pairing: Pairing): readonly Run[] {
  const listed = [...pairing.always, ...pairing.rotating, ...pairing.rest];
  return (names.length > 0 ? names : listed).map((name) => ({ pairing, name }));
}

const released = builtRelease(values.release);
const runs = pairings.filter(({ name }) => name === (only ?? name)).flatMap(runsOf);
const missing = runs.find(({ name }) => !existsSync(join(name.startsWith("meaning/") ? root : released, fileOf(name))));
if (missing !== undefined) refuse(`there is no ${fileOf(missing.name)} to run for ${values.release}; name tests like cli/job`);
process.once("SIGINT", () => process.exit(130));

if (values.mutants) {
  process.exitCode = (await catchesMutants(released, names)) ? 0 : 1;
} else if (!(await judge({ released, current: root }, runs))) {
  console.log(`Read a failing test with \`git show ${values.release}:test/FILE\`, and see test/released/README.md for what to do.`);
  process.exitCode = 1;
}
