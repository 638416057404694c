// The summary above a dependency graph: when its last job should finish, and which job is the slowest.

import type { ComponentChildren } from "preact";
import type { Estimate, JobTime } from "./estimates.ts";
import { nowMs } from "../app/live-stats.ts";
import { to } from "../app/router.ts";
import { isSlow } from "../runs/usual-duration.ts";
import { duration } from "../format/humanize.ts";
import { Time } from "../ui/timestamp.tsx";

const MINUTE_MS = 60_000;

type ChainTimeProps = { readonly estimate: Estimate | undefined; readonly slowest: JobTime | undefined };

export function ChainTime({ estimate, slowest }: ChainTimeProps): ComponentChildren {
  return (
    <p class="chain-time">
      {estimate && <Finish estimate={estimate} />} {slowest && <Slowest time={slowest} />}
    </p>
  );
}

function Finish({ estimate: { id, atMs, isUnderWay, overdue } }: { readonly estimate: Estimate }): ComponentChildren {
  const at = <Time at={new Date(Math.ceil(atMs / MINUTE_MS) * MINUTE_MS).toISOString()} worded />;
  return (
    <>
      <b>
        {isUnderWay ? id : `The next run of ${id}`} should finish {atMs - nowMs.value < MINUTE_MS && !overdue ? "within a minute" : at}
        {overdue && " or later"}.
      </b>{" "}
      This is an estimate from the usual run times{overdue && `, but ${overdue} is already taking longer`}.
    </>
  );
}

function Slowest({ time: { id, ms, isRunning, usual } }: { readonly time: JobTime }): ComponentChildren {
  return (
    <>
      The slowest job is <a href={to(["jobs", id])}>{id}</a>: {duration(ms)} {isRunning ? "so far" : "last time"}
      {usual && <span class={isSlow(ms, usual) ? "warned" : ""}>, usually {duration(usual.ms)}</span>}.
    </>
  );
}
