// The leader's memory of which nodes can't reach which targets, and what follows for the runs that may wait for them (H59).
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
import { isParked, isWoken, targetWaitMs, waitLeftMs } from "../jobs/targets/rules.ts";
import { eligibleNodes } from "../jobs/views/waiting.ts";
import { targetLimits } from "../limits/targets.ts";
import type { Flow, RunLine } from "./lines/line.ts";
import { jobOf } from "./lines/line-index.ts";
import { readTarget } from "../jobs/targets/unanswered.ts";
import { ALL_TARGETS, NEW_TARGETS, type SlowTargets } from "./placement/slow-targets.ts";

type Usable = (session: number) => boolean;
type Report = { readonly targets: ReadonlySet<string>; readonly atMs: number };
/** The first run of a line. `nodes` are those that it may use, if some report its target. */
type Considered = {
  readonly line: RunLine;
  readonly item: number;
  target?: string | undefined;
  isUnread?: boolean;
  nodes?: readonly NodeRow[];
  mayPark?: boolean;
};
/** Of the nodes that can take a run: those that support the field, and those of them that may reach its target. */
type Reach = { readonly able: readonly NodeRow[]; readonly reaching: readonly NodeRow[] };

export class Targets {
  /**
   * Whether the run that was last considered is kept from a node for its target's sake. It must then leave its line, since the runs behind
   * it may have other targets.
   */
  isHeldBack = false;
  /** If it is kept from a free slot because there are enough requests for now, the target whose line it must wait in (H58). */
  busyTarget: string | undefined;
  /** Whether the plan has held a line only because it had read enough definitions. */
  isBehind = false;
  readonly slow: SlowTargets;
  private readonly state: State;
  private readonly usable: Usable;
  /** By session. Only nodes that report something have an entry. */
  private readonly reports = new Map<number, Report>();
  private considered: Considered | undefined;
  /** A flow that is held is considered in every plan, and its first run's definition may be large. */
  private readonly lastRead = new WeakMap<Flow, { readonly definition: string; readonly target: string }>();
  /** For each target whose runs are being released, how many the last look took. */
  private batches = new Map<string, number>();
  private hasChanged = true;
  private lookedAtMs: number;

  constructor(state: State, usable: Usable, electedAtMs: number, slow: SlowTargets) {
    this.state = state;
    this.slow = slow;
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

  begin(nowMs: number, results: Uint8Array | undefined): void {
    this.considered = undefined;
    this.isBehind = false;
    this.slow.begin(nowMs, results);
  }

  /** Whether a run with these needs can start without being considered. */
  ignores({ jobType, targetWaitMs: waitMs }: ClassSpec): boolean {
    return waitMs === undefined && !(jobType === "http" && this.slow.isWary);
  }

  /**
   * Decides which nodes the line's first item may use. Returns true if it has written an item that parks the run instead. A run that
   * waits by default keeps its place, so it is parked only once its turn has come.
   */
  consider(line: RunLine, item: number, writer: PlanWriter): boolean {
    const { state } = this;
    this.considered = this.busyTarget = undefined;
    this.isHeldBack = false;
    if (line.needs.jobType !== "http" || (this.reports.size === 0 && !this.slow.isWary)) return false;
    const considered: Considered = (this.considered = { line, item });
    if (this.reports.size === 0) return false;
    const slot = state.liveOfItem(item);
    const needs = slot === 0 ? line.needs : needsOf(state, slot);
    if (targetWaitMs(state, slot === 0 ? item : (state.live.job[slot] as number), needs) === 0) return false;
    // A pause must not use up the wait.
    if (state.settings.halt !== undefined || pauseOf(line.shared) !== undefined) return false;
    const target = this.targetOf(considered);
    if (target === undefined) return false;
    const { able, reaching } = this.reach(needs, target, this.usable);
    if (able.length === 0) return false;
    considered.mayPark = reaching.length === 0 && (slot === 0 || (waitLeftMs(state, slot) > 0 && !isWoken(state, slot)));
    considered.nodes = reaching.length > 0 || considered.mayPark ? reaching : able;
    this.isHeldBack = considered.mayPark && needs.targetWaitMs !== undefined;
    return this.park(writer);
  }

  /** Writes an item that parks the run that was last considered, if none of its nodes reaches its target. */
  park(writer: PlanWriter): boolean {
    const { live } = this.state;
    const slot = this.isHeldBack && this.considered?.mayPark === true ? this.state.liveOfItem(this.considered.item) : 0;
    if (slot !== 0) writer.park(slot, live.sequence[slot] as number, live.attempt[slot] as number);
    return slot !== 0;
  }

  /** Whether the line's first run must stay off this node, which has room for it. */
  avoids(node: NodeRow, line: RunLine | undefined): boolean {
    const { considered, slow } = this;
    if (considered === undefined || considered.line !== line) return false;
    if (considered.nodes?.includes(node) === false) return (this.isHeldBack = true);
    const { needs } = line;
    const mayPass = !slow.isWary || needs.mayUseSpareSlot === true;
    if (mayPass && !considered.isUnread) return false;
    const target = this.targetOf(considered);
    const obstacle = target === undefined ? ALL_TARGETS : slow.obstacle(node, needs.namespace ?? "default", target);
    if (obstacle === undefined) return false;
    // The runs behind it may fit on this node, so a reason to move counts more than another node's reason to stay.
    const stays = obstacle === ALL_TARGETS || (obstacle === NEW_TARGETS && needs.target !== undefined);
    this.busyTarget = stays ? (this.busyTarget ?? needs.target ?? ALL_TARGETS) : obstacle;
    return true;
  }

  started(line: RunLine, session: number): void {
    const { considered, slow } = this;
    if (!slow.isWary || considered?.line !== line) return;
    slow.started(considered.item, { namespace: line.needs.namespace ?? "default", target: this.targetOf(considered) ?? "", session });
  }

  /** Undefined if the plan has read enough of the namespace's definitions. */
  private targetOf(considered: Considered): string | undefined {
    const { state } = this;
    const { line, item } = considered;
    const slot = state.liveOfItem(item);
    considered.target ??= state.targetWaits.rows.get(slot)?.target;
    if (considered.target !== undefined) return considered.target;
    const job = jobOf(state, item);
    const revision = (slot === 0 ? state.jobs.revision[job] : state.live.version[slot]) as number;
    const definition = `${job} ${state.jobs.generation[job]} ${revision}`;
    const last = this.lastRead.get(line.flow);
    if (last?.definition === definition) return (considered.target = last.target);
    const target = readTarget(state, job, revision, this.slow.budgetOf(line.needs.namespace ?? "default"));
    if (target === undefined) this.isBehind = considered.isUnread = true;
    else this.lastRead.set(line.flow, { definition, target });
    return (considered.target = target);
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
