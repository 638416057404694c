// Checks the reader that skips a stored payload against the one that parses it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { jobSpecOf } from "../../src/api/parse.ts";
import { utf8Text } from "../../src/base/bytes.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { payloadJsonIn, settingsFrom, specBytes, specFrom } from "../../src/definition/stored.ts";
import { leavesOf, propertyFields } from "../../src/definition/table.ts";
import { pluginExecutor } from "../../src/worker/plugin.ts";
import fc from "../support/fc.ts";

const body = { job_type: "order", schedule_time: "2030-01-01T00:00:00Z" };
const known = { jobTypes: () => ["order"], validatePayload: () => undefined };
const plain = jobSpecOf(body, known, 0);

const pieces = fc.constantFrom('"', "\\", "{", "}", "[", "]", ":", ",", "payload", "labels", "namespace", ',"payload":', "é", "\ud800");
const text = fc.array(pieces, { maxLength: 3 }).map((parts) => parts.join(""));
const texts = fc.dictionary(text, text, { maxKeys: 3 });
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    text,
    fc.constantFrom(null, true, 0, 12, -1.5e300),
    fc.array(tie("value"), { maxLength: 2 }),
    fc.dictionary(text, tie("value"), { maxKeys: 3 }),
  ),
}));
const schedule = fc.oneof(
  fc.integer().map((atMs) => ({ kind: "at", atMs })),
  text.map((jobId) => ({ kind: "after", upstreams: [{ jobId, on: "success" }] })),
  texts.map((labels) => ({ kind: "alert", labels })),
);
const shared = text.map((jobType) => ({ ...plain.class, jobType, placement: { tags: [jobType] } }));
const properties = { namespace: text, labels: texts, inputs: texts, paused: fc.boolean(), keep: fc.record({ completedMs: fc.nat() }) };

test("the settings and the payload's bytes equal the parsed spec", async () => {
  const changes = fc.record({ schedule, class: shared, payload: value, ...properties }, { requiredKeys: [] });
  const isSame = (changed: object): void => {
    const bytes = specBytes({ ...plain, ...changed } as JobSpec);
    const whole = specFrom(bytes);
    assert.deepEqual({ ...settingsFrom(bytes), payload: whole.payload }, whole);
    assert.equal(utf8Text(payloadJsonIn(bytes)), JSON.stringify(whole.payload));
  };
  await fc.assert(fc.property(changes, isSame), { numRuns: 3_000 });
});

test("no property has a list or a nested object, which would be taken for the payload", () => {
  const scalars = new Set(["text", "word", "boolean", "duration", "integer", "size"]);
  const others = leavesOf(propertyFields).filter(({ kind }) => !scalars.has(kind));
  assert.deepEqual(
    others.map(({ path }) => path),
    ["labels", "inputs"],
  );
});

test("what a plugin's `validate` adds to a payload is stored", () => {
  const { validate } = pluginExecutor({
    type: "order",
    run: () => undefined,
    validate: (each) => void Object.assign(each ?? {}, { b: 2 }),
  });
  const spec = jobSpecOf({ ...body, payload: { a: 1 } }, { ...known, validatePayload: (_, payload) => validate(payload) }, 0);
  assert.deepEqual(specFrom(specBytes(spec)).payload, { a: 1, b: 2 });
});
