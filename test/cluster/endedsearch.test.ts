// Searching archived jobs gives the same results as a naive scan, even as jobs end and are recreated. Repeated searches read few rows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Queries } from "../../src/cluster/answers/queries.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { realSystem } from "../../src/system.ts";
import { hourly, Machine, spec } from "../jobs/machine.ts";
import fc from "../support/fc.ts";
import { SEED } from "../support/seeds.ts";
import { coldOf, historyOf } from "./answering.ts";

const JOBS = 900;
const WORDS = ["", "report", "repository", "backup"] as const;
const seed = SEED;

class Archive {
  readonly machine = new Machine({ jobsMax: 2 * JOBS, liveMax: 100 });
  readonly descriptions = new Map<string, string>();
  rowsRead = 0;
  /** Called once, after the next page of rows is read and before the search sees it. */
  meanwhile: (() => void) | undefined;
  private readonly queries: Queries;

  constructor(stepMs: number) {
    const { machine } = this;
    let nowMs = 0;
    const cold = coldOf(machine);
    const page: typeof cold.page = async (range) => {
      const rows = await cold.page(range);
      this.rowsRead += rows.length;
      this.meanwhile?.();
      this.meanwhile = undefined;
      return rows;
    };
    this.queries = new Queries(machine.state, historyOf(machine), { page }, { ...realSystem, monotonicMs: () => (nowMs += stepMs) });
    const writer = new BulkWriter();
    for (let at = 0; at < JOBS; at++) writer.add(`job-${at}`, this.specOf(`job-${at}`, at % 200 === 7 ? "report" : ""));
    this.change({ kind: "create_many", batch: writer.take() });
    for (const jobId of this.descriptions.keys()) this.change({ kind: "cancel", jobId, running: "leave" });
  }

  /** Creates a job and cancels it, replacing any archived job with the same id. */
  end(jobId: string, description: string): void {
    this.change({ kind: "create", jobId, spec: this.specOf(jobId, description) });
    this.change({ kind: "cancel", jobId, running: "leave" });
  }

  async search(search: string, limit = 200, pages = Infinity): Promise<string[]> {
    const ids: string[] = [];
    let cursor: string | undefined;
    do {
      const answer = await this.queries.answer({ kind: "jobs", filter: { search }, limit, cursor });
      assert.ok(answer.kind === "jobs" && answer.page.items.length <= limit);
      ids.push(...answer.page.items.map(({ jobId }) => jobId));
      cursor = answer.page.cursor;
    } while (cursor !== undefined && --pages > 0);
    return ids;
  }

  scan(search: string): string[] {
    return [...this.descriptions].flatMap(([jobId, text]) => (`${jobId}\n${text}`.includes(search) ? [jobId] : [])).sort();
  }

  private specOf(jobId: string, description: string): ReturnType<typeof spec> {
    this.descriptions.set(jobId, description);
    return spec(hourly, {}, { description });
  }

  private change(change: Plannable): void {
    const { state, clockMs } = this.machine;
    const reply = this.machine.one(planChange(state, new ScheduleBook(state), change, undefined, clockMs).command);
    assert.ok(reply.kind !== "refused" && reply.kind !== "stale", JSON.stringify(reply));
  }
}

const step = fc.record({
  first: fc.nat({ max: 2 * JOBS }),
  count: fc.constantFrom(0, 1, 3, 40),
  word: fc.constantFrom(...WORDS),
  search: fc.constantFrom("rep", "repo", "report", "back", "b-77", "9", "nothing"),
  limit: fc.constantFrom(2, 30, 200),
  isDuring: fc.boolean(),
});

test("a search among archived jobs finds what a naive scan finds, whatever was searched for and ended before", async () => {
  const property = fc.property(fc.constantFrom(0, 0.07), fc.array(step, { minLength: 6, maxLength: 10 }), async (stepMs, steps) => {
    const archive = new Archive(stepMs);
    for (const { first, count, word, search, limit, isDuring } of steps) {
      archive.meanwhile = () => Array.from({ length: count }, (_, at) => archive.end(`job-${first + at}`, word));
      if (isDuring) await Promise.all([archive.search(search, limit, 3), archive.search("rep", 2, 3)]);
      archive.meanwhile?.();
      archive.meanwhile = undefined;
      for (const text of [search, "repo", search]) assert.deepEqual(await archive.search(text, limit + 2), archive.scan(text), text);
    }
  });
  await fc.assert(property, { numRuns: Number(process.env["PAWL_RUNS"] ?? 6), seed });
});

test("later searches read few archived jobs, even after more have ended", async () => {
  const archive = new Archive(0);
  const rowsFor = async (search: string): Promise<number> => {
    archive.rowsRead = 0;
    assert.deepEqual(await archive.search(search), archive.scan(search));
    return archive.rowsRead;
  };
  assert.equal(await rowsFor("rep"), JOBS);
  assert.deepEqual([await rowsFor("rep"), await rowsFor("report"), await rowsFor("backup")], [0, 0, 0]);
  archive.end("job-4000", "backup of reports");
  assert.deepEqual([await rowsFor("backup"), await rowsFor("report")], [0, 0]);
  for (let at = 0; at < 40; at++) archive.end(`job-40${at}0`, "backup");
  assert.ok((await rowsFor("backup")) < JOBS / 2, "only the range that changed");
});
