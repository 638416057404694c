// Tests how the outcome of a run produces dead letters and alerts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { decodeAbout, type About } from "../../src/jobs/about.ts";
import type { Command } from "../../src/jobs/command.ts";
import type { JobSpec } from "../../src/definition/spec.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { jobFlags } from "../../src/jobs/tables/jobtable.ts";
import { limits } from "../../src/limits.ts";
import { at, everySecond, Machine, SECOND, spec } from "./machine.ts";

function machineWithNode(jobsMax = 400): Machine {
  const machine = new Machine({ jobsMax, liveMax: jobsMax });
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  machine.up("node-a", { slots: 50 });
  return machine;
}

const sessionOf = (machine: Machine): number => machine.state.nodes.rows[0]?.session ?? 0;

type RunInfo = { readonly sequence: number; readonly about: About | undefined };

/** Starts and finishes the job's due run. Returns the run's sequence number and the context that it received. */
function run(machine: Machine, jobId: string, outcome: "completed" | "failed", nextDueMs = 0): RunInfo {
  machine.fire(jobId, nextDueMs, sessionOf(machine));
  return finish(machine, jobId, outcome);
}

function finish(machine: Machine, jobId: string, outcome: "completed" | "failed"): RunInfo {
  const slot = machine.only(jobId);
  const sequence = machine.state.live.sequence[slot] as number;
  const stored = machine.cold.get(coldKeys.about(sequence));
  machine.result(slot, outcome, 0, outcome === "failed" ? "exit 1" : "");
  return { sequence, about: stored && decodeAbout(stored) };
}

const redrive = (jobId: string, sequence = 0): Command => ({ kind: "redrive", key: undefined, jobId, sequence });
const aside = (jobId: string): Command => ({ kind: "aside", key: undefined, jobId, sequence: 0, by: "ann", reason: "known" });
const codeOf = (machine: Machine, command: Command): string => {
  const reply = machine.one(command);
  return reply.kind === "refused" ? reply.code : reply.kind === "done" ? reply.status : reply.kind;
};
const assertRestartable = (machine: Machine): void => assert.deepEqual(machine.restarted().image(), machine.image());

test("a recurring job is a dead letter from its failure to the next success, whatever was skipped between them", () => {
  const machine = machineWithNode();
  machine.create("a", spec(everySecond, { overlap: "skip" }), machine.clockMs);
  const dead = (): boolean => machine.state.jobs.has(machine.job("a"), jobFlags.dead);
  const next = (outcome: "completed" | "failed"): void => {
    run(machine, "a", outcome, machine.clockMs + SECOND);
    machine.clockMs += SECOND;
  };
  next("failed");
  next("failed");
  assert.equal(findDeadLetter(machine.state, "a")?.failures, 2);
  const { jobs } = machine.state;
  const { job, generation, revision } = machine.ref("a");
  machine.plan((writer) => writer.range(job, generation, revision, machine.clockMs, machine.clockMs, 1, machine.clockMs + SECOND));
  assert.deepEqual([dead(), machine.state.deadLetters, machine.history.at(-1)?.how], [true, 1, "missed"]);
  assertRestartable(machine);
  machine.clockMs = jobs.dueAtMs[job] as number;
  next("completed");
  assert.deepEqual([dead(), machine.state.deadLetters, findDeadLetter(machine.state, "a")], [false, 0, undefined]);
});

test("a failed one-off job can be redriven once, and keeps its history", () => {
  const machine = machineWithNode();
  machine.create("a", spec(at(machine.clockMs), {}, { payload: { n: 1 } }), machine.clockMs);
  const { sequence } = run(machine, "a", "failed");
  machine.create("other", spec(everySecond), machine.clockMs + SECOND);
  assert.equal(codeOf(machine, redrive("a", sequence + 1)), "superseded");
  assert.equal(codeOf(machine, redrive("x")), "not_found");
  assert.equal(codeOf(machine, redrive("a", sequence)), "redriven");
  assert.equal(codeOf(machine, redrive("a", sequence)), "conflict");
  assertRestartable(machine);
  machine.start(machine.only("a"), sessionOf(machine));
  const again = finish(machine, "a", "completed");
  assert.equal(again.about?.redriveOf, sequence);
  const [first, second] = machine.history;
  assert.deepEqual([second?.previous, second?.scheduledAtMs], [first?.ordinal, first?.scheduledAtMs]);
  assert.deepEqual([findEnded(machine.state, "a")?.status, machine.state.deadLetters], ["completed", 0]);
  assert.equal(codeOf(machine, redrive("a")), "conflict");
  assertRestartable(machine);
});

test("lateness counts scheduled runs, but not redrives of old ones", () => {
  const machine = machineWithNode();
  machine.create("load", spec(at(machine.clockMs)), machine.clockMs);
  run(machine, "load", "failed");
  machine.clockMs += 1_000 * SECOND;
  machine.one({ kind: "redrive", key: undefined, jobId: "load", sequence: 0 });
  machine.start(machine.only("load"), sessionOf(machine));
  machine.create("next", spec(at(machine.clockMs - SECOND)), machine.clockMs - SECOND);
  run(machine, "next", "completed");
  assert.deepEqual([...machine.state.events.lateness(machine.clockMs, 100)], [SECOND]);
});

test("dismissing a failure records the reason, and skips the jobs waiting for it", () => {
  const machine = machineWithNode();
  machine.create("a", spec(at(machine.clockMs)), machine.clockMs);
  machine.create("b", spec({ kind: "after", upstreams: [{ jobId: "a", on: "success" }] }, { overlap: "queue" }), 0);
  const { sequence } = run(machine, "a", "failed");
  assert.equal(codeOf(machine, aside("a")), "put_aside");
  const { aside: dismissal } = decodeAbout(machine.cold.get(coldKeys.about(sequence)) as Uint8Array);
  assert.deepEqual(dismissal, { atMs: machine.clockMs, by: "ann", reason: "known" });
  assert.deepEqual(
    ["a", "b"].map((id) => findEnded(machine.state, id)?.status),
    ["failed", "skipped"],
  );
  assert.equal(machine.state.deadLetters, 0);
  assertRestartable(machine);
});

test("deleting a job clears its dead letter", () => {
  const machine = machineWithNode();
  machine.create("a", spec(everySecond), machine.clockMs);
  run(machine, "a", "failed", machine.clockMs + SECOND);
  machine.one({ kind: "cancel", key: undefined, ref: machine.ref("a"), jobId: "a", cancelRunning: true });
  machine.create("b", spec(at(machine.clockMs)), machine.clockMs);
  run(machine, "b", "failed");
  machine.one({ kind: "cancel", key: undefined, ref: { job: 0, generation: 0, revision: 0 }, jobId: "b", cancelRunning: true });
  assert.equal(machine.state.deadLetters, 0);
  assert.deepEqual(machine.cold.under(coldKeys.deadLetters), []);
});

const alertOn = (on: readonly ("failed" | "recovered" | "missed")[], match: object = {}): JobSpec =>
  spec({ kind: "alert", on, match, everyMs: 300_000 }, { overlap: "queue" });

/** Advances the clock until the alert is due, and returns its message. */
function nextMessage(machine: Machine, alert: string): About["news"] {
  const dueMs = machine.state.jobs.dueAtMs[machine.job(alert)] as number;
  assert.notEqual(dueMs, 0, `${alert} has nothing to tell`);
  machine.clockMs = Math.max(machine.clockMs, dueMs);
  return run(machine, alert, "completed").about?.news;
}

test("an alert sends a match promptly, and batches later ones", () => {
  const machine = machineWithNode();
  machine.create("page-me", alertOn(["failed", "recovered"], { jobId: "etl-*", labels: { tier: "1" } }), 0);
  const make = (id: string, labels: object): void =>
    void machine.create(id, spec(everySecond, {}, { labels: labels as Record<string, string> }), machine.clockMs);
  make("etl-1", { tier: "1" });
  make("etl-2", { tier: "2" });
  make("web", { tier: "1" });
  for (const id of ["etl-1", "etl-2", "web"]) run(machine, id, "failed", machine.clockMs + SECOND);
  assertRestartable(machine);
  const [event, ...others] = nextMessage(machine, "page-me")?.events ?? [];
  assert.deepEqual([event?.event, event?.jobId, event?.text, others], ["failed", "etl-1", "exit 1", []]);
  const sentAtMs = machine.clockMs;
  run(machine, "etl-1", "completed", machine.clockMs + SECOND);
  assert.equal(machine.state.jobs.dueAtMs[machine.job("page-me")], sentAtMs + 300_000);
  assertRestartable(machine);
  assert.deepEqual(
    nextMessage(machine, "page-me")?.events.map(({ event: name }) => name),
    ["recovered"],
  );
});

test("a failure storm is counted in one message", () => {
  const machine = machineWithNode(2_000);
  machine.create("page-me", alertOn(["failed"]), 0);
  for (let i = 0; i < 1_000; i++) {
    machine.create(`job-${i}`, spec(at(machine.clockMs)), machine.clockMs);
    run(machine, `job-${i}`, "failed");
    machine.clockMs += 10;
  }
  const news = nextMessage(machine, "page-me");
  assert.deepEqual([news?.events.length, news?.more], [limits.alertEventsMax, 1_000 - limits.alertEventsMax]);
  assert.equal(machine.state.jobs.dueAtMs[machine.job("page-me")], 0);
});

test("a failing alert raises no alert, and a muted or paused one ignores events", () => {
  const machine = machineWithNode();
  machine.create("page-me", alertOn(["failed"]), 0);
  machine.create("a", spec(everySecond), machine.clockMs);
  const fail = (): void => {
    run(machine, "a", "failed", machine.clockMs + SECOND);
    machine.clockMs += SECOND;
  };
  fail();
  machine.clockMs = machine.state.jobs.dueAtMs[machine.job("page-me")] as number;
  run(machine, "page-me", "failed");
  assert.equal(machine.state.jobs.dueAtMs[machine.job("page-me")], 0);
  assert.equal(machine.state.deadLetters, 2);
  machine.one({ kind: "mute", key: undefined, ref: machine.ref("page-me"), untilMs: machine.clockMs + SECOND });
  fail();
  assert.equal(machine.state.jobs.dueAtMs[machine.job("page-me")], 0);
  fail();
  assert.notEqual(machine.state.jobs.dueAtMs[machine.job("page-me")], 0);
});

test("state version 1 has no dead letters", () => {
  const machine = new Machine();
  machine.up("node-a");
  machine.create("a", spec(everySecond), machine.clockMs);
  run(machine, "a", "failed", machine.clockMs + SECOND);
  assert.deepEqual([machine.state.deadLetters, machine.cold.under(coldKeys.deadLetters)], [0, []]);
  assert.equal(machine.state.jobs.flags[machine.job("a")], jobFlags.used | (2 << 8));
});

test("a batch refuses only the alerts that exceed the limit", () => {
  const machine = machineWithNode();
  const writer = new BulkWriter();
  for (let at = 0; at < limits.alertsMax + 3; at++) writer.add(`alert-${at}`, alertOn(["failed"]));
  const reply = machine.one({ kind: "createMany", key: undefined, batch: writer.take() });
  assert.ok(reply.kind === "done");
  const last = [0, 1, 2].map((more) => limits.alertsMax + more);
  assert.deepEqual([machine.state.alerts.rows.size, reply.refused?.map(({ at }) => at)], [limits.alertsMax, last]);
  assertRestartable(machine);
});

test("an event names the job's owner, and has no such key where the job has none", () => {
  const machine = machineWithNode();
  machine.entry([{ kind: "raiseVersion", to: 3 }]);
  machine.create("page-me", alertOn(["failed"]), 0);
  machine.create("a", spec(everySecond, {}, { owner: "data" }), machine.clockMs);
  machine.create("b", spec(everySecond), machine.clockMs);
  for (const id of ["a", "b"]) run(machine, id, "failed", machine.clockMs + SECOND);
  assertRestartable(machine);
  assert.deepEqual(
    nextMessage(machine, "page-me")?.events.map((event) => "owner" in event && event.owner),
    ["data", false],
  );
});
