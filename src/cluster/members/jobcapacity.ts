// Owns: whether members have room for a number of jobs, from what each says when it links (src/jobs/capacity.ts has the terms).
// (R1) The limit is raised only when every member, learners included, is linked and has the room. Any other member would have to stop.
// (R2) A member that joins later without the room is never promoted: it stops when it learns the limit, and a vote would stop with it.

import { PawlError } from "../../base/errors.ts";
import { ROOM_SETTING, roomIn } from "../../jobs/capacity.ts";
import type { State } from "../../jobs/state.ts";
import { GROW_VERSION } from "../../jobs/versions.ts";
import type { Capabilities } from "../../net/identity.ts";
import type { Raft } from "../../raft/raft.ts";

export type RoomParts = {
  readonly self: string;
  readonly state: Pick<State, "capacity" | "jobsMax" | "version">;
  readonly raft: Pick<Raft, "membership">;
  capabilitiesOf(id: string): Capabilities | undefined;
};

/** Undefined while the member isn't linked, or if it runs a Pawl that can't grow. */
function roomOf({ self, state, capabilitiesOf }: RoomParts, id: string): number | undefined {
  return id === self ? roomIn(state.capacity) : capabilitiesOf(id)?.jobRoom;
}

/** Whether a member is known to have room for the cluster's limit (R2). Every node has room for what a cluster starts with. */
export function hasRoom(parts: RoomParts, id: string): boolean {
  return (roomOf(parts, id) ?? parts.state.capacity.jobsMax) >= parts.state.jobsMax;
}

/** Why the leader can't raise the limit to `jobs` now (R1). */
export function growthRefusal(parts: RoomParts, jobs: number): PawlError | undefined {
  if (jobs <= parts.state.jobsMax) return undefined;
  const { voters, learners } = parts.raft.membership().membership;
  const lacking = [...new Set([...voters.flat(), ...learners])].sort().filter((id) => (roomOf(parts, id) ?? 0) < jobs);
  if (lacking.length > 0)
    return lackOfRoom(
      lacking.map((id) => lackOf(parts, id)),
      jobs,
    );
  if (parts.state.version >= GROW_VERSION) return undefined;
  return new PawlError("upgrade_pending", "the cluster is still finishing its upgrade; try again in a few seconds");
}

/** Why a request to grow isn't passed to this leader: an older one wouldn't understand it. */
export function oldLeaderRefusal(leader: string, capabilities: Capabilities | undefined, jobs: number): PawlError | undefined {
  if (capabilities?.jobRoom !== undefined) return undefined;
  return lackOfRoom([silenceOf(leader, capabilities)], jobs);
}

function lackOf(parts: RoomParts, id: string): string {
  const room = roomOf(parts, id);
  return room === undefined ? silenceOf(id, parts.capabilitiesOf(id)) : `${id} has room for ${room}`;
}

function silenceOf(id: string, capabilities: Capabilities | undefined): string {
  return capabilities === undefined ? `${id} is unreachable` : `${id} needs a newer Pawl`;
}

function lackOfRoom(lacks: readonly string[], jobs: number): PawlError {
  const next = `Set ${ROOM_SETTING} to at least ${jobs} on each, and restart them one at a time`;
  return new PawlError("conflict", `every member needs room for ${jobs} jobs, but ${lacks.join(", ")}. ${next}`);
}
