// Estimates what the payloads in the database take, which a drop can't reach (H49). The dashboard asks often, so it reads only samples.

import type { BodyUse, DatabaseUse } from "../../jobs/space.ts";
import type { State } from "../../jobs/state.ts";
import { coldKeys } from "../../jobs/tables/cold.ts";
import { DefinitionWalk } from "../../jobs/tables/definitionrows.ts";
import { storedEnded } from "../../jobs/tables/endedrows.ts";
import { spaceLimits } from "../../limits/space.ts";
import { awaitsSummarizing, pageOf, type PageRows, type PagedSteps } from "../../planner/needs.ts";

/** Its multiples spread evenly, however few there are, and follow no pattern in the jobs. */
const GOLDEN_RATIO = 0.618_033_988_75;

export function* databaseUse(state: State): PagedSteps<DatabaseUse> {
  const { pool } = state.jobs;
  const waiting = yield* sampled(pool.count, (share) => {
    const first = pool.nextUsed(0);
    if (first === 0) return 0;
    const job = pool.nextUsed(first - 1 + Math.floor(share * (pool.end - first))) || first;
    return new DefinitionWalk(state).of(job).specJson.length;
  });
  const dead = yield* firstIds(coldKeys.deadLetters);
  // A recurring job's dead letter has no payload of its own.
  const deadLetters = yield* sampled(state.deadLetters, (share) => storedEnded(state, pick(dead, share))?.definition.length ?? 0);
  return { waiting, deadLetters, isMoving: pool.parkedCount > 0 || (yield* hasUnfiled(state)) };
}

function* hasUnfiled(state: State): PagedSteps<boolean> {
  for (const jobId of yield* firstIds(coldKeys.unfiledJobs)) if (!(yield* awaitsSummarizing(state, jobId))) return true;
  return false;
}

function* firstIds(prefix: string): PagedSteps<string[]> {
  const rows: PageRows = yield pageOf(prefix);
  return rows.map(([key]) => key.slice(prefix.length));
}

function pick(ids: readonly string[], share: number): string {
  return ids[Math.floor(share * ids.length)] ?? "";
}

/** `bytesAt` measures the job at a share of the way through them. */
function* sampled(jobs: number, bytesAt: (share: number) => number): PagedSteps<BodyUse> {
  let [count, bytes] = [0, 0];
  while (jobs > 0 && count < spaceLimits.samplesMax && bytes < spaceLimits.sampledMaxBytes) {
    bytes += bytesAt((++count * GOLDEN_RATIO) % 1);
    yield;
  }
  return { jobs, bytes: Math.round((jobs * bytes) / Math.max(1, count)) };
}
