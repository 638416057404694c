// What the model expects each of Pawl's views to show. A list has all the values that the manual allows.

import {
  awaitsResume,
  isPausable,
  copyOf,
  hasUpstream,
  isExecuting,
  isFinished,
  isOneOff,
  ownRuns,
  runsOnce,
  type Model,
  type Run,
} from "./model.ts";
import { moves, type MoveName } from "./moves.ts";

export type Views = Record<string, string | undefined>;
export type ExpectedViews = Record<string, string | readonly string[] | undefined>;

/** The state's name in the manual. */
export function stateOf(model: Model): string {
  const { job } = model;
  const [run] = ownRuns(model);
  if (job === undefined) return "expired";
  if (run !== undefined) return run.phase;
  if (job.isDeleted) return "cancelled";
  if (job.isDue) return "held";
  if (job.deadLetter !== undefined) return "dead letter";
  return isFinished(model) ? (job.outcome?.ending ?? "completed") : "scheduled";
}

function status(model: Model): string | string[] {
  const { job } = model;
  if (job === undefined) return "not_found";
  if (job.isDeleted) return "cancelled";
  if (isFinished(model)) return (runsOnce(model) && job.ending) || "completed";
  const idle = job.isPaused ? ["paused"] : hasUpstream(model) ? ["waiting", "scheduled"] : ["scheduled"];
  if (!runsOnce(model)) return idle;
  const isToCome = job.nextMs < Infinity || job.isDue;
  const statusOfRun = (run: Run): string => (isExecuting(run) ? "running" : awaitsResume(model, run) ? "paused" : "queued");
  return [...ownRuns(model).map(statusOfRun), ...(isToCome || job.isPaused ? idle : [])];
}

function result(model: Model): string | string[] | undefined {
  const { job } = model;
  if (job === undefined) return "not_found";
  if (!isOneOff(model)) return undefined;
  if (job.wasGivenUp && job.outcome?.ending !== "completed") return ["cancelled", job.outcome?.ending ?? "cancelled"];
  if (job.outcome !== undefined)
    return job.outcome.ending === "completed" && !job.outcome.isErased ? `payload ${job.outcome.payload}` : job.outcome.ending;
  const hasRun = ownRuns(model).some((run) => !run.isExtra && run.lastBecause !== "replaced");
  return job.isDeleted && !hasRun ? "cancelled" : "pending";
}

function why(model: Model): string | string[] {
  const { job } = model;
  if (job === undefined) return "not_found";
  const codes: string[] = ownRuns(model).map((run) =>
    isExecuting(run) ? "running" : run.phase === "sleeping" && run.untilMs < Infinity ? "sleeping" : "waiting",
  );
  const seemsCancelled = job.wasErased || job.wasGivenUp || (job.wasDeletedLate === true && job.lastEnding === "cancelled");
  if (job.isDeleted) return ["deleted", ...codes, ...(seemsCancelled ? ["cancelled"] : [])];
  if (job.inSet === "removed") return ["outside_window", ...codes];
  if (isFinished(model)) return job.ending === "cancelled" ? ["ended", "cancelled"] : "ended";
  if (job.isPaused) return ["paused", ...codes];
  if (job.isDue) return ["waiting", ...codes];
  return codes.length > 0 ? codes : hasUpstream(model) ? "waiting" : "not_due";
}

/** The API offers the actions that the job accepts, and that would change something. */
function actions(model: Model): string {
  const accepts = (name: MoveName): boolean => moves[name].apply(copyOf(model)) !== "refused";
  const isCopy = model.kind === "copy";
  const newest = ownRuns(model).at(-1);
  const isLastRun = runsOnce(model) && model.job?.nextMs === Infinity && !model.job.isDue && !(newest && isPausable(model, newest));
  const offers = {
    cancel: accepts("cancel") && !isCopy,
    cancel_run: ownRuns(model).some((run) => !run.isStopping),
    pause: accepts("pause") && !model.job?.isPaused && !isLastRun,
    put_aside: accepts("set aside"),
    redrive: accepts("redrive afresh"),
    resume: accepts("resume") && model.job?.isPaused,
    summarize: model.kind === "summary" && accepts("summarize"),
    trigger: accepts("trigger"),
    update: accepts("update") && !isCopy,
    wake: accepts("wake"),
  };
  return Object.entries(offers)
    .flatMap(([name, isOffered]) => (isOffered ? name : []))
    .join();
}

/** One name for each job, run or dead letter that the type's counts include. */
function counts(model: Model): string[] {
  const { job } = model;
  const counted = model.runs.filter((run) => !awaitsResume(model, run));
  const isDue = (run: Run): boolean => run.phase === "queued" || (run.phase === "sleeping" && run.untilMs === Infinity);
  const names = counted.map((run) => (isExecuting(run) ? "running" : isDue(run) ? "waiting" : run.phase));
  const all = (...own: string[]): string => [...names, ...own, ...(job?.deadLetter === undefined ? [] : ["failed"])].sort().join();
  if (job === undefined || job.isDeleted) return [all()];
  if (job.isPaused) return [all("paused")];
  const isAwaitingUpstream = hasUpstream(model) && ownRuns(model).length === 0;
  // A paused cluster holds the upstream job back too, so the job isn't due yet.
  if (job.isDue)
    return hasUpstream(model) && model.isClusterPaused ? [all("waiting"), isAwaitingUpstream ? all("scheduled") : all()] : [all("waiting")];
  return [job.nextMs < Infinity && (isAwaitingUpstream || !hasUpstream(model)) ? all("scheduled") : all()];
}

export function expectedViews(model: Model): ExpectedViews {
  const letter = model.job?.deadLetter;
  return {
    calls: model.calls.toSorted().join("; "),
    runs: model.runs.map((run) => (isExecuting(run) ? "running" : run.phase)).join(),
    deadLetter: letter === undefined ? "none" : letter.hasSteps ? "with steps" : "plain",
    status: status(model),
    result: result(model),
    why: why(model),
    counts: counts(model),
    actions: actions(model),
    alerts: Array.from({ length: model.alerts - model.alertsSent + 1 }, (_, more) => String(model.alertsSent + more)),
  };
}

export function differences(expected: ExpectedViews, seen: Views): string[] {
  return Object.entries(expected).flatMap(([view, values]) => {
    const allowed = [values].flat();
    if (values === undefined || !(view in seen) || allowed.includes(seen[view])) return [];
    return `${view} is "${seen[view]}", not "${allowed.join('" or "')}"`;
  });
}
