// Writes a forecast's JSON straight to a buffer, because building 10,000 objects would block the event loop. The writer also yields after
// each day of the forecast.

import { MINUTE_MS } from "../../base/duration.ts";
import { formatInstant, formatDuration } from "../../base/time.ts";
import type { ForecastView, BusyMinute } from "../../jobs/views.ts";
import type { System } from "../../system.ts";
import { pawlCommand } from "../../base/values.ts";

const TURN_STEPS = 1_440;
const DIGITS_MAX = 16;
const ZERO = 48;

const COUNT = ',"count":';
const AT = ',{"at":"';
const AFTER_MINUTES = ":00.000Z";

export async function writeForecast(forecast: ForecastView, toMs: number, system: Pick<System, "soon">): Promise<Buffer> {
  const { fromMs, counts, isWhole, asOfMs, busiest, slots } = forecast;
  const endMs = Math.min(toMs, fromMs + counts.length * MINUTE_MS);
  const head = { from: formatInstant(fromMs), to: formatInstant(endMs), as_of: formatInstant(asOfMs), whole: isWhole, slots };
  const peaks = busiest.map((minute) => {
    const { atMs, count, jobs } = minute;
    const spread = suggestJitter(minute, counts, (atMs - fromMs) / MINUTE_MS);
    return {
      at: formatInstant(atMs),
      count: Math.round(count),
      jobs: jobs.map(({ jobId, count: together, followers }) => ({ job_id: jobId, count: together, followers })),
      ...(spread && { spread }),
    };
  });
  const steps = new StepWriter(counts.length);
  for (let from = 0; from < counts.length; from += TURN_STEPS) {
    if (from > 0) await new Promise<void>((resolve) => void system.soon(resolve));
    const end = Math.min(from + TURN_STEPS, counts.length);
    for (let at = from; at < end; at++) steps.add(fromMs + at * MINUTE_MS, Math.round(counts[at] as number));
  }
  const before = Buffer.from(`${JSON.stringify(head).slice(0, -1)},"steps":[`);
  return Buffer.concat([before, steps.bytes, Buffer.from(`],"busiest":${JSON.stringify(peaks)}}`)]);
}

/** Writes the forecast's time steps in ascending order, omitting any step whose count is 0. */
class StepWriter {
  private readonly room: Buffer;
  /** The JSON that precedes a step's count. The buffer is reused, so it still holds the previous step's timestamp. */
  private readonly step = Buffer.from(`${AT}${formatInstant(0)}"${COUNT}`);
  private readonly minuteAt = this.step.length - COUNT.length - 1 - AFTER_MINUTES.length - 2;
  private hour = Number.NaN;
  private end = 0;

  constructor(count: number) {
    this.room = Buffer.allocUnsafe(count * (this.step.length + DIGITS_MAX + 1));
  }

  /** The steps written so far, without the leading comma. */
  get bytes(): Buffer {
    return this.room.subarray(Math.min(1, this.end), this.end);
  }

  add(atMs: number, count: number): void {
    if (count === 0) return;
    const { room, step, minuteAt } = this;
    const minutes = Math.floor(atMs / MINUTE_MS);
    const hour = Math.floor(minutes / 60);
    if (hour !== this.hour) step.write(formatInstant(atMs), AT.length, "latin1");
    this.hour = hour;
    const minute = minutes - hour * 60;
    step[minuteAt] = ZERO + Math.floor(minute / 10);
    step[minuteAt + 1] = ZERO + (minute % 10);
    room.set(step, this.end);
    this.end += step.length;
    let digits = 1;
    for (let rest = count; rest >= 10; rest = Math.floor(rest / 10)) digits++;
    for (let at = this.end + digits - 1, rest = count; at >= this.end; at--, rest = Math.floor(rest / 10)) room[at] = ZERO + (rest % 10);
    this.end += digits;
    room[this.end++] = "}".charCodeAt(0);
  }
}

const AROUND = 30;
/** Jitter isn't suggested for a minute that has fewer runs than this. */
const SPIKE_MIN_RUNS = 10;
/** A minute is a spike if its run count is this many times the average for nearby minutes. */
const SPIKE_FACTOR = 3;
const MINUTES = [2, 5, 10, 15, 30, 60, 120];

type JitterAdvice = {
  readonly jitter: string;
  /** Estimated number of runs that would remain in the busy minute after adding the jitter. */
  readonly count: number;
  readonly commands: readonly string[];
};

/** `counts` has the runs per minute, and `at` is this minute's index. Returns undefined if there is no useful advice. */
function suggestJitter({ count, jobs }: BusyMinute, counts: Float64Array, at: number): JitterAdvice | undefined {
  const around = counts.subarray(Math.max(0, at - AROUND), at + AROUND + 1);
  const others = around.length < 2 ? 0 : (around.reduce((sum, each) => sum + each, 0) - count) / (around.length - 1);
  if (count < SPIKE_MIN_RUNS || count < SPIKE_FACTOR * others) return undefined;
  const movable = jobs.filter(({ gapMs = 0 }) => gapMs >= 2 * MINUTE_MS);
  const moved = movable.reduce((sum, each) => sum + each.count + (each.followers ?? 0), 0);
  // Jitter must not delay a run past the job's next one.
  const minGapMs = Math.min(...movable.map(({ gapMs = 0 }) => gapMs));
  const fitting = MINUTES.filter((minutes) => minutes * MINUTE_MS <= minGapMs / 2 || minutes === MINUTES[0]);
  const minutes = fitting.find((each) => moved / each <= Math.max(1, others)) ?? fitting.at(-1);
  if (moved < count / 2 || minutes === undefined) return undefined;
  const jitter = formatDuration(minutes * MINUTE_MS);
  const commands = movable.map(({ jobId }) => pawlCommand`job update ${jobId} --jitter ${jitter}`);
  return { jitter, count: Math.round(count - moved + moved / minutes), commands };
}
