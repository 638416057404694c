// Owns: what is left of a cluster that lost its majority for good, on the disk of one of its nodes: what it holds, what may be lost, and
// the write by which another cluster goes on from it (heir.ts). No node runs meanwhile.
// (F1) All that is stored is opened and checked as at a start; what a start refuses is refused here.
// (F2) The whole log counts, also entries that are not known to be committed: one of them may have been acknowledged. What other nodes
//      held beyond its end is lost, and nobody here can know of it.

import { PawlError } from "../../base/errors.ts";
import { difference, intersection, sizeOf, type Ranges } from "../../base/ranges.ts";
import { limits } from "../../limits.ts";
import { decodeMembership } from "../../raft/membership.ts";
import type { Entry } from "../../raft/types.ts";
import { ledgerOf } from "../../storage/copies/row-ledger.ts";
import { beginning, checkClock } from "./heir.ts";
import type { DiskUse, Heir } from "./heir.ts";
import { Tally, applyAll, outlookOf } from "./outlook.ts";
import type { Outlook } from "./outlook.ts";
import { openStored } from "./stored.ts";
import type { Stored } from "./stored.ts";

export class Remains {
  readonly outlook: Outlook;
  readonly term: number;
  readonly lastIndex: number;
  /** Up to where this node knew entries to be committed, and up to where they were in its newest checkpoint. */
  readonly commit: number;
  readonly checkpointIndex: number;
  readonly newestMs: number;
  readonly clusterId: string;
  /** As of the end of the log; undefined when they are those of the settings. */
  readonly voters: readonly string[] | undefined;
  /** How many finished jobs have bodies that this node hasn't fetched. Only the other nodes' disks may have them (H34). */
  readonly missingBodies: number;
  private readonly stored: Stored<Tally>;
  private readonly heir: Heir;
  private readonly entries: readonly Entry[];

  private constructor(stored: Stored<Tally>, heir: Heir, holes: Ranges) {
    const { log, store, state } = stored;
    this.missingBodies = sizeOf(intersection(holes, state.segments.named()));
    this.stored = stored;
    this.heir = heir;
    this.term = log.hardState.term;
    this.lastIndex = log.lastIndex;
    this.checkpointIndex = store.restored?.appliedIndex ?? 0;
    this.commit = Math.max(log.hardState.commit, this.checkpointIndex);
    this.newestMs = state.clockMs;
    this.clusterId = state.clusterId;
    this.voters = votersOf(stored);
    // Nothing was committed without a sole voter. But accepted damage may have cost a waiting run its steps.
    const isSole = this.voters?.every((id) => id === heir.self.id) ?? heir.isAlone === true;
    const isWhole = isSole && heir.acceptDamage !== true;
    this.entries = beginning(heir, { state, reason: "forced", isWhole }, this.lastIndex + 1, this.term + 1);
    this.outlook = outlookOf(state, this.entries);
  }

  /**
   * Opens and checks all that is stored, and applies the log to its end, committed or not. Throws PawlError: "quarantined" as at a start,
   * "conflict" when the clock is behind or nothing is stored.
   */
  static async open({ disk, capacity, soon }: DiskUse, heir: Heir): Promise<Remains> {
    const stored = await openStored(disk, capacity, soon, () => new Tally());
    const { log, state, store } = stored;
    const held = (store.restored?.historyMarks.bodies ?? []).toSorted((a, b) => a.segment - b.segment).flatMap((mark) => mark.held);
    const holes = difference(state.segments.named(), held);
    while (state.appliedIndex < log.lastIndex) {
      applyAll(state, log.entries(state.appliedIndex + 1, log.lastIndex, limits.appendMaxBytes));
    }
    if (state.clusterId === "") throw new PawlError("conflict", "nothing to recover: no cluster was ever formed on this data");
    checkClock(heir.atMs, state.clockMs);
    return new Remains(stored, heir, holes);
  }

  /** Reads every row. Throws PawlError("quarantined") if one is damaged. */
  async rowsDiffer(): Promise<boolean> {
    const ledger = await ledgerOf(this.stored.store.kv);
    return !ledger.isEmpty && !ledger.matches();
  }

  /** Makes this node the only voter of another cluster, which goes on from the end of the log (K1). */
  force(): Promise<void> {
    const { log } = this.stored;
    const hardState = { term: this.term + 1, vote: this.heir.self.id, commit: this.lastIndex + this.entries.length };
    const write = { number: 1, truncateFrom: undefined, entries: this.entries, hardState };
    return new Promise((resolve, reject) => log.write(write, (error) => (error === undefined ? resolve() : reject(error))));
  }

  close(): Promise<void> {
    return this.stored.close();
  }
}

function votersOf({ log, store }: Stored<Tally>): readonly string[] | undefined {
  const bytes = log.membershipEntries().at(-1)?.data ?? store.restored?.membership.bytes ?? new Uint8Array(0);
  return bytes.length === 0 ? undefined : [...new Set(decodeMembership(bytes).voters.flat())];
}
