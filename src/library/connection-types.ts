// The public type of a connection.

import type { AfterJson } from "../base/json-types.ts";
import type { JobSet } from "./job-set-types.ts";
import type { QueueHandle } from "./queue-types.ts";
import type { ErasedJobs, EraseOptions } from "./retention-types.ts";
import type { Schedule, ScheduleChanges, SetSchedulesOptions } from "./schedule-types.ts";
import type { CancelOptions, GroupHandle, JobDefinition, JobKey, JobReference, Pawl, PayloadOf, ResultOf } from "./types.ts";
import type { WorkflowCalls } from "./workflow-types.ts";

type NewerCancelOptions = {
  /** Keeps the key taken even if the job hasn't begun, and runs a failed workflow's `onCancel` even if its work may have been undone. */
  readonly final?: boolean | undefined;
  /** Changes nothing, and returns whether the job would be cancelled. */
  readonly dryRun?: boolean | undefined;
};

/** These overloads come first, so that `Parameters` and `bind` still see the last one of `Pawl`. */
type PawlWithCancelOptions = {
  /** Cancels the job with this key. With `running`, it also stops a running attempt. */
  cancel(job: JobDefinition, key: JobKey, options: CancelOptions & NewerCancelOptions): Promise<boolean>;
  /** Cancels the job with this id. With `running`, it also stops a running attempt. */
  cancel(job: string | JobReference, options: CancelOptions & NewerCancelOptions): Promise<boolean>;
} & Pawl;

/** What `connect` returns. New calls are added here, so that your own implementation of `Pawl` keeps compiling. */
export type PawlConnection = WorkflowCalls & PawlWithCancelOptions & NewerCalls;

type NewerCalls = {
  /**
   * Makes the named set of recurring jobs equal to this list: creates, updates and removes. Call it at every start, with a `version`.
   * A removed job's due runs still finish, and a paused job stays paused.
   */
  setSchedules<Jobs extends readonly JobDefinition[]>(
    name: string,
    schedules: { readonly [At in keyof Jobs]: { readonly job: Jobs[At] } & Schedule<Jobs[At]> },
    options?: SetSchedulesOptions,
  ): Promise<ScheduleChanges>;
  /** Ends the backoff, sleep or delay of the job with this key, without adding a run. Returns false if there is none to end. */
  wake(job: JobDefinition, key: JobKey): Promise<boolean>;
  /** Ends the backoff, sleep or delay of the job with this id, without adding a run. Returns false if there is none to end. */
  wake(job: string | JobReference): Promise<boolean>;
  /** Erases the data of the finished job with this key for good. Rejects if there is none, or if any of its data stays. */
  erase(job: JobDefinition, key: JobKey, options?: EraseOptions): Promise<ErasedJobs>;
  /** Erases the finished job with this id, or those in your namespace with a label like "user=42". It can be passed to `map`. */
  erase(job: string | JobReference | { readonly label: string }, options?: EraseOptions | number): Promise<ErasedJobs>;
  /** A queue of your namespace: the one with its name, or one named like "shop:mail". */
  queue(name: string): QueueHandle;
  /** The group that `enqueueMany(job, …, { key })` created. `then` types the summary's result, and finds it even if it has no worker. */
  group<Summary extends JobDefinition>(
    job: JobDefinition,
    key: JobKey,
    options?: { readonly then?: Summary },
  ): GroupHandle<ResultOf<Summary>>;
  /** The jobs of this type in your namespace, to count, list or change them. */
  jobs<Job extends JobDefinition>(job: Job): JobSet<AfterJson<PayloadOf<Job>>>;
  /** All jobs in your namespace. */
  jobs(): JobSet;
};
