// `largeValues` (H47): its limits, and what stays bounded beyond them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { redriveAdvice } from "../../src/cli/format/steps.ts";
import { defineJob, defineWorkflow, type JobSet } from "../../src/library/index.ts";
import { limits } from "../../src/limits.ts";
import { testPawl } from "../../src/testing/index.ts";
import { WorkflowPlay, down, now, type Program } from "./workflow-play.ts";

const { enqueue, finish, start } = WorkflowPlay;
const MAX = limits.largeValueMaxBytes;
const largeValues = true;
/** It has this size as JSON. */
const text = (bytes: number): string => "x".repeat(bytes - 2);
const page = defineJob("page", { largeValues, run: (bytes: number) => text(bytes) });
const times = (count: number, bytes: number): number[] => Array.from({ length: count }, () => bytes);

test("a result can have 256 KiB only with the setting, on members and on workers", async () => {
  for (const jobs of [[page], []]) {
    await using pawl = await testPawl({ jobs, now, strict: true });
    if (jobs.length === 0) void pawl.work([page]);
    const sizes = [4_097, 65_535, 65_536, ...times(30, MAX)];
    const kept = await Promise.all(sizes.map((bytes) => pawl.enqueue(page, bytes)));
    const omitted = [await pawl.enqueue(page, MAX + 1), await pawl.enqueue(page, 4_097, { largeValues: false })];
    await pawl.advance();
    for (const [at, { id }] of kept.entries()) assert.ok((await pawl.status(id))?.result === text(sizes[at] as number), `result ${at}`);
    for (const { id } of omitted) assert.match(String((await pawl.status(id))?.resultOmitted), /is 4096, or 262144 with large_values/);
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
    const { run } = await finish(endless, { largeValues, onFailure: (_, { steps }) => void (seen = Object.values(steps)) });
    assert.match(String(run.error), new RegExp(`"s${fitting}" takes the run's values beyond 4194304 bytes, the limit with large_values`));
    assert.equal(seen.filter((each) => each === value).length, fitting);
  }
});

test("a step that is too large names the setting, and the command that gives it", async () => {
  await using play = await start(async ({ step }, { note }) => {
    await step("first", () => note("first"));
    return step("ask", () => text(70_000));
  });
  const { pawl, id } = play;
  const letter = (await pawl.client.deadLetters.page({})).items[0];
  assert.ok(letter !== undefined);
  assert.match(letter.error, /returned 70000 bytes, but the limit is 65536, or 262144 with large_values/);
  assert.match(String(letter.redrive_warning), /A redrive repeats that work/);
  for (const advice of [letter.error, redriveAdvice(letter, await play.run())])
    assert.match(advice, /redrive \S+ --resume --large-values`$/);
  assert.match((await pawl.client.jobs.why(id)).text, /A redrive repeats that work/);
});

test("a parent isn't offered room for its child's step", async () => {
  const child = defineWorkflow("child", { run: (_: void, { step }) => step("ask", () => text(70_000)) });
  const parent = defineWorkflow("parent", { run: (_: void, { call }) => call("child", child) });
  await using pawl = await testPawl({ jobs: [parent, child], now });
  await pawl.enqueue(parent);
  await pawl.advance("1h");
  const warningOf = async (type: string): Promise<string> =>
    (await pawl.client.deadLetters.page({ job_type: type })).items[0]?.redrive_warning ?? "";
  assert.match(await warningOf("parent"), /first redrive that child/);
  assert.match(await warningOf("child"), /or the job gets large_values/);
});

const REPLIES = 40;

/** Outgrows the usual limits at its 35th step. It fails once more at its end, for another reason. */
const agent: Program = async ({ step, sleep }, { note, notes }) => {
  await sleep("first", "1h");
  for (let round = 1; round <= REPLIES; round++) await step(`ask-${round}`, () => (note("ask"), text(30_000)));
  await step("send", () => (note("send"), notes.at(-2)?.endsWith("ask") && down()), { retry: { attempts: 1 } });
};

test("H47f: an update gives the setting to a sleeping run, and nothing else", async () => {
  await using play = await start(agent);
  await play.pawl.client.jobs.update(play.id, { large_values: true, payload: "changed" });
  assert.equal((await play.pawl.status(play.id, { details: true })).details?.payload, null);
  await play.pawl.advance("2h");
  assert.deepEqual([(await play.run()).error, play.notes.length], ["503", REPLIES + 1]);
});

test("H47f: a redrive gives a failed job the setting for good, by id or in bulk, and repeats only the step that didn't fit", async () => {
  for (const isById of [true, false]) {
    await using play = await start(agent);
    const { pawl, job, id } = play;
    await pawl.advance("2h");
    const resume = (options: object): ReturnType<JobSet["redrive"]> =>
      pawl.jobs(job).redrive({ steps: "resume", ...(isById && { id }), ...options });
    assert.equal((await resume({})).refused, 1);
    assert.deepEqual(await resume({ largeValues }), { changed: 1, refused: 0, refusals: [] });
    await pawl.advance("1m");
    assert.deepEqual([(await play.run()).error, play.notes.length], ["503", REPLIES + 2]);
    await resume({});
    await pawl.advance("1m");
    assert.deepEqual([(await play.run()).status, (await pawl.client.jobs.get(id)).large_values], ["completed", true]);
  }
});

test("a redrive doesn't change a recurring job, and nothing advises the setting where it can't help", async () => {
  const report = defineJob("report", { run: (bytes: number, { step }) => step("read", () => text(bytes)).then(() => undefined) });
  await using pawl = await testPawl({ jobs: [report], now, strict: true });
  const { id } = await pawl.set(report, 70_000, { key: "k", every: "1d" });
  const huge = [await pawl.enqueue(report, MAX + 1), await pawl.enqueue(report, MAX + 1, { largeValues })];
  await pawl.advance("25h");
  await assert.rejects(pawl.client.deadLetters.redrive(id, { large_values: true }), { code: "conflict", message: /update it with large/ });
  await pawl.client.jobs.update(id, { large_values: true });
  await pawl.client.deadLetters.redrive(id, { large_values: true });
  await pawl.advance();
  const letters = (await pawl.client.deadLetters.page({})).items;
  assert.deepEqual(new Set(letters.map(({ job_id: each }) => each)), new Set(huge.map((each) => each.id)));
  for (const { job_id: each, error, redrive_warning: warning } of letters) {
    assert.match(`${error}|${warning}`, /return its id\|.*unless the step returns less$/);
    assert.equal(error.includes("which this job has"), each === huge[1]?.id);
  }
});

test("signals can have 256 KiB each and 4 MiB in all, but only for such a job", async () => {
  const reader: Program = async ({ waitFor }) => (await waitFor("a", { timeout: "1h" }))?.value;
  await using play = await enqueue(reader, { largeValues });
  const { pawl, job, id } = play;
  const tooLarge = { code: "too_large", field: "value", message: /large_values/ };
  await assert.rejects(pawl.signal(job, "k", "a", text(MAX + 1)), tooLarge);
  await assert.rejects(pawl.signal(id, "a", text(MAX)), tooLarge);
  await pawl.signal(id, "a", text(MAX), { largeValues });
  for (const bytes of times(14, MAX)) await pawl.signal(job, "k", "a", text(bytes));
  await assert.rejects(pawl.signal(job, "k", "a", text(MAX - 4)), { code: "capacity", message: /4194304 bytes.*large_values/ });
  await pawl.signal(job, "new", "a", text(MAX), { start: undefined });
  await pawl.enqueue(job, undefined, { key: "plain", largeValues: false });
  await assert.rejects(pawl.signal(job, "plain", "a", text(65_537)), tooLarge);
  await pawl.advance();
  for (const key of ["k", "new"]) assert.ok((await pawl.status(await pawl.idOf(job, key)))?.result === text(MAX));
});

test("a parent gets 4 MiB of its children's results, with or without the setting", async () => {
  const calling =
    (count: number): Program =>
    async ({ call }) =>
      (await Promise.all(times(count, MAX - 2).map((bytes, at) => call(`c${at}`, page, bytes)))).join("").length;
  for (const own of [true, false]) {
    const options = { largeValues: own, others: [page] };
    assert.equal((await finish(calling(16), options)).run.result, 16 * (MAX - 4));
    assert.match(String((await finish(calling(17), options)).run.error), /4194304 bytes of children's results with large_values/);
  }
});

test("a summary gets 4 MiB of large results and the small ones, and can read the rest by id", async () => {
  const summary = defineJob("summary", {
    run: (_: void, { upstream = [] }) =>
      upstream.filter(({ resultOmitted }) => resultOmitted?.includes("large_values")).map(({ jobId }) => jobId),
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
  const { listedHooksMaxChars } = limits;
  t.after(() => void Object.assign(limits, { listedHooksMaxChars }));
  Object.assign(limits, { listedHooksMaxChars: 1 });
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
