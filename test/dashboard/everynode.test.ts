// How the dashboard describes a job that runs on every node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { definitionCommand } from "../../src/dashboard/editor/cli-command.ts";
import { lastRun } from "../../src/dashboard/jobs/last-run.ts";
import { scheduleSummary } from "../../src/descriptions/humanize.ts";

test("the dashboard describes an at-boot job, sums up its copies, and shows its flags", () => {
  const schedule = { at_boot: true };
  assert.equal(scheduleSummary({ schedule }), "At boot");
  const copies = { total: 10, completed: 9, text: "9 of 10, web7 failed" };
  assert.deepEqual(lastRun({ status: "scheduled", copies }), { state: "failed", word: "9 of 10" });
  const command = definitionCommand(["pawl", "job", "add"], { job_type: "noop", schedule, every_node: true });
  assert.equal(command, "pawl job add --type noop --at-boot --every-node");
});
