import assert from "node:assert/strict";
import { test } from "node:test";
import { scheduleSpecOf } from "../../src/api/job-input/schedule.ts";
import { ownVersions, upgradePending } from "../../src/jobs/versions.ts";
import type { Change } from "../../src/jobs/views.ts";
import { at, spec } from "./machine.ts";
import { batchOf } from "./upsertplay.ts";

test("rrule, before and expires are refused in every kind of change until the state has version 8", () => {
  const specs = [
    [spec(scheduleSpecOf({ rrule: "DTSTART:20270301T090000Z" })), "rrule or before"],
    [spec(scheduleSpecOf({ cron: "0 9 * * *", before: "10m" })), "rrule or before"],
    [spec(at(1), { expiresMs: 60_000 }), "expires"],
    [spec(at(1)), undefined],
  ] as const;
  for (const [each, field] of specs) {
    const changes: Change[] = [
      { kind: "create", jobId: "a", spec: each },
      { kind: "update", jobId: "a", patch: each },
      batchOf({ ifExists: "replace" }, ["b", spec(at(1))], ["a", each]),
    ];
    for (const change of changes) {
      assert.equal(upgradePending({ versions: ownVersions, version: 7 }, change)?.field, field, change.kind);
      assert.equal(upgradePending({ versions: ownVersions, version: 8 }, change), undefined);
    }
  }
});
