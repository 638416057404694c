// Mutants for what a redrive, a cancellation, a backoff, a failure and a set do without options.

import { mutant, type Mutant } from "./mutant.ts";

const redrives = "test/library/redrives.test.ts";
const keys = "test/library/cancelled-keys.test.ts";
const held = "test/library/held-descendants.test.ts";
const order = "test/library/ordered-backoffs.test.ts";
const sets = "test/library/repeated-sets.test.ts";

// oxfmt-ignore
export const defaults: readonly Mutant[] = [
  mutant("H44h", "a redrive gets a new idempotency key", redrives, {
    file: "src/jobs/workflows/continued-runs.ts", find: "logOf(state, slot)?.extras?.firstRun ?? ", put: "",
  }),
  mutant("H44h", "a second redrive gets the key of the first", redrives, {
    file: "src/jobs/workflows/continued-runs.ts", find: "{ ...extras, firstRun }", put: "{ ...extras, firstRun: failed }",
  }),
  mutant("H44h", "a redrive loses the checkpoint", redrives, {
    file: "src/jobs/workflows/continued-runs.ts", find: "if (checkpoint !== undefined) putCheckpoint(state, slot, checkpoint);", put: "",
  }),
  mutant("H44g", "a cancelled job that has begun frees its id", keys, {
    file: "src/jobs/families/final-cancel.ts", find: 'reply.kind === "done" && keepsId', put: "false",
  }),
  mutant("H44g", "cancelling a workflow's run frees its id", keys, {
    file: "src/jobs/families/kept-ids.ts", find: "ties.change(job, { keepsId: true });", put: "void 0;",
  }),
  mutant("H44g", "a cancelled attempt that did nothing keeps its id", keys, {
    file: "src/jobs/families/kept-ids.ts", find: "{ ...ended, keepsId: false }", put: "ended",
  }),
  mutant("H44g", "an id counts as taken while a cancelled attempt runs", keys, {
    file: "src/jobs/families/kept-ids.ts", find: "if (!isUndecided || ownRuns", put: "if (true || ownRuns",
  }),
  mutant("H41g", "onFailure starts beside a descendant at work", held, {
    file: "src/jobs/families/holds.ts", find: "if (isAtWork(state, family)) return 0;", put: "",
  }),
  mutant("H41g", "a resume releases descendants while the hook runs", held, {
    file: "src/jobs/families/holds.ts", find: "family?.holding?.hooks.length !== 0", put: "family?.holding === undefined",
  }),
  mutant("H41g", "a held descendant is never released", held, {
    file: "src/jobs/families/holds.ts", find: "state.ties.change(job, { heldBy: undefined });", put: "",
  }),
  mutant("H46i", "a later job overtakes a backoff", order, {
    file: "src/planner/lines/key-order.ts", find: " && !this.awaitsRetry(line, competes)", put: "",
  }),
  mutant("H46i", "a new job overtakes a backoff in its own entry", order, {
    file: "src/jobs/apply/startnew.ts", find: " || state.keptPlaces.withKey(state.keyOf(job)).size > 0", put: "",
  }),
  mutant("H46i", "a run in a backoff has no place in the order of its new key", order, {
    file: "src/jobs/keys/places-in-order.ts", find: "if (!jobs.has(job, jobFlags.oneShot)) return;", put: "return;",
  }),
  mutant("H28m", "a set for the time that has run runs again", sets, {
    file: "src/jobs/apply/upsert.ts", find: "if (hasRun) return keepOutcome", put: "if (false) return keepOutcome",
  }),
  mutant("H28m", "a set without a time is dropped in the same millisecond", sets, {
    file: "src/jobs/apply/upsert.ts", find: "if (!hasFixedTime || ", put: "if (",
  }),
  mutant("H40d", "a restart forgets the ids of signals", sets, {
    file: "src/jobs/workflows/mail.ts", find: "mailbox.ids.slice(-limits.signalsMax)", put: "[]",
  }),
];
