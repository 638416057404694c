// Tests how one member fetches an execution's output from another member.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RemoteLogs } from "../../src/cluster/answers/remotework.ts";
import type { CoreToFace } from "../../src/cluster/port.ts";
import { limits } from "../../src/limits.ts";

function member(): { logs: RemoteLogs; sent: (readonly unknown[])[]; posted: CoreToFace[] } {
  const sent: (readonly unknown[])[] = [];
  const posted: CoreToFace[] = [];
  const logs = new RemoteLogs({ post: (message) => void posted.push(message), send: (_, message) => sent.push(message) > 0 });
  return { logs, sent, posted };
}

test("a member gets a few requests at a time, and each request gets one response (L1, L2)", () => {
  const { logs, sent, posted } = member();
  const ids = Array.from({ length: limits.outputReadersMax + 1 }, (_, id) => id);
  for (const id of ids) logs.ask({ kind: "logs", id, node: "b", executionId: `x-${id}` });
  assert.equal(sent.length, limits.outputQuestionsOpenMax);
  logs.take("b", ["logs!", 1, "[]"]);
  assert.equal(sent.length, limits.outputQuestionsOpenMax + 1);
  logs.lost("b");
  assert.deepEqual(
    posted,
    ids.map((id) => ({ kind: "logs", id, parts: id === 0 ? [] : undefined, isAway: id > 0 })),
  );
});

test("the attempt and the busy flag are appended after the fields an older Pawl reads", () => {
  const [a, b] = [member(), member()];
  a.logs.ask({ kind: "logs", id: 5, node: "b", executionId: "x-1", attempt: 3 });
  assert.deepEqual(a.sent, [["logs?", 1, "x-1", 3]]);
  b.logs.take("a", a.sent[0] ?? []);
  assert.deepEqual(b.posted, [{ kind: "find_logs", peer: "a", id: 1, executionId: "x-1", attempt: 3 }]);
  b.logs.found({ kind: "logs_found", peer: "a", id: 1, parts: undefined, isAway: true });
  a.logs.take("b", b.sent[0] ?? []);
  assert.deepEqual(a.posted, [{ kind: "logs", id: 5, parts: undefined, isAway: true }]);
});
