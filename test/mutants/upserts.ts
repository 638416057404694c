// Mutants for `if_exists`.

import { mutant, type Mutant } from "./mutant.ts";

const state = "test/jobs/upsert.test.ts";
const simulated = "test/sim/upserts.test.ts";
const cluster = "test/cluster/leadership.test.ts";
const outbox = "test/library/outbox.test.ts";
const file = "src/jobs/apply/upsert.ts";
const executions = "src/jobs/apply/executions.ts";
const items = "src/jobs/apply/applyitems.ts";

export const upserts: readonly Mutant[] = [
  mutant("H28a", "a repeated set loses its status and receipt", state, {
    file: "src/jobs/tables/keys.ts",
    find: "input.left > 0 &&",
    put: "input.left < 0 &&",
  }),
  mutant("H28a", "a new schedule drops a run that was due", state, {
    file,
    find: "requests.some((request) => isStale(state, request))",
    put: "false",
  }),
  mutant("H28b", "each set outdates the planned start", state, { file: items, find: "return isStart &&", put: "return false &&" }),
  mutant("H28b", "a set moves a run that is already due", state, { file, find: "keepsPlace ? oldDueMs : dueMs", put: "dueMs" }),
  mutant("H28b", "at_latest counts from the latest set", simulated, { file, find: "firstSetAtMs + request", put: "clockMs + request" }),
  mutant("H28b", "at_latest isn't reset by a run", simulated, { file, find: "firstSetAtMs = isWaiting ?", put: "firstSetAtMs = true ?" }),
  mutant("H28b", "a queued run keeps the old payload", state, {
    file,
    find: "live.version[kept] = jobs.revision[job] as number;",
    put: "",
  }),
  mutant("H28c", "the new run overlaps the old attempt", simulated, {
    file: "src/jobs/apply/admission.ts",
    find: "live.replacedRuns.has(job)",
    put: "false",
  }),
  mutant("H28c", "only the leader waits for the old attempt", state, {
    file: items,
    find: "!isOwed && awaitsReplaced(state, job)",
    put: "false",
  }),
  mutant("H28c", "a deleted job's attempt is overlooked", simulated, {
    file,
    find: "isDeleted ? findDeleted(state, jobId) : found",
    put: "found",
  }),
  mutant("H28d", "a replaced run becomes a dead letter", state, {
    file: executions,
    find: "live.isReplaced(slot) && how !== ending.completed",
    put: "false",
  }),
  mutant("H28d", "a replaced run is retried", simulated, {
    file: executions,
    find: "return endExecution(state, slot, ending.cancelled, state.clockMs, error);",
    put: "void 0;",
  }),
  mutant("H28d", "a replaced run releases dependent jobs", state, {
    file: executions,
    find: "if (isSuperseded || keptEnding !== undefined) return leaveIfDone(state, job);",
    put: "",
  }),
  mutant("H28e", "a time before the last run never starts", simulated, {
    file,
    find: "wantedMs > lastAtMs ? wantedMs",
    put: "true ? wantedMs",
  }),
  mutant("H28f", "a set takes another namespace's job", state, {
    file: "src/jobs/apply/newjob.ts",
    find: "found.namespace === wanted.namespace && ",
    put: "",
  }),
  mutant("H28g", "a busy debounce can't be paused", cluster, {
    file: "src/cluster/leading/leadership.ts",
    find: "(isOvertaken ||",
    put: "(false ||",
  }),
  mutant("H28i", "a new job on hold starts at once", simulated, {
    file: "src/jobs/apply/applyitems.ts",
    find: "!isOwed && isOnHold(state, job)",
    put: "false",
  }),
  mutant("H28i", "a retry ignores a hold", state, { file: "src/jobs/apply/admission.ts", find: "isOnHold(state, job) || ", put: "" }),
  mutant("H28i", "a restart forgets holds", state, { file: "src/jobs/state.ts", find: '"holds", ', put: "" }),
  mutant("H28i", "the sender sees only one page of rows", outbox, {
    file: "src/library/outbox/sender.ts",
    find: "unsure.length > 0",
    put: "false",
  }),
  mutant("H28j", "a refused last row leaves its job on hold", outbox, {
    file: "src/library/outbox/sender.ts",
    find: "if (isRowsFault(error)) await",
    put: "if (false) await",
  }),
  mutant("H28j", "jobs on hold block a quota", outbox, {
    file: "src/library/outbox/sender.ts",
    find: 'hasCode(obstacle, "capacity")',
    put: "false",
  }),
  mutant("H28j", "a hold outlives its job", state, { file: "src/jobs/apply/executions.ts", find: "state.holds.drop(job);", put: "" }),
];
