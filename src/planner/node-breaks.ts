// While no node can run a job, that job is in a break (H9): it gets no runs, and its misfire policy decides once a node is back.
// This goes by the sessions in the state, and not by which nodes the leader has heard from, so an election is no break.

import type { ClassSpec } from "../definition/spec.ts";
import { hasNoNode, needsOfNode, pausesWithoutNode } from "../jobs/breaks.ts";
import { readyNodeOf } from "../jobs/everynode.ts";
import type { State } from "../jobs/state.ts";
import { isUnsure } from "../jobs/unsure.ts";
import { limits } from "../limits.ts";
import type { Pools } from "./pools.ts";
import { skipsNext } from "./series.ts";

/** `endMs` is when the last long absence ended. A short one counts only for jobs whose `misfire.within` is shorter still. */
type Absences = { beganAtMs: number | undefined; endMs: number; short: { readonly endMs: number; readonly lengthMs: number } | undefined };

export class NodeBreaks {
  private readonly state: State;
  private readonly pools: Pick<Pools, "suited">;
  /** Jobs that need the same of a node wait in one flow, and the planner sees only the first of them. So they share their absences. */
  private readonly byNeeds = new Map<string, Absences>();
  private readonly names = new WeakMap<ClassSpec, string>();
  /** A leader can't tell how long a node had been away before its first plan. */
  private firstPlanAtMs: number | undefined;
  private nowMs = 0;
  private away = new WeakMap<ClassSpec, boolean>();

  constructor(state: State, pools: Pick<Pools, "suited">) {
    this.state = state;
    this.pools = pools;
  }

  /** Called at the start of each plan, once the pools are up to date. */
  begin(nowMs: number): void {
    this.firstPlanAtMs ??= nowMs;
    this.nowMs = nowMs;
    this.away = new WeakMap();
  }

  /** Notes whether a node can run this due job, and returns whether the job must stay due because none can. */
  holdsBack(job: number): boolean {
    const { jobs } = this.state;
    const { spec } = this.state.classOf(job);
    // A copy has breaks of its own (H26).
    if (spec.everyNode === true) return false;
    if (!this.isAway(spec)) return this.noteServed(spec);
    const absences = this.absencesOf(spec) ?? this.add(spec);
    const dueMs = jobs.dueAtMs[job] as number;
    absences.beganAtMs ??= dueMs < (this.firstPlanAtMs ?? 0) ? dueMs : this.nowMs;
    const getsOnlyRecord = isUnsure(this.state, job) || skipsNext(this.state, job);
    return !getsOnlyRecord && pausesWithoutNode(this.state, job);
  }

  /** When the job's last break ended, or 0 if it had none. During a break, this is Infinity. */
  servedSinceMs(spec: ClassSpec): number {
    const absences = this.absencesOf(spec);
    if (absences === undefined) return 0;
    if (absences.beganAtMs !== undefined && this.isAway(spec)) return Number.POSITIVE_INFINITY;
    this.noteServed(spec);
    const { endMs, short } = absences;
    return short !== undefined && short.lengthMs > spec.misfire.withinMs ? short.endMs : endMs;
  }

  private isAway(spec: ClassSpec): boolean {
    if (this.pools.suited(spec).length > 0) return false;
    const isAway = this.away.get(spec) ?? hasNoNode(this.state, spec);
    this.away.set(spec, isAway);
    return isAway;
  }

  private noteServed(spec: ClassSpec): false {
    const absences = this.absencesOf(spec);
    if (absences?.beganAtMs === undefined) return false;
    const { nowMs: endMs } = this;
    const lengthMs = endMs - absences.beganAtMs;
    absences.beganAtMs = undefined;
    if (lengthMs > limits.servedGapMs) Object.assign(absences, { endMs, short: undefined });
    else if (lengthMs > limits.servedGapMinMs) absences.short = { endMs, lengthMs };
    return false;
  }

  private absencesOf(spec: ClassSpec): Absences | undefined {
    return this.byNeeds.size === 0 ? undefined : this.byNeeds.get(this.nameOf(spec));
  }

  /** The oldest makes way, because its jobs have long caught up, or are noted again in the next plan. */
  private add(spec: ClassSpec): Absences {
    const absences: Absences = { beganAtMs: undefined, endMs: 0, short: undefined };
    const [oldest = ""] = this.byNeeds.keys();
    if (this.byNeeds.size >= limits.classesWithKeysMax) this.byNeeds.delete(oldest);
    this.byNeeds.set(this.nameOf(spec), absences);
    return absences;
  }

  private nameOf(spec: ClassSpec): string {
    const name = this.names.get(spec) ?? needsOfNode(spec);
    this.names.set(spec, name);
    return name;
  }
}

/** A copy stays due while its own node is away (H26). */
export function waitsForNode(state: State, copy: number, isUsable: (session: number) => boolean): boolean {
  const node = readyNodeOf(state, copy);
  return node === undefined || !isUsable(node.session);
}
