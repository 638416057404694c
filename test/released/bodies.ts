// Request bodies that create jobs. They cover every field and every kind of schedule in version 2, with both default and unusual values.
// fill2.ts creates these jobs in a release's data directory.

export type Body = { readonly job_id: string } & Readonly<Record<string, unknown>>;
type Bodies = Readonly<Record<string, object>>;

const once = { schedule_time: "2096-02-29T12:00:00+01:00" };
const daily = { schedule: { cron: "0 12 * * *" } };
const url = "http://127.0.0.1:1/";

const schedules: Bodies = {
  at: { at: "2096-02-29T12:00:00.123Z" },
  "at-local": { at: "2096-07-01T09:00", timezone: "Asia/Kolkata" },
  cron: { cron: "0 12 * * *" },
  "cron-macro": { cron: "@monthly" },
  "cron-zone": { cron: "30 2 * 3 *", timezone: "Europe/Berlin", dst: { gap: "skip", overlap: "second" } },
  "cron-seconds": { cron: "15 30 6 L 1 *", timezone: "UTC", dst: { overlap: "both" } },
  "cron-either-day": { cron: "0 9 13 * FRI", timezone: "Asia/Tokyo" },
  "cron-day-step": { cron: "0 12 */2 * MON" },
  "cron-quartz": { cron: "0 12 15W * *" },
  "cron-nth": { cron: "0 12 * * 1#1,1#3" },
  "cron-hashed": { cron: "H H(10-14) * * *" },
  every: { every: "P1D" },
  "every-anchor": { every: "PT36H0.5S", anchor: "2026-01-01T12:15:00.250+02:00" },
  days: { every: "P2W", timezone: "America/New_York", anchor: "2026-01-05T09:00" },
  "days-dst": { every: "P3D", timezone: "Australia/Lord_Howe", anchor: "2026-01-05T09:00:30Z", dst: { gap: "skip", overlap: "both" } },
  "any-of-one": { any_of: [{ cron: "0 12 * * *" }] },
  "any-of": {
    any_of: [
      { cron: "0 9 * * 1-5", timezone: "Europe/Berlin" },
      { every: "P1W", anchor: "2026-01-03T10:00:00Z" },
      { every: "P10D", timezone: "Asia/Tokyo", anchor: "2026-01-01T18:00" },
      { cron: "H 12 */2 * MON" },
    ],
  },
  start: { cron: "0 12 * * *", start_at: "2090-01-01T00:00:00Z" },
  end: { every: "P1D", anchor: "2026-01-01T12:00:00Z", end_at: "2096-01-01T00:00:00Z" },
  "window-local": { cron: "0 12 * * *", timezone: "Europe/Berlin", start_at: "2027-06-01T00:00", end_at: "2027-06-30T23:59" },
  jitter: { cron: "0 12 * * *", jitter: "PT47M" },
  runs: { every: "P1D", anchor: "2026-01-01T12:00:00Z", max_executions: 1_000_000_000 },
  calendar: { cron: "0 12 * * *", calendar: { name: "holidays" } },
  "calendar-next": { every: "P1W", timezone: "UTC", anchor: "2026-01-04T12:00", calendar: { name: "holidays", on_holiday: "next" } },
  "all-bounds": {
    any_of: [{ cron: "0 12 1 * *" }, { cron: "0 13 25 12 *" }],
    start_at: "2026-11-01T00:00:00Z",
    end_at: "2096-01-01T00:00:00Z",
    jitter: "PT1S",
    max_executions: 500,
    calendar: { name: "holidays", on_holiday: "previous" },
  },
};

// oxfmt-ignore
const usual = {
  priority: "medium", namespace: "default", description: "", labels: {}, paused: false, keep_result: false, payload: null, queue: "default",
  delivery: "at_least_once", timeout: "PT1H", placement: { tags: [], mode: "all" },
  retry: { max_attempts: 3, backoff: "exponential", initial_delay: "PT1S", max_delay: "PT5M", multiplier: 2, jitter: 0.1 },
  misfire: { policy: "fire_once", within: "PT1M" },
};

// oxfmt-ignore
const unusual = {
  priority: "low", namespace: "reports", description: 'größe "日本"\n\\ 🙂', labels: { z: "", "example.org/tier": "a,b=c", 7: "seven" },
  paused: true, keep_result: true, payload: { data: { b: [1, 2.5, null], a: true } }, queue: "Slow_lane.2", delivery: "at_most_once",
  timeout: "PT1M30.5S", heartbeat_timeout: "PT45S", placement: { tags: ["us", "eu"], mode: "any" }, max_concurrent: 7,
  concurrency_key: "customer/7 ü", resources: { cpu: 0.25, memory_mb: 48 },
  retry: { max_attempts: 9, backoff: "fixed", initial_delay: "PT0.25S", max_delay: "P1D", multiplier: 1.5, jitter: 0 },
};

const fields: Bodies = {
  once: once,
  "usual-once": { ...once, ...usual, overlap: "allow" },
  "usual-cron": { ...daily, ...usual, overlap: "skip" },
  "unusual-once": { ...once, ...unusual, overlap: "skip", misfire: { policy: "skip" } },
  "unusual-cron": { ...daily, ...unusual, overlap: "queue", misfire: { policy: "fire_all", within: "PT0S", max: 3 } },
  high: { ...once, priority: "high" },
  "overlap-allow": { ...daily, overlap: "allow" },
  "overlap-queue": { ...daily, overlap: "queue" },
  "overlap-cancel": { ...daily, overlap: "cancel_running" },
  "retry-attempts": { ...once, retry: { max_attempts: 1_000 } },
  "retry-long-delay": { ...once, retry: { initial_delay: "PT6H" } },
  "retry-limits": { ...once, retry: { initial_delay: "PT0S", max_delay: "P30D", multiplier: 100, jitter: 1 } },
  "empty-objects": { ...daily, retry: {}, misfire: {}, placement: {}, labels: {}, payload: {} },
  "misfire-max": { ...daily, misfire: { max: 10_000 } },
  timeout: { ...once, timeout: "P30D" },
  heartbeat: { ...once, heartbeat_timeout: "PT1S" },
  tags: { ...once, placement: { tags: ["gpu", "arm", "gpu"] } },
  mode: { ...once, placement: { mode: "any" } },
  concurrent: { ...daily, overlap: "allow", max_concurrent: 1_000_000 },
  key: { ...once, concurrency_key: "db" },
  "key-in-namespace": { ...once, namespace: "reports", concurrency_key: "db", max_concurrent: 2 },
  queue: { ...once, queue: "bulk" },
  namespace: { ...once, namespace: "reports" },
  "namespace-own-queue": { ...once, namespace: "reports", queue: "reports" },
  "namespace-default-queue": { ...once, namespace: "reports", queue: "default" },
  cpu: { ...once, resources: { cpu: 0.0014 } },
  memory: { ...once, resources: { memory_mb: 16_777_216 } },
  result: { ...once, keep_result: true },
  http: { ...daily, job_type: "http", payload: { url, method: "POST", headers: { "x-a": "1" }, body: "{}", expected_status: [204] } },
  shell: { ...once, job_type: "shell", payload: { argv: ["cat"], stdin: "text", cwd: "~", env: { A: "a" } } },
  after: { depends_on: [{ job_id: "def-once" }] },
  "after-several": {
    ...unusual,
    overlap: "cancel_running",
    depends_on: [
      { job_id: "def-unusual-once", on: "failure" },
      { job_id: "def-namespace", on: "completion" },
      { job_id: "def-unusual-cron", on: "success" },
    ],
  },
  alert: { job_type: "shell", payload: { command: "exit 0" }, alert: { on: ["failed"], match: { job_id: "nobody-*" } } },
  "alert-all": {
    job_type: "http",
    payload: { url },
    retry: { max_attempts: 2 },
    paused: true,
    alert: {
      on: ["overdue", "cluster", "missed", "recovered", "missed"],
      after: "PT30M",
      at_most_every: "PT10S",
      match: { labels: { team: "a", env: "" }, job_id: "etl-*", namespace: "reports" },
    },
  },
};

const scheduled = Object.entries(schedules).map(([name, schedule]) => [name, { schedule }] as const);

/** The job bodies, in dependency order. Some of them need the calendar `holidays`. */
export const bodies: readonly Body[] = [...scheduled, ...Object.entries(fields)].map(([name, rest]) => ({
  job_id: `def-${name}`,
  job_type: "noop",
  ...rest,
}));
