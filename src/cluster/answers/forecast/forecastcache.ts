// Caches forecasts. Callers with the same filter share a forecast, and its `asOfMs` shows how old it is.
// (F1) Forecasting has a small budget of the core thread's time. So the longer a forecast took to build, the longer it is cached.
// (F2) All forecasts share that budget and are built one at a time. While a build is running or the budget is spent, callers get a stale
//      copy. If there is no copy yet and the cache has room, the forecast is built regardless of the budget.
// (F3) With millions of jobs, a forecast takes a few hundred milliseconds, so the cache is warmed shortly after startup.

import { MINUTE_MS } from "../../../base/duration.ts";
import { PawlError } from "../../../base/errors.ts";
import type { State } from "../../../jobs/state.ts";
import type { Space } from "../../../jobs/tables/groups.ts";
import type { BusyMinute, ForecastView } from "../../../jobs/views.ts";
import type { Wanted } from "../../../jobs/views/demand.ts";
import { totalSlots } from "../../../jobs/views/nodes.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import { ForecastBuilder, type ComputedForecast } from "./forecast.ts";
import type { Slices } from "../slices.ts";
import type { SharedSchedule } from "../../../definition/stored.ts";
import { withDays } from "../../../planner/schedules/calendars.ts";
import { scheduleOnce } from "../../../schedule/schedule.ts";

type CacheEntry = { readonly forecast: ComputedForecast; readonly busy: BusyMinutes; readonly asOfMs: number; readonly untilMs: number };
type ForecastFilter = {
  readonly names: readonly string[] | undefined;
  readonly queue: string | undefined;
  readonly wanted?: Wanted | undefined;
};

export class Forecasts {
  private readonly state: State;
  private readonly slices: Slices;
  private readonly system: Pick<System, "monotonicMs" | "wallMs">;
  private readonly nameOf: (job: number) => string;
  /** Keyed by filter, least recently used first. */
  private readonly made = new Map<string, CacheEntry>();
  private readonly making = new Map<string, Promise<CacheEntry>>();
  /** Forecasts waiting for a refresh, in request order (F2). */
  private readonly waiting = new Map<string, ForecastFilter>();
  private lastMade: Promise<unknown> = Promise.resolve();
  private restUntilMs = 0;

  constructor(state: State, slices: Slices, system: Pick<System, "monotonicMs" | "wallMs">, nameOf: (job: number) => string) {
    this.state = state;
    this.slices = slices;
    this.system = system;
    this.nameOf = nameOf;
  }

  async between(fromMs: number, toMs: number, names?: readonly string[], queue?: string): Promise<ForecastView> {
    const { forecast, busy, asOfMs } = await this.newest({ names, queue });
    const { perMinute, isWhole } = forecast;
    const first = Math.max(0, Math.floor((fromMs - forecast.fromMs) / MINUTE_MS));
    const end = Math.max(first, Math.min(perMinute.length, Math.ceil((toMs - forecast.fromMs) / MINUTE_MS)));
    const startMs = forecast.fromMs + first * MINUTE_MS;
    const busiest = await busy.between(this.slices, first, end);
    return { fromMs: startMs, counts: perMinute.slice(first, end), isWhole, asOfMs, busiest, slots: totalSlots(this.state) };
  }

  async minutes(fromMs: number, toMs: number, wanted: Wanted): Promise<Float64Array> {
    const { forecast } = await this.newest({ names: undefined, queue: undefined, wanted });
    const first = Math.max(0, Math.floor((fromMs - forecast.fromMs) / MINUTE_MS));
    return forecast.perMinute.slice(first, Math.max(first, Math.ceil((toMs - forecast.fromMs) / MINUTE_MS)));
  }

  /** Warms the cache on large clusters (F3). */
  ahead(minJobs: number = limits.forecastAheadJobs): void {
    if (this.state.jobs.pool.count < minJobs) return;
    // Ignore errors here; the next caller sees the error if it recurs.
    this.newest({ names: undefined, queue: undefined }).catch(() => undefined);
  }

  private async newest(filter: ForecastFilter): Promise<CacheEntry> {
    const { names, queue, wanted } = filter;
    // Names can't contain spaces or slashes, so the key is unambiguous.
    const spaces = names === undefined ? "*" : [...names].sort().join(" ");
    const key = `${spaces}/${queue ?? ""}/${wanted === undefined ? "" : JSON.stringify(wanted)}`;
    const entry = this.made.get(key);
    if (entry === undefined) return this.making.get(key) ?? this.first(key, filter);
    this.made.delete(key);
    this.made.set(key, entry);
    const nowMs = this.system.monotonicMs();
    if (nowMs < entry.untilMs) return entry;
    // Nobody has asked for it since it expired, so it may be hours old.
    const isForgotten = nowMs - entry.untilMs > limits.forecastKeptMs && !this.waiting.has(key);
    if (isForgotten && (this.making.has(key) || nowMs >= this.restUntilMs)) return this.making.get(key) ?? this.anew(key, filter);
    if (!this.making.has(key)) this.waiting.set(key, filter);
    const [next] = this.waiting;
    if (next !== undefined && this.making.size === 0 && nowMs >= this.restUntilMs) {
      const refresh = this.anew(...next);
      if (next[0] === key) return refresh;
      // Ignore errors here; the next caller sees the error if it recurs.
      refresh.catch(() => undefined);
    }
    return entry;
  }

  /** Builds a forecast that isn't cached yet. Throws if the cache is full and the time budget for forecasts is spent (F2). */
  private first(key: string, filter: ForecastFilter): Promise<CacheEntry> {
    const restMs = this.restUntilMs - this.system.monotonicMs();
    const isFull = this.made.size + this.making.size >= limits.forecastsKeptMax;
    if (!isFull || restMs <= 0) return this.anew(key, filter);
    const others = `this node is busy with ${limits.forecastsKeptMax} other forecasts`;
    throw new PawlError("overloaded", `${others}; retry in ${Math.ceil(restMs / 1000)} s, or try another node`);
  }

  private anew(key: string, filter: ForecastFilter): Promise<CacheEntry> {
    this.waiting.delete(key);
    const building = this.lastMade
      .then(() => this.make(filter))
      .then((entry) => {
        const [oldest] = this.made.keys();
        if (oldest !== undefined && !this.made.has(key) && this.made.size >= limits.forecastsKeptMax) this.made.delete(oldest);
        this.made.set(key, entry);
        return entry;
      });
    const done = building.finally(() => this.making.delete(key));
    this.making.set(key, done);
    this.lastMade = done.catch(() => undefined);
    return done;
  }

  private async make({ names, queue, wanted }: ForecastFilter): Promise<CacheEntry> {
    const { state } = this;
    const spaces = names && new Set(names.flatMap((name) => state.groups.spaces.get(name) ?? []));
    const asOfMs = Math.max(this.system.wallMs(), state.clockMs);
    const maker = new ForecastBuilder(state, asOfMs, limits.forecastMinutes, spaces, queue, wanted);
    const spentMs = await this.slices.whole(() => maker.step());
    const forecast = maker.result();
    const nowMs = this.system.monotonicMs();
    this.restUntilMs = Math.max(nowMs, this.restUntilMs) + limits.forecastRest * spentMs;
    const ttlMs = Math.max(limits.forecastKeptMs, limits.forecastRest * spentMs);
    const busy = new BusyMinutes(state, forecast, (job) => this.nameIn(spaces, job));
    return { forecast, busy, asOfMs, untilMs: nowMs + ttlMs };
  }

  /** Returns the job's id if the job is in `spaces`. The namespace is rechecked because another job may have reused the row. */
  private nameIn(spaces: ReadonlySet<Space> | undefined, job: number): string | undefined {
    const { jobs } = this.state;
    return jobs.pool.has(job) && spaces?.has(this.state.spaceOf(job)) !== false ? this.nameOf(job) : undefined;
  }
}

// Finds a forecast's busiest minutes and the jobs behind them. Results are cached, as later queries mostly hit the same minutes.

const TOP_MINUTES = 5;
const TOP_JOBS = 3;
/** Each compiles a schedule, and searches it twice. */
const STEP_GROUPS = 2;

class BusyMinutes {
  private readonly state: State;
  private readonly forecast: ComputedForecast;
  private readonly nameOf: (job: number) => string | undefined;
  private readonly found = new Map<number, BusyMinute["jobs"]>();

  constructor(state: State, forecast: ComputedForecast, nameOf: (job: number) => string | undefined) {
    this.state = state;
    this.forecast = forecast;
    this.nameOf = nameOf;
  }

  async between(slices: Slices, first: number, end: number): Promise<BusyMinute[]> {
    const { fromMs, perMinute } = this.forecast;
    const busiest: BusyMinute[] = [];
    for (const minute of busiestOf(perMinute, first, end)) {
      const atMs = fromMs + minute * MINUTE_MS;
      const jobs = this.found.get(minute) ?? (await this.jobsAt(slices, atMs));
      this.found.set(minute, jobs);
      busiest.push({ atMs, count: perMinute[minute] as number, jobs });
    }
    return busiest;
  }

  /** Lists the jobs due in this minute. A single job that runs every minute can't explain a peak, so other jobs are preferred. */
  private async jobsAt(slices: Slices, atMs: number): Promise<BusyMinute["jobs"]> {
    const { largest, examples, steadyExample, fromMs } = this.forecast;
    const due: BusyMinute["jobs"][number][] = [];
    const refs = new Set<number>();
    let [scanned, steady] = [0, steadyExample];
    const step = (): boolean => {
      const until = Math.min(scanned + STEP_GROUPS, largest.length);
      for (; scanned < until && due.length < TOP_JOBS; scanned++) {
        const { ref, schedule, job, count, followers } = largest[scanned] as ComputedForecast["largest"][number];
        const gapMs = schedule && this.gapOf(schedule, atMs);
        if (gapMs === undefined) continue;
        refs.add(ref);
        const isSteady = count === 1 && gapMs > 0 && gapMs <= MINUTE_MS;
        if (isSteady) steady = job;
        const jobId = isSteady ? undefined : this.nameOf(job);
        if (jobId === undefined) continue;
        // A queue filter can leave a group with only downstream jobs. They have no schedule of their own, so omit `gapMs`.
        if (followers === count) due.push({ jobId, count });
        else due.push({ jobId, count: count - followers, ...(followers > 0 && { followers }), ...(gapMs !== 0 && { gapMs }) });
      }
      return due.length >= TOP_JOBS || scanned >= largest.length;
    };
    while (!(await slices.begin().run(step)));
    const example = examples[(atMs - fromMs) / MINUTE_MS] ?? 0;
    const isNew = example !== 0 && due.length < TOP_JOBS && !refs.has(this.state.jobs.schedule[example] as number);
    const other = isNew ? example : due.length === 0 ? steady : 0;
    const jobId = other === 0 ? undefined : this.nameOf(other);
    return jobId === undefined ? due : [...due, { jobId, count: 1 }];
  }

  /** Returns the gap between runs, or 0 if it is unknown or the schedule has jitter. Undefined if no run is due in this minute. */
  private gapOf(shared: SharedSchedule, atMs: number): number | undefined {
    // With jitter, a run scheduled up to `jitterMs` earlier can fall in this minute.
    const jitterMs = shared.kind === "any" ? (shared.jitterMs ?? 0) : 0;
    const schedule = shared.kind === "every" ? undefined : scheduleOnce(withDays(this.state, shared));
    const dueMs = schedule?.nextAfter(atMs - jitterMs - 1);
    if (dueMs === undefined || dueMs >= atMs + MINUTE_MS) return undefined;
    return jitterMs > 0 ? 0 : (schedule?.nextAfter(dueMs) ?? dueMs) - dueMs;
  }
}

/** Busiest first. Ties go to the earlier minute. */
function busiestOf(perMinute: Float64Array, first: number, end: number): number[] {
  const found: number[] = [];
  for (let minute = first; minute < end; minute++) {
    const count = perMinute[minute] as number;
    if (count === 0 || (found.length === TOP_MINUTES && count <= (perMinute[found[TOP_MINUTES - 1] as number] as number))) continue;
    const place = found.findIndex((each) => count > (perMinute[each] as number));
    found.splice(place < 0 ? found.length : place, 0, minute);
    found.length = Math.min(found.length, TOP_MINUTES);
  }
  return found;
}
