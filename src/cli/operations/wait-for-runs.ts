// The commands that drain a node or pause the cluster use this to wait until the current runs have finished.

import type { Client, Node } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context } from "../context.ts";

export function inProgressText(count: number): string {
  return count === 1 ? "1 run is still in progress" : `${count} runs are still in progress`;
}

/** Waits up to `waitMs` for runs to finish on node `id` (by default, on every node). Returns the number still running. */
export async function runsLeft(client: Client, waitMs: number, { io: { system } }: Pick<Context, "io">, id?: string): Promise<number> {
  for (let waitedMs = 0; ; waitedMs += limits.memberPollMs) {
    const nodes = (await client.nodes.list()).filter((each: Node) => id === undefined || each.node_id === id);
    const running = nodes.reduce((sum, node) => sum + node.running, 0);
    if (running === 0 || waitedMs >= waitMs) return running;
    await new Promise<void>((resolve) => system.after(limits.memberPollMs, resolve));
  }
}
