// Tests run inputs in the replicated state: what each attempt receives, and who may set or declare them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { definitionOf, findDefinition } from "../../src/jobs/tables/definitionrows.ts";
import { specOf } from "../../src/jobs/definition.ts";
import { startAbout } from "../../src/jobs/views/abouts.ts";
import { DetailsWriter, detailsOf, withOpenSecrets } from "../../src/worker/startdetails.ts";
import { hourly } from "../jobs/machine.ts";
import { Bench, minute } from "./onerun.ts";

const inputs = { month: "", region: "eu" };
const withJob = (): Bench => new Bench().add("a", hourly, { jobType: "shell" }, { inputs });

/** Returns the inputs that a worker receives for the job's only live run. */
function receivedInputs({ machine }: Bench): unknown {
  const { state } = machine;
  const slot = machine.only("a");
  const definition = findDefinition(state, machine.job("a"), state.live.version[slot] as number);
  const writer = new DetailsWriter(1);
  writer.add(
    definition,
    startAbout(state, slot, definition, () => undefined),
  );
  return detailsOf(
    withOpenSecrets(writer.take("x"), () => undefined),
    0,
    1,
  )?.inputs;
}

test("a scheduled run gets the defaults, and stores nothing", () => {
  const bench = withJob();
  bench.at(60);
  assert.deepEqual([receivedInputs(bench), bench.machine.cold.under("about/")], [{ region: "eu" }, []]);
});

test("a triggered run keeps its values through a restart, a retry, a change of the job and a redrive", () => {
  const bench = new Bench().add("a", hourly, {}, { inputs });
  const values = { month: "11", region: "eu" };
  assert.equal(bench.ask({ kind: "trigger", jobId: "a", inputs: { month: "11" } }), "triggered");
  bench.at(1);
  bench.machine.result(bench.machine.only("a"), "failed", minute(2));
  bench.ask({ kind: "update", jobId: "a", patch: { inputs: { month: "1", region: "us" } } });
  bench.backAt(3);
  assert.deepEqual(receivedInputs(bench), values);
  for (let redrives = 0; redrives < 2; redrives++) {
    bench.machine.result(bench.machine.only("a"), "failed");
    assert.equal(bench.ask({ kind: "redrive", jobId: "a" }), "redriven");
    bench.leader.settle();
    assert.deepEqual(receivedInputs(bench), values);
  }
  bench.machine.result(bench.machine.only("a"), "failed");
  bench.ask({ kind: "update", jobId: "a", patch: { inputs: { region: "us" } } });
  bench.ask({ kind: "redrive", jobId: "a" });
  assert.deepEqual(receivedInputs(bench), { region: "eu" });
});

test("a dead letter that outlives the history is redriven with its values", () => {
  const bench = new Bench().add("a", hourly, {}, { inputs });
  const { machine } = bench;
  bench.ask({ kind: "trigger", jobId: "a", inputs: { month: "11" } });
  for (let redrives = 0; redrives < 2; redrives++) {
    bench.leader.settle();
    machine.result(machine.only("a"), "failed");
    machine.entry([
      { kind: "dropHistory", beforeDay: 1_000_000 },
      { kind: "forget", keys: machine.cold.under("about/") },
    ]);
    assert.deepEqual(machine.cold.under("about/"), []);
    assert.equal(bench.ask({ kind: "redrive", jobId: "a" }), "redriven");
    assert.deepEqual(receivedInputs(bench), { month: "11", region: "eu" });
  }
});

test("only declared names can be set", () => {
  const bench = withJob();
  for (const name of ["PATH", "Month", "constructor", "__proto__"]) {
    const reply = bench.ask({ kind: "trigger", jobId: "a", inputs: Object.fromEntries([[name, "x"]]) });
    assert.equal(reply, `unprocessable: inputs: a has no input "${name}"; it has month, region`);
  }
  assert.deepEqual(bench.machine.liveOf("a"), []);
});

test("triggering allows values; declaring inputs of a command needs shell:write, and skipping needs jobs:write", () => {
  const bench = withJob();
  const [runner, submitter] = [["jobs:read@*", "jobs:trigger@*"], ["submitter@*"]].map((grants, index) => {
    const name = `user${index}`;
    bench.ask({ kind: "principal", name, number: 0, from: 0, value: { kind: "user", name, grants } });
    return { number: index + 1, principal: name };
  });
  assert.equal(bench.ask({ kind: "trigger", jobId: "a", inputs: { month: "11" }, by: runner }), "triggered");
  assert.match(bench.ask({ kind: "skip", jobId: "a", by: runner }), /^forbidden: user0 lacks jobs:write/);
  assert.equal(bench.ask({ kind: "skip", jobId: "a", reason: "r", by: submitter }), "changed");
  for (const other of [{ ...inputs, more: "" }, { ...inputs, region: "us" }, {}]) {
    assert.match(bench.ask({ kind: "update", jobId: "a", patch: { inputs: other }, by: submitter }), /lacks shell:write/);
  }
  assert.equal(bench.ask({ kind: "update", jobId: "a", patch: { inputs, description: "d" }, by: submitter }), "updated");
  const { state, cold } = bench.machine;
  assert.deepEqual(specOf(definitionOf(state, bench.machine.job("a"))).inputs, inputs);
  const audited = cold.under("audit/work/").map((key) => JSON.parse(Buffer.from(cold.get(key) ?? []).toString()) as { change?: object });
  const changes = [{ inputs: [null, { month: "11" }] }, { skip: [null, "next"], reason: [null, "r"] }, undefined];
  assert.deepEqual(
    audited.map(({ change }) => change),
    changes,
  );
});
