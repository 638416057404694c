// Tests which job types a worker asks to get in groups. Long and processor-heavy jobs must stay spread over the workers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeWorkerMessage, encodeWorkerMessage } from "../../src/dispatch/messages.ts";
import { LightTypes } from "../../src/library/node/light-types.ts";

type Work = readonly [type: string, count: number, durationMs: number, processorMs: number];

class Process {
  readonly light = new LightTypes(() => this.processorMs);
  private processorMs = 0;
  private nowMs = 0;

  second(...works: readonly Work[]): readonly string[] {
    for (const [type, count, durationMs, processorMs] of works) {
      for (let left = count; left > 0; left--) this.light.ended(type, durationMs, this.nowMs);
      this.processorMs += count * processorMs;
    }
    this.light.ended("rare", 0, (this.nowMs += 1_000));
    return this.light.types;
  }
}

const MAIL: Work = ["mail", 200, 20, 1];
const cases: readonly (readonly [string, readonly Work[], readonly string[]])[] = [
  ["a handler that briefly waits is light", [MAIL], ["mail"]],
  ["one that computes for as long isn't", [["hash", 40, 20, 20]], []],
  ["one that waits long isn't", [["export", 200, 300, 1]], []],
  ["many light jobs don't hide a few heavy ones", [MAIL, ["hash", 10, 20, 20]], ["mail"]],
  ["a few attempts prove nothing", [["mail", 4, 20, 1]], []],
];
for (const [name, works, expected] of cases) test(name, () => assert.deepEqual(new Process().second(...works), expected));

test("a type stops being light while one of its attempts runs long", () => {
  const process = new Process();
  process.second(MAIL);
  process.light.running("mail", 1_000);
  assert.deepEqual([process.light.types, process.second(MAIL), process.second(MAIL)], [[], [], ["mail"]]);
});

test("a type stops being light after a pause, and the attempts before it no longer count", () => {
  const process = new Process();
  const { light } = process;
  process.second(MAIL);
  for (let left = 200; left > 0; left--) light.ended("mail", 0, 1_500);
  light.expire(2_500);
  assert.deepEqual(light.types, ["mail"]);
  light.expire(3_000);
  assert.deepEqual(light.types, []);
  light.ended("mail", 900, 90_000);
  assert.deepEqual(light.types, []);
});

test("a member passes the types on to the leader", () => {
  const own = { node: "w", session: 1, sentAtMs: 1, wallMs: 2, leaving: false, diskLow: false, newest: 0 };
  const beat = { kind: "beat", ...own, lightTypes: ["mail"] } as const;
  assert.deepEqual(decodeWorkerMessage(encodeWorkerMessage(beat)), beat);
});
