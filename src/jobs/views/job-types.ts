// The runs and workers of one job type.

/** A `due` job has no run yet, because it can't start. `failed` counts dead letters. */
export const typeCountNames = ["due", "queued", "running", "retrying", "sleeping", "failed"] as const;
export type TypeCounts = Record<(typeof typeCountNames)[number], number>;

/** `workerIds` names the first few of the `workers`. */
export type JobTypeView = Readonly<TypeCounts & { jobType: string; workers: number; workerIds: readonly string[] }>;
