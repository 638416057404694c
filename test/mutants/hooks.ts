// Mutants for hooks, unique keys and sets of schedules.

import { mutant, type Mutant } from "./mutant.ts";

const state = "test/jobs/hooks.test.ts";
const simulated = "test/sim/hooks.test.ts";
const library = "test/library/declarations.test.ts";
const applying = "src/jobs/families/hooks.ts";
const upsert = "src/jobs/apply/upsert.ts";
const sets = "src/api/apply/schedule-sets.ts";

export const hooks: readonly Mutant[] = [
  mutant("H37a", "a run with an unknown outcome gets no hook", state, {
    file: "src/base/abilities.ts",
    find: ' || status === "unknown"',
    put: "",
  }),
  mutant("H37a", "a replaced run gets onCancel", simulated, {
    file: applying,
    find: "live.abilitiesOf(slot) & ~HOOK_BITS",
    put: "live.abilitiesOf(slot)",
  }),
  mutant("H37a", "a run that no worker marked gets a hook", simulated, {
    file: applying,
    find: " || (live.abilitiesOf(slot) & abilityBit[name]) === 0",
    put: "",
  }),
  mutant("H37b", "a hook has its run's type, so any worker takes it", state, {
    file: applying,
    find: "jobType: abilityType(run.jobType, name),",
    put: "",
  }),
  mutant("H37c", "the job table has no spare rows for hooks", state, {
    file: "src/jobs/capacity.ts",
    find: "roomIn(capacity) + liveRoom(capacity) + capacity.liveMax",
    put: "roomIn(capacity)",
  }),
  mutant("H37d", "a hook inherits at-most-once delivery", state, { file: applying, find: 'delivery: "at_least_once",', put: "" }),
  mutant("H37e", "a new run doesn't wait for the hook", simulated, {
    file: applying,
    find: "ended.one_off ? ended.job_id : undefined",
    put: "undefined",
  }),
  mutant("H37e", "a new job doesn't wait for the deleted one's attempt", state, {
    file: "src/jobs/apply/applychanges.ts",
    find: "expectHook(state, job, jobId);",
    put: ";",
  }),
  mutant("H38a", "an unfinished job is replaced", simulated, { file: upsert, find: "return isUnfinished || ", put: "return " }),
  mutant("H38a", "a dead letter with steps runs again", library, {
    file: upsert,
    find: " || (findDeadLetter(state, definition.jobId)?.steps?.count ?? 0) > 0",
    put: "",
  }),
  mutant("H38b", "all sets of a namespace share their jobs", library, {
    file: sets,
    find: "set: scheduleSetName(namespace, name)",
    put: 'set: scheduleSetName(namespace, "all")',
  }),
  mutant("H38c", "a lower version is applied", library, { file: sets, find: "if (release < present)", put: "if (false)" }),
  mutant("H38c", "a higher version isn't stored if the list is the same", library, {
    file: sets,
    find: "steps.length === 0 && release === present",
    put: "steps.length === 0",
  }),
  mutant("H38c", "recording an outdated call lowers the version", library, {
    file: "src/jobs/managed/apply.ts",
    find: "{ ...before, outdated:",
    put: "{ ...before, release, outdated:",
  }),
  mutant("H38d", "a removed job is deleted with its due runs", library, {
    file: sets,
    find: "return isRunning ? ",
    put: "return false ? ",
  }),
];
