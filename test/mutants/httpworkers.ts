// Mutants for the server side of HTTP workers.

import { mutant, type Mutant } from "./mutant.ts";

const killer = "test/cluster/httpworkers.test.ts";
const calls = "src/cluster/workers/http.ts";
const assignments = "src/cluster/workers/assignments.ts";
const openCall = "src/cluster/workers/open-call.ts";
const standingTest = "test/cluster/standing-calls.test.ts";
const longPoll = "src/api/workers/long-poll.ts";
const partsTest = "test/api/standing-parts.test.ts";
const attachTest = "test/jobs/attach.test.ts";
const applyNodes = "src/jobs/apply/applynodes.ts";

// oxfmt-ignore
export const httpWorkers: readonly Mutant[] = [
  mutant("H6f", "an HTTP worker's result is confirmed before the log has it", killer, {
    file: calls, find: "if (!isStored || !hasLease(caller, nowMs))", put: "if (!hasLease(caller, nowMs))",
  }),
  mutant("H6f", "a call that is kept open confirms a result before the log has it", killer, {
    file: calls, find: "if (isStored && call.keepsOpen &&", put: "if (call.keepsOpen &&",
  }),
  mutant("H6f", "a standing call confirms a later result before the log has it", "test/sim/calling.test.ts", {
    file: calls, find: "if (!assignments.report(result, clocks, request) &&", put: "assignments.report(result, clocks, request); if (",
  }),
  mutant("H6f", "a part that is held until its call has ended stores its output again", partsTest, {
    file: longPoll, find: "if (!this.waiting.has(id)) return;\n    try {", put: "try {",
  }),
  mutant("H6n", "a part stores the output of an attempt that its call has cancelled", partsTest, {
    file: longPoll, find: "for (const token of verdict.cancel) brought.delete(token);", put: "",
  }),
  mutant("H6f", "a standing call confirms the result of an attempt that its member doesn't know", standingTest, {
    file: openCall, find: "if (result.token <= Math.max(this.highest, this.newest))", put: "",
  }),
  mutant("H6o", "a standing call that its worker has left ends an attempt as never started", standingTest, {
    file: openCall, find: "    this.doubtUpTo = Number.POSITIVE_INFINITY;", put: "",
  }),
  mutant("H6e", "a standing call outlasts its wait, and renews the lease of a worker that has hung", standingTest, {
    file: calls, find: "&& !isOver && !isFull", put: "&& !isFull",
  }),
  mutant("H6c", "a response that overtakes another makes the worker skip an attempt", killer, {
    file: calls, find: "handOut(call,", put: "handOut({ ...call, newest: Math.max(call.newest, call.covered) },",
  }),
  mutant("H6i", "a cancelled attempt that another call delivered ends as never started", killer, {
    file: assignments, find: "if (assigned.token <= doubtUpTo)", put: "if (assigned.token < 0)",
  }),
  mutant("H6f", "a member that is behind confirms the result of an attempt that it doesn't know", killer, {
    file: calls, find: "if (call.highest > state.tokenCounter)", put: "if (call.highest < 0)",
  }),
  mutant("H6e", "a member that is cut off hands attempts to an HTTP worker", killer, {
    file: calls, find: "if (!isStored || !hasLease(caller, nowMs))", put: "if (!isStored)",
  }),
  mutant("H6c", "a new leader takes back what an HTTP worker may be fetching", killer, {
    file: calls, find: "session: reconcile.session, held }", put: "session: reconcile.session, held: [] }",
  }),
  mutant("H6l", "a new instance of an HTTP worker gets the attempts of the last one", killer, {
    file: calls, find: "row?.worker?.birth === caller.about.birth ? row.session : 0", put: "row?.session ?? 0",
  }),
  mutant("H6l", "an instance that was replaced takes its name back", killer, {
    file: calls, find: "if (call.highest > 0 && row", put: "if (call.highest < 0 && row",
  }),
  mutant("H6m", "a silent HTTP worker's running attempts are taken back", killer, {
    file: calls, find: "Math.max(caller.newest, newest)", put: "caller.newest",
  }),
  mutant("H6i", "an HTTP worker gets an attempt that is cancelled already", killer, {
    file: assignments, find: "this.isCancelling(assigned) ? undefined : pinned(state, assigned.slot)", put: "pinned(state, assigned.slot)",
  }),
  mutant("H6j", "an at-most-once job that an HTTP worker interrupted runs again", killer, {
    file: assignments, find: 'outcome === "timeout" || isUnsure', put: 'outcome === "timeout"',
  }),
  mutant("H6n", "a worker takes a name from another namespace", attachTest, {
    file: applyNodes, find: "if (isForeignName(row, offer)) return;", put: "",
  }),
  mutant("H6n", "a namespace's new worker names push out those of others", attachTest, {
    file: applyNodes, find: "longestGone(own)", put: "longestGone()",
  }),
  mutant("H6n", "a token for two namespaces gets unlimited worker names", attachTest, {
    file: applyNodes, find: "before?.quotaNamespace ?? namespace", put: "namespace",
  }),
  mutant("H6n", "one namespace uses up the cluster's job types", attachTest, {
    file: applyNodes, find: "if (namespace === undefined) noteTypes", put: "if (offer) noteTypes",
  }),
  mutant("H6n", "a worker writes the output of another namespace's attempt", killer, {
    file: calls, find: "rejectIfOutOfScope(state, about)", put: "undefined",
  }),
  mutant("H6n", "a worker makes another namespace's worker leave", killer, {
    file: calls, find: "rejectIfOutOfScope(this.io.state(), request.worker)", put: "undefined",
  }),
  mutant("H6n", "a restart changes which worker an old run names", attachTest, {
    file: "src/jobs/tables/formernodes.ts", find: "this.add(former, at + 1);", put: "this.add(former);",
  }),
];
