// API types for alerts.

import type * as answers from "../api/answers.ts";
import type { Override, Shape } from "./derive.ts";

export type AlertEvent = Shape<typeof answers.alerts>[number]["on"][number];
/** The events that an alert reports. Every field in `match` must match, and * is a wildcard in `job_id`. */
export type Alert = {
  on: readonly AlertEvent[];
  /** How long after its due time a job counts as overdue. */
  after?: string;
  match?: { namespace?: string; job_id?: string; labels?: Readonly<Record<string, string>> };
  /** Events within this interval are batched into one message. Defaults to PT5M. */
  at_most_every?: string;
};

export type NewsEvent = AlertNews["events"][number];

/** The events in an alert message. `undelivered` says how many of them an earlier message failed to deliver, and why. */
export type AlertNews = NonNullable<Shape<typeof answers.execution>["news"]>;

export type AlertState = Override<Shape<typeof answers.alerts>[number], Required<Pick<Alert, "match">>>;
