// The client's types for one run that differs: a trigger with inputs, and skipped runs.

import type * as answers from "../api/answers.ts";
import type { Shape } from "./derive.ts";

type Keyed = { readonly idempotencyKey?: string };

/** `inputs` must be among those that the job declares. */
export type TriggerOptions = Keyed & { readonly inputs?: Readonly<Record<string, string>> | undefined };

export type UnskipOptions = Keyed & {
  /** An instant, or a local time like "2027-01-01T03:00". By default, the next run, or the earliest skip. */
  readonly at?: string | undefined;
  /** For a local time; the job's own by default. */
  readonly timezone?: string | undefined;
};
export type SkipOptions = UnskipOptions & { readonly reason?: string | undefined };

/** An upcoming run that will be skipped. `at` is null while an interval that counts from the end has no next due time. */
export type Skip = Skipped["skips"][number];

/** All of the job's skips after the change, and its first run that isn't skipped. */
export type Skipped = Shape<typeof answers.skipped>;
