// Owns: what the record of a due time says, or its execution that has not ended, in words.

import type { ExecutionView, ExecutionViewStatus, WaitingFor } from "../../jobs/views.ts";
import type { UpstreamView } from "../../jobs/views/chainviews.ts";
import { limits } from "../../limits.ts";
import { SEE_NODES, asWait, queueOf, stepFor } from "./blockers.ts";
import type { Cause, Facts } from "./facts.ts";
import { lengthText } from "./moment.ts";
import { isSkipNote } from "../../jobs/onerun.ts";
import { ofSkipped } from "./onerun.ts";
import { NODE_GONE } from "../../jobs/everynode.ts";

type Told = Pick<Cause, "code" | "text" | "next">;

export function ofRun(facts: Facts, run: ExecutionView, dueAtMs: number): Cause {
  return { ...told(facts, run), dueAtMs, run };
}

function told(facts: Facts, run: ExecutionView): Told {
  const { status, executionId: id, error = "", nodeId } = run;
  const shows = `\`pawl execution get ${id}\` shows its attempts`;
  const where = nodeId === undefined ? "" : ` on ${nodeId}`;
  switch (status) {
    case "completed": {
      const text = `${begun(run)} and completed after ${lengthText(lengthOf(run))}`;
      if (run.warning === undefined) return { code: "ran", text: `${text}.`, next: shows };
      return { code: "ran", text: `${text}, with a warning: ${run.warning}.`, next: `\`pawl execution logs ${id}\` shows what it wrote` };
    }
    case "failed":
      return { code: "ran", text: `${begun(run)} and failed: ${error}.`, next: `\`pawl execution logs ${id}\` shows what it wrote` };
    case "running":
    case "cancelling": {
      const next = `\`pawl execution logs ${id} --follow\` shows what it writes`;
      const ending = status === "cancelling" ? ", and is asked to stop" : "";
      return { code: "running", text: `It runs${where} since ${facts.clock.at(run.startAtMs ?? run.scheduledAtMs)}${ending}.`, next };
    }
    case "cancelled": {
      const text = run.startAtMs === undefined ? "It was cancelled before it started." : "It ran and was cancelled.";
      return { code: "cancelled", text, next: shows };
    }
    case "retrying": {
      const again = run.nextAttemptAtMs === undefined ? "" : ` at ${facts.clock.at(run.nextAttemptAtMs)}`;
      const { waitingFor, nextAttemptAtMs = facts.nowMs } = run;
      if (waitingFor !== undefined || isOverdue(facts, nextAttemptAtMs)) return ofWait(facts, waitingFor, nextAttemptAtMs);
      return { code: "waiting", text: `Its attempt ${run.attempt} failed: ${error}. It is tried again${again}.`, next: shows };
    }
    case "queued":
      return ofWait(facts, run.waitingFor, run.scheduledAtMs);
    default:
      return missedOrSkipped(facts, run);
  }
}

function begun({ kind, startAtMs, scheduledAtMs }: ExecutionView): string {
  if (kind === "trigger") return "It ran, started by hand,";
  const by = kind === "scheduled" ? "" : `, by ${kind}`;
  if (startAtMs === undefined) return `It ran${by}${by && ","}`;
  return `It ran${by}: it started ${lengthText(startAtMs - scheduledAtMs)} after its time`;
}

function lengthOf({ startAtMs = 0, endAtMs = startAtMs }: ExecutionView): number {
  return endAtMs - startAtMs;
}

/** What became no execution, and what nobody knows the end of. */
function missedOrSkipped({ job, beside, clock }: Facts, run: ExecutionView): Told {
  const { status, reason = "", executionId, rangeCount = 1 } = run;
  const id = job.jobId;
  const again = `\`pawl job trigger ${id}\` runs it now`;
  const others = ["", "", " So was another due time beside it."][rangeCount] ?? ` So were ${rangeCount - 1} other due times around it.`;
  if (reason === NODE_GONE) {
    return { code: "missed", text: `It was missed: its node was away, and then lost this copy of the job.${others}`, next: SEE_NODES };
  }
  if (status === "missed") {
    const away = job.spec.class.everyNode ? "while its node is down, " : "";
    const cause = `nothing could start it in time (as ${away}in an outage, or a pause of the cluster or its queue)`;
    const text = `It was missed: ${cause}, and ${instead[job.spec.class.misfire.policy]}.`;
    return { code: "missed", text: text + others, next: again };
  }
  if (status === "unknown") {
    if (reason === "restore") {
      const text = `It may have run before the backup was restored: nobody can tell.${others}`;
      return { code: "unknown", text, next: again };
    }
    const end = `how it ended${reason === "" ? "" : `: ${reason}`}`;
    const text = `It started, and nobody knows ${end}. It runs at most once, so it was not tried again.`;
    return { code: "unknown", text, next: `\`pawl execution get ${executionId}\` shows where it ran` };
  }
  if (isSkipNote(reason)) return ofSkipped(id, reason);
  if (reason === "overlap" && beside !== undefined && !hadStarted(beside, run.scheduledAtMs)) {
    const { waitingFor: wait, startAtMs, endAtMs } = beside;
    const since = startAtMs !== undefined ? `started at ${clock.at(startAtMs)}` : endAtMs === undefined ? "still waits" : "never started";
    const cause = wait === undefined ? "" : wait.text.startsWith("waits ") ? wait.text.slice("waits".length) : `: ${wait.text}`;
    const which = `The one of ${clock.at(beside.scheduledAtMs)} ${since}${cause}`;
    const next = wait === undefined ? `\`pawl execution get ${beside.executionId}\` shows that run` : steps[wait.reason](job);
    return { code: "skipped", text: `It was skipped, since the run before it was still waiting to start. ${which}.${others}`, next };
  }
  if (reason === "overlap") {
    const which = beside === undefined ? "" : ` The one of ${clock.at(beside.scheduledAtMs)} ran ${ranUntil(beside, clock)}.`;
    const next = `\`pawl job update ${id} --overlap queue\` lets it wait instead`;
    return { code: "skipped", text: `It was skipped, since the run before it was not over.${which}${others}`, next };
  }
  if (reason === "capacity") {
    const text = "It was skipped: as many executions as the cluster can hold had not ended.";
    return { code: "skipped", text: text + others, next: again };
  }
  const text = reason === "upstream" ? `It was skipped: ${deadEnd(job.upstreams ?? [])}.` : `It was skipped: ${reason}.`;
  return { code: "skipped", text, next: `\`pawl job graph ${id}\` shows what it runs after` };
}

/** A run only has the start of its last attempt, so one that was retried counts as started. */
export function hadStarted({ attempt, startAtMs }: ExecutionView, atMs: number): boolean {
  return startAtMs === undefined ? attempt > 0 : attempt > 1 || startAtMs <= atMs;
}

const wanted = { success: "succeeds", failure: "fails", completion: "ends" } as const;
const outcomes: Readonly<Partial<Record<ExecutionViewStatus, string>>> = {
  completed: "succeeded", failed: "failed", unknown: "ended with an unknown outcome", cancelled: "was cancelled", missed: "was missed",
  skipped: "was skipped",
};

/** Why a job that runs after others can never run. */
function deadEnd(upstreams: readonly UpstreamView[]): string {
  const culprit = upstreams.find(({ on, status, isOver }) => isOver && !countingStatuses[on].includes(status ?? ""));
  if (culprit === undefined) return "the jobs that it runs after will never end as it needs them to";
  const { jobId, on, status } = culprit;
  return `it runs when ${jobId} ${wanted[on]}, but ${jobId} ${(status && outcomes[status]) ?? "never ran"} and won't run again`;
}

const countingStatuses: Readonly<Record<UpstreamView["on"], readonly string[]>> = {
  success: ["completed"], failure: ["failed", "unknown"], completion: ["completed", "failed", "unknown", "cancelled"],
};

const instead = {
  fire_once: "one run stands for all that were missed",
  fire_all: "there were more than the job catches up on",
  skip: "the job does not catch up on what is that old",
} as const;

function ranUntil({ endAtMs }: ExecutionView, clock: Facts["clock"]): string {
  return endAtMs === undefined ? "still" : `until ${clock.at(endAtMs)}`;
}

function isOverdue({ nowMs }: Facts, dueAtMs: number): boolean {
  return nowMs - dueAtMs > limits.aboutToStartMs;
}

/** Of something that has been due since `dueAtMs` and has not started. */
export function ofWait(facts: Facts, waitingFor: WaitingFor | undefined, dueAtMs: number): Told {
  const { job } = facts;
  // The rows only know that it waits once the replicated clock has reached its due time.
  const wait = waitingFor ?? job.blockers?.map(asWait)[0];
  if (wait === undefined && isOverdue(facts, dueAtMs)) {
    const text = "It is due and is waiting for its turn. An older run may have reserved its concurrency key, its queue or a node.";
    return { code: "waiting", text, next: "`pawl execution ls --status queued` and `pawl top` show what else is waiting" };
  }
  if (wait === undefined) {
    return { code: "waiting", text: "It is due and about to start.", next: `\`pawl job get ${job.jobId}\` shows how it goes on` };
  }
  const { reason, text } = wait;
  const begin = reason === "upstream" ? "It" : text.startsWith("waits ") ? "It is due, but" : "It is due, but waits:";
  const blocker = job.blockers?.find((each) => each.text === text);
  return { code: "waiting", text: `${begin} ${text}.`, next: blocker === undefined ? steps[reason](job) : stepFor(job, blocker) };
}

const steps: Readonly<Record<WaitingFor["reason"], (job: Facts["job"]) => string>> = {
  self: ({ jobId }) => `\`pawl job history ${jobId}\` shows what runs; \`pawl execution cancel\` ends it`,
  key: () => "`pawl execution ls --status running` shows what is running; `pawl execution cancel` stops a run that holds the key",
  queue: (job) => `\`pawl queue set ${queueOf(job)} --max-concurrent\` says how many may run at once`,
  rate: (job) => `\`pawl queue set ${queueOf(job)} --rate\` says how many may start`,
  paused: (job) => `\`pawl queue resume ${queueOf(job)}\` or \`pawl cluster resume\` ends the pause`,
  slot: () => "`pawl top` shows what is going on; `worker.slots` says how much a node runs at once",
  placement: () => SEE_NODES,
  upstream: ({ jobId }) => `\`pawl job graph ${jobId}\` shows how far they are`,
};
