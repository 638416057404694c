// Finds the hook of a run that has ended. Nothing links the two, except the hook's id (H37).

import { hookFor, hookId } from "../../base/abilities.ts";
import { findJob } from "../apply/applychanges.ts";
import type { State } from "../state.ts";
import { findEnded } from "../tables/endedrows.ts";
import type { ExecutionView, HookView } from "../views.ts";
import type { RecordOf } from "./abouts.ts";
import { showLive, showRecord } from "./show.ts";

export function showHook(
  state: State,
  run: Pick<ExecutionView, "jobId" | "status">,
  sequence: number,
  recordOf: RecordOf,
): HookView | undefined {
  const name = hookFor(run.status);
  if (name === undefined) return undefined;
  const jobId = hookId(run.jobId, name, sequence);
  const job = findJob(state, jobId);
  if (job !== 0) {
    const { status, error, waitingFor } = showLive(state, state.jobs.liveHead[job] as number, jobId);
    return { name, jobId, status, error, waitingFor };
  }
  const ended = findEnded(state, jobId);
  if (ended === undefined) return undefined;
  const record = ended.ordinal === 0 ? undefined : recordOf(ended.ordinal);
  return { name, jobId, status: ended.status as HookView["status"], error: record && showRecord(state, record, jobId).error };
}
