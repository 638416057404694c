// Mutants for every-node jobs and node name tags.

import { mutant, type Edit, type Mutant } from "./mutant.ts";

const plays = "test/jobs/everynode.test.ts";
const combined = "test/jobs/copycombos.test.ts";
const promises = "test/jobs/copypromises.test.ts";
const simulated = "test/sim/everynode.test.ts";
const editJob = (find: string, put: string): Edit => ({ file: "src/jobs/every-node/parents.ts", find, put });
const editCopy = (find: string, put: string): Edit => ({ file: "src/jobs/every-node/copies.ts", find, put });

// oxfmt-ignore
export const everyNode: readonly Mutant[] = [
  mutant("H14a", "a node's name is a tag before every member knows that", plays, {
    file: "src/jobs/apply/admission.ts", find: "node.rules.nameTags && ", put: "",
  }),
  mutant("H26a", "the copies of a paused job go on", plays,
    editJob("if (state.jobs.has(copy, jobFlags.paused)) continue;", "continue;")),
  mutant("H26a", "a parent changes before its copies' runs have records", plays,
    editJob(".copiesOf(job).some(", ".copiesOf(0).some(")),
  mutant("H26b", "a copy's first run counts from when a leader looks", plays, {
    file: "src/planner/every-node.ts", find: "specOf(definitionOf(state, job)), sinceMs)", put: "specOf(definitionOf(state, job)), nowMs)",
  }),
  mutant("H26b", "a copy takes a time from its earlier schedule", plays,
    editCopy("if (isAsSeen(each) && everyNode.copies", "if (everyNode.copies")),
  mutant("H9e", "runs pile up while no node can run them", "test/planner/node-breaks.test.ts", {
    file: "src/planner/planner.ts", find: "slot === 0 && this.nodeBreaks.holdsBack(item)", put: "false",
  }),
  mutant("H26c", "runs pile up for a node that is down", plays, {
    file: "src/planner/due-jobs.ts", find: "spec.everyNode && waitsForNode(state, job, this.planner.usable)", put: "false",
  }),
  mutant("H26c", "a node that is back runs all that it missed", plays, editCopy("{ backAtMs: clockMs }", "{ backAtMs: 0 }")),
  mutant("H26d", "a copy is deleted although its node is back", plays, editCopy("!== each.session) continue;", "< 0) continue;")),
  mutant("H26d", "a deleted copy's missed runs have no record", simulated,
    editCopy("  recordUnrun(state, copy,", "  void Array.of<unknown>(copy,")),
  mutant("H26e", "a restart counts as a boot", simulated, editCopy(" && before.bootId !== bootId;", ";")),
  mutant("H26e", "an upgrade counts as a boot", plays, editCopy("before.bootId !== undefined && ", "")),
  mutant("H26e", "a worker's new name counts as a boot", plays, editCopy("other !== node && isSame(other)", "false")),
  mutant("H26e", "a job runs for a boot before it was created", plays,
    editCopy("?.backAtMs === 0) continue;", "?.backAtMs === -1) continue;")),
  mutant("H26f", "a node that has run a job once gets another copy", plays, {
    file: "src/jobs/every-node/rules.ts", find: " && !everyNode.hasEndedOn(parent, node.id)", put: "",
  }),
  mutant("H26f", "a job that runs once starts again on a node that matches again", combined,
    editJob("reschedule ? undefined : statusIfDropped(state, copy)", "undefined")),
  mutant("H26g", "a parent's skip doesn't reach its copies", combined, {
    file: "src/jobs/schedules/apply-one-run.ts", find: "  if (everyNode.isParent(job)) passSkipOn(state, job, atMs, skip);\n", put: "",
  }),
  mutant("H26g", "a copy's skip ignores its jitter", combined, {
    file: "src/jobs/every-node/skips.ts", find: "atMs + this.shiftOf(copy)", put: "atMs",
  }),
  mutant("H26g", "a node that joins runs what was skipped", combined, editJob("    inheritSkips(state, parent, copy);\n", "")),
  mutant("H26g", "the missed runs of a node that is gone swallow a skip", combined, {
    file: "src/planner/every-node.ts", find: "Math.min(nowMs, skipMs - 1)", put: "nowMs",
  }),
  mutant("H27e", "a resumed copy is due while it runs", combined, editCopy("  holdInterval(state, copy);\n", "")),
  mutant("H26h", "a needless resume forgets the nodes that wait", promises, {
    file: "src/jobs/every-node/parents.ts", find: "const forgets = (wasPaused ||", put: "const forgets = (true ||",
  }),
  mutant("H26h", "a parent ends while nodes wait for room", promises, {
    file: "src/jobs/every-node/table.ts", find: '!supports(version, "trackedCopies")', put: "true",
  }),
  mutant("H26h", "what a node missed for lack of room has no record", promises, editJob("waitedSinceMs ?? clockMs", "clockMs")),
  mutant("H26h", "a node's wait for room begins a few seconds late", simulated,
    editJob("sinceMs = state.clockMs", "sinceMs = state.clockMs + 3_000")),
  mutant("H26h", "a boot is forgotten during a wait for room", simulated, editCopy("if (isOwed) oweBoot", "if (false) oweBoot")),
  mutant("H26h", "after a resume, the wait for room begins when a leader looks", promises,
    editJob("noteWaiting(state, parent, node.id);", "continue;")),
  mutant("H26i", "finished copies outlive their parent", promises,
    editJob('!supports(state, "trackedCopies") ? [] : state.nodes.rows', "state.nodes.rows.slice(9)")),
  mutant("H26i", "a deleted copy's retry waits forever", promises, {
    file: "src/jobs/apply/executions.ts", find: ".everyNode === true) cancelLive(state, slot);", put: ".everyNode === true) return;",
  }),
  mutant("H26j", "a change queues runs for an absent node", promises, {
    file: "src/planner/schedules/settle.ts", find: "|| isMissed)", put: "|| false)",
  }),
  mutant("H9a", "each change during a pause queues another catch-up run", "test/jobs/pausedchanges.test.ts", {
    file: "src/jobs/schedules/breaks.ts", find: "lacksNode || isInPausedQueue(state, job))", put: "lacksNode)",
  }),
  mutant("H26k", "a copy counts its runs from zero", promises, editJob("carryRuns(state, copy, runCount);", "")),
  mutant("H26k", "a copy starts beside the job's earlier run", promises, {
    file: "src/jobs/apply/admission.ts", find: 'supports(version, "everyNodeConversion")', put: "false",
  }),
  mutant("H25g", "a replacement that can't succeed deletes the old job", "test/sim/applies.test.ts", {
    file: "src/jobs/managed/recreate.ts", find: "if (problem) return problem;",
    put: "if (problem) return (cancel(state, ref, 0, jobId, index), problem);",
  }),
];
