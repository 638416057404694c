// A job's name and those above it, as JSON.

import type { Relatives } from "../../definition/actions.ts";

export function presentRelatives({ name, parent, ancestors }: Relatives): Record<string, unknown> {
  return {
    display_name: name,
    ...(parent?.jobId !== undefined && { belongs_to: { job_id: parent.jobId, display_name: parent.name, role: parent.role } }),
    ...(ancestors && { ancestors: ancestors.map(({ jobId, jobType, ...link }) => ({ job_id: jobId, job_type: jobType, ...link })) }),
  };
}
