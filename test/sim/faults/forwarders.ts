// Faults of what stands between the nodes: a forwarder, a proxy or a firewall ends connections and makes new ones fail, while the nodes
// live. With refused dials in both directions, that is false evidence that a node has exited.

import type { SimNode } from "../node.ts";
import type { DialFailure } from "../sockets.ts";
import { recurring, target, type FaultClass, type Field } from "./fault.ts";

/** Connections of `others` to the node fail for a while. With "both", so do its own connections to them. */
export function reject(field: Field, node: SimNode, others: readonly SimNode[], ways: "to" | "both", how: DialFailure, ms: number): void {
  for (const other of others.filter((each) => each !== node)) {
    field.sockets.reject(other, node, how, ms);
    if (ways === "both") field.sockets.reject(node, other, how, ms);
  }
}

export const forwarders: FaultClass = {
  name: "forwarder",
  chance: 0.3,
  draw: (world) => {
    const gapMs = world.between(1500, 8000);
    return {
      begin: (field) => {
        recurring(field, gapMs, () => {
          const node = target(field);
          const others = world.chance(0.6) ? field.nodes : [world.pick(field.nodes)];
          const how = world.chance(0.6) ? "ECONNREFUSED" : world.pick(["ECONNRESET", "EHOSTUNREACH"] as const);
          reject(field, node, others, world.chance(0.7) ? "both" : "to", how, world.pick([300, 2000, 6000]) * world.random());
          field.note("forwarder ended", node);
        });
      },
    };
  },
};
