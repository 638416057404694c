// Types for the changes that affect a single run: a trigger with inputs, and a skip. Since state version 3.

import type { InputValues } from "../../definition/inputs.ts";

/** The half-open range [fromMs, toMs). */
export type SkipWindow = { readonly fromMs: number; readonly toMs: number };

/** Skips the first run in the window, or the next run if there is no window. With `isUndo`, removes the first skip instead. */
export type SkipChange = {
  readonly kind: "skip";
  readonly jobId: string;
  readonly window?: SkipWindow | undefined;
  readonly reason?: string | undefined;
  readonly isUndo?: boolean | undefined;
};

export type TriggerChange = {
  readonly kind: "trigger";
  readonly jobId: string;
  readonly inputs?: InputValues | undefined;
  readonly restart?: true;
  readonly keepsSignals?: true;
};

/** The leader's decision on a SkipChange. Even a refusal goes in the log, so the Idempotency-Key can be checked first (H11). */
export type SkipOrder =
  | { readonly add: number; readonly by: string; readonly reason: string }
  | { readonly remove: number }
  | { readonly refusal: string; readonly field?: string };

export type SkipView = {
  /** Undefined while the next due time is unknown, which happens if the interval is measured from the end of a run. */
  readonly atMs: number | undefined;
  readonly by: string;
  readonly reason: string;
  readonly askedAtMs: number;
};

/** Extra fields for a job whose upcoming runs are being skipped. `nextRunAtMs` is when it will next actually run, if known. */
export type Skipping = { readonly skips: readonly SkipView[]; readonly nextRunAtMs: number | undefined };

/** The reason to record for a manually skipped run. No built-in reason starts with its first word. */
export function skipNote({ by, reason }: Pick<SkipView, "by" | "reason">): string {
  return `by ${by}${reason === "" ? "" : `: ${reason}`}`;
}
