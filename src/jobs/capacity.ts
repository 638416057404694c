// Job capacity. The cluster's limit (State.jobsMax) is replicated, but the capacity that each node reserves at startup is not.
// (G1) The state machine reads only the limit, so replicas with different capacities stay identical.
// (G2) A node whose capacity is below the limit stops with an error that names the setting, rather than run with fewer rows.

import { PawlError } from "../base/errors.ts";
import { limits } from "../limits.ts";

/** `jobsMax` is a new cluster's initial limit. `jobRoom` is how many rows this node reserves, and defaults to `jobsMax`. */
export type Capacity = {
  readonly jobsMax: number;
  readonly liveMax: number;
  readonly jobRoom?: number | undefined;
  /** Tests use smaller segments. All replicas must have the same. */
  readonly segmentJobs?: number;
};

export const CAPACITY_SETTING = "storage.job_capacity";

export function roomIn({ jobsMax, jobRoom }: Capacity): number {
  return jobRoom ?? jobsMax;
}

/** How many unfinished runs may have steps. */
export function durableMax({ liveMax }: Capacity): number {
  return limits.durableRunsPerLiveRow * liveMax;
}

/** How many other unfinished runs there may be, including the reserve (run-room.ts). */
export function withReserve({ liveMax }: Capacity): number {
  return 2 * liveMax;
}

/**
 * How many rows of a reserve a child at this depth must leave free. Deeper children may take more, so the deepest can always run, and its
 * ancestors then finish in turn (H41e).
 */
export function rowsForDeeper({ liveMax }: Capacity, depth: number): number {
  return liveMax >> (depth + 3);
}

/** The size of the live table. Rows take no memory until they are used. */
export function liveRoom(capacity: Capacity): number {
  return withReserve(capacity) + durableMax(capacity);
}

/**
 * The size of the job table. Every hook holds a live row, so a spare row for each of those means that a hook always fits (H37). Another
 * `liveMax` rows are for the children that parents may have beyond the limit (H41).
 */
export function jobRows(capacity: Capacity): number {
  return roomIn(capacity) + liveRoom(capacity) + capacity.liveMax;
}

/** Throws PawlError("config") unless this node has room for `jobsMax` jobs (G2). */
export function checkRoom(capacity: Capacity, jobsMax: number): void {
  const room = roomIn(capacity);
  if (jobsMax <= room) return;
  const problem = `the cluster has grown to ${jobsMax} jobs, but this node has room for ${room}`;
  throw new PawlError("config", `${problem}. Set ${CAPACITY_SETTING} to at least ${jobsMax} and try again; no data is lost`);
}
