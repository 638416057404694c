// Everything that an application shows of one job. The job and its run are read at one moment, and an earlier run's failure stays apart.

import type { CountedStatus } from "../places.ts";
import type { OutcomeView, StepInProgress } from "../results.ts";
import type { HookName } from "../../base/abilities.ts";

/** An unfinished job has the status of its count, and any other that of its end. */
export type DetailsStatus = CountedStatus | "completed" | "failed" | "cancelled" | "unknown" | "missed" | "skipped";

export type HookDetails = {
  readonly name: HookName;
  readonly jobId: string;
  readonly status: DetailsStatus;
  readonly error: string | undefined;
  readonly waitingFor: string | undefined;
};

export type DetailsView = {
  readonly status: DetailsStatus;
  readonly payload: unknown;
  readonly isSuperseded: boolean;
  readonly createdAtMs: number;
  readonly dueAtMs: number | undefined;
  readonly startedAtMs: number | undefined;
  readonly firstStartedAtMs?: number | undefined;
  readonly finishedAtMs: number | undefined;
  readonly nextRunAtMs: number | undefined;
  readonly attempts: number | undefined;
  readonly error: string | undefined;
  readonly waitingFor: string | undefined;
  readonly parentId?: string | undefined;
  /** The rest needs executions:read. */
  readonly outcome?: OutcomeView | undefined;
  readonly progress?: string | undefined;
  readonly currentStep?: StepInProgress | undefined;
  readonly hook?: HookDetails | undefined;
  readonly deadLetter?: { readonly error: string; readonly failedAtMs: number; readonly isSuperseded: boolean } | undefined;
};
