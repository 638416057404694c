// Owns: the places that an attempt takes while it runs: in its job, its queue and its concurrency key, and of what its node offers.
// - What it took is what it leaves, whatever was changed meanwhile: a changed job takes its running attempts along into its new queue
//   and key; of its node an attempt keeps what the definition says that it runs.

import type { ClassSpec } from "../../definition/spec.ts";
import type { ShardClass } from "./classes.ts";
import type { JobTable } from "./jobtable.ts";
import type { NodeRow } from "./nodes.ts";

/** `by`: 1 for an attempt that begins, -1 for one that ends. */
export function countRunning(jobs: JobTable, job: number, { queue, key, isStrict, runs }: ShardClass, by: 1 | -1): void {
  runs.running += by;
  queue.running += by;
  if (key !== undefined) key.running += by;
  if (isStrict) jobs.running[job] = (jobs.running[job] as number) + by;
}

/** The job has `running` attempts and another class than before. */
export function moveRunning(jobs: JobTable, job: number, running: number, from: ShardClass, to: ShardClass): void {
  from.runs.running -= running;
  to.runs.running += running;
  from.queue.running -= running;
  to.queue.running += running;
  if (from.key) from.key.running -= running;
  if (to.key) to.key.running += running;
  jobs.running[job] = to.isStrict ? running : 0;
}

/** As countRunning(), of what the node offers. `pinned`: what the execution runs. */
export function countAt(node: NodeRow, { resources }: ClassSpec, by: 1 | -1): void {
  node.running += by;
  if (resources === undefined) return;
  node.cpuMilli += by * resources.cpuMilli;
  node.memoryMib += by * resources.memoryMib;
}
