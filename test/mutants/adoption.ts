// Mutants for attempts that run as pods.

import { mutant, type Mutant } from "./mutant.ts";

const state = "test/jobs/pods.test.ts";
const worker = "test/worker/adoption.test.ts";
const executor = "test/worker/pod-executor.test.ts";
const simulator = "test/sim/pods.test.ts";

// oxfmt-ignore
export const adoption: readonly Mutant[] = [
  mutant("H31a", "an attempt binds a second pod", state, {
    file: "src/jobs/pods/apply.ts", find: "(row.pod ?? pod).uid !== pod.uid", put: "false",
  }),
  mutant("H31a", "an old token binds a pod to the next attempt", state, {
    file: "src/jobs/pods/apply.ts", find: " && live.token[live.find(sequence)] === token", put: "",
  }),
  mutant("H31a", "a pod starts although its bind may not be committed", worker, {
    file: "src/worker/pod-link.ts", find: "isBound === true", put: "isBound !== false",
  }),
  mutant("H31b", "an attempt ends with its worker while its pod runs", simulator, {
    file: "src/jobs/apply/applynodes.ts", find: "pod?.pod !== undefined", put: "false",
  }),
  mutant("H31b", "a pod that is handed over counts as never started", state, {
    file: "src/jobs/apply/applyitems.ts", find: "isUnheld(item) && ", put: "false && ",
  }),
  mutant("H31b", "an attempt that never had a pod counts as lost", state, {
    file: "src/jobs/apply/applynodes.ts", find: "else if (pod !== undefined &&", put: "else if (false &&",
  }),
  mutant("H31b", "a restart forgets the pods", state, {
    file: "src/jobs/state.ts", find: "this.pods.restore(number(key), value)", put: "void [key, value]",
  }),
  mutant("H31c", "an earlier worker writes after an adoption", state, {
    file: "src/jobs/pods/apply.ts", find: "row?.adoptions === adoptions && ", put: "",
  }),
  mutant("H31c", "an earlier worker ends an attempt that has no worker", state, {
    file: "src/dispatch/desk.ts", find: "isPod && session === 0", put: "false",
  }),
  mutant("H31c", "an adoption overtakes a result", state, {
    file: "src/dispatch/desk.ts", find: "this.taken[slot] !== this.state.live.token[slot]", put: "slot > 0",
  }),
  mutant("H31c", "a worker stops a pod that it has lost to another", worker, {
    file: "src/worker/runner.ts", find: ' && batch.reason === "void"', put: " && false",
  }),
  mutant("H31c", "a worker of another pool adopts", state, {
    file: "src/jobs/pods/apply.ts", find: "?.pool) return false;", put: "?.pool) return true;",
  }),
  mutant("H31d", "nobody tells a worker what it has adopted", simulator, {
    file: "src/jobs/pods/apply.ts", find: "state.watcher.adopted?.(slot, session);", put: "",
  }),
  mutant("H31d", "a handover counts as the attempt's one result", state, {
    file: "src/dispatch/desk.ts", find: "this.taken[slot] = 0;", put: "void 0;",
  }),
  mutant("H31d", "a worker adopts what it is still letting go of", state, {
    file: "src/worker/session.ts", find: "!alive || holds(running, sequence, token)", put: "!alive",
  }),
  mutant("H31d", "a cancellation is lost in an adoption", worker, {
    file: "src/worker/runner.ts", find: "takeover?.isCancelled === true", put: "false",
  }),
  mutant("H31d", "a cancellation is lost while a worker changes members", state, {
    file: "src/worker/session.ts", find: "this.repeatCancellations();", put: "",
  }),
  mutant("H31d", "an adoption restarts the timeout", worker, {
    file: "src/worker/runner.ts", find: "Math.min(takeover.leftMs, timeoutMs)", put: "timeoutMs",
  }),
  mutant("H31e", "a pod without a worker is swept", state, {
    file: "src/jobs/views/pods.ts", find: "ended.delete(", put: "if (live.session[slot] !== 0) ended.delete(",
  }),
  mutant("H31e", "a paused restore sweeps the original's pods", state, {
    file: "src/jobs/views/pods.ts", find: "isPausedSinceRestore(state)", put: "false",
  }),
  mutant("H31e", "no token ever ends, so pods are left behind", simulator, {
    file: "src/jobs/views/pods.ts", find: "counter <= state.tokenCounter", put: "false",
  }),
  mutant("H31e", "a concurrency key is freed while its pod is still stopping", worker, {
    file: "src/worker/runner.ts", find: " && attempt.pod?.mayBeBound !== true", put: "",
  }),
  mutant("H31b", "the deadline ends an attempt that never had a pod", state, {
    file: "src/planner/deadlines.ts", find: "!pods.isBound(sequence)", put: "false",
  }),
  mutant("H31b", "a worker that can't reach Kubernetes keeps its pods", state, {
    file: "src/dispatch/adoptions.ts", find: "cutOff.size === 0", put: "true",
  }),
  mutant("H31d", "a pod that exits with 0 at its timeout completes", executor, {
    file: "src/worker/kubernetes/follower.ts", find: "atMs !== undefined && isDeleted(pod)", put: "false",
  }),
  mutant("H31d", "an overdue pod starts", executor, {
    file: "src/worker/kubernetes/follower.ts", find: " || isTooLate", put: "",
  }),
  mutant("H31e", "a new leader gives a pod no time to stop", state, {
    file: "src/planner/deadlines.ts", find: "limits.podStopMs", put: "0",
  }),
  mutant("H31e", "retries start beside the pods from before a restore", executor, {
    file: "src/worker/kubernetes/sweep.ts", find: "response.isOnHold === true", put: "false",
  }),
  mutant("H31e", "a restored cluster stops sweeping in every pause", state, {
    file: "src/jobs/lineage.ts", find: "if (hasRun &&", put: "if (false &&",
  }),
  mutant("H12a", "a waiting run goes to its job's new pod template", state, {
    file: "src/jobs/apply/admission.ts", find: "return hasOtherTemplate &&", put: "return false &&",
  }),
  mutant("H26c", "the misfire policy ignores an outage of a member's engine", "test/jobs/everynode.test.ts", {
    file: "src/jobs/every-node/copies.ts", find: "offer?.withdrawn !== undefined", put: "false",
  }),
  mutant("H31f", "an adopter masks only a secret's new value", state, {
    file: "src/jobs/run-secrets.ts", find: "? now : then", put: "? now : (now ?? then)",
  }),
];
