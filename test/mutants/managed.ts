// Mutants for what `pawl apply` may change, and when.

import { mutant, type Mutant } from "./mutant.ts";

const state = "test/jobs/managed.test.ts";
const racing = "test/sim/applies.test.ts";
const file = "src/jobs/managed/apply.ts";
const replacing = "src/jobs/managed/recreate.ts";

export const managing: readonly Mutant[] = [
  mutant("H25a", "an apply begins on any plan", racing, { file, find: "(before?.version ?? 0) !== plannedOn", put: "plannedOn < 0" }),
  mutant("H25a", "a step doesn't outdate other plans", state, {
    file,
    find: "{ ...set, version: index, counts }",
    put: "{ ...set, counts }",
  }),
  mutant("H25b", "an older apply goes on after a newer one began", racing, {
    file,
    find: "set?.apply !== step.apply",
    put: "set === undefined",
  }),
  mutant("H25c", "a step overwrites what its plan didn't see", state, {
    file,
    find: "fingerprint !== step.from",
    put: "step.from === what",
  }),
  mutant("H25d", "a one-off job runs again once retention has dropped it", state, {
    file: "src/jobs/apply/applyretention.ts",
    find: "  rememberEnd(state, jobId, ended);\n",
    put: "",
  }),
  mutant("H25e", "a job is managed because it has the id of one that was", state, {
    file,
    find: "isManaged: row?.uid === uid, job }",
    put: "isManaged: row !== undefined, job }",
  }),
  mutant("H25e", "one name changes what another manages", state, { file, find: "row.set !== step.set", put: 'row.set === ""' }),
  mutant("H25f", "an older commit undoes a newer one", "test/cli/applycommit.test.ts", {
    file: "src/cli/apply/run.ts",
    find: 'aheadMs > 0 ? "newer" : "older"',
    put: '"newer"',
  }),
  mutant("H25i", "a link follows another's job", "test/api/apply-upstreams.test.ts", {
    file: "src/api/apply/routes.ts",
    find: "if (upstream === undefined) return each;",
    put: "return each;",
  }),
  mutant("H25h", "a replacement forgets the skips", racing, { file: replacing, find: "skips.set(job, skips)", put: "skips.set(job, [])" }),
  mutant("H25h", "a replacement ends the mute", racing, { file: replacing, find: "{ ...alert, mutedUntilMs }", put: "alert" }),
  mutant("H25h", "a replacement counts its runs from zero", racing, { file: replacing, find: "carryRuns(state, job, runCount);", put: "" }),
];
