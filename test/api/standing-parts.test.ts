// What the main thread does with the results that a worker adds to a standing call.

import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { TakeCalls } from "../../src/api/workers/long-poll.ts";
import { tokenText } from "../../src/base/token.ts";
import { specBytes } from "../../src/definition/stored.ts";
import { limits } from "../../src/limits.ts";
import type { CallMessage, CallReply } from "../../src/worker/remote/calls.ts";
import { at, NOON, spec } from "../jobs/machine.ts";
import { settled } from "../worker/fixtures.ts";

const taken = { kind: "taken", starts: undefined, cancel: [], mayLeave: false } as const;
const nothing = (): void => undefined;
const resultOf = (token: number, output?: string): object => ({ token: tokenText(token, 0), output });

/** A member whose core says what the test tells it to. */
class Member {
  readonly told: CallMessage[] = [];
  readonly output: string[] = [];
  readonly timers = new Map<() => void, number>();
  reply: (reply: CallReply) => void = nothing;
  private takePart: (bytes: Uint8Array) => void = nothing;
  private readonly calls: TakeCalls;

  constructor() {
    const after = (ms: number, run: () => void): object => (this.timers.set(run, ms), { cancel: () => this.timers.delete(run) });
    const workers = { needReady: nothing, output: () => ({ write: (_: string, text: string) => this.output.push(text) }) };
    const workerCalls = { listen: (reply: Member["reply"]) => (this.reply = reply), tell: (said: CallMessage) => this.told.push(said) };
    const system = { wallMs: () => 0, monotonicMs: () => 0, after };
    const parts = { system, backend: { workers, workerCalls }, access: { holdOpen: nothing }, connections: { attached: nothing } };
    this.calls = new TakeCalls(parts as never);
  }

  async call(results: readonly object[] = []): Promise<void> {
    const standing = { quietMs: 1_000, reply: nothing, listen: (take: Member["takePart"]) => (this.takePart = take) };
    const link = { standing, isClosed: () => false, response: new EventEmitter() };
    const body = { instance: "abcdefgh", types: ["mail"], results };
    void this.calls.take({ body, link, caller: { number: 0, rights: { where: () => undefined } }, param: () => "w" } as never);
    await settled();
  }

  /** In an interim reply to the first call. */
  start(token: number, resultsMayWait: boolean): void {
    const start = { token, sequence: token, attempt: 1, scheduledAtMs: NOON, timeoutMs: 1_000, jobType: "mail", jobId: "a", about: "" };
    const list = [{ ...start, specJson: specBytes(spec(at(NOON))) }];
    this.reply({ id: 1, ...taken, isInterim: true, resultsMayWait, starts: { notAfterMs: 1_000, idSpace: "abc", list } });
  }

  part(token: number, output?: string): void {
    this.takePart(Buffer.from(JSON.stringify({ results: [resultOf(token, output)] })));
  }

  endHold(): void {
    for (const [run, ms] of this.timers) if (ms === limits.heldPartsMs) run();
  }

  /** The tokens of the results that the core got in parts. */
  get passed(): number[] {
    return this.told.flatMap((said) => (said.kind === "results" ? said.results.map(({ token }) => token) : []));
  }

  /** The next call has this result again. */
  async repeat(token: number, output: string): Promise<void> {
    await this.call([resultOf(token, output)]);
    const attempts = [{ token, executionId: "abc-1", attempt: 1, keepOutputMs: undefined, keepsResult: false, needsHeartbeats: false }];
    this.reply({ id: 2, kind: "described", attempts });
    await settled();
  }
}

async function standingWith(token: number, resultsMayWait: boolean): Promise<Member> {
  const member = new Member();
  await member.call();
  member.start(token, resultsMayWait);
  return member;
}

test("results are held only while the leader says that nothing waits for them, and for a bounded time and number", async () => {
  const member = await standingWith(1, false);
  member.part(1);
  member.start(2, true);
  member.part(2);
  assert.deepEqual(member.passed, [1]);
  member.endHold();
  member.part(3);
  assert.deepEqual(member.passed, [1, 2]);
  member.start(4, false);
  assert.deepEqual(member.passed, [1, 2, 3]);
  member.start(5, true);
  for (let left = limits.heldPartsMax; left > 0; left--) member.part(5);
  assert.equal(member.passed.length, 3 + limits.heldPartsMax);
});

test("output that came in a part isn't stored again when the next call repeats its result", async () => {
  const member = await standingWith(1, false);
  member.part(1, "hi");
  assert.deepEqual([member.output, member.passed], [["hi"], [1]]);
  member.reply({ id: 1, ...taken });
  await member.repeat(1, "hi");
  assert.deepEqual(member.output, ["hi"]);
});

test("a part that was held until its call ended is left to the next call", async () => {
  const member = await standingWith(1, true);
  member.part(1, "hi");
  member.reply({ id: 1, ...taken });
  await member.repeat(1, "hi");
  member.endHold();
  assert.deepEqual(member.output, ["hi"]);
});

test("a part stores no output for an attempt that its call didn't bring, or has cancelled", async () => {
  const member = await standingWith(1, false);
  member.reply({ id: 1, ...taken, isInterim: true, cancel: [1] });
  member.part(1, "late");
  member.part(2, "another worker's");
  assert.deepEqual([member.output, member.passed], [[], []]);
});
