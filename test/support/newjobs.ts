// Generators of random valid job definitions, for round-trip tests.

import fc from "./fc.ts";
import type { NewJob } from "../../src/client/index.ts";

const duration = fc.integer({ min: 1, max: 2_000_000 }).map((seconds) => `PT${seconds}S`);
const instant = fc.integer({ min: Date.UTC(2027, 0), max: Date.UTC(2040, 0) }).map((atMs) => new Date(atMs).toISOString());
const zone = fc.constantFrom("UTC", "Europe/Berlin", "America/New_York", "Asia/Kolkata");
const cron = fc.constantFrom("* * * * *", "0 9 * * 1-5", "*/15 8-18 1 */2 *", "30 2 * * SUN", "5 0 9 * * *");
const text = fc.string({ unit: "grapheme", maxLength: 40 });
/** Names start with a capital or a digit, to avoid keys that Pawl rejects, such as `constructor`. */
const name = fc.stringMatching(/^[A-Z0-9][A-Za-z0-9_-]{0,20}$/);

const schedule = fc.oneof(
  fc.record({ cron, timezone: zone, dst: fc.record({ gap: fc.constantFrom("skip", "run_at_gap_end") }) }, { requiredKeys: ["cron"] }),
  fc.record({ every: duration, anchor: instant }, { requiredKeys: ["every"] }),
);
const job = fc.stringMatching(/^[a-z][a-z0-9.:-]{0,9}$/);
const upstream = fc.record({ job_id: job, on: fc.constantFrom("success", "failure", "completion") }, { requiredKeys: ["job_id"] });
const upstreams = fc.uniqueArray(upstream, { selector: (each) => each.job_id, minLength: 1, maxLength: 5 });
const alert = fc.record(
  {
    on: fc.subarray(["failed", "recovered", "missed", "cluster"], { minLength: 1 }),
    match: fc.record({ namespace: fc.constant("prod"), job_id: fc.constantFrom("etl-*", "a") }, { requiredKeys: [] }),
    at_most_every: fc.constantFrom("PT10S", "PT1H"),
  },
  { requiredKeys: ["on"] },
);

const time = fc.oneof(
  schedule.map((value) => ({ schedule: value })),
  instant.map((value) => ({ schedule_time: value })),
);
const others = fc.record(
  {
    priority: fc.constantFrom("high", "medium", "low"),
    payload: fc.jsonValue({ maxDepth: 3 }).filter((value) => !/"(__proto__|constructor|prototype)":/.test(JSON.stringify(value))),
    description: text,
    labels: fc.dictionary(name, text, { maxKeys: 4 }),
    retry: fc.record(
      { max_attempts: fc.integer({ min: 1, max: 9 }), backoff: fc.constantFrom("fixed", "exponential"), jitter: fc.constant(0.25) },
      { requiredKeys: [] },
    ),
    timeout: duration,
    overlap: fc.constantFrom("allow", "skip"),
    misfire: fc.record({ policy: fc.constantFrom("skip", "fire_all"), within: duration }, { requiredKeys: [] }),
    delivery: fc.constantFrom("at_least_once", "at_most_once"),
    placement: fc.record({ tags: fc.array(name, { maxLength: 3 }), mode: fc.constantFrom("any", "all") }, { requiredKeys: ["tags"] }),
    namespace: fc.constantFrom("prod", "a-1"),
    paused: fc.boolean(),
  },
  { requiredKeys: [] },
);

/** Valid jobs without an id. */
export const newJobs = fc.tuple(time, others).map((parts) => ({ job_type: "noop", ...parts[0], ...parts[1] }) as NewJob);

/** Valid jobs without a schedule: dependants and alerts. */
export const newFollowers = fc
  .tuple(
    fc.oneof(
      upstreams.map((value) => ({ depends_on: value })),
      alert.map((value) => ({ alert: value })),
    ),
    others,
    fc.record({ keep_result: fc.boolean() }, { requiredKeys: [] }),
  )
  .map((parts) => {
    const { misfire: _misses, ...job } = { job_type: "noop", ...parts[0], ...parts[1], ...parts[2] };
    return job as NewJob;
  });
