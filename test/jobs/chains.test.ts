// Tests how each run in a chain is traced back to a run of the root job, and when a job with several upstream jobs is ready.

import assert from "node:assert/strict";
import { test } from "node:test";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { extrasOf, startAbout } from "../../src/jobs/views/abouts.ts";
import { awaitedRunOf } from "../../src/jobs/views/upstreams.ts";
import { jobWaitsFor } from "../../src/jobs/views/waiting.ts";
import { limits } from "../../src/limits.ts";
import { after, ChainPlay } from "./chainplay.ts";
import { at, everySecond, HOUR, NOON, spec } from "./machine.ts";

const diamond = { slow: after("extract"), quick: after("extract"), report: after("slow", "quick") };
const once = spec(at(NOON));

function afterFirstNight(version = 3): ChainPlay {
  const play = new ChainPlay(diamond, version);
  play.run("extract", "quick", "slow", "report");
  return play;
}

test("bad night: after one branch has failed, the next night's report waits for both branches", () => {
  const play = afterFirstNight();
  play.run("extract", "quick!", "slow", "extract", "quick");
  assert.equal(play.report(), "waits");
  play.restart();
  play.run("slow");
  assert.deepEqual([play.report(), play.report()], ["3: 3 3", "waits"]);
});

test("redrive: a branch that is redriven completes its own night", () => {
  const play = afterFirstNight();
  play.run("extract", "quick!", "slow");
  play.restart();
  play.end(play.ask("redrive", "quick"));
  assert.equal(play.report(), "2: 2 2");
  play.run("extract", "quick");
  assert.equal(play.report(), "waits");
  play.run("slow");
  assert.equal(play.report(), "3: 3 3");
});

for (const isRedriven of [false, true]) {
  test(`unequal depth: a failure further up holds back that night alone${isRedriven ? ", until it is redriven" : ""}`, () => {
    const play = new ChainPlay({ a: after("extract"), b: after("a"), quick: after("extract"), report: after("b", "quick") });
    play.run("extract", "quick", "a", "b", "report", "extract", "quick", "a!");
    if (isRedriven) play.end(play.ask("redrive", "a"));
    if (isRedriven) play.run("b");
    assert.equal(play.report(), isRedriven ? "2: 2 2" : "waits");
    play.run("extract", "a", "b");
    assert.equal(play.report(), "waits");
    play.run("quick");
    assert.equal(play.report(), "3: 3 3");
  });
}

test("extra trigger: each run of the first job gets its own report", () => {
  const play = new ChainPlay(diamond);
  play.run("extract", "quick");
  const slow = play.start("slow");
  play.end(play.ask("trigger", "extract"));
  play.run("quick");
  play.restart();
  play.end(slow);
  assert.equal(play.report(), "1: 1 1");
  play.run("slow");
  assert.equal(play.report(), "2: 2 2");
});

test("both skip: a run that catches up counts for all the runs that it skipped", () => {
  const play = afterFirstNight();
  const reports: string[] = [];
  play.run("extract", "quick", "extract", "slow");
  reports.push(play.report());
  play.run("extract", "quick");
  reports.push(play.report());
  play.run("extract", "quick", "extract", "slow");
  reports.push(play.report());
  play.run("extract", "quick");
  reports.push(play.report(), play.report());
  assert.deepEqual(reports, ["2: 2-3 2", "3: 2-3 3-4", "4-5: 4-6 5", "6: 4-6 6-7", "waits"]);
});

test("mid-chain trigger: repeats the job's newest run, which the report needs only if that run failed", () => {
  const play = afterFirstNight();
  for (const jobId of ["quick", "slow"]) play.end(play.ask("trigger", jobId));
  assert.equal(play.report(), "waits");
  play.run("extract", "slow", "quick!");
  play.end(play.ask("trigger", "quick"));
  assert.equal(play.report(), "2: 2 2");
});

test("if runs of the first job overlap, the second may end first: the join never goes back", () => {
  const play = new ChainPlay({ ...diamond, audit: after("extract") });
  const first = play.start("extract");
  play.run("extract", "slow", "quick");
  assert.equal(play.report(), "2: 2 2");
  play.end(first);
  play.run("slow", "quick");
  assert.deepEqual([play.report(), play.report("audit")], ["waits", "1-2: 2"]);
});

test("a job with overlap skip catches up on the runs that it skipped", () => {
  const skipping = { ...diamond.slow, class: { ...diamond.slow.class, overlap: "skip" } } as const;
  const play = new ChainPlay({ ...diamond, slow: skipping });
  play.run("extract", "quick");
  const slow = play.start("slow");
  play.run("extract", "quick");
  play.start("slow");
  assert.equal(play.machine.history.at(-1)?.how, "skipped");
  play.end(slow);
  play.restart();
  play.run("report", "extract", "slow");
  assert.equal(play.report(), "2: 2-3 2");
});

for (const [name, used, kept] of [
  ["one job", 0, limits.endsPerDependencyMax],
  ["all joins", limits.extraEndsMax - 2, 3],
] as const) {
  test(`beyond the limit for ${name}, the oldest end that a join keeps counts for those before it`, () => {
    const play = new ChainPlay(diamond);
    const { links } = play.machine.state;
    links.extraEnds = used;
    play.run("extract", "quick");
    const slow = play.start("slow");
    for (let night = 2; night <= 20; night++) play.run("extract", "quick");
    assert.deepEqual([links.edgesOf(play.machine.job("report"))[1]?.ends.length, links.extraEnds], [kept, used + kept - 1]);
    play.end(slow);
    assert.equal(play.report(), `1: 1 ${21 - kept}`);
    play.run("slow");
    assert.deepEqual([play.report(), links.extraEnds], ["2-20: 2-20 20", used]);
  });
}

test("a completion queued in a wide fan-out covers the completions it replaces", () => {
  const fan = Array.from({ length: 4 * limits.dependantsPerEntryMax }, (_, i) => [`leaf-${i}`, after("extract")] as const);
  const play = new ChainPlay(Object.fromEntries(fan), 3, fan.length + 1);
  const [first, ...others] = [1, 2, 3].map(() => play.start("extract"));
  play.end(first as number);
  play.run("leaf-0");
  for (const slot of others) play.end(slot);
  play.restart();
  while (play.machine.state.links.tellings.size > 0) play.machine.entry([{ kind: "tell" }]);
  assert.equal(play.report("leaf-0"), "2-3: 3");
});

test("a job with several roots needs a new run of each, and becomes the root for its downstream jobs", () => {
  const play = new ChainPlay({
    other: spec(everySecond),
    both: after("extract", "other"),
    slow: after("both"),
    quick: after("both"),
    report: diamond.report,
  });
  play.run("extract", "other", "both", "slow", "quick!", "other", "extract", "both", "quick");
  assert.equal(play.isDue("report"), false);
  play.run("slow");
  assert.equal(play.isDue("report"), true);
});

test("a diamond that version 2 left out of step is back in step on the first night after the upgrade", () => {
  const play = afterFirstNight(2);
  play.run("extract", "quick!", "slow");
  play.upgrade(3);
  play.restart();
  play.run("extract", "quick");
  assert.equal(play.report(), "waits");
  play.run("slow");
  assert.equal(play.report(), "3: 3 3");
});

test("runs that began before the upgrade match each other, redriven ones too", () => {
  const play = afterFirstNight(2);
  play.run("extract", "quick!");
  const slow = play.start("slow");
  play.upgrade(3);
  play.restart();
  play.end(slow);
  play.end(play.ask("redrive", "quick"));
  play.run("extract", "quick");
  assert.deepEqual([play.report(), play.report()], ["?: ? ?", "waits"]);
  play.run("slow");
  assert.equal(play.report(), "3: 3 3");
});

test("a deep chain from version 2 gets its first job without recursion", () => {
  const depth = 20_000;
  const links = Array.from({ length: depth }, (_, i) => [`link-${i}`, after(i === 0 ? "extract" : `link-${i - 1}`)] as const);
  const play = new ChainPlay({ ...Object.fromEntries(links), report: after("extract", `link-${depth - 1}`) }, 2, depth + 2);
  play.upgrade(3);
  play.run("extract");
  assert.equal(play.machine.state.links.isJoin(play.machine.job("report")), true);
});

test("redriving a first job that runs once completes the same chain", () => {
  const play = new ChainPlay({ extract: once, slow: after("extract"), quick: after("extract:completion"), report: diamond.report });
  play.run("extract!", "quick");
  const again = play.ask("redrive", "extract");
  play.restart();
  play.end(again);
  play.run("slow!");
  play.end(play.ask("trigger", "slow"));
  assert.equal(play.report(), "1: 1 1");
  assert.equal(play.machine.state.jobs.pool.count, 0);
});

test("a join is skipped if its final upstream runs don't match, and the chain ends", () => {
  const play = new ChainPlay(diamond);
  play.run("extract", "slow!", "quick");
  play.end(play.start("extract", true));
  play.run("slow");
  play.end(play.start("quick"), "cancelled");
  assert.equal(findEnded(play.machine.state, "report")?.status, "skipped");
  assert.equal(play.machine.state.jobs.pool.count, 0);
});

test("a paused join takes the newest run when it is resumed", () => {
  const play = new ChainPlay(diamond);
  play.setPaused("report", true);
  play.run("extract", "slow", "quick", "extract", "slow", "quick", "extract", "quick");
  play.setPaused("report", false);
  assert.deepEqual([play.report(), play.report()], ["1-2: 2 2", "waits"]);
});

test("a waiting join reports which run and job it waits for", () => {
  const play = afterFirstNight();
  const { state } = play.machine;
  const report = play.machine.job("report");
  assert.equal(awaitedRunOf(state, report), undefined);
  play.run("extract", "slow", "quick!");
  const run = `\\(for run ${awaitedRunOf(state, report)?.executionId} of extract\\)`;
  assert.match(jobWaitsFor(state, report)?.text ?? "", new RegExp(`^waits for quick, which failed ${run}: `));
  play.run("extract", "quick");
  assert.match(jobWaitsFor(state, report)?.text ?? "", /^waits for slow \(for run \S+ of extract\)$/);
  assert.doesNotMatch(jobWaitsFor(state, report)?.text ?? "", new RegExp(run));
});

test("a job that is added after its upstream job has ended gets the kept result", () => {
  const play = new ChainPlay({ extract: once });
  play.end(play.start("extract"), "completed", '{"rows":3}');
  play.add("show", after("extract"));
  const { state, history } = play.machine;
  const about = startAbout(state, play.start("show"), definitionOf(state, play.machine.job("show")), (ordinal) => history[ordinal - 1]);
  assert.equal((JSON.parse(about) as { upstream: { result?: string }[] }).upstream[0]?.result, '{"rows":3}');
});

test("a job that is added later isn't told of an omitted result where there was none", () => {
  const play = new ChainPlay({ extract: once });
  play.end(play.start("extract"), "completed");
  play.add("show", after("extract"));
  const { state, history } = play.machine;
  const about = startAbout(state, play.start("show"), definitionOf(state, play.machine.job("show")), (ordinal) => history[ordinal - 1]);
  assert.match(about, /"status":"completed"/);
  assert.doesNotMatch(about, /result/);
});

test("a wide fan-in gets every result, and is told of one that is gone", () => {
  const names = Array.from({ length: 90 }, (_, n) => `item${n}`);
  const play = new ChainPlay({ ...Object.fromEntries(names.map((name) => [name, once])), sum: after(...names) });
  for (const name of names) play.end(play.start(name), "completed", JSON.stringify("r".repeat(3_000)));
  const { state, history } = play.machine;
  const [slot, definition] = [play.start("sum"), definitionOf(state, play.machine.job("sum"))];
  const upstreamRuns = (kept: typeof history) =>
    (JSON.parse(startAbout(state, slot, definition, (ordinal) => kept[ordinal - 1])) as { upstream: object[] }).upstream;
  assert.equal(upstreamRuns(history).filter((run) => "result" in run).length, 90);
  assert.equal(upstreamRuns([]).filter((run) => "resultOmitted" in run).length, 90);
});

for (const isPutAside of [false, true]) {
  test(`a schedule whose last run failed${isPutAside ? " and was put aside" : ""} is no success for a job that is added later`, () => {
    const play = new ChainPlay({});
    play.end(play.start("extract", true), "failed");
    if (isPutAside) play.machine.one({ kind: "aside", key: undefined, jobId: "extract", sequence: 0, by: "alice", reason: "" });
    play.add("cleanup", after("extract:failure"));
    play.add("load", after("extract"));
    assert.deepEqual([play.isDue("cleanup"), play.isDue("load")], [true, false]);
  });
}

test("a job that has run for the last time no longer keeps its upstream jobs from being deleted", () => {
  const play = new ChainPlay({ setup: once, report: after("setup", "extract") });
  play.run("extract", "setup", "report");
  const ref = play.machine.ref("extract");
  assert.equal(play.machine.one({ kind: "cancel", key: undefined, ref, jobId: "extract", cancelRunning: false }).kind, "done");
});

test("a job's last run starts while its upstream job's final outcome is still fanning out", () => {
  const fan = Array.from({ length: limits.dependantsPerEntryMax + 8 }, (_, i) => [`leaf-${i}`, after("extract")] as const);
  const last = { setup: once, report: after("setup", "extract"), cleanup: after("extract:failure", "report") };
  const play = new ChainPlay({ ...Object.fromEntries(fan), ...last }, 3, fan.length + 10);
  const notifyAll = (): void => {
    while (play.machine.state.links.tellings.size > 0) play.machine.entry([{ kind: "tell" }]);
  };
  play.run("extract", "setup");
  notifyAll();
  play.end(play.start("extract", true));
  play.run("report");
  notifyAll();
  assert.deepEqual(
    ["report", "cleanup"].map((jobId) => findEnded(play.machine.state, jobId)?.status),
    ["completed", "skipped"],
  );
});

test("a job that needs both a failure and a success of the first job can't have them from one run, and takes the newest of each", () => {
  const play = new ChainPlay({ load: after("extract"), report: after("extract:failure", "load:completion") });
  play.restart();
  play.run("extract", "load", "extract!");
  assert.equal(play.isDue("report"), true);
});

test("a manual run catches up on a run that was skipped, or that a restore left unknown", () => {
  const play = afterFirstNight();
  play.run("extract", "slow");
  const { job, generation, revision } = play.machine.ref("quick");
  const dueMs = play.machine.state.jobs.dueAtMs[job] as number;
  play.machine.plan((writer) => writer.passed(job, generation, revision, dueMs, dueMs, 1, 0));
  play.end(play.ask("trigger", "quick"));
  assert.equal(play.report(), "2: 2 2");
});

test("a join that is added while its upstream jobs are running knows what those runs are for", () => {
  const play = new ChainPlay({ slow: diamond.slow, quick: diamond.quick });
  play.run("extract");
  const slots = [play.start("slow"), play.start("quick")];
  play.add("report", diamond.report);
  for (const slot of slots) play.end(slot);
  assert.equal(play.report(), "1: 1 1");
});

test("reloading a failed job for a dependant, then unloading it, gives the same state on a restarted replica", () => {
  const play = new ChainPlay({ extract: once });
  play.run("extract!");
  play.add("load", after("extract"));
  const replicas = [play.machine, play.machine.restarted()];
  for (const each of replicas) each.one({ kind: "cancel", key: undefined, ref: each.ref("load"), jobId: "load", cancelRunning: false });
  assert.deepEqual(replicas[1]?.state.hash(), replicas[0]?.state.hash());
});

test("a run that outlives the history keeps its spans", () => {
  const play = new ChainPlay(diamond);
  play.run("extract");
  const { machine } = play;
  const sequence = machine.state.live.sequence[play.start("slow")] as number;
  machine.entry([
    { kind: "dropHistory", beforeDay: Math.ceil(NOON / (24 * HOUR)) },
    { kind: "forget", keys: [coldKeys.about(sequence)] },
  ]);
  assert.notEqual(extrasOf(machine.state, sequence)?.spans, undefined);
});
