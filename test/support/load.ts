// Scales test timeouts for real processes with the machine's load.

import { availableParallelism, loadavg } from "node:os";

/** Returns `idleMs` times (1 + load per core). Call it again while waiting, because the load changes. */
export function underLoad(idleMs: number): number {
  const [lastMinute = 0] = loadavg();
  return Math.ceil(idleMs * (1 + lastMinute / availableParallelism()));
}
