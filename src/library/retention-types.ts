// The job library's types for the data of finished jobs.

type Duration = string | number;

/** How long a finished job's payload, result and output are kept. Each defaults to the namespace's, or else the cluster's retention. */
export type KeepSettings = {
  /** For a job that didn't fail. Its result stays for at least five minutes. */
  readonly completed?: Duration | undefined;
  /** For a job that failed. It can't be redriven afterward. */
  readonly failed?: Duration | undefined;
};

/** `erased` has the ids of the jobs, their descendants and their hooks. Only a dry run returns anything else. */
export type ErasedJobs = {
  readonly erased: readonly string[];
  /** The jobs that can't be erased now, such as unfinished ones. */
  readonly refused: readonly { readonly id: string; readonly message: string }[];
  /** The jobs that may be other people's too. `thorough` takes all but those whose id was "reused". */
  readonly left?: readonly { readonly id: string; readonly reason: "child" | "parent" | "item" | "summary" | "past_keep" | "reused" }[];
  /** Why more data may stay. */
  readonly warnings?: readonly string[];
};

export type EraseOptions = {
  /** Cancels the unfinished jobs first, and waits for their attempts and hooks. Use it to delete an account. */
  readonly cancel?: boolean | undefined;
  /** How long `cancel` waits, before the call rejects with `ErasureIncomplete`. Defaults to "1h". */
  readonly timeout?: Duration | undefined;
  /** Also erases the jobs' parents and summaries, which may serve other people too. */
  readonly thorough?: boolean | undefined;
  /** Changes nothing, and returns what would be erased, refused and left. */
  readonly dryRun?: boolean | undefined;
};

export type OutboxEraser = {
  /** Like `pawl.erase`. It comes after the earlier rows of the jobs with this label, and their later rows wait for it. */
  erase(jobs: { readonly label: string }, options?: Pick<EraseOptions, "cancel" | "thorough">): Promise<void>;
};
