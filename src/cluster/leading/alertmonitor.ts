// Watches for alert conditions that no log entry reveals, such as overdue runs or unhealthy members, and writes them to the log.
// - The list of cluster problems is replicated, so each problem and its recovery are reported once, even across leader changes.
// - A problem is reported only after it has lasted a while, so restarting a member raises no alert.

import type { Command } from "../../jobs/command.ts";
import { patienceMs, troublesOf } from "../../jobs/health/troubles.ts";
import { settingNames, type Trouble } from "../../jobs/tables/settings.ts";
import { limits } from "../../limits.ts";
import { healthLimits } from "../../limits/health.ts";
import { overdueNotices } from "../../planner/overdue.ts";
import type { System } from "../../system.ts";
import type { TrustedClock } from "../time/clock.ts";
import type { HousekeepingParts } from "../upkeep/housekeeping.ts";

export class Lookout {
  private readonly parts: HousekeepingParts;
  private readonly clock: Pick<TrustedClock, "read">;
  private readonly system: Pick<System, "monotonicMs">;
  private readonly propose: (command: Command) => void;
  private readonly electedAtMs: number;
  private dueMs: number;
  /** When each problem was first seen, by name. */
  private since = new Map<string, number>();
  private look: Generator<Command | undefined, void> | undefined;

  constructor(
    parts: HousekeepingParts,
    clock: Pick<TrustedClock, "read">,
    system: Pick<System, "monotonicMs">,
    propose: (command: Command) => void,
  ) {
    this.parts = parts;
    this.clock = clock;
    this.system = system;
    this.propose = propose;
    this.electedAtMs = system.monotonicMs();
    this.dueMs = this.electedAtMs + parts.pace.lookoutMs;
  }

  tick(nowMs: number): void {
    if (this.look !== undefined) this.goOn();
    if (nowMs < this.dueMs) return;
    this.dueMs = nowMs + this.parts.pace.lookoutMs;
    const { alerts } = this.parts.state;
    if (alerts.hears("cluster")) this.lookAtHealth(nowMs);
    else this.parts.watchWaits?.();
    const reading = this.clock.read();
    if (alerts.hears("overdue") && reading.trusted && this.look === undefined) {
      this.look = overdueNotices(this.parts.state, reading.nowMs);
    }
  }

  private goOn(): void {
    const untilMs = this.system.monotonicMs() + limits.dueCheckSliceMs;
    while (this.look !== undefined && this.system.monotonicMs() < untilMs) {
      const { value, done } = this.look.next();
      if (done === true) this.look = undefined;
      else if (value !== undefined) this.propose(value);
    }
  }

  private lookAtHealth(nowMs: number): void {
    const { state, pace } = this.parts;
    const report = this.parts.health?.();
    if (report === undefined) return;
    const from = state.settings.get(settingNames.trouble);
    const reported = from === "" ? [] : (JSON.parse(from) as Trouble[]);
    const known = new Set(reported.map(({ name }) => name));
    const found = troublesOf(report, reported, nowMs - this.electedAtMs < 2 * healthLimits.stuckMs);
    this.since = new Map(found.map(({ name }) => [name, this.since.get(name) ?? nowMs]));
    const persistent = found.filter(
      (each) => known.has(each.name) || nowMs - (this.since.get(each.name) as number) >= patienceMs(each, pace.troubleMs),
    );
    if (persistent.length === known.size && persistent.every(({ name }) => known.has(name))) return;
    const text = persistent.length === 0 ? "" : JSON.stringify(persistent);
    this.propose({ kind: "put", key: undefined, name: settingNames.trouble, text, from });
  }
}
