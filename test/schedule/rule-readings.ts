// Prints the rules of rule-readings.txt with their first times and their description. That file is what 0.8.0 printed.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { scheduleSpecOf } from "../../src/api/job-input/schedule.ts";
import { compileSchedule } from "../../src/schedule/schedule.ts";
import { scheduleInWords } from "../../src/schedule/words.ts";

assert.equal(typeof Temporal, "undefined");
for (const line of readFileSync(join(import.meta.dirname, "rule-readings.txt"), "utf8")
  .trimEnd()
  .split("\n")) {
  const [rule] = line.split("\t");
  const spec = scheduleSpecOf({ rrule: rule.split(" "), timezone: "Asia/Kolkata" });
  const schedule = compileSchedule(spec);
  const times: string[] = [];
  for (let atMs = schedule.nextAfter(0); atMs !== undefined && times.length < 5; atMs = schedule.nextAfter(atMs)) {
    times.push(new Date(atMs).toISOString().replaceAll(/[-:]|\.000/g, ""));
  }
  console.log([rule, times.join(), scheduleInWords(spec)].join("\t"));
}
