// What `if_exists` does to a job in each state (H28), on the real state machine and planner.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClassSpec, JobSpec } from "../../src/definition/spec.ts";
import type { CreateMode } from "../../src/jobs/bulk.ts";
import type { Command } from "../../src/jobs/command.ts";
import { specOf, type Definition } from "../../src/jobs/definition.ts";
import type { Reply } from "../../src/jobs/reply.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { definitionOf, findDefinition } from "../../src/jobs/tables/definitionrows.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { judgeHealth } from "../../src/jobs/health/conditions.ts";
import { stateFacts } from "../../src/jobs/health/state-facts.ts";
import { healthLimits } from "../../src/limits/health.ts";
import { limits } from "../../src/limits.ts";
import { everywhere, Play } from "./copyplay.ts";
import { at, daily, HOUR, hourly, Machine, NOON, SECOND, spec } from "./machine.ts";
import { batchOf } from "./upsertplay.ts";
import { liveState } from "../../src/jobs/tables/livetable.ts";

const keep = { ifExists: "keep" } as const;
const replace = { ifExists: "replace" } as const;

class Sets extends Play {
  constructor(machine?: Machine) {
    super(["a"], machine);
  }

  once(payload: string, inMs = 0, part: Partial<ClassSpec> = {}): JobSpec {
    return spec(at(this.machine.clockMs + inMs), { hasPayload: true, overlap: "allow", ...part }, { payload });
  }

  /** Submits the job. Returns the reply's status, or the error code if the request is refused. */
  submit(job: JobSpec, mode: CreateMode = replace, jobId = "j"): string {
    const reply = this.machine.entry(this.commands(batchOf(mode, [jobId, job]))).at(-1) as Reply;
    assert.deepEqual(this.machine.restarted().image(), this.machine.image());
    return reply.kind === "done" ? (reply.refused?.[0]?.code ?? reply.existing?.[0]?.status ?? "submitted") : reply.kind;
  }

  /** Lets time pass, starts what can start, and returns the payloads of all running attempts. */
  running(afterMs: number = limits.rereadMs): unknown[] {
    const { state } = this.machine;
    const { live } = state;
    this.leader.pass(afterMs);
    this.leader.settle();
    const payloads = [];
    for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
      const definition = findDefinition(state, live.job[slot] as number, live.version[slot] as number) as Definition;
      if (state.occupies(slot)) payloads.push(specOf(definition).payload);
    }
    return payloads;
  }

  end(outcome: "completed" | "failed", retryInMs?: number): void {
    this.machine.result(this.machine.only("j"), outcome, retryInMs === undefined ? 0 : this.machine.clockMs + retryInMs);
  }

  get endings(): string[] {
    return this.machine.history.map(({ how }) => how);
  }
}

function started(): Sets {
  const play = new Sets();
  assert.equal(play.submit(play.once("old")), "submitted");
  assert.deepEqual(play.running(), ["old"]);
  return play;
}

test("H28: keep leaves a running or finished job alone, and recreates a deleted one", () => {
  const play = started();
  assert.equal(play.submit(play.once("new"), keep), "kept");
  play.end("completed");
  assert.equal(play.submit(play.once("new"), keep), "kept");
  assert.equal(play.ask({ kind: "cancel", jobId: "j", running: "leave", finished: "leave" }), "no such job");
  assert.equal(play.submit(play.once("new"), keep), "kept");
  assert.deepEqual(play.running(), []);
  play.ask({ kind: "cancel", jobId: "j", running: "leave" });
  assert.equal(play.submit(play.once("new"), keep), "submitted");
  assert.deepEqual(play.running(), ["new"]);
});

test("H28a: twenty requests that were planned from the same state all succeed", () => {
  for (const mode of [keep, replace]) {
    const play = new Sets();
    const commands = Array.from({ length: 20 }, (_, n) =>
      play.commands(batchOf(mode, ["j", play.once(`${n}`)], ["j", play.once(`${n}b`)])),
    );
    const existing = play.machine.entry(commands.flat()).flatMap((reply) => (reply?.kind === "done" ? (reply.existing ?? []) : []));
    assert.equal(existing.length, 39);
    assert.deepEqual(play.running(), [mode === keep ? "0" : "19b"]);
  }
});

test("H28a: a repeated request gets its first reply, and doesn't undo a later one", () => {
  const play = started();
  play.end("completed");
  const first = { ...play.commands(batchOf(replace, ["j", play.once("first")]))[0], key: { scope: "k", bodyHash: "h" } } as Command;
  const reply = play.machine.one(first);
  play.submit(play.once("second"));
  assert.deepEqual(play.machine.one(first), reply);
  assert.deepEqual(play.running(), ["second"]);
});

test("H28b: a job starts by at_latest although a set overtakes every plan", () => {
  const play = new Sets();
  const { leader, machine } = play;
  for (let round = 0; round < 2; round++) {
    const firstMs = machine.clockMs;
    for (let n = 0; n <= 11; n++) {
      // Skip planning at second 10, so that the `at_latest` deadline has already passed when the leader next plans.
      const planned = n === 10 ? undefined : leader.plan();
      play.submit(play.once(`${n}`, 5 * SECOND), { ...replace, atLatestMs: 10 * SECOND });
      leader.apply(planned);
      assert.equal(machine.running("a"), Number(n === 11));
      leader.pass(SECOND);
    }
    assert.deepEqual(play.running(), ["11"]);
    play.end("completed");
    assert.equal(machine.history.at(-1)?.scheduledAtMs, firstMs + 10 * SECOND);
  }
});

test("H28b: a run that waits for a worker gets the new payload, and leaves no cancelled runs", () => {
  const play = new Sets();
  play.lose("a");
  for (const payload of ["1", "2", "3"]) {
    play.submit(play.once(payload));
    assert.deepEqual(play.running(limits.queueAfterMs), []);
  }
  play.machine.up("b");
  assert.deepEqual(play.running(), ["3"]);
  play.pass(HOUR);
  assert.deepEqual(play.endings, ["completed"]);
});

test("H28c: the new run waits for the running attempt, even if the job is edited or was deleted", () => {
  for (const overlap of ["allow", "skip", "queue", "cancel_running"] as const) {
    for (const also of ["nothing", "edit", "delete"]) {
      const play = started();
      const slot = play.machine.only("j");
      play.leader.pass(SECOND);
      if (also === "delete") play.ask({ kind: "cancel", jobId: "j", running: "leave" });
      assert.equal(play.submit(play.once("new", 0, { overlap })), also === "delete" ? "submitted" : "replaced");
      if (also === "edit") assert.equal(play.ask({ kind: "update", jobId: "j", patch: { description: "x" } }), "updated");
      else play.machine.fire("j", 0, play.machine.state.nodes.find("a")?.session);
      assert.deepEqual(play.running(), ["old"]);
      assert.equal(play.machine.state.live.state[slot], liveState.running);
      assert.equal(play.machine.restarted().state.live.replacedRuns.size, 1);
      play.machine.result(slot, "completed");
      assert.deepEqual(play.running(), ["new"]);
      assert.equal(play.machine.state.cold.get(coldKeys.deleted("j")), undefined);
    }
  }
});

test("H28d: a replaced attempt that fails or is lost has no retry, dead letter or dependent run", () => {
  const fates = [(play: Sets) => play.end("failed"), (play: Sets) => play.end("failed", SECOND), (play: Sets) => play.lose("a")];
  for (const fate of fates) {
    const play = started();
    play.machine.up("b");
    play.add("next", spec({ kind: "after", upstreams: [{ jobId: "j", on: "completion" }] }));
    play.submit(play.once("new", HOUR));
    fate(play);
    assert.deepEqual([play.running(HOUR / 2), play.endings, play.machine.state.deadLetters], [[], ["cancelled"], 0]);
    assert.match(play.machine.history[0]?.note ?? "", /^replaced; /);
    play.pass(HOUR / 2);
    assert.deepEqual(play.endings, ["cancelled", "completed", "completed"]);
  }
});

test("H28d: a run that waits for a retry never starts again", () => {
  const play = started();
  play.end("failed", SECOND);
  play.submit(play.once("new", HOUR));
  assert.deepEqual([play.running(HOUR / 2), play.running(HOUR / 2)], [[], ["new"]]);
});

test("H28e: a time that isn't after the previous run means now, also across a pause", () => {
  const play = started();
  play.end("failed");
  assert.equal(play.submit(play.once("again", -HOUR)), "replaced");
  assert.deepEqual(play.running(), ["again"]);
  play.ask({ kind: "pause", jobId: "j" });
  play.end("completed");
  play.submit(play.once("paused", -HOUR));
  assert.deepEqual(play.running(), []);
  play.ask({ kind: "resume", jobId: "j" });
  assert.deepEqual(play.running(), ["paused"]);
  assert.deepEqual(play.records("j"), ["12 failed", "12 completed"]);
});

test("H28: an identical recurring job changes nothing, and another schedule records what was due", () => {
  const play = new Sets();
  play.submit(spec(hourly));
  play.leader.pass(HOUR);
  assert.equal(play.submit(spec(hourly)), "unchanged");
  assert.equal(play.machine.ref("j").revision, 1);
  const unsettled = play.commands(batchOf(replace, ["j", spec(daily)])).at(-1) as Command;
  assert.equal(play.machine.one(unsettled).kind, "stale");
  assert.equal(play.submit(spec(daily)), "replaced");
  play.pass(5 * HOUR);
  assert.deepEqual(play.records("j"), ["13 completed"]);
  assert.equal(play.machine.state.jobs.dueAtMs[play.machine.job("j")], NOON + 24 * HOUR);
});

test("H28f: neither mode takes a job of another type or namespace", () => {
  const play = started();
  const others = [play.once("x", 0, { jobType: "other" }), spec(at(NOON), { namespace: "b" }, { namespace: "b" })];
  for (const job of others) for (const mode of [keep, replace]) assert.equal(play.submit(job, mode), "exists");
  assert.equal(play.submit(everywhere(hourly)), "unprocessable");
});

test("H28f: a finished job needs room in its quota to run again", () => {
  const play = started();
  play.set(settingNames.namespace("default"), { jobs: 1 });
  play.end("completed");
  play.submit(play.once("other", HOUR), replace, "k");
  assert.equal(play.submit(play.once("other", HOUR), replace, "k"), "replaced");
  assert.equal(play.submit(play.once("again")), "capacity");
});

test("H28f: a namespace can declare only so many types", () => {
  const play = new Sets(new Machine({ jobsMax: 2_000, liveMax: 10 }));
  const typed = (n: number): JobSpec => play.once("x", HOUR, { jobType: `t${n}` });
  play.ask(batchOf(keep, ...Array.from({ length: limits.declaredTypesMax }, (_, n) => [`j${n}`, typed(n)] as const)));
  for (const mode of [keep, replace]) assert.equal(play.submit(typed(-1), { ...mode, declaresType: true }), "capacity");
  assert.equal(play.submit(typed(1), { ...keep, declaresType: true }), "submitted");
});

test("H28: a debounce keeps only its latest change", () => {
  const play = new Sets();
  for (let n = 0; n < 30; n++) play.submit(play.once(`${n}`, HOUR + n));
  assert.ok((definitionOf(play.machine.state, play.machine.job("j")).past ?? "").length < 500);
});

test("H28c: a recurring job waits for the attempt of the one-off job that it replaces", () => {
  const play = started();
  play.submit(spec({ kind: "every", everyMs: 5 * SECOND, anchorMs: 0 }, { overlap: "allow" }, { payload: "new" }));
  assert.deepEqual(play.running(5 * SECOND), ["old"]);
  play.end("completed");
  assert.deepEqual(play.running(), ["new"]);
});

test("H28d: a failure can't be redriven once its job is set again, and its dead letter doesn't outlive the job", () => {
  const play = started();
  play.end("failed");
  play.submit(play.once("new", SECOND));
  assert.match(play.ask({ kind: "redrive", jobId: "j" }), /will run anyway/);
  assert.deepEqual(play.running(SECOND), ["new"]);
  play.submit(play.once("skipped", SECOND));
  play.ask({ kind: "skip", jobId: "j" });
  play.running(SECOND);
  play.end("failed");
  assert.deepEqual([play.endings, play.machine.state.deadLetters], [["failed", "skipped", "cancelled"], 0]);
});

test("H28e: a set doesn't inherit a time that would be missed", () => {
  const play = new Sets();
  const part = { misfire: { policy: "skip", withinMs: SECOND, max: 1 } } as const;
  play.submit(play.once("old", 0, part));
  play.leader.pass(HOUR);
  play.leader.servedSinceMs = play.machine.clockMs;
  play.submit(play.once("new", 0, part));
  assert.deepEqual(play.running(), ["new"]);
});

test("H28e: a job that finished under a clock that was ahead is refused, because its next run would wait for that time", () => {
  const play = new Sets();
  play.leader.pass(1_000 * HOUR);
  play.submit(play.once("old"));
  play.running();
  play.end("completed");
  play.machine.one({ kind: "lowerClock", toMs: NOON });
  play.machine.clockMs = NOON;
  assert.equal(play.submit(play.once("new")), "conflict");
});

test("H28i: a job on hold starts nothing, and every way out ends the hold", () => {
  const restored = { kind: "restored", reason: "forced", clusterId: "other", atMs: NOON, catchUp: true, tokenFloor: 1_000 } as const;
  const ways: ((play: Sets) => unknown)[] = [
    (play) => play.submit(play.once("a")),
    (play) => play.submit(play.once("b"), keep),
    (play) => play.ask({ kind: "release", jobId: "j" }),
    (play) => play.ask({ kind: "resume", jobId: "j" }),
    ({ machine }) => [machine.entry([restored]), machine.up("a")],
  ];
  for (const end of ways) {
    const play = new Sets();
    play.submit(play.once("a"), { ...replace, hold: true });
    assert.equal(play.submit(play.once("x", 0, { jobType: "http" })), "exists");
    assert.deepEqual([play.running(), play.machine.restarted().state.holds.jobs.size], [[], 1]);
    end(play);
    assert.deepEqual(play.running(), ["a"], String(end));
  }
});

test("H28j: health reports a hold that lasts, also after a restart", () => {
  const play = new Sets();
  const dueMs = play.machine.clockMs + healthLimits.longHoldMs;
  const isReported = (nowMs: number): boolean => {
    const facts = { ...stateFacts(play.machine.restarted().state), nowMs, hasMajority: true, members: [] };
    return judgeHealth(facts).some(({ code }) => code === "job_on_hold");
  };
  play.submit(play.once("a"), { ...replace, hold: true });
  assert.deepEqual([isReported(dueMs - 1), isReported(dueMs)], [false, true]);
  play.ask({ kind: "resume", jobId: "j" });
  assert.equal(isReported(dueMs), false);
});

test("H28i: a hold stops retries and copies, and leaves with its job", () => {
  const play = new Sets();
  const hold = { ...keep, hold: true };
  play.submit(play.once("a"));
  play.running();
  play.submit(play.once("b"), hold);
  play.end("completed");
  play.submit(play.once("c"), keep, "next");
  assert.deepEqual([play.running(), play.machine.state.holds.jobs.size], [["c"], 0]);
  play.submit(play.once("d"), hold, "next");
  play.machine.result(play.machine.only("next"), "failed", play.machine.clockMs + 1);
  play.submit(play.once("e", 0, { everyNode: true }), hold, "all");
  play.keep();
  assert.deepEqual(play.running(), []);
  for (const jobId of ["next", "all"]) play.ask({ kind: "release", jobId });
  assert.deepEqual(new Set(play.running()), new Set(["c", "e"]));
});
