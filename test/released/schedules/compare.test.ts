// What counts as a difference between two records, and what doesn't.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compare } from "./compare.ts";
import { differencesIn } from "./differences.ts";
import type { Intended } from "./intended.ts";
import type { Action, JobType, Program } from "./program.ts";
import type { PlayRecord, Run } from "./record.ts";
import { shrink } from "./shrink.ts";

const mail: JobType = {
  name: "mail",
  takesMs: 1_000,
  retry: { attempts: 3, delayMs: 10_000, jitter: 0 },
  timeoutMs: 60_000,
  maxConcurrent: 1,
  queue: "bulk",
};
const program: Program = { types: [mail], actions: [] };

/** A run whose attempts each take a second. */
function run(name: string, startsMs: readonly number[], more: Partial<Run> & { readonly key?: string } = {}): Run {
  const attempts = startsMs.map((startMs) => ({ startMs, endMs: startMs + 1_000, worker: "one" }));
  return { name, job: { name: "timer", type: "mail", key: more.key }, dueMs: 0, attempts, outcome: "completed", ...more };
}

function record(parts: Partial<PlayRecord>): PlayRecord {
  return { runs: [], answers: {}, alerts: {}, health: [], ...parts };
}

/** Leaves out the totals, which repeat what a single run shows. */
function texts(release: Partial<PlayRecord>, build: Partial<PlayRecord>, own: Program = program): string[] {
  const found = compare(own, record(release), record(build)).filter(({ subject }) => !subject.startsWith("all runs"));
  return found.map(({ kind, text }) => `${kind}: ${text}`);
}

const runTexts = (was: Run[], is: Run[], own?: Program): string[] => texts({ runs: was }, { runs: is }, own);

test("a run may start earlier, or up to a second later", () => {
  assert.deepEqual(runTexts([run("a", [9_000])], [run("a", [0])]), []);
  assert.deepEqual(runTexts([run("a", [0])], [run("a", [1_000])]), []);
  assert.deepEqual(runTexts([run("a", [0])], [run("a", [1_001])]), ["later: a starts at 1.001 s instead of 0 s"]);
  assert.deepEqual(runTexts([run("a", [0])], [run("a", [], { outcome: undefined })]), ["later: a never starts, instead of at 0 s"]);
  assert.deepEqual(runTexts([run("a", [], { outcome: undefined })], [run("a", [0])]), []);
});

test("a retry may be later only by its jitter", () => {
  const [was, is] = [[run("a", [0, 11_000])], [run("a", [0, 13_000])]];
  assert.deepEqual(runTexts(was, is), ["later: attempt 2 of a starts at 13 s instead of 11 s"]);
  assert.deepEqual(runTexts(was, is, { ...program, types: [{ ...mail, retry: { ...mail.retry, jitter: 0.1 } }] }), []);
});

test("a run must end the same way, but may complete in fewer attempts", () => {
  const failed = { outcome: "failed" };
  assert.deepEqual(runTexts([run("a", [0, 11_000])], [run("a", [0])]), []);
  const changes: readonly (readonly [was: Run[], is: Run[], text: RegExp])[] = [
    [[run("a", [0])], [run("a", [0], failed)], /a is failed after 1 attempt, but on the release it is completed after 1 attempt/],
    [[run("a", [0, 11_000], failed)], [run("a", [0], failed)], /a is failed after 1 attempt, but .* failed after 2 attempts/],
    [[run("a", [0])], [run("a", [0, 11_000])], /a is completed after 2 attempts/],
    [[run("a", [0])], [run("a", [0], { outcome: undefined })], /a is unfinished/],
    [[run("a", [0])], [], /a is skipped or never created/],
    [[], [run("a", [0])], /on the release it is skipped or never created/],
  ];
  for (const [was, is, text] of changes) assert.match(runTexts(was, is).join(), new RegExp(`^outcome: .*${text.source}`));
});

test("an earlier start must keep the limits that the release kept", () => {
  const key = { key: "ann" };
  const rate = { count: 1, perMs: 5_000, burst: 0 };
  const doing = (action: Action): Program => ({ ...program, actions: [action] });
  const timer = { atMs: 0, kind: "schedule", name: "timer", type: "mail", everyMs: 5_000, overlap: "queue", misfire: "skip" } as const;
  const cases: readonly (readonly [Program, more: object, startMs: number, limit: string])[] = [
    [program, key, 500, "the concurrency limit of mail under the key ann"],
    [{ ...program, types: [{ ...mail, rate }] }, key, 4_000, "the rate of mail under the key ann"],
    [doing({ atMs: 0, kind: "limit queue", queue: "bulk", maxConcurrent: 1 }), {}, 500, "the concurrency limit of the queue bulk"],
    [doing({ atMs: 0, kind: "limit queue", queue: "bulk", rate }), {}, 4_000, "the rate of the queue bulk"],
    [doing({ atMs: 0, kind: "start worker", name: "one", types: ["mail"], slots: 1 }), {}, 500, "the slots of the worker one"],
    [doing(timer), {}, 500, "the overlap policy of timer"],
  ];
  for (const [own, more, startMs, limit] of cases) {
    const [kept = [], broken = []] = [5_000, startMs].map((ms) => [run("a", [0], more), run("b", [ms], more)]);
    assert.deepEqual(runTexts(kept, broken, own), [`limit: the build breaks ${limit}`]);
    assert.deepEqual(runTexts(broken, broken, own), []);
  }
  assert.deepEqual(runTexts([run("a", [0, 11_000])], [run("a", [0, 5_000])]), ["limit: the build breaks the backoff of a"]);
  const due = { dueMs: 5_000 };
  assert.deepEqual(runTexts([run("a", [5_000], due)], [run("a", [0], due)]), ["limit: the build breaks the due time of a"]);
  const pause: Action[] = [
    { atMs: 0, kind: "pause queue", queue: "bulk" },
    { atMs: 5_000, kind: "resume queue", queue: "bulk" },
  ];
  const paused = runTexts([run("a", [5_000])], [run("a", [4_000])], { ...program, actions: pause });
  assert.deepEqual(paused, ["limit: the build breaks the pause of the queue bulk"]);
});

test("an action must get the same answer", () => {
  const answers = (changed: number, ...refusals: string[]): Partial<PlayRecord> => ({ answers: { redrive: { changed, refusals } } });
  assert.deepEqual(texts(answers(2), answers(1, "conflict")), [
    'refused: "redrive" changes 1 and refuses 1 (conflict), but on the release it changes 2',
  ]);
  assert.match(texts(answers(1), answers(0)).join(), /^refused/);
  assert.match(texts(answers(0, "conflict"), answers(1)).join(), /^answer/);
  assert.match(texts(answers(0, "conflict"), answers(0, "invalid")).join(), /^answer/);
});

test("alerts must report as many events, and not much later", () => {
  const failed = (...timesMs: number[]): Partial<PlayRecord> => ({ alerts: { failed: timesMs } });
  assert.deepEqual(texts(failed(0, 60_000), failed(10_000, 10_000)), []);
  assert.deepEqual(texts(failed(0), {}), ['alert: alerts report 0 "failed" events instead of 1']);
  assert.deepEqual(texts(failed(0), failed(30_000)), ['alert: alerts report "failed" events up to 30 s later']);
});

test("health must show the same findings, give or take a sample", () => {
  const shown = (...samples: number[]): Partial<PlayRecord> => ({
    health: [0, 1, 2, 3].map((at) => ({ atMs: 20_000 * at, findings: samples.includes(at) ? ["warning no_node"] : [] })),
  });
  assert.deepEqual(texts(shown(0, 1), shown(1, 2)), []);
  assert.deepEqual(texts(shown(), shown(1)), [`health: health shows "warning no_node" at 20 s, but on the release it doesn't`]);
  assert.deepEqual(texts(shown(0, 1, 2), shown(0)), [`health: health doesn't show "warning no_node" at 40 s, but on the release it does`]);
});

/** The subjects that differ, if each build fails the runs that its function names. */
async function differing(was: (luck: number) => string, is: (luck: number) => string, intended: Intended[] = []): Promise<string[]> {
  const player = (failing: (luck: number) => string) => async (_: Program, luck: number) =>
    record({ runs: ["a", "b", "c"].map((name) => run(name, [0], failing(luck).includes(name) ? { outcome: "failed" } : {})) });
  return (await differencesIn({ release: player(was), build: player(is), intended }, program)).map(({ subject }) => subject);
}

test("other luck is no difference, but worse luck every time is", async () => {
  const one = (luck: number): string => "abc".charAt(luck % 3);
  const another = (luck: number): string => one(luck + 1);
  assert.deepEqual(await differing(one, another), []);
  assert.deepEqual(await differing(one, (luck) => one(luck) + another(luck)), ["all runs of mail"]);
});

test("an intended difference isn't reported, and hides no other", async () => {
  const entry: Intended = { whyNoProgramSuffers: "Nobody reads a.", covers: ({ subject }) => subject === "a" };
  const [none, two] = [(): string => "", (): string => "ab"];
  assert.deepEqual(await differing(none, two), ["a", "b", "all runs of mail"]);
  assert.deepEqual(await differing(none, two, [entry]), ["b", "all runs of mail"]);
});

test("shrinking keeps only what a difference needs", async () => {
  const needed: Action = { atMs: 0, kind: "enqueue", name: "a", type: "mail", count: 12, keys: ["ann"] };
  const large = { types: [mail, { ...mail, name: "sync" }], actions: [needed, { ...needed, name: "b", type: "sync" }] };
  const differs = async ({ actions }: Program): Promise<boolean> =>
    actions.some((each) => each.kind === "enqueue" && each.name === "a" && each.count >= 3);
  assert.deepEqual(await shrink(large, differs), {
    types: [{ ...mail, queue: undefined }],
    actions: [{ ...needed, count: 3, keys: undefined }],
  });
});
