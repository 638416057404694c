// Writes the kinds of data that were added in version 2. Most kinds are written twice: objects named `early-*` end up in a checkpoint,
// while objects named `late-*` exist only in the log. Unfinished work waits in a paused queue, which seen2.ts later resumes. All
// credentials and secrets are test values.

import assert from "node:assert/strict";
import { until } from "../support/processes.ts";
import { bodies } from "./bodies.ts";
import { WAIT_MAX_MS, later, now, tenMinutes, type Filler } from "./filler.ts";

export type Age = "early" | "late";
export const PASSWORD = "a throwaway phrase for old data";
/** Credentials that the release returns only once, on creation. */
export type Credentials = { readonly tokens: Readonly<Record<string, string>>; readonly code: string };

const YEARLY = { schedule: { cron: "0 12 1 1 *" } };
const FAILING = { payload: { fail: true }, retry: { max_attempts: 1 } };
/** One in every BULK_STEP job bodies is also submitted in a batch. */
const BULK_STEP = 4;

/** Returns a shell job that stores the command's output as the run's result. */
export function returning(command: string, env: object = {}): object {
  return { job_type: "shell", keep_result: true, payload: { command: `{ ${command}; } > "$PAWL_RESULT"`, env } };
}

export async function add(filler: Filler, age: Age, jobs: Readonly<Record<string, object>>): Promise<void> {
  for (const [name, job] of Object.entries(jobs)) {
    await filler.send("POST", "/jobs", { job_id: `${age}-${name}`, job_type: "noop", ...job });
  }
}

async function fillSettings(filler: Filler, age: Age): Promise<void> {
  const dates = [
    { date: "2026-12-25", name: "Christmas" },
    { date: age === "early" ? "2026-10-26" : "2026-10-27" },
    { date: "2099-01-01" },
  ];
  await filler.send("PUT", "/calendars/holidays", { dates, weekend: ["SAT", "SUN"] });
  await filler.send("PUT", `/calendars/${age}`, { dates });
  await filler.send("PUT", `/queues/${age}-limited`, { weight: 7, max_concurrent: 3, rate_limit: { count: 90, per: "PT2M", burst: 4 } });
  await filler.send("PUT", `/queues/${age}-reset`, { weight: 2, max_concurrent: 5, rate_limit: { count: 1 } });
  await filler.send("PUT", `/queues/${age}-reset`, { max_concurrent: null, rate_limit: null });
  await filler.send("PUT", `/namespaces/${age}`, { jobs_max: 1_000 });
  await filler.send("PUT", `/secrets/${age}`, { value: "the first value" });
  await filler.send("PUT", `/secrets/${age}`, { value: `the ${age} value` });
  await filler.send("PUT", `/secrets/${age}`, { namespace: "reports", value: "of another namespace" });
  const removed = { calendars: { weekend: ["FRI"] }, queues: { weight: 3 }, secrets: { value: "soon removed" } };
  for (const [kind, body] of Object.entries(removed)) {
    await filler.send("PUT", `/${kind}/${age}-removed`, body);
    await filler.send("DELETE", `/${kind}/${age}-removed`);
  }
}

async function fillDefinitions(filler: Filler, age: Age): Promise<void> {
  const chosen = bodies.filter(({ job_id: id }, at) => at % BULK_STEP === (age === "early" ? 0 : 2) || id.includes("unusual"));
  const lines = chosen.map((body) => JSON.stringify({ ...body, job_id: `${age}-bulk-${body.job_id}`, paused: true }));
  const progress = await filler.send<readonly { refused?: number }[]>("POST", "/jobs/batch", lines.join("\n"));
  assert.equal(progress.at(-1)?.refused, 0);
  const limits = {
    heartbeat_timeout: "PT45S",
    max_concurrent: 7,
    concurrency_key: "customer-7",
    queue: "bulk",
    keep_result: true,
    resources: { cpu: 0.25, memory_mb: 48 },
    overlap: "queue",
    priority: "high",
    timeout: "PT2M",
    description: "text",
    labels: { a: "b" },
  };
  const bounds = {
    start_at: "2027-01-01T00:00:00Z",
    end_at: "2096-01-01T00:00:00Z",
    jitter: "PT5M",
    max_executions: 9,
    calendar: { name: age },
  };
  const nulls = (fields: object): object => Object.fromEntries(Object.keys(fields).map((name) => [name, null]));
  const all = { ...limits, namespace: "reports", schedule: { ...YEARLY.schedule, ...bounds } };
  await add(filler, age, { given: YEARLY, unset: all, merged: all });
  await filler.send("PUT", `/jobs/${age}-given`, { ...limits, schedule: bounds });
  await filler.send("PUT", `/jobs/${age}-unset`, { ...nulls(limits), schedule: nulls(bounds) });
  await filler.send("PUT", `/jobs/${age}-merged`, { resources: { cpu: null }, schedule: { jitter: null }, overlap: "cancel_running" });
}

/**
 * Adds two jobs that each have two upstream jobs. The first is at the end of a diamond-shaped chain. The second depends on two unrelated
 * jobs. Each of the two is left waiting for one of its upstream jobs.
 */
async function fillChains(filler: Filler, age: Age): Promise<void> {
  const after = (...names: readonly string[]): object => ({ depends_on: names.map((name) => ({ job_id: `${age}-${name}` })) });
  const joining = returning('echo "$PAWL_UPSTREAM"');
  await add(filler, age, {
    root: YEARLY,
    left: { ...after("root"), ...returning(`echo '{"rows": 3}'`) },
    right: { ...after("root"), ...returning("echo 4"), queue: `${age}-held` },
    diamond: { ...after("left", "right"), ...joining },
    one: { ...YEARLY, ...returning("echo 1") },
    other: { ...now, ...returning("echo 2"), queue: `${age}-held` },
    join: { ...after("one", "other"), ...joining },
  });
  for (const name of ["root", "one"]) await filler.send("POST", `/jobs/${age}-${name}/trigger`);
  await filler.see({ [`${age}-left`]: "completed", [`${age}-one`]: "completed" });
}

/** Adds dead letters, and an alert that has an unsent message about one of them. */
async function fillFailures(filler: Filler, age: Age): Promise<void> {
  const alert = { on: ["failed"], match: { job_id: `${age}-dead` } };
  await add(filler, age, {
    alert: { alert, ...returning('echo "$PAWL_EVENTS"'), queue: `${age}-held` },
    muted: { alert, ...returning("echo 0") },
  });
  await filler.send("POST", `/alerts/${age}-muted/mute`, { for: "P30D" });
  await add(filler, age, { dead: { ...YEARLY, ...FAILING }, aside: { ...now, ...FAILING }, redriven: { ...now, ...FAILING } });
  await filler.send("POST", `/jobs/${age}-dead/trigger`);
  await filler.see({ [`${age}-dead`]: "failed", [`${age}-aside`]: "failed", [`${age}-redriven`]: "failed" });
  await filler.send("DELETE", `/dead-letters/${age}-aside?reason=closed`);
  await filler.send("PUT", `/jobs/${age}-dead`, { payload: null });
  await filler.send("POST", `/dead-letters/${age}-redriven/redrive`);
  await filler.see({ [`${age}-redriven`]: "failed 2" });
}

/** Adds a finished operation, a cancelled one, and a backfill that is still running. */
async function fillOperations(filler: Filler, age: Age): Promise<void> {
  type Operation = { readonly operation_id: string; readonly status: string };
  const held = { ...YEARLY, queue: `${age}-held` };
  await add(filler, age, { selected: { ...later, labels: { age } }, backfilled: held, abandoned: held });
  const pausing = await filler.send<Operation>("POST", "/operations", { action: "pause", select: { labels: { age } }, rate: 50 });
  await until(
    "the operation is done",
    WAIT_MAX_MS,
    async () => (await filler.send<Operation>("GET", `/operations/${pausing.operation_id}`)).status === "done",
  );
  const range = { from: "2024-01-01T00:00:00Z", to: "2026-06-01T00:00:00Z" };
  await filler.send("POST", `/jobs/${age}-backfilled/backfill`, range);
  const abandoned = await filler.send<Operation>("POST", `/jobs/${age}-abandoned/backfill`, range);
  await filler.send("POST", `/operations/${abandoned.operation_id}/cancel`);
}

/** Leaves an attempt running with a saved checkpoint, and pauses its queue. A retry will return that checkpoint as its result. */
async function fillCheckpoint(filler: Filler, age: Age): Promise<void> {
  await add(filler, age, { saving: { ...now, ...returning('cat "$PAWL_CHECKPOINT" || sleep 600'), queue: `${age}-held` } });
  await filler.see({ [`${age}-saving`]: "running" });
  const [running] = await filler.send<{ execution_id: string; fencing_token: string }[]>("GET", `/jobs/${age}-saving/executions`);
  const saved = { checkpoint: { row: 41, age }, fencing_token: running?.fencing_token };
  await filler.send("POST", `/executions/${running?.execution_id}/checkpoint`, saved);
  await filler.send("POST", `/queues/${age}-held/pause`, { reason: "until the data are opened" });
}

async function fillAccess(filler: Filler, age: Age): Promise<Credentials> {
  const codeOf = async (name: string, rest: object = {}): Promise<string> =>
    (await filler.send<{ code: string }>("POST", "/users", { name, grants: ["viewer@*"], ...rest })).code;
  const tokenOf = async (path: string, body: object, headers = {}): Promise<string> =>
    (await filler.send<{ token: string }>("POST", path, body, headers)).token;
  const login = await tokenOf("/auth/login", { code: await codeOf(`${age}-anna`, { rate: 500 }), password: PASSWORD });
  await filler.send("PUT", `/users/${age}-anna`, { grants: ["operator@reports", "viewer@*"] });
  const own = await tokenOf("/tokens", { name: `${age}-laptop`, own: true }, { authorization: `Bearer ${login}` });
  const program = await tokenOf("/tokens", { name: `${age}-ci`, grants: ["submitter@reports"], expires: "P90D", rate: 50 });
  const revoked = await tokenOf("/tokens", { name: `${age}-revoked`, grants: ["admin@*"] });
  await filler.send("DELETE", `/tokens/${age}-revoked`);
  await codeOf(`${age}-removed`);
  await filler.send("DELETE", `/users/${age}-removed`);
  const job = { job_id: `${age}-of-a-team`, job_type: "noop", namespace: "reports", ...later };
  await filler.send("POST", "/jobs", job, { authorization: `Bearer ${program}` });
  return { tokens: { login, own, program, revoked }, code: await codeOf(`${age}-ben`) };
}

/** Submits every job body, plus jobs with `max_executions`. */
async function fillBodies(filler: Filler): Promise<void> {
  for (const body of bodies) await filler.send("POST", "/jobs", body);
  // Pause this job, because nothing listens at its URL.
  await filler.send("POST", "/jobs/def-http/pause");
  await add(filler, "early", {
    counted: { schedule: { ...tenMinutes, max_executions: 100 } },
    exhausted: { schedule: { every: "PT1S", max_executions: 1 } },
  });
  await filler.see({ "early-exhausted": "completed" });
  await filler.send("POST", "/cluster/key");
}

export async function fillAge(filler: Filler, age: Age): Promise<Credentials> {
  await fillSettings(filler, age);
  await fillCheckpoint(filler, age);
  const shouting = returning('echo "\\"$VALUE\\"" | tr a-z A-Z', { VALUE: { $secret: age } });
  await add(filler, age, { secret: { ...now, ...shouting, queue: `${age}-held` } });
  await fillChains(filler, age);
  await fillFailures(filler, age);
  await fillOperations(filler, age);
  if (age === "early") await fillBodies(filler);
  await fillDefinitions(filler, age);
  return fillAccess(filler, age);
}
