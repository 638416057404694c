// API types for explaining why a job did or didn't run.

import type { Static } from "typebox";
import type * as answers from "../api/answers.ts";
import type { Execution, ReadOptions } from "./types.ts";
import type { Override } from "../protocol/derive.ts";

export type Why = Override<Static<typeof answers.why>, { execution: Execution | null; waiting_for?: Execution["waiting_for"] }>;

export type WhyCode = Why["code"];

export type WhyOptions = ReadOptions & {
  /** An instant or a local time; "09:00" means today. If omitted, the response explains why the job isn't running now. */
  readonly at?: string | undefined;
  /** Defaults to the job's time zone. */
  readonly timezone?: string | undefined;
};
