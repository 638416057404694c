// Tests that members tell each other which links they lack. test/process/deploy.test.ts cuts a real one.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Assembled } from "../../src/cluster/assemble.ts";
import { HealthExchange } from "../../src/cluster/health/exchange.ts";
import { healthLimits } from "../../src/limits/health.ts";
import type { LinkIdentity } from "../../src/net/identity.ts";
import { stillSystem } from "../cli/helpers.ts";

const ids = ["a", "b", "c"];

class Members {
  nowMs = 0;
  private readonly exchanges = new Map<string, HealthExchange>();

  constructor(version: number) {
    const system = { ...stillSystem, monotonicMs: () => this.nowMs };
    const core = (): Assembled => ({ replica: { state: { version } } }) as Assembled;
    for (const node of ids) {
      const send = (to: string, message: readonly unknown[]): boolean => this.of(to).take(node, message);
      this.exchanges.set(node, new HealthExchange({ options: { node, version: "1", settings: undefined }, system, core, send }));
    }
    for (const from of ids) for (const to of ids) if (from !== to) this.link(from, to);
  }

  of(id: string): HealthExchange {
    return this.exchanges.get(id) ?? assert.fail(id);
  }

  link(from: string, to: string): void {
    this.of(from).up(to, { version: "1", capabilities: { stateVersion: 5 } } as LinkIdentity);
  }

  /** What a knows of b's links, after some time. */
  seenAfter(ms: number): readonly string[] | undefined {
    this.nowMs += ms;
    return this.of("a").unlinkedFrom("b", ids);
  }
}

test("a missing link counts once it has lasted, and a member that returns gets time to link", () => {
  const members = new Members(5);
  assert.deepEqual(members.seenAfter(60_000), []);
  members.of("b").down("c");
  assert.deepEqual([members.seenAfter(0), members.seenAfter(healthLimits.linkGraceMs)], [[], ["c"]]);
  members.of("a").down("c");
  members.link("a", "c");
  assert.deepEqual([members.seenAfter(0), members.seenAfter(healthLimits.linkGraceMs)], [[], ["c"]]);
  members.link("b", "c");
  assert.deepEqual(members.seenAfter(0), []);
});
