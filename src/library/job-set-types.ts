// The public types of `pawl.jobs`.

/** How many jobs are in each state. Each unfinished run counts, so a recurring or paused job can be in several. */
export type JobSetCounts = {
  /** Due later, or waiting for the items of their group. */
  readonly scheduled: number;
  /** Due, but not started yet. */
  readonly waiting: number;
  readonly running: number;
  /** Between two attempts. */
  readonly retrying: number;
  readonly sleeping: number;
  /** Paused by `pause()` or an operator. The jobs of a paused queue are waiting. */
  readonly paused: number;
  /** Dead letters: failed for good, and not yet redriven or set aside. */
  readonly failed: number;
};

/** A status that `counts()` counts, or that of a finished job. */
export type JobSetStatus = keyof JobSetCounts | "completed" | "cancelled";

/** How a run ended. It is "unknown" if the worker of an at-most-once run was lost. */
export type JobOutcome = "completed" | "failed" | "cancelled" | "unknown" | "missed" | "skipped";

/** A job and its current run. Of a recurring job, that is the newest run. A job that was set again has none until it is due. */
export type JobDetails<Payload = unknown, Result = unknown> = {
  /** As in `list()`. A job that was set again after it failed is "scheduled", and a cancelled one is "running" until its attempt ends. */
  readonly status: JobSetStatus | JobOutcome;
  /** An unfinished run's own, or else the job's. It is null once a finished job's data is removed. */
  readonly payload: Payload;
  /** The job has changed or run again since this run. If the run has ended, `payload` is missing. */
  readonly superseded?: boolean;
  readonly createdAt: Date;
  readonly dueAt?: Date;
  /** When the running or last attempt began. It is missing between attempts. */
  readonly startedAt?: Date;
  /** When the run's first step or wait began, if that was in an earlier attempt. A workflow's duration counts from here. */
  readonly firstStartedAt?: Date;
  readonly finishedAt?: Date;
  /** The next attempt, the end of a sleep, or else the next scheduled time. */
  readonly nextRunAt?: Date;
  /** How often the run's handler has started, which includes waking from a sleep. It is missing if unknown, as after a restore. */
  readonly attempts?: number;
  readonly progress?: unknown;
  /** The oldest step in flight, once it has run for a second. */
  readonly currentStep?: { readonly name: string; readonly startedAt: Date };
  /** What holds the job back, in words. */
  readonly waitingFor?: string;
  /** How the run really ended. It is "completed" for a job that was cancelled too late. */
  readonly outcome?: JobOutcome;
  readonly result?: Result;
  readonly resultOmitted?: string;
  /** Why the run didn't complete, or why its last attempt failed. */
  readonly error?: string;
  /** With `superseded`, the job was set again or changed since, so `payload` may not be the one that failed. */
  readonly deadLetter?: { readonly error: string; readonly failedAt: Date; readonly superseded: boolean };
  /** The hook that holds this job back, or else that of its run or dead letter. It is a job of its own. */
  readonly hook?: {
    readonly name: "onFailure" | "onCancel";
    readonly id: string;
    readonly status: JobSetStatus | JobOutcome;
    readonly error?: string;
    readonly waitingFor?: string;
  };
  /** The workflow that called this job, or the job whose hook it is. */
  readonly parentId?: string;
};

/** Other values are ignored, so that `ids.map(pawl.status)` works. */
export type JobStatusOptions =
  | {
      /** Adds the payload, times, attempts, hook and parent. */
      readonly details?: boolean | undefined;
      /** Adds the run's output, which has the stack of each error. */
      readonly output?: boolean | undefined;
    }
  | Ignored;

/** Whatever a function gets when it is passed as a callback. */
type Ignored = NonNullable<unknown> | null | void;

/** What `list()` takes besides a filter. */
export type JobSetListOptions = {
  /** Gives each job its `details`. */
  readonly details?: boolean | undefined;
  /** Finished jobs go by when they finished, dead letters by when they failed, and others by when they were created. */
  readonly order?: "newest" | "oldest" | undefined;
  /** Ends the list after this many jobs. */
  readonly limit?: number | undefined;
  /** The `cursor` of the previous page's last job. It needs the same `order` and filter. */
  readonly after?: string | null | undefined;
};

/** A job, as `list()` yields it. */
export type JobSetEntry<Payload = unknown> = {
  /** For `pawl.cancel`, `pawl.wake`, `pawl.status` and `pawl.result`. */
  readonly id: string;
  readonly type: string;
  /** As a text. It is missing if the job has none, is part of a list or group, or has an id that was shortened to 128 characters. */
  readonly key: string | undefined;
  readonly status: JobSetStatus;
  /** As it is stored, so it can have the form of an earlier version of your code. It is null once a finished job's data is removed. */
  readonly payload: Payload;
  /** Why its last attempt failed. */
  readonly error: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
  /** With `details: true`. */
  readonly details?: JobDetails<Payload>;
  /** With `order`. Pass it as `after` to continue behind this job, from any process. */
  readonly cursor?: string;
};

/** Selects some jobs of the set. Without a filter, a call applies to all that it can. */
export type JobSetFilter<Status extends JobSetStatus = never> = {
  readonly status?: Status;
  /** Only jobs that have all of these labels. */
  readonly labels?: Readonly<Record<string, string>>;
};

/** Selects some dead letters. */
export type DeadLetterSetFilter = JobSetFilter<"failed"> & {
  /** Only the job with this id. */
  readonly id?: string;
  /** Only those whose error contains this text, in any case. */
  readonly error?: string;
};

type ListFilter = (JobSetFilter<JobSetStatus> & { readonly id?: string }) | DeadLetterSetFilter;

/** What a bulk call did. */
export type JobSetChange = {
  /** How many jobs it changed. */
  readonly changed: number;
  /** How many of the selected jobs it couldn't change. */
  readonly refused: number;
  /** The first ten of those, with the reason. */
  readonly refusals: readonly { readonly id: string; readonly code: string; readonly message: string }[];
  /** The first ten changes that may repeat or undo work. They are also logged. */
  readonly warnings?: readonly { readonly id: string; readonly message: string }[];
  /** How many more it cancelled during an attempt that still runs. They aren't retried, and count as completed if that completes. */
  readonly leftRunning?: number;
  /** The summaries that run because the call cancelled their last items. `ids` has the first ten. */
  readonly releasedSummaries?: { readonly count: number; readonly ids: readonly string[] };
};

type DryRunOption = {
  /** Changes nothing, and counts the selected jobs in `changed`. The real call can still refuse some of them. */
  readonly dryRun?: boolean | undefined;
};

type CancelSettings = {
  readonly running?: boolean | undefined;
  /** Keeps the keys taken. Without a `status`, it also cancels the jobs that have failed, and a failed workflow runs its `onCancel`. */
  readonly final?: boolean | undefined;
};

type RedriveSettings = {
  readonly steps?: "resume" | "fresh" | undefined;
  /** Also redrives jobs whose work may have been undone. */
  readonly force?: boolean | undefined;
  /** With `id`: resumes, and runs these failed steps or children again. */
  readonly retry?: readonly string[] | undefined;
};

/** What `pawl.jobs` returns. A change goes through the jobs that exist when it begins, and goes on even if your process exits. */
export type JobSet<Payload = unknown> = {
  /**
   * Exact. `{ completed: true }` adds the completed jobs that haven't expired. With a `status`, the other counts are 0. The first count of
   * a label reads all its jobs, and later ones are cheap enough to call every second.
   */
  counts(
    options?: (ListFilter & { readonly completed?: boolean | undefined }) | Ignored,
  ): Promise<JobSetCounts & { readonly completed?: number; readonly cancelled?: number }>;
  /** Fetches pages as you iterate. Without a status, it yields the unfinished jobs, and then the dead letters. */
  list(filter?: ListFilter & JobSetListOptions): AsyncIterable<JobSetEntry<Payload>>;
  /** Keeps the jobs from starting until you resume them. Runs that have begun continue, retries included. Later jobs aren't paused. */
  pause(filter?: Pick<JobSetFilter, "labels"> & DryRunOption): Promise<JobSetChange>;
  /** Lets paused jobs start again, also those that an operator has paused. */
  resume(filter?: Pick<JobSetFilter, "labels"> & DryRunOption): Promise<JobSetChange>;
  /** Continues dead letters, with their keys, steps and checkpoints. With `steps: "fresh"`, they start over. */
  redrive(options?: DeadLetterSetFilter & RedriveSettings & DryRunOption): Promise<JobSetChange>;
  /** Ends the backoffs of retrying jobs, without adding a run. To end sleeps or delays instead, pass their status. */
  wake(filter?: JobSetFilter<"retrying" | "sleeping" | "scheduled"> & DryRunOption): Promise<JobSetChange>;
  /** Cancels unfinished jobs, but no alerts, and with a `status` no recurring jobs. Running attempts go on, unless `running` is true. */
  cancel(options?: JobSetFilter<Exclude<keyof JobSetCounts, "failed">> & CancelSettings & DryRunOption): Promise<JobSetChange>;
  /** Takes dead letters off the list, without running them. The `reason` is stored with each run. */
  setAside(options?: DeadLetterSetFilter & { readonly reason?: string | undefined } & DryRunOption): Promise<JobSetChange>;
};
