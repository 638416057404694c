// Owns: how long tests wait for real processes. A test names a bound for an idle machine, and the bound grows with the machine's load.

import { availableParallelism, loadavg } from "node:os";

/** `idleMs`, plus as much again for each process per core that wants to run. Ask again while you wait, because the load changes. */
export function underLoad(idleMs: number): number {
  const [lastMinute = 0] = loadavg();
  return Math.ceil(idleMs * (1 + lastMinute / availableParallelism()));
}
