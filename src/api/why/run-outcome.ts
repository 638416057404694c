// Explains the outcome or current status of a run.

import { advice, operand, typeable } from "../../base/values.ts";
import { BUILT_IN_TYPES } from "../../definition/job-types.ts";
import { JOB_PAUSED, operationIn } from "../../definition/stop-waits.ts";
import { HOOK_WAIT, ON_HOLD, REQUESTS_WAIT, TARGET_WAIT } from "../../jobs/views/waiting.ts";
import { BACKLOG } from "../../jobs/history.ts";
import { CROWDED } from "../../jobs/schedules/events.ts";
import { EXPIRED } from "../../jobs/schedules/expiry.ts";
import type { ExecutionView, ExecutionViewStatus, WaitingFor } from "../../jobs/views.ts";
import type { UpstreamView } from "../../jobs/views/chainviews.ts";
import { limits } from "../../limits.ts";
import { asWait, queueOf, runNow, SEE_NODES, stepFor } from "./blockers.ts";
import type { Cause, Facts } from "./facts.ts";
import { eventOf, lengthText } from "./moment.ts";
import { skipNote } from "../../jobs/schedules/one-run.ts";
import { NODE_GONE } from "../../jobs/every-node/rules.ts";
import { leftoverAdvice } from "../../jobs/views/leftovers.ts";
import type { WaitingView, WaitView } from "../../jobs/views/attemptviews.ts";
import { afterEndOf } from "../../definition/afterend.ts";
import { isTimed } from "../../definition/spec.ts";
import type { DueTimes } from "../../schedule/schedule.ts";
import { scheduleInWords } from "../../schedule/words.ts";
import { formatInstant } from "../../base/time.ts";
import type { PastState } from "./past-state.ts";
import { textMeans } from "../../migrations/old-errors.ts";
import { UNSENT } from "../../base/notstarted.ts";

type Explanation = Pick<Cause, "code" | "text" | "next">;

export function explainRun(facts: Facts, run: ExecutionView, dueAtMs: number): Cause {
  return { ...withRerun(explainStatus(facts, run), facts, run, dueAtMs), dueAtMs, run };
}

/** Mentions any later backfill or redrive of the run, so the user isn't advised to run it yet again. */
function withRerun(first: Explanation, { runs }: Facts, run: ExecutionView, dueAtMs: number): Explanation {
  const reruns = runs.filter((each) => each !== run && each.scheduledAtMs === dueAtMs && ["backfill", "redrive"].includes(each.kind));
  const rerun = reruns.find(({ status }) => status === "completed") ?? reruns[0];
  if (rerun === undefined || run.kind !== "scheduled") return first;
  const text = `${first.text} A later ${rerun.kind} of this run ${outcomes[rerun.status] ?? "hasn't finished"}.`;
  return { ...first, text, next: `\`pawl execution get ${rerun.executionId}\` shows the ${rerun.kind}` };
}

const NEVER_STARTED = "Attempt 1 did no work: it didn't start, because its node's disk was full.";

function explainStatus(facts: Facts, run: ExecutionView): Explanation {
  const { status, executionId: id, error = "", nodeId } = run;
  const shows = `\`pawl execution get ${id}\` shows its attempts`;
  const where = nodeId === undefined ? "" : ` on ${nodeId}`;
  switch (status) {
    case "completed": {
      const text = `${startText(run)} and completed after ${lengthText(durationOf(run))}`;
      if (run.warning === undefined) return { code: "ran", text: `${text}.`, next: shows };
      return { code: "ran", text: `${text}, with a warning: ${run.warning}.`, next: `\`pawl execution logs ${id}\` shows its output` };
    }
    case "failed":
      return { code: "ran", text: `${startText(run)} and failed: ${error}.`, next: `\`pawl execution logs ${id}\` shows its output` };
    case "running":
    case "cancelling": {
      const next = `\`pawl execution logs ${id} --follow\` streams its output`;
      const ending = status === "cancelling" ? ", and has been asked to stop" : "";
      const since = facts.clock.seenFrom(facts.nowMs, run.startAtMs ?? run.scheduledAtMs);
      if (run.waitingFor !== undefined) {
        const { reason, text } = run.waitingFor;
        const wait = `It is waiting${afterWaiting(text).replace(/\.$/, "")}`;
        return { code: "waiting", text: `${wait}. The attempt began at ${since}${ending}.`, next: steps[reason](facts.job, run.pod) };
      }
      const { spec, nextDueAtMs } = facts.job;
      const runsAgain = spec.schedule.kind === "at" && nextDueAtMs !== undefined && run.kind === "scheduled";
      const again = runsAgain ? ` Another run is scheduled for ${facts.clock.seenFrom(facts.nowMs, nextDueAtMs)}.` : "";
      const place = run.pod ? ` as the pod ${run.pod.namespace}/${run.pod.name}` : where;
      return { code: "running", text: `It has been running${place} since ${since}${ending}.${stepText(facts, run)}${again}`, next };
    }
    case "cancelled": {
      const unstarted = run.kind === "redrive" ? "after it had failed, so it may have done part of its work" : "before it started";
      const when = run.startAtMs === undefined ? unstarted : "after it started, so it may have done part of its work";
      const how = textMeans("replaced", run.reason) ? "replaced by a newer run" : "cancelled";
      return { code: "cancelled", text: `It was ${how} ${when}.`, next: shows };
    }
    case "sleeping":
      return explainWorkflow(facts, run) ?? explainSleep(facts, run);
    case "retrying": {
      const backoff = run.waits?.some(({ kind }) => kind === "retry") ? explainWorkflow(facts, run) : undefined;
      if (backoff !== undefined) return { ...backoff, code: "waiting" };
      const again = run.nextAttemptAtMs === undefined ? "" : ` at ${facts.clock.seenFrom(facts.nowMs, run.nextAttemptAtMs)}`;
      const { waitingFor, nextAttemptAtMs = facts.nowMs } = run;
      if (waitingFor !== undefined || isOverdue(facts, nextAttemptAtMs)) return explainWaitingRun(facts, run, nextAttemptAtMs);
      const failure = `Attempt ${run.failedAttempts || run.attempt} failed: ${error}.`;
      const soFar = wasNeverStarted(run) ? NEVER_STARTED : (unsentText(run) ?? failure);
      return { code: "waiting", text: `${soFar} It will be retried${again}.`, next: shows };
    }
    case "queued":
      return explainWaitingRun(facts, run, run.scheduledAtMs);
    default:
      return missedOrSkipped(facts, run);
  }
}

function explainWorkflow({ clock, nowMs }: Facts, run: ExecutionView): Explanation | undefined {
  const { executionId, waits, nextAttemptAtMs } = run;
  if (waits === undefined || (nextAttemptAtMs !== undefined && nextAttemptAtMs <= nowMs)) return undefined;
  return { code: "sleeping", ...explainWaits(executionId, run, (atMs) => clock.seenFrom(nowMs, atMs)) };
}

function explainSleep(facts: Facts, { sleep, executionId: id, waitingFor, nextAttemptAtMs = facts.nowMs }: ExecutionView): Explanation {
  const { clock, nowMs, job } = facts;
  const until = clock.seenFrom(nowMs, nextAttemptAtMs);
  if (waitingFor !== undefined || nextAttemptAtMs <= nowMs) {
    const wait = explainWait(facts, waitingFor, nextAttemptAtMs);
    return { ...wait, text: `It slept in ${sleep} until ${until}. ${wait.text}` };
  }
  const behind = job.waitingFor?.reason === "self" ? " A later run is due, and is waiting for it." : "";
  const next = `\`pawl execution get ${id}\` shows its steps; \`pawl execution wake ${id}\` ends the sleep now`;
  return { code: "sleeping", text: `It is sleeping in ${sleep} until ${until}.${behind}`, next };
}

/** Mentions any earlier attempt, so the user knows that unblocking the run may repeat work. */
function explainWaitingRun(facts: Facts, run: ExecutionView, dueAtMs: number): Explanation {
  const { waitingFor, attempt } = run;
  const wait = explainWait(facts, waitingFor, dueAtMs);
  if (!attempt || (run.isDeferred && attempt === 1)) return wait;
  if (run.isDeferred) return { ...wait, text: `${wait.text} An earlier attempt may have done part of the work.` };
  if (wasNeverStarted(run)) return { ...wait, text: `${wait.text} ${NEVER_STARTED}` };
  const earlier = unsentText(run) ?? `Attempt ${attempt} didn't succeed, and may have done part of the work.`;
  return { ...wait, text: `${wait.text} ${earlier}` };
}

/** True if a full disk kept the run's only attempt from starting. Always false after a retry, as earlier errors aren't kept. */
export function wasNeverStarted({ attempt, losses, error }: Pick<ExecutionView, "attempt" | "losses" | "error">): boolean {
  return attempt === 1 && losses === 1 && textMeans("disk_full", error);
}

/** If the run's error is about a request that was never sent and used no attempt, returns the reason. */
function whyUnsent({ attempt, losses, error = "" }: ExecutionView): string | undefined {
  if (losses === undefined) return undefined;
  if (textMeans("unsent", error)) return error.slice(UNSENT.length);
  // A worker hands a forbidden request back only for a while, and then fails it with the same text.
  return textMeans("held_back", error) || (attempt === losses && textMeans("forbidden", error)) ? error : undefined;
}

function unsentText(run: ExecutionView): string | undefined {
  const { jobType, error = "", attempt, losses } = run;
  if (jobType === "http" && textMeans("unavailable", error) && attempt === losses)
    return `Its target is unavailable, which used no attempt: ${error}.`;
  const reason = run.jobType === "http" ? whyUnsent(run) : undefined;
  if (reason === undefined) return undefined;
  const earlier = run.attempt > (run.losses ?? 0) ? " An earlier attempt failed, and may have done part of the work." : "";
  return `A request wasn't sent, which used no attempt: ${reason}.${earlier}`;
}

function startText({ kind, startAtMs, scheduledAtMs, losses }: ExecutionView): string {
  // If the run was interrupted, for example by a sleep, its recorded times cover only the last attempt.
  const subject = losses === undefined ? "it" : "its last attempt";
  if (kind === "trigger") return `It was triggered manually${losses === undefined ? "" : `: ${subject} started later`}`;
  const by = kind === "scheduled" ? "" : ` as a ${kind}`;
  if (startAtMs === undefined) return `It ran${by}`;
  return `It ran${by}: ${subject} started ${lengthText(startAtMs - scheduledAtMs)} after its scheduled time`;
}

function durationOf({ startAtMs = 0, endAtMs = startAtMs }: ExecutionView): number {
  return endAtMs - startAtMs;
}

function missedOrSkipped({ job, beside, clock }: Facts, run: ExecutionView): Explanation {
  const { status, reason = "", executionId, rangeCount = 1 } = run;
  const id = job.jobId;
  const again = `${advice`job trigger ${id}`} runs it now`;
  const about = run.isCountEstimated ? "about " : "";
  const others =
    ["", "", " The same goes for one adjacent run."][rangeCount] ?? ` The same goes for ${about}${rangeCount - 1} adjacent runs.`;
  if (reason === NODE_GONE) {
    return { code: "missed", text: `It was missed: its node was offline and then lost this copy of the job.${others}`, next: SEE_NODES };
  }
  if (status === "missed" && reason === "paused") {
    return { code: "missed", text: `It was missed: the job was paused while this run was waiting to start.${others}`, next: again };
  }
  if (status === "missed" && reason.startsWith(EXPIRED)) {
    const cause = reason === EXPIRED ? "" : ` (${reason.slice(`${EXPIRED}; `.length)})`;
    return { code: "missed", text: `It was missed: it expired before it could start${cause}.${others}`, next: again };
  }
  if (status === "missed" && reason === CROWDED) {
    return { code: "missed", text: `It was missed: several events were due at once, and only the next one ran.${others}`, next: again };
  }
  if (status === "missed" && reason === BACKLOG) {
    const cause = "the job was changed while it was far behind, and only its newest runs were queued";
    return { code: "missed", text: `It was missed: ${cause}.${others}`, next: again };
  }
  if (status === "skipped" && reason === "passed") {
    return {
      code: "ended",
      text: "It had nothing to run: all of its events had passed.",
      next: `${advice`job get ${id}`} shows its schedule`,
    };
  }
  if (status === "missed") {
    const away = job.spec.class.everyNode ? "its node was down, " : "";
    const cause = `it couldn't start in time (for example, ${away}there was an outage, or the cluster or its queue was paused)`;
    const text = `It was missed: ${cause}. ${misfireTexts[job.spec.class.misfire.policy]}.`;
    return { code: "missed", text: text + others, next: again };
  }
  if (status === "unknown") {
    if (reason === "restore") {
      const text = `Its outcome is unknown: it may have run before the backup was restored.${others}`;
      return { code: "unknown", text, next: again };
    }
    const end = `its outcome is unknown${reason === "" ? "" : `: ${reason}`}`;
    const text = `It started, but ${end}. It runs at most once, so it wasn't retried.`;
    return { code: "unknown", text, next: `\`pawl execution get ${executionId}\` shows where it ran` };
  }
  if (textMeans("skipped_by_hand", reason)) return explainSkipped(id, reason);
  if (reason === "overlap" && beside !== undefined && !hadStarted(beside, run.scheduledAtMs)) {
    const { waitingFor: wait, startAtMs, endAtMs } = beside;
    const unstarted = endAtMs === undefined ? "is still waiting" : "never started";
    const since = startAtMs === undefined ? unstarted : `started at ${clock.at(startAtMs)}`;
    const cause = wait === undefined ? "" : afterWaiting(wait.text);
    const which = `The run scheduled for ${clock.at(beside.scheduledAtMs)} ${since}${cause}`;
    const next = wait === undefined ? `\`pawl execution get ${beside.executionId}\` shows that run` : steps[wait.reason](job);
    return { code: "skipped", text: `It was skipped because the previous run was still waiting to start. ${which}.${others}`, next };
  }
  if (reason === "overlap") {
    const which = beside === undefined ? "" : ` The run scheduled for ${clock.at(beside.scheduledAtMs)} ${ranUntil(beside, clock)}.`;
    const next = `${advice`job update ${id} --overlap queue`} makes runs wait instead`;
    return { code: "skipped", text: `It was skipped because the previous run hadn't finished.${which}${others}`, next };
  }
  if (reason === "capacity") {
    const text = "It was skipped because the cluster had reached its limit of unfinished runs.";
    return { code: "skipped", text: text + others, next: again };
  }
  const text = reason === "upstream" ? `It was skipped: ${deadEnd(job.upstreams ?? [])}.` : `It was skipped: ${reason}.`;
  return { code: "skipped", text, next: `${advice`job graph ${id}`} shows the jobs it depends on` };
}

/** True if the run had started by `atMs`. Assumed true for a retried run, since only the last attempt's start is recorded. */
export function hadStarted({ attempt, startAtMs }: ExecutionView, atMs: number): boolean {
  return startAtMs === undefined ? attempt > 0 : attempt > 1 || startAtMs <= atMs;
}

const conditionVerbs = { success: "succeeds", failure: "fails", completion: "finishes" } as const;
const outcomes: Readonly<Partial<Record<ExecutionViewStatus, string>>> = {
  completed: "succeeded",
  failed: "failed",
  unknown: "ended with an unknown outcome",
  cancelled: "was cancelled",
  missed: "was missed",
  skipped: "was skipped",
};

/** Explains why a dependent job can never run. */
function deadEnd(upstreams: readonly UpstreamView[]): string {
  const culprit = upstreams.find(({ on, status, isOver }) => isOver && !countingStatuses[on].includes(status ?? ""));
  if (culprit === undefined) return "the jobs it depends on will never finish with the required outcome";
  const { jobId, on, status } = culprit;
  return `it runs when ${jobId} ${conditionVerbs[on]}, but ${jobId} ${(status && outcomes[status]) ?? "never ran"} and won't run again`;
}

const countingStatuses: Readonly<Record<UpstreamView["on"], readonly string[]>> = {
  success: ["completed"],
  failure: ["failed", "unknown"],
  completion: ["completed", "failed", "unknown", "cancelled"],
};

const misfireTexts = {
  fire_once: "A single catch-up run covers all the missed runs",
  fire_once_within: "Only the newest missed run catches up, and only if it is recent enough",
  fire_all: "More runs were missed than the job catches up on",
  skip: "The job doesn't catch up on runs that old",
} as const;

function ranUntil({ endAtMs, sleep }: ExecutionView, clock: Facts["clock"]): string {
  if (sleep !== undefined) return `is sleeping in ${sleep}`;
  return endAtMs === undefined ? "is still going" : `ran until ${clock.at(endAtMs)}`;
}

function isOverdue({ nowMs }: Facts, dueAtMs: number): boolean {
  return nowMs - dueAtMs > limits.aboutToStartMs;
}

const CHECK_TARGET = "check the target and the network; the run starts by itself once the target answers";
const CHECK_REQUESTS = "check those targets, or cancel their runs; a shorter timeout ends such requests sooner";

export function explainWait(facts: Facts, waitingFor: WaitingFor | undefined, dueAtMs: number): Explanation {
  const { job } = facts;
  // A run has no `waitingFor` until the replicated clock reaches its due time. Before that, report whatever is blocking the job.
  const wait = waitingFor ?? job.blockers?.map(asWait)[0];
  if (wait === undefined && isOverdue(facts, dueAtMs)) {
    const text = "It is due and is waiting for its turn. An older run may have reserved its concurrency key, its queue or a node.";
    return { code: "waiting", text, next: "`pawl execution ls --status queued` and `pawl top` show what else is waiting" };
  }
  if (wait === undefined) {
    return { code: "waiting", text: "It is due and about to start.", next: `${advice`job get ${job.jobId}`} shows its progress` };
  }
  const { reason, text } = wait;
  const stop = explainStop(job.jobId, text);
  if (stop !== undefined) return stop;
  const begin = reason === "upstream" ? "It is waiting" : "It is due, but is waiting";
  const blocker = job.blockers?.find((each) => each.text === text);
  const usual = text.startsWith(TARGET_WAIT) ? CHECK_TARGET : text.startsWith(REQUESTS_WAIT) ? CHECK_REQUESTS : steps[reason](job);
  const step = blocker === undefined ? usual : stepFor(job, blocker);
  const next = [step, leftoverAdvice(job.jobId, text) ?? []].flat().join("; ");
  return { code: "waiting", text: `${begin}${afterWaiting(text)}.`, next };
}

function explainStop(jobId: string, text: string): Explanation | undefined {
  const operation = operationIn(text);
  const next =
    operation === undefined ? `${advice`job resume ${jobId}`} resumes it` : `\`pawl operation get ${operation}\` shows its progress`;
  return operation === undefined && text !== JOB_PAUSED.text ? undefined : { code: "paused", text: `It won't start: ${text}.`, next };
}

/** Rewrites a wait reason so it can follow the word "waiting". */
export function afterWaiting(text: string): string {
  return text.startsWith("waits ") ? text.slice("waits".length) : `: ${text}`;
}

function stepText({ clock, nowMs }: Facts, { currentStep: step }: ExecutionView): string {
  return step === undefined ? "" : ` It has been in step "${step.name}" since ${clock.seenFrom(nowMs, step.startedAtMs)}.`;
}

function ownStep({ jobId, waitingFor }: Facts["job"]): string {
  const text = waitingFor?.text ?? "";
  if (text === ON_HOLD.text) return `start the outbox's sender; ${advice`job resume ${jobId}`} ends the hold without it`;
  const hook = text.startsWith(HOOK_WAIT) && text.slice(HOOK_WAIT.length);
  if (hook) return `${advice`job why ${hook}`} explains the hook; ${advice`job rm ${hook}`} drops it`;
  return `${advice`job history ${jobId}`} shows what is running; \`pawl execution cancel\` stops a run`;
}

function slotStep({ spec }: Facts["job"]): string {
  const setting = BUILT_IN_TYPES.has(spec.class.jobType)
    ? "`worker.slots` sets how many runs a member takes at once, and `--slots` does for a worker"
    : "`concurrency` sets how many runs a library's worker takes at once; other nodes call it slots";
  return `\`pawl top\` shows what is running; ${setting}`;
}

const steps: Readonly<Record<WaitingFor["reason"], (job: Facts["job"], pod?: ExecutionView["pod"]) => string>> = {
  self: ownStep,
  key: () => "`pawl execution ls --status running` shows what is running; `pawl execution cancel` stops a run that holds the key",
  queue: (job) => `${advice`queue set ${queueOf(job)} --max-concurrent N`} changes the concurrency limit`,
  rate: (job) => `${advice`queue set ${queueOf(job)} --rate RATE`} changes the rate limit`,
  paused: (job) => `${advice`queue resume ${queueOf(job)}`} or \`pawl cluster resume\` ends the pause`,
  slot: slotStep,
  steps: () => "`pawl namespace ls` shows who uses the room; `pawl namespace set` changes a namespace's limits",
  placement: () => SEE_NODES,
  capacity: () => "`pawl execution ls --status retrying` shows runs that take up room; the job starts when some have ended",
  pod: (_, pod) => (pod ? `\`kubectl describe pod -n ${pod.namespace} ${pod.name}\` shows more` : "`kubectl get events -A` may show more"),
  adoption: () => "`pawl node ls` shows the workers; `pawl worker --kubernetes` starts one",
  upstream: ({ jobId }) => `${advice`job graph ${jobId}`} shows the chain`,
};

// Explains what a suspended workflow waits for.

const SHOWN_MAX = 3;

function explainWaits(id: string, run: WaitingView, time: (atMs: number) => string): { text: string; next: string } {
  const { waits = [], waitNote, unheardTopics } = run;
  const sentences = waits.slice(0, SHOWN_MAX).map((wait) => sentenceOf(wait, time));
  if (waits.length > SHOWN_MAX) sentences.push("It has more waits.");
  if (unheardTopics) sentences.push(`It has unread signals that no open wait listens for: ${unheardTopics.join(", ")}.`);
  if (waitNote) sentences.push(`Its worker reported that ${waitNote}.`);
  return { text: sentences.join(" "), next: [`\`pawl execution get ${id}\` shows its steps`, ...actionsOf(id, waits)].join("; ") };
}

function sentenceOf(wait: WaitView, time: (atMs: number) => string): string {
  const { kind, name, untilMs = 0, deadlineMs, tries = 0, topics = [], jobId, error, blocked } = wait;
  if (kind === "sleep") return `It is sleeping in ${name} until ${time(untilMs)}.`;
  if (kind === "signal") return `It is waiting for the signal ${topics.join(" or ")} until ${time(untilMs)}.`;
  if (blocked !== undefined) return `Its call ${name} has no child yet, and is repeated at ${time(untilMs)}: ${blocked}.`;
  if (kind === "call" && jobId === undefined) return `It has stopped its work in ${name}, and is waiting for its descendants to end.`;
  if (kind === "call")
    return `It is waiting for its child ${name}${deadlineMs === undefined ? "" : `, whose deadline is ${time(deadlineMs)}`}.`;
  const failed = tries === 0 ? "asked for a retry" : `has failed ${tries === 1 ? "once" : `${tries} times`}`;
  return `Its step ${name} ${failed}, and is retried at ${time(untilMs)}: ${error?.replace(/\.$/, "")}.`;
}

function actionsOf(id: string, waits: readonly WaitView[]): string[] {
  const wake = `pawl execution wake ${id}`;
  if (waits.some(({ kind }) => kind === "retry")) return [`\`${wake}\` retries now`];
  const [sleep, signal, call] = (["sleep", "signal", "call"] as const).map((kind) => waits.find((wait) => wait.kind === kind));
  const named = (signal ?? call) === undefined ? "" : ` --wait ${typeable([sleep?.name ?? ""])}`;
  return [
    ...(signal ? [`${advice`execution signal ${id} ${signal.topics?.slice(0, 1).map(operand) ?? []}`} sends the signal`] : []),
    ...(call?.jobId && call.blocked === undefined ? [`${advice`job why ${call.jobId}`} explains the child`] : []),
    ...(sleep ? [`\`${wake}${named}\` ends ${sleep.name} now`] : []),
  ];
}

// Explains runs that were skipped manually. Also explains after_end schedules, where the interval starts when the previous run ends.

export function explainPlannedSkip({ job, clock, nowMs }: Facts, dueAtMs: number): Cause | undefined {
  const { skips = [], nextRunAtMs } = job.skipping ?? {};
  const eventMs = eventOf(job, dueAtMs);
  const skip = skips.find(({ atMs }) => atMs === eventMs);
  if (skip === undefined) return undefined;
  const after = nextRunAtMs === undefined ? "" : ` Its next run is at ${clock.seenFrom(nowMs, nextRunAtMs)}.`;
  const text = `The run at ${clock.at(dueAtMs)} will be skipped, as requested ${sentence(skipNote(skip))}${after}`;
  const which = skip === skips[0] ? [] : ["--at", formatInstant(eventMs)];
  return { code: "skipped", text, next: `${advice`job skip ${job.jobId} --undo ${which}`} lets it run`, dueAtMs };
}

/** `note` is the skip reason stored in the history record. */
function explainSkipped(jobId: string, note: string): Pick<Cause, "code" | "text" | "next"> {
  return { code: "skipped", text: `It was skipped, as requested ${sentence(note)}`, next: runNow(jobId) };
}

function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** Returns a schedule with at most one due time. Used for after_end intervals, where only the next due time is known. */
export function onlyAt(dueAtMs: number | undefined): DueTimes {
  return { nextAfter: (afterMs) => (dueAtMs !== undefined && dueAtMs > afterMs ? dueAtMs : undefined) };
}

/** Explains why an after_end job isn't due at this time. Returns undefined for other schedules. */
export function explainAfterEnd({ job, clock, nowMs }: Facts, { schedule }: PastState, fromMs: number): Cause | undefined {
  if (!isTimed(schedule) || afterEndOf(schedule) === undefined) return undefined;
  const { nextDueAtMs, jobId, runningCount } = job;
  const isAhead = fromMs > nowMs;
  const lead = !isAhead ? "It wasn't due then." : fromMs < (nextDueAtMs ?? 0) ? "It won't be due then." : "That isn't known yet.";
  const due = nextDueAtMs === undefined ? "" : ` It is next due at ${clock.seenFrom(nowMs, nextDueAtMs)}.`;
  const running = nextDueAtMs === undefined && runningCount > 0 ? " Its current run hasn't finished." : "";
  const text = `${lead} It has no fixed times: it runs ${scheduleInWords(schedule)}.${due}${running}`;
  return { code: "not_due", text, next: `${advice`job history ${jobId}`} shows when it ran` };
}
