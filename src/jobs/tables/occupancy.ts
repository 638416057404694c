// Counts running attempts against their job, queue, concurrency key and node. An attempt releases exactly what it holds. If the job is
// updated, the attempt moves to the new queue and key, but keeps the node resources that it reserved when it started.

import type { ClassSpec } from "../../definition/spec.ts";
import { isBounded, relaxQueue, type ShardClass } from "./classes.ts";
import type { ConcurrencyKeys } from "../keys/table.ts";
import type { JobTable } from "./jobtable.ts";
import type { KeyId } from "../keys/ids.ts";
import type { NodeRow } from "./nodes.ts";

type Tables = { readonly jobs: JobTable; readonly keys: ConcurrencyKeys };
type Policies = readonly [shared: ShardClass, key: KeyId | undefined];

/** `by` is 1 when an attempt starts and -1 when it ends. */
export function countRunning({ jobs, keys }: Tables, job: number, shared: ShardClass, by: 1 | -1): void {
  shared.runs.running += by;
  shared.queue.running += by;
  if (shared.own !== undefined) shared.own.running += by;
  if (by < 0) relaxQueue(shared);
  const key = keys.of(job, shared);
  if (key !== undefined) keys.count(key, by);
  if (isBounded(shared)) jobs.running[job] = (jobs.running[job] as number) + by;
}

export function moveRunning({ jobs, keys }: Tables, job: number, running: number, [from, fromKey]: Policies, [to, toKey]: Policies): void {
  from.runs.running -= running;
  to.runs.running += running;
  from.queue.running -= running;
  to.queue.running += running;
  if (from.own !== undefined) from.own.running -= running;
  if (to.own !== undefined) to.own.running += running;
  relaxQueue(from);
  if (fromKey !== undefined) keys.count(fromKey, -running);
  if (toKey !== undefined) keys.count(toKey, running);
  jobs.running[job] = isBounded(to) ? running : 0;
}

/** Like `countRunning`, for a node's slots and resources. Pass the execution's pinned spec. */
export function countAt(node: NodeRow, { resources }: ClassSpec, by: 1 | -1): void {
  node.running += by;
  if (resources === undefined) return;
  node.cpuMilli += by * resources.cpuMilli;
  node.memoryMib += by * resources.memoryMib;
}
