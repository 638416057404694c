// Owns: answering how many slots are wanted of machines with some tags (jobs/views/demand.ts), for those who make machines come and go.
// (D1) An answer serves all who ask for the same within a while: scalers ask all the time, and what they ask for takes minutes.
// (D2) What waits is the leader's to say. Where it is silent there is no answer: a guess would send machines away that are needed.
// (D3) What is coming is a forecast's (forecast/forecastcache.ts), by whole minutes from the next one on: what is due before that waits or runs soon.

import { PawlError } from "../../../base/errors.ts";
import type { State } from "../../../jobs/state.ts";
import type { Query, Waits } from "../../../jobs/views.ts";
import { isWanted, machinesFor, runsOf, slotsFor, type DemandView } from "../../../jobs/views/demand.ts";
import { limits } from "../../../limits.ts";
import type { System } from "../../../system.ts";
import type { Forecasts } from "../forecast/forecastcache.ts";

const MINUTE_MS = 60_000;

type Asked = Extract<Query, { readonly kind: "demand" }>;
type Leader = { now(): Promise<Waits | undefined> };
type Kept = { readonly demand: Promise<DemandView>; readonly untilMs: number };

export class Demands {
  private readonly state: State;
  private readonly forecasts: Forecasts;
  private readonly system: Pick<System, "monotonicMs" | "wallMs">;
  private readonly kept = new Map<string, Kept>();

  constructor(state: State, forecasts: Forecasts, system: Pick<System, "monotonicMs" | "wallMs">) {
    this.state = state;
    this.forecasts = forecasts;
    this.system = system;
  }

  /** (D1) */
  of(asked: Asked, leader: Leader): Promise<DemandView> {
    const key = JSON.stringify([asked.tags, asked.types, asked.aheadMs]);
    const nowMs = this.system.monotonicMs();
    const known = this.kept.get(key);
    if (known !== undefined && nowMs < known.untilMs) return known.demand;
    this.kept.delete(key);
    const [oldest] = this.kept.keys();
    if (oldest !== undefined && this.kept.size >= limits.demandsKeptMax) this.kept.delete(oldest);
    const demand = this.find(asked, leader);
    this.kept.set(key, { demand, untilMs: nowMs + limits.demandKeptMs });
    // Whoever asks next is told if it fails again.
    demand.catch(() => this.kept.delete(key));
    return demand;
  }

  private async find(asked: Asked, leader: Leader): Promise<DemandView> {
    const needs = (await leader.now())?.needs;
    if (needs === undefined) throw new PawlError("unavailable", "can't reach the leader to see what is waiting; try again"); // (D2)
    const waiting = needs.reduce((sum, need) => sum + (isWanted(need, asked) ? need.count : 0), 0);
    const runs = runsOf(this.state.classes, asked, limits.demandWithinMs);
    const coming = await this.coming(asked, Math.max(runs.runTimeMs, limits.demandWithinMs));
    const found = { ...runs, waiting, coming, ...machinesFor(this.state.nodes.rows, asked) };
    return { ...found, wanted: slotsFor(found, limits.demandWithinMs) };
  }

  /** (D3) The most in any stretch of this length. */
  private async coming({ tags, types, aheadMs }: Asked, stretchMs: number): Promise<number> {
    if (aheadMs === 0) return 0;
    const nowMs = Math.max(this.system.wallMs(), this.state.clockMs);
    const fromMs = MINUTE_MS * (1 + Math.floor(nowMs / MINUTE_MS));
    const minutes = await this.forecasts.minutes(fromMs, fromMs + aheadMs, { tags, types });
    const width = Math.ceil(stretchMs / MINUTE_MS);
    let [sum, most] = [0, 0];
    for (const [at, count] of minutes.entries()) {
      sum += count - (minutes[at - width] ?? 0);
      most = Math.max(most, sum);
    }
    return Math.round(most);
  }
}
