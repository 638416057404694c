// Tests at-boot jobs on workers that can't tell when their machine booted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { bootlessOf, withCopies } from "../../src/jobs/views/copies.ts";
import { showJob } from "../../src/jobs/views/show.ts";
import { boot, everywhere, Play, web } from "./copyplay.ts";

test("an at-boot job names those of its workers that report no boot id", () => {
  const play = new Play([]);
  play.attach("linux", ["web"], "boot-1");
  play.attach("http", ["web"]);
  play.attach("other", []);
  play.add("warm", everywhere(boot, web));
  const { state } = play.machine;
  const found = ["warm", "warm@http", "warm@linux"].map((jobId) => {
    const job = play.machine.job(jobId);
    return bootlessOf(state, withCopies(state, job, showJob(state, job, undefined), { record: () => undefined }));
  });
  assert.deepEqual(found, [["http"], ["http"], []]);
});
