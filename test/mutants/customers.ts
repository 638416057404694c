// Mutants for keys, windows and rates per customer, fair queues, and the queues of a namespace.

import { mutant, type Mutant } from "./mutant.ts";

const plays = "test/planner/customers.test.ts";
const keys = "src/jobs/keys/table.ts";

export const customers: readonly Mutant[] = [
  mutant("H36a", "a new leader starts the round again", plays, { file: keys, find: "this.turns.restore(name, value)", put: "undefined" }),
  mutant("H36a", "a turn is forgotten while an earlier one waits", plays, {
    file: "src/planner/keys.ts",
    find: " && isPassed(turnMs, scope)",
    put: "",
  }),
  mutant("H36b", "a fair queue starts runs before everything due is read", plays, {
    file: "src/planner/planner.ts",
    find: "(from.share.isFair && this.isReading)",
    put: "(false)",
  }),
  mutant("H36c", "starts in flight don't use up a key's turn", plays, {
    file: "src/planner/lines/turns.ts",
    find: "proposedIn(flow).get(key)?.turnMs ?? ",
    put: "",
  }),
  mutant("H36c", "new jobs of one key take all free slots of a fair queue", plays, {
    file: "src/jobs/apply/startnew.ts",
    find: "queue.isFair && state.keyOf(job)",
    put: "false && state.keyOf(job)",
  }),
  mutant("H36c", "an old backlog's claim holds back keys whose turn it is", plays, {
    file: "src/planner/lines/claims.ts",
    find: 'want !== "key" && line.flow.share.isFair',
    put: "false",
  }),
  mutant("H36h", "all of a key's starts in flight count against its rate", plays, {
    file: "src/jobs/apply/admission.ts",
    find: "taken.rate ?? 0",
    put: "taken.key",
  }),
  mutant("H36h", "a key's starts in flight count against its other rates", plays, {
    file: "src/planner/placement/reserved.ts",
    find: "`${valueScope} ${key}`",
    put: "`${key}`",
  }),
  mutant("H36h", "starts in flight don't count against a key's rate", plays, {
    file: "src/jobs/apply/admission.ts",
    find: "taken.rate ?? 0",
    put: "0",
  }),
  mutant("H36d", "a restart forgets the rates of keys", plays, { file: keys, find: "this.rates.restore(name, value)", put: "undefined" }),
  mutant("H36d", "a run starts although its rate can't be remembered", plays, {
    file: "src/jobs/apply/admission.ts",
    find: " || keys.lacksRateRoom(key, shared, jobsMax)",
    put: "",
  }),
  mutant("H36b", "a key that came late is hidden in a backlog", plays, {
    file: "src/planner/lines/line.ts",
    find: " - this.disorderMs;",
    put: ";",
  }),
  mutant("H36f", "each queue of a namespace gets its own turns", plays, {
    file: "src/jobs/tables/groups.ts",
    find: "return ownerOf(queue) ?? queue;",
    put: "return queue;",
  }),
  mutant("H36f", "an owner's pause stops the jobs of other namespaces", plays, {
    file: "src/jobs/tables/groups.ts",
    find: "ownerOf(queue) !== namespace",
    put: "namespace === undefined",
  }),
  mutant("H36f", "any application can pause a namespace's queue", "test/planner/authorization.test.ts", {
    file: "src/planner/access/authorization.ts",
    find: 'this.need("queues:write", ',
    put: "void (",
  }),
  mutant("H36g", "namespaces share their room for settings", "test/jobs/shared-room.test.ts", {
    file: "src/jobs/tables/settings.ts",
    find: "name: `${kind} ${owner}`",
    put: "name: kind",
  }),
  mutant("H36g", "a pause is refused once the hour's idempotency keys are used up", "test/jobs/shared-room.test.ts", {
    file: "src/jobs/apply/apply.ts",
    find: "keysAreFull(state, spare)",
    put: "keysAreFull(state)",
  }),
  mutant("H36g", "workers that left keep a new member from getting runs", "test/jobs/shared-room.test.ts", {
    file: "src/jobs/apply/applynodes.ts",
    find: ".nodesMax + spare",
    put: ".nodesMax",
  }),
  mutant("H36e", "a running job still counts for its old key", plays, {
    file: "src/jobs/apply/reclass.ts",
    find: "from !== to || fromKey !== toKey",
    put: "from !== to",
  }),
  mutant("H36e", "jobs that share a schedule share a window", plays, {
    file: "src/planner/schedulebook.ts",
    find: " && isSameWindow(known.window, window)",
    put: "",
  }),
];
