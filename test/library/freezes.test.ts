// A process that its platform freezes wakes with connections that a router may have forgotten. None of its timers has fired meanwhile.

import assert from "node:assert/strict";
import { test } from "node:test";
import { renewable } from "../../src/client/renewable.ts";
import { silenceLimits } from "../../src/limits/silence.ts";

test("connections are replaced after a long quiet by the wall clock, even if a response from before it arrives first", async () => {
  let [nowMs, pools] = [0, 0];
  const closed: number[] = [];
  const open = (): { send(request: { until?: Promise<void>; isCheck?: boolean }): Promise<number>; close(): Promise<void> } => {
    const pool = pools++;
    return { send: async ({ until }) => (await until, pool), close: async () => void closed.push(pool) };
  };
  const transport = renewable(open, new Map(), { wallMs: () => nowMs });
  const after = (ms: number): Promise<number> => ((nowMs += ms), transport.send({}));
  const { quietMaxMs } = silenceLimits;
  assert.deepEqual([await after(quietMaxMs - 1), await after(quietMaxMs - 1), await after(quietMaxMs), closed], [0, 0, 2, [0, 1]]);
  const response = Promise.withResolvers<void>();
  const poll = transport.send({ until: response.promise });
  nowMs += quietMaxMs;
  response.resolve();
  assert.deepEqual([await poll, await after(0)], [2, 4]);
});
