// Mutants for remote workers: how they attach, how a member serves them, and how the state machine tracks them.

import { mutant, type Mutant } from "./mutant.ts";

const attachedWorkers = "test/cluster/attachedworkers.test.ts";
const jobsAttach = "test/jobs/attach.test.ts";
const dispatchAttaching = "test/dispatch/attaching.test.ts";
const dispatchUnconfirmed = "test/dispatch/unconfirmed.test.ts";
const workerAttachment = "test/worker/attachment.test.ts";
const workerWire = "test/worker/wire.test.ts";

export const attaching: readonly Mutant[] = [
  mutant("H6l", "a worker's replacement restarts attempts that may have begun", jobsAttach, {
    file: "src/jobs/apply/applynodes.ts",
    find: "const newest = before?.birth === birth ? fields.newest : Number.POSITIVE_INFINITY;",
    put: "const { newest } = fields;",
  }),
  mutant("H6e", "an attachment that came too late undoes a newer one", jobsAttach, {
    file: "src/jobs/apply/applynodes.ts",
    find: "if (row.session !== replaces || (before?.birth === birth && turn < before.turn)) return;",
    put: "if (row.session !== replaces) return;",
  }),
  mutant("H6e", "an attachment replaces a session that its leader had not seen", jobsAttach, {
    file: "src/jobs/apply/applynodes.ts",
    find: "if (row.session !== replaces || (",
    put: "if ((",
  }),
  mutant("H6b", "a start that never reached a worker counts as lost", jobsAttach, {
    file: "src/jobs/apply/applynodes.ts",
    find: "(live.token[slot] as number) > newest && live.state[slot] === liveState.running",
    put: "newest < 0",
  }),
  mutant("H6e", "a worker takes the name of a member", jobsAttach, {
    file: "src/jobs/apply/applynodes.ts",
    find: "if (row === undefined || (before === undefined && row.incarnation !== 0)) return;",
    put: "if (row === undefined) return;",
  }),
  mutant("H6e", "a closed attachment keeps the next one waiting", dispatchAttaching, {
    file: "src/dispatch/desk.ts",
    find: "const isOnItsWay = asked?.connection === connection && nowMs",
    put: "const isOnItsWay = asked !== undefined && nowMs",
  }),
  mutant("H6m", "an undelivered start waits as long as running work", dispatchUnconfirmed, {
    file: "src/dispatch/desk.ts",
    find: "else if (lease.newest !== undefined) newest.set(session, lease.newest);",
    put: "",
  }),
  mutant("H6m", "delivered starts are taken back from a silent worker too", dispatchUnconfirmed, {
    file: "src/dispatch/unconfirmed.ts",
    find: "(live.token[slot] as number) > token && ",
    put: "",
  }),
  mutant("H6m", "an at-most-once start is taken back from a silent worker", dispatchUnconfirmed, {
    file: "src/dispatch/unconfirmed.ts",
    find: " && !isAtMostOnce(state, slot)",
    put: "",
  }),
  mutant("H6m", "a worker continues an attempt that was taken back", attachedWorkers, {
    file: "src/jobs/apply/applyitems.ts",
    find: "  if (outcome === resultOutcome.notStarted) {\n    state.watcher",
    put: "  if (outcome < 0) {\n    state.watcher",
  }),
  mutant("H6m", "a worker confirms its starts late", workerAttachment, {
    file: "src/worker/remote/attachment.ts",
    find: "    if (this.about.lostAfterMs > limits.leaseLeaderMs) this.beat();",
    put: "",
  }),
  mutant("H6f", "a result that the member itself produced is resent forever", attachedWorkers, {
    file: "src/cluster/workers/attached.ts",
    find: "      ended: (token) => void this.ending.set(token, one),\n",
    put: "",
  }),
  mutant("H6c", "a worker's attempts are voided when its member installs a snapshot", attachedWorkers, {
    file: "src/worker/session.ts",
    find: "if (hadSession) this.voidRunning",
    put: "this.voidRunning",
  }),
  mutant("H6e", "a worker's results for another cluster count in this one", attachedWorkers, {
    file: "src/cluster/workers/attached.ts",
    find: "told.cluster === undefined || told.cluster === state.clusterId ? told",
    put: 'state.clusterId !== "" ? told',
  }),
  mutant("H6d", "a worker's lease counts from when the renewal arrives", workerAttachment, {
    file: "src/worker/remote/attachment.ts",
    find: "Math.min(frame.atMs, this.heardAtMs) + limits.leaseNodeMs",
    put: "this.heardAtMs + limits.leaseNodeMs",
  }),
  mutant("H6f", "a worker forgets a result that it has sent", workerAttachment, {
    file: "src/worker/remote/attachment.ts",
    find: "    for (const [token, { sequence }] of this.ended) held.push({ sequence, token });\n",
    put: "",
  }),
  mutant("H6i", "a worker that has lost its name goes on with its work", workerAttachment, {
    file: "src/worker/remote/attachment.ts",
    find: '        if (frame.refusal.code === "conflict" || frame.refusal.code === "invalid") this.letGo();\n',
    put: "",
  }),
  mutant("H6a", "a worker runs a start twice if its member repeats it", workerAttachment, {
    file: "src/worker/remote/attachment.ts",
    find: "(i === 0 ? this.newest : (batch.tokens[i - 1] as number))",
    put: "(i === 0 ? 0 : (batch.tokens[i - 1] as number))",
  }),
  mutant("H6f", "truncated results are read in part", workerWire, {
    file: "src/worker/remote/wire.ts",
    find: "  if (!resultsAreWhole(items)) throw unreadable();\n",
    put: "",
  }),
];
