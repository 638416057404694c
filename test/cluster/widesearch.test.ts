// A wide search finds whatever a list shows of a job, and a job with exactly that key comes first. A plain search keeps its meaning.

import assert from "node:assert/strict";
import { test } from "node:test";
import { derivedId } from "../../src/base/derived-ids.ts";
import { withCursorMarked } from "../../src/cluster/answers/namespaces/visibility.ts";
import { Queries } from "../../src/cluster/answers/queries.ts";
import { OperationRunner } from "../../src/cluster/upkeep/operations.ts";
import type { JobFilter } from "../../src/jobs/views.ts";
import { incomplete } from "../../src/storage/history/historyholes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { amounts, Play } from "../jobs/copyplay.ts";
import { at, HOUR, hourly, Machine, NOON, plainClass, spec } from "../jobs/machine.ts";
import fc from "../support/fc.ts";
import { busySystem, coldOf, historyOf } from "./answering.ts";

const ONLY_SHOP = 1;
const drawnJob = fc.record({
  namespace: fc.constantFrom("default", "shop"),
  type: fc.constantFrom("welcome", "sync_contact"),
  key: fc.constantFrom("ann@example.com", "joann@example.com", "Zoë 7", "bob"),
  isRecurring: fc.boolean(),
  run: fc.constantFrom("none", "completed", "failed", "retrying"),
  error: fc.constantFrom("CRM rejected bob", "timeout"),
});
type Drawn = typeof drawnJob extends fc.Arbitrary<infer Job> ? Job : never;
type Added = Drawn & { readonly jobId: string };

class Cluster {
  readonly play = new Play([], new Machine({ jobsMax: 2_000, liveMax: 100 }));
  readonly machine = this.play.machine;
  readonly jobs: Added[] = [];
  rowsRead = 0;
  readonly queries: Queries;

  constructor() {
    const { machine } = this;
    const page: ReturnType<typeof coldOf>["page"] = async (range) => {
      const rows = await coldOf(machine).page(range);
      this.rowsRead += rows.length;
      return rows;
    };
    this.queries = new Queries(machine.state, historyOf(machine), { page }, busySystem());
    const offer = { types: ["welcome", "sync_contact"], namespaces: [], version: "test", ...amounts };
    const who = { node: "worker", connection: 1, birth: 1, replaces: 0 };
    machine.entry([{ kind: "attach", ...who, turn: 1, newest: 0, slots: 4, lostAfterMs: 15_000, tags: [], offer, held: [] }]);
    const token = { index: 1, kind: "token", madeAtMs: 0, madeBy: "admin" } as const;
    machine.state.principals.put({ ...token, name: "shop", number: ONLY_SHOP, grants: ["viewer@shop"] });
  }

  async add(job: Drawn): Promise<void> {
    const { machine } = this;
    const { namespace, type, key, isRecurring, run, error } = job;
    const jobId = await derivedId(namespace, type, key);
    if (this.jobs.some((each) => each.jobId === jobId)) return;
    this.jobs.push({ ...job, jobId });
    const dueMs = run === "none" ? NOON + HOUR : NOON;
    const retry = { ...plainClass.retry, maxAttempts: run === "retrying" ? 9 : 1 };
    machine.create(jobId, spec(isRecurring ? hourly : at(dueMs), { namespace, jobType: type, retry }, { namespace }), dueMs);
    if (run === "none") return;
    machine.fire(jobId, isRecurring ? NOON + HOUR : 0, 1);
    const [slot = 0] = machine.liveOf(jobId);
    assert.equal(machine.stateOf(slot), "running");
    if (run === "completed") machine.result(slot, run);
    else machine.result(slot, "failed", run === "retrying" ? NOON + HOUR : 0, error);
  }

  async list(kind: "jobs" | "executions" | "dead_letters", filter: JobFilter, limit = 100, reader = 0): Promise<string[]> {
    const ids: string[] = [];
    let cursor: string | undefined;
    do {
      const answer = await this.queries.answer({ kind, filter, limit, cursor, reader } as never);
      assert.ok("page" in answer && answer.page.items.length <= limit);
      ids.push(...answer.page.items.map((item) => (item as { jobId: string }).jobId));
      cursor = answer.page.cursor;
    } while (cursor !== undefined);
    return ids;
  }

  /** Returns the jobs that are paused afterward. */
  pause(search: string): Promise<string[]> {
    const { machine } = this;
    const { state } = machine;
    machine.entry(this.play.commands({ kind: "operate", action: "pause", select: { search, isWide: true } }));
    const parts = { state, cold: coldOf(machine), history: historyOf(machine) };
    // The first leader lacks the history, and must wait (H48f).
    const lacking = { ...parts, history: { record: () => assert.fail(incomplete()) } };
    for (let steps = 0; steps < 50 && state.operations.running > 0; steps++) {
      const runner = new OperationRunner(steps === 0 ? lacking : parts, new ScheduleBook(state), { monotonicMs: () => 0 }, assert.ifError);
      runner.tick(0, machine.clockMs);
      machine.entry(runner.take(machine.clockMs, 0));
    }
    return this.list("jobs", { countedAs: ["paused"] });
  }
}

function isShown({ jobId, namespace, type, key, run, error }: Added, search: string): boolean {
  const hasError = run === "failed" || run === "retrying";
  const lines = [jobId, `${type} ${key.replace("ë", "e")}`, hasError ? `${type} ${error}` : "", namespace];
  return lines.some((line) => search.split(" ").every((word) => line.toLowerCase().includes(word.toLowerCase())));
}

const idsOf = (jobs: readonly Added[]): string[] => jobs.map(({ jobId }) => jobId).sort();

test("a wide search finds each job, run and dead letter that shows its words once, and an operation changes those jobs", async () => {
  const search = fc.constantFrom("ann@example.com", "welcome bob", "bob", "sync_contact", "crm", "sync_contact timeout", "zoe 7", "none");
  const drawn = [fc.array(drawnJob, { maxLength: 20, size: "max" }), fc.array(search, { minLength: 3, maxLength: 3 })] as const;
  const property = fc.property(...drawn, fc.constantFrom(1, 3, 100), fc.nat(ONLY_SHOP), async (jobs, searches, limit, reader) => {
    const cluster = new Cluster();
    for (const job of jobs) await cluster.add(job);
    const seen = cluster.jobs.filter(({ namespace }) => reader === 0 || namespace === "shop");
    for (const text of searches) {
      const list = async (kind: Parameters<Cluster["list"]>[0], isWide?: true): Promise<string[]> =>
        (await cluster.list(kind, { search: text, isWide }, limit, reader)).sort();
      const found = seen.filter((job) => isShown(job, text));
      const byId = seen.filter(({ jobId }) => text.split(" ").every((word) => jobId.toLowerCase().includes(word)));
      assert.deepEqual(await list("jobs"), idsOf(byId), text);
      assert.deepEqual(await list("jobs", true), idsOf(found), text);
      assert.deepEqual(await list("executions", true), idsOf(found.filter(({ run }) => run !== "none")), text);
      assert.deepEqual(await list("dead_letters", true), idsOf(found.filter(({ run }) => run === "failed")), text);
    }
    const [text = ""] = searches;
    const unfinished = cluster.jobs.filter(({ isRecurring, run }) => isRecurring || run === "none" || run === "retrying");
    assert.deepEqual((await cluster.pause(text)).sort(), idsOf(unfinished.filter((job) => isShown(job, text))), text);
  });
  await fc.assert(property, { numRuns: Number(process.env["PAWL_RUNS"] ?? 12) });
});

test("a finished job is found by its key or name without a scan, however long the key is", async () => {
  const cluster = new Cluster();
  const job = { namespace: "shop", type: "welcome", isRecurring: false, run: "completed", error: "timeout" } as const;
  const long = `${"ann ".repeat(40)}@example.com`;
  const keys = [...Array.from({ length: 200 }, (_, number) => `a${number}-ann@example.com`), "ann@example.com", long];
  for (const key of keys) await cluster.add({ ...job, key } as Drawn);
  for (const [search, key] of [["ann@example.com"], ["welcome ann@example.com", "ann@example.com"], [`"${long}"`, long]] as const) {
    cluster.rowsRead = 0;
    const query = { kind: "jobs", filter: { search, isWide: true }, limit: 100, cursor: undefined, reader: ONLY_SHOP } as const;
    const answer = await cluster.queries.answer(query);
    assert.ok(answer.kind === "jobs" && cluster.rowsRead <= 1);
    assert.deepEqual(
      answer.page.items.map(({ jobId }) => jobId),
      [await derivedId("shop", "welcome", key ?? search)],
    );
    assert.equal(
      withCursorMarked(cluster.machine.state, query, answer).privateCursor,
      answer.page.cursor,
      "a later cursor can name any job",
    );
  }
});
