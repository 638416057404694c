// Helpers that build job submissions with the `if_exists` option.

import type { JobSpec } from "../../src/definition/spec.ts";
import { BulkWriter, withMode, type CreateMode } from "../../src/jobs/bulk.ts";
import type { Plannable } from "../../src/planner/changes.ts";

const writer = new BulkWriter();

export function batchOf(mode: CreateMode, ...jobs: readonly (readonly [jobId: string, spec: JobSpec])[]): Plannable {
  for (const [jobId, spec] of jobs) writer.add(jobId, spec);
  return { kind: "create_many", batch: withMode(writer.take(), mode) };
}
