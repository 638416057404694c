// The changes that concern a single run.

import type { StepWrite } from "../../definition/steps.ts";
import type { SavedProgress } from "../about.ts";
import type { RedriveSteps } from "../commandtypes.ts";
import type { PodWrite } from "../pods.ts";

export type RunChange =
  | { readonly kind: "cancel_execution"; readonly executionId: string }
  | { readonly kind: "wake"; readonly executionId: string }
  /** Saves a checkpoint. `token` is the counter part of the fencing token. */
  | ({ readonly kind: "save"; readonly executionId: string; readonly token: number } & SavedProgress)
  /** Only nodes send this, after checking the types of its fields. The reply's `refused` lists the writes that failed. */
  | { readonly kind: "store_steps"; readonly writes: readonly StepWrite[]; readonly session?: number }
  /** Only nodes send this, too. */
  | { readonly kind: "pod"; readonly write: PodWrite }
  /** Reruns a job's dead letter. If `executionId` is given, the dead letter must be that run's. */
  | {
      readonly kind: "redrive";
      readonly jobId: string;
      readonly executionId?: string | undefined;
      readonly steps?: RedriveSteps | undefined;
    }
  /** Dismisses a job's dead letter. */
  | { readonly kind: "put_aside"; readonly jobId: string; readonly executionId?: string | undefined; readonly reason: string };
