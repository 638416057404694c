// Tests how Pawl finds out who created a job that has no audit record of its own, such as a job from a batch. The lookup is allowed to find
// nobody, but must never name the wrong creator.

import assert from "node:assert/strict";
import { test } from "node:test";
import { onlyCreator } from "../../src/api/revisions/routes.ts";
import { auditPage } from "../../src/cluster/answers/auditpage.ts";
import { limits } from "../../src/limits.ts";
import { coldOf } from "../cluster/answering.ts";
import { Machine, NOON } from "../jobs/machine.ts";

test("a batch's creator is named only if nobody else can have created the job", async () => {
  const machine = new Machine();
  const { audit } = machine.state;
  const add = (afterMs: number, principal: string, namespace: string | undefined, target = "5 jobs"): void =>
    audit.add("work", { atMs: NOON + afterMs, principal, action: "job.create", target, namespace });
  const creator = async (afterMs: number, namespace: string, limit = 100): Promise<string | undefined> => {
    const query = { kind: "audit", book: "work", minuteOfMs: NOON + afterMs, limit } as const;
    return onlyCreator((await auditPage(coldOf(machine), (book) => audit.last(book), query)).items, NOON + afterMs, namespace);
  };
  add(1, "anna", "a");
  add(1, "ben", "b");
  add(1, "carla", "a", "report");
  add(2, "anna", "a");
  add(2, "ben", undefined);
  for (let at = 0; at <= limits.auditWholePerMinute; at++) add(10 + at, "dora", "a");
  add(100, "anna", "a");
  add(100, "dora", "a");
  add(60_000, "anna", "a");
  assert.deepEqual([await creator(1, "a"), await creator(1, "b"), await creator(2, "b")], ["anna", "ben", "ben"]);
  assert.equal(await creator(2, "a"), undefined, "two batches of one instant");
  assert.equal(await creator(10 + limits.auditWholePerMinute, "a"), "dora", "it was only counted");
  assert.equal(await creator(100, "a"), undefined, "one batch has a record, and another may have been counted");
  assert.equal(await creator(60_000, "a"), "anna", "counting starts again each minute");
  assert.equal(await creator(2, "a", 4), undefined, "the second batch is beyond what was read");
});
