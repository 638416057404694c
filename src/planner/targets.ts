// The leader's memory of which nodes can't reach which targets, and what follows for jobs with `wait_for_target` (H59).
// - A run avoids the nodes that report its target. If all of its nodes do, it is parked.
// - Parked runs are released oldest first: one, and then twice as many at each look. A node that doesn't report a target may simply not
//   have tried it, as after a restart, so the first runs find that out for the others.

import type { ClassSpec } from "../definition/spec.ts";
import { needsOf } from "../jobs/apply/admission.ts";
import type { Command } from "../jobs/command.ts";
import { PlanWriter } from "../jobs/items.ts";
import type { State } from "../jobs/state.ts";
import { pauseOf } from "../jobs/tables/classes.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import { isParked, isWoken, targetOfJob, targetOfRun, waitLeftMs } from "../jobs/target-waits.ts";
import { eligibleNodes } from "../jobs/views/waiting.ts";
import { targetLimits } from "../limits/targets.ts";
import type { RunLine } from "./line.ts";

type Usable = (session: number) => boolean;
type Report = { readonly targets: ReadonlySet<string>; readonly atMs: number };
/** Of the nodes that can take a run: those that support the field, and those of them that may reach its target. */
type Reach = { readonly able: readonly NodeRow[]; readonly reaching: readonly NodeRow[] };

export class Targets {
  /**
   * Whether the run that was last considered is kept from a node for its target's sake. It must then leave its line, since the runs behind
   * it may have other targets.
   */
  isHeldBack = false;
  private readonly state: State;
  private readonly usable: Usable;
  /** By session. Only nodes that report something have an entry. */
  private readonly reports = new Map<number, Report>();
  private considered: { readonly line: RunLine; readonly nodes: readonly NodeRow[] } | undefined;
  /** For each target whose runs are being released, how many the last look took. */
  private batches = new Map<string, number>();
  private hasChanged = true;
  private lookedAtMs: number;

  constructor(state: State, usable: Usable, electedAtMs: number) {
    this.state = state;
    this.usable = usable;
    this.lookedAtMs = electedAtMs;
  }

  /** Replaces what a node has reported. It can speak only for its own session. */
  heard(node: string, { session, targets }: { readonly session: number; readonly targets: readonly string[] }, nowMs: number): void {
    if (this.state.nodes.withSession(session)?.id !== node) return;
    const [before, now] = [this.reports.get(session)?.targets ?? [], new Set(targets)];
    this.hasChanged ||= [...before].some((target) => !now.has(target));
    if (now.size === 0) this.reports.delete(session);
    else this.reports.set(session, { targets: now, atMs: nowMs });
  }

  /** Decides which nodes the line's first item may use. Returns true if it has written an item that parks the run instead. */
  consider(line: RunLine, item: number, writer: PlanWriter): boolean {
    const { state } = this;
    this.considered = undefined;
    this.isHeldBack = false;
    if (this.reports.size === 0) return false;
    const slot = state.liveOfItem(item);
    const needs = slot === 0 ? line.needs : needsOf(state, slot);
    // A pause must not use up the wait.
    if (needs.targetWaitMs === undefined || state.settings.halt !== undefined || pauseOf(line.shared) !== undefined) return false;
    const { able, reaching } = this.reach(needs, slot === 0 ? targetOfJob(state, item) : targetOfRun(state, slot), this.usable);
    if (able.length === 0) return false;
    this.isHeldBack = reaching.length === 0 && (slot === 0 || (waitLeftMs(state, slot) > 0 && !isWoken(state, slot)));
    this.considered = { line, nodes: reaching.length > 0 || this.isHeldBack ? reaching : able };
    if (!this.isHeldBack || slot === 0) return false;
    writer.park(slot, state.live.sequence[slot] as number, state.live.attempt[slot] as number);
    return true;
  }

  /** Whether the line's first run must stay off this node, which has room for it. */
  avoids(node: NodeRow, line: RunLine | undefined): boolean {
    const { considered } = this;
    const isAvoided = considered !== undefined && considered.line === line && !considered.nodes.includes(node);
    this.isHeldBack ||= isAvoided;
    return isAvoided;
  }

  private reach(needs: ClassSpec, target: string, usable: Usable): Reach {
    const reports = ({ session }: NodeRow, name: string): boolean => this.reports.get(session)?.targets.has(name) === true;
    const able = eligibleNodes(this.state, needs).filter((node) => node.slots > 0 && usable(node.session));
    return { able, reaching: able.filter((node) => !reports(node, target)) };
  }

  /** Called in every turn. Returns a command if it is time to release some parked runs. */
  release(nowMs: number, usable: Usable): Command | undefined {
    const { live, targetWaits } = this.state;
    const pauseMs = this.hasChanged || this.batches.size > 0 ? targetLimits.releaseMs : targetLimits.lookMs;
    if (nowMs - this.lookedAtMs < pauseMs * Math.max(1, targetWaits.rows.size / targetLimits.runsPerLook)) return undefined;
    this.lookedAtMs = nowMs;
    this.hasChanged = false;
    for (const [session, { atMs }] of this.reports) if (nowMs - atMs > targetLimits.reportValidMs) this.reports.delete(session);
    const before = this.batches;
    this.batches = new Map();
    if (targetWaits.rows.size === 0) return undefined;
    const writer = new PlanWriter();
    for (const [target, sequences] of this.releasable(usable)) {
      const count = Math.min(Math.max(1, 2 * (before.get(target) ?? 0)), targetLimits.releasedMax - writer.count);
      this.batches.set(target, count);
      for (const sequence of Float64Array.from(sequences).sort().subarray(0, count)) {
        const slot = live.find(sequence);
        writer.release(slot, sequence, live.attempt[slot] as number);
      }
    }
    return writer.count === 0 ? undefined : { kind: "plan", items: writer.take() };
  }

  /** By target, the sequence numbers of the parked runs that have a node which doesn't report it. */
  private releasable(usable: Usable): Map<string, number[]> {
    const { state } = this;
    const found = new Map<string, { readonly sequences: number[]; readonly byNeeds: Map<number | string, boolean> }>();
    for (const [slot, { target, resources }] of state.targetWaits.rows) {
      if (!isParked(state, slot)) continue;
      let group = found.get(target);
      if (group === undefined) found.set(target, (group = { sequences: [], byNeeds: new Map() }));
      const job = state.live.job[slot] as number;
      const shared = state.jobs.class[job] as number;
      const name = resources === undefined ? shared : `${shared} ${resources.cpuMilli} ${resources.memoryMib}`;
      if (!group.byNeeds.has(name)) {
        const needs = { ...state.classOf(job).spec, jobType: "http", resources };
        group.byNeeds.set(name, this.reach(needs, target, usable).reaching.length > 0);
      }
      if (group.byNeeds.get(name) === true) group.sequences.push(state.live.sequence[slot] as number);
    }
    return new Map([...found].flatMap(([target, { sequences }]) => (sequences.length === 0 ? [] : [[target, sequences] as const])));
  }
}
