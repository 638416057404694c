// Fetches and shows the summary of last night's runs.

import { useMemo } from "preact/hooks";
import { capitalize } from "../../base/values.ts";
import type { FetchOptions } from "../app/api.ts";
import { useLoader } from "../app/use-query.ts";
import { iso, runsAround } from "../runs/finished-runs.ts";
import { failureCount, fetchWithRuns } from "./failing-jobs.ts";
import { live, nowMs } from "../app/live-stats.ts";
import { hasRecovered, describeTally, nightAt, describeNight, describeRecovery, tallyOf } from "./night-totals.ts";
import type { NightHours, NightTally } from "./night-totals.ts";
import { to } from "../app/router.ts";
import { zone } from "../app/preferences.ts";
import { nameOf } from "../app/job-names.ts";

const POLL_MS = 60_000;
/** The minimum time between refreshes, however often jobs fail or recover. */
const POLL_MIN_MS = 10_000;
const RUNS_MAX = 2_000;
/** The maximum number of failed jobs to check for recovery. All their ids must fit in one request. */
const CHECKED_MAX = 30;
const NAMED_MAX = 3;
const OTHERS = { unknown: "had a run with an unknown outcome", missed: "missed a run", warned: "had a warning" };

async function countNight(night: NightHours, options: FetchOptions) {
  const tallies: Record<string, NightTally> = {};
  for (const status of ["failed", ...Object.keys(OTHERS)]) {
    const { runs, isWhole } = await runsAround(status, night, RUNS_MAX, options);
    tallies[status] = tallyOf(runs, night, isWhole);
  }
  const ids = tallies["failed"]?.jobs.slice(0, CHECKED_MAX) ?? [];
  const recovered = (await fetchWithRuns(ids, options)).filter(hasRecovered).map(({ job_id: id }) => id);
  return { body: { fromMs: night.fromMs, tallies, recovered } };
}

export function LastNight() {
  const night = nightAt(nowMs.value, zone.value);
  const failures = useMemo(() => failureCount(live.peek()), [live.value === undefined, Math.floor(nowMs.value / POLL_MIN_MS)]);
  const { body, error } = useLoader(`night ${night.fromMs} ${failures}`, (options) => countNight(night, options), POLL_MS, true);
  const counted = body?.fromMs === night.fromMs ? body : undefined;
  const when = describeNight(night, nowMs.value);
  const label = <b>{nowMs.value < night.toMs ? "Tonight: " : "Last night: "}</b>;
  const failed = counted?.tallies["failed"];
  if (counted === undefined || failed === undefined)
    return (
      <p class="night">
        {label}
        {error === undefined ? "Counting…" : `The runs couldn't be counted: ${error}.`}
      </p>
    );
  const { tallies, recovered } = counted;
  const link = (status: string, tally: NightTally, what: string) => (
    <a class={status} href={to(["executions"], { status, from: iso(tally.dueFromMs), to: iso(night.toMs) })}>
      {capitalize(describeTally(tally))} {what}
    </a>
  );
  const all = failed.jobs.length;
  const isWhole = Object.values(tallies).every((tally) => tally.isWhole);
  return (
    <p class="night">
      {label}
      {all > 0 ? link("failed", failed, "failed") : failed.isWhole ? "No job failed" : "No failure was found"} {when}
      {all > 0 ? describeRecovery(recovered.length, all, failed.isWhole && all <= CHECKED_MAX) : ""}
      {recovered.slice(0, NAMED_MAX).map((id, i) => (
        <span key={id} class="recovered">
          {i === 0 ? " (" : ", "}
          <a href={to(["jobs", id])}>{nameOf(id)}</a>
          {i === recovered.length - 1 ? ")" : i === NAMED_MAX - 1 ? ", …)" : ""}
        </span>
      ))}
      .
      {Object.entries(OTHERS).map(([status, what]) => {
        const tally = tallies[status];
        return tally === undefined || tally.jobs.length === 0 ? null : <span key={status}> {link(status, tally, what)}.</span>;
      })}
      {isWhole ? "" : " There were too many runs to count them all."}
    </p>
  );
}
