// Turns what the applications noted into figures, and compares those with the aims.

/** The name of the application whose jobs the members run. */
export const HTTP_JOBS = "http";

export type TrackedJob = {
  readonly calledAtMs: number;
  readonly isAtMostOnce: boolean;
  readonly startsAtMs: number[];
  returnedAtMs?: number;
  /** Set if the call succeeded. */
  id?: string | undefined;
  error?: string | undefined;
  /** The cluster says that it has ended. */
  hasEnded?: boolean;
};

/** A start counts from the beginning of the call that enqueued its job. "Later" jobs were enqueued after the fault's window. */
export type Figures = {
  readonly jobs: number;
  readonly longestCallMs: number;
  readonly failedCalls: number;
  readonly latestStartMs: number;
  readonly latestLaterStartMs: number;
  readonly repeated: number;
  /** Confirmed jobs that ended without running. For a broken worker, these are the dead letters. */
  readonly neverRan: number;
  readonly neverRanAtLeastOnce: number;
  readonly neverRanLater: number;
  /** Calls and confirmed jobs that were still waiting when the trial ended. Their times count up to then. */
  readonly stillWaiting: number;
};

/** The highest values that are acceptable. */
export type Aims = Partial<Figures>;

export type Outcome = {
  readonly fault: string;
  readonly network: string;
  readonly windowMs: number;
  readonly applications: Readonly<Record<string, Figures>>;
  /** For each health code that named the node, how long after the fault began it first did. */
  readonly healthMs: Readonly<Record<string, number>>;
};

export function isWaiting({ returnedAtMs, id, startsAtMs, hasEnded }: TrackedJob): boolean {
  return returnedAtMs === undefined || (id !== undefined && startsAtMs.length === 0 && hasEnded !== true);
}

export type TrialTimes = { readonly struckAtMs: number; readonly windowMs: number; readonly endAtMs: number };

export function figuresOf(all: readonly TrackedJob[], { struckAtMs, windowMs, endAtMs }: TrialTimes): Figures {
  // Earlier jobs count if the fault caught them on their way.
  const jobs = all.filter(({ returnedAtMs = endAtMs, startsAtMs: [startAtMs = endAtMs] }) => {
    return Math.max(returnedAtMs, startAtMs) >= struckAtMs;
  });
  const isLater = (job: TrackedJob): boolean => job.calledAtMs >= struckAtMs + windowMs;
  const startMs = (job: TrackedJob): number => (job.startsAtMs[0] ?? (isWaiting(job) ? endAtMs : job.calledAtMs)) - job.calledAtMs;
  const neverRan = jobs.filter((job) => job.hasEnded === true && job.startsAtMs.length === 0);
  return {
    jobs: jobs.length,
    longestCallMs: Math.max(0, ...jobs.map(({ calledAtMs, returnedAtMs = endAtMs }) => returnedAtMs - calledAtMs)),
    failedCalls: jobs.filter((job) => job.error !== undefined).length,
    latestStartMs: Math.max(0, ...jobs.map(startMs)),
    latestLaterStartMs: Math.max(0, ...jobs.filter(isLater).map(startMs)),
    repeated: all.filter((job) => job.startsAtMs.length > 1).length,
    neverRan: neverRan.length,
    neverRanAtLeastOnce: neverRan.filter((job) => !job.isAtMostOnce).length,
    neverRanLater: neverRan.filter(isLater).length,
    stillWaiting: jobs.filter(isWaiting).length,
  };
}

export type FaultAims = { readonly aims: Aims; readonly libraryAims?: Aims };

/** `aims` hold for all applications, and `libraryAims` for those that have workers. `scale` can stretch the times. */
export function missedAims(outcome: Outcome, { aims, libraryAims }: FaultAims, scale = (ms: number): number => ms): string[] {
  return Object.entries(outcome.applications).flatMap(([name, figures]) =>
    Object.entries({ ...aims, ...(name === HTTP_JOBS ? {} : libraryAims) }).flatMap(([figure, aim]) => {
      const [value, most] = [figures[figure as keyof Figures], figure.endsWith("Ms") ? scale(aim) : aim];
      return value > most ? `${outcome.fault}, ${name}: ${figure} is ${value}, and the aim is at most ${most}` : [];
    }),
  );
}
