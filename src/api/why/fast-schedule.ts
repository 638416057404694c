// Explains that a job's schedule is faster than its rate.

import { rateOf } from "../../definition/rate.ts";
import { isTimed } from "../../definition/spec.ts";
import type { JobView } from "../../jobs/views.ts";
import { outpaces } from "../../schedule/outpacing.ts";
import type { Cause } from "./facts.ts";

export function withFastSchedule(cause: Cause, { jobId, spec, nextDueAtMs }: JobView): Cause {
  const { rate, burst } = spec.class;
  if (rate === undefined || nextDueAtMs === undefined || spec.paused || !isTimed(spec.schedule)) return cause;
  if (!outpaces(spec.schedule, rateOf(rate, burst), nextDueAtMs)) return cause;
  return {
    ...cause,
    text: `${cause.text} Its schedule is faster than its rate of ${rate}, so its runs can't all start on time.`,
    next: `${cause.next}; \`pawl job update ${jobId}\` can slow its schedule or raise its rate`,
  };
}
