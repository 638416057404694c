// Decides how long a stopping member stays after its own runs have ended (H7). A result lives in its node's memory until a majority has
// stored it. If the majority exits first, and then that node, the run is repeated.

import type { Waits } from "../../jobs/views.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import type { Replica } from "../replica.ts";

type Presence = Pick<Waits, "leaving" | "silent">;

export type DepartureParts = {
  readonly system: System;
  /** Undefined while a snapshot is being installed. */
  replica(): Replica | undefined;
  /** Resolves to undefined if no leader responds. */
  askLeader(): Promise<Presence | undefined>;
};

/** Long enough for an election, and for the new leader to hear from everyone. */
const UNSURE_MAX_MS = 4 * limits.electionTimeoutMs;
/** After the grace period, a node that stopped at the same time still has to kill its runs and report them. */
const OVERTIME_MS = limits.killGraceMs + limits.resultResendMs;

/** Resolves when no run depends on this member for its result, or soon after the grace period. */
export async function stayWhileNeeded(parts: DepartureParts, graceLeftMs: number): Promise<void> {
  const { system } = parts;
  let neededAtMs = system.monotonicMs();
  const graceEndMs = neededAtMs + graceLeftMs;
  for (;;) {
    const presence = await parts.askLeader();
    const replica = parts.replica();
    const nowMs = system.monotonicMs();
    const need = replica === undefined ? "unsure" : needFor(replica, presence, nowMs < graceEndMs);
    if (need === "needed") neededAtMs = nowMs;
    if (need === "free" || nowMs >= Math.min(graceEndMs + OVERTIME_MS, neededAtMs + UNSURE_MAX_MS)) return;
    await new Promise<void>((resolve) => system.after(limits.heartbeatMs, resolve));
  }
}

function needFor({ id: self, state, raft }: Replica, presence: Presence | undefined, isInGrace: boolean): "needed" | "unsure" | "free" {
  const busy = state.nodes.rows.filter(({ session, running }) => session !== 0 && running > 0);
  const busyMembers = busy.filter(({ worker }) => worker === undefined);
  if (presence === undefined) return busyMembers.length > 0 ? "unsure" : "free";
  const { leaving = [], silent = leaving } = presence;
  const stays = (id: string): boolean => (state.nodes.find(id)?.session ?? 0) !== 0 && !silent.includes(id);
  // The leader must know that this member is stopping. Otherwise two members could each count on the other.
  if (stays(self)) return busy.length > 0 ? "unsure" : "free";
  if (raft.membership().membership.voters.every((voters) => 2 * voters.filter(stays).length > voters.length)) return "free";
  // A member that isn't stopping may be next. A worker that isn't stopping keeps its results until the cluster is back.
  if (busy.some(({ id }) => id !== self && leaving.includes(id)) || (isInGrace && busyMembers.some(({ id }) => stays(id)))) return "needed";
  return busyMembers.some(({ id }) => !stays(id)) ? "unsure" : "free";
}
