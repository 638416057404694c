// Takes three members of the last release through a list of steps, under the load and the checks of a chaos run.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Fault } from "../chaos/faults/fault.ts";
import { change } from "../chaos/faults/upgrade.ts";
import type { Finding } from "../chaos/judge.ts";
import type { ChaosNode } from "../chaos/node.ts";
import { run } from "../chaos/run.ts";
import type { Stage } from "../chaos/stage.ts";
import { seeded } from "../schedule/random.ts";
import { root, until } from "../support/processes.ts";
import { builtRelease } from "./compat/builds.ts";
import { LAST_RELEASE } from "./versions.ts";

export const WAIT_MS = 30_000;

export type Action = (stage: Stage) => Promise<void>;

/** Kills a member, and starts it on a build with these environment variables. */
export function restart(at: number, build: string, env: ChaosNode["env"], before?: Action): Fault {
  return {
    name: build === root ? "upgrade" : "rollback",
    holdMs: 300,
    async strike(stage) {
      await before?.(stage);
      const node = stage.nodes[at] as ChaosNode;
      node.env = env;
      return change(node, build);
    },
  };
}

/** A step without a fault. */
export function check(name: string, action: Action): Fault {
  return { name, holdMs: 0, strike: (stage) => action(stage).then(() => ({ whom: "nobody", heal: () => Promise.resolve() })) };
}

/** The release's followers must understand this build's leader, and its leader this build's followers. */
export function leadFrom(at: number): Action {
  return async (stage) => {
    const { id } = stage.nodes[at] as ChaosNode;
    await until(`${id} leads`, WAIT_MS, async () => {
      await stage.client.cluster.transfer(id).catch(() => undefined);
      return (await stage.leader()).id === id;
    });
  };
}

/** Returns what was lost, doubled or wrong. */
export async function playUnderLoad(t: TestContext, steps: readonly Fault[]): Promise<readonly Finding[]> {
  const { changes, executions, findings } = await run({
    stage: {
      ids: ["a", "b", "c"],
      network: "relay",
      random: seeded(1),
      from: builtRelease(LAST_RELEASE),
      withDiskFaults: false,
      withFakeClocks: false,
      withSmallDisk: false,
    },
    load: { processes: 1, loops: 3, paceMs: 40, seed: 1 },
    troubleMs: 6_000,
    next: ({ length }) => steps[length],
    tell: (line) => t.diagnostic(line),
    keep: false,
  });
  t.diagnostic(`${changes} changes, ${executions} runs`);
  assert.ok(changes >= 50 && executions >= 50);
  return findings;
}
