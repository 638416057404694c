// Mutants for the order that a concurrency key gives, and for schedules that wait for a limit.

import { mutant, type Mutant } from "./mutant.ts";

const units = "test/planner/key-order.test.ts";
const order = "src/planner/lines/key-order.ts";

// oxfmt-ignore
export const keyOrder: readonly Mutant[] = [
  mutant("H46a", "a job doesn't wait for an earlier one of another type", "test/sim/key-order.test.ts", {
    file: order, find: " && !lines.hasEarlier(line, counts, isWithheld)", put: "",
  }),
  mutant("H46a", "an earlier job is hidden in a backlog", units, {
    file: order, find: " || !lines.splitBefore(line, counts)", put: "",
  }),
  mutant("H46b", "a restart forgets which job came first", units, {
    file: "src/jobs/keys/table.ts", find: "this.arrivalPages.touch(job);", put: "",
  }),
  mutant("H46c", "a job overtakes those that are being queued", units, {
    file: order, find: "!this.inFlight.has(line.key as KeyId) && ", put: "",
  }),
  mutant("H46d", "a run that is handed back goes last", units, {
    file: "src/jobs/keys/order.ts", find: "live.lossesOf(slot)", put: "0",
  }),
  mutant("H46e", "a job that no node can run blocks its key", units, {
    file: order, find: " && mayRun(node, needs)", put: "",
  }),
  mutant("H46f", "a job waits forever for nodes that have stalled", units, {
    file: order, find: " && isMoving(node)", put: "",
  }),
  mutant("H46f", "a long backlog counts as a stall", units, {
    file: "src/planner/lines/key-order.ts", find: "times.slot = nowMs;", put: "",
  }),
  mutant("H46f", "a schedule with the key restarts the wait for a stall", units, {
    file: order, find: " && lines.keepsOrder(lines.head(line))", put: "",
  }),
  mutant("H46e", "a later job passes on a shunned node", units, {
    file: "src/planner/planner.ts", find: "this.pools.mayPlace(", put: "this.pools.hasRoomFor(",
  }),
  mutant("H46f", "starts that need no processor hide a stall", units, {
    file: "src/planner/lines/key-order.ts", find: ", ...lacking]", put: "]",
  }),
  mutant("H46f", "room that is claimed hides a stall", units, {
    file: order, find: "!isClaimed && ", put: "",
  }),
  mutant("H46g", "polling undoes what a long plan has parked", units, {
    file: "src/planner/planner.ts", find: "if (!this.isParking) ", put: "",
  }),
  mutant("H46g", "a run that waits for its own job blocks its key", units, {
    file: "src/planner/lines/lines.ts", find: "this.state.keys.runningWith(key) === 0", put: "false",
  }),
  mutant("H46h", "jobs of one millisecond start type by type", "test/library/key-order.test.ts", {
    file: "src/planner/lines/line.ts", find: " || one.ticket - other.ticket", put: "",
  }),
  mutant("H46h", "a new job gets the place of a cancelled one", "test/library/key-order.test.ts", {
    file: "src/planner/lines/tickets.ts", find: "this.holders[place] === this.holderOf(item)", put: "true",
  }),
  mutant("H9d", "a schedule replays the times that passed while it waited for a limit", "test/library/key-order.test.ts", {
    file: "src/planner/due-jobs.ts", find: "!hasWaitedForLimit(line, dueMs)", put: "true",
  }),
];
