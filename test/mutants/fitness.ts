// Mutants of how the leader steers runs away from sick nodes, and delivers rates.

import { mutant, type Mutant } from "./mutant.ts";

const plays = "test/sim/progress.test.ts";
const unit = "test/dispatch/fitness.test.ts";
const rates = "test/definition/rate.test.ts";

export const fitness: readonly Mutant[] = [
  mutant("H57a", "a member that has exited still gets runs", plays, {
    file: "src/cluster/replica.ts",
    find: "    this.leadership?.desk.fitness.exited(peer);\n",
    put: "",
  }),
  mutant("H57a", "a worker's hang-up isn't passed on", plays, {
    file: "src/cluster/workers/http.ts",
    find: "return this.hangUp(message.id);",
    put: "return this.close(message.id);",
  }),
  mutant("H57b", "a hang-up counts from any member", unit, {
    file: "src/dispatch/fitness.ts",
    find: "hungUp(session, isCurrent)",
    put: "hungUp(session, true)",
  }),
  mutant("H57b", "a worker that replaces its calls is a last choice after each", unit, {
    file: "src/dispatch/symptoms.ts",
    find: "if (!this.movers.has(session)) ",
    put: "",
  }),
  mutant("H57a", "a hang-up at another member is ignored", unit, {
    file: "src/dispatch/fitness.ts",
    find: "this.symptoms.missing.has(session) || ",
    put: "",
  }),
  mutant("H57a", "a worker that has missed a heartbeat gets its usual share", "test/dispatch/unconfirmed.test.ts", {
    file: "src/dispatch/fitness.ts",
    find: " || this.leases.isOverdue(session, this.nowMs)",
    put: "",
  }),
  mutant("H57c", "a new job starts on a sick node in its own entry", plays, {
    file: "src/dispatch/fitness.ts",
    find: "if (this.lastChoices.has(session) || this.doubted.has(session)) return false;",
    put: "if (this.doubted.has(session)) return false;",
  }),
  mutant("H57d", "a trial may be a last attempt", plays, {
    file: "src/planner/placement/pools.ts",
    find: " && attempts + 1 < retry.maxAttempts;",
    put: ";",
  }),
  mutant("H57e", "a node that fails as often is a witness", unit, {
    file: "src/dispatch/fitness.ts",
    find: "return this.recentFailures <= fitnessLimits.witnessFailureShare * this.recent;",
    put: "return true;",
  }),
  mutant("H57e", "a last attempt waits for a full node, however long", "test/planner/last-attempts.test.ts", {
    file: "src/planner/placement/pools.ts",
    find: ' || takeShunned("last_resort");',
    put: ";",
  }),
  mutant("H57g", "a last attempt goes to the node that failed the run", "test/planner/last-attempts.test.ts", {
    file: "src/planner/placement/pools.ts",
    find: "? [] : nodes.filter(isAvoided)",
    put: "? [] : []",
  }),
  mutant("H57g", "a backlog waits with only its last attempts left", plays, {
    file: "src/jobs/tables/failed-nodes.ts",
    find: "left > 2",
    put: "left > 1",
  }),
  mutant("H57g", "a last attempt doesn't wait for a node that has yet to reconnect", "test/planner/last-attempts.test.ts", {
    file: "src/planner/placement/pools.ts",
    find: "silent.filter((node) => !isGone(node))",
    put: "silent.slice(0, 0)",
  }),
  mutant("H57g", "a last attempt goes to a second broken node", plays, {
    file: "src/planner/placement/pools.ts",
    find: "[isDoubtful, hasFailed]",
    put: "[hasFailed]",
  }),
  mutant("H57g", "a restart forgets where a run has failed", "test/planner/last-attempts.test.ts", {
    file: "src/jobs/state.ts",
    find: ', "failedNodes"',
    put: "",
  }),
  mutant("H57e", "a suspect is never a last resort", unit, {
    file: "src/dispatch/fitness.ts",
    find: 'as !== "trial" && isRested :',
    put: 'as !== "trial" && isRested && !tally.isSuspect :',
  }),
  mutant("H57e", "most nodes can be shunned", unit, {
    file: "src/dispatch/fitness.ts",
    find: "Math.floor(nodes.length / 2)",
    put: "nodes.length",
  }),
  mutant("H57f", "trials go by time alone", plays, {
    file: "src/dispatch/fitness.ts",
    find: "++tally.runsSinceTrial <= nodeCount",
    put: "nodeCount < 0",
  }),
  mutant("H16.7", "slack isn't paid for", rates, {
    file: "src/definition/rate.ts",
    find: " * (1 + slackOf(rate, rules) / Math.min(rate.perMs, SLACK_SPAN_MS));",
    put: ";",
  }),
  mutant("H16.7", "the leader sleeps through a rate's opening", plays, {
    file: "src/cluster/leading/leadership.ts",
    find: "Math.min(opensInMs, limits.rereadMs)",
    put: "limits.rereadMs",
  }),
];
