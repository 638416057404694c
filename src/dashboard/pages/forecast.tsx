// The Forecast page: a heat map with a row per hour and a cell per minute, plus the busiest minutes and their jobs.

import { HOUR_MS, MINUTE_MS } from "../../base/duration.ts";
import { useQuery } from "../app/use-query.ts";
import { atMoment, clock, date } from "../format/timestamps.ts";
import { nowMs } from "../app/live-stats.ts";
import { JobSample, peakMinutes } from "../overview/job-sample.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Empty, Head, Section, QueryStatus } from "../ui/page-layout.tsx";
import { Time } from "../ui/timestamp.tsx";
import { navigate, currentRoute, to } from "../app/router.ts";
import { zone } from "../app/preferences.ts";
import type { Forecast as Coming, Queue } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";

const lengths = { "6": "6 h", "24": "24 h", "72": "3 days", "168": "7 days" } as const;

export function Forecast() {
  const chosen = currentRoute.value.query.get("hours") ?? "";
  const hours = Object.hasOwn(lengths, chosen) ? Number(chosen) : 24;
  const fromMs = Math.floor(nowMs.value / HOUR_MS) * HOUR_MS;
  const queue = currentRoute.value.query.get("queue") ?? "";
  const queueParam = queue === "" ? "" : `&queue=${encodeURIComponent(queue)}`;
  const result = useQuery<Coming>(`/forecast?to=${new Date(fromMs + hours * HOUR_MS).toISOString()}${queueParam}`, 15_000, true);
  const { body } = result;
  const busiest = body?.steps.reduce((most, step) => (step.count > most.count ? step : most), { at: "", count: 0 });
  return (
    <>
      <Head title="Forecast" below={<RangePicker hours={hours} queue={queue} />}>
        {result.status === 403 ? "Upcoming runs." : headline(body, busiest)}
      </Head>
      <QueryStatus asked={result} what="The forecast" />
      {body === undefined || busiest === undefined || busiest.count === 0 ? null : (
        <>
          <Minutes coming={body} fromMs={fromMs} hours={hours} most={busiest.count} />
          <Busiest coming={body} />
        </>
      )}
      {busiest?.count === 0 ? (
        <Empty>
          Nothing is due in this period. <a href={to(["new"])}>Create a job</a>
        </Empty>
      ) : null}
    </>
  );
}

function headline(body: Coming | undefined, busiest: { readonly at: string; readonly count: number } | undefined) {
  if (body === undefined || busiest === undefined) return "Loading…";
  if (busiest.count === 0) return "No upcoming runs.";
  const about = body.whole ? "" : "about ";
  const when = atMoment(Date.parse(busiest.at), nowMs.value, zone.value);
  const isTight = busiest.count > body.slots;
  return (
    <>
      Busiest {when}: {about}
      {count(busiest.count, "start")} in a minute.{" "}
      <span>
        The cluster has {count(body.slots, "slot")}
        {isTight ? ", so some runs may have to wait" : ""}.
      </span>
    </>
  );
}

function RangePicker({ hours, queue }: { readonly hours: number; readonly queue: string }) {
  const { body: queues = [] } = useQuery<Queue[]>("/queues", 60_000);
  const names = [...new Set([...queues.map(({ name }) => name), ...(queue === "" ? [] : [queue])])];
  const queueParam = (name: string): Record<string, string> => (name === "" ? {} : { queue: name });
  return (
    <p class="span left" role="group" aria-label="How far ahead">
      {names.length < 2 && queue === "" ? null : (
        <label class="ask">
          Queue{" "}
          <select
            value={queue}
            onChange={(event) => navigate(to(["forecast"], { hours: String(hours), ...queueParam(event.currentTarget.value) }))}
          >
            <option value="">all</option>
            {names.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
      )}
      {Object.entries(lengths).map(([name, label]) => (
        <a
          key={name}
          href={to(["forecast"], { hours: name, ...queueParam(queue) })}
          aria-current={Number(name) === hours ? "true" : undefined}
        >
          {label}
        </a>
      ))}
    </p>
  );
}

const CELL = 16;

type MinutesProps = { readonly coming: Coming; readonly fromMs: number; readonly hours: number; readonly most: number };

function Minutes({ coming, fromMs, hours, most }: MinutesProps) {
  const rows = new Map<number, { readonly minute: number; readonly at: string; readonly count: number }[]>();
  for (const step of coming.steps) {
    const since = Math.floor((Date.parse(step.at) - fromMs) / MINUTE_MS);
    const hour = Math.floor(since / 60);
    rows.set(hour, [...(rows.get(hour) ?? []), { ...step, minute: since % 60 }]);
  }
  const least = Math.min(...coming.steps.map((step) => step.count));
  // The scale is logarithmic, so that one spike doesn't make all other minutes look alike.
  const shade = (due: number): string =>
    (most === least ? 0.5 : 0.1 + 0.9 * (Math.log(due / least) / Math.log(most / least)) ** 2).toFixed(2);
  const levels = new Set([0, 1, 2, 3, 4].map((level) => Math.round(least * (most / least) ** (level / 4))));
  return (
    <figure class="minutes" aria-label={`Starts per minute for ${hours} hours, one hour per row`}>
      <figcaption class="key">
        Starts per minute
        {[...levels].map((due) => (
          <span key={due}>
            <i class={due > coming.slots ? "hot" : ""} style={{ opacity: shade(due) }} />
            {due.toLocaleString("en")}
          </span>
        ))}
        {most > coming.slots ? (
          <span>
            <i class="hot" />
            more starts than slots
          </span>
        ) : null}
      </figcaption>
      <div class="soft" aria-hidden="true">
        <span>Minute</span>
        <p>
          {[0, 10, 20, 30, 40, 50].map((minute) => (
            <span key={minute}>{clock(fromMs + minute * MINUTE_MS, zone.value).slice(2)}</span>
          ))}
        </p>
        <span>Total</span>
      </div>
      {Array.from({ length: hours }, (_, hour) => {
        const steps = rows.get(hour) ?? [];
        const atMs = fromMs + hour * HOUR_MS;
        const sum = steps.reduce((total, step) => total + step.count, 0);
        return (
          <div key={atMs}>
            <span class="soft">
              {clock(atMs, zone.value) === "00:00" || hour === 0 ? `${date(atMs, zone.value)} ` : ""}
              {clock(atMs, zone.value)}
            </span>
            <svg viewBox={`0 0 ${60 * CELL} 14`} preserveAspectRatio="none" role="img" aria-label={count(sum, "start")}>
              {steps.map(({ minute, at, count: due }) => (
                <rect
                  key={at}
                  class={due > coming.slots ? "hot" : ""}
                  x={minute * CELL + 1}
                  y="0"
                  width={CELL - 2}
                  height="14"
                  fill-opacity={shade(due)}
                >
                  <title>{`${clock(Date.parse(at), zone.value)}: ${count(due, "start")}`}</title>
                </rect>
              ))}
            </svg>
            <b>{sum.toLocaleString("en")}</b>
          </div>
        );
      })}
    </figure>
  );
}

function Busiest({ coming }: { readonly coming: Coming }) {
  const note = coming.whole ? "A chain counts in the minute of its first job" : "Estimated from a sample of the jobs";
  return (
    <Section title="Busiest minutes" note={note}>
      <DataTable class="stack" descending="Starts" names={["Due", "From now", "Starts", "Including"]}>
        {peakMinutes(coming.busiest, coming).map(({ at, count: due, jobs }) => (
          <tr key={at}>
            <td class="fit">
              <Time at={at} />
            </td>
            <td class="fit soft">
              <Time at={at} relative />
            </td>
            <td class="fit">
              <b>{due.toLocaleString("en")}</b> <span class="narrow">starts</span>
            </td>
            <td class="cut">
              <JobSample jobs={jobs} of={due} />
            </td>
          </tr>
        ))}
      </DataTable>
    </Section>
  );
}
