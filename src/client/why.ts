// Owns: the answer to "why did it not run?", as a client gets it.

import type { Static } from "typebox";
import type * as answers from "../api/answers.ts";
import type { Execution, ReadOptions } from "./types.ts";
import type { Override } from "./derive.ts";

export type Why = Override<Static<typeof answers.why>, { execution: Execution | null; waiting_for?: Execution["waiting_for"] }>;

export type WhyCode = Why["code"];

export type WhyOptions = ReadOptions & {
  /** An instant, or what the clocks of the zone show: "09:00" is today's. Absent: why does it not run now? */
  readonly at?: string | undefined;
  /** The job's own when absent. */
  readonly timezone?: string | undefined;
};
