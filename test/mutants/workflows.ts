// Mutants for workflows, their signals and their children.

import { mutant, type Mutant } from "./mutant.ts";

const simulator = "test/sim/workflows.test.ts";
const steps = "test/library/workflows.test.ts";
const signals = "test/library/signals.test.ts";
const children = "test/library/children.test.ts";
const childRoom = "test/jobs/child-room.test.ts";
const stops = "test/library/stop-work.test.ts";
const reactions = "test/library/reactions.test.ts";
const stopping = "src/jobs/families/stops.ts";
const runtime = "src/handler/workflow-steps.ts";
const link = "src/handler/workflow-link.ts";
const storing = "src/jobs/workflows/reports.ts";
const sending = "src/jobs/workflows/signals.ts";
const mail = "src/jobs/workflows/mail.ts";
const calls = "src/jobs/families/calls.ts";
const ending = "src/jobs/families/children.ts";
const descendants = "src/jobs/families/descendants.ts";

// oxfmt-ignore
export const workflows: readonly Mutant[] = [
  mutant("H39a", "stored outcomes return in the order of their calls", simulator, {
    file: runtime, find: "await this.inOrder(outcome);", put: "",
  }),
  mutant("H39b", "a run suspends although its log has outcomes that it hasn't seen", "test/jobs/suspensions.test.ts", {
    file: storing, find: "seen !== stepCount(log) || ", put: "",
  }),
  mutant("H39c", "a step's first failure reaches the catch", steps, {
    file: runtime, find: "forMs === undefined || deliverOnce", put: "true",
  }),
  mutant("H39d", "a step begins after the cancellation", steps, { file: link, find: "this.isCancelled ||= isCancelled;", put: "" }),
  mutant("H39e", "the leader ends an attempt within its step's timeout", steps, {
    file: storing, find: "if (deadlineMs <= (live.timerAtMs[slot] as number)) return;", put: "if (deadlineMs > 0) return;",
  }),
  mutant("H39f", "a set starts a workflow over that has begun", steps, {
    file: "src/jobs/workflows/restarts.ts", find: "!isDead && !begunRuns(state, job).some((slot) => counts(live.abilitiesOf(slot)))",
    put: "!isDead",
  }),
  mutant("H39f", "a resume retries the loser of a race after its refund", steps, {
    file: "src/jobs/families/resumes.ts", find: "(step.after ?? at) > setback", put: "at > setback",
  }),
  mutant("H39g", "a refund begins beside a step's backoff", reactions, {
    file: runtime, find: "[...this.pending.keys()].some(isInBackoff) || ", put: "",
  }),
  mutant("H39g", "a refund waits for a family that has gone to sleep", reactions, {
    file: "src/jobs/families/holds.ts", find: "log?.extras?.awaitsRest === true", put: "log === undefined",
  }),
  mutant("H39h", "a retry ships after a refund", reactions, { file: link, find: "mustReplay === true ?", put: "false ?" }),
  mutant("H40b", "a newer early signal wins a race", signals, {
    file: "src/planner/workflows.ts", find: "one.rank - other.rank", put: "one.at - other.at",
  }),
  mutant("H40a", "a wait ignores the signals that came before it", signals, {
    file: storing, find: "readEarlySignal(state, log, wait, request.untilMs);", put: "void readEarlySignal;",
  }),
  mutant("H40a", "a restart that should keep the unread signals drops them", signals, {
    file: "src/jobs/workflows/restarts.ts", find: "if (hasMailbox || ", put: "if (true || ",
  }),
  mutant("H40b", "a signal stays in the mailbox once it is read", signals, {
    file: mail, find: "mailboxes.take(mailbox, signal);", put: "",
  }),
  mutant("H40c", "a signal beats a timeout that has passed", signals, { file: sending, find: "  endTimers(state, log);", put: "" }),
  mutant("H40d", "a signal's id is ignored", signals, { file: sending, find: "if (id) mailbox.ids.push(id);", put: "" }),
  mutant("H40e", "a run ends without naming its unread signals", signals, {
    file: mail, find: "if (topics.length === 0) return", put: "return",
  }),
  mutant("H41a", "a child's end doesn't wake its parent", children, {
    file: ending, find: "makeDue(state, state.live.find(family.sequence));", put: "",
  }),
  mutant("H41b", "grandchildren outlive a cancellation", children, {
    file: descendants, find: "family.doomed === undefined ? [] : family.branches", put: "[]",
  }),
  mutant("H41c", "onCancel starts before the descendants have ended", children, {
    file: "src/jobs/apply/admission.ts", find: ' || state.ties.has(job, "awaitedRoot")', put: "",
  }),
  mutant("H41d", "a retried call doesn't see that its child has completed since", children, {
    file: calls, find: "families.takeLate(family, name)", put: "undefined",
  }),
  mutant("H41e", "a parent's first child needs room like any job", children, {
    file: calls, find: "isFirst = family.children.length === 0", put: "isFirst = false",
  }),
  mutant("H41e", "workflows fill the table of runs, and their children never start", childRoom, {
    file: calls, find: "hasFirstChildRoom(state, link.depth)", put: "false",
  }),
  mutant("H41e", "children leave no room for their own children", childRoom, {
    file: "src/jobs/capacity.ts", find: "liveMax >> (depth + 3)", put: "0",
  }),
  mutant("H41f", "a child outlives its deadline", children, {
    file: ending, find: "ties.change(job, { parent, deadlineMs });", put: "ties.change(job, { parent });",
  }),
  mutant("H45a", "a later attempt begins a stopped step again", stops, {
    file: "src/handler/call-history.ts", find: 'if (kind === "sleep" && value !== "") this.stop', put: "if (false) this.stop",
  }),
  mutant("H45b", "a stop returns while a step is in flight", stops, { file: runtime, find: " || label === this.stopping", put: "" }),
  mutant("H45b", "a stop returns before the descendants have ended", simulator, {
    file: stopping, find: ' || waitsOf(log).some(({ kind }) => kind === "call") || state.families.find(log.root)?.stopping', put: "",
  }),
  mutant("H45c", "a stopped wait stays open", stops, { file: stopping, find: "[...children, {", put: "[...waitsOf(log), {" }),
  mutant("H45d", "onFailure starts before the descendants have ended", stops, {
    file: stopping, find: "ties.change(hook, { awaitedRoot: root });", put: "void ties;",
  }),
  mutant("H45e", "a resume leaves the siblings of its failure stopped", stops, {
    file: stopping, find: "isStop(entry) && isCaused", put: "false && isCaused",
  }),
];
