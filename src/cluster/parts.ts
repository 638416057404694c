// Owns: what a replica is made of, what it sends by, and whom it tells. assemble.ts puts the parts together, replica.ts turns them.

import type { State } from "../jobs/state.ts";
import type { Raft } from "../raft/raft.ts";
import type { Circle, RaftStatus } from "../raft/types.ts";
import type { System } from "../system.ts";
import type { Wheel } from "../wheel/wheel.ts";
import type { Checkpointer } from "./upkeep/checkpointer.ts";
import type { Reclaimer } from "./upkeep/reclaimer.ts";
import type { DiskSpace } from "./upkeep/diskspace.ts";
import type { HousekeepingParts } from "./upkeep/housekeeping.ts";
import type { LogWriter } from "./leading/logwriter.ts";
import type { Reached } from "./members/members.ts";
import type { SnapshotParts } from "./snapshots/snapshots.ts";
import type { Timings } from "./figures/timings.ts";
import type { PeerTransport } from "./transport.ts";
import type { Voter } from "./voter.ts";
import type { MainThreadProbe } from "./health/own-symptoms.ts";
import type { LogAge } from "./upkeep/log-retention.ts";

export type ReplicaParts = {
  readonly id: string;
  /** Higher than that of every replica that this node was before. */
  readonly birth: number;
  readonly system: System;
  readonly raft: Raft;
  readonly writer: LogWriter;
  readonly voter: Voter;
  readonly state: State;
  readonly wheel: Wheel;
  readonly transport: PeerTransport;
  readonly checkpointer: Checkpointer;
  readonly snapshots: SnapshotParts;
  readonly space: DiskSpace;
  readonly housekeeping: HousekeepingParts;
  /** Where a member is reached, as this node found it. */
  placeOf(id: string, isAlone: boolean): Reached | undefined;
  readonly timings: Timings;
  readonly mainThread?: MainThreadProbe | undefined;
  readonly logAge?: LogAge;
  readonly wiper?: { look(): void };
  readonly repair?: { look(): void };
  readonly reclaimer?: Reclaimer;
  readonly dropper?: { look(nowMs: number): void };
};

export interface ReplicaEvents {
  /** Something ended this replica: it must not go on. */
  fatal(error: Error): void;
  role(status: RaftStatus): void;
  /** A sole member has begun or ceased to wait for its disk. */
  stalled?(): void;
  /** Whom to be linked with from now on; told once at the start too. */
  members(circle: Circle): void;
  /** New events may be read. */
  events(): void;
  /** A snapshot took the place of state and log: this replica has stopped, and is to be assembled anew from the disk. */
  replaced(): void;
  alarm(message: string): void;
}
