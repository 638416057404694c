// Checks whether members can hold as many jobs as the cluster's job limit allows. Each member reports its capacity when it connects.
// (R1) A member exits if the limit exceeds its capacity. So the limit can be raised only if all voters and learners are online and have
//      enough capacity.
// (R2) A new member with too little capacity is never promoted, because it would exit and the cluster would lose a voter.

import { PawlError } from "../../base/errors.ts";
import { CAPACITY_SETTING, roomIn } from "../../jobs/capacity.ts";
import type { State } from "../../jobs/state.ts";
import type { Capabilities } from "../../net/identity.ts";
import type { Raft } from "../../raft/raft.ts";

export type RoomParts = {
  readonly self: string;
  readonly state: Pick<State, "capacity" | "jobsMax">;
  readonly raft: Pick<Raft, "membership">;
  capabilitiesOf(id: string): Capabilities | undefined;
};

/** Returns how many jobs a member can hold, or undefined if it is disconnected. */
function roomOf({ self, state, capabilitiesOf }: RoomParts, id: string): number | undefined {
  return id === self ? roomIn(state.capacity) : capabilitiesOf(id)?.jobRoom;
}

/** Whether we know that a member can hold as many jobs as the cluster allows (R2). Always true until the limit is raised. */
export function hasRoom(parts: RoomParts, id: string): boolean {
  return (roomOf(parts, id) ?? parts.state.capacity.jobsMax) >= parts.state.jobsMax;
}

/** Returns an error if the leader can't raise the limit to `jobs` right now (R1). */
export function growthRefusal(parts: RoomParts, jobs: number): PawlError | undefined {
  if (jobs <= parts.state.jobsMax) return undefined;
  const { voters, learners } = parts.raft.membership().membership;
  const lacking = [...new Set([...voters.flat(), ...learners])].sort().filter((id) => (roomOf(parts, id) ?? 0) < jobs);
  if (lacking.length === 0) return undefined;
  const reasons = lacking.map((id) => describeShortfall(parts, id));
  const next = `Set ${CAPACITY_SETTING} to at least ${jobs} on each, and restart them one at a time`;
  return new PawlError("conflict", `every member needs room for ${jobs} jobs, but ${reasons.join(", ")}. ${next}`);
}

function describeShortfall(parts: RoomParts, id: string): string {
  const room = roomOf(parts, id);
  return room === undefined ? `${id} is unreachable` : `${id} has room for ${room}`;
}
