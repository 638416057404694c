// Tests which remote workers the leader admits, and which names they may use. Also tests that the leader proposes only one session at a
// time.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AttachMessage } from "../../src/dispatch/attaching.ts";
import { LeaderDesk } from "../../src/dispatch/desk.ts";
import { limits } from "../../src/limits.ts";
import { Machine, NOON } from "../jobs/machine.ts";

const offer = { types: ["noop"], namespaces: [], version: "1", cpuMilli: 0, memoryMib: 0 };

class Leader {
  readonly machine = new Machine();
  nowMs = 1_000_000;
  readonly refused: string[] = [];
  readonly desk = new LeaderDesk(this.machine.state, 1, this.nowMs, {
    send: () => undefined,
    refuse: (worker, { code, connection }, gate) => void this.refused.push(`${worker} ${connection} at ${gate}: ${code}`),
    retryAt: () => 0,
    later: () => 0,
    wallClock: () => undefined,
  });

  /** Sends an attach message. Returns the connections for which the leader then proposes a session. */
  ask(connection: number, part: Partial<AttachMessage> = {}): number[] {
    const usual = { node: "w", birth: 7, turn: connection, known: 0, newest: 0, slots: 4, lostAfterMs: 15_000, tags: [], held: [] };
    this.desk.receive(part.node ?? "w", { kind: "attach", connection, ...usual, offer, ...part }, this.nowMs, "n1");
    const commands = this.desk.takeCommands();
    const asked = commands.flatMap((command) => (command.kind === "attach" ? [command.connection] : []));
    if (asked.length > 0) this.waiting = commands;
    return asked;
  }

  private waiting: ReturnType<LeaderDesk["takeCommands"]> = [];

  /** Applies the most recently proposed commands. */
  apply(): void {
    this.machine.entry(this.waiting);
    const { session = 0 } = this.machine.state.nodes.find("w") ?? {};
    this.desk.sessionOpened("w", session, this.nowMs);
  }

  beat(): void {
    const { session = 0 } = this.machine.state.nodes.find("w") ?? {};
    this.desk.receive("w", { kind: "beat", node: "w", session, sentAtMs: 1, wallMs: NOON, leaving: false }, this.nowMs, "n1");
  }
}

function upgraded(): Leader {
  const leader = new Leader();
  leader.machine.entry([{ kind: "raiseVersion", to: 2 }]);
  return leader;
}

test("one attach is pending per connection, and it isn't blocked by the worker's other or closed connections", () => {
  const leader = upgraded();
  assert.deepEqual(leader.ask(1), [1]);
  assert.deepEqual(leader.ask(1), [], "it is on its way");
  assert.deepEqual(leader.ask(2), [2], "the worker is elsewhere by now");
  leader.apply();
  assert.deepEqual(leader.ask(2), [], "it has one that it has not applied yet");
  leader.nowMs += limits.workerBeatMs;
  assert.deepEqual(leader.ask(1), [], "its gate does not know that it is over");
  assert.deepEqual(leader.ask(2, { known: leader.machine.state.nodes.find("w")?.session ?? 0 }), [2], "its session has lapsed there");
  assert.deepEqual(leader.refused, []);
});

test("a name is reserved while its worker is alive, and always for a member", () => {
  const leader = upgraded();
  leader.ask(1);
  leader.apply();
  leader.beat();
  leader.nowMs += limits.workerSilenceMs - 1;
  assert.deepEqual(leader.ask(2, { birth: 8 }), []);
  leader.nowMs++;
  assert.deepEqual(leader.ask(3, { birth: 8 }), [3]);
  leader.machine.up("n2");
  assert.deepEqual(leader.ask(4, { node: "n2" }), []);
  assert.deepEqual(leader.refused, ["w 2 at n1: conflict", "n2 4 at n1: invalid"]);
});
