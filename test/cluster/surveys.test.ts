// Compares counts, sorted pages, suggestions, previews and the filters of runs and dead letters with a naive model, on random clusters.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Queries } from "../../src/cluster/answers/queries.ts";
import { OperationRunner } from "../../src/cluster/upkeep/operations.ts";
import { endings } from "../../src/jobs/history.ts";
import { ResultWriter } from "../../src/jobs/items.ts";
import type { Answer, DeadLetterView, ExecutionView, JobView, Query } from "../../src/jobs/views.ts";
import { jobSorts, type ByJob } from "../../src/jobs/views/filters.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { createClient } from "../../src/client/index.ts";
import { ask, face, TOKEN } from "../api/harness.ts";
import { ranWith } from "../cli/helpers.ts";
import { after as following } from "../jobs/chainplay.ts";
import { everywhere, Play } from "../jobs/copyplay.ts";
import { at, HOUR, hourly, Machine, NOON, spec } from "../jobs/machine.ts";
import { sized } from "../support/depth.ts";
import fc from "../support/fc.ts";
import { queriesOf, busySystem, coldOf } from "./answering.ts";

const [ADMIN, ONLY_A, RUNS_ONLY] = [0, 1, 2];
const numRuns = sized(6, 100);

const drawnJob = fc.record({
  name: fc.constantFrom("db-backup", "backup.db", "Report"),
  namespace: fc.constantFrom("a", "b"),
  customer: fc.constantFrom("rome-1", "rome-10", "oslo"),
  isOneOff: fc.boolean(),
  hours: fc.integer({ min: 1, max: 4 }),
  node: fc.constantFrom(1, 2),
  run: fc.constantFrom("none", "running", "completed", "failed"),
  change: fc.constantFrom("none", "none", "pause", "cancel"),
});
type Drawn = typeof drawnJob extends fc.Arbitrary<infer Job> ? Job : never;
const drawnFilter = fc.record(
  {
    search: fc.constantFrom("backup db", "REPORT", "secret", "rome"),
    label: fc.constantFrom({ key: "customer", value: "rome-1" }, { key: "customer", value: undefined }),
    namespaces: fc.constantFrom(["a"], ["b"]),
  },
  { requiredKeys: [] },
);
const drawnCase = fc.record({
  jobs: fc.array(drawnJob, { maxLength: 30, size: "max" }),
  filter: fc.oneof(fc.constant<ByJob>({}), drawnFilter, drawnFilter),
  reader: fc.constantFrom(ADMIN, ADMIN, ONLY_A),
  limit: fc.integer({ min: 1, max: 12 }),
});

class Cluster {
  readonly play = new Play(["n1", "n2"], new Machine({ jobsMax: 600, liveMax: 100 }));
  readonly machine = this.play.machine;
  /** Requests alternate between two nodes, on which a request runs out of time after a few steps. */
  readonly nodes = [0, 1].map(() => {
    const queries = queriesOf(this.machine, busySystem());
    const begin = queries.slices.begin.bind(queries.slices);
    queries.slices.begin = (spendMs) => begin(spendMs === Infinity ? spendMs : 7);
    return queries;
  });
  private requests = 0;

  constructor(jobs: readonly Drawn[]) {
    const token = { index: 1, kind: "token", madeAtMs: 0, madeBy: "admin" } as const;
    this.machine.state.principals.put({ ...token, name: "a", number: ONLY_A, grants: ["viewer@a"] });
    this.machine.state.principals.put({ ...token, name: "runs", number: RUNS_ONLY, grants: ["executions:read@*"] });
    this.play.add("every", everywhere(hourly));
    this.play.ask({ kind: "pause", jobId: "every@n2" });
    jobs.forEach((job, number) => this.add(`${job.name}-${number}`, job));
  }

  private add(jobId: string, { namespace, customer, isOneOff, hours, node, run, change }: Drawn): void {
    const { machine } = this;
    const nextMs = NOON + hours * HOUR;
    const dueMs = run === "none" ? nextMs : NOON;
    const fields = { namespace, labels: { customer }, payload: { url: "http://secret/" } };
    machine.create(jobId, spec(isOneOff ? at(dueMs) : hourly, { namespace }, fields), dueMs);
    if (run !== "none") machine.fire(jobId, isOneOff ? 0 : nextMs, node);
    const [slot = 0] = machine.liveOf(jobId);
    if (run === "completed" && isOneOff && node === 1) {
      // A result that names its job leaves the job finished, but not yet archived.
      const results = new ResultWriter();
      results.addNamed(machine.state.live.sequence[slot] ?? 0, machine.state.live.token[slot] ?? 0, NOON, NOON, jobId);
      machine.entry([{ kind: "results", items: results.take() }]);
    } else if (run === "completed" || run === "failed") machine.result(slot, run);
    if (change === "none" || machine.job(jobId) === 0) return;
    machine.entry(this.play.commands(change === "pause" ? { kind: change, jobId } : { kind: change, jobId, running: "leave" }));
  }

  /** Follows the cursors, and returns all answers. */
  async ask<Kind extends Query["kind"]>(query: Query & { kind: Kind }, between?: () => void): Promise<Extract<Answer, { kind: Kind }>[]> {
    const answers: Answer[] = [];
    let cursor: string | undefined;
    do {
      const answer = await (this.nodes[this.requests++ % 2] as Queries).answer({ ...query, cursor } as never);
      assert.ok(answers.push(answer) < 5_000, "the cursors never end");
      cursor = "page" in answer ? answer.page.cursor : "cursor" in answer ? answer.cursor : undefined;
      between?.();
    } while (cursor !== undefined);
    return answers as never;
  }

  async list<Item>(query: Extract<Query, { kind: "jobs" | "executions" | "dead_letters" }>): Promise<Item[]> {
    return (await this.ask(query)).flatMap(({ page }) => page.items as readonly Item[]);
  }

  /** The model: filters the admin's whole list by hand. */
  async matching({ search = "", label, namespaces }: ByJob, reader: number): Promise<JobView[]> {
    const all = await this.list<JobView>({ kind: "jobs", filter: {}, limit: 100 });
    return all.filter(({ jobId, spec: { namespace, labels, payload } }) => {
      const { customer = "" } = labels;
      if (namespaces?.includes(namespace) === false || (reader === ONLY_A && namespace !== "a")) return false;
      if (label !== undefined && (customer === "" || customer !== (label.value ?? customer))) return false;
      return [jobId, customer, reader === ADMIN ? JSON.stringify(payload) : ""].some((text) => hasWords(text, search));
    });
  }
}

function hasWords(text: string, search: string): boolean {
  return search.split(" ").every((word) => text.toLowerCase().includes(word.toLowerCase()));
}

function summed(answers: readonly { readonly counts: Readonly<Record<string, number>> }[]): Record<string, number> {
  const sums: Record<string, number> = {};
  for (const [name, count] of answers.flatMap(({ counts }) => Object.entries(counts))) sums[name] = (sums[name] ?? 0) + count;
  return sums;
}

const idsOf = (items: readonly { readonly jobId: string }[]): string[] => items.map(({ jobId }) => jobId);

test("counts, sorted pages and suggestions cover all matching jobs", async () => {
  const property = fc.property(drawnCase, fc.constantFrom(...jobSorts), async ({ jobs, filter, reader, limit }, sort) => {
    const cluster = new Cluster(jobs);
    const model = await cluster.matching(filter, reader);
    const active = model.filter(({ endedAtMs }) => endedAtMs === undefined);
    assert.deepEqual(summed(await cluster.ask({ kind: "job_counts", filter, reader })), {
      total: model.length,
      finished: model.length - active.length,
      paused: active.filter((job) => job.spec.paused).length,
      failed: active.filter(({ execution }) => execution?.status === "failed").length,
      unknown: 0,
    });
    const sign = sort.startsWith("-") ? -1 : 1;
    const rank = ({ nextDueAtMs }: JobView): number => (nextDueAtMs === undefined ? 2 * NOON : sign * nextDueAtMs);
    const sorted = model.toSorted((a, b) => (sort.endsWith("name") ? (a.jobId < b.jobId ? -sign : sign) : rank(a) - rank(b)));
    const listed = await cluster.list<JobView>({ kind: "jobs", filter, sort, limit, reader });
    if (sort.endsWith("time")) {
      const timeOf = (job: JobView): number => sign * (job.endedAtMs ?? job.createdAtMs);
      assert.deepEqual([idsOf(listed).sort(), listed.map(timeOf)], [idsOf(model).sort(), model.map(timeOf).sort((a, b) => a - b)]);
    } else assert.deepEqual(idsOf(listed), idsOf(sorted));
    const labels = new Set(model.flatMap((job) => Object.entries(job.spec.labels).map((pair) => pair.join("="))));
    const expected = [...labels].filter((text) => hasWords(text, filter.search ?? "")).sort();
    const found = await queriesOf(cluster.machine).answer({ kind: "suggestions", field: "label", filter, limit: 2, reader });
    assert.deepEqual(found, { kind: "suggestions", values: expected.slice(0, 2), isMore: expected.length > 2, cursor: undefined });
  });
  await fc.assert(property, { numRuns });
});

test("runs and dead letters match if their job does", async () => {
  const extras = [fc.constantFrom(undefined, "n1", "n2"), fc.constantFrom(undefined, true, false)] as const;
  const property = fc.property(drawnCase, ...extras, async ({ jobs, filter, reader, limit }, ranOn, isPaused) => {
    const cluster = new Cluster(jobs);
    const model = new Map((await cluster.matching(filter, reader)).map((job) => [job.jobId, job]));
    const all = await cluster.list<ExecutionView>({ kind: "executions", filter: {}, limit: 100 });
    for (const jobId of [undefined, reader === ADMIN ? all.at(-1)?.jobId : undefined]) {
      const runs = all.filter((run) => model.has(run.jobId) && run.nodeId === (ranOn ?? run.nodeId) && run.jobId === (jobId ?? run.jobId));
      const query = { filter: { ...filter, ranOn, jobId }, reader };
      assert.deepEqual(await cluster.list({ kind: "executions", ...query, limit }), runs);
      const failed = runs.filter(({ status }) => status === "failed").length;
      assert.deepEqual(summed(await cluster.ask({ kind: "execution_counts", ...query })), { total: runs.length, failed });
    }
    const paused = (jobId: string): boolean => model.get(jobId)?.status === "paused";
    const dead = idsOf(await cluster.list({ kind: "dead_letters", filter: {}, limit: 100 }));
    const expected = dead.filter((jobId) => model.has(jobId) && paused(jobId) === (isPaused ?? paused(jobId)));
    const query = { filter: { ...filter, namespace: filter.namespaces?.[0], isPaused }, reader };
    const letters = await cluster.list<DeadLetterView>({ kind: "dead_letters", ...query, limit });
    assert.deepEqual([idsOf(letters), idsOf(letters.filter((letter) => letter.isPaused))], [expected, expected.filter(paused)]);
    const [summary] = await cluster.ask({ kind: "failures", ...query });
    assert.deepEqual([summary?.matching, summary?.paused], [expected.length, expected.filter(paused).length]);
  });
  await fc.assert(property, { numRuns });
});

test("a preview describes the jobs that the operation then changes", async () => {
  const actions = fc.constantFrom("pause", "resume", "cancel", "trigger", "redrive");
  const selections = fc.constantFrom(
    {},
    { search: "backup db" },
    { labels: { customer: "rome-1" } },
    { prefix: "every@" },
    { status: "scheduled" },
  );
  const property = fc.property(drawnCase, actions, selections, fc.boolean(), async ({ jobs }, action, filter, skipsPaused) => {
    const select = skipsPaused && (action === "trigger" || action === "redrive") ? { ...filter, paused: false } : filter;
    const cluster = new Cluster(jobs);
    const { machine, play } = cluster;
    const { state } = machine;
    const before = await cluster.matching({}, ADMIN);
    const parts = await cluster.ask({ kind: "operation_preview", action, select });
    machine.entry(play.commands({ kind: "operate", action, select }));
    for (let steps = 0; steps < 50 && state.operations.running > 0; steps++) {
      const runner = new OperationRunner(
        { state, cold: coldOf(machine) },
        new ScheduleBook(state),
        { monotonicMs: () => 0 },
        assert.ifError,
      );
      runner.tick(0, machine.clockMs);
      // A redrive reads its dead letters asynchronously.
      await new Promise(setImmediate);
      machine.entry(runner.take(machine.clockMs, 0));
    }
    const stateOf = (job: JobView): string => [job.jobId, job.status, job.spec.paused, job.runningCount].join();
    const after = new Set((await cluster.matching({}, ADMIN)).map(stateOf));
    const changed = before.filter((job) => !after.has(stateOf(job)));
    const [operation] = state.operations.rows.values();
    const paused = changed.filter((job) => job.spec.paused).length;
    assert.deepEqual(summed(parts), {
      total: (operation?.done ?? 0) + (operation?.leftRunning ?? 0),
      refused: operation?.refused,
      paused,
      managed: 0,
    });
    for (const jobId of parts.flatMap(({ sample }) => sample)) assert.ok(idsOf(changed).includes(jobId), jobId);
  });
  await fc.assert(property, { numRuns });
});

const plain: Drawn = {
  name: "Report",
  namespace: "b",
  customer: "oslo",
  isOneOff: false,
  hours: 1,
  node: 1,
  run: "failed",
  change: "none",
};

test("H42e: a job that finishes during a count is counted once", async () => {
  const oneOff = { ...plain, isOneOff: true, run: "none" } as const;
  for (const filter of [{}, { namespaces: ["b"] }, { label: { key: "customer", value: "oslo" } }, { search: "report" }]) {
    for (const node of [1, 2] as const) {
      const cluster = new Cluster([...Array(60).fill(oneOff), ...Array(20).fill({ ...oneOff, run: "completed", node })]);
      const { machine, play } = cluster;
      machine.clockMs += HOUR;
      const { total } = summed(await cluster.ask({ kind: "job_counts", filter }));
      let left = 60;
      const finishOne = (): void => {
        if (left === 0) return;
        // Some are behind the scan, and some ahead of it.
        const jobId = `Report-${(--left * 7) % 60}`;
        const isCancelled = left % 3 === 0;
        if (isCancelled) machine.clockMs++;
        if (isCancelled) return void play.ask({ kind: "cancel", jobId, running: "leave" });
        machine.fire(jobId, 0, 1);
        machine.result(machine.only(jobId), "completed");
      };
      for (const { slices } of cluster.nodes) {
        const run = slices.run.bind(slices);
        slices.run = (read, step) => Promise.resolve(finishOne()).then(() => run(read, step).finally(finishOne));
      }
      assert.equal(summed(await cluster.ask({ kind: "job_counts", filter }))["total"], total, JSON.stringify(filter));
      assert.ok(left < 60 && machine.job("Report-53") === 0);
    }
  }
});

for (const [where, jobId] of Object.entries({ behind: "Report-0", "ahead of": "Report-59" })) {
  test(`H42e: a job that is deleted ${where} a count is counted once`, async () => {
    const { play, machine, nodes } = new Cluster(Array(60).fill({ ...plain, isOneOff: true, run: "none" }));
    let total = 0;
    let cursor: string | undefined;
    do {
      const answer = await (nodes[0] as Queries).answer({ kind: "job_counts", filter: { search: "report" }, cursor });
      assert.ok(answer.kind === "job_counts");
      [total, cursor] = [total + answer.counts.total, answer.cursor];
      if (total === 0 || !cursor?.startsWith("n:") || machine.job(jobId) === 0) continue;
      machine.clockMs++;
      play.ask({ kind: "cancel", jobId, running: "leave" });
    } while (cursor !== undefined);
    assert.deepEqual([total, machine.job(jobId)], [60, 0]);
  });
}

test("nothing is revealed about jobs that the caller may not read", async () => {
  const cluster = new Cluster([plain, { ...plain, namespace: "a" }]);
  for (const kind of ["executions", "dead_letters"] as const) {
    const found = async (filter: ByJob): Promise<number> => (await cluster.list({ kind, filter, limit: 9, reader: RUNS_ONLY })).length;
    assert.deepEqual(
      [await found({}), await found({ search: "oslo" }), await found({ label: { key: "customer", value: "oslo" } })],
      [2, 0, 0],
    );
  }
  await assert.rejects(cluster.ask({ kind: "execution_counts", filter: { jobId: "Report-0" }, reader: ONLY_A }), /there is no job/);
  assert.equal(summed(await cluster.ask({ kind: "job_counts", filter: {}, reader: ONLY_A }))["total"], 1);
  const parts = await cluster.ask({ kind: "operation_preview", action: "pause", select: {}, reader: ONLY_A });
  assert.deepEqual(summed(parts), { total: 0, refused: 1, paused: 0, managed: 0 });
  const token = { index: 1, kind: "token", madeAtMs: 0, madeBy: "admin" } as const;
  cluster.machine.state.principals.put({ ...token, name: "jobs", number: 3, grants: ["jobs:read@*"] });
  assert.equal(summed(await cluster.ask({ kind: "operation_preview", action: "redrive", select: {}, reader: 3 }))["refused"], 0);
});

test("a deletion's preview searches for one literal text, as the deletion does", async () => {
  const cluster = new Cluster([{ ...plain, name: "db-backup" }]);
  const select = { search: "backup db" };
  assert.equal(summed(await cluster.ask({ kind: "operation_preview", action: "pause", select }))["total"], 1);
  assert.equal(summed(await cluster.ask({ kind: "operation_preview", action: "cancel", select }))["total"], 0);
});

test("a deletion's preview refuses a job that others will still run after", async () => {
  const { machine, play } = new Cluster([{ ...plain, run: "none" }, plain]);
  const counted = async (dependants?: "cancel"): Promise<unknown> => {
    const answer = await queriesOf(machine).answer({ kind: "operation_preview", action: "cancel", select: { prefix: "R" }, dependants });
    return "sample" in answer && [answer.sample, answer.counts.refused];
  };
  play.add("Root", spec(hourly));
  play.ask({ kind: "cancel", jobId: "Report-0", running: "leave" });
  // This takes the freed row, so it is deleted before its upstream job.
  play.add("R-early", following("Root"));
  assert.deepEqual(await counted(), [["R-early", "Report-1", "Root"], 0]);
  play.add("R-late", following("R-early"));
  assert.deepEqual(await counted(), [["R-early", "Report-1", "Root", "R-late"], 0]);
  play.add("unselected", following("R-early"));
  assert.deepEqual(await counted(), [["Report-1", "R-late"], 2]);
  assert.deepEqual(await counted("cancel"), [["R-early", "Report-1", "Root", "R-late"], 0]);
});

test("an error selects exactly its group", async () => {
  const errors = ["exit code 1", "exit code 127", "took 5 s", "took 61 s\n", ""];
  const cluster = new Cluster(errors.map(() => ({ ...plain, run: "running" })));
  errors.forEach((error, number) => cluster.machine.result(cluster.machine.liveOf(`Report-${number}`)[0] ?? 0, "failed", 0, error));
  const [summary] = await cluster.ask({ kind: "failures", filter: {} });
  assert.equal(summary?.failures.length, 4);
  for (const { error, jobs } of summary.failures) {
    assert.deepEqual(idsOf(await cluster.list({ kind: "dead_letters", filter: { errorLike: error || " " }, limit: 9 })), jobs);
  }
});

test("a run that ends after it was counted isn't counted again", async () => {
  const cluster = new Cluster(Array.from({ length: 9 }, () => ({ ...plain, run: "running" })));
  const finish = (): void => cluster.machine.liveOf("Report-0").forEach((slot) => cluster.machine.result(slot, "completed"));
  const parts = await cluster.ask({ kind: "execution_counts", filter: {} }, finish);
  assert.deepEqual([parts.length > 1, summed(parts)["total"]], [true, 9]);
});

test("a range of missed runs counts as all of its runs", async () => {
  const cluster = new Cluster([plain, plain]);
  Object.assign(cluster.machine.history[0] ?? {}, { sequence: 0, ending: endings.indexOf("missed"), rangeCount: 12 });
  assert.deepEqual(summed(await cluster.ask({ kind: "execution_counts", filter: {} })), { total: 13, failed: 1 });
});

test("a job sorts by the run after a skipped one", async () => {
  const cluster = new Cluster([plain, plain]);
  cluster.machine.state.skips.set(cluster.machine.job("Report-0"), [{ atMs: NOON + HOUR, by: "ann", reason: "", askedAtMs: NOON }]);
  const sorted = await cluster.list<JobView>({ kind: "jobs", filter: { prefix: "R" }, sort: "next_run", limit: 1 });
  assert.deepEqual(idsOf(sorted), ["Report-1", "Report-0"]);
});

test("the client and the CLI follow scans that take several requests", async (t) => {
  const cluster = new Cluster([...Array.from({ length: 20 }, () => plain), { ...plain, customer: "rome-1", node: 2, change: "pause" }]);
  const { api, backend } = await face();
  backend.query = async (query) => ({ answer: await (cluster.nodes[0] as Queries).answer(query as never), appliedIndex: 1, ageMs: 0 });
  const server = await api.listen();
  const client = createClient({ server, token: TOKEN });
  t.after(() => client.close().then(() => api.close()));
  assert.equal((await ask(api, "GET", "/api/v1/counts/jobs?search=report")).json().complete, false);
  const counts = { total: 21, finished: 0, paused: 1, failed: 21, unknown: 0, complete: true };
  assert.deepEqual(await client.counts.jobs({ search: "report" }), counts);
  assert.deepEqual(await client.suggestions({ field: "label", limit: 1 }), { values: ["customer=oslo"], more: true, complete: true });
  const { total, paused, sample } = await client.operations.preview({ action: "redrive", select: { namespace: "b" } });
  assert.deepEqual([total, paused, sample.length, sample[0]], [20, 0, 10, "Report-0"]);
  for (const [line, expected] of [
    ["job ls --count --label customer=oslo", /^20\n$/],
    ["job ls --sort -name --prefix R --limit 2", /\nReport-9 .*\nReport-8 /],
    ["execution ls --count --ran-on n1 --namespace b --search report", /^20\n$/],
    ["dead-letter ls --label customer=rome-1", /^JOB.*\nReport-20 .* \(paused\).*\n$/],
    ["dead-letter ls --error-like other", /^none\n$/],
    ["dead-letter ls --type http", /^none\n$/],
    ["dead-letter redrive --all --dry-run", /20 jobs would run again\n$/],
  ] as const) {
    const { stdout, stderr } = await ranWith(line.split(" "), { env: { PAWL_SERVER: server, PAWL_TOKEN: TOKEN } });
    assert.match(stdout + stderr, expected, line);
  }
  const sorts = ["name&job_ids=a", "name&cursor=n:1", "next_run&cursor=s:0/0/x"].map((rest) => `jobs?sort=${rest}`);
  for (const path of [...sorts, "counts/jobs?cursor=n:1", "counts/executions?cursor=1.0.n:1", "suggestions?field=payload"]) {
    assert.equal((await ask(api, "GET", `/api/v1/${path}`)).statusCode, 400, path);
  }
});

test("cursors don't name other teams' jobs, and work on every node", async (t) => {
  const deleted = { ...plain, change: "cancel" } as const;
  const others = Array.from({ length: 40 }, (_, number) => (number % 2 === 0 ? plain : deleted));
  const cluster = new Cluster([...others, ...[plain, deleted].map((job) => ({ ...job, name: "db-backup", namespace: "a" }) as const)]);
  let reader = ONLY_A;
  const nodes = await Promise.all([face(), face()]);
  for (const { api, backend } of nodes) {
    t.after(() => api.close());
    backend.clusterKeys = () => ["shared"];
    backend.query = async (query) => {
      return { answer: await (cluster.nodes[0] as Queries).answer({ ...query, reader } as never), appliedIndex: 1, ageMs: 0 };
    };
  }
  const follow = async (path: string, body?: object): Promise<{ cursors: string; last: unknown }> => {
    const cursors: string[] = [];
    for (;;) {
      const [{ api }, cursor] = [nodes[cursors.length % 2] ?? assert.fail(), cursors.at(-1)];
      const url = `/api/v1/${path}${cursor && !body ? `&cursor=${cursor}` : ""}`;
      const response = await ask(api, body ? "POST" : "GET", url, body && { ...body, cursor });
      assert.equal(response.statusCode, 200, response.payload);
      const next = response.json().cursor ?? /cursor=([^&>]+)/.exec(String(response.headers.link))?.[1];
      if (next === undefined) return { cursors: cursors.join(), last: response.json() };
      assert.ok(cursors.push(next) < 200, "the cursors never end");
    }
  };
  // While older data is converted, finished jobs are scanned in the order of their ids.
  cluster.machine.state.segments.unplaced = 1;
  for (const [path, body] of [
    ["jobs?status=cancelled"],
    ["counts/jobs?status=cancelled&search=r"],
    ["suggestions?field=label"],
    ["operations/preview", { action: "redrive", select: { namespace: "a" } }],
  ] as const) {
    const { cursors } = await follow(path, body);
    assert.match(cursors, /^(?!.*Report-).+$/, `${path}: ${cursors}`);
  }
  const [{ api, backend }] = nodes;
  const letters = "/api/v1/dead-letters?limit=1";
  for (reader of [ADMIN, RUNS_ONLY]) assert.match((await follow("dead-letters?limit=1")).cursors, /^Report-0,/);
  reader = 3;
  const token = { index: 1, kind: "token", madeAtMs: 0, madeBy: "admin" } as const;
  cluster.machine.state.principals.put({ ...token, name: "b", number: reader, grants: ["viewer@b"] });
  const { cursors } = await follow("dead-letters?limit=1");
  assert.doesNotMatch(cursors, /Report-/);
  const second = `${letters}&cursor=${cursors.split(",")[0]}`;
  backend.clusterKeys = () => ["new", "shared"];
  for (const url of [second, `${letters}&cursor=Report-0`]) assert.equal((await ask(api, "GET", url)).json()[0].job_id, "Report-10");
  backend.clusterKeys = () => ["new"];
  assert.equal((await ask(api, "GET", second)).json().code, "invalid");
  backend.clusterKeys = () => [];
  assert.equal((await ask(api, "GET", letters)).json().code, "unavailable");
});
