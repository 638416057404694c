// Rewords the stored errors of batches and bulk operations for a response. The stored text itself can't be improved, because nodes of every
// version must store the same text.

import { reasonField, type CodedError } from "../../protocol/error-reasons.ts";

export const REWORDINGS: readonly (readonly [stored: RegExp, shown: string])[] = [
  [/^(depends_on: there is no job \S+); make it first$/, "$1; create it first"],
  [/^(\S+) may see this job, but not change it so$/, "$1 can see this job, but isn't allowed to make this change"],
  [/^there are (\d+) alerts, which is all that fit;/, "the limit of $1 alerts has been reached;"],
  [/^(\d+) jobs run after (\S+), which is all that can$/, "the limit of $1 jobs that run after $2 has been reached"],
  [/^(\S+) has as many jobs as it may have, (\d+);/, "the namespace $1 has reached its limit of $2 jobs;"],
  [/^(job \S+) has run and ended/, "$1 has already finished"],
  [/^(schedule\.calendar): no due time is left: all are on days off of /, "$1: no runs are left, because all fall on days off in "],
  [/^all (\d+) live executions are in use; retry when some have ended$/, "the limit of $1 unfinished runs was reached; try again later"],
];

export function shownRefusal(message: string): string {
  const [stored, shown] = REWORDINGS.find(([pattern]) => pattern.test(message)) ?? [];
  return stored === undefined || shown === undefined ? message : message.replace(stored, shown);
}

export type JobRefusal = { readonly job_id: string; readonly code: string; readonly message: string; readonly reason?: string };

export function presentRefusal(jobId: string, refusal: CodedError): JobRefusal {
  return { job_id: jobId, ...presentCodedError(refusal) };
}

export function presentCodedError(refusal: CodedError): Omit<JobRefusal, "job_id"> {
  return { code: refusal.code, message: shownRefusal(refusal.message), ...reasonField(refusal) };
}
