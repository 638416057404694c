// Owns: what a leader proposes on its own about the state as a whole, now and then: marks at which the replicas' states are compared, what
// is kept no longer, and the version of the state. The members are looked after by steward.ts, what is due by the planner; what a proposal
// does is decided by apply. Made and dropped with the leadership.
// (K1) Its times are those of this leadership's monotonic clock: a wrong wall clock makes nothing come early (H13).
// (K2) The version is raised only when every member, learners too, is linked and says that it understands the new one: a member that is
//      away holds it back, since nobody knows what it runs (H14). A member with a hold says that it understands no more.
//      What a new cluster begins with is bootstrap.ts's.
// (K3) A lost proposal is made again when its time comes again.

import type { Command } from "../../jobs/command.ts";
import type { State } from "../../jobs/state.ts";
import type { HealthReport } from "../../jobs/health/facts.ts";
import type { Capabilities } from "../../net/identity.ts";
import { historyDrop } from "../../planner/retention.ts";
import type { Raft } from "../../raft/raft.ts";
import type { Pace } from "../time/pace.ts";
import type { ColdPages, HistoryReader } from "../answers/stores.ts";
import { Expiry } from "./expiry.ts";
import { KeepExpiry } from "./keep-expiry.ts";
import { Filing } from "./filing.ts";
import type { DiskPace } from "./reclaimer.ts";

export type HousekeepingParts = {
  readonly self: string;
  readonly pace: Pace;
  readonly state: State;
  readonly raft: Pick<Raft, "membership">;
  readonly history: Pick<HistoryReader, "record" | "find"> & {
    readonly oldestDay: number | undefined;
    /** A history in memory has none. */
    readonly bodies?: { readonly appendedBytes: number };
  };
  readonly cold: ColdPages;
  retentionDays(): number;
  /** The state version at which this member holds the cluster. */
  readonly heldVersion?: number | undefined;
  readonly diskPace?: DiskPace;
  /** What a member says of itself; undefined while it is not linked. */
  capabilitiesOf(id: string): Capabilities | undefined;
  /** Returns undefined while facts are missing. */
  health?(): HealthReport | undefined;
  /** Notes which runs are stuck, which `health` does too. */
  watchWaits?(): void;
};

export type HousekeepingIo = {
  propose(command: Command): void;
  alarm(message: string): void;
  failed(error: unknown): void;
};

export function othersIn({ voters, learners }: ReturnType<Raft["membership"]>["membership"], self: string): string[] {
  return [...voters.flat(), ...learners].filter((id) => id !== self);
}

export class Housekeeping {
  private readonly parts: HousekeepingParts;
  private readonly io: HousekeepingIo;
  private markDueMs: number;
  private marks = 0;
  private upkeepDueMs: number;
  readonly expiry: Expiry;
  readonly keeps: KeepExpiry;
  readonly filing: Filing;

  constructor(parts: HousekeepingParts, io: HousekeepingIo, nowMs: number) {
    const { pace } = parts;
    this.parts = parts;
    this.io = io;
    this.markDueMs = nowMs + pace.firstMarkMs;
    this.upkeepDueMs = nowMs;
    this.expiry = new Expiry(parts, io, nowMs);
    this.keeps = new KeepExpiry(parts, io);
    this.filing = new Filing(parts, io, nowMs);
  }

  /** Called in every turn of a leader. */
  tick(nowMs: number): void {
    const { pace } = this.parts;
    if (nowMs >= this.markDueMs) {
      this.markDueMs = nowMs + pace.markMs;
      this.io.propose({ kind: "mark", number: ++this.marks });
    }
    if (nowMs >= this.upkeepDueMs) {
      this.upkeepDueMs = nowMs + pace.stateUpkeepMs;
      this.raiseVersion();
      this.dropHistory();
    }
    this.expiry.tick(nowMs);
  }

  /** What all members understand, this one included; 0 while one is not linked. */
  private understood(): number {
    const { self, state, raft, capabilitiesOf, heldVersion = state.versions.max } = this.parts;
    const others = othersIn(raft.membership().membership, self);
    return Math.min(heldVersion, ...others.map((id) => capabilitiesOf(id)?.stateVersion ?? 0));
  }

  private raiseVersion(): void {
    const { state } = this.parts;
    const to = this.understood();
    if (to <= state.version || state.clusterId === "") return;
    this.io.alarm(`upgrading the state from version ${state.version} to ${to}, which every member now supports`);
    this.io.propose({ kind: "raiseVersion", to });
  }

  private dropHistory(): void {
    const { state, pace, retentionDays, history } = this.parts;
    // A job that was deleted before it ran has a body, but no record.
    const days = [history.oldestDay, state.segments.oldestDay].filter((day) => day !== undefined);
    const oldestDay = days.length === 0 ? undefined : Math.min(...days);
    const command = historyDrop(state, { days: retentionDays(), everyMs: pace.historyDropMs }, oldestDay);
    if (command) this.io.propose(command);
  }
}
