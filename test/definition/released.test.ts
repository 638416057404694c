// Checks that job definitions are stored and returned as in version 2, since members on different versions must produce the same bytes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { jobSpecOf } from "../../src/api/parse.ts";
import { presentJob } from "../../src/api/present.ts";
import type { NewJobBody } from "../../src/api/schemas.ts";
import { utf8Bytes } from "../../src/base/bytes.ts";
import { patched, type JobSpec } from "../../src/definition/spec.ts";
import { classText, scheduleText, specFrom, specText } from "../../src/definition/stored.ts";

type Recorded = { body: NewJobBody & { job_id: string }; stored: string; policies: string; schedule: string; answer: object };

const recorded = JSON.parse(readFileSync(new URL("../released/2/definitions.json", import.meta.url), "utf8")) as Recorded[];
const known = { jobTypes: () => ["noop", "http", "shell"], validatePayload: () => undefined };

function assertSame(spec: JobSpec, { body, stored, policies, schedule, answer }: Recorded): void {
  const shown = presentJob({ jobId: body.job_id, spec, status: "scheduled", runningCount: 0, revision: 1, uid: 0, createdAtMs: 0 });
  const withoutWords = (job: object): string => JSON.stringify({ ...job, schedule_text: undefined });
  const made = [specText(spec), classText(spec.class), scheduleText(spec.schedule), withoutWords(shown)];
  assert.deepEqual(made, [stored, policies, schedule, withoutWords(answer)]);
}

test("a request produces the same bytes as in version 2", () => {
  assert.ok(recorded.length > 50);
  for (const each of recorded) assertSame(jobSpecOf(each.body, known, Date.UTC(2026, 0, 1)), each);
});

test("version 2 definitions keep their meaning, even after an empty patch", () => {
  for (const each of recorded) {
    const spec = specFrom(utf8Bytes(each.stored));
    assertSame(spec, each);
    assertSame(patched(spec, {}), each);
  }
});
