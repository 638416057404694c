// Owns: which ports the nodes of measurements and tests listen on. Not those that the system gives out by itself: until a node listens,
// any connection of any program may get such a port for its own end.

import { BLOCK_SIZE, claimBlock } from "../src/cli/dev/ports.ts";

/** The process keeps its blocks until it exits, so no other one takes a port whose node is down for a moment. */
const owned: number[] = [];

/** Ports on which nobody listens now, other ones each time and in each process. */
export async function freePorts(count: number): Promise<number[]> {
  while (owned.length < count) {
    const { claim, spare } = await claimBlock(BLOCK_SIZE - 1, []);
    if (claim.length === 0) throw new Error("no block of ports is free; end the nodes that earlier runs left behind");
    owned.push(...spare);
  }
  return owned.splice(0, count);
}
