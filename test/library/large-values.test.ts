// The limits of results, steps and signals (H47), and what stays bounded beyond them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { redriveAdvice } from "../../src/cli/format/steps.ts";
import { defineJob } from "../../src/library/index.ts";
import { limits } from "../../src/limits.ts";
import { testPawl } from "../../src/testing/index.ts";
import { WorkflowPlay, now, type Program } from "./workflow-play.ts";

const { enqueue, finish, start } = WorkflowPlay;
const MAX = limits.largeValueMaxBytes;
/** It has this size as JSON. */
const text = (bytes: number): string => "x".repeat(bytes - 2);
const page = defineJob("page", { run: (bytes: number) => text(bytes) });
const times = (count: number, bytes: number): number[] => Array.from({ length: count }, () => bytes);

test("a result can have 256 KiB, on members and on workers", async () => {
  for (const jobs of [[page], []]) {
    await using pawl = await testPawl({ jobs, now });
    if (jobs.length === 0) void pawl.work([page]);
    const sizes = [4_097, 65_535, 65_536, ...times(30, MAX)];
    const kept = await Promise.all(sizes.map((bytes) => pawl.enqueue(page, bytes)));
    const omitted = [await pawl.enqueue(page, MAX + 1)];
    await pawl.advance();
    for (const [at, { id }] of kept.entries()) assert.ok((await pawl.status(id))?.result === text(sizes[at] as number), `result ${at}`);
    for (const { id } of omitted) assert.match(String((await pawl.status(id))?.resultOmitted), /the limit is 262144$/);
  }
});

test("steps can have 4 MiB with their escapes, and the hook gets them all", async () => {
  for (const [value, fitting] of [
    [text(MAX - 2), 16],
    ['"'.repeat(MAX / 2 - 2), 8],
  ] as const) {
    let seen: unknown[] = [];
    const endless: Program = async ({ step }) => {
      for (let round = 0; ; round++) await step(`s${round}`, () => value);
    };
    const { run } = await finish(endless, { onFailure: (_, { steps }) => void (seen = Object.values(steps)) });
    assert.match(String(run.error), new RegExp(`"s${fitting}" takes the run's values beyond 4194304 bytes;`));
    assert.equal(seen.filter((each) => each === value).length, fitting);
  }
});

test("a step that is too large fails its run, and nothing advises an option", async () => {
  await using play = await start(({ step }) => step("ask", () => text(MAX + 1)));
  const letter = (await play.pawl.client.deadLetters.page({})).items[0];
  assert.ok(letter !== undefined);
  assert.match(letter.error, /returned 262145 bytes, but the limit is 262144; store large data elsewhere, and return its id$/);
  assert.match(redriveAdvice(letter, await play.run()), /A redrive repeats that work.*unless the step returns less$/);
});

test("signals can have 256 KiB each and 4 MiB in all", async () => {
  const reader: Program = async ({ waitFor }) => (await waitFor("a", { timeout: "1h" }))?.value;
  await using play = await enqueue(reader);
  const { pawl, job, id } = play;
  const tooLarge = { code: "too_large", field: "value", message: /262144/ };
  await assert.rejects(pawl.signal(job, "k", "a", text(MAX + 1)), tooLarge);
  await pawl.signal(id, "a", text(MAX));
  for (const bytes of times(14, MAX)) await pawl.signal(job, "k", "a", text(bytes));
  await assert.rejects(pawl.signal(job, "k", "a", text(MAX - 4)), { code: "capacity", message: /4194304 bytes of signals$/ });
  await pawl.signal(job, "new", "a", text(MAX), { start: undefined });
  await pawl.advance();
  for (const key of ["k", "new"]) assert.ok((await pawl.status(await pawl.idOf(job, key)))?.result === text(MAX));
});

test("a parent gets 4 MiB of its children's results", async () => {
  const calling =
    (count: number): Program =>
    async ({ call }) =>
      (await Promise.all(times(count, MAX - 2).map((bytes, at) => call(`c${at}`, page, bytes)))).join("").length;
  const options = { others: [page] };
  assert.equal((await finish(calling(16), options)).run.result, 16 * (MAX - 4));
  assert.match(String((await finish(calling(17), options)).run.error), /4194304 bytes of children's results;/);
});

test("a summary gets 4 MiB of large results and the small ones, and can read the rest by id", async () => {
  const summary = defineJob("summary", {
    run: (_: void, { upstream = [] }) =>
      upstream.filter(({ resultOmitted }) => resultOmitted?.includes("upstream results")).map(({ jobId }) => jobId),
  });
  await using pawl = await testPawl({ jobs: [page, summary], now });
  // oxlint-disable-next-line unicorn/no-thenable -- it names the summary
  await pawl.enqueueMany(page, [...times(20, MAX), 4_096], { key: "all", then: summary });
  await pawl.advance("1m");
  const [run] = await pawl.runs(summary);
  const omitted = (await pawl.status(String(run?.job_id)))?.result as string[];
  assert.equal(omitted.length, 4);
  for (const id of omitted) assert.ok((await pawl.status(id))?.result === text(MAX));
});

test("a page of large hooks ends early, and the next ones have the rest", async (t) => {
  const { listedMaxChars } = limits;
  t.after(() => void Object.assign(limits, { listedMaxChars }));
  Object.assign(limits, { listedMaxChars: 1 });
  const down = defineJob("down", { retry: { attempts: 1 }, run: () => assert.fail("down"), onFailure: () => undefined });
  await using pawl = await testPawl({ jobs: [down], now });
  for (const key of ["a", "b", "c"]) await pawl.enqueue(down, undefined, { key });
  await pawl.advance();
  for (const query of [{}, { sort: "name" }] as const) {
    assert.ok((await pawl.client.jobs.page(query)).items.length < 6);
    const ids = await Array.fromAsync(pawl.client.jobs.list(query), ({ job_id: id }) => id);
    assert.deepEqual([ids.length, new Set(ids).size], [6, 6]);
  }
});
