// Mutants for claims. A claim reserves a key, queue or node for a run that has waited a long time, so that the run doesn't starve.

import { mutant, type Mutant } from "./mutant.ts";

const plays = "test/planner/claims.test.ts";
const cluster = "test/sim/crowd.test.ts";
const file = "src/planner/lines/claims.ts";
const gates = "src/planner/lines/gates.ts";
const gated = "test/planner/gates.test.ts";
const planner = "src/planner/planner.ts";

export const claims: readonly Mutant[] = [
  mutant("H17e", "a priority loses its turn while it waits for a key", plays, {
    file: "src/planner/lines/shares.ts",
    find: "open === 0 && !hasWaited",
    put: "open === 0",
  }),
  mutant("H17e", "triggered runs always go before due jobs", plays, {
    file: "src/planner/lines/shares.ts",
    find: "[laneKind, sinceMs]",
    put: "[laneKind, 0]",
  }),
  mutant("H17e", "the next job of a chain takes the slot that others wait for", plays, {
    file: planner,
    find: "while (!this.isOut && ",
    put: "while (",
  }),
  mutant("H17e", "a job that holds its own key is never asked to stop", plays, {
    file: planner,
    find: "pauseOf(line.shared) === undefined && this.waitsForOwn(line)",
    put: "false",
  }),
  mutant("H17h", "each plan looks at every waiting queue", gated, { file: gates, find: "fewHeld : polls", put: "fewHeld : Infinity" }),
  mutant("H17h", "the same few gates are tried in every plan", "test/sim/backlogs.test.ts", {
    file: "src/planner/lines/line.ts",
    find: "const cursor = (this.cursor ??= this.values());",
    put: "if (max > 0) return [...this].slice(0, max);\n    const cursor = this.values();",
  }),
  mutant("H17h", "a queue's change doesn't open its gate", gated, { file: gates, find: "queue.awaitedBy = this.relaxed;", put: "" }),
  mutant("H17h", "a queue's rate doesn't open its gate", gated, { file: gates, find: "this.timers.place(gate);", put: "" }),
  mutant("H17e", "new queues starve a busy one", gated, { file: "src/planner/lines/shares.ts", find: "_LAG = 1 / 2", put: "_LAG = 0" }),
  mutant("H17i", "a retry waits behind the runs that were queued", gated, {
    file: "src/planner/lines/line-index.ts",
    find: "live.attempt[slot] !== 0 || ",
    put: "",
  }),
  mutant("H17i", "a woken job waits behind the backlog", gated, {
    file: "src/jobs/apply/wake.ts",
    find: "state.endedDelays.set(job, atMs);",
    put: "",
  }),
  mutant("H17f", "nobody claims a key", cluster, { file: planner, find: '      this.claims.lacks(line, "key");\n', put: "" }),
  mutant("H17f", "nobody claims a node", cluster, { file: planner, find: 'this.claims.lacks(line, "node");', put: ";" }),
  mutant("H17f", "twice as many later runs go first as the manual says", cluster, {
    file,
    find: "claim.overtakes < limits.overtakesMax",
    put: "claim.overtakes < 2 * limits.overtakesMax",
  }),
  mutant("H17f", "a claim's patience doesn't double", plays, { file, find: "    claim.patienceMs *= 2;\n", put: "" }),
  mutant("H17f", "a run stays at a node that never becomes empty", plays, {
    file,
    find: "(held.size === 1 && !hasOtherNode)",
    put: "held.size === 1",
  }),
  mutant("H17g", "a run that no node can run claims its key", plays, { file, find: " && this.pools.suited(needs).length > 0;", put: ";" }),
  mutant("H17g", "a run of a paused queue claims its key", plays, { file, find: " && pauseOf(shared) === undefined", put: "" }),
  mutant("H17g", "a run keeps its key while it waits for hours for a node", plays, {
    file,
    find: "    claim.held = new Set([awaited]);\n",
    put: "",
  }),
  mutant("H17g", "a claim holds higher priorities back at once", plays, {
    file,
    find: "!outranks(line, claim.line) && (claim.isActive",
    put: "(claim.isActive",
  }),
  mutant("H17g", "each run of a backlog claims at once", plays, {
    file,
    find: "line.startedAtMs = line.flow.startedAtMs = this.nowMs;",
    put: "",
  }),
  mutant("H17g", "a run that is queued uses up a turn", plays, { file: planner, find: "!isQueued && ", put: "" }),
  mutant("H17g", "a run keeps its key while an older claim keeps it from the node", plays, {
    file,
    find: "return other === undefined || ",
    put: "return true || ",
  }),
  mutant("H17f", "flows and claims disagree about who is older", plays, {
    file: "src/planner/lines/lines.ts",
    find: "this.waitingSinceMs(this.places.item[place] as number)",
    put: "state.memory.dueAtMs[this.places.item[place] as number] as number",
  }),
  mutant("H17g", "a claim keeps every node", plays, { file, find: ' && (want !== "node" || node === seat)', put: "" }),
];
