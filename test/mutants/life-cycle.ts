// Mutants for full tables, pauses, deletions and jobs that keep failing.

import { mutant, type Mutant } from "./mutant.ts";

const room = "test/jobs/run-room.test.ts";
const pausing = "test/jobs/pausing.test.ts";
const deleting = "test/jobs/deleted-runs.test.ts";
const failing = "test/jobs/failing.test.ts";

export const lifeCycle: readonly Mutant[] = [
  mutant("H4f", "a one-off job is skipped for lack of room", room, {
    file: "src/jobs/apply/applyitems.ts",
    find: "if (awaitsRunRoom(state, job)) return;",
    put: "",
  }),
  mutant("H4f", "one namespace takes the whole reserve", room, {
    file: "src/jobs/run-room.ts",
    find: "own < withReserve",
    put: "0 < withReserve",
  }),
  mutant("H4f", "a full namespace sends no alerts", room, {
    file: "src/jobs/run-room.ts",
    find: "state.alerts.rows.has(job) &&",
    put: "false &&",
  }),
  mutant("H4f", "a job that waits for room can't be changed", room, {
    file: "src/jobs/apply/applychanges.ts",
    find: "if (waitsThroughShortage(state, ref.job)) return undefined;",
    put: "",
  }),
  mutant("H4f", "a namespace's finished runs still count", 3, {
    file: "src/jobs/state.ts",
    find: "this.classOf(job).space.runs--;",
    put: "",
  }),
  mutant("H9b", "pausing a schedule queues its waiting runs", pausing, {
    file: "src/planner/schedules/settle.ts",
    find: 'else if (after === "paused" ||',
    put: "else if (",
  }),
  mutant("H9b", "a paused one-off job misses its run", pausing, {
    file: "src/jobs/schedules/breaks.ts",
    find: "jobFlags.oneShot | jobFlags.follows",
    put: "jobFlags.follows",
  }),
  mutant("H9c", "a catch-up run overtakes an older one", pausing, {
    file: "src/jobs/apply/admission.ts",
    find: "if (runAhead(state, slot) !== 0) return false;",
    put: "",
  }),
  mutant("H12b", "a deleted job's run is retried", deleting, {
    file: "src/jobs/apply/admission.ts",
    find: "state.jobs.has(state.live.job[slot] as number, jobFlags.deleted)",
    put: "false",
  }),
  mutant("H12b", "a deleted job's retry survives the upgrade", deleting, {
    file: "src/migrations/raise-version.ts",
    find: "cancelDeletedRetries(state);",
    put: ";",
  }),
  mutant("H18i", "a cancelled run removes a dead letter", failing, {
    file: "src/jobs/dead-letters/outcomes.ts",
    find: "wasDead && clearsDeadLetter(state, job)",
    put: "wasDead",
  }),
  mutant("H18i", "a cancelled extra run cancels a finished job", failing, {
    file: "src/jobs/apply/executions.ts",
    find: "isExtraRun(state, slot)",
    put: "false",
  }),
  mutant("H28l", "a set forgets earlier failures", failing, {
    file: "src/jobs/apply/upsert.ts",
    find: "carryFailures(state, slot);",
    put: "",
  }),
  mutant("H28l", "a job that keeps failing is reported at every attempt", failing, {
    file: "src/jobs/dead-letters/outcomes.ts",
    find: "streak.reportedIn === undefined &&",
    put: "",
  }),
  mutant("H28l", "a restart forgets a job's failures", failing, { file: "src/jobs/state.ts", find: '"streaks", ', put: "" }),
  mutant("H28l", "a set ends a job's isolation", failing, {
    file: "src/jobs/apply/executions.ts",
    find: "!isSuspect(state, slot) &&",
    put: "",
  }),
];
