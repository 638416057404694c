// Tests that a job definition and its policy class survive a round trip through the stored form (src/jobs/dead-letters/revive.ts, V1).

import assert from "node:assert/strict";
import { test } from "node:test";
import { classText, scheduleText, specBytes, specFrom } from "../../src/definition/stored.ts";
import type { ClassSpec, JobSpec } from "../../src/definition/spec.ts";
import fc from "../support/fc.ts";

const optional = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(of, { nil: undefined });
const ms = fc.constantFrom(1_000, 60_000, 3_600_000);

const shared: fc.Arbitrary<ClassSpec> = fc.record({
  jobType: fc.constantFrom("noop", "http", "shell", "handler"),
  priority: fc.constantFrom("high", "medium", "low"),
  overlap: fc.constantFrom("skip", "queue", "cancel_running", "allow"),
  misfire: fc.record({ policy: fc.constantFrom("fire_once", "fire_all", "skip"), withinMs: ms, max: fc.integer({ min: 1, max: 100 }) }),
  retry: fc.record({
    maxAttempts: fc.integer({ min: 1, max: 9 }),
    backoff: fc.constantFrom("exponential", "fixed"),
    initialMs: ms,
    maxMs: ms,
    multiplier: fc.constantFrom(1, 2, 2.5),
    jitter: fc.constantFrom(0, 0.1, 1),
  }),
  timeoutMs: ms,
  delivery: fc.constantFrom("at_least_once", "at_most_once"),
  placement: fc.record({ tags: fc.subarray(["gpu", "ssd", "eu"]), mode: fc.constantFrom("any", "all") }),
  hasPayload: fc.boolean(),
  maxConcurrent: optional(fc.integer({ min: 1, max: 9 })),
  concurrencyKey: optional(fc.constant("default/db")),
  queue: optional(fc.constantFrom("reports", "default")),
  resources: optional(fc.record({ cpuMilli: fc.nat(4_000), memoryMib: fc.integer({ min: 1, max: 512 }) })),
  namespace: optional(fc.constant("reports")),
  heartbeatMs: optional(ms),
});

test("a stored definition yields its original class and schedule", async () => {
  await fc.assert(
    fc.property(shared, fc.constantFrom(null, { a: 1 }), (of, payload) => {
      const spec: JobSpec = {
        schedule: { kind: "at", atMs: 1 },
        class: { ...of, hasPayload: payload !== null },
        payload,
        namespace: of.namespace ?? "default",
        description: "",
        labels: {},
        paused: false,
      };
      const again = specFrom(specBytes(spec));
      assert.deepEqual([classText(again.class), scheduleText(again.schedule)], [classText(spec.class), scheduleText(spec.schedule)]);
    }),
  );
});
