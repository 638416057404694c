// Says since when a job has been failing, names the change that came just before, and offers to roll it back.

import type { ComponentChildren } from "preact";
import { askPages, type FetchOptions } from "../app/api.ts";
import type { DeadLetter, Execution, Job } from "../app/types.ts";
import { useLoader, useQuery } from "../app/use-query.ts";
import { count } from "../../descriptions/humanize.ts";
import { Time } from "../ui/timestamp.tsx";
import { Changes } from "./diff.tsx";
import { isBad } from "./last-run.ts";
import { jobPath, RollbackButton } from "./rollback.tsx";
import { describeAuthor, describeFields, lastDecisiveRun, suspectChanges, timeOf } from "./timeline-entries.ts";
import type { HistoryProps } from "./timeline.tsx";

const PAGES_MAX = 5;

async function findRun(job: Job, query: Readonly<Record<string, string>>, options: FetchOptions): Promise<Execution | undefined> {
  const params = new URLSearchParams({ ...query, limit: "20" });
  const isEnough = (runs: readonly Execution[]): boolean => lastDecisiveRun(runs) !== undefined;
  const { body } = await askPages(`${jobPath(job)}/executions?${params.toString()}`, { ...options, pagesMax: PAGES_MAX, isEnough });
  return lastDecisiveRun(body);
}

/** The failures since the last success. History expires, so they are only exact if that success was found. */
type Streak = { readonly since: string | null | undefined; readonly failures: number; readonly isExact: boolean };

function useStreak(job: Job, runs: readonly Execution[]): Streak {
  const good = runs.findIndex(({ status }) => status === "completed");
  const loaded = (good < 0 ? runs : runs.slice(0, good)).filter(isBad);
  // The failures may go back further than the loaded runs. The job's dead letter has counted them.
  const isCut = good < 0 && loaded.length > 0;
  const letters = useQuery<DeadLetter[]>(isCut ? `/dead-letters?prefix=${encodeURIComponent(job.job_id)}&limit=1` : undefined);
  const letter = letters.body?.find(({ job_id: id, failures }) => id === job.job_id && failures >= loaded.length);
  // That count starts over when someone handles a failure, so check how the run before it ended.
  const earlier = useQuery<Execution[]>(letter && `${jobPath(job)}/executions?to=${letter.failing_since}&limit=100`, 0);
  if (letter === undefined || earlier.body === undefined)
    return { since: loaded.at(-1)?.end_time, failures: loaded.length, isExact: !isCut };
  const { failing_since: since, failures } = letter;
  const before = lastDecisiveRun(earlier.body.filter(({ end_time: end }) => (end ?? since) < since));
  return { since, failures, isExact: before !== undefined && !isBad(before) };
}

export function FailingSince({ job, recent, revisions: { body }, rollBack }: HistoryProps): ComponentChildren {
  const newest = lastDecisiveRun(recent);
  const failed = newest?.status === "failed" ? newest : undefined;
  const { since, failures, isExact } = useStreak(job, recent);
  const key = failed && body && job.revision > 1 ? `suspects ${failed.execution_id} ${body.revision}` : undefined;
  const load = async (options: FetchOptions) => ({
    body: failed ? await suspectChanges(body?.revisions ?? [], failed, (query) => findRun(job, query, options)) : [],
  });
  const [first, ...later] = useLoader(key, load, 0, true).body ?? [];
  if (failed === undefined || recent.length === 1) return null;
  const edits =
    body?.revisions.filter(({ revision, changes }) => changes.length > 0 && (revision ?? 0) > (first?.revision ?? Infinity)) ?? [];
  const isUntried = (later.at(-1)?.at ?? "") > timeOf(failed);
  return (
    <div class="since">
      <div>
        <p>
          <b>
            Failing since <Time at={since} />
          </b>
          {isExact ? ` (${count(failures, "run")})` : " or earlier"}
          {first && (
            <>
              , after {describeAuthor(first)} changed {describeFields(first)} <Time at={first.at} worded />
            </>
          )}
          .{edits.length === 0 ? "" : ` It has had ${count(edits.length, "more change")} since.`}
          {isUntried ? " No run has finished with the latest one." : ""}
        </p>
        {first && <Changes {...first} />}
      </div>
      {first?.revision && !isUntried ? <RollbackButton job={job} to={first.revision - 1} open={rollBack} /> : null}
    </div>
  );
}
