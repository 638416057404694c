// Tells autoscalers how many worker slots are needed for a set of tags.
// (D1) Results are cached briefly, because autoscalers poll constantly and scaling takes minutes.
// (D2) Only the leader knows which runs are waiting. If it is unreachable, the query fails, since a guess could shut down needed workers.
// (D3) Upcoming runs come from the forecast, starting at the next whole minute. Runs due earlier will soon count as waiting or running.

import { MINUTE_MS } from "../../../base/duration.ts";
import { PawlError } from "../../../base/errors.ts";
import type { State } from "../../../jobs/state.ts";
import type { Query, Waits } from "../../../jobs/views.ts";
import { addRunStats, matchesDemand, machinesFor, slotsFor, type DemandView } from "../../../jobs/views/demand.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import type { Forecasts } from "../forecast/forecastcache.ts";
import type { Slices } from "../slices.ts";

type DemandQuery = Extract<Query, { readonly kind: "demand" }>;
type Leader = { now(): Promise<Waits | undefined> };
type CacheEntry = { readonly demand: Promise<DemandView>; readonly untilMs: number };

export class Demands {
  private readonly state: State;
  private readonly forecasts: Forecasts;
  private readonly slices: Slices;
  private readonly system: Pick<System, "monotonicMs" | "wallMs">;
  private readonly kept = new Map<string, CacheEntry>();

  constructor(state: State, forecasts: Forecasts, slices: Slices, system: Pick<System, "monotonicMs" | "wallMs">) {
    this.state = state;
    this.forecasts = forecasts;
    this.slices = slices;
    this.system = system;
  }

  /** Returns a cached result if there is a recent one (D1). */
  of(query: DemandQuery, leader: Leader): Promise<DemandView> {
    const key = JSON.stringify([query.tags, query.types, query.aheadMs]);
    const nowMs = this.system.monotonicMs();
    const cached = this.kept.get(key);
    if (cached !== undefined && nowMs < cached.untilMs) return cached.demand;
    this.kept.delete(key);
    const [oldest] = this.kept.keys();
    if (oldest !== undefined && this.kept.size >= limits.demandsKeptMax) this.kept.delete(oldest);
    const demand = this.find(query, leader);
    this.kept.set(key, { demand, untilMs: nowMs + limits.demandKeptMs });
    demand.catch(() => this.kept.delete(key));
    return demand;
  }

  private async find(query: DemandQuery, leader: Leader): Promise<DemandView> {
    const needs = (await leader.now())?.needs;
    // The waiting counts come from the leader (D2).
    if (needs === undefined) throw new PawlError("unavailable", "can't reach the leader to see what is waiting; try again");
    const waiting = needs.reduce((sum, need) => sum + (matchesDemand(need, query) ? need.count : 0), 0);
    const sum = { running: 0, ended: 0, ranMs: 0 };
    await this.slices.begin(Number.POSITIVE_INFINITY).each(this.state.classes.all(), (shared) => addRunStats(sum, shared, query));
    const runs = {
      running: sum.running,
      runTimeMs: sum.ended === 0 ? limits.demandWithinMs : Math.max(1, Math.round(sum.ranMs / sum.ended)),
    };
    const coming = await this.coming(query, Math.max(runs.runTimeMs, limits.demandWithinMs));
    const found = { ...runs, waiting, coming, ...machinesFor(this.state.nodes.rows, query) };
    return { ...found, wanted: slotsFor(found, limits.demandWithinMs) };
  }

  /** Returns the peak number of runs due in any window of `windowMs` (D3). */
  private async coming({ tags, types, aheadMs }: DemandQuery, windowMs: number): Promise<number> {
    if (aheadMs === 0) return 0;
    const nowMs = Math.max(this.system.wallMs(), this.state.clockMs);
    const fromMs = MINUTE_MS * (1 + Math.floor(nowMs / MINUTE_MS));
    const minutes = await this.forecasts.minutes(fromMs, fromMs + aheadMs, { tags, types });
    const width = Math.ceil(windowMs / MINUTE_MS);
    let [sum, peak] = [0, 0];
    for (const [at, count] of minutes.entries()) {
      sum += count - (minutes[at - width] ?? 0);
      peak = Math.max(peak, sum);
    }
    return Math.round(peak);
  }
}
