// Command-line durations such as "90m" work in every API field, and mean the same as their ISO 8601 form.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseItem } from "../../src/api/apply/desired-state.ts";
import { parseDuration } from "../../src/base/time.ts";
import { changeText } from "../../src/cli/apply/print-plan.ts";
import { normalizeJob } from "../../src/cli/import/existing.ts";
import { everything } from "../../src/jobs/access.ts";

const known = { jobTypes: () => ["noop"], validatePayload: () => undefined };
const admin = { name: "admin", number: 0, rights: everything, scope: "", isBrowser: false };

function stored(kind: "job" | "queue", definition: object): string {
  return parseItem({ kind, name: "a", definition }, known, admin).text;
}

const jobs: readonly ((duration: string) => object)[] = [
  (every) => ({ schedule: { every } }),
  (every) => ({ schedule: { any_of: [{ every }, { cron: "0 9 * * *" }] } }),
  (jitter) => ({ schedule: { cron: "0 9 * * *", jitter } }),
  (span) => ({ schedule: { cron: "0 9 * * *" }, timeout: span, heartbeat_timeout: span, keep_output: span, misfire: { within: span } }),
  (delay) => ({ schedule: { cron: "0 9 * * *" }, retry: { initial_delay: delay, max_delay: delay } }),
  (span) => ({ alert: { on: ["overdue"], after: span, at_most_every: span } }),
];

test("a job is stored and shown the same way, however its durations are written", () => {
  for (const fields of jobs) {
    const job = (duration: string): object => ({ job_id: "a", job_type: "noop", ...fields(duration) });
    for (const typed of ["90m", "1h30m", "1.5h", "1 hour 30 minutes", "pt90m"]) {
      assert.equal(stored("job", job(typed)), stored("job", job("PT1H30M")), JSON.stringify(job(typed)));
      assert.deepEqual(normalizeJob(JSON.stringify(job(typed)), 0), normalizeJob(JSON.stringify(job("PT1H30M")), 0));
    }
  }
  assert.equal(stored("queue", { rate_limit: { count: 1, per: "1s" } }), stored("queue", { rate_limit: { count: 1, per: "PT1S" } }));
});

test("a duration without a unit, or with one of no fixed length, is refused with its field", () => {
  for (const text of ["30", "1h30", "6M", "1mo", "1y", "-5m", "1,5h", "", "P1M"]) {
    assert.throws(() => parseDuration(text, "timeout"), { code: "invalid", field: "timeout", message: /^timeout: expected/ }, text);
  }
});

test("one attempt reports every wrong duration, even within one group of fields", () => {
  const job = { job_type: "noop", schedule: { every: "x", jitter: "x" }, timeout: "x", retry: { initial_delay: "x", max_delay: "x" } };
  for (const field of ["schedule.every", "schedule.jitter", "timeout", "retry.initial_delay", "retry.max_delay"]) {
    assert.throws(() => stored("job", job), new RegExp(`${field}: expected a duration`));
  }
  const alert = { on: ["overdue"], after: "x", at_most_every: "x" };
  assert.throws(() => stored("job", { job_type: "noop", alert }), /alert\.after: .*alert\.at_most_every: /);
});

test("a plan shows durations as they are typed, and leaves the user's own values alone", () => {
  assert.equal(changeText({ field: "timeout", from: "PT6M", to: "P1WT1H30M0.5S" }), 'timeout: "6m" -> "7d1h30m500ms"');
  assert.equal(changeText({ field: "heartbeat_timeout", to: "PT30S" }), 'heartbeat_timeout: (not set) -> "30s"');
  assert.equal(changeText({ field: "schedule.any_of", from: [{ every: "PT1H" }] }), 'schedule.any_of: [{"every":"1h"}] -> (not set)');
  for (const field of ["payload.timeout", "labels.every", "alert.match.labels.per", "inputs.after", "description"]) {
    assert.equal(changeText({ field, from: "PT6M", to: "soon" }), `${field}: "PT6M" -> "soon"`);
  }
});
