// Tests how abilities mark a run, and what the end of a marked run does to the replicated state (H37).

import assert from "node:assert/strict";
import { test } from "node:test";
import type { HookPayload } from "../../src/base/abilities.ts";
import type { ClassSpec, JobSpec } from "../../src/definition/spec.ts";
import { specOf } from "../../src/jobs/definition.ts";
import { findDeadLetter } from "../../src/jobs/dead-letters/table.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { jobWaitsFor } from "../../src/jobs/views/waiting.ts";
import { amounts } from "./copyplay.ts";
import { at, daily, HOUR, NOON, spec } from "./machine.ts";
import { liveSlots, StepPlay } from "./stepplay.ts";
import { batchOf } from "./upsertplay.ts";

const SCAN = { jobType: "scan" } as const;
const WITH_HOOKS = ["scan", "scan~onFailure", "scan~onCancel"];
const FAILURE = "j~onFailure.1";
const CANCEL = "j~onCancel.1";

class HookPlay extends StepPlay {
  private births = 0;

  constructor(types = WITH_HOOKS, liveMax = 10) {
    super([], liveMax);
    this.worker("w", types);
  }

  worker(node: string, types: readonly string[]): void {
    const offer = { types, namespaces: [], version: "test", steps: true, ...amounts };
    const who = { node, connection: ++this.births, birth: this.births, replaces: this.state.nodes.find(node)?.session ?? 0 };
    this.machine.entry([{ kind: "attach", ...who, turn: 1, newest: 0, slots: 40, lostAfterMs: 15_000, tags: [], offer, held: [] }]);
  }

  scan(policy: Partial<ClassSpec> = {}): number {
    return this.run("j", { ...SCAN, ...policy });
  }

  again(payload: unknown = null, namespace?: string): JobSpec {
    return spec(at(this.machine.clockMs), { ...SCAN, namespace }, { payload, namespace: namespace ?? "default" });
  }

  /** Runs the planner, and lists the unfinished runs. */
  get runs(): string[] {
    this.after(1);
    const { state, machine } = this;
    return liveSlots(state)
      .map((slot) => `${definitionOf(state, state.live.job[slot] as number).jobId} ${machine.stateOf(slot)}`)
      .sort();
  }

  payloadOf(hookId: string): HookPayload {
    return specOf(definitionOf(this.machine.restarted().state, this.machine.job(hookId))).payload as HookPayload;
  }

  cancel(running: "leave" | "cancel" = "leave"): void {
    assert.equal(this.ask({ kind: "cancel", jobId: "j", running }), "cancelled");
  }

  replace(): void {
    assert.equal(this.ask(batchOf({ ifExists: "replace" }, ["j", this.again("new")])), "submitted");
  }
}

const endings: Record<string, readonly [end: (play: HookPlay, slot: number) => unknown, hook: string | undefined]> = {
  completes: [(play, slot) => play.machine.result(slot, "completed"), undefined],
  fails: [(play, slot) => play.machine.result(slot, "failed"), FAILURE],
  "times out": [(play, slot) => play.machine.result(slot, "timeout"), FAILURE],
  "is retried": [(play, slot) => play.fail(slot, HOUR), undefined],
  "is cancelled between attempts": [(play, slot) => [play.fail(slot, HOUR), play.cancel()], CANCEL],
  "is cancelled in its sleep": [(play, slot) => [play.sleep(slot), play.cancel()], CANCEL],
  "is stopped": [(play, slot) => [play.cancel("cancel"), play.machine.result(slot, "cancelled")], CANCEL],
  "is cancelled, but completes": [(play, slot) => [play.cancel(), play.machine.result(slot, "completed")], undefined],
  "is cancelled, and would be retried": [(play, slot) => [play.cancel(), play.fail(slot)], CANCEL],
  "is replaced between attempts": [(play, slot) => [play.fail(slot, HOUR), play.replace()], undefined],
  "is replaced, and fails": [(play, slot) => [play.replace(), play.machine.result(slot, "failed")], undefined],
  "is cancelled and then set twice": [(play, slot) => [play.cancel(), play.replace(), play.replace(), play.fail(slot)], CANCEL],
  "is stopped and then set": [
    (play, slot) => [play.ask({ kind: "cancel_execution", executionId: play.idOf(slot) }), play.replace(), play.fail(slot)],
    CANCEL,
  ],
};

test("H37a: a run gets the hook that fits its end, if its worker has declared that hook", () => {
  for (const [name, [end, hook]] of Object.entries(endings)) {
    for (const types of [WITH_HOOKS, ["scan"], ["scan", "scan~onCancel"], ["scan", "other~onFailure"]]) {
      const play = new HookPlay(types);
      end(play, play.scan());
      const isDeclared = hook !== undefined && types.includes(`scan${hook.slice(1, -2)}`);
      const hooks = play.runs.filter((run) => run.includes("~"));
      assert.deepEqual(hooks, isDeclared ? [`${hook} running`] : [], `a run that ${name}, on a worker with ${types.join(", ")}`);
    }
  }
});

test("H44: a cancelled workflow gets onCancel although its last attempt fails, and any other job onFailure", () => {
  const workflow = [...WITH_HOOKS, "scan~workflow"];
  for (const running of ["leave", "cancel"] as const) {
    for (const types of [workflow, WITH_HOOKS, ["scan", "scan~workflow", "scan~onFailure"]]) {
      const play = new HookPlay(types);
      const slot = play.scan();
      play.cancel(running);
      play.machine.result(slot, "failed");
      assert.deepEqual(play.runs, [`${types === workflow ? CANCEL : FAILURE} running`]);
    }
  }
});

test("H37a: a run that never started gets no hook, and a hook gets none of its own", () => {
  const play = new HookPlay([...WITH_HOOKS, "scan~onFailure~onFailure"]);
  play.set("halt", { by: "ann", reason: "", atMs: NOON });
  play.machine.create("j", play.again(), NOON);
  play.cancel();
  play.set("halt", undefined);
  assert.deepEqual(play.runs, []);
  play.machine.result(play.scan(), "failed");
  assert.deepEqual(play.runs, ["j~onFailure.2 running"]);
  play.machine.result(play.machine.only("j~onFailure.2"), "failed");
  assert.deepEqual(play.runs, []);
});

test("H37b: the mark outlasts the worker, and the hook waits for one that declares it", () => {
  const play = new HookPlay();
  const slot = play.scan();
  play.worker("w", ["scan"]);
  assert.deepEqual(play.runs, ["j running"]);
  play.machine.result(slot, "failed");
  assert.deepEqual(play.runs, [`${FAILURE} queued`]);
  assert.equal(
    jobWaitsFor(play.state, play.machine.job(FAILURE))?.text,
    "no available worker defines onFailure for scan in this namespace",
  );
  play.worker("new", WITH_HOOKS);
  assert.deepEqual(play.runs, [`${FAILURE} running`]);
});

test("H37b: a run that began as a workflow continues only where it is one, and holds up no other run", () => {
  for (const hasSteps of [true, false]) {
    const suspend = (play: HookPlay, slot: number): void => {
      if (hasSteps) play.store(slot, "charge", "1");
      play.fail(slot, HOUR);
    };
    const play = new HookPlay(["scan"]);
    const plain = play.run("plain", SCAN);
    play.machine.clockMs++;
    suspend(play, plain);
    play.machine.clockMs--;
    play.worker("w", ["scan", "scan~workflow"]);
    const slot = play.scan();
    suspend(play, slot);
    play.worker("w", ["scan"]);
    play.after(HOUR + 1);
    play.machine.start(slot, play.state.nodes.find("w")?.session ?? 0);
    assert.equal(play.state.occupies(slot), false);
    assert.equal(play.machine.stateOf(plain), "running");
    assert.equal(jobWaitsFor(play.state, play.machine.job("j"))?.text, "waits for a worker that declares scan as a workflow: w doesn't");
    play.worker("new", ["scan", "scan~workflow"]);
    assert.deepEqual(play.runs, ["j running", "plain running"]);
  }
});

test("H37c: a hook keeps its run's payload and steps, whatever happens to the job and its dead letter", () => {
  const play = new HookPlay();
  play.machine.create("j", { ...play.again({ album: 7 }), labels: { user: "ann" } }, NOON);
  play.after(0);
  const slot = play.machine.only("j");
  play.store(slot, "charge", '"ch_1"');
  play.update(play.again("newer"));
  play.machine.result(slot, "failed", 0, "boom");
  assert.equal(findDeadLetter(play.state, "j")?.steps?.count, 1);
  play.cancel();
  const ended = { job_id: "j", execution_id: "x-1", status: "failed", error: "boom", one_off: true };
  assert.deepEqual(play.payloadOf(FAILURE), { ...ended, payload: { album: 7 }, inputs: {}, steps: [{ name: "charge", value: '"ch_1"' }] });
  assert.deepEqual(specOf(definitionOf(play.state, play.machine.job(FAILURE))).labels, { user: "ann" });
});

test("H37c: hooks fit into full tables", () => {
  const play = new HookPlay(WITH_HOOKS, 20);
  const slots = Array.from({ length: play.state.jobsMax }, (_, i) => play.run(`j${i}`, { ...SCAN, concurrencyKey: `default/${i}` }, daily));
  play.state.classes.most = play.state.classes.size;
  assert.match(play.add("more", play.again()), /too many|are in use/);
  play.machine.entry([{ kind: "results", items: play.machine.resultsOf(slots, "failed") }]);
  assert.equal(play.runs.filter((run) => /~onFailure\.\w+ running/.test(run)).length, 20);
  assert.deepEqual(play.machine.restarted().image(), play.machine.image());
});

test("H37d: an at-most-once run whose worker is lost gets a hook, which is retried, and can be redriven alone", () => {
  const play = new HookPlay();
  play.scan({ delivery: "at_most_once" });
  for (const _ of [1, 2]) {
    play.worker("w", WITH_HOOKS);
    assert.deepEqual(play.runs, [`${FAILURE} running`]);
  }
  play.fail(play.machine.only(FAILURE));
  assert.deepEqual(play.runs, [`${FAILURE} running`]);
  play.machine.result(play.machine.only(FAILURE), "failed");
  assert.equal(play.ask({ kind: "redrive", jobId: FAILURE }), "redriven");
  assert.equal(play.payloadOf(FAILURE).status, "unknown");
  assert.match(play.ask({ kind: "redrive", jobId: "j" }), /may have been undone, because it has an onFailure hook/);
  assert.equal(play.ask({ kind: "redrive", jobId: "j", force: true }), "redriven");
  assert.deepEqual(play.runs, ["j queued", `${FAILURE} running`]);
});

test("H37e: a new run under a one-off job's id waits for the hook, even before the cancelled attempt has ended", () => {
  for (const renew of [(play: HookPlay) => play.replace(), (play: HookPlay) => play.add("j", play.again())]) {
    const play = new HookPlay();
    const slot = play.scan();
    play.cancel("cancel");
    renew(play);
    assert.deepEqual(play.runs, ["j cancelling"]);
    play.machine.result(slot, "cancelled");
    assert.deepEqual(play.runs, [`${CANCEL} running`]);
    const restarted = play.machine.restarted();
    restarted.fire("j", 0, play.state.nodes.find("w")?.session);
    assert.deepEqual(restarted.liveOf("j"), []);
    assert.equal(jobWaitsFor(play.state, play.machine.job("j"))?.text, `waits for the hook of its previous run, ${CANCEL}`);
    play.machine.result(play.machine.only(CANCEL), "completed");
    play.leader.settle();
    assert.equal(play.machine.stateOf(play.machine.only("j")), "running");
  }
});

test("H37e: neither a recurring job nor another team's job waits for a hook", () => {
  const play = new HookPlay();
  play.machine.result(play.run("j", SCAN, daily), "failed");
  play.trigger();
  assert.deepEqual(play.runs, ["j running", `${FAILURE} running`]);
  const other = new HookPlay();
  other.machine.result(other.scan(), "failed");
  other.cancel();
  other.add("j", other.again(null, "shop"));
  assert.deepEqual(other.runs, ["j running", `${FAILURE} running`]);
});

test("H14: an earlier state version marks no run", () => {
  const play = new HookPlay();
  play.state.version = 4;
  const slot = play.scan();
  assert.equal(play.state.live.abilitiesOf(slot), 0);
});
