// Requests to change a single run, such as cancelling or waking it.

import type { JobSpec } from "../../definition/spec.ts";
import type { StepWrite } from "../../definition/steps.ts";
import type { SavedProgress } from "../about.ts";
import type { RedriveChoice } from "../commandtypes.ts";
import type { PodWrite } from "../pods/types.ts";
import type { WaitKind } from "../../definition/actions.ts";

/** `value` is JSON, or "" for none. With `executionId`, it goes to that run of the job. */
export type SignalChange = Readonly<Record<"jobId" | "topic" | "value", string>> & {
  readonly kind: "signal";
  readonly executionId?: string | undefined;
  readonly id?: string | undefined;
  readonly start?: JobSpec | undefined;
  readonly hold?: boolean | undefined;
};

export type RunChange =
  | SignalChange
  | { readonly kind: "cancel_execution"; readonly executionId: string }
  | { readonly kind: "wake"; readonly executionId: string; readonly wait?: string | undefined }
  | { readonly kind: "wake_job"; readonly jobId: string; readonly only?: WaitKind | undefined }
  /** Runs a group's summary again. */
  | { readonly kind: "summarize"; readonly jobId: string }
  /** Saves a checkpoint. `token` is the counter part of the fencing token. */
  | ({ readonly kind: "save"; readonly executionId: string; readonly token: number } & SavedProgress)
  /** Stores steps. Only nodes send this change, after validating its field types. The reply's `refused` lists the writes that failed. */
  | { readonly kind: "store_steps"; readonly writes: readonly StepWrite[]; readonly session?: number }
  /** Records a worker's report about an attempt's pod. Only nodes send this change. */
  | { readonly kind: "pod"; readonly write: PodWrite }
  /** Reruns a job's dead letter. If `executionId` is given, the dead letter must be that run's. */
  | ({ readonly kind: "redrive"; readonly jobId: string; readonly executionId?: string | undefined } & RedriveChoice)
  /** Dismisses a job's dead letter. */
  | { readonly kind: "put_aside"; readonly jobId: string; readonly executionId?: string | undefined; readonly reason: string };
