// Mutants for recurrence rules, `before` and `expires`.

import { mutant, type Mutant } from "./mutant.ts";

const library = "test/library/series.test.ts";
const expiry = "test/library/expiry.test.ts";
const simulated = "test/sim/series.test.ts";
const executions = "src/jobs/apply/executions.ts";
const items = "src/jobs/apply/applyitems.ts";

export const series: readonly Mutant[] = [
  mutant("H61a", "no event is remembered", simulated, { file: items, find: "  recordEvents(state, job, lastAtMs, events);\n", put: "" }),
  mutant("H61a", "a finished job forgets its events", library, {
    file: executions,
    find: "recorded.length === 0 ? undefined : recorded",
    put: "recorded.length >= 0 ? undefined : recorded",
  }),
  mutant("H61b", "a change overlooks the run that it settles", simulated, {
    file: "src/planner/schedules/series.ts",
    find: "...settledEvents(settled).values()",
    put: "...settledEvents(settled?.subarray(0, 0)).values()",
  }),
  mutant("H61c", "an event counts as recorded if a later one is", library, {
    file: "src/schedule/series.ts",
    find: "fromMs <= eventMs && eventMs <= toMs",
    put: "fromMs > 0 && eventMs <= toMs",
  }),
  mutant("H61d", "a removed occurrence is retried", simulated, {
    file: "src/jobs/apply/applychanges.ts",
    find: "    if (state.occupies(slot)) live.markReplaced(slot);\n    else",
    put: "    if (!state.occupies(slot))",
  }),
  mutant("H61d", "a run that the change itself settles isn't withdrawn", simulated, {
    file: "src/planner/schedules/series.ts",
    find: "Array.from(settledEvents(settled), ",
    put: "Array.from(settledEvents(undefined), ",
  }),
  mutant("H61e", "any edit ends the retries", library, {
    file: "src/planner/schedules/series.ts",
    find: "events.nextAfter(eventMs - 1) !== eventMs",
    put: "events.nextAfter(eventMs - 1) !== 0",
  }),
  mutant("H61f", "the other near events get no record", simulated, {
    file: "src/planner/schedules/skips.ts",
    find: "const others = series.between(eventMs, nextMs);",
    put: "const others = series.between(Infinity, nextMs);",
  }),
  mutant("H61g", "a set is applied to a later revision than it was computed from", library, {
    file: items,
    find: "jobs.is(job, generation, revision) && !jobs.has",
    put: "generation + revision > 0 && !jobs.has",
  }),
  mutant("H62a", "a run that can't start is never recorded", expiry, {
    file: "src/planner/planner.ts",
    find: "    this.lateRuns.watch(item);\n",
    put: "",
  }),
  mutant("H62b", "a job that is submitted too late starts in its own entry", expiry, {
    file: items,
    find: "state.clockMs > dueExpiresAtMs(state, job)",
    put: "state.clockMs < 0 && dueExpiresAtMs(state, job) > 0",
  }),
  mutant("H62c", "a run that has failed counts as missed", expiry, {
    file: executions,
    find: "countedAttempts(state, slot) > 0 || live",
    put: "countedAttempts(state, slot) > 9 || live",
  }),
  mutant("H62d", "a sleeping workflow expires", expiry, {
    file: "src/jobs/schedules/expiry.ts",
    find: "stepCount(log) > 0",
    put: "stepCount(log) < 0",
  }),
];
