// Warns that a triggered run can overlap another. The warning comes from a local read after the change, so nothing is stored for it.

import { triggersOverlap } from "../../definition/overlap.ts";
import type { ChangeOrigin } from "../../jobs/views.ts";
import type { Backend } from "../backend.ts";
import { read } from "../reading.ts";
import type { Result } from "../registry.ts";
import { asRefusal } from "./change-result.ts";

export async function withOverlapWarning(backend: Backend, jobId: string, origin: ChangeOrigin, triggered: Result): Promise<Result> {
  // The run exists either way, so a failed read only costs the warning.
  const found = await read(backend, origin, { kind: "job", jobId }, "stale").catch((error: unknown) => void asRefusal(error));
  const job = found?.answer.job;
  if (job === undefined || !triggersOverlap(job.spec.class)) return triggered;
  const isApplied = Number(found?.headers["pawl-applied-index"]) >= Number(triggered.headers?.["pawl-applied-index"]);
  const ownRuns = isApplied ? (job.copies?.total ?? 1) : 0;
  if (job.runningCount <= ownRuns) return triggered;
  const warning =
    `another run of ${jobId} hasn't finished, and this one can run beside it, because only scheduled runs are skipped. ` +
    "To make triggered runs wait, set the job's max_concurrent to 1";
  return { ...triggered, body: { warning, ...(triggered.body as object) } };
}
