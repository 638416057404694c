// Mutants for what happens while the target of HTTP jobs hangs or can't be reached.

import { mutant, type Mutant } from "./mutant.ts";

const spareTests = "test/planner/spare-slots.test.ts";
const spare = "src/jobs/alerts/spare-slots.ts";
const waitTests = "test/planner/targets.test.ts";
const probeTests = "test/worker/target-probes.test.ts";
const siteTests = "test/cluster/targets.test.ts";
const slow = "src/planner/placement/slow-targets.ts";
const unanswered = "src/jobs/targets/unanswered.ts";
const rules = "src/jobs/targets/rules.ts";
const planner = "src/planner/targets.ts";
const apply = "src/jobs/targets/apply.ts";

// oxfmt-ignore
export const targets: readonly Mutant[] = [
  mutant("H58a", "an alert waits behind the jobs that find no slot", spareTests, {
    file: "src/planner/lines/shares.ts", find: ", needs.mayUseSpareSlot,", put: ",",
  }),
  mutant("H58a", "a claim keeps an alert from a spare slot", spareTests, {
    file: "src/planner/lines/claims.ts", find: "spareSlots(node, line.needs) > 0 &&", put: "false &&",
  }),
  mutant("H58c", "an alert takes the next slot that comes free", spareTests, {
    file: "src/planner/planner.ts", find: "this.reserved.spareInUse = spareSlotsInUse(this.state);", put: "",
  }),
  mutant("H58c", "an alert in a spare slot takes its queue's turn", spareTests, {
    file: "src/planner/planner.ts", find: " && !tookSpareSlot", put: "",
  }),
  mutant("H58b", "any HTTP job gets a spare slot", "test/sim/health.test.ts", {
    file: spare, find: " && state.alerts.rows.has(job)", put: "",
  }),
  mutant("H58b", "a worker runs alerts beyond its slots", spareTests, {
    file: spare, find: " && worker === undefined", put: "",
  }),
  mutant("H58b", "spare slots are used before every member knows them", spareTests, {
    file: spare, find: ' && supports(state, "spareAlertSlots")', put: "",
  }),
  mutant("H58d", "an unanswered request keeps its slot", "test/sim/targets.test.ts", {
    file: "src/planner/planner.ts", find: "this.reserved.unanswered = unansweredAt(this.state, nowMs);", put: "",
  }),
  mutant("H58d", "the runs of a target that hangs hide those behind them", siteTests, {
    file: "src/planner/planner.ts", find: "if ((line.needs.target ?? ALL_TARGETS) === target) return", put: "return",
  }),
  mutant("H58d", "backlogs that hang take all slots in turn", siteTests, {
    file: slow, find: "own !== undefined && !isTrusted &&", put: "false &&",
  }),
  mutant("H58e", "a target takes the slots that its own requests have freed", siteTests, {
    file: slow, find: "if ((own?.get(node.session) ?? 0) >= node.slots) return target;", put: "",
  }),
  mutant("H58g", "a namespace's hung requests keep every slot", siteTests, {
    file: slow, find: "if (kept <= 0) return true;", put: "if (kept <= 0 || slots > 0) return true;",
  }),
  mutant("H58g", "hung targets that keep coming take every slot in turn", siteTests, {
    file: slow, find: "if (hasManyUnanswered && open", put: "if (false && open",
  }),
  mutant("H58g", "a plan sorts a whole backlog before it serves others", waitTests, {
    file: unanswered, find: "if (budget.leftBytes <= 0) return undefined;", put: "",
  }),
  mutant("H58f", "a node frees any number of slots", waitTests, {
    file: unanswered, find: "Math.min(unanswered.get(node.session) ?? 0, freedMaxOf(node))", put: "unanswered.get(node.session) ?? 0",
  }),
  mutant("H58f", "a request frees its slot again when it ends", waitTests, {
    file: "src/planner/planner.ts", find: "this.reserved.unanswered.has(session) &&", put: "false &&",
  }),
  mutant("H58f", "a restart forgets the running requests", waitTests, {
    file: "src/jobs/state.ts", find: "this.requests.started(slot, this.classOfLive(slot).jobType);", put: "",
  }),
  mutant("H58b", "slots are freed before every member knows that", waitTests, {
    file: unanswered, find: ' || !supports(state, "freedSlots")', put: "",
  }),
  mutant("H12c", "a corrected URL has no effect", siteTests, {
    file: "src/jobs/apply/applychanges.ts", find: "  correctRuns(state, job);", put: "",
  }),
  mutant("H12a", "a run that got a 503 takes a new definition", siteTests, {
    file: "src/jobs/apply/applyitems.ts", find: 'cause === "forbidden"', put: 'cause === "unavailable"',
  }),
  mutant("H59i", "a 502 or 503 is retried within seconds", siteTests, {
    file: "src/dispatch/desk.ts", find: "isDown && waitMs <= 0", put: "false",
  }),
  mutant("H59i", "a run that waits by default is overtaken", siteTests, {
    file: apply, find: "const keepsPlace = waitsByDefault(state, slot);", put: "const keepsPlace = false;",
  }),
  mutant("H59e", "a job with its own retry policy waits", siteTests, {
    file: rules, find: " && hasDefaultRetry(spec)", put: "",
  }),
  mutant("H59a", "a run that no node can send is started anyway", "test/sim/targets.test.ts", {
    file: planner, find: "if (this.reports.size === 0) return false;", put: "if (this.reports.size >= 0) return false;",
  }),
  mutant("H59a", "a restart releases the whole backlog", waitTests, {
    file: planner, find: "Math.max(1, 2 * (before.get(target) ?? 0))", put: "sequences.length",
  }),
  mutant("H59b", "a job that waits for its target starts in its own entry", waitTests, {
    file: "src/jobs/apply/startnew.ts", find: "spec.targetWaitMs !== undefined || ", put: "",
  }),
  mutant("H59b", "a due job blocks its line until it is queued", waitTests, {
    file: "src/planner/due-jobs.ts", find: " && !this.planner.targets.isHeldBack;", put: ";",
  }),
  mutant("H59c", "a restart forgets which runs are parked", waitTests, {
    file: "src/jobs/state.ts", find: '"targetWaits", ', put: "",
  }),
  mutant("H59c", "a run stays parked after a set changed its target", waitTests, {
    file: "src/jobs/apply/upsert.ts", find: "forgetTarget(state, kept);", put: "",
  }),
  mutant("H59c", "one node's report parks a run that another could send", waitTests, {
    file: planner, find: "mayPark = reaching.length === 0", put: "mayPark = reaching.length < able.length",
  }),
  mutant("H59d", "a request that was never sent uses an attempt", "test/sim/targets.test.ts", {
    file: "src/jobs/apply/applyitems.ts", find: "isUnsent && awaitTarget(", put: "false && awaitTarget(",
  }),
  mutant("H59d", "the wait ends through the limit of hand-backs", waitTests, {
    file: apply, find: "losses >= targetLimits.numberedMax", put: "false",
  }),
  mutant("H59e", "a run whose wait has run out is still handed back", waitTests, {
    file: apply, find: "if (!wasSent && waitLeftMs(state, slot) <= 0) return false;", put: "",
  }),
  mutant("H59f", "health overlooks parked runs", waitTests, {
    file: "src/jobs/health/stuck-runs.ts", find: "target: this.awaitingTargets(sample)", put: "target: []",
  }),
  mutant("H59g", "an older worker ignores the wait", "test/api/workersockets.test.ts", {
    file: "src/api/workers/websockets.ts",
    find: "if (!(Number(headers[STATE_VERSION_HEADER]) >= OLDEST_SERVED_STATE_VERSION))",
    put: "if (false)",
  }),
  mutant("H59h", "a request that was written counts as unsent", probeTests, {
    file: "src/worker/http/exchange.ts", find: "this.isSent || ", put: "",
  }),
  mutant("H59h", "a failed resend hides the request before it", probeTests, {
    file: "src/worker/http.ts", find: "context: { ...sending.context, hasSent: true }, ", put: "",
  }),
];
