// Shows a sample of the jobs that are due together, and how many more there are.

import type { Forecast } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { Link } from "../ui/page-layout.tsx";
import { nameOf } from "../app/job-names.ts";

type JobSampleProps = { readonly jobs: Forecast["busiest"][number]["jobs"]; readonly of: number; readonly noun?: string };

/** Returns the minutes that have more runs than the forecast's quietest minute. If there are none, returns just the first minute. */
export function peakMinutes<Minute extends { readonly count: number }>(
  minutes: readonly Minute[],
  forecast: Forecast | undefined,
): Minute[] {
  // Ignore the first and last minutes, because the forecast may cover only part of them.
  const whole = forecast?.steps.slice(1, -1) ?? [];
  const spanMs = Date.parse(forecast?.to ?? "") - Date.parse(forecast?.from ?? "");
  const baseline = whole.length > 0 && whole.length + 3 >= spanMs / 60_000 ? Math.min(...whole.map((step) => step.count)) : 0;
  const above = minutes.filter((minute) => minute.count > baseline);
  return above.length > 0 ? above : minutes.slice(0, 1);
}

function chainText(others: number, followers: number): string {
  const after = `+${followers.toLocaleString("en")} after`;
  return others === 0 ? `${after} it` : `+${others.toLocaleString("en")} on its schedule, ${after} them`;
}

export function JobSample({ jobs, of, noun = "start" }: JobSampleProps) {
  const more = of - jobs.reduce((sum, job) => sum + (job.followers === undefined ? 1 : job.count + job.followers), 0);
  return (
    <>
      {jobs.map(({ job_id: id, count: groupSize, followers }, i) => (
        <span key={id}>
          {i === 0 ? "" : ", "}
          <Link path={["jobs", id]}>{nameOf(id)}</Link>
          {followers === undefined ? null : <span class="soft"> ({chainText(groupSize - 1, followers)})</span>}
        </span>
      ))}
      {jobs.length > 0 && more > 0 ? <span class="soft"> and {count(more, `more ${noun}`)}</span> : null}
    </>
  );
}
