// Owns: the types of alerts as the API takes and returns them. Part of types.ts.

import type * as answers from "../api/answers.ts";
import type { Override, Shape } from "./derive.ts";

export type AlertEvent = Shape<typeof answers.alerts>[number]["on"][number];
/** Of what a job tells. All that is named in `match` has to fit; in its `job_id` * stands for any text. */
export type Alert = {
  on: readonly AlertEvent[];
  /** How long after its due time a job is overdue. */
  after?: string;
  match?: { namespace?: string; job_id?: string; labels?: Readonly<Record<string, string>> };
  /** What happens within this time is told together; PT5M when absent. */
  at_most_every?: string;
};

export type NewsEvent = AlertNews["events"][number];

/** `undelivered`: how many of these events an earlier message failed to deliver, and why. */
export type AlertNews = NonNullable<Shape<typeof answers.execution>["news"]>;

export type AlertState = Override<Shape<typeof answers.alerts>[number], Required<Pick<Alert, "match">>>;
