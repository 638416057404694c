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
    find: "starts.push(fromMs);",
    put: "starts.push(0);",
  }),
  mutant("H9f", "the time before a series arrived is no break", "test/library/far-behind.test.ts", {
    file: "src/planner/schedules/misfire.ts",
    find: "arrivedAtMs(state, job) - 1",
    put: "0",
  }),
  mutant("H1f", "a change queues every run of a job that is far behind", "test/library/far-behind.test.ts", {
    file: "src/planner/schedules/settle.ts",
    find: "private isBounded = false;",
    put: "private isBounded = true;",
  }),
  mutant("H11a", "the halves of a batch have no keys", "test/library/far-behind.test.ts", {
    file: "src/api/job-input/submit-batch.ts",
    find: "key: `${origin.key} ${from}`",
    put: "key: undefined",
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
    find: "const others = series.between(eventMs,",
    put: "const others = series.between(Infinity,",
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
