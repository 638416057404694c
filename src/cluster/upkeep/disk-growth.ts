// Forecasts when a disk will be full, from how its free space has fallen in the last two days. It covers whatever else writes to that disk.

import { DAY_MS, HOUR_MS, MINUTE_MS } from "../../base/duration.ts";
import type { DiskForecast } from "../../base/freespace.ts";
import { limits } from "../../limits.ts";
import { healthLimits } from "../../limits/health.ts";

/** `bytes` are those above the reserve. */
type Sample = { readonly atMs: number; readonly bytes: number };

export class DiskGrowth {
  /** Undefined while the disk isn't filling, or hasn't been watched for long enough. */
  forecast: DiskForecast | undefined;
  /** One for each minute, oldest first. */
  private readonly samples: Sample[] = [];

  /** `atMs` is monotonic. */
  add(atMs: number, freeBytes: number, reserveScale = 1): void {
    const { samples } = this;
    if (!Number.isFinite(freeBytes) || atMs - (samples.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) < MINUTE_MS) return;
    samples.push({ atMs, bytes: freeBytes - reserveScale * limits.diskReserveBytes });
    while (atMs - (samples[1]?.atMs ?? atMs) >= 2 * DAY_MS) samples.shift();
    const [overall, recent] = [forecastOf(samples), forecastOf(samples.filter((each) => atMs - each.atMs <= HOUR_MS))];
    // A sudden load takes hours to show in the day's average.
    this.forecast = recent?.isSoon === true && recent.daysLeft < (overall?.daysLeft ?? Number.POSITIVE_INFINITY) ? recent : overall;
  }
}

function forecastOf(samples: readonly Sample[]): DiskForecast | undefined {
  const [first, last] = [samples[0] as Sample, samples.at(-1) as Sample];
  const spanMs = last.atMs - first.atMs;
  if (spanMs < healthLimits.diskWatchedMinMs || samples.length < 4) return undefined;
  const bytesPerMs = spanMs >= DAY_MS ? dailyGrowthOf(samples) : steadyGrowthOf(samples);
  if (bytesPerMs <= 0) return undefined;
  const leftMs = Math.max(0, last.bytes) / bytesPerMs;
  // Retention frees space once a day, so less than a day's watch says nothing about the days after.
  const reachMs = spanMs >= DAY_MS ? healthLimits.diskWarningMs : Math.min(DAY_MS, healthLimits.diskForecastReach * spanMs);
  return { daysLeft: leftMs / DAY_MS, isSoon: leftMs < reachMs };
}

/** The last day's growth, if it was steady or the day before grew too. One large file is neither. */
function dailyGrowthOf(samples: readonly Sample[]): number {
  const [first, last] = [samples[0] as Sample, samples.at(-1) as Sample];
  const day = samples.slice(samples.findLastIndex(({ atMs }) => last.atMs - atMs >= DAY_MS));
  const dayAgo = day[0] as Sample;
  const before = (first.bytes - dayAgo.bytes) / DAY_MS;
  return Math.min(growthOf(dayAgo, last), Math.max(day.length < 4 ? 0 : steadyGrowthOf(day), before));
}

function growthOf(from: Sample, to: Sample): number {
  return (from.bytes - to.bytes) / (to.atMs - from.atMs);
}

/** The median of three parts, so that one import or one copied file isn't taken for growth. */
function steadyGrowthOf(samples: readonly Sample[]): number {
  const endOf = (third: number): Sample => samples[Math.round((third * (samples.length - 1)) / 3)] as Sample;
  return [0, 1, 2].map((third) => growthOf(endOf(third), endOf(third + 1))).sort((a, b) => a - b)[1] as number;
}
