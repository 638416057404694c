// Tests job dependencies: which outcomes release a job, what is passed downstream, and how a chain that can never run ends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { decodeAbout, type About } from "../../src/jobs/about.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { limits } from "../../src/limits.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { jobStatus } from "../../src/jobs/views/show.ts";
import type { CountingEnd, JobSpec } from "../../src/definition/spec.ts";
import { at, everySecond, Machine, SECOND, spec } from "./machine.ts";
import { wording } from "../../src/jobs/refusals.ts";

const after = (...upstreams: (string | [string, CountingEnd])[]): JobSpec => {
  const named = upstreams.map((each) => (typeof each === "string" ? ([each, "success"] as const) : each));
  return spec({ kind: "after", upstreams: named.map(([jobId, on]) => ({ jobId, on })) }, { overlap: "queue" });
};

function machineWithNode(): Machine {
  const machine = new Machine({ jobsMax: 400, liveMax: 100 });
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  machine.up("node-a", { slots: 50 });
  return machine;
}

const addOneOff = (machine: Machine, jobId: string): void => {
  assert.equal(machine.create(jobId, spec(at(machine.clockMs)), machine.clockMs).kind, "done");
};

const addDependant = (machine: Machine, jobId: string, of: JobSpec): void => {
  const reply = machine.create(jobId, of, 0);
  assert.equal(reply.kind, "done", JSON.stringify(reply));
};

/** Starts and finishes the job's due run. Returns the context that the run received. */
function run(
  machine: Machine,
  jobId: string,
  outcome: "completed" | "failed" | "cancelled" = "completed",
  nextDueMs = 0,
): About | undefined {
  const { state } = machine;
  const { session } = state.nodes.rows[0] as { session: number };
  assert.ok(isDue(machine, jobId), `${jobId} is not due`);
  machine.fire(jobId, nextDueMs, session);
  const slot = machine.only(jobId);
  const stored = machine.cold.get(coldKeys.about(state.live.sequence[slot] as number));
  machine.result(slot, outcome, 0, outcome === "failed" ? "exit 1" : "");
  return stored && decodeAbout(stored);
}

function isDue({ state, clockMs, ...machine }: Machine, jobId: string): boolean {
  const job = Machine.prototype.job.call({ state, ...machine } as Machine, jobId);
  const dueMs = state.jobs.dueAtMs[job] as number;
  return job !== 0 && dueMs !== 0 && dueMs <= clockMs;
}

const finalStatus = (machine: Machine, jobId: string): string | undefined => findEnded(machine.state, jobId)?.status;
const assertRestartable = (machine: Machine): void => assert.deepEqual(machine.restarted().image(), machine.image());

test("a run releases matching dependants once, and is passed to them", () => {
  for (const [how, on, expected] of [
    ["completed", "success", "due"],
    ["completed", "failure", "skipped"],
    ["completed", "completion", "due"],
    ["failed", "success", "waiting"],
    ["failed", "failure", "due"],
    ["failed", "completion", "due"],
    ["cancelled", "success", "skipped"],
    ["cancelled", "failure", "skipped"],
    ["cancelled", "completion", "due"],
  ] as const) {
    const machine = machineWithNode();
    addOneOff(machine, "a");
    addDependant(machine, "b", after(["a", on]));
    assert.equal(isDue(machine, "b"), false);
    run(machine, "a", how);
    const found = isDue(machine, "b") ? "due" : (finalStatus(machine, "b") ?? jobStatus(machine.state, machine.job("b")));
    assert.equal(found, expected, `${how}, waited for ${on}`);
    assertRestartable(machine);
    if (expected !== "due") continue;
    const ordinal = machine.history.at(-1)?.ordinal;
    assert.deepEqual(run(machine, "b")?.after, [[ordinal, machine.history.at(-2)?.ending]]);
    assert.equal(finalStatus(machine, "b"), "completed");
    assert.equal(machine.state.links.count, 0);
  }
});

test("a dependant added later sees the upstream job's outcome", () => {
  for (const how of ["completed", "failed"] as const) {
    const machine = machineWithNode();
    addOneOff(machine, "a");
    run(machine, "a", how);
    assert.equal(finalStatus(machine, "a"), how);
    addDependant(machine, "b", after("a"));
    assert.equal(isDue(machine, "b"), how === "completed");
    if (how === "completed") continue;
    assert.equal(jobStatus(machine.state, machine.job("a")), "failed");
    assertRestartable(machine);
    assert.equal(machine.one({ kind: "redrive", key: undefined, jobId: "a", sequence: 0 }).kind, "done");
    const { session } = machine.state.nodes.rows[0] as { session: number };
    machine.start(machine.only("a"), session);
    machine.result(machine.only("a"), "completed");
    assert.equal(finalStatus(machine, "a"), "completed");
    assert.equal(isDue(machine, "b"), true);
    assertRestartable(machine);
  }
});

test("a run needs a new run of each upstream, and uses the latest", () => {
  const machine = machineWithNode();
  for (const id of ["a", "b"]) machine.create(id, spec(everySecond), machine.clockMs);
  addDependant(machine, "c", after("a", "b"));
  const next = (id: string, how: "completed" | "failed" = "completed"): void => {
    machine.clockMs += SECOND;
    const { session } = machine.state.nodes.rows[0] as { session: number };
    machine.fire(id, machine.clockMs + SECOND, session);
    machine.result(machine.only(id), how);
  };
  next("a");
  next("a", "failed");
  next("b");
  assert.equal(isDue(machine, "c"), false, "the newest end of a does not count");
  next("a");
  assert.equal(isDue(machine, "c"), true);
  next("b", "failed");
  next("a");
  const newest = machine.history.at(-1)?.ordinal;
  const good = machine.history.filter(({ how }) => how === "completed").map(({ ordinal }) => ordinal);
  assertRestartable(machine);
  assert.deepEqual(
    run(machine, "c")?.after?.map(([ordinal]) => ordinal),
    [newest, good.at(-3)],
  );
  next("a");
  assert.equal(isDue(machine, "c"), false, "b has not ended since");
  assert.equal(jobStatus(machine.state, machine.job("c")), "waiting");
});

test("a chain that can never run is skipped entirely, whatever its length", () => {
  const machine = machineWithNode();
  addOneOff(machine, "job-0");
  for (let i = 1; i < 300; i++) addDependant(machine, `job-${i}`, after(`job-${i - 1}`));
  run(machine, "job-0", "cancelled");
  for (let i = 1; i < 300; i++) assert.equal(finalStatus(machine, `job-${i}`), "skipped", `job-${i}`);
  assert.equal(machine.state.jobs.pool.count, 0);
  assert.equal(machine.history.at(-1)?.note, "upstream");
  assertRestartable(machine);
});

for (const schedule of ["at", "every"] as const)
  test(`a wide fan is told by several entries, also by who restarts: ${schedule}`, () => {
    const machine = new Machine({ jobsMax: 5_000, liveMax: 100 });
    machine.entry([{ kind: "raiseVersion", to: 2 }]);
    machine.up("node-a");
    machine.create("a", spec(schedule === "at" ? at(machine.clockMs) : everySecond), machine.clockMs);
    const count = 3_000;
    for (let i = 0; i < count; i++) addDependant(machine, `b-${i}`, after("a"));
    run(machine, "a", "completed", schedule === "at" ? 0 : machine.clockMs + SECOND);
    let notified = 0;
    for (let entries = 1; machine.state.links.tellings.size > 0; entries++) {
      const due = Array.from({ length: count }, (_, i) => i).filter((i) => isDue(machine, `b-${i}`)).length;
      assert.ok(due > notified && due < count, `${due} of ${count} know`);
      notified = due;
      const other = machine.restarted();
      for (const each of [machine, other]) each.entry([{ kind: "tell" }]);
      // Avoid `deepEqual` here: diffing two images of this size runs out of memory.
      assert.ok(isDeepStrictEqual(other.image(), machine.image()), "a restart changes what the fan is told");
      assert.ok(entries < 10);
    }
    assert.ok(Array.from({ length: count }, (_, i) => i).every((i) => isDue(machine, `b-${i}`)));
    assert.equal(finalStatus(machine, "a"), schedule === "at" ? "completed" : undefined);
  });

test("a job with dependants can only be deleted together with them", () => {
  const machine = machineWithNode();
  machine.create("a", spec(everySecond), machine.clockMs + SECOND);
  addDependant(machine, "b", after("a"));
  addDependant(machine, "c", after("b", "a"));
  const cancel = (cancelDependants: boolean) =>
    machine.one({ kind: "cancel", key: undefined, ref: machine.ref("a"), jobId: "a", cancelRunning: false, cancelDependants });
  const refusal = cancel(false);
  assert.equal(refusal.kind === "refused" && refusal.code, "has_dependants");
  assert.match(refusal.kind === "refused" ? wording(refusal) : "", /^b, c run after it/);
  assert.equal(cancel(true).kind, "done");
  assert.equal(machine.state.jobs.pool.count, 0);
  assert.equal(machine.state.links.count, 0);
  assertRestartable(machine);
});

test("a failed job that was reloaded for its dependants is deleted with them", () => {
  for (const others of [[], ["other"]]) {
    const machine = machineWithNode();
    addOneOff(machine, "load");
    run(machine, "load", "failed");
    assert.equal(finalStatus(machine, "load"), "failed");
    for (const jobId of others) machine.create(jobId, spec(everySecond), machine.clockMs);
    addDependant(machine, "report", after("load", ...others));
    addDependant(machine, "mail", after("report"));
    const ref = machine.ref("load");
    const reply = machine.one({ kind: "cancel", key: undefined, ref, jobId: "load", cancelRunning: false, cancelDependants: true });
    assert.equal(reply.kind, "done");
    for (const jobId of ["load", "report", "mail"]) assert.equal(finalStatus(machine, jobId), "cancelled", jobId);
    assert.equal(machine.state.jobs.pool.count, others.length);
    assertRestartable(machine);
  }
});

test("a dependant released while paused is due on resume", () => {
  const machine = machineWithNode();
  machine.create("a", spec(everySecond), machine.clockMs);
  addDependant(machine, "b", after("a"));
  const specJson = (paused: boolean) =>
    new TextEncoder().encode(JSON.stringify({ after: [["a"]], type: "noop", ...(paused && { paused }) }));
  machine.one({ kind: "pause", key: undefined, ref: machine.ref("b"), specJson: specJson(true) });
  const { session } = machine.state.nodes.rows[0] as { session: number };
  machine.fire("a", machine.clockMs + SECOND, session);
  machine.result(machine.only("a"), "completed");
  assert.equal(isDue(machine, "b"), false);
  machine.one({ kind: "resume", key: undefined, ref: machine.ref("b"), specJson: specJson(false), nextDueMs: 0 });
  assert.equal(isDue(machine, "b"), true);
});

test("a batch can't exceed a job's limit of dependants", () => {
  const machine = new Machine({ jobsMax: limits.dependantsMax + 20, liveMax: 10 });
  machine.entry([{ kind: "raiseVersion", to: 2 }]);
  machine.create("a", spec(everySecond), machine.clockMs + SECOND);
  const writer = new BulkWriter();
  const of = after("a");
  let refused = 0;
  for (let made = 0; made < limits.dependantsMax + 10;) {
    for (const end = Math.min(made + 10_000, limits.dependantsMax + 10); made < end; made++) writer.add(`b-${made}`, of);
    const reply = machine.one({ kind: "createMany", key: undefined, batch: writer.take() });
    refused += reply.kind === "done" ? (reply.refused?.length ?? 0) : 0;
  }
  assert.deepEqual([refused, machine.state.links.count], [10, limits.dependantsMax]);
});

test("invalid dependencies are refused with a reason", () => {
  const machine = machineWithNode();
  addOneOff(machine, "a");
  const refusalOf = (of: JobSpec): string => {
    const reply = machine.create("b", of, 0);
    return reply.kind === "refused" ? `${reply.code} ${wording(reply)}` : reply.kind;
  };
  assert.match(refusalOf(after("x")), /^unprocessable depends_on: there is no job x/);
  assert.match(refusalOf(after("b")), /run after itself/);
  assert.match(refusalOf(after("a", "a")), /names a job twice/);
  assert.match(refusalOf(after()), /names 1 to/);
  assert.equal(machine.state.jobs.pool.count, 1);
});

test("when a wrong clock is set back, released jobs are due at once, and an alert sends its pending events", () => {
  const machine = machineWithNode();
  const rightMs = machine.clockMs;
  machine.create("told", spec({ kind: "alert", on: ["failed"], match: {}, everyMs: 60_000 }, { overlap: "queue" }), 0);
  machine.clockMs += 365 * 86_400_000;
  addOneOff(machine, "a");
  addDependant(machine, "b", after(["a", "failure"]));
  run(machine, "a", "failed");
  assert.ok(isDue(machine, "b"));
  const reply = machine.one({ kind: "lowerClock", toMs: rightMs });
  assert.equal(reply?.kind === "done" && reply.status, "lowered", JSON.stringify(reply));
  machine.clockMs = rightMs;
  assert.ok(isDue(machine, "b"), "not in a year");
  const dueMs = machine.state.jobs.dueAtMs[machine.job("told")] as number;
  assert.ok(dueMs !== 0 && dueMs <= rightMs + limits.alertQuietMaxMs, `${dueMs - rightMs} ms`);
  assertRestartable(machine);
  assert.equal(run(machine, "b")?.after?.length, 1);
});
