// A rolling upgrade from an older build (`--from DIR`). Nodes are killed and restarted one by one, and the second node is rolled back for a
// while, as a cautious operator might do.

import { root } from "../../support/processes.ts";
import type { ChaosNode } from "../node.ts";
import type { Stage } from "../stage.ts";
import type { Fault, Stroke } from "./fault.ts";

const DOWN_MS = 700;

export function change(node: ChaosNode, program: string): Stroke {
  node.program = program;
  node.strike();
  return { whom: `${node.id} (${program === root ? "to this build" : "back"})`, heal: () => node.ended() };
}

async function next({ nodes, options }: Stage): Promise<Stroke> {
  const older = nodes.filter(({ program }) => program !== root);
  const [, second] = nodes;
  const goesBack = older.length === 1 && second?.program === root && !second.wentBack;
  if (second && goesBack) {
    second.wentBack = true;
    return change(second, options.from ?? root);
  }
  return change(older[0] ?? (nodes[0] as ChaosNode), root);
}

export const upgrades: readonly Fault[] = [{ name: "upgrade", needs: "older", holdMs: DOWN_MS, strike: next }];

/** How many restarts it takes to get every node onto this build. Two of them roll a node back and upgrade it again. */
export const upgradeSteps = (nodes: number): number => nodes + 2;
