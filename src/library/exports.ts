// What the job library exports on every platform, apart from `connect`.

import { shareAcrossCopies } from "../base/brands.ts";
import { PawlError } from "../base/errors.ts";
import { GiveUp, Retry, StepError } from "../handler/errors.ts";
import { ErasureIncomplete, JobFailed } from "./errors.ts";

export { ErasureIncomplete, GiveUp, JobFailed, PawlError, Retry, StepError };
export type { ErrorCode, Outcome } from "../base/errors.ts";
export type { RetryOptions } from "../handler/errors.ts";
export type { StepContext, StepFunctions } from "../handler/workflow-types.ts";
export type {
  ReceivedSignal,
  StoredValue,
  WaitOptions,
  WorkflowStepContext,
  WorkflowStepOptions,
  WorkflowWait,
  WorkOutcome,
} from "../handler/workflow-types.ts";
export type * from "./workflow-types.ts";
export { defineJob, defineWorkflow } from "./define.ts";
export { jobItem } from "./groups.ts";
export { stopWork } from "./stop-work.ts";
export { toHandlers } from "./handlers.ts";
export type { AfterJson, JsonSafe, NotJson, StandardSchema } from "../base/json-types.ts";
export type * from "./connection-types.ts";
export type * from "./handler-types.ts";
export type * from "./job-set-types.ts";
export type * from "./queue-types.ts";
export type * from "./schedule-options.ts";
export type * from "./schedule-types.ts";
export type * from "./retention-types.ts";
export type * from "./types.ts";

shareAcrossCopies({ ErasureIncomplete, JobFailed, PawlError });
