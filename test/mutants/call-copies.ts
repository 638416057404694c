// Mutants for the copies of a call.

import { mutant, type Mutant } from "./mutant.ts";

const units = "test/jobs/call-copies.test.ts";
const clients = "test/api/silence.test.ts";

// oxfmt-ignore
export const callCopies: readonly Mutant[] = [
  mutant("H56a", "apply lets an earlier copy through", "test/sim/call-copies.test.ts", {
    file: "src/jobs/apply/applyaccess.ts", find: "isSuperseded(state, actor.call)", put: "false",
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
];
