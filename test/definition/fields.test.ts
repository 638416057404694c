// Tests the rules that every entry in the field table must follow. Also follows one field, `owner`, from its CLI flag to its stored form
// and back.

import assert from "node:assert/strict";
import { test } from "node:test";
import { mergedChange } from "../../src/api/job-input/merge-patch.ts";
import { jobPatchOf, jobSpecOf } from "../../src/api/parse.ts";
import type { JobChangeBody, NewJobBody } from "../../src/api/schemas.ts";
import { typedValues } from "../../src/cli/flags/job-fields.ts";
import { differences, normalizeJob } from "../../src/cli/import/existing.ts";
import type { Job } from "../../src/client/index.ts";
import { showFields } from "../../src/definition/convert.ts";
import { patched, type JobSpec } from "../../src/definition/spec.ts";
import { specBytes, specFrom, specText } from "../../src/definition/stored.ts";
import { allFields, leavesOf } from "../../src/definition/table.ts";
import { lineOf, newsForm, alertText } from "../../src/worker/alerts/message.ts";

const known = { jobTypes: () => ["noop"], validatePayload: () => undefined };
const specWith = (fields: object): JobSpec =>
  jobSpecOf({ job_type: "noop", schedule: { every: "PT1S" }, ...fields } as NewJobBody, known, 0);
const patchOf = (change: JobChangeBody) => jobPatchOf(mergedChange(change, undefined), known, 0, "a", undefined);

test("a field that version 1 lacked is optional, and every field has a line of help", () => {
  const first = "priority overlap misfire retry timeout delivery placement namespace description labels paused".split(" ");
  const later = allFields.filter(({ name }) => !first.includes(name));
  assert.deepEqual(
    later.filter(({ optional }) => !optional),
    [],
  );
  assert.deepEqual(
    leavesOf(allFields).filter(({ help }) => !help),
    [],
  );
});

test("an owner is stored, shown, kept by other changes, and leaves no trace once it is removed", () => {
  const spec = specFrom(specBytes(specWith(typedValues({ owner: "Zoë <zoe@example.com>" }))));
  assert.equal(showFields(patched(spec, patchOf({ description: "x" }))).owner, "Zoë <zoe@example.com>");
  for (const owner of [null, ""]) {
    const changed = patched(spec, patchOf({ owner }));
    assert.deepEqual([specText(changed), "owner" in showFields(changed)], [specText(specWith({})), false]);
  }
});

test("an alert names the owner, on one line", () => {
  const event = { event: "failed", atMs: 0, jobId: "a", owner: "data\nteam", text: "exit 1" } as const;
  assert.equal(
    lineOf(event, () => "noon"),
    "a failed at noon (owner: data team): exit 1",
  );
  assert.equal((newsForm({ events: [event], more: 0 }).events[0] as { owner?: string }).owner, "data\nteam");
});

test("a long owner leaves room for the error", () => {
  const event = { event: "failed", atMs: 0, jobId: "a", owner: "x".repeat(128), text: "exit 1" } as const;
  const events = Array.from({ length: 10 }, () => event);
  assert.match(alertText({ events, more: 0 }), /^a failed .*: exit 1\n/);
});

test("an import that empties an optional field differs from a job that has it, and from no other", () => {
  const wanted = normalizeJob(JSON.stringify({ job_type: "noop", schedule: { every: "PT1S" }, owner: "", keep_result: false }), 0);
  const { owner: _, keep_result: __, ...without } = wanted;
  assert.deepEqual(differences(wanted, { ...without, owner: "ann", keep_result: true } as Job).sort(), ["keep_result", "owner"]);
  assert.deepEqual(differences(wanted, without as Job), []);
});
