// The model's moves: actions that a caller takes, and events that happen to a job.

import {
  addRun,
  create,
  endRun,
  failAttempt,
  hasSchedule,
  hasUpstream,
  queueIfDue,
  isExecuting,
  isFinished,
  isGone,
  isHeld,
  isOneOff,
  mayKeepId,
  nextTimerMs,
  ownRuns,
  passTo,
  runsOnce,
  settings,
  suspend,
  timeOut,
  type Job,
  type Model,
  type Run,
} from "./model.ts";

/** How long a move takes: more than the time between two alerts, and never the same, so that no two timers coincide. */
export const moveMs = (writes: number): number => 10_007 + 13 * writes;
/** Long enough for the leader to notice that a worker is gone. */
const LOSS_MS = 40_000;
const LOSSES_MAX = 10;
/** Longer than any history is kept. */
const RETENTION_MS = 4_000 * 86_400_000;

type Move = {
  /** Whether the move makes sense here. An action that Pawl must refuse does. */
  readonly when?: (model: Model) => boolean;
  /** Changes the model. An action returns its reply's status, or "refused". */
  readonly apply: (model: Model) => string | void;
};

const executing = (model: Model): Run | undefined => model.runs.find(isExecuting);
const isQuietFor = (model: Model, ms: number): boolean => nextTimerMs(model) > model.nowMs + ms + moveMs(model.writes + 1);

function onUnfinished(act: (job: Job, model: Model) => string): Move {
  return { apply: (model) => (model.job === undefined || model.job.isDeleted || isFinished(model) ? "refused" : act(model.job, model)) };
}

function onAttempt(end: (model: Model, run: Run) => void): Move {
  return {
    when: (model) => executing(model) !== undefined,
    apply(model) {
      const run = executing(model) as Run;
      return run.phase === "overrunning" ? timeOut(model, run) : end(model, run);
    },
  };
}

function toggle(hold: "isClusterPaused" | "hasWorker", value: boolean): Move {
  return { when: (model) => model[hold] !== value, apply: (model) => void (model[hold] = value) };
}

function pauseQueue(who: "operator" | "owner"): Move {
  return {
    when: ({ queuePausedBy }) => !queuePausedBy.includes(who),
    apply: (model) => void Object.assign(model, { isQueuePaused: true, queuePausedBy: [...model.queuePausedBy, who] }),
  };
}

function resumeQueue(model: Model, who: "operator" | "owner"): string {
  model.queuePausedBy = model.queuePausedBy.filter((each) => each !== who);
  model.isQueuePaused = model.queuePausedBy.length > 0;
  return "resumed";
}

/** Ends the waiting runs, and lets each attempt in progress be its run's last. */
function retire(model: Model, because: "replaced" | "deleted"): void {
  for (const run of ownRuns(model).toReversed()) {
    run.wasDeleted ||= because === "deleted";
    if (!run.wasDeleted && run.failures + run.losses > 0) (model.job as Job).failuresInRow ??= run.failures;
    run.isWaived ||= !run.wasDeleted && !run.isStopping;
    if (run.lastBecause !== "replaced") run.lastBecause = because;
    if (!isExecuting(run)) endRun(model, run, "cancelled");
  }
}

function stop(model: Model, run: Run): void {
  if (run.phase === "overrunning") run.isStopping = true;
  else endRun(model, run, "cancelled");
}

function remove(job: Job, model: Model): string {
  job.wasDeletedLate = isFinished(model);
  Object.assign(job, { isDeleted: true, nextMs: Infinity, isDue: false, deadLetter: undefined, failuresInRow: undefined });
  retire(model, "deleted");
  return "cancelled";
}

const hasBegun = (run: Run): boolean => run.lastBecause !== "replaced" && (run.attempts > 0 || run.hasSteps);

/** A summary counts as a one-off job only once it no longer waits for its items. */
const hasOneRun = (job: Job, model: Model): boolean =>
  isOneOff(model) || (runsOnce(model) && job.nextMs === Infinity && !(job.isRepeated && job.isDue));

function cancel(job: Job, model: Model): string {
  // A summary that is due may or may not keep its id for an earlier run's sake.
  model.isUndecided ||= model.kind === "summary" && job.isDue && (job.deadLetter !== undefined || ownRuns(model).some(hasBegun));
  job.wasGivenUp ||= job.deadLetter !== undefined && isFinished(model);
  const [run, other] = ownRuns(model);
  const isLast = hasOneRun(job, model) && job.nextMs === Infinity && !job.isDue && !job.isDeleted && other === undefined;
  if (isLast && run !== undefined && isExecuting(run)) run.mayComplete = !run.isExtra || run.isRedrive === true;
  if (!mayKeepId(model) || !hasOneRun(job, model) || job.isDeleted) return remove(job, model);
  const letter = job.deadLetter;
  const hasWorked = letter !== undefined && (letter.hasSteps || letter.isExtra || letter.ending === "unknown" || model.hasHooks === true);
  job.idClaim = hasWorked ? "kept" : ownRuns(model).some(hasBegun) ? "undecided" : undefined;
  return remove(job, model);
}

/** Cancelling one job also ends its dead letter, unless its onCancel could undo something twice. */
function isCancellable(model: Model): boolean {
  const { job } = model;
  if (job === undefined || job.isDeleted) return false;
  const isOwn = model.kind !== "copy" && job.inSet !== "removed";
  return !isFinished(model) || (job.deadLetter !== undefined && isOwn && !(model.hasHooks && job.deadLetter.hasSteps));
}

function isBeingCancelled(model: Model): boolean {
  const [run, other] = ownRuns(model);
  const isLast = runsOnce(model) && model.job?.nextMs === Infinity && !model.job.isDue && other === undefined;
  return isLast && run?.isStopping === true && run.lastBecause !== "replaced" && !model.job?.isDeleted;
}

function nextHourMs({ nowMs }: Model): number {
  return (Math.floor(nowMs / settings.delayMs) + 1) * settings.delayMs;
}

function update(job: Job, model: Model): string {
  queueIfDue(model, job);
  job.payload = model.writes;
  return "updated";
}

function set(model: Model, inMs: number): string {
  const { job } = model;
  const nextMs = isOneOff(model) ? model.nowMs + inMs : nextHourMs(model);
  if (job === undefined || (isGone(model) && ownRuns(model).length === 0)) {
    // The manual says that the job waits for the attempt of the deleted job, but not whether it does for those of still earlier jobs.
    model.isUndecided ||= model.runs.length > 0;
    create(model, nextMs);
    return "submitted";
  }
  if ((!isOneOff(model) && model.kind !== "recurring") || (job.inSet !== undefined && !job.isDeleted)) return "refused";
  job.inSet = undefined;
  job.idClaim = undefined;
  job.wasGivenUp = false;
  const reply = job.isDeleted ? "submitted" : "replaced";
  if (job.isDeleted || isFinished(model)) job.isPaused = false;
  if (isOneOff(model) || job.isDeleted) {
    // A run that is due but hasn't started keeps its place in the queue.
    const keepsPlace = inMs === 0 && !job.isPaused && ownRuns(model).some((run) => run.attempts === 0 && !run.isExtra && !run.isRedrive);
    retire(model, "replaced");
    Object.assign(job, { isDeleted: false, wasSet: true, nextMs, isDue: false, outcome: undefined });
    if (keepsPlace) addRun(model, Object.assign(job, { nextMs: Infinity, payload: model.writes }));
  }
  update(job, model);
  return reply;
}

function redrive(model: Model, steps?: "resume" | "fresh"): string {
  const { job } = model;
  const letter = job?.deadLetter;
  if (job === undefined || letter === undefined) return "refused";
  // A changed payload gets a new idempotency key, which no hook has refunded.
  if (steps === undefined && (letter.hasSteps || (model.hasHooks && letter.payload === job.payload))) return "refused";
  if (steps === "resume" && letter.payload !== job.payload) return "refused";
  if (isOneOff(model) && job.wasSet && (job.outcome === undefined || ownRuns(model).length > 0)) return "refused";
  job.deadLetter = undefined;
  if (!letter.isExtra) job.outcome = undefined;
  addRun(model, job, { isRedrive: true, isExtra: letter.isExtra || !runsOnce(model), hasSteps: letter.hasSteps && steps === "resume" });
  return "redriven";
}

function setAside({ job }: Model): string {
  if (job?.deadLetter === undefined) return "refused";
  job.deadLetter = undefined;
  return "put_aside";
}

function endBackoffs(model: Model): string {
  const retrying = ownRuns(model).filter((run) => run.phase === "retrying" && run.untilMs < Infinity);
  for (const run of retrying) run.untilMs = Infinity;
  return retrying.length > 0 ? "woken" : "refused";
}

/** A call of `pawl.jobs(type)` does to each job what the single action does, and counts those that it changed. */
function inBulk(apply: Move["apply"]): Move {
  return { when: ({ kind }) => kind !== "copy", apply: (model) => `changed ${apply(model) === "refused" ? 0 : 1}` };
}

/** A filter starts no paused job. */
function unlessPaused(apply: Move["apply"]): Move["apply"] {
  return (model) => (model.job?.isPaused === true ? "refused" : apply(model));
}

/** Only these kinds come back under their id in the way that they were first created. */
const isWritable = (model: Model): boolean => ["one-off", "recurring"].includes(model.kind) || !isGone(model);

/** Without force, a resumed handler must reach its stored steps, and this one never does. */
const canRedrive = ({ job, hasHooks }: Model): boolean => job?.deadLetter?.hasSteps !== true || hasHooks === true;
const needsForce = ({ job, hasHooks }: Model): boolean => job?.deadLetter !== undefined && (job.deadLetter.hasSteps || hasHooks === true);

export const moves = {
  "enqueue again": {
    when: isWritable,
    apply(model) {
      const isUndecided = model.job?.idClaim === "undecided" || (mayKeepId(model) && isBeingCancelled(model));
      if (isUndecided && !ownRuns(model).some((run) => run.hasSteps)) return "refused";
      if (!isGone(model) || model.job?.idClaim !== undefined) return "kept";
      create(model, isOneOff(model) ? model.nowMs : nextHourMs(model));
      return "submitted";
    },
  },
  "enqueue unless unfinished": {
    when: (model) => isWritable(model) && (isOneOff(model) || model.kind === "recurring"),
    apply(model) {
      const { job } = model;
      const isUnfinished = job !== undefined && !isGone(model) && (job.nextMs < Infinity || job.isDue || ownRuns(model).length > 0);
      if ((isUnfinished && !isBeingCancelled(model)) || job?.deadLetter?.hasSteps) return "kept";
      set(model, 0);
      return "submitted";
    },
  },
  "declare in a set": {
    when: ({ kind }) => kind === "recurring",
    apply(model) {
      const isNew = isGone(model) || isFinished(model);
      if (isNew) create(model, nextHourMs(model));
      const job = Object.assign(model.job as Job, { inSet: "declared", nextMs: nextHourMs(model) });
      update(job, model);
      return "changed";
    },
  },
  "remove from the set": {
    when: ({ job }) => job?.inSet === "declared" && !job.isDeleted,
    apply(model) {
      const job = model.job as Job;
      // The misfire policy decides at once about times that have passed in a break.
      if (job.isDue) addRun(model, job);
      Object.assign(job, { inSet: "removed", nextMs: Infinity, isDue: false, isPaused: false });
      return "changed";
    },
  },
  set: { when: isWritable, apply: (model) => set(model, 0) },
  "set for later": { when: (model) => isOneOff(model) && isWritable(model), apply: (model) => set(model, settings.delayMs) },
  update: onUnfinished(update),
  cancel: { apply: (model) => (isCancellable(model) ? cancel(model.job as Job, model) : "refused") },
  "delete and stop": {
    apply(model) {
      const { job } = model;
      if (job === undefined || (isGone(model) && ownRuns(model).length === 0 && job.idClaim === undefined)) return "refused";
      job.idClaim = undefined;
      remove(job, model);
      for (const run of ownRuns(model)) stop(model, run);
      return "cancelled";
    },
  },
  "cancel and stop": {
    apply(model) {
      const { job } = model;
      if (job === undefined || (ownRuns(model).length === 0 && !isCancellable(model))) return "refused";
      cancel(job, model);
      for (const run of ownRuns(model)) stop(model, run);
      return "cancelled";
    },
  },
  "stop the run": { when: ({ runs }) => runs.length > 0, apply: (model) => stop(model, model.runs[0] as Run) },
  pause: onUnfinished((job, model) => {
    job.isPaused = true;
    if (hasSchedule(model)) job.isDue = false;
    return "paused";
  }),
  resume: onUnfinished((job, model) => {
    // The summary may or may not wait for a redrive of an item that failed while it was paused.
    model.isUndecided ||= model.kind === "group item" && job.isPaused && job.deadLetter !== undefined;
    job.isPaused = false;
    return "resumed";
  }),
  "pause the queue": pauseQueue("operator"),
  "pause its own queue": pauseQueue("owner"),
  "resume the queue": {
    when: ({ isQueuePaused }) => isQueuePaused,
    apply: (model) => resumeQueue(model, model.queuePausedBy.includes("operator") ? "operator" : "owner"),
  },
  "resume its own queue": {
    when: ({ isQueuePaused }) => isQueuePaused,
    apply: (model) => (model.queuePausedBy.includes("operator") ? "refused" : resumeQueue(model, "owner")),
  },
  "pause the cluster": toggle("isClusterPaused", true),
  "resume the cluster": toggle("isClusterPaused", false),
  trigger: {
    when: ({ runs }) => runs.length < 3,
    ...onUnfinished((job, model) => {
      const hasSteps = job.deadLetter?.hasSteps || ownRuns(model).some((run) => run.hasSteps && run.lastBecause !== "replaced");
      queueIfDue(model, job);
      if (hasSteps && hasOneRun(job, model) && (isOneOff(model) || !job.isDue)) return "refused";
      addRun(model, job, { isExtra: true });
      return "triggered";
    }),
  },
  wake: onUnfinished((job, model) => {
    const waiting = ownRuns(model).filter((run) => !isExecuting(run) && run.untilMs < Infinity);
    for (const run of waiting) run.untilMs = Infinity;
    if (waiting.length > 0) return "woken";
    if (!isOneOff(model) || job.nextMs === Infinity || job.isPaused || ownRuns(model).some((run) => run.lastBecause !== "replaced"))
      return "refused";
    job.nextMs = model.nowMs;
    return "woken";
  }),
  redrive: { when: canRedrive, apply: (model) => redrive(model) },
  "redrive and resume": { when: needsForce, apply: (model) => redrive(model, "resume") },
  "redrive afresh": { when: needsForce, apply: (model) => redrive(model, "fresh") },
  "set aside": { apply: setAside },
  "cancel all": inBulk(onUnfinished(cancel).apply),
  "wake all": inBulk(unlessPaused(endBackoffs)),
  "redrive all": { ...inBulk(unlessPaused(redrive)), when: (model) => model.kind !== "copy" && canRedrive(model) },
  "set aside all": inBulk(setAside),
  erase: {
    when: (model) => model.kind === "one-off" && model.runs.length === ownRuns(model).length && model.hooks.length === 0,
    apply(model) {
      const { job } = model;
      if (job === undefined || !(job.isDeleted || isFinished(model)) || model.runs.length > 0) return "refused";
      if (job.deadLetter?.hasSteps) return "refused";
      job.deadLetter = undefined;
      job.wasErased = true;
      job.outcome &&= { ...job.outcome, isErased: true };
      return "erased";
    },
  },
  summarize: {
    when: ({ kind }) => kind === "summary",
    apply(model) {
      const { job } = model;
      if (job === undefined || isGone(model) || ownRuns(model).length > 0) return "refused";
      job.isDue = job.nextMs === Infinity;
      job.isRepeated = job.isDue;
      return "summarizing";
    },
  },

  succeed: onAttempt((model, run) => endRun(model, run, "completed")),
  throw: onAttempt(failAttempt),
  "step and sleep": {
    ...onAttempt((model, run) => {
      // No step begins after a cancellation.
      if (run.wasDeleted !== true) Object.assign(run, { hasSteps: true, failures: 0 });
      suspend(model, run, "sleeping", settings.sleepMs);
    }),
    // After an error outside a step, a handler must first reach its stored steps, and this one never does.
    when: (model) => executing(model)?.phase === "running" && !(executing(model)?.hasSteps && executing(model)?.failures),
  },
  wait: { when: (model) => nextTimerMs(model) < Infinity, apply: (model) => passTo(model, nextTimerMs(model)) },
  "wait at a full table": {
    when: (model) => runsOnce(model) && !hasUpstream(model) && !isHeld(model) && model.runs.length === 0 && nextTimerMs(model) < Infinity,
    apply: (model) => passTo(model, nextTimerMs(model)),
  },
  "ignore the timeout": {
    // A handler with steps gets longer, which the model doesn't describe.
    when(model) {
      const timingOut = model.runs.filter((run) => run.phase === "running" && run.untilMs === nextTimerMs(model));
      return timingOut.length > 0 && timingOut.every((run) => !run.hasSteps);
    },
    apply: (model) => passTo(model, nextTimerMs(model), true),
  },
  expire: {
    when: (model) =>
      model.kind === "one-off" && (isFinished(model) || model.job?.isDeleted === true) && model.runs.length === 0 && !model.isClusterPaused,
    apply(model) {
      model.job = undefined;
      passTo(model, model.nowMs + RETENTION_MS);
    },
  },
  "lose the worker": {
    when: (model) => model.hasWorker && isQuietFor(model, LOSS_MS) && model.runs.every((run) => run.losses < LOSSES_MAX - 1),
    apply(model) {
      model.hasWorker = false;
      // Runs that are lost together end in any order, and the last one is the dead letter.
      model.isUndecided ||=
        model.isAtMostOnce && ownRuns(model).filter((run) => isExecuting(run) && run.lastBecause === undefined).length > 1;
      for (const run of model.runs.filter(isExecuting)) {
        run.losses++;
        // Losing a replaced run starts the job's count, but isn't a failure (H28l).
        if (run.lastBecause === "replaced" && !run.wasDeleted && !run.isStopping) (model.job as Job).failuresInRow ??= 0;
        if (model.isAtMostOnce && run.lastBecause !== "replaced") failAttempt(model, run, "unknown");
        else suspend(model, run, run.losses > 1 ? "retrying" : "queued");
      }
      passTo(model, model.nowMs + LOSS_MS);
    },
  },
  "start the worker": toggle("hasWorker", true),
} satisfies Record<string, Move>;

export type MoveName = keyof typeof moves;
export const attemptEnds: readonly MoveName[] = ["succeed", "throw", "step and sleep"];
const AFTER_REMOVAL = /^(?:declare|succeed|throw|step|wait$)| the (?:queue|cluster|worker)$/;
const names = Object.keys(moves) as MoveName[];

export function movesFrom(model: Model): MoveName[] {
  // The model doesn't describe a schedule that has run out, beyond how its runs end.
  const known = model.job?.inSet === "removed" ? names.filter((name) => AFTER_REMOVAL.test(name)) : names;
  return known.filter((name) => (moves[name] as Move).when?.(model) ?? true);
}

/** Makes a move, and lets everything happen that follows at once. Returns the reply that the model expects. */
export function play(model: Model, name: MoveName): string | undefined {
  model.calls = [];
  model.writes++;
  const { alerts } = model;
  const reply = moves[name].apply(model) ?? undefined;
  if (!model.isClusterPaused) model.alertsSent = alerts;
  passTo(model, model.nowMs + moveMs(model.writes));
  return reply;
}
