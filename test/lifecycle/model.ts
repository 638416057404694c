// What each action does to one job in each of its states. This is written from the manual, and imports nothing from Pawl.

export const kinds = ["one-off", "recurring", "group item", "summary", "chained", "copy"] as const;
export type Subject = { readonly kind: (typeof kinds)[number]; readonly isAtMostOnce: boolean; readonly hasHooks?: boolean };

const MINUTE_MS = 60_000;
/** The job's settings. `delayMs` is also the interval of its schedule, or of its upstream job's. */
export const settings = {
  attempts: 2,
  delayMs: 60 * MINUTE_MS,
  timeoutMs: 77 * MINUTE_MS,
  backoffMs: 89 * MINUTE_MS,
  sleepMs: 101 * MINUTE_MS,
};
const OVERRUN_MS = 30_000;
const FAILURES_REPORTED = Math.max(3, settings.attempts);

export type Ending = "completed" | "failed" | "unknown" | "cancelled";

export type Run = {
  /** Counts the jobs that have had this id. */
  readonly generation: number;
  /** A triggered run, or the redrive of one. */
  readonly isExtra: boolean;
  readonly isRedrive?: boolean;
  payload: number;
  phase: "queued" | "running" | "overrunning" | "retrying" | "sleeping";
  /** When the phase ends by itself. Infinity if the run could start now. */
  untilMs: number;
  attempts: number;
  failures: number;
  losses: number;
  hasSteps: boolean;
  /** Why the current attempt is the last. */
  lastBecause?: "replaced" | "deleted";
  wasDeleted?: boolean;
  /** Its job was cancelled during this attempt, and counts as completed if it completes. */
  mayComplete?: boolean;
  /** The run was stopped, but its handler goes on. */
  isStopping?: boolean;
  /** A set replaced it before anybody cancelled it, so it gets no hook. */
  isWaived?: boolean;
};

export type Job = {
  readonly generation: number;
  payload: number;
  /** The next scheduled time, or when the upstream job next ends. */
  nextMs: number;
  /** Its time has come, but it has no run for that yet. */
  isDue: boolean;
  isPaused: boolean;
  isDeleted: boolean;
  /** The status that a one-off job has once it is finished. */
  ending?: Ending;
  wasSet?: boolean;
  /** It was cancelled as a dead letter, so a view may show either ending. */
  wasGivenUp?: boolean;
  /** Whether a cancelled job's id stays taken. It is undecided until the attempt that was cancelled has ended. */
  idClaim?: "kept" | "undecided" | undefined;
  /** A summary that was asked to run again waits for its hook, as a one-off job does. */
  isRepeated?: boolean;
  /** Its revisions went with an erasure, and with them the record of a deletion. */
  wasErased?: boolean;
  /** How its latest run ended, even a triggered one. */
  lastEnding?: Ending;
  /** A finished job's deletion leaves no record. */
  wasDeletedLate?: boolean;
  /** It is in a set of schedules, or has been removed from one. */
  inSet?: "declared" | "removed" | undefined;
  /** Counted once a failing run has been replaced. */
  failuresInRow?: number | undefined;
  deadLetter?: (Pick<Run, "payload" | "hasSteps" | "isExtra"> & { readonly ending: Ending }) | undefined;
  /** How the run for a one-off job's current time ended. */
  outcome?: { readonly ending: Ending; readonly payload: number; readonly isErased?: true } | undefined;
};

export type Model = Subject & {
  nowMs: number;
  /** Each write has a payload of its own, which is this counter. */
  writes: number;
  job: Job | undefined;
  /** Unfinished runs, oldest first. */
  runs: Run[];
  /** By an operator, or by the application that owns it. */
  isQueuePaused: boolean;
  queuePausedBy: readonly ("operator" | "owner")[];
  isClusterPaused: boolean;
  hasWorker: boolean;
  /** The handler's calls during the last move. */
  calls: string[];
  /** The calls of hooks that haven't been able to start. */
  hooks: readonly string[];
  /** How many failures an alert must report, and how many of them it has had time to. */
  alerts: number;
  alertsSent: number;
  /** The manual doesn't say what happens here, such as which of two runs gets the one free place. The comparison ends. */
  isUndecided?: boolean;
};

export function newModel(subject: Subject): Model {
  const holds = { isQueuePaused: false, queuePausedBy: [], isClusterPaused: false, hasWorker: true };
  const lists = { runs: [], calls: [], hooks: [] };
  const model: Model = { ...subject, ...holds, ...lists, nowMs: 0, writes: 1, job: undefined, alerts: 0, alertsSent: 0 };
  create(model, settings.delayMs);
  return model;
}

export function copyOf(model: Model): Model {
  return { ...model, job: model.job && { ...model.job }, runs: model.runs.map((run) => ({ ...run })), calls: [] };
}

export const isOneOff = ({ kind }: Subject): boolean => kind === "one-off" || kind === "group item";
export const runsOnce = (subject: Subject): boolean => isOneOff(subject) || subject.kind === "summary";
export const mayKeepId = ({ kind }: Subject): boolean => kind === "one-off" || kind === "summary";
export const hasUpstream = ({ kind }: Subject): boolean => kind === "summary" || kind === "chained";
export const hasSchedule = ({ kind }: Subject): boolean => kind === "recurring" || kind === "copy";
export const isExecuting = ({ phase }: Run): boolean => phase === "running" || phase === "overrunning";
export const isHeld = (model: Model): boolean => model.isQueuePaused || model.isClusterPaused || !model.hasWorker;
export const ownRuns = ({ runs, job }: Model): Run[] => runs.filter((run) => run.generation === job?.generation);

export function isFinished(model: Model): boolean {
  return model.job?.nextMs === Infinity && !model.job.isDue && !model.job.isPaused && ownRuns(model).length === 0;
}

/** Whether the job has expired or was cancelled. Its id is then free, unless it has a claim to it. */
export function isGone(model: Model): boolean {
  return model.job === undefined || model.job.isDeleted || (isFinished(model) && model.job.ending === "cancelled");
}

export function create(model: Model, nextMs: number): void {
  model.job = { generation: model.writes, payload: model.writes, nextMs, isDue: false, isPaused: false, isDeleted: false };
}

export function addRun(model: Model, { generation, payload }: Job, fields: Partial<Run> = {}): void {
  const counts = { attempts: 0, failures: 0, losses: 0 };
  model.runs.push({ generation, payload, isExtra: false, phase: "queued", untilMs: Infinity, hasSteps: false, ...counts, ...fields });
}

/** A cancelled job keeps its id if its work may have had an effect. */
function decideId(model: Model, job: Job, run: Run, ending: Ending, getsHook: boolean): void {
  if (!mayKeepId(model)) return;
  const hasWorked = run.lastBecause !== "replaced" && (getsHook || run.hasSteps || ending === "completed" || ending === "unknown");
  const endsJob = ending === "cancelled" && !job.isDeleted && job.nextMs === Infinity && !job.isDue;
  if (hasWorked && (endsJob || job.idClaim === "undecided")) job.idClaim = "kept";
  if (job.idClaim === "undecided" && ownRuns(model).length === 0) job.idClaim = undefined;
}

export function endRun(model: Model, run: Run, ending: Ending): void {
  const { job } = model;
  model.runs = model.runs.filter((each) => each !== run);
  const getsHook = model.hasHooks === true && ending !== "completed" && (run.attempts > 0 || run.hasSteps) && !run.isWaived;
  if (getsHook) {
    model.hooks = [...model.hooks, `payload ${run.payload}, ${ending === "cancelled" ? "onCancel" : "onFailure"}`];
  }
  if (job?.generation !== run.generation) return;
  decideId(model, job, run, ending, getsHook);
  if (run.mayComplete && run.lastBecause !== "replaced" && ending === "completed") {
    Object.assign(job, { isDeleted: false, isPaused: false, idClaim: undefined });
  }
  if (!run.isExtra && run.lastBecause !== "replaced") job.outcome = { ending, payload: run.payload };
  job.lastEnding = ending;
  if (!run.isExtra || ending !== "cancelled") job.ending = ending;
  if (ending === "cancelled" && runsOnce(model) && !run.isExtra && run.lastBecause !== "replaced") job.deadLetter = undefined;
  // The summary has already run for the failure, and may or may not wait for a redrive.
  model.isUndecided ||= model.kind === "group item" && ending === "cancelled" && job.deadLetter !== undefined && isFinished(model);
  if (job.isDeleted || ending === "cancelled") return;
  job.deadLetter = ending === "completed" ? undefined : { payload: run.payload, hasSteps: run.hasSteps, isExtra: run.isExtra, ending };
  job.failuresInRow = undefined;
  if (ending !== "completed") model.alerts++;
}

/** Makes the run wait for another attempt, unless the one that has just ended was its last. */
export function suspend(model: Model, run: Run, phase: Run["phase"], forMs = Infinity): void {
  if (run.lastBecause !== undefined) return endRun(model, run, "cancelled");
  run.phase = phase;
  run.untilMs = model.nowMs + forMs;
}

export function failAttempt(model: Model, run: Run, ending: Ending = "failed"): void {
  const { job } = model;
  const isFinal = ++run.failures >= settings.attempts || model.isAtMostOnce;
  const owesOnCancel = model.hasHooks === true && run.hasSteps && run.wasDeleted === true && ending === "failed";
  if (run.isStopping || (owesOnCancel && isFinal)) return endRun(model, run, "cancelled");
  if (isFinal && (run.lastBecause ?? "deleted") === "deleted") return endRun(model, run, ending);
  if (job !== undefined && !run.wasDeleted && (job.failuresInRow !== undefined || run.lastBecause === "replaced")) {
    job.failuresInRow = (job.failuresInRow ?? 0) + 1;
    if (job.failuresInRow === FAILURES_REPORTED) model.alerts++;
  }
  suspend(model, run, "retrying", settings.backoffMs);
}

/** Nobody knows how far an attempt got before it timed out, which matters if there can't be another. */
export function timeOut(model: Model, run: Run): void {
  failAttempt(model, run, model.isAtMostOnce ? "unknown" : "failed");
}

export function nextTimerMs({ job, runs }: Model): number {
  return Math.min(job?.nextMs ?? Infinity, ...runs.map((run) => run.untilMs));
}

/** Lets time pass. With `isDeaf`, handlers ignore their timeout. */
export function passTo(model: Model, toMs: number, isDeaf = false): void {
  startRuns(model);
  while (nextTimerMs(model) <= toMs) {
    model.nowMs = Math.max(model.nowMs, nextTimerMs(model));
    const run = model.runs.find((each) => each.untilMs <= model.nowMs);
    // Runs that time out together end in any order, and the last one is the dead letter.
    const ending = ownRuns(model).filter((each) => isExecuting(each) && each.untilMs <= model.nowMs && each.lastBecause === undefined);
    model.isUndecided ||= ending.filter(({ failures }) => model.isAtMostOnce || failures + 1 >= settings.attempts).length > 1;
    if (run === undefined) becomeDue(model, model.job as Job);
    else if (run.phase === "running" && isDeaf) Object.assign(run, { phase: "overrunning", untilMs: model.nowMs + OVERRUN_MS });
    else if (isExecuting(run)) timeOut(model, run);
    else run.untilMs = Infinity;
    startRuns(model);
  }
  model.nowMs = toMs;
}

/** Whether scheduled times pass without getting a run, as in an outage. */
export function isInBreak(model: Model): boolean {
  return model.isQueuePaused || model.isClusterPaused || (hasSchedule(model) && !model.hasWorker);
}

function becomeDue(model: Model, job: Job): void {
  job.nextMs = runsOnce(model) ? Infinity : job.nextMs + settings.delayMs;
  // No time is skipped because of a replaced attempt (H28c). The manual doesn't say when it is for a run that waits behind one.
  const overlaps = ownRuns(model).some((run) => run.lastBecause !== "replaced");
  model.isUndecided ||= hasSchedule(model) && overlaps && ownRuns(model).some((run) => run.lastBecause === "replaced");
  const isDropped = hasSchedule(model) && (job.isPaused || (!isInBreak(model) && overlaps));
  // The upstream job catches up after the pause. Its end gets a run of its own only if the one that is due has started by then.
  model.isUndecided ||= model.kind === "chained" && model.isClusterPaused && job.isDue;
  if (!isDropped) job.isDue = true;
}

/** Gives a job that is due its run, which keeps the job's present payload. */
export function queueIfDue(model: Model, job: Job): void {
  if (!job.isDue || job.isPaused || isInBreak(model)) return;
  job.isDue = false;
  addRun(model, job);
}

/** An earlier job's attempt may still get a hook, which comes first. */
const awaitsHook = (model: Model): boolean =>
  model.hasHooks === true && isOneOff(model) && model.runs.some((run) => run.generation !== model.job?.generation && !run.isWaived);

/** A redrive that resumes has steps, but is under way only from its first attempt. */
const isUnderWay = (run: Run): boolean => run.hasSteps && run.attempts > 0;

/** A pause holds a scheduled run that hasn't begun. */
export const isPausable = ({ job }: Model, run: Run): boolean =>
  run.generation === job?.generation && run.attempts === 0 && !run.isExtra && !run.isRedrive;
export const awaitsResume = (model: Model, run: Run): boolean => model.job?.isPaused === true && isPausable(model, run);

function mustWait(model: Model, run: Run): boolean {
  if (awaitsHook(model)) return true;
  if (awaitsResume(model, run)) return true;
  const others = model.runs.filter((other) => other !== run && other.generation === run.generation);
  if (others.some((other) => other.lastBecause === "replaced")) return true;
  const ahead = others.filter((other) => isExecuting(other) || (isUnderWay(other) && !isUnderWay(run)));
  return !isOneOff(model) && ahead.length > 0;
}

function startRuns(model: Model): void {
  const isBusy = ownRuns(model).some((run) => !isOneOff(model) || run.lastBecause === "replaced");
  // A copy's hook can run on any node.
  if (!isHeld({ ...model, hasWorker: model.hasWorker || model.kind === "copy" })) {
    model.calls.push(...model.hooks);
    model.hooks = [];
  }
  const isBlocked = awaitsHook(model) || ((isOneOff(model) || model.job?.isRepeated === true) && model.hooks.length > 0);
  if (model.job !== undefined && !isBusy && !isBlocked) queueIfDue(model, model.job);
  for (const run of model.runs.filter((each) => each.untilMs === Infinity && !isHeld(model) && !mustWait(model, each))) {
    model.isUndecided ||= mustWait(model, run);
    Object.assign(run, { phase: "running", untilMs: model.nowMs + settings.timeoutMs, attempts: run.attempts + 1 });
    model.calls.push(`payload ${run.payload}, attempt ${run.attempts}`);
  }
}
