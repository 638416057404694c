// Simulates jobs that crash the workers they run on. The workers restart automatically. The planner and state machine are the real ones.

import assert from "node:assert/strict";
import { test } from "node:test";
import { executionWaitsFor } from "../../src/jobs/views/waiting.ts";
import { limits } from "../../src/limits.ts";
import { at, HOUR, Machine, NOON, spec } from "../jobs/machine.ts";
import { Leader } from "./leader.ts";

/**
 * `culprit` is how long a bad job takes to crash its worker. `healthy` is how long a normal job takes to finish. Both are counted in steps
 * of `limits.rereadMs`.
 */
const STEPS = { culprit: 3, healthy: 30 };

class Crashes extends Leader {
  private readonly slots: number;
  private readonly jobIds = new Map<number, string>();
  private readonly ages = new Map<number, number>();

  constructor(workers: number, slots: number) {
    super(new Machine({ jobsMax: 300, liveMax: 300 }));
    this.slots = slots;
    this.machine.entry([{ kind: "raiseVersion", to: 2 }]);
    for (let n = 0; n < workers; n++) this.machine.up(`w${n}`, { slots });
  }

  add(kind: keyof typeof STEPS, count: number, maxAttempts = 3): void {
    const retry = { ...spec(at(NOON)).class.retry, maxAttempts };
    for (let n = 0; n < count; n++) {
      const jobId = `${kind}-${this.jobIds.size}`;
      this.machine.create(jobId, spec(at(NOON), { timeoutMs: HOUR, retry }), this.machine.clockMs);
      this.jobIds.set(this.machine.job(jobId), jobId);
    }
  }

  running(): number[] {
    return [...this.jobIds.values()].flatMap((jobId) => this.liveOf(jobId)).filter((slot) => this.machine.state.occupies(slot));
  }

  liveOf(jobId: string): number[] {
    return this.machine.job(jobId) === 0 ? [] : this.machine.liveOf(jobId);
  }

  crash(node: string): void {
    this.machine.up(node, { slots: this.slots });
  }

  /** Advances the simulation by one step. Plans three entries before applying any, as happens under load. */
  step(): void {
    this.pass(limits.rereadMs);
    for (const planned of [this.plan(undefined, 1), this.plan(undefined, 1), this.plan()]) this.apply(planned);
    const { live, nodes } = this.machine.state;
    for (const slot of this.running()) {
      if (!this.machine.state.occupies(slot)) continue;
      const token = live.token[slot] as number;
      const age = (this.ages.get(token) ?? 0) + 1;
      this.ages.set(token, age);
      const isCulprit = this.jobIds.get(live.job[slot] as number)?.startsWith("culprit") === true;
      if (isCulprit && age === STEPS.culprit) this.crash(nodes.withSession(live.session[slot] as number)?.id ?? "");
      else if (age === STEPS.healthy) this.machine.result(slot, "completed");
    }
  }
}

const cases = [
  [1, 4, 1, 3],
  [1, 10, 2, 8],
  [1, limits.slotsMax, 1, 40],
  [3, 4, 2, 20],
] as const;
for (const [workers, slots, culprits, healthy] of cases) {
  for (const changesLeader of [false, true]) {
    const name = `${workers} × ${slots} slots, ${culprits} of ${culprits + healthy} jobs crash${changesLeader ? ", leaders change" : ""}`;
    test(`H6k: only the jobs that crash their worker fail: ${name}`, () => {
      const model = new Crashes(workers, slots);
      const { history } = model.machine;
      model.add("healthy", 1);
      model.add("culprit", culprits);
      model.add("healthy", healthy - 1);
      for (let step = 0; step < 3_000 && history.length < culprits + healthy; step++) {
        if (changesLeader) model.elect();
        model.step();
      }
      const count = (wanted: string): number => history.filter(({ how }) => how === wanted).length;
      assert.deepEqual([count("failed"), count("completed")], [culprits, healthy]);
    });
  }
}

test("H6k: suspects share a quarter of the slots, say why they wait, and hold up nobody", () => {
  const model = new Crashes(1, 8);
  const { machine } = model;
  // One of a run's last two attempts would wait in a line of its own.
  const attempts = 5;
  model.add("healthy", 5, attempts);
  for (let losses = 0; losses < limits.suspectAfterLosses; losses++) {
    model.settle();
    assert.equal(model.running().length, 5);
    model.crash("w0");
    model.pass(limits.requeueDelayMaxMs);
  }
  for (const planned of [1, 2, 3].map(() => model.plan(undefined, 1))) model.apply(planned);
  model.elect();
  model.settle();
  assert.equal(model.running().length, 2);
  const texts = [0, 1, 2, 3, 4].flatMap((n) => executionWaitsFor(machine.state, machine.only(`healthy-${n}`))?.text ?? []);
  assert.deepEqual(texts, Array(3).fill("waits for its turn: it was lost with its node 3 times, and such runs are retried apart"));
  const { slot, self } = model.planner?.waits(machine.clockMs).reasons ?? {};
  assert.deepEqual([slot, self], [3, 0]);

  model.add("healthy", 1, attempts);
  model.settle();
  machine.result(machine.only("healthy-5"), "failed", machine.clockMs + 1);
  model.pass(limits.rereadMs);
  model.settle();
  assert.equal(machine.stateOf(machine.only("healthy-5")), "running");
});
