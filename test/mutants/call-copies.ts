// Mutants for the copies of a call.

import { mutant, type Mutant } from "./mutant.ts";

const units = "test/jobs/call-copies.test.ts";
const clients = "test/api/silence.test.ts";

// oxfmt-ignore
export const callCopies: readonly Mutant[] = [
  mutant("H56a", "apply lets an earlier copy through", "test/sim/call-copies.test.ts", {
    file: "src/jobs/access/apply.ts", find: "isSuperseded(state, actor.call)", put: "false",
  }),
  mutant("H56a", "a retry has the number of the first copy", clients, {
    file: "src/client/caller.ts", find: "sending.copy + 1", put: "sending.copy",
  }),
  mutant("H56b", "a later copy isn't recorded before it is handled", "test/api/later-copies.test.ts", {
    file: "src/api/access/later-copies.ts", find: "? handleCopy(call) :", put: "? row.handle(call) :",
  }),
  mutant("H56c", "a late copy lowers the recorded number", units, {
    file: "src/jobs/tables/call-copies.ts", find: "Math.max(copy, newest?.copy ?? 0)", put: "copy",
  }),
  mutant("H56d", "a change is copied early to a cluster that can't stop the first copy", clients, {
    file: "src/client/hedging.ts", find: "!alternative.takesCopies", put: "false",
  }),
  mutant("H56e", "a change returns with the first answer", clients, {
    file: "src/client/hedging.ts", find: "if (!isChange) return outcomes", put: "if (true) return outcomes",
  }),
  mutant("H56f", "an enqueue with a key has no idempotency key", "test/library/linearizable.test.ts", {
    file: "src/library/batches.ts", find: "batch.repeatable &&= repeatable", put: "batch.repeatable ||= repeatable",
  }),
  mutant("H56f", "a copy of setSchedules brings its list back", "test/library/linearizable.test.ts", {
    file: "src/api/apply/schedule-sets.ts", find: "origin.key ?? origin.call?.id", put: "origin.key",
  }),
  mutant("H56g", "a call that has given up isn't stopped", "test/library/linearizable.test.ts", {
    file: "src/client/caller.ts", find: "this.abandon(sending)", put: "void sending",
  }),
];
