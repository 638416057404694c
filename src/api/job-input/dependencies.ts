// Validates a job's `depends_on` and `alert`, and converts them to and from JSON. The state machine checks that the jobs exist.

import { formatDuration, parseDuration } from "../../base/time.ts";
import type { AfterSpec, AlertSpec, WhenSpec } from "../../definition/spec.ts";
import { limits } from "../../limits.ts";
import type { AlertBody, DependsOnBody } from "../schemas.ts";
import { unprocessable } from "../../worker/payload.ts";

export function afterOf(upstreams: DependsOnBody): AfterSpec {
  const seen = new Set<string>();
  for (const [at, { job_id: jobId }] of upstreams.entries()) {
    if (seen.has(jobId)) throw unprocessable(`depends_on.${at}.job_id`, `${jobId} is listed twice`);
    seen.add(jobId);
  }
  return { kind: "after", upstreams: upstreams.map(({ job_id: jobId, on = "success" }) => ({ jobId, on })) };
}

export function alertOf({ on, after, match = {}, at_most_every: every }: AlertBody): AlertSpec {
  const isOverdue = on.includes("overdue");
  if (isOverdue && after === undefined)
    throw unprocessable("alert.after", "an overdue alert needs to know how late a run can be, like PT30M");
  if (!isOverdue && after !== undefined) throw unprocessable("alert.after", "only applies to an alert on overdue");
  const { job_id: jobId, job_type: jobType, skip_children: skipsChildren, ...rest } = match;
  return {
    kind: "alert",
    on: [...new Set(on)],
    ...(after === undefined ? {} : { overdueMs: boundedDuration(after, "alert.after", limits.overdueMinMs) }),
    match: { ...rest, ...(jobId === undefined ? {} : { jobId }), ...(jobType && { jobType }), ...(skipsChildren && { skipsChildren }) },
    everyMs: every === undefined ? limits.alertEveryDefaultMs : boundedDuration(every, "alert.at_most_every", limits.alertEveryMinMs),
  };
}

function boundedDuration(text: string, field: string, minMs: number): number {
  const ms = parseDuration(text, field);
  if (ms >= minMs && ms <= limits.timeoutMaxMs) return ms;
  throw unprocessable(field, `must be between ${formatDuration(minMs)} and ${formatDuration(limits.timeoutMaxMs)}`);
}

/** Returns the fields in request form, or an empty object for a time-based job. */
export function presentFollowing(when: WhenSpec): { depends_on?: DependsOnBody; alert?: AlertBody } {
  if (when.kind === "after") return { depends_on: when.upstreams.map(({ jobId, on }) => ({ job_id: jobId, on })) };
  return when.kind === "alert" ? { alert: presentAlert(when) } : {};
}

function presentAlert({ on, overdueMs, match: { jobId, namespace, labels, jobType, skipsChildren }, everyMs }: AlertSpec): AlertBody {
  const match = {
    ...(namespace === undefined ? {} : { namespace }),
    ...(jobId === undefined ? {} : { job_id: jobId }),
    ...(labels === undefined ? {} : { labels: { ...labels } }),
    ...(jobType === undefined ? {} : { job_type: jobType }),
    ...(skipsChildren && { skip_children: true }),
  };
  const after = overdueMs === undefined ? {} : { after: formatDuration(overdueMs) };
  return { on: [...on], ...after, match, at_most_every: formatDuration(everyMs) };
}

/** Rejects any change to `depends_on`. Keeping that field fixed makes dependency cycles impossible. */
export function checkUnchanged(upstreams: DependsOnBody | null, current: WhenSpec | undefined): void {
  const canonical = (each: AfterSpec): string =>
    each.upstreams
      .map(({ jobId, on }) => `${jobId}:${on}`)
      .sort()
      .join(" ");
  const was = current?.kind === "after" ? canonical(current) : "";
  if ((upstreams === null ? "" : canonical(afterOf(upstreams))) === was) return;
  throw unprocessable("depends_on", "a job's upstream jobs can't be changed; delete the job and create it again");
}
