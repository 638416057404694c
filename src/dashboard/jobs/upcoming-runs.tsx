// Shows a job's upcoming and skipped runs.

import { useState } from "preact/hooks";
import { useNextRun } from "../editor/previews.ts";
import { NextTimes, RunTimes, type PlannedRun } from "../editor/schedule-preview.tsx";
import { nowMs } from "../app/live-stats.ts";
import { skipRun, undoSkip } from "../actions/trigger-skip.ts";
import { jobPath } from "../actions/actions.ts";
import { useQuery } from "../app/use-query.ts";
import type { Job } from "../app/types.ts";
import { fromNow } from "../../descriptions/humanize.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { QueryStatus, Section } from "../ui/page-layout.tsx";
import { Time } from "../ui/timestamp.tsx";
import { triggerAction } from "../actions/offered-actions.ts";

type JobProps = { readonly job: Job };

export function OneRunButtons({ job }: JobProps) {
  const withInputs = job.inputs && triggerAction(job, {});
  const next = useNextRun(job);
  // An event's time doesn't tell whether its run is the next one.
  const isNextSkipped = job.skips?.some(({ at, is_event: isEvent }) => isEvent || at === null || next === undefined || at <= next);
  const hasNext = next !== undefined || (job.schedule?.after_end === true && job.running > 0);
  const canSkip = hasNext && !isNextSkipped && job.depends_on === undefined && job.alert === undefined;
  const shared = { ids: [job.job_id], spaces: job.namespace };
  return (
    <>
      {withInputs === undefined ? null : <ActionButton action={withInputs} {...shared} />}
      {canSkip ? <ActionButton action={skipRun(undefined, next)} {...shared} /> : null}
    </>
  );
}

export function NextRuns({ job }: JobProps) {
  const [isChoosing, setChoosing] = useState(false);
  const { job_id: id, schedule, next_run: next } = job;
  if (schedule === null || job.status === "paused") return null;
  if (schedule.after_end === true)
    return (
      <Section title="Next run">
        <NextAfterEnd job={job} />
      </Section>
    );
  if (next === null) return null;
  const mark = (run: PlannedRun) => {
    const at = run.event_time ?? run.at;
    if (job.skips?.some((skip) => skip.at === at) === true) return <span class="skipped">will be skipped</span>;
    return isChoosing && <ActionButton action={skipRun(at)} ids={[id]} spaces={job.namespace} look="small" />;
  };
  const toggle = (
    <button type="button" class="link soft" onClick={() => setChoosing(!isChoosing)}>
      {isChoosing ? "Done" : "Skip a run…"}
    </button>
  );
  return (
    <Section title="Next runs" more={toggle}>
      {(schedule.rrule ?? schedule.before ?? schedule.max_executions) ? (
        <NextEvents job={job} mark={mark} />
      ) : (
        <NextTimes schedule={schedule} job={id} mark={mark} />
      )}
    </Section>
  );
}

/** A preview can't know which events have had their run, or how many runs are left. */
function NextEvents({ job, mark }: Pick<JobProps, "job"> & Pick<Parameters<typeof RunTimes>[0], "mark">) {
  const from = new Date(Date.parse(job.last_run ?? "1970") + 1).toISOString();
  const result = useQuery<{ occurrences: PlannedRun[] }>(`${jobPath(job.job_id)}/occurrences?limit=5&from=${from}`);
  if (result.body === undefined) return <QueryStatus asked={result} what="Next runs" />;
  return <RunTimes runs={result.body.occurrences} zone={job.schedule?.timezone ?? "UTC"} mark={mark} />;
}

export function SkippedRuns({ job }: JobProps) {
  if (job.skips === undefined) return null;
  return (
    <Section title={`${job.skips[0]?.is_event ? "Events" : "Runs"} that will be skipped`}>
      <ol class="times">
        {job.skips.map(({ at, by, reason }) => (
          <li key={at}>
            <Time at={at} seconds none="The next run" />
            <span class="soft">{`by ${by}${reason === "" ? "" : `: ${reason}`}`}</span>
            <ActionButton action={undoSkip(at ?? undefined)} ids={[job.job_id]} spaces={job.namespace} look="small" />
          </li>
        ))}
      </ol>
    </Section>
  );
}

/** Shows only the next run of an `after_end` schedule, because each later run depends on when the previous run ends. */
function NextAfterEnd({ job: { next_run: next, schedule_text: text, status } }: Pick<JobProps, "job">) {
  if (next === null) return <p class="note soft">{status === "scheduled" ? `Due again ${text}.` : "None."}</p>;
  return (
    <>
      <ol class="times">
        <li>
          <Time at={next} seconds />
          <span class="soft">{fromNow(Date.parse(next), nowMs.value)}</span>
        </li>
      </ol>
      <p class="note soft">Then {text}.</p>
    </>
  );
}
