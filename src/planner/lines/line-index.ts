// Finds the line in which a due item waits (lines.ts), and makes it if there is none.
// (L4) An execution needs the type, resources and template in its pinned definition (H12). If the job's needs have changed, it joins a
//      separate line. Otherwise it would be proposed for nodes where it doesn't fit, or be stuck behind larger runs.
//      Runs with steps or required abilities have their own lines too, because only some workers take them. So do alerts,
//      which can start while the jobs before them find no slot (H58), and last attempts that avoid some nodes (H57g).
//      So do the runs of a target that has enough unanswered requests (H58), and the jobs that were created during a cancellation or
//      pause, which would otherwise be behind all that it selects (H22m).

import type { ClassSpec } from "../../definition/spec.ts";
import { needsOf, requiredAbilities } from "../../jobs/apply/admission.ts";
import { mustNotSkip } from "../../jobs/run-room.ts";
import { mayUseSpareSlot } from "../../jobs/alerts/spare-slots.ts";
import type { State } from "../../jobs/state.ts";
import type { ShardClass } from "../../jobs/tables/classes.ts";
import { runKind } from "../../jobs/tables/livetable.ts";
import { Line, turnKind, type LineNeeds, type WaitList } from "./line.ts";
import type { Shares } from "./shares.ts";
import { origin } from "../../jobs/apply/executions.ts";

/** For each class. Sets of nodes to avoid can be countless. */
const CACHED_LINES_MAX = 256;

export class LineIndex {
  /** By id. */
  readonly lines: WaitList[];
  private readonly freeIds: number[] = [];
  /** For each kind, three lines per class: for due jobs, for due jobs that would wait for room (H4f), and for ready executions. */
  private readonly byClass: Line[][] = Object.keys(turnKind).map(() => []);
  /** An execution gets a separate line if it needs different resources than its class does (L4). Keyed by class and resources. */
  private readonly pinned = new Map<string, Line>();
  /** Some of the pinned lines, by the abilities that runs with steps require, or by the nodes that plain runs avoid. */
  private readonly cached = new WeakMap<ShardClass, Map<number | string, Line>>();
  private readonly state: State;
  private readonly shares: Shares;

  /** `first` has the id 1. */
  constructor(state: State, shares: Shares, first: WaitList) {
    this.state = state;
    this.shares = shares;
    this.lines = [first, first];
  }

  lineFor(item: number, target?: string): Line {
    const { state } = this;
    const slot = state.liveOfItem(item);
    const job = jobOf(state, item);
    const shared = state.classOf(job);
    const isPinned = slot !== 0 && state.live.version[slot] !== state.jobs.revision[job];
    const own = isPinned ? needsOf(state, slot) : shared.spec;
    if (mayUseSpareSlot(state, job, own)) return this.pinnedLine(slot, shared, { ...own, mayUseSpareSlot: true }, job);
    if (target !== undefined) return this.pinnedLine(slot, shared, { ...own, target }, job);
    const avoided = state.failedNodes.avoidedBy(slot);
    const cohort = state.operations.cohortOf(job, state.clockMs);
    const [abilities, runIs] = [requiredAbilities(state, slot), state.live.kindOf(slot)];
    if (avoided !== undefined) {
      const isUsual = !isPinned && runIs === runKind.plain && abilities === 0 && state.live.attempt[slot] !== 0;
      return isUsual && cohort === 0 ? this.cachedLine(slot, shared, avoided.join()) : this.pinnedLine(slot, shared, own);
    }
    if (!isPinned && runIs === runKind.durable) return this.cachedLine(slot, shared, cohort === 0 ? abilities : `${cohort} ${abilities}`);
    if (abilities !== 0 || state.live.needsSteps(slot)) return this.pinnedLine(slot, shared, own);
    if (isPinned && !sameNeeds(own, shared.spec)) return this.pinnedLine(slot, shared, own);
    const needsRunRoom = needsRoomForRun(state, job, slot);
    const place = 3 * (state.jobs.class[job] as number) + (slot === 0 ? Number(needsRunRoom) : 2);
    const kind = kindOf(state, job, slot);
    if (cohort !== 0) return this.cachedLine(slot, shared, `${cohort} ${kind} ${place}`, job);
    const byClass = this.byClass[kind] as Line[];
    const known = byClass[place];
    if (known !== undefined && known.shared === shared) return known;
    if (known !== undefined) this.end(known);
    const created = this.make(shared, shared.spec, kind, slot !== 0, needsRunRoom);
    byClass[place] = created;
    return created;
  }

  private make(shared: ShardClass, needs: LineNeeds, kind: number, isReady: boolean, needsRunRoom = false): Line {
    const created = new Line(
      this.freeIds.pop() ?? this.lines.length,
      shared,
      needs,
      this.shares.flow(shared, needs, kind, isReady, needsRunRoom),
    );
    this.lines[created.id] = created;
    return created;
  }

  /**
   * Returns the line for a class's runs that use steps, avoid nodes or have a cohort. It is cached, because a million of them can be due at
   * once. Building `pinnedLine`'s lookup key for each of them would delay all other runs.
   */
  private cachedLine(slot: number, shared: ShardClass, variant: number | string, job?: number): Line {
    const lines = this.cached.getOrInsertComputed(shared, () => new Map());
    const known = lines.get(variant);
    if (known !== undefined && known.count > 0) return known;
    if (lines.size >= CACHED_LINES_MAX) lines.clear();
    const line = this.pinnedLine(slot, shared, shared.spec, job);
    lines.set(variant, line);
    return line;
  }

  /**
   * Finds or creates a separate line for an execution that uses steps, or whose requirements differ from its job's current ones (L4). Such
   * a line is freed once it is empty. For a job that is due, `slot` is 0.
   */
  private pinnedLine(slot: number, shared: ShardClass, own: LineNeeds, job = this.state.live.job[slot] as number): Line {
    const { live, jobs } = this.state;
    const { jobType, namespace, resources, placement, hasLargeValues, isUntrusted, target, mayUseSpareSlot: isAlert = false } = own;
    const [needsSteps, needsRoom] = [live.needsSteps(slot), live.kindOf(slot) === runKind.waiting];
    const abilities = requiredAbilities(this.state, slot);
    const size = `${resources?.cpuMilli} ${resources?.memoryMib} ${hasLargeValues} ${isAlert}`;
    const needsRunRoom = needsRoomForRun(this.state, job, slot);
    const where = placement === shared.spec.placement ? "" : JSON.stringify(placement);
    const [kind, avoided] = [kindOf(this.state, job, slot), this.state.failedNodes.avoidedBy(slot)];
    const cohort = this.state.operations.cohortOf(job, this.state.clockMs);
    const nodes = `${cohort} ${needsSteps} ${abilities} ${isUntrusted} ${size} ${avoided?.join()} ${where}`;
    const name = `${jobs.class[job]} ${jobType} ${namespace} ${kind} ${slot === 0} ${needsRoom} ${needsRunRoom} ${nodes} ${target}`;
    const known = this.pinned.get(name);
    if (known !== undefined && known.shared === shared) return known;
    const created = this.make(
      shared,
      {
        ...shared.spec,
        jobType,
        namespace,
        resources,
        placement,
        hasLargeValues,
        isUntrusted,
        needsSteps,
        needsRoom,
        abilities,
        mayUseSpareSlot: isAlert,
        avoided,
        target,
      },
      kind,
      slot !== 0,
      needsRunRoom,
    );
    created.isOver = true;
    created.pinnedAs = name;
    this.pinned.set(name, created);
    return created;
  }

  /** Retires a line after its class is deleted. Otherwise a new class that reuses the same number would inherit the line. */
  private end(line: Line): void {
    line.isOver = true;
    if (line.count === 0) this.freeIds.push(line.id);
  }

  /** Called when a line that is over has become empty. */
  free(line: Line): void {
    this.freeIds.push(line.id);
    if (this.pinned.get(line.pinnedAs) === line) this.pinned.delete(line.pinnedAs);
    // Targets can be countless.
    if (line.needs.target !== undefined && line.flow.lines.size === 0) line.flow.share.flows.delete(line.flow.name);
  }
}

export function jobOf(state: State, item: number): number {
  const slot = state.liveOfItem(item);
  return slot === 0 ? item : (state.live.job[slot] as number);
}

function needsRoomForRun(state: State, job: number, slot: number): boolean {
  return slot === 0 && mustNotSkip(state, job) && !state.alerts.rows.has(job);
}

/** `slot` is 0 for a job that is due. */
function kindOf({ live, jobs, hooks, ties, endedDelays }: State, job: number, slot: number): number {
  if (slot !== 0) {
    if (live.attempt[slot] !== 0 || live.needsSteps(slot)) return turnKind.retried;
    if (live.originOf(slot) !== origin.scheduled) return live.isOfPast(slot) ? turnKind.repeated : turnKind.requested;
    if (hooks.has(job) || ties.has(job, "parent")) return turnKind.called;
  }
  if (endedDelays.size === 0) return turnKind.scheduled;
  return endedDelays.get(job) === (slot === 0 ? jobs.dueAtMs[job] : live.scheduledAtMs[slot]) ? turnKind.requested : turnKind.scheduled;
}

function sameNeeds({ jobType, resources, placement, hasLargeValues, isUntrusted }: ClassSpec, other: ClassSpec): boolean {
  const isSameSize = resources?.cpuMilli === other.resources?.cpuMilli && resources?.memoryMib === other.resources?.memoryMib;
  const isSameKind = jobType === other.jobType && isUntrusted === other.isUntrusted;
  return isSameKind && isSameSize && placement === other.placement && hasLargeValues === other.hasLargeValues;
}
