// Mutants for concurrency limits, keys, queues, rate limits, node resources and fairness.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const sharing = "test/planner/sharing.test.ts";

export const limiting: readonly Mutant[] = [
  mutant("H17a", "only the leader checks a concurrency key", SEEDS, {
    file: "src/jobs/apply/admission.ts",
    find: "state.keys.runningWith(key) + taken.key >=",
    put: "taken.key > 0 && state.keys.runningWith(key) + taken.key >=",
  }),
  mutant("H17a", "a job's own concurrency limit is ignored", SEEDS, {
    file: "src/jobs/apply/admission.ts",
    find: "if (waitsForAll) return (state.jobs.running[job] as number) + sleepersAhead(state, slot, spec) >= ownMax(spec);",
    put: "if (waitsForAll) return false;",
  }),
  mutant("H17b", "running executions still count in their old queue", SEEDS, {
    file: "src/jobs/tables/occupancy.ts",
    find: "  to.queue.running += running;\n",
    put: "",
  }),
  mutant("H17b", "running executions aren't counted after a restart", SEEDS, {
    file: "src/jobs/state.ts",
    find: "      countRunning(this, job, this.classOf(job), 1);\n",
    put: "",
  }),
  mutant("H17c", "catch-up runs cause each other to be skipped", sharing, {
    file: "src/planner/due-jobs.ts",
    find: "if (isCaughtUp && isBounded(shared)) this.writer.turn(",
    put: "if (isCaughtUp && isBounded(shared) && nextMs < 0) this.writer.turn(",
  }),
  mutant("H17c", "a waiting run is lost when its job changes", sharing, {
    file: "src/jobs/apply/applyitems.ts",
    find: "const hasNoPlace = !isOwed && isFull(state, job, shared.spec);",
    put: "const hasNoPlace = isFull(state, job, shared.spec);",
  }),
  mutant("H16.7", "a rate limit resets with each leader", sharing, {
    file: "src/jobs/apply/executions.ts",
    find: "shared.queue.started(state.clockMs);",
    put: "",
  }),
  mutant("H17d", "a drain is ignored for a node that joins later", SEEDS, {
    file: "src/jobs/apply/applynodes.ts",
    find: "  state.settings.nodeAdded(id);\n",
    put: "",
  }),
  mutant("H17e", "a start costs its namespace no turn", sharing, {
    file: "src/planner/lines/shares.ts",
    find: "this.moveBack(parent, this.front + 1 / parent.family.weight, this.busy);",
    put: "this.moveBack(parent, parent.pass + 1e-9, this.busy);",
  }),
  mutant("H17e", "an execution's end doesn't wake runs that wait for its key", sharing, {
    file: "src/jobs/keys/table.ts",
    find: "if (by < 0) this.noteFreed",
    put: "if (by < -9) this.noteFreed",
  }),
  mutant("H17e", "a blocked priority saves up its turns", sharing, {
    file: "src/planner/lines/shares.ts",
    find: "share.front = Math.max(share.front, share.passes[priority] as number);",
    put: "share.front = share.passes[priority] as number;",
  }),
  mutant("H17e", "each new run replaces one that hasn't begun", sharing, {
    file: "src/planner/due-jobs.ts",
    find: "const isOvertaken = stops && startedAtMs !== 0 && ",
    put: "const isOvertaken = stops && ",
  }),
  mutant("H17a", "an older definition is placed by the job's current needs", sharing, {
    file: "src/planner/lines/line-index.ts",
    find: "const own = isPinned ? needsOf(state, slot) : shared.spec;",
    put: "const own = isPinned && slot < 0 ? state.classOfLive(slot) : shared.spec;",
  }),
  mutant("H17d", "a queue keeps waiting by its old rate", sharing, {
    file: "src/jobs/apply/applysettings.ts",
    find: "  state.groups.keepRates(state.clockMs);\n",
    put: "",
  }),
  mutant("H9a", "resuming a queue that isn't paused counts as a break", sharing, {
    file: "src/jobs/tables/settings.ts",
    find: 'if (text !== "" && resumedIn(JSON.parse(text)) === 0) this',
    put: 'if (text !== "") this',
  }),
  mutant("H9a", "changing a job runs everything that was due during a pause", sharing, {
    file: "src/planner/schedules/misfire.ts",
    find: "if (settings.halt !== undefined || halt !== undefined) return Number.POSITIVE_INFINITY;",
    put: "if (settings.halt !== undefined && halt !== undefined) return Number.POSITIVE_INFINITY;",
  }),
  mutant("H9a", "fire_once_within ignores its deadline", "test/planner/run-deadlines.test.ts", {
    file: "src/planner/schedules/misfire.ts",
    find: " && judgedAtMs - missed.lastMs <= withinMs",
    put: "",
  }),
  mutant("H7a", "a job that gives up on a timeout is retried", "test/planner/run-deadlines.test.ts", {
    file: "src/jobs/apply/applyitems.ts",
    find: "!givesUp && ",
    put: "",
  }),
  mutant("H13c", "a queue keeps waiting for a wrong time after lower-clock", sharing, {
    file: "src/jobs/apply/applyclock.ts",
    find: "  state.settings.setBack(toMs);\n",
    put: "",
  }),
];
