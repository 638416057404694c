import assert from "node:assert/strict";
import { test } from "node:test";
import type { Frame } from "../../src/cluster/frames.ts";
import { isRoutine } from "../../src/cluster/routine-frames.ts";

type Situation = { hasDue?: boolean; waiting?: number; trusted?: boolean; usable?: boolean; leads?: boolean };

const beat = (leaving = false): Frame => ({
  kind: "worker",
  message: { kind: "beat", node: "b", session: 1, sentAtMs: 0, wallMs: 0, leaving },
});
const beatReply = (alive: boolean): Frame => ({ kind: "leader", message: { kind: "beat_reply", term: 1, session: 1, sentAtMs: 0, alive } });

function judged(frame: Frame, { hasDue = false, waiting = 0, trusted = true, usable = true, leads = true }: Situation): boolean {
  const leadership = leads ? { desk: { usable: () => usable } } : undefined;
  const receiver = { leadership, proposals: { waiting }, clock: { read: () => ({ trusted }) } };
  return isRoutine(frame, receiver, { hasDue }, 0);
}

const cases: readonly (readonly [string, Frame, Situation, boolean])[] = [
  ["a beat while nothing waits", beat(), {}, true],
  ["a beat while a run is due", beat(), { hasDue: true }, false],
  ["a beat while a change waits", beat(), { waiting: 1 }, false],
  ["a beat while the clock is in doubt", beat(), { trusted: false }, false],
  ["a beat of a node that couldn't take work", beat(), { usable: false }, false],
  ["a beat of a node that is leaving", beat(true), {}, false],
  ["a beat that reaches a follower", beat(), { leads: false }, false],
  ["a reply that confirms the session", beatReply(true), {}, true],
  ["a reply that ends the session", beatReply(false), {}, false],
  ["a heartbeat's reply", { kind: "raft", message: { kind: "heartbeat_reply", term: 1, round: 1, lastIndex: 1, commit: 1 } }, {}, true],
  ["a handover", { kind: "raft", message: { kind: "timeout_now", term: 1 } }, {}, false],
];

for (const [name, frame, situation, expected] of cases) {
  test(`${name} ${expected ? "is routine" : "takes a turn"}`, () => assert.equal(judged(frame, situation), expected));
}
