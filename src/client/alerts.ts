// API types for alerts.

import type * as answers from "../api/answers.ts";
import type * as schemas from "../api/schemas.ts";
import type { Override, Shape, WithHints } from "../protocol/derive.ts";

export type AlertEvent = Shape<typeof answers.alerts>[number]["on"][number];
/** The events that an alert reports. Every field in `match` must match, and * is a wildcard in `job_id`. */
export type Alert = WithHints<Shape<typeof schemas.alert>, AlertHints>;

type AlertHints = {
  /** How long after its due time a job counts as overdue. */
  after?: unknown;
  /** Events within this interval are batched into one message. Defaults to PT5M. */
  at_most_every?: unknown;
};

export type NewsEvent = AlertNews["events"][number];

/** The events in an alert message. `undelivered` says how many of them an earlier message failed to deliver, and why. */
export type AlertNews = NonNullable<Shape<typeof answers.execution>["news"]>;

export type AlertState = Override<Shape<typeof answers.alerts>[number], Required<Pick<Alert, "match">>>;
