// A leader under test whose jobs belong to customers.

import assert from "node:assert/strict";
import type { ClassSpec, ScheduleSpec } from "../../src/definition/spec.ts";
import { BulkWriter } from "../../src/jobs/bulk.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { KeyUpkeep } from "../../src/planner/keys.ts";
import type { Fitness } from "../../src/planner/placement/pools.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { at, HOUR, Machine, spec } from "../jobs/machine.ts";
import { Leader } from "./leader.ts";

export const key = (name: string, more: Partial<ClassSpec> = {}): Partial<ClassSpec> => ({ concurrencyKey: `default/${name}`, ...more });

/** One node. A job's id is its customer, a dot and a number. */
export class Shop {
  machine: Machine;
  leader: Leader;
  readonly starts: string[] = [];
  onStart: (slot: number) => void = () => undefined;
  private made = 0;

  constructor({ slots = 1, version = 5, jobsMax = 200, fair = false } = {}) {
    this.machine = new Machine({ jobsMax, liveMax: 200 });
    this.machine.entry([{ kind: "raiseVersion", to: version }]);
    this.machine.up("n", { slots });
    this.leader = this.lead();
    if (fair) this.set({ weight: 1, fair });
  }

  private lead(): Leader {
    const { state } = this.machine;
    const started = (slot: number): void => {
      this.starts.push(definitionOf(state, state.live.job[slot] as number).jobId.split(".")[0] as string);
      this.onStart(slot);
    };
    state.watcher = { ...state.watcher, started };
    return Object.assign(new Leader(this.machine), { servedSinceMs: 0 });
  }

  /** A new process loads the state from a checkpoint, and leads. */
  restart(): void {
    const before = this.machine;
    this.machine = before.restarted();
    assert.equal(this.machine.state.hash().hash, before.state.hash().hash);
    this.leader = this.lead();
  }

  change(change: Plannable): unknown {
    const { state, clockMs } = this.machine;
    const { settle, command } = planChange(state, new ScheduleBook(state), change, undefined, clockMs);
    return this.machine.entry(settle ? [{ kind: "plan", items: settle }, command] : [command]).at(-1);
  }

  /** Jobs that fit on other nodes too avoid this one, but it admits any run that reaches it. */
  shun(name: string): void {
    const { pools } = this.leader.planner ?? assert.fail();
    const [no, yes] = [(): boolean => false, (): boolean => true];
    const shunned: Fitness["shunned"] = (_, eligible) => (eligible().length > 1 ? eligible().filter(({ id }) => id === name) : []);
    pools.fitness = { version: 1, failingVersion: 0, isFailing: no, isLastChoice: no, isGone: no, shunned, admits: yes, takesNewJobs: yes };
  }

  set(value: object | undefined): void {
    this.change({ kind: "set", name: settingNames.queue("default"), value, what: "queue" });
  }

  add(customer: string, count = 1, policy = key(customer), when: ScheduleSpec = at(this.machine.clockMs)): string {
    const writer = new BulkWriter();
    for (let left = count; left > 0; left--) writer.add(`${customer}.${++this.made}`, spec(when, { timeoutMs: 24 * HOUR, ...policy }));
    assert.deepEqual((this.change({ kind: "create_many", batch: writer.take() }) as { refused: unknown }).refused, []);
    return `${customer}.${this.made}`;
  }

  running(): number[] {
    const { state } = this.machine;
    return Array.from({ length: state.live.pool.end }, (_, slot) => slot).filter(
      (slot) => state.live.pool.has(slot) && state.occupies(slot),
    );
  }

  /** Each step ends what is running, and starts what can start. Returns the customers that started. */
  run(steps: number, stepMs = 10): string {
    const from = this.starts.length;
    for (let left = steps; left > 0; left--) {
      this.leader.pass(stepMs);
      const slots = this.running();
      const results = slots.length === 0 ? undefined : this.machine.resultsOf(slots, "completed");
      this.leader.apply(this.leader.plan(results), results);
      this.leader.settle();
    }
    return this.starts.slice(from).join(" ");
  }

  upkeep(): void {
    const { machine, leader } = this;
    const upkeep = new KeyUpkeep(machine.state, () => leader.planner?.earliestTurns());
    machine.entry(upkeep.look(0, { read: () => ({ nowMs: machine.clockMs, trusted: true }) }));
  }
}
