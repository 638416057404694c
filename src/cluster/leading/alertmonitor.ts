// Watches for alert conditions that no log entry reveals, such as overdue runs or unhealthy members, and writes them to the log.
// - The list of member problems is replicated, so each problem and its recovery are reported once, even across leader changes.
// - A problem is reported only after it has lasted a while, so restarting a member raises no alert.

import { DAY_MS } from "../../base/duration.ts";
import { formatInstant } from "../../base/time.ts";
import type { Command } from "../../jobs/command.ts";
import { settingNames, type Trouble } from "../../jobs/tables/settings.ts";
import { limits } from "../../limits.ts";
import { overdueNotices } from "../../planner/overdue.ts";
import type { System } from "../../system.ts";
import type { TrustedClock } from "../time/clock.ts";
import type { HousekeepingParts } from "../upkeep/housekeeping.ts";

export class Lookout {
  private readonly parts: HousekeepingParts;
  private readonly clock: Pick<TrustedClock, "read" | "skewMs">;
  private readonly system: Pick<System, "monotonicMs">;
  private readonly propose: (command: Command) => void;
  private dueMs: number;
  /** When each problem was first seen, by name. */
  private readonly since = new Map<string, number>();
  private look: Generator<Command | undefined, void> | undefined;

  constructor(
    parts: HousekeepingParts,
    clock: Pick<TrustedClock, "read" | "skewMs">,
    system: Pick<System, "monotonicMs">,
    propose: (command: Command) => void,
  ) {
    this.parts = parts;
    this.clock = clock;
    this.system = system;
    this.propose = propose;
    this.dueMs = system.monotonicMs() + parts.pace.lookoutMs;
  }

  tick(nowMs: number): void {
    if (this.look !== undefined) this.goOn();
    if (nowMs < this.dueMs) return;
    this.dueMs = nowMs + this.parts.pace.lookoutMs;
    const { alerts } = this.parts.state;
    if (alerts.hears("cluster")) this.lookAtMembers(nowMs);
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

  private lookAtMembers(nowMs: number): void {
    const { state, pace } = this.parts;
    const found = this.troubles();
    for (const name of this.since.keys()) if (!found.has(name)) this.since.delete(name);
    const from = state.settings.get(settingNames.trouble);
    const known = new Set((from === "" ? [] : (JSON.parse(from) as Trouble[])).map(({ name }) => name));
    const persistent: Trouble[] = [];
    for (const [name, text] of found) {
      if (!this.since.has(name)) this.since.set(name, nowMs);
      if (known.has(name) || nowMs - (this.since.get(name) as number) >= pace.troubleMs) persistent.push({ name, text });
    }
    if (persistent.length === known.size && persistent.every(({ name }) => known.has(name))) return;
    const text = persistent.length === 0 ? "" : JSON.stringify(persistent);
    this.propose({ kind: "put", key: undefined, name: settingNames.trouble, text, from });
  }

  /** Returns a description of each current problem, by name. */
  private troubles(): Map<string, string> {
    const { raft, self, capabilitiesOf, certificateOf, space } = this.parts;
    const endsSoonMs = this.clock.read().nowMs + limits.certificateWarningDays * DAY_MS;
    const { voters, learners } = raft.membership().membership;
    const found = new Map<string, string>();
    for (const id of new Set([...voters.flat(), ...learners])) {
      const skewMs = id === self ? 0 : (this.clock.skewMs(id) ?? 0);
      if (id !== self && capabilitiesOf(id) === undefined) found.set(`away/${id}`, `node ${id} is unreachable`);
      if (Math.abs(skewMs) >= limits.clockSkewAlarmMs) found.set(`clock/${id}`, `the clock of node ${id} is off`);
      const { file, expiresAtMs = Infinity } = certificateOf?.(id) ?? {};
      if (expiresAtMs < endsSoonMs) found.set(`certificate/${id}`, `${file} of node ${id} expires at ${formatInstant(expiresAtMs)}`);
      if (space.isShort(id)) found.set(`disk/${id}`, `the disk of node ${id} is nearly full`);
    }
    return found;
  }
}
