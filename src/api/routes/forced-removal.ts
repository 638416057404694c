// Removes a member by force, once the others have stopped copying the bodies and history of finished jobs from it (H34i).
// - The member that was asked does the waiting, so a change of leader doesn't disturb it.
// - The answer comes after the removal, never before: a script may purge the disk as soon as it succeeds.
// - The wait outlives its request, and a retry joins it. Otherwise a client that times out would never see a copy stall.

import { PawlError } from "../../base/errors.ts";
import { pause } from "../../base/pause.ts";
import {
  CopyProgress,
  hasSoleHistory,
  isBeingCopied,
  recordsText,
  soleRecords,
  spanText,
  withLastAnswers,
  type HoldersView,
  type JobSpan,
} from "../../jobs/health/holders-view.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Warn } from "../access/audited-actions.ts";
import type { Backend } from "../backend.ts";
import { read } from "../reading.ts";

export type RemovalCluster = {
  holders(): Promise<HoldersView>;
  /** As this node sees it, even without a majority. */
  member(id: string): Promise<{ readonly healthy: boolean } | undefined>;
  remove(id: string): Promise<void>;
};

/** What only the removed member had: the bodies of jobs, and the records of runs. */
export type RemovalLoss = { readonly bodies?: JobSpan | undefined; readonly runs?: number | undefined };

/** What an election can cause, or the same removal on another member. */
const TRANSIENT: ReadonlySet<string> = new Set(["no_quorum", "not_leader", "unavailable", "timeout", "overloaded", "change_pending"]);

export function removalCluster(backend: Backend): RemovalCluster {
  return {
    holders: async () => (await read(backend, "itself", { kind: "bodies" })).answer.holders,
    member: async (id) => {
      const { members } = (await read(backend, "itself", { kind: "cluster" }, "stale")).answer.cluster;
      return members.find((member) => member.id === id);
    },
    remove: (id) => backend.cluster.change({ kind: "remove", id, force: true }),
  };
}

function joined(waits: Map<string, Promise<RemovalLoss>>, id: string, begin: () => Promise<RemovalLoss>): Promise<RemovalLoss> {
  const wait = waits.get(id) ?? begin().finally(() => waits.delete(id));
  waits.set(id, wait);
  return wait;
}

export class ForcedRemovals {
  private readonly cluster: RemovalCluster;
  private readonly system: System;
  private readonly warn: Warn;
  private readonly waits = new Map<string, Promise<RemovalLoss>>();
  private readonly historyWaits = new Map<string, Promise<RemovalLoss>>();
  private readonly closing = new AbortController();

  constructor(cluster: RemovalCluster, system: System, warn: Warn) {
    this.cluster = cluster;
    this.system = system;
    this.warn = warn;
  }

  /** `revoke` removes the member in its own way, without a wait. */
  async remove(id: string, revoke?: () => Promise<void>): Promise<RemovalLoss> {
    const holders = await this.cluster.holders();
    const isCopying = this.waits.has(id) || isBeingCopied(holders, id);
    if (revoke !== undefined || !isCopying || (await this.cluster.member(id))?.healthy !== true) {
      await (revoke?.() ?? this.cluster.remove(id));
      return this.reportLoss(holders, id);
    }
    return joined(this.waits, id, () => this.removeAfterCopy(id, holders));
  }

  /** A removal without force, which is refused for the sake of bodies, but not of history. */
  async removeAfterHistory(id: string, remove: () => Promise<void>): Promise<RemovalLoss> {
    if ((await this.cluster.member(id))?.healthy !== true) return remove().then(() => ({}));
    const afterCopy = async (): Promise<RemovalLoss> => {
      const holders = await this.whileGaining(await this.cluster.holders(), ({ members }) => hasSoleHistory(members, id));
      await remove();
      return { runs: this.reportLostRuns(holders, id) };
    };
    return joined(this.historyWaits, id, afterCopy);
  }

  close(): void {
    this.closing.abort();
  }

  private async removeAfterCopy(id: string, first: HoldersView): Promise<RemovalLoss> {
    this.warn({ member: id }, "this member will be removed once the others have copied the bodies of its finished jobs");
    const holders = await this.whileGaining(first, (view) => isBeingCopied(view, id));
    // A follower that removes itself can be cut off before the leader's answer arrives.
    const unlessGone = async (error: unknown): Promise<void> => {
      if (!(error instanceof PawlError) || (await this.cluster.member(id)) !== undefined) throw error;
    };
    await this.persist(() => this.cluster.remove(id).catch(unlessGone));
    return this.reportLoss(holders, id);
  }

  private async whileGaining(first: HoldersView, isCopying: (holders: HoldersView) => boolean): Promise<HoldersView> {
    const progress = new CopyProgress();
    let holders = first;
    let gainedAtMs = this.system.monotonicMs();
    while (isCopying(holders)) {
      if (progress.hasGained(holders.members)) gainedAtMs = this.system.monotonicMs();
      if (this.system.monotonicMs() - gainedAtMs >= limits.removalStallMs) break;
      await this.pause();
      const latest = await this.persist(() => this.cluster.holders());
      holders = { ...latest, members: withLastAnswers(latest.members, holders.members) };
    }
    return holders;
  }

  private reportLoss(holders: HoldersView, id: string): RemovalLoss {
    const { members, lost } = holders;
    const member = members.find((each) => each.id === id);
    const loss = member === undefined ? lost : member.sole;
    if (loss !== undefined) this.warn({ member: id }, `without this member, the payloads and results of ${spanText(loss)} are lost`);
    return { bodies: loss, runs: this.reportLostRuns(holders, id) };
  }

  private reportLostRuns({ members }: HoldersView, id: string): number | undefined {
    const runs = soleRecords(members, id);
    if (runs === undefined) this.warn({ member: id }, "no other member said what history it has, so keep this member's disk for now");
    else if (runs > 0) this.warn({ member: id }, `without this member, ${recordsText(runs)} is lost`);
    return runs === 0 ? undefined : runs;
  }

  /** Gives up well before a copy counts as stalled, so that an outage doesn't pass for a stall. */
  private async persist<T>(step: () => Promise<T>): Promise<T> {
    const untilMs = this.system.monotonicMs() + limits.removalStallMs / 2;
    let unknown: PawlError | undefined;
    for (;;) {
      try {
        return await step();
      } catch (error) {
        if (!(error instanceof PawlError)) throw error;
        if (error.outcome === "unknown") unknown = error;
        if (!TRANSIENT.has(error.code) || this.system.monotonicMs() >= untilMs) throw unknown ?? error;
      }
      await this.pause();
    }
  }

  private async pause(): Promise<void> {
    const { signal } = this.closing;
    await pause(this.system, limits.holdingsAskMs, signal);
    if (signal.aborted) throw new PawlError("unavailable", "this node is stopping; try another node", { outcome: "unknown" });
  }
}
