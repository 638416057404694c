// The job library's types for the data of finished jobs.

type Duration = string | number;

/** How long a finished job's payload, result and output are kept. Each defaults to the namespace's, or else the cluster's retention. */
export type KeepSettings = {
  /** For a job that didn't fail. Its result stays for at least five minutes. */
  readonly completed?: Duration | undefined;
  /** For a job that failed. It can't be redriven afterward. */
  readonly failed?: Duration | undefined;
};

/** `erased` has the ids of the jobs and their hooks. `refused` has the jobs with the label that weren't erased, such as unfinished ones. */
export type ErasedJobs = {
  readonly erased: readonly string[];
  readonly refused: readonly { readonly id: string; readonly message: string }[];
  /** The jobs that keep their data, and that `thorough` would take. Absent if there are none. */
  readonly left?: readonly { readonly id: string; readonly reason: "child" | "parent" | "item" | "summary" | "past_keep" }[];
  /** Why the erasure may be incomplete. */
  readonly warnings?: readonly string[];
};

export type EraseOptions = {
  /** Also erases the jobs' relatives, and jobs that had the label until their `keep` passed. */
  readonly thorough?: boolean | undefined;
  /** Changes nothing, and returns what would be erased, refused and left. */
  readonly dryRun?: boolean | undefined;
};
