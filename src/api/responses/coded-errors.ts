// Presents an error that is one item of a larger response, such as a refused job of a bulk change.

import type { CodedError } from "../../base/errors.ts";

export type JobRefusal = { readonly job_id: string; readonly code: string; readonly message: string; readonly reason?: string };

export function presentRefusal(jobId: string, refusal: CodedError): JobRefusal {
  return { job_id: jobId, ...presentCodedError(refusal) };
}

export function presentCodedError({ code, message, reason }: CodedError): Omit<JobRefusal, "job_id"> {
  return { code, message, ...(reason !== undefined && { reason }) };
}
