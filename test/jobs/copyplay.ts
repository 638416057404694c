// Fixture for every-node jobs. Drives the real state machine, planner and leader commands one entry at a time.

import assert from "node:assert/strict";
import type { ClassSpec, JobSpec, WhenSpec } from "../../src/definition/spec.ts";
import type { Command } from "../../src/jobs/command.ts";
import type { Reply } from "../../src/jobs/reply.ts";
import { definitionOf } from "../../src/jobs/tables/definitionrows.ts";
import { findEnded } from "../../src/jobs/tables/endedrows.ts";
import { maxStateVersion } from "../../src/jobs/versions.ts";
import { withCopies } from "../../src/jobs/views/copies.ts";
import { showEnded, showJob } from "../../src/jobs/views/show.ts";
import { limits } from "../../src/limits.ts";
import { planChange, type Plannable } from "../../src/planner/changes.ts";
import { planCopies } from "../../src/planner/every-node.ts";
import { ScheduleBook } from "../../src/planner/schedulebook.ts";
import { Leader } from "../planner/leader.ts";
import { Machine, spec } from "./machine.ts";
import { wording } from "../../src/jobs/refusals.ts";

export const everywhere = (when: WhenSpec, part: Partial<ClassSpec> = {}): JobSpec => spec(when, { everyNode: true, ...part });
export const web = { placement: { tags: ["web"], mode: "all" } } as const;
export const boot = { kind: "boot" } as const;
export const amounts = { cpuMilli: 1_000, memoryMib: 1_000 };

export class Play {
  readonly leader: Leader;
  readonly machine: Machine;
  readonly gone = new Set<string>();
  private connections = 0;

  constructor(members: readonly string[] = ["a", "b"], machine = new Machine(), version = maxStateVersion) {
    this.machine = machine;
    this.leader = new Leader(machine);
    this.leader.servedSinceMs = 0;
    machine.entry([{ kind: "raiseVersion", to: version }]);
    for (const member of members) machine.up(member);
  }

  /** Returns the commands that a leader would propose for this change. */
  commands(change: Plannable): Command[] {
    const { state, clockMs } = this.machine;
    const { settle, command } = planChange(state, new ScheduleBook(state), change, undefined, clockMs, 0);
    return [...(settle ? [{ kind: "plan", items: settle } as const] : []), command];
  }

  ask(change: Plannable): string {
    const reply = this.machine.entry(this.commands(change)).at(-1) as Reply;
    this.keep();
    return reply.kind === "done" ? reply.status : reply.kind === "refused" ? wording(reply) : "stale";
  }

  add(jobId: string, of: JobSpec): string {
    return this.ask({ kind: "create", jobId, spec: of });
  }

  order(): Command[] {
    const { state, clockMs } = this.machine;
    const order = planCopies(state, new ScheduleBook(state), clockMs, ({ id }) => this.gone.has(id));
    return order === undefined ? [] : [{ kind: "copies", text: JSON.stringify(order) }];
  }

  /** Lets the leader bring all per-node copies up to date, then checks that a restarted replica has the same state. */
  keep(): void {
    for (let left = 5; this.order().length > 0; left--) {
      assert.ok(left > 0, "the leader comes to no end");
      this.machine.entry(this.order());
    }
    const { everyNode } = this.machine.restarted().state;
    assert.deepEqual([everyNode.parents, everyNode.copies], [this.machine.state.everyNode.parents, this.machine.state.everyNode.copies]);
  }

  /** Advances the clock and finishes every run that can start. `failing` names a node on which every run fails. */
  pass(ms: number, failing = ""): void {
    const { machine, leader } = this;
    const { live } = machine.state;
    leader.pass(ms);
    let left = 20;
    do {
      assert.ok(left-- > 0, "the runs come to no end");
      leader.pass(limits.rereadMs);
      for (let slot = live.pool.nextUsed(0); slot !== 0; slot = live.pool.nextUsed(slot)) {
        const node = machine.state.nodes.withSession(live.session[slot] as number);
        if (node === undefined) continue;
        assert.equal(definitionOf(machine.state, live.job[slot] as number).jobId.split("@")[1] ?? node.id, node.id);
        machine.result(slot, node.id === failing ? "failed" : "completed");
      }
      this.keep();
    } while (leader.settle() > 0);
  }

  attach(node: string, tags: readonly string[], bootId?: string): void {
    const { machine } = this;
    const offer = { types: ["noop"], namespaces: [], version: "test", ...amounts, bootId };
    const who = { node, connection: ++this.connections, birth: this.connections, replaces: machine.state.nodes.find(node)?.session ?? 0 };
    machine.entry([{ kind: "attach", ...who, turn: 1, newest: 0, slots: 4, lostAfterMs: 15_000, tags, offer, held: [] }]);
    this.keep();
  }

  lose(node: string): void {
    this.machine.entry([{ kind: "nodeLost", session: this.machine.state.nodes.find(node)?.session ?? 0 }]);
  }

  set(name: string, value: object | undefined): void {
    this.ask({ kind: "set", name, value, what: "test" });
  }

  copies(jobId: string): string[] {
    const { state } = this.machine;
    return state.everyNode
      .copiesOf(this.machine.job(jobId))
      .map((copy) => definitionOf(state, copy).jobId)
      .toSorted();
  }

  /** Formats each history record as its scheduled hour and outcome ("13 completed"), plus a count if it covers several runs. */
  records(jobId: string): string[] {
    const { state, history } = this.machine;
    const job = this.machine.job(jobId);
    const rows = [];
    for (let ordinal = job === 0 ? findEnded(state, jobId)?.ordinal : state.jobs.history(job); ordinal; ordinal = rows[0]?.previous) {
      rows.unshift(history[ordinal - 1]);
    }
    return rows.map((row) => `${new Date(row?.scheduledAtMs ?? 0).getUTCHours()} ${row?.how}${row?.sequence ? "" : ` ${row?.rangeCount}`}`);
  }

  sum(jobId: string): string | undefined {
    const { state } = this.machine;
    const [job, ended] = [this.machine.job(jobId), findEnded(state, jobId)];
    const view = job === 0 ? ended && showEnded(state, ended, undefined) : showJob(state, job, undefined);
    return view && withCopies(state, job, view).copies?.text;
  }
}
