// Tests HTTP jobs with default settings whose target hangs (H58), restarts (H59) or was misspelled (H12). The real leader, planner, state
// machine and runners all run in simulated time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { jobSpecOf } from "../../src/api/parse.ts";
import type { NewJobBody } from "../../src/api/schemas.ts";
import { findJob } from "../../src/jobs/apply/applychanges.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { jobWaitsFor, executionWaitsFor } from "../../src/jobs/views/waiting.ts";
import { targetLimits } from "../../src/limits/targets.ts";
import { SimulatedClock } from "../../src/testing/clock.ts";
import { SimulatedCluster } from "../../src/testing/cluster.ts";
import { failedWith, succeeded, type Executor, type RunContext, type RunOutcome } from "../../src/worker/executor.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import { NOON, SECOND } from "../jobs/machine.ts";

const MINUTE = 60 * SECOND;
const SLOTS = 4;

type Receiver = (context: RunContext) => RunOutcome | Promise<RunOutcome>;
type Request = { readonly jobId: string; readonly host: string; readonly atMs: number; isOpen: boolean; ok?: boolean };

const up: Receiver = () => succeeded;
const refuses: Receiver = () => ({ ok: false, error: "connection refused", isUnsent: true });
const hangs: Receiver = ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", () => resolve(failedWith("aborted"))));

function responds(status: number): Receiver {
  const isUnavailable = status === 502 || status === 503;
  // These aren't the executor's words, so only the cause can make a run wait.
  return () => ({ ok: false, error: `status ${status}`, ...(isUnavailable && { cause: "unavailable" }) });
}

/** One node. A job's id is the host that it first calls, a dot and a number. Hosts that begin with "hung" never respond. */
class Site {
  readonly clock = new SimulatedClock(NOON, 1);
  readonly cluster: SimulatedCluster;
  readonly requests: Request[] = [];
  readonly hosts: Record<string, Receiver> = {};
  private made = 0;

  private constructor(slots: number) {
    const vault = new Vault();
    vault.take(["k".repeat(43)]);
    const executors = new Map<string, Executor>([["http", { type: "http", validate: () => undefined, run: (each) => this.send(each) }]]);
    const machines = [{ id: "n", slots, tags: [] }];
    const { clock } = this;
    this.cluster = new SimulatedCluster({ clock, machines, jobsMax: 10_000, vault, types: ["http"], executorsOf: () => executors });
  }

  static async opened(slots = SLOTS): Promise<Site> {
    const site = new Site(slots);
    await site.cluster.open();
    site.cluster.up();
    await site.pass(SECOND);
    return site;
  }

  private async send(context: RunContext): Promise<RunOutcome> {
    const host = new URL((context.payload as { url: string }).url).hostname.replace(".test", "");
    const request: Request = { jobId: context.jobId, host, atMs: this.clock.nowMs, isOpen: true };
    this.requests.push(request);
    const outcome = await (this.hosts[host] ?? this.hosts[host.replace(/\d+$/, "")] ?? (host.startsWith("hung") ? hangs : up))(context);
    Object.assign(request, { isOpen: false, ok: outcome.ok });
    return outcome;
  }

  private specOf(host: string, fields: Partial<NewJobBody>): ReturnType<typeof jobSpecOf> {
    const when = fields.schedule === undefined ? { schedule_time: new Date(this.clock.nowMs).toISOString() } : {};
    const body = { job_type: "http", payload: { url: `http://${host}.test/` }, ...when, ...fields } as NewJobBody;
    return jobSpecOf(body, { jobTypes: () => ["http"], validatePayload: () => undefined }, this.clock.nowMs);
  }

  /** Returns the id of the last job. */
  async add(host: string, count = 1, fields: Partial<NewJobBody> = {}): Promise<string> {
    const writer = new BulkWriter();
    for (let left = count; left > 0; left--) writer.add(`${host}.${++this.made}`, this.specOf(host, fields));
    await this.cluster.change({ kind: "create_many", batch: writer.take() }, undefined);
    return `${host}.${this.made}`;
  }

  /** Adds one job for each of `count` hosts, whose names end in a number. */
  async addHosts(name: string, count: number, fields: Partial<NewJobBody> = {}): Promise<void> {
    const writer = new BulkWriter();
    for (let host = 0; host < count; host++) writer.add(`${name}${host}.${++this.made}`, this.specOf(`${name}${host}`, fields));
    await this.cluster.change({ kind: "create_many", batch: writer.take() }, undefined);
  }

  async pass(ms: number): Promise<void> {
    const { clock, cluster } = this;
    for (const endMs = clock.nowMs + ms; clock.nowMs < endMs;) {
      cluster.turn();
      const hasRun = clock.runDue();
      await new Promise(setImmediate);
      if (hasRun || clock.nextMs <= clock.nowMs) continue;
      // A real leader looks several times a second while something is due.
      const lookMs = cluster.wheel.hasDue ? clock.nowMs + 250 : cluster.nextLookMs();
      clock.moveTo(Math.max(Math.min(clock.nextMs, lookMs, endMs), clock.nowMs + 1));
    }
  }

  open(host: string): number {
    return this.requests.filter((request) => request.isOpen && request.host === host).length;
  }

  sent(jobId: string): number {
    return this.requests.filter((request) => request.jobId === jobId).length;
  }

  get delivered(): string[] {
    return this.requests.filter(({ ok }) => ok).map(({ jobId }) => jobId);
  }

  why(jobId: string): string | undefined {
    const { state } = this.cluster;
    const job = findJob(state, jobId);
    const slot = state.jobs.liveHead[job] as number;
    return (slot === 0 ? jobWaitsFor(state, job) : executionWaitsFor(state, slot))?.text;
  }
}

for (const [name, fields] of [
  ["", {}],
  [", though each job has a key", { concurrency_key: "shared", max_concurrent: 100 }],
  [", though its requests time out sooner", { timeout: "PT3S" }],
] as const) {
  test(`H58d: a backlog of thousands for a target that hangs delays no other job by ten seconds${name}`, async () => {
    const site = await Site.opened();
    await site.add("hung", 3_000, fields);
    for (let round = 1; round <= 4; round++) {
      await site.add("up", 20, fields);
      await site.pass(10 * SECOND);
      assert.equal(site.delivered.length, 20 * round);
      assert.ok(site.open("hung") <= SLOTS);
    }
  });
}

test("H58d: nor do several such backlogs, also after a failover", async () => {
  const site = await Site.opened(100);
  for (let host = 0; host < 8; host++) await site.add(`hung${host}`, 300);
  for (let round = 1; round <= 4; round++) {
    await site.add("up", 20);
    await site.pass(10 * SECOND);
    assert.equal(site.delivered.length, 20 * round);
    if (round !== 2) continue;
    site.cluster.crashAll();
    site.cluster.up();
  }
});

test("H58d: nor does one in a fair queue, and a key's later job still waits for its turn", async () => {
  const site = await Site.opened();
  await site.cluster.change(
    { kind: "set", name: settingNames.queue("default"), value: { weight: 1, fair: true }, what: "queue" },
    undefined,
  );
  for (let key = 0; key < 50; key++) await site.add("hung", 20, { concurrency_key: `k${key}` });
  await site.add("up", 1, { concurrency_key: "k49" });
  const free = await site.add("up", 1, { concurrency_key: "other" });
  await site.pass(10 * SECOND);
  assert.deepEqual(site.delivered, [free]);
});

test("H58e: a slow target gets all its runs, in order, and as many at once as the node has slots", async () => {
  const site = await Site.opened();
  site.hosts["slow"] = () => new Promise((resolve) => site.clock.after(8 * SECOND, () => resolve(succeeded)));
  const last = await site.add("slow", 5 * SLOTS);
  await site.pass(7 * SECOND);
  assert.equal(site.why(last), `waits for its target http://slow.test, which hasn't answered ${SLOTS} requests yet`);
  for (let second = 7; second < 50; second++) {
    assert.ok(site.open("slow") <= SLOTS);
    await site.pass(SECOND);
  }
  assert.deepEqual(
    site.delivered,
    Array.from({ length: 5 * SLOTS }, (_, at) => `slow.${at + 1}`),
  );
});

test("H58f: an unanswered request still counts for its key and its queue", async () => {
  const site = await Site.opened();
  const value = { weight: 1, maxConcurrent: 2 };
  await site.cluster.change({ kind: "set", name: settingNames.queue("narrow"), value, what: "queue" }, undefined);
  for (const fields of [{ queue: "narrow" }, { concurrency_key: "k", max_concurrent: 2 }]) {
    await site.add("hung", 2, fields);
    await site.add("up", 1, fields);
  }
  const free = await site.add("up");
  await site.pass(MINUTE);
  assert.deepEqual(site.delivered, [free]);
});

test("H58f: a node frees a bounded number of slots", async () => {
  const site = await Site.opened(1_000);
  for (let host = 0; host < 4; host++) await site.add(`hung${host}`, 1_000);
  await site.pass(2 * MINUTE);
  assert.ok(site.requests.length > targetLimits.freedMax && site.requests.length <= targetLimits.freedMax + 1_000);
  await site.add("up");
  await site.pass(SECOND);
  assert.equal(site.delivered.length, 1);
});

const OTHER = { namespace: "other" };

function takes(site: Site, ms: number): Receiver {
  return () => new Promise((resolve) => site.clock.after(ms, () => resolve(succeeded)));
}

for (const hasAnswered of [false, true]) {
  const which = hasAnswered ? "that have answered once" : "that keep coming";
  test(`H58g: more hung targets ${which} than a node can free slots for leave another namespace starting`, async () => {
    const site = await Site.opened(400);
    site.hosts["hung"] = up;
    site.hosts["slow"] = hangs;
    await site.add("slow");
    await site.pass(5 * SECOND);
    if (hasAnswered) await site.addHosts("hung", 2_600);
    await site.pass(3 * SECOND);
    site.hosts["hung"] = hangs;
    site.hosts["new"] = takes(site, SECOND);
    await site.addHosts("hung", 2_600);
    const before = site.delivered.length;
    for (let round = 1; round <= 8; round++) {
      await site.addHosts(`new`, 200, OTHER);
      await site.pass(10 * SECOND);
      assert.equal(site.delivered.length - before, 200 * round);
    }
    const open = site.requests.filter(({ isOpen }) => isOpen).length;
    assert.equal(open, targetLimits.freedMax + (hasAnswered ? 300 : 200));
  });
}

test("H58g: they leave some slots free all the time, even before the node has freed as many as it can", async () => {
  const site = await Site.opened(100);
  await site.addHosts("hung", 1_000);
  await site.pass(6 * SECOND);
  await site.addHosts("up", 500, OTHER);
  await site.pass(SECOND);
  assert.equal(site.delivered.length, 500);
});

test("H58g: they leave room for their own namespace's targets that have answered, and the others say why they wait", async () => {
  const site = await Site.opened(400);
  await site.add("up");
  await site.pass(MINUTE);
  await site.addHosts("hung", 2_600);
  for (let round = 1; round <= 8; round++) {
    await site.add("up", 20);
    await site.pass(10 * SECOND);
    assert.equal(site.delivered.length, 1 + 20 * round);
  }
  const waiting = await site.add("new");
  await site.pass(5 * SECOND);
  assert.match(site.why(waiting) ?? "", /^waits behind its namespace's unanswered requests: 2248, such as one to http:..hung\d+.test$/);
  await site.cluster.change({ kind: "cancel", jobId: "hung0.2", running: "cancel" }, undefined);
  await site.pass(SECOND);
  assert.equal(site.requests.filter(({ host }) => host.startsWith("hung")).length, 2_249);
});

test("H58g: a second namespace whose targets hang leaves slots too", async () => {
  const site = await Site.opened(400);
  await site.addHosts("hung", 2_600);
  await site.pass(MINUTE);
  await site.addHosts("hung", 500, { namespace: "second" });
  await site.pass(MINUTE);
  await site.add("up", 20, OTHER);
  await site.pass(SECOND);
  assert.equal(site.delivered.length, 20);
});

test("H58g: a namespace's hung requests don't use up another's share of the same target", async () => {
  const site = await Site.opened();
  site.hosts["shared"] = (context) => (context.namespace === "other" ? up : hangs)(context);
  await site.add("shared", 10 * SLOTS);
  await site.pass(10 * SECOND);
  const id = await site.add("shared", 1, OTHER);
  await site.pass(SECOND);
  assert.deepEqual(site.delivered, [id]);
});

const outages = { "refuses connections": refuses, "responds 502": responds(502), "responds 503": responds(503) };

for (const [name, receiver] of Object.entries(outages)) {
  test(`H59i: a key's jobs arrive in order after their target ${name} for five minutes`, async () => {
    const site = await Site.opened();
    site.hosts["app"] = receiver;
    const fields = { concurrency_key: "k" };
    const ids = [await site.add("app", 1, fields), await site.add("app", 1, fields), await site.add("up", 1, fields)];
    await site.pass(5 * MINUTE);
    assert.ok(site.requests.length < 30);
    site.hosts["app"] = up;
    await site.pass(MINUTE);
    assert.deepEqual(site.delivered, ids);
  });
}

test("H59e: a job fails once its target refuses connections for over ten minutes", async () => {
  const site = await Site.opened();
  site.hosts["app"] = refuses;
  await site.add("app");
  await site.pass(9 * MINUTE);
  assert.equal(site.cluster.state.live.pool.count, 1);
  await site.pass(3 * MINUTE);
  assert.equal(site.cluster.state.live.pool.count, 0);
});

test("H59h: each request that got a 502 or 503 counts, and the pauses follow Retry-After and the job's expiry", async () => {
  const site = await Site.opened();
  const asks: Receiver = () => ({ ok: false, error: "status 503", cause: "unavailable", waitMs: 7 * SECOND });
  Object.assign(site.hosts, { proxy: responds(502), router: responds(503), asks });
  const ids = [await site.add("proxy"), await site.add("router", 1, { wait_for_target: "P1D" }), await site.add("asks")];
  ids.push(await site.add("proxy", 1, { expires: "PT40S" }));
  await site.pass(12 * MINUTE);
  const pausesOf = (id: string): number[] => {
    const times = site.requests.filter(({ jobId }) => jobId === id).map(({ atMs }) => atMs);
    return times.slice(1).map((atMs, at) => Math.round((atMs - (times[at] as number)) / SECOND));
  };
  // oxfmt-ignore
  assert.deepEqual(ids.map(pausesOf), [[30, 300], [30, 300], [7, 7], [20, 10]]);
  assert.equal(site.cluster.state.live.pool.count, 0);
});

test("H59e: other statuses, retry policies and schedules don't wait, and an at-most-once request isn't repeated", async () => {
  const site = await Site.opened();
  Object.assign(site.hosts, { broken: responds(500), proxy: responds(503), down: refuses });
  const ids = [
    await site.add("broken"),
    await site.add("proxy", 1, { delivery: "at_most_once" }),
    await site.add("proxy", 1, { retry: { max_attempts: 2 } }),
    await site.add("down", 1, { retry: { max_attempts: 2 } }),
    await site.add("down", 1, { schedule: { cron: "1 * * * *" } }),
  ];
  await site.pass(5 * MINUTE);
  assert.deepEqual(
    ids.map((id) => site.sent(id)),
    [3, 1, 2, 2, 3],
  );
});

test("H12c: a run takes a corrected URL, unless it has sent a request", async () => {
  const site = await Site.opened();
  Object.assign(site.hosts, { wrong: refuses, proxy: responds(503) });
  const jobs = [
    ["wrong", {}],
    ["wrong", { schedule: { cron: "1 * * * *" }, wait_for_target: "P1D" }],
    ["wrong", { retry: { max_attempts: 9, backoff: "fixed", initial_delay: "PT1M" } }],
    ["proxy", {}],
  ] as const;
  const ids: string[] = [];
  for (const [host, fields] of jobs) ids.push(await site.add(host, 1, fields));
  await site.pass(2 * MINUTE);
  for (const jobId of ids) await site.cluster.change({ kind: "update", jobId, patch: { payload: { url: "http://up.test/" } } }, undefined);
  await site.pass(5 * MINUTE);
  assert.deepEqual(site.delivered.toSorted(), ids.slice(0, 3));
});
