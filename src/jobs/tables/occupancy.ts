// Counts running attempts against their job, queue, concurrency key and node. An attempt releases exactly what it holds. If the job is
// updated, the attempt moves to the new queue and key, but keeps the node resources that it reserved when it started.

import type { ClassSpec } from "../../definition/spec.ts";
import type { ShardClass } from "./classes.ts";
import type { JobTable } from "./jobtable.ts";
import type { NodeRow } from "./nodes.ts";

/** `by` is 1 when an attempt starts and -1 when it ends. */
export function countRunning(jobs: JobTable, job: number, { queue, key, isStrict, runs }: ShardClass, by: 1 | -1): void {
  runs.running += by;
  queue.running += by;
  if (key !== undefined) key.running += by;
  if (isStrict) jobs.running[job] = (jobs.running[job] as number) + by;
}

export function moveRunning(jobs: JobTable, job: number, running: number, from: ShardClass, to: ShardClass): void {
  from.runs.running -= running;
  to.runs.running += running;
  from.queue.running -= running;
  to.queue.running += running;
  if (from.key) from.key.running -= running;
  if (to.key) to.key.running += running;
  jobs.running[job] = to.isStrict ? running : 0;
}

/** Like `countRunning`, for a node's slots and resources. Pass the execution's pinned spec. */
export function countAt(node: NodeRow, { resources }: ClassSpec, by: 1 | -1): void {
  node.running += by;
  if (resources === undefined) return;
  node.cpuMilli += by * resources.cpuMilli;
  node.memoryMib += by * resources.memoryMib;
}
