// Owns: how many jobs fit. The cluster's limit is replicated (State.jobsMax); the room that a node reserved at its start is not.
// (G1) Apply reads only the limit, so replicas with different room stay equal.
// (G2) A node whose room is below the limit stops and names the setting. It never goes on with fewer rows than the others.

import { PawlError } from "../base/errors.ts";

/** `jobsMax` is the limit that a new cluster starts with. `jobRoom` is how many rows this node reserves: `jobsMax` unless it is given. */
export type Capacity = { readonly jobsMax: number; readonly liveMax: number; readonly jobRoom?: number | undefined };

/** The setting that gives a node its room. */
export const ROOM_SETTING = "storage.job_capacity";

export function roomIn({ jobsMax, jobRoom }: Capacity): number {
  return jobRoom ?? jobsMax;
}

/** Throws PawlError("config") unless this node has room for `jobsMax` jobs (G2). */
export function checkRoom(capacity: Capacity, jobsMax: number): void {
  const room = roomIn(capacity);
  if (jobsMax <= room) return;
  const problem = `the cluster has grown to ${jobsMax} jobs, but this node has room for ${room}`;
  throw new PawlError("config", `${problem}. Set ${ROOM_SETTING} to at least ${jobsMax} and try again; no data is lost`);
}
