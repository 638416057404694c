// A large payload is parsed only where somebody reads it, and that changes nothing else.

import assert from "node:assert/strict";
import { test } from "node:test";
import { revised, specBytes, specFrom, unparsedPayloadOf } from "../../src/definition/stored.ts";
import type { Answered, JobView } from "../../src/jobs/views.ts";
import { unpackJobs, withJobsPacked } from "../../src/threads/packed-jobs.ts";
import { at, NOON, spec } from "../jobs/machine.ts";

const payload = { list: Array.from({ length: 5_000 }, (_, number) => [number, '",é']) };
const large = spec(at(NOON), { hasPayload: true }, { payload, labels: { user: "7" } });
const stored = specBytes(large);

await test("a change of the settings writes the same bytes without parsing the payload", () => {
  const changes = { schedule: at(NOON + 1), paused: true };
  const changed = revised(specFrom(stored), changes);
  assert.deepEqual(specBytes(changed), specBytes({ ...large, ...changes }));
  assert.equal(unparsedPayloadOf(changed), JSON.stringify(payload));
});

await test("a payload that was read and edited is written as it is now", () => {
  const read = specFrom(stored);
  (read.payload as typeof payload).list.length = 0;
  assert.deepEqual(specFrom(specBytes(read)).payload, { list: [] });
});

await test("a page of jobs reaches the main thread whole, and the core parses no large payload", () => {
  const specs = [specFrom(stored), specFrom(specBytes({ ...large, payload: { small: true } }))];
  const items = specs.map((each) => ({ jobId: "a", spec: each }) as JobView);
  const answered = { answer: { kind: "jobs", page: { items } }, appliedIndex: 7 } as Answered;
  const message = withJobsPacked({ kind: "answered", id: 1, answered });
  assert.ok(specs[0] && unparsedPayloadOf(specs[0]) !== undefined);
  assert.ok(message.kind === "answered" && message.packed !== undefined);
  assert.deepEqual(unpackJobs(message.packed), answered);
});
