// Mutants for bulk operations and backfills.

import { mutant, SEEDS, type Mutant } from "./mutant.ts";

const steps = "test/planner/operations.test.ts";
const copies = "test/planner/operationcopies.test.ts";
const stops = "test/library/bulk-stops.test.ts";
const backlog = "test/planner/stopped-backlog.test.ts";
const withheld = "src/planner/lines/withheld.ts";
const outcomes = "src/jobs/apply/late-outcomes.ts";

export const operating: readonly Mutant[] = [
  mutant("H22h", "jobs start until a cancellation reaches them", "test/sim/stops.test.ts", {
    file: "src/planner/planner.ts",
    find: " || this.withheld.takes(line, item)",
    put: "",
  }),
  mutant("H22h", "jobs start while a cancellation's entry is in flight", "test/sim/stops.test.ts", {
    file: "src/cluster/answers/search/stopped-jobs.ts",
    find: "[...rows, ...this.proposed.values()]",
    put: "rows",
  }),
  mutant("H22h", "the children of a selected workflow start", stops, {
    file: "src/cluster/answers/search/stopped-jobs.ts",
    find: "reached.add(ancestor.job || each);",
    put: "void ancestor;",
  }),
  mutant("H22h", "a stopped operation's jobs never start", stops, {
    file: withheld,
    find: "this.lines.enter(item, true);",
    put: "void 0;",
  }),
  mutant("H22h", "a scheduled job escapes a cancellation by becoming due", stops, {
    file: "src/jobs/operations/apply.ts",
    find: "dueMs > beganAtMs &&",
    put: "dueMs < beganAtMs &&",
  }),
  mutant("H22h", "a paused job's queued run starts", stops, {
    file: "src/jobs/apply/admission.ts",
    find: '=== SCHEDULED && supports(state, "promptStops")',
    put: "=== -1",
  }),
  mutant("H22h", "a resumed job's queued run never starts", stops, {
    file: "src/jobs/apply/applychanges.ts",
    find: "if (awaitsResume(state, slot)) state.armLive(slot);",
    put: "",
  }),
  mutant("H22h", "a job that a pause matches by its error starts", stops, {
    file: "src/cluster/answers/search/jobselector.ts",
    find: "search.isWide ? verdicts.ifError : verdicts.no",
    put: "verdicts.no",
  }),
  mutant("H22m", "a new job waits behind a cancelled backlog", backlog, {
    file: "src/planner/lines/line-index.ts",
    find: "if (cohort !== 0) return",
    put: "if (cohort < 0) return",
  }),
  mutant("H22m", "a new job overtakes an earlier one with its key, deep in a cancelled backlog", backlog, {
    file: "src/planner/lines/lines.ts",
    find: "      this.splitOut(job);\n",
    put: "",
  }),
  mutant("H22n", "an operation never rests", steps, {
    file: "src/cluster/upkeep/operations.ts",
    find: "    if (nowMs < this.rest.endsAtMs(nowMs, load)) return;\n",
    put: "",
  }),
  mutant("H22j", "a cancelled group's items start", "test/sim/stops.test.ts", {
    file: "src/cluster/leading/entry-writer.ts",
    find: "return along.map(",
    put: "return along.slice(0, 0).map(",
  }),
  mutant("H22l", "two operations discard each other's half-gathered steps", "test/planner/operations.test.ts", {
    file: "src/cluster/upkeep/operations.ts",
    find: "return gathering ?? runnable",
    put: "return runnable",
  }),
  mutant("H22k", "a resume overtakes a pause", "test/planner/operations.test.ts", {
    file: "src/cluster/upkeep/operations.ts",
    find: 'resume: "pause" }',
    put: "}",
  }),
  mutant("H22i", "a job whose attempt completes stays cancelled", stops, {
    file: outcomes,
    find: '...ended, status: "completed",',
    put: "...ended,",
  }),
  mutant("H22i", "an operation counts a completed job as cancelled", stops, {
    file: outcomes,
    find: "done + Number(isCancelled)",
    put: "done + 1",
  }),
  mutant("H22i", "a deleted job comes back as completed", stops, { file: outcomes, find: " || state.ties.of(job).isDeletedToo", put: "" }),
  mutant("H22i", "a new job inherits the cancellation of the one that it replaces", "test/lifecycle/rules.test.ts", {
    file: "src/jobs/apply/upsert.ts",
    find: "cancelledBy: undefined, ",
    put: "",
  }),
  mutant("H44g", "a deletion that stops an attempt leaves the key taken", "test/lifecycle/rules.test.ts", {
    file: "src/jobs/apply/applychanges.ts",
    find: "(bits & UNFINISHED_CANCEL) === 0 && supports",
    put: "bits < 0 && supports",
  }),
  mutant("H9e", "a break lasts until the next job is due", "test/lifecycle/rules.test.ts", {
    file: "src/planner/due-jobs.ts",
    find: "if (this.poolsVersion === this.pools.version) return;",
    put: "if (this.poolsVersion <= this.pools.version) return;",
  }),
  mutant("H22a", "a repeated step changes its jobs again", steps, {
    file: "src/jobs/operations/apply.ts",
    find: " && operation.at === at;",
    put: ";",
  }),
  mutant("H22a", "the first job of each step is left out", SEEDS, {
    file: "src/cluster/upkeep/operations.ts",
    find: "next: Number(at), runs",
    put: "next: Number(at) + 1, runs",
  }),
  mutant("H22b", "jobs that changed meanwhile are left out", steps, {
    file: "src/jobs/operations/apply.ts",
    find: "      at: this.stoppedAt ?? next,\n",
    put: "      at: next,\n",
  }),
  mutant("H22b", "jobs that took the numbers of others are changed, too", steps, {
    file: "src/cluster/answers/search/jobselector.ts",
    find: "this.walk.of(job).uid > this.operation.index;",
    put: "false;",
  }),
  mutant("H22b", "a job runs although it was paused after the leader selected it", steps, {
    file: "src/jobs/operations/apply.ts",
    find: "!isLeftOut(this.state, this.operation, findJob(this.state, jobId))",
    put: "true",
  }),
  mutant("H22b", "a job is triggered although a bulk pause has reached it since", steps, {
    file: "src/jobs/operations/apply.ts",
    find: "isLeftOut(state, this.operation, ref.job) ? stale : ",
    put: "",
  }),
  mutant("H22b", "an operation runs the paused jobs that it should leave out", SEEDS, {
    file: "src/jobs/operations/apply.ts",
    find: "select.paused !== undefined && select.paused !== jobs.has(job, jobFlags.paused)",
    put: "false",
  }),
  mutant("H22g", "a dry run counts a job that its dependents keep", copies, {
    file: "src/cluster/upkeep/operations.ts",
    find: "isKept ? 1 : dueMs",
    put: "dueMs",
  }),
  mutant("H22g", "a deletion doesn't count the dependents that it deleted", copies, {
    file: "src/jobs/operations/apply.ts",
    find: "this.done += before - otherFollowers()",
    put: "this.done += 0",
  }),
  mutant("H22c", "a backfill repeats a completed run", steps, {
    file: "src/cluster/answers/duetimes.ts",
    find: "    if (record.ending === COMPLETED) ran.add(record.scheduledAtMs);\n",
    put: "",
  }),
  mutant("H22c", "a backfill runs more at once than it may", steps, {
    file: "src/jobs/operations/apply.ts",
    find: "Math.min(asked, most - backfilling(state, job))",
    put: "asked",
  }),
  mutant("H22d", "a job that is resumed runs for a time that fell into its pause", steps, {
    file: "src/cluster/upkeep/operations.ts",
    find: "const isResuming = command.kind",
    put: "const isResuming = command.number < 0 && command.kind",
  }),
  mutant("H22f", "a copy runs twice when its parent is selected too", copies, {
    file: "src/cluster/answers/search/jobselector.ts",
    find: "    return isChanged;\n",
    put: "    return false;\n",
  }),
  mutant("H22f", "an operation deletes a copy without its parent", copies, {
    file: "src/jobs/operations/apply.ts",
    find: "= refusal ?? cancel(",
    put: "= cancel(",
  }),
  mutant("H16.4", "a backfill begins for a job that is gone", steps, {
    file: "src/planner/operations.ts",
    find: "job === 0 ? -1 : ",
    put: "job === 0 ? 0 : ",
  }),
  mutant("H16.4", "a backfill without a job creates executions", steps, {
    file: "src/jobs/operations/apply.ts",
    find: "job === 0 || !isThere(",
    put: "!isThere(",
  }),
  mutant("H16.4", "the dead letter of a forgotten job is redriven", "test/jobs/agedletters.test.ts", {
    file: "src/jobs/dead-letters/apply.ts",
    find: "found === 0 && ended === undefined",
    put: "found < 0",
  }),
  mutant("H16.4", "a dead letter outlives its job", "test/jobs/agedletters.test.ts", {
    file: "src/jobs/apply/applyretention.ts",
    find: "state.version > 2 || ended",
    put: "ended",
  }),
  mutant("H16.4", "a failed upstream job comes back into a full table", "test/jobs/fulltable.test.ts", {
    file: "src/jobs/chains/linking.ts",
    find: "  if (reviveProblem(state, ended) !== undefined) return edge;\n",
    put: "",
  }),
];
