// Tests waiting for a job's result or progress, using the real state machine and planner.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { executionId } from "../../src/base/token.ts";
import { ProgressBoard } from "../../src/cluster/answers/results/progress.ts";
import { ResultWaits } from "../../src/cluster/answers/results/waits.ts";
import { Slices } from "../../src/cluster/answers/slices.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import type { HistoryRow } from "../../src/jobs/history.ts";
import type { AwaitedJob, IndexedOutcome, ProgressReport, Receipt } from "../../src/jobs/results.ts";
import { limits } from "../../src/limits.ts";
import { SimulatedClock } from "../../src/testing/clock.ts";
import { everywhere, Play } from "../jobs/copyplay.ts";
import { at, HOUR, hourly, NOON, spec } from "../jobs/machine.ts";
import { batchOf } from "../jobs/upsertplay.ts";
import { jobStatus } from "../../src/jobs/views/show.ts";

/** Searches run in microtasks here, so one turn of the event loop finishes them all. */
const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

class Waiting extends Play {
  readonly clock = new SimulatedClock(NOON, 1);
  readonly progress = new ProgressBoard(this.machine.state, this.clock);
  readonly history = { record: (ordinal: number): HistoryRow | undefined => this.machine.history[ordinal - 1] };
  readonly sources = { state: this.machine.state, history: this.history, progress: this.progress };
  readonly waits = new ResultWaits(this.sources, new Slices(this.clock.reading()), this.clock);
  lastId = 0;

  constructor(version?: number) {
    super(["a", "b"], undefined, version);
    this.machine.state.idSpace = "c";
  }

  replace(fields: Partial<JobSpec> = {}): Receipt {
    const job = spec(at(this.machine.clockMs), { overlap: "allow", timeoutMs: 3 * HOUR }, { keepsResult: true, ...fields });
    const reply = this.machine.entry(this.commands(batchOf({ ifExists: "replace" }, ["j", job]))).at(-1);
    assert.ok(reply?.kind === "done");
    this.startDue();
    return { afterMs: 0, ordinal: 0, ...reply.existing?.[0], index: reply.index };
  }

  startDue(afterMs: number = limits.rereadMs): void {
    this.leader.pass(afterMs);
    this.leader.settle();
  }

  end(outcome: "completed" | "failed" | "warned", text = ""): void {
    this.machine.result(this.machine.state.live.pool.nextUsed(0), outcome, 0, text);
    this.startDue();
  }

  remove(): void {
    this.ask({ kind: "cancel", jobId: "j", running: "leave" });
  }

  attempt(text: string): ProgressReport {
    const { live, idSpace } = this.machine.state;
    const slot = this.machine.only("j");
    return { executionId: executionId(idSpace, live.sequence[slot] as number), token: live.token[slot] as number, text };
  }

  async now(receipt?: Receipt): Promise<string> {
    const jobs = [{ jobId: "j", receipt }];
    return summary(await this.waits.wait({ kind: "results", waitId: ++this.lastId, waitMs: 0, jobs, onlyNews: false }));
  }

  /** Checks that the wait stays open until `act` is called, and returns its response. */
  async wokenBy(act: () => void, job: Partial<AwaitedJob> = {}): Promise<string> {
    let response = "still waiting";
    const query = { kind: "results", waitId: ++this.lastId, waitMs: 1_000, jobs: [{ jobId: "j", ...job }], onlyNews: true } as const;
    void this.waits.wait(query).then((outcomes) => (response = summary(outcomes)));
    await nextTurn();
    assert.equal(response, "still waiting");
    act();
    await nextTurn();
    return response;
  }

  elapse(ms: number): void {
    this.clock.moveTo(this.clock.nowMs + ms);
    this.clock.runDue();
  }
}

function summary(outcomes: readonly IndexedOutcome[]): string {
  return outcomes.map((each) => `${each.status} ${each.result ?? each.error ?? each.resultOmitted ?? each.progress ?? ""}`.trim()).join();
}

test("a wait ends with its run, its time or its caller, and leaves nothing behind", async () => {
  const play = new Waiting();
  assert.equal(await play.now(), "not_found there is no job j");
  play.replace();
  assert.equal(await play.wokenBy(() => play.elapse(1_000)), "");
  assert.equal(await play.wokenBy(() => play.waits.stop(play.lastId)), "");
  assert.equal(await play.wokenBy(() => play.end("completed", "1")), "completed 1");
  assert.deepEqual([play.waits.jobCount, play.machine.state.onRunChange, play.clock.nextMs], [0, undefined, Infinity]);
});

test("a receipt passes over replaced runs and keeps its own result, while a bare id means the latest set", async () => {
  const play = new Waiting();
  const [first, second] = [play.replace(), play.replace()];
  play.end("failed", "old");
  assert.equal(await play.now(first), "running");
  const third = play.replace({ schedule: at(NOON + HOUR) });
  play.end("completed", "2");
  assert.deepEqual([await play.now(third), await play.now()], ["scheduled", "scheduled"]);
  play.startDue(HOUR);
  play.end("completed", "3");
  const outcomes = await Promise.all([first, second, third, undefined].map((receipt) => play.now(receipt)));
  assert.deepEqual(outcomes, ["completed 2", "completed 2", "completed 3", "completed 3"]);
});

test("a redrive takes the place of the failed run, but a trigger doesn't count", async () => {
  const play = new Waiting();
  const receipt = play.replace({ schedule: at(NOON + HOUR) });
  play.ask({ kind: "trigger", jobId: "j" });
  play.startDue();
  play.end("completed", "0");
  play.startDue(HOUR);
  play.end("failed", "broken");
  assert.equal(await play.now(receipt), "failed broken");
  play.ask({ kind: "redrive", jobId: "j" });
  play.startDue();
  assert.equal(await play.wokenBy(() => play.end("completed", "1"), { receipt }), "completed 1");
  assert.equal(await play.now(), "completed 1");
});

test("a deleted job is cancelled unless its attempt completes, and a new job never answers its receipt", async () => {
  const play = new Waiting();
  const receipt = play.replace({ schedule: at(NOON + HOUR) });
  assert.match(await play.wokenBy(() => play.remove(), { receipt }), /^cancelled the job was deleted before/);
  play.replace();
  play.remove();
  assert.equal(await play.wokenBy(() => play.end("completed", "1")), "completed 1");
  assert.match(await play.now(receipt), /^unknown .* a new job has its id/);
});

test("a missing result is explained, unless the run returned nothing", async () => {
  const play = new Waiting();
  const receipt = play.replace({ keepsResult: undefined });
  play.end("completed");
  assert.equal(await play.now(), "completed the job doesn't have keep_result");
  play.replace();
  assert.match(await play.now(receipt), /^completed the job got keep_result only after/);
  play.end("warned", "result omitted: too large\n");
  assert.equal(await play.now(), "completed too large");
  play.replace();
  play.end("completed");
  assert.equal(await play.now(), "completed");
});

test("a job remembers which runs came before keep_result, however often it is set", async () => {
  const play = new Waiting();
  const before = play.replace({ keepsResult: undefined });
  play.end("completed");
  play.replace();
  play.end("completed");
  assert.equal(await play.now(), "completed");
  play.replace();
  assert.match(await play.now(before), /^completed the job got keep_result only after/);
});

test("after a restore, a run answers only the receipts of sets that the cluster still has", async () => {
  const [original, restored] = [new Waiting(), new Waiting()];
  const later = { schedule: at(NOON + HOUR) };
  const restore = (clusterId: string): void => {
    // This empty entry stands in for the membership entry that a real restore writes.
    restored.machine.entry([]);
    restored.machine.entry([{ kind: "restored", reason: "restore", clusterId, atMs: NOON, catchUp: false, tokenFloor: 1_000 }]);
  };
  original.replace(later);
  const [saved, lost] = [restored.replace(later), original.replace(later)];
  restore("r-first");
  const between = restored.replace(later);
  restore("r-second");
  assert.deepEqual([await restored.now(saved), await restored.now(between)], ["scheduled", "scheduled"]);
  assert.match(await restored.now(lost), /^unknown .*restored/);
  restored.remove();
  assert.equal(await restored.now(restored.replace(later)), "scheduled");
});

test("a later run never stands in for one that has expired, or that this member lacks", async () => {
  const play = new Waiting();
  const first = play.replace();
  play.end("completed", "1");
  const second = play.replace();
  play.end("completed", "2");
  play.history.record = (ordinal) => (ordinal === 1 ? undefined : play.machine.history[ordinal - 1]);
  assert.match(await play.now(first), /^unknown .*retention_days/);
  assert.equal(await play.now(second), "completed 2");
  play.history.record = () => {
    throw new PawlError("history_incomplete", "fetching");
  };
  await assert.rejects(play.now(second), { code: "history_incomplete" });
});

test("a recurring job answers with its newest run since it last changed, even if the next run overlaps it", async () => {
  const play = new Waiting();
  const receipt = play.replace({ schedule: hourly });
  play.startDue(HOUR);
  const slot = play.machine.only("j");
  const overlap = (): void => {
    play.startDue(HOUR);
    play.machine.result(slot, "completed", 0, "1");
  };
  assert.equal(await play.wokenBy(overlap), "completed 1");
  play.end("completed", "2");
  assert.deepEqual([await play.now(receipt), await play.now()], ["completed 1", "completed 2"]);
  play.replace({ schedule: hourly, owner: "ann" });
  assert.equal(await play.now(), "scheduled");
});

test("a one-off every-node job ends with its last copy, and a recurring one points to its copies", async () => {
  const play = new Waiting();
  play.add("j", everywhere(at(NOON + HOUR)));
  assert.equal(await play.wokenBy(() => play.pass(HOUR, "b")), "failed 1 of 2, b failed");
  play.remove();
  play.add("j", everywhere(hourly));
  assert.match(await play.now(), /^unknown .*j@NODE/);
});

test("new progress wakes only those who ask for it, and ends with its attempt", async () => {
  const play = new Waiting();
  play.replace();
  const first = play.attempt("1");
  assert.equal(await play.wokenBy(() => play.progress.report(first), { seen: "0" }), "running 1");
  const { seen } = play.progress.of(first.executionId) ?? {};
  assert.equal(await play.wokenBy(() => play.progress.report(play.attempt("2")), { seen }), "running 2");
  assert.equal(await play.wokenBy(() => play.progress.report(play.attempt("3"))), "still waiting");
  play.machine.result(play.machine.only("j"), "notStarted");
  play.startDue();
  assert.equal(await play.now(), "running");
  play.progress.report(play.attempt("4"));
  play.progress.report(first);
  assert.equal(await play.now(), "running 4");
});

test("progress reaches a member that lags, and a burst is sent as its newest value", async () => {
  const [own, lagging] = [new Waiting(), new Waiting()];
  let messages = 0;
  own.progress.broadcast = (message) => void (messages += Number(lagging.progress.take(message)));
  for (const play of [own, lagging]) play.replace({ schedule: at(NOON + HOUR) });
  own.startDue(HOUR);
  for (const text of ["1", "2", "3"]) own.progress.report(own.attempt(text));
  own.elapse(limits.progressShareMs);
  assert.equal(await lagging.wokenBy(() => lagging.startDue(HOUR), { seen: "0" }), "running 3");
  assert.equal(messages, 2);
});

test("a failed job that its dependent job keeps in the table is no longer done once it is set again", async () => {
  const play = new Waiting();
  play.replace();
  play.add("next", spec({ kind: "after", upstreams: [{ jobId: "j", on: "success" }] }));
  play.end("failed", "broken");
  assert.equal(await play.now(), "failed broken");
  const receipt = play.replace({ schedule: at(NOON + HOUR) });
  assert.deepEqual([await play.now(), await play.now(receipt)], ["scheduled", "scheduled"]);
});

test("the same holds if that job is paused when it is set", async () => {
  const play = new Waiting();
  play.replace();
  play.add("next", spec({ kind: "after", upstreams: [{ jobId: "j", on: "success" }] }));
  play.end("failed", "broken");
  play.ask({ kind: "pause", jobId: "j" });
  const receipt = play.replace({ schedule: at(NOON + HOUR) });
  assert.equal(jobStatus(play.machine.state, play.machine.job("j")), "paused");
  play.ask({ kind: "resume", jobId: "j" });
  assert.equal(await play.now(receipt), "scheduled");
});

test("a run that was due before the history begins, and returned nothing, has no expired result", async () => {
  const play = new Waiting();
  play.replace({ schedule: hourly });
  play.ask({ kind: "trigger", jobId: "j" });
  play.startDue();
  play.machine.clockMs += 24 * HOUR;
  play.machine.result(play.machine.only("j"), "completed");
  play.machine.entry([{ kind: "dropHistory", beforeDay: Math.floor(play.machine.clockMs / (24 * HOUR)) }]);
  assert.equal(await play.now(), "completed");
});
