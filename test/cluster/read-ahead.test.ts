// Sorted lists without an index share a scan among their later pages (H55).

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { NEWEST_STATE_VERSION } from "../../src/base/state-versions.ts";
import { Queries } from "../../src/cluster/answers/queries.ts";
import { Shortlist } from "../../src/cluster/answers/search/shortlist.ts";
import { limits } from "../../src/limits.ts";
import { realSystem } from "../../src/system.ts";
import { BodyPlay } from "../jobs/bodyplay.ts";
import { at, Machine, smallCapacity } from "../jobs/machine.ts";
import { coldOf, historyOf } from "./answering.ts";

const PAGE = 4;
const lists = {
  "dead letters, newest first": { kind: "dead_letters", sort: "-time", filter: {} },
  "dead letters, oldest first": { kind: "dead_letters", sort: "time", filter: {} },
  "jobs by name": { kind: "jobs", sort: "name", filter: {} },
  "jobs by next run": { kind: "jobs", sort: "next_run", filter: {} },
  "unfinished jobs, newest first": { kind: "jobs", sort: "-time", filter: { countedAs: ["scheduled", "waiting"] } },
} as const;
type List = (typeof lists)[keyof typeof lists];

function idOf(number: number): string {
  return `job-${String(number).padStart(4, "0")}`;
}

/** Pages through a list whose ids are in the order of time. */
class Reader {
  readonly play: BodyPlay;
  readonly expected: string[];
  readonly listed: string[] = [];
  cursor: string | undefined;
  nowMs = 0;
  private readonly list: List;
  private member: Queries;

  constructor(list: List, count: number) {
    this.list = list;
    this.play = new BodyPlay(NEWEST_STATE_VERSION, new Machine({ ...smallCapacity, jobsMax: 500 }));
    this.expected = Array.from({ length: count }, (_, number) => idOf(number));
    for (const jobId of this.expected) this.add(jobId);
    if (list.sort === "-time") this.expected.reverse();
    this.member = this.failOver();
  }

  add(jobId: string): void {
    this.play.create(jobId);
    if (this.list.kind === "dead_letters") this.play.run(jobId, "failed", "no such customer");
  }

  failOver(): Queries {
    const { machine } = this.play;
    return (this.member = new Queries(machine.state, historyOf(machine), coldOf(machine), {
      ...realSystem,
      monotonicMs: () => this.nowMs,
    }));
  }

  async read(pages = 1_000): Promise<string[]> {
    for (let left = pages; left > 0; left--) {
      const answer = await this.member.answer({ ...this.list, limit: PAGE, cursor: this.cursor });
      assert.ok(answer.kind === "jobs" || answer.kind === "dead_letters");
      this.listed.push(...answer.page.items.map(({ jobId }) => jobId));
      this.cursor = answer.page.cursor;
      if (this.cursor === undefined) break;
    }
    return this.listed;
  }
}

async function jobsSorted(t: TestContext, reader: Reader): Promise<number> {
  const { mock } = t.mock.method(Shortlist.prototype, "add");
  assert.deepEqual(await reader.read(), reader.expected);
  const count = mock.callCount();
  mock.restore();
  return count;
}

for (const [name, list] of Object.entries(lists)) {
  test(`${name}: ten times the list sorts at most fifteen times as many jobs`, async (t) => {
    const [usual, large] = [await jobsSorted(t, new Reader(list, 40)), await jobsSorted(t, new Reader(list, 400))];
    assert.ok(usual >= 40 && large <= 15 * usual, `${usual}, and then ${large}`);
  });

  test(`${name}: a cursor goes on at another member, and can be used again`, async () => {
    const reader = new Reader(list, 40);
    await reader.read(3);
    const { cursor } = reader;
    await reader.read(1);
    [reader.cursor, reader.listed.length] = [cursor, 3 * PAGE];
    await reader.read(2);
    reader.failOver();
    assert.deepEqual(await reader.read(), reader.expected);
  });
}

test("a dead letter that has failed again since the scan is listed once, at its new time", async () => {
  const reader = new Reader(lists["dead letters, oldest first"], 40);
  await reader.read(2);
  reader.play.cancel(idOf(20));
  reader.add(idOf(20));
  assert.deepEqual(await reader.read(), [...reader.expected.filter((id) => id !== idOf(20)), idOf(20)]);
});

test("a job that no longer matches is left out, and one that was added at the end is listed", async () => {
  const reader = new Reader({ ...lists["unfinished jobs, newest first"], sort: "time" } as never, 40);
  await reader.read(2);
  reader.play.run(idOf(20));
  reader.add("newest");
  assert.deepEqual(await reader.read(), [...reader.expected.filter((id) => id !== idOf(20)), "newest"]);
});

test("a job whose next run has moved to a later page is listed there", async () => {
  const reader = new Reader(lists["jobs by next run"], 40);
  const { play } = reader;
  const move = (number: number, days: number): unknown =>
    play.set(idOf(number), play.specOf({ schedule: at(play.machine.clockMs + days * DAY_MS) }));
  for (let number = 30; number < 40; number++) move(number, 2);
  await reader.read(2);
  move(20, 1);
  assert.deepEqual(await reader.read(), reader.expected.toSpliced(30, 0, idOf(20)).toSpliced(20, 1));
});

test("a scan serves pages only for a bounded time, however often they come", async () => {
  const reader = new Reader(lists["jobs by name"], 40);
  await reader.read(2);
  reader.add(`${idOf(20)}-new`);
  reader.nowMs += limits.readAheadKeptMs;
  await reader.read(1);
  reader.nowMs++;
  assert.deepEqual(await reader.read(), reader.expected.toSpliced(21, 0, `${idOf(20)}-new`));
});
