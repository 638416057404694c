// Owns: mutants of running jobs and of speaking to callers: src/worker, src/dispatch, src/api.

import { lines, mutant, SEEDS } from "./mutant.ts";
import type { Mutant } from "./mutant.ts";

const apiEvents = "test/api/events.test.ts";
const apiJobs = "test/api/jobs.test.ts";
const jobsExecutions = "test/jobs/executions.test.ts";
const plannerSuspects = "test/planner/suspects.test.ts";
const workerHttp = "test/worker/http.test.ts";
const workerLeftovers = "test/worker/orphans.test.ts";
const workerRunner = "test/worker/runner.test.ts";
const workerSession = "test/worker/session.test.ts";

export const working: readonly Mutant[] = [
  mutant("H6b", "a start refused without a lease isn't reported, and the session lives on", SEEDS, {
    file: "src/worker/session.ts",
    find: '      } else this.finish(sequence, token, resultOutcome.notStarted, 0, 0, 0, "");',
    put: '      } else if (sequence < 0) this.finish(sequence, token, resultOutcome.notStarted, 0, 0, 0, "");',
  }, {
    file: "src/worker/session.ts",
    find: "    if (this.session !== 0 && nowMs >= this.leaseUntilMs && this.leaseUntilMs !== Number.NEGATIVE_INFINITY) this.session = 0;\n",
    put: "",
  }, {
    file: "src/limits.ts",
    find: "  leaseNodeMs: 12_000,",
    put: "  leaseNodeMs: 1_500,",
  }),
  mutant("H6c", "a session is reconciled before it has applied the leader's first entry", SEEDS, {
    file: "src/worker/session.ts",
    find: "if (!asked || this.state.appliedIndex < asked.index) return;",
    put: "if (!asked) return;",
  }),
  mutant("H6d", "the main thread doesn't recheck the lease after user code", workerRunner, {
    file: "src/worker/runner.ts",
    find: lines(
      "        // User code has run meanwhile: the clocks are looked at again (R3).",
      "        late = this.refusing || system.monotonicMs() > notAfterMs;",
      "",
    ),
    put: "",
  }),
  mutant("H6d", "the main thread doesn't check the lease", workerRunner, {
    file: "src/worker/runner.ts",
    find: "    let late = this.refusing || system.monotonicMs() > notAfterMs;",
    put: "    let late = this.refusing;",
  }),
  mutant("H6e", "a lapsed session is revived by the next answer", workerSession, {
    file: "src/worker/session.ts",
    find: "    if (this.session !== 0 && nowMs >= this.leaseUntilMs && this.leaseUntilMs !== Number.NEGATIVE_INFINITY) this.session = 0;\n",
    put: "",
  }),
  mutant("H6e", "a session has a lease from its first entry on", workerSession, {
    file: "src/worker/session.ts",
    find: lines(
      "    this.session = session;",
      "    this.leaseUntilMs = Number.NEGATIVE_INFINITY;",
    ),
    put: lines(
      "    this.session = session;",
      "    this.leaseUntilMs = Number.POSITIVE_INFINITY;",
    ),
  }),
  mutant("H6f", "a result is forgotten once it was sent", SEEDS, {
    file: "src/worker/session.ts",
    find: "    if (writer.count > 0) this.io.toLeader(",
    put: lines(
      "    for (const sequence of sequences) if (finished.find(sequence) >= 0) finished.remove(finished.find(sequence));",
      "    if (writer.count > 0) this.io.toLeader(",
    ),
  }),
  mutant("H6h", "the commands that a killed process left behind live on", workerLeftovers, {
    file: "src/worker/journal.ts",
    find: "group <= 1 || bootId !== this.bootId) return undefined;",
    put: "group <= 1 || bootId !== this.bootId || bootId !== \"\") return undefined;",
  }),
  mutant("H6i", "a stop that comes before its start is forgotten", workerRunner, {
    file: "src/worker/runner.ts",
    find: "      else if (token > this.newestToken) this.stopsAhead.add(token);\n",
    put: "",
  }),
  mutant("H6j", "a request that runs at most once shares its connection", workerHttp, {
    file: "src/worker/http.ts",
    find: "return context.deliverOnce ? exchangeAlone(sending) : exchangeKept(sending);",
    put: "return exchangeKept(sending);",
  }),
  mutant("H6j", "a single-use connection redials for a request that looks unsent", workerHttp, {
    file: "src/worker/http/connections.ts",
    find: "      dialled = true;\n",
    put: "",
  }),
  mutant("H6j", "a request is sent again though an answer had begun", workerHttp, {
    file: "src/worker/http/connections.ts",
    find: " && socket.bytesRead === this.readBytes",
    put: "",
  }),
  mutant("H14a", "history counts lost attempts while older members don't", "test/cluster/retries.test.ts", {
    file: "src/jobs/apply/executions.ts",
    find: "record.rangeCount = state.version > 2 ?",
    put: "record.rangeCount = state.version > 1 ?",
  }),
  mutant("H6k", "an attempt that never started counts as a lost node", jobsExecutions, {
    file: "src/jobs/apply/executions.ts",
    find: "state.version === 1 ? live.lossesOf(slot) : live.lostNodes(slot)",
    put: "live.lossesOf(slot)",
  }),
  mutant("H6k", "an attempt that was handed back is due again at once", jobsExecutions, {
    file: "src/jobs/apply/executions.ts",
    find: "Math.max(usualMs, notBeforeMs)",
    put: "usualMs",
  }),
  mutant("H6k", "a fractional retry time crashes every node", SEEDS, {
    file: "src/planner/retry.ts",
    find: "Math.ceil(nowMs + Math.min(waitMs, limits.givenBackMaxMs))",
    put: "nowMs + Math.min(waitMs, limits.givenBackMaxMs)",
  }),
  mutant("H6k", "all waiting attempts probe a failing target at once", "test/worker/circuit-breaker.test.ts", {
    file: "src/worker/http/circuit-breaker.ts",
    find: "    circuit.untilMs = nowMs + limits.circuitRestMinMs;\n",
    put: "",
  }),
  mutant("H7a", "a new leader doesn't restart leases", workerSession, {
    file: "src/dispatch/desk.ts",
    find: lines(
      "      this.leases.set(node.session, newLease(nowMs));",
      "      this.reconciling",
    ),
    put: lines(
      "      this.leases.set(node.session, newLease(0));",
      "      this.reconciling",
    ),
  }),
  mutant("H7b", "a pause of the leader counts as silence of the nodes", workerSession, {
    file: "src/dispatch/desk.ts",
    find: "if (nowMs - this.lastTickMs > USUAL_GAP_MS) this.excusePause(nowMs);",
    put: "",
  }),
  mutant("H7d", "every short pause of the leader restarts the leases", "test/dispatch/desk.test.ts", {
    file: "src/dispatch/desk.ts",
    find: "gapMs > limits.workerSilenceMs ?",
    put: "gapMs > 0 ?",
  }),
  mutant("H7c", "the main thread waits for user code that ignores its timeout", workerRunner, {
    file: "src/worker/runner.ts",
    find: "      this.finish(attempt, failedWith(`${reason}, and didn't stop within ${waitMs} ms`));\n",
    put: "",
  }),
  mutant("H13a", "a retry time depends on the clock of the last attempt's node", workerSession, {
    file: "src/dispatch/desk.ts",
    find: "item.retryAtMs - item.endAtMs",
    put: "item.retryAtMs - this.state.clockMs",
  }),
  mutant("H12a", "an attempt runs the newest definition", workerSession, {
    file: "src/worker/session.ts",
    find: "  return findDefinition(state, live.job[slot] as number, live.version[slot] as number);",
    put: "  return findDefinition(state, live.job[slot] as number, state.jobs.revision[live.job[slot] as number] as number);",
  }),
  mutant("H16.11", "an event stream silently skips dropped events", apiEvents, {
    file: "src/api/events.ts",
    find: "  if (!dropped) return;\n",
    put: "  if (dropped || !dropped) return;\n",
  }),
  mutant("H16.13", "a retry of a submit without job_id is about another job", apiJobs, {
    file: "src/api/jobs.ts",
    find: "origin.key === undefined ? timeOrderedId(nowMs) : derivedId(origin)",
    put: 'origin.key === "" ? derivedId(origin) : timeOrderedId(nowMs)',
  }),
  mutant("H6k", "runs that crash their worker are retried together", plannerSuspects, {
    file: "src/planner/planner.ts",
    find: "isSuspect(this.state, slot) ? this.placeSuspect(line, slot) : this.place(line, this.isClaimed, slot)",
    put: "this.place(line)",
  }),
  mutant("H6k", "a suspect that waits holds up other retries", plannerSuspects, {
    file: "src/planner/planner.ts",
    find: "crowded.length > 0 ? this.park(line) : 0",
    put: "0",
  }),
  mutant("H6k", "suspects whose start is only proposed aren't counted", plannerSuspects, {
    file: "src/planner/placement/suspects.ts",
    find: " || this.isProposed(slot)",
    put: "",
  }),
  mutant("H6k", "a new leader overlooks running suspects", plannerSuspects, {
    file: "src/planner/placement/suspects.ts",
    find: "slots.map((slot) => [slot, session] as const)",
    put: "slots.slice(0, 0).map((slot) => [slot, session] as const)",
  }),
];
