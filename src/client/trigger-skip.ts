// Client types for triggering a run with inputs and for skipping runs.

import type * as answers from "../api/answers.ts";
import type { Shape } from "../protocol/derive.ts";

type Keyed = { readonly idempotencyKey?: string };

/** `inputs` can only set inputs that the job declares. */
export type TriggerOptions = Keyed & {
  readonly inputs?: Readonly<Record<string, string>> | undefined;
  /** Cancels a one-off job's runs first. A workflow that has begun needs this. */
  readonly restart?: boolean | undefined;
  /** With `restart`, the new run gets the signals that the old one hasn't read. */
  readonly keep_signals?: boolean | undefined;
};

export type UnskipOptions = Keyed & {
  /** An instant, or a local time like "2027-01-01T03:00". Defaults to the next run (for an undo, the first skipped run). */
  readonly at?: string | undefined;
  /** The time zone to use if `at` is a local time. Defaults to the job's time zone. */
  readonly timezone?: string | undefined;
};
export type SkipOptions = UnskipOptions & { readonly reason?: string | undefined };

/** An upcoming run that will be skipped. `at` is null if the job uses `after_end` and its next time isn't known yet. */
export type Skip = Skipped["skips"][number];

/** Lists all runs that the job is now set to skip, and gives the first run that it won't skip. */
export type Skipped = Shape<typeof answers.skipped>;

/** The run ignores a later signal with the same `id`. */
export type SentSignal = { readonly topic: string; readonly value?: unknown; readonly id?: string | undefined };

export function triggerBody(options: TriggerOptions | undefined): object | undefined {
  const { inputs, restart, keep_signals } = options ?? {};
  return (inputs ?? restart ?? keep_signals) === undefined ? undefined : { inputs, restart, keep_signals };
}
