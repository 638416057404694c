// Mutants for durable steps and sleep.

import { mutant, type Mutant } from "./mutant.ts";

const state = "test/jobs/steps.test.ts";
const planner = "test/planner/steps.test.ts";
const member = "test/cluster/httpsteps.test.ts";
const simulator = "test/sim/steps.test.ts";
const handlers = "test/library/steps.test.ts";
const storing = "src/jobs/workflows/steps.ts";
const attempts = "src/jobs/workflows/step-attempts.ts";
const life = "src/jobs/workflows/log-lifetime.ts";
const admission = "src/jobs/apply/admission.ts";
const counts = "src/jobs/workflows/rules.ts";
const logs = "src/jobs/workflows/step-logs.ts";
const calls = "src/cluster/workers/http.ts";
const redriving = "src/jobs/dead-letters/apply.ts";

// oxfmt-ignore
export const steps: readonly Mutant[] = [
  mutant("H30i", "a stored sleep beats the step that won the race", "test/library/workflows.test.ts", {
    file: "src/handler/workflow-steps.ts", find: "await this.inOrder(outcome);",
    put: 'if (outcome.kind !== "sleep") await this.inOrder(outcome);',
  }),
  mutant("H30f", "a redrive that retries a step replays its failure", handlers, {
    file: life, find: " && retry.includes(step.name)", put: " && retry.includes(step.value)",
  }),
  mutant("H30a", "an attempt that has ended stores a step while its run waits", state, {
    file: storing, find: " || !state.occupies(slot)", put: "",
  }),
  mutant("H30a", "an old attempt stores a step beside the next one", state, {
    file: storing, find: " || live.token[slot] !== token", put: "",
  }),
  mutant("H30a", "a worker is told that a refused step is stored", "test/cluster/step-verdicts.test.ts", {
    file: "src/cluster/workers/open-call.ts", find: "reply.refused ?? []", put: "[]",
  }),
  mutant("H30b", "a step is confirmed before it is committed", simulator, {
    file: calls, find: 'call.stepsReply = "pending";', put: "call.stepsReply = {} as ChangeReply;",
  }),
  mutant("H30b", "a step is confirmed because its session has ended", member, {
    file: "src/cluster/workers/open-call.ts", find: "steps.map(() => worded(OUTDATED))", put: 'steps.map(() => "stored")',
  }),
  mutant("H30b", "a store with an unknown outcome counts as refused", member, {
    file: calls, find: "if (call.stepsReply instanceof PawlError)", put: "if (false)",
  }),
  mutant("H30b", "a repeated store adds its step again", state, {
    file: attempts, find: "badName === undefined && steps.has(log, step)", put: "false",
  }),
  mutant("H30c", "an attempt starts with only its newest steps", simulator, {
    file: counts, find: "state.steps.stepsOf(log)", put: "state.steps.stepsOf({ ...log, pages: 0 })",
  }),
  mutant("H30c", "a result overtakes the steps in its call", member, {
    file: calls, find: "!isStored && call.endsWithStep", put: "false",
  }),
  mutant("H30c", "a run with steps starts on a worker that ignores them", planner, {
    file: admission, find: " || (live.needsSteps(slot) && !supportsSteps(node))", put: "",
  }),
  mutant("H30c", "workers with and without steps share a pool", planner, {
    file: "src/planner/placement/pools.ts", find: "node.worker?.offer.steps,", put: "",
  }),
  mutant("H30c", "a lost row of steps goes unnoticed", state, {
    file: counts, find: "required(steps.find(", put: "(steps.find(",
  }),
  mutant("H30d", "a sleep is counted from its attempt's start", simulator, {
    file: storing, find: ": clockMs + (typeof forMs", put: ": (live.startedAtMs[slot] as number) + (typeof forMs",
  }),
  mutant("H30d", "lowering the clock wakes all sleepers", state, {
    file: "src/jobs/apply/applyclock.ts", find: " || live.state[slot] === liveState.sleeping", put: "",
  }),
  mutant("H30d", "an early plan wakes a sleeper", state, {
    file: admission, find: "live.state[slot] === liveState.sleeping &&", put: "false &&",
  }),
  mutant("H30d", "a cancelled run goes to sleep", state, {
    file: attempts, find: "return live.state[slot] === liveState.cancelling || ", put: "return ",
  }),
  mutant("H30d", "a replaced run goes to sleep", state, {
    file: attempts, find: " || live.isReplaced(slot)", put: "",
  }),
  mutant("H30d", "a deleted job's run goes to sleep", state, {
    file: attempts, find: " || jobs.has(live.job[slot] as number, jobFlags.deleted)", put: "",
  }),
  mutant("H30d", "a resumed run skips the rest of its sleep", state, {
    file: redriving, find: 'last?.kind === "sleep" &&', put: "false &&",
  }),
  mutant("H30e", "snoozes use up retries", state, {
    file: counts, find: "log.snoozes + log.forgiven", put: "log.forgiven",
  }),
  mutant("H30e", "a new step doesn't renew the retries", state, {
    file: counts, find: "log.snoozes + log.forgiven", put: "log.snoozes",
  }),
  mutant("H30e", "lost nodes add up over all steps of a run", state, {
    file: attempts, find: "live.forgiveLostNodes(slot);", put: "",
  }),
  mutant("H30e", "the leader's timeout counts sleeps as attempts", planner, {
    file: "src/planner/deadlines.ts", find: "countedAttempts(this.state, slot)", put: "live.attempt[slot] as number",
  }),
  mutant("H30e", "an at-most-once run never wakes", state, {
    file: admission, find: "uncountedAttempts(state, slot)", put: "live.lossesOf(slot)",
  }),
  mutant("H30e", "an at-most-once run is retried by snoozing", state, {
    file: storing, find: "return isOnce ?", put: "return false ?",
  }),
  mutant("H30f", "a plain redrive repeats stored steps", state, {
    file: life, find: "steps.count === 0", put: "true",
  }),
  mutant("H30f", "a run resumes with another payload", state, {
    file: life, find: "spec.payload, ", put: "",
  }),
  mutant("H30f", "a resumed run gets new keys", simulator, {
    file: counts, find: "log?.root ?? ", put: "",
  }),
  mutant("H30f", "an alert's message resumes with other events", state, {
    file: redriving, find: 'isPutBack && choice.steps === "resume"', put: "false",
  }),
  mutant("H30f", "a newer dead letter leaves the older one's steps behind", state, {
    file: "src/jobs/dead-letters/outcomes.ts", find: "before?.steps !== undefined", put: "false",
  }),
  mutant("H30f", "a deleted dead letter leaves its steps behind", state, {
    file: "src/jobs/dead-letters/table.ts", find: "if (letter.steps !== undefined)", put: "if (false)",
  }),
  mutant("H30f", "pages of steps are never deleted", state, {
    file: logs, find: "page < log.pages", put: "page < 0",
  }),
  mutant("H30g", "a step beyond a limit leaves its run to be retried", state, {
    file: storing, find: "  endRun(state, slot, ending.failed, problem.message);", put: "",
  }),
  mutant("H30g", "a quota stops a run that has begun its steps", planner, {
    file: admission, find: "live.kindOf(slot) === runKind.waiting &&", put: "live.needsSteps(slot) &&",
  }),
  mutant("H30g", "runs under a quota don't ask for room", simulator, {
    file: counts, find: ".stepQuota !== undefined", put: ".stepQuota === null",
  }),
  mutant("H30g", "a new run takes the room that others wait for", planner, {
    file: storing, find: ", state.steps.usageOf(space.name).waiting", put: "",
  }),
  mutant("H30g", "a restart forgets what steps use", state, {
    file: logs, find: "(input.left === 0)", put: "(true)",
  }),
  mutant("H30h", "sleepers fill the live table", planner, {
    file: counts, find: "steps.total.runs + steps.total.waiting", put: "steps.total.waiting",
  }),
  mutant("H30h", "runs that wait for a quota fill the live table", planner, {
    file: counts, find: " + steps.total.waiting", put: "",
  }),
  mutant("H30h", "sleepers that wake together go before all other jobs", planner, {
    file: "src/planner/lines/shares.ts", find: "(wasResumedLast ? (other ?? resumed) : (resumed ?? other))", put: "(resumed ?? other)",
  }),
  mutant("H30h", "one namespace's sleepers go before all others", planner, {
    file: "src/planner/lines/shares.ts", find: "flow.turn = ++this.turns;", put: "",
  }),
  mutant("H30h", "a triggered run overlaps a sleeper", planner, {
    file: admission, find: " + sleepersAhead(state, slot, spec)", put: "",
  }),
  mutant("H30h", "a scheduled run overlaps a sleeper", planner, {
    file: admission, find: "live.isSuspended(other) &&", put: "false &&",
  }),
  mutant("H30h", "a restart forgets a job's sleepers", planner, {
    file: "src/jobs/state.ts", find: "live.countSuspended(slot, 1);", put: "",
  }),
];
