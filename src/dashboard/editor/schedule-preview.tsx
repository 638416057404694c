// Previews a schedule's next runs and the effect of an imminent DST change. The server computes the times, so they match real runs.

import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { abortableAfter } from "../app/use-query.ts";
import { isNetworkError } from "../app/api.ts";
import { clock, date, isZone, moment, nextClockChange } from "../format/timestamps.ts";
import { lostSinceMs, nowMs } from "../app/live-stats.ts";
import type { FieldRefusal } from "./field-errors.ts";
import { zoneName as chosen } from "../app/preferences.ts";
import { fetchPreviews, settle, SHOWN_RUNS as SHOWN, type Schedule } from "./previews.ts";
import { duration, fromNow } from "../../descriptions/humanize.ts";
import { fieldErrorsOf, showPreviewErrors } from "./text-field.tsx";
import { Time } from "../ui/timestamp.tsx";
import { nodeNowMs } from "../app/node-time.ts";

type Times = {
  readonly key: string;
  readonly next: readonly string[];
  readonly events?: readonly string[] | undefined;
  readonly around: readonly string[];
  /** Undefined if the words name their own. */
  readonly zone?: string | undefined;
  /** Notes for the user, for example that a run is skipped because of a holiday. */
  readonly notes: readonly string[];
  /** The schedule in words. */
  readonly text?: string;
  readonly refusals?: readonly FieldRefusal[];
};

const AROUND_MS = 86_400_000;
const DST_NOTICE_MS = 14 * AROUND_MS;
const DEBOUNCE_MS = 200;

/** `job` is the job id, which determines the jitter offset and the value of H in cron. `hasWords` adds an English description. */
type NextTimesProps = {
  readonly schedule: Schedule;
  readonly job: string | undefined;
  readonly hasWords?: boolean;
  /** Renders extra content at the end of each row. */
  readonly mark?: ((run: PlannedRun) => ComponentChildren) | undefined;
};
export type PlannedRun = { readonly at: string; readonly event_time?: string | undefined };

export function NextTimes(props: NextTimesProps) {
  return (
    <div class="nexttimes">
      <Preview {...props} />
    </div>
  );
}

function Preview({ schedule, job, hasWords = false, mark }: NextTimesProps) {
  const key = JSON.stringify([schedule, job]);
  const [times, setTimes] = useState<Times>();
  // Refetch once the earliest previewed time has passed. A run that is due at once has always passed, so go by its event.
  const isPast = Date.parse((times?.events ?? times?.next)?.[0] ?? "") < nowMs.value;
  useEffect(() => {
    return abortableAfter(DEBOUNCE_MS, (signal) => {
      fetchTimes(schedule, job, signal).then(
        (found) => setTimes({ key, ...found }),
        // After a network error, keep showing the same times. The banner already reports the error.
        (error: unknown) =>
          signal.aborted || isNetworkError(error) || setTimes({ key, next: [], around: [], notes: [], refusals: fieldErrorsOf(error) }),
      );
    });
  }, [key, isPast, lostSinceMs.value]);
  const [isAtField, setAtField] = useState(false);
  useEffect(() => {
    if (!hasWords) return undefined;
    setAtField(showPreviewErrors(times?.refusals ?? []));
    return () => void showPreviewErrors([]);
  }, [times]);
  if (times === undefined) return <p class="note soft">Loading…</p>;
  if (times.refusals !== undefined)
    return (
      <p class="note failed" role="alert">
        {isAtField ? "None until you correct the schedule." : times.refusals.map(({ detail }) => detail).join("; ")}
      </p>
    );
  if (times.text === "At boot") return <p class="said-so">When a machine boots</p>;
  if (schedule.when !== undefined && times.next.length === 0 && times.text?.startsWith("Once")) return <p class="said-so">Immediately</p>;
  if (times.next.length === 0) return <p class="note failed">This schedule has no future runs.</p>;
  const { zone = chosen.value } = times;
  return (
    <>
      {hasWords ? <p class="said-so">{times.text}</p> : null}
      <RunTimes runs={times.next.map((at, index) => ({ at, event_time: times.events?.[index] }))} zone={zone} mark={mark} />
      {times.notes.map((note) => (
        <p class="note soft" key={note}>
          {note.charAt(0).toUpperCase() + note.slice(1)}.
        </p>
      ))}
      <ClockChange zone={zone} next={times.next} around={times.around} />
    </>
  );
}

export function RunTimes({
  runs,
  zone,
  mark,
}: { readonly runs: readonly PlannedRun[]; readonly zone: string } & Pick<NextTimesProps, "mark">) {
  // The first run for an event may be due at once, which is at any second.
  const hasSeconds = runs.some(({ at, event_time: event }, index) => !(index === 0 ? (event ?? at) : at).includes(":00.000"));
  const city = zone.replace(/^.*\//, "").replaceAll("_", " ");
  return (
    <ol class={mark === undefined ? "times" : "times marked"}>
      {runs.map((run) => (
        <li key={run.at}>
          <Time at={run.at} seconds={hasSeconds} />
          <span class="soft">{zone === chosen.value ? "" : `${moment(Date.parse(run.at), nowMs.value, zone, hasSeconds)} in ${city}`}</span>
          <span class="soft">{fromNow(Math.max(nowMs.value, Date.parse(run.at)), nowMs.value)}</span>
          {mark?.(run)}
          {(run.event_time ?? run.at) === run.at ? null : (
            <span class="soft event">
              for the event <Time at={run.event_time} worded />
            </span>
          )}
        </li>
      ))}
    </ol>
  );
}

async function fetchTimes(typed: Schedule, job: string | undefined, signal: AbortSignal): Promise<Omit<Times, "key">> {
  const { schedule, next = [], notes = [], ...preview } = await settle(typed, job, signal);
  const named = schedule.timezone ?? schedule.any_of?.find(({ timezone }) => timezone !== undefined)?.timezone ?? "UTC";
  const zone = schedule.timezone === typed.timezone && isZone(named) ? named : undefined;
  const change = zone && imminentChange(zone);
  const request = change && { ...schedule, job_id: job, after: new Date(change.atMs - AROUND_MS).toISOString(), count: SHOWN };
  const [around] = request ? await fetchPreviews([request], signal) : [];
  return { ...preview, next, notes, zone, around: around?.next ?? [] };
}

function imminentChange(zone: string): ReturnType<typeof nextClockChange> {
  const change = nextClockChange(nodeNowMs(), zone);
  return change !== undefined && change.atMs - nodeNowMs() < DST_NOTICE_MS ? change : undefined;
}

function ClockChange({ zone, next, around }: Pick<Times, "next" | "around"> & { readonly zone: string }) {
  const change = around.length === 0 ? undefined : imminentChange(zone);
  const isFrequent = Date.parse(around[SHOWN - 1] ?? "") - Date.parse(around[0] ?? "") < SHOWN * 3_600_000;
  if (change === undefined || isFrequent) return null;
  const after = around.find((at) => Date.parse(at) >= change.atMs);
  const before = [...next, ...around].findLast((at) => Date.parse(at) < change.atMs);
  const direction = change.minutes > 0 ? "forward" : "back";
  return (
    <p class="note soft">
      On {date(change.atMs, zone)}, DST moves the clocks in that time zone {direction} by {duration(Math.abs(change.minutes) * 60_000)}.
      {after === undefined ? "" : ` ${describeDstEffect(after, before, zone)}`}
    </p>
  );
}

/** Describes the DST change's effect. Usually the local time stays the same and the UTC time shifts. */
function describeDstEffect(after: string, before: string | undefined, zone: string): string {
  const [there, utc] = [zone, "UTC"].map((each) => clock(Date.parse(after), each));
  if (before !== undefined && clock(Date.parse(before), zone) === there && clock(Date.parse(before), "UTC") !== utc)
    return `The job stays at ${there} in that zone, which will be ${utc} UTC instead of ${clock(Date.parse(before), "UTC")}.`;
  return `First run after that: ${moment(Date.parse(after), nowMs.value, zone)} in that zone, ${utc} UTC.`;
}
