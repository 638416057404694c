// Checks I21: every query reports a finished one-off job as ended, even before the job is archived.

import { findJob } from "../../src/jobs/apply/applychanges.ts";
import type { State } from "../../src/jobs/state.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import { demand } from "./oracle.ts";

export function finishedHaveEnded(state: State, where: string): void {
  const { jobs } = state;
  const finished = jobs.withFlag(jobFlags.finished, 1, jobs.rows.rowCount());
  demand(finished.length === jobs.pool.parkedCount, "I21", `${where}: ${finished.length} finished, ${jobs.pool.parkedCount} parked`);
  for (const job of finished) {
    const { jobId } = definitionOf(state, job);
    const hasEnded = findJob(state, jobId) === 0 && findEnded(state, jobId)?.status === "completed" && jobs.liveCount[job] === 0;
    demand(hasEnded && jobs.history(job) >= jobs.finishedFrom, "I21", `${where}: ${jobId} is finished and has not ended`);
    demand(state.cold.get(coldKeys.ended(jobId)) === undefined, "I21", `${where}: ${jobId} is finished and archived`);
  }
}
