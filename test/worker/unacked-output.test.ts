// Tests that no output is lost when a worker switches to another member, and that a disconnected worker's buffer is bounded.

import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/limits.ts";
import { UnackedOutputs } from "../../src/worker/remote/unacked-output.ts";

class FakeConnection {
  isOpen = true;
  /** Frames sent since `sent` was last read. "?" stands for a ping. */
  private said: string[] = [];
  left = 0;
  readonly outputs = new UnackedOutputs({
    isOpen: () => this.isOpen,
    send: ({ data }) => void this.said.push(Buffer.from(data.subarray(0, 9)).toString()),
    ping: () => void this.said.push("?"),
    left: () => void this.left++,
  });

  write(text: string, isAnswered = true, data: Uint8Array = Buffer.from(text)): void {
    this.outputs.add({ isAnswered, outputs: [{ kind: "output", executionId: "x-1", attempt: 1, stream: "stdout", data }] });
  }

  get sent(): string {
    return this.said.splice(0).join(" ");
  }
}

test("only unacknowledged output is resent to the next member, in order (U1)", () => {
  const line = new FakeConnection();
  line.write("a");
  line.write("b", false);
  assert.deepEqual([line.sent, line.left], ["a ? b", 0]);
  line.outputs.answered();
  assert.deepEqual([line.sent, line.left], ["?", 1], "b came after the ping");
  line.isOpen = false;
  line.write("c");
  assert.equal(line.sent, "");
  line.isOpen = true;
  line.outputs.connected();
  assert.equal(line.sent, "b c ?");
  line.outputs.answered();
  assert.deepEqual([line.sent, line.left], ["", 2]);
  line.outputs.connected();
  assert.equal(line.sent, "");
});

test("while disconnected, the oldest output is dropped and its writer continues (U2)", () => {
  const line = new FakeConnection();
  line.isOpen = false;
  for (const name of ["1", "2", "3"]) {
    const half = Buffer.alloc(1 + limits.outputsKeptMaxBytes / 2);
    half.write(name.repeat(9));
    line.write(name, true, half);
  }
  assert.equal(line.left, 2);
  line.outputs.connected();
  assert.equal(line.sent, "333333333 ?");
});
