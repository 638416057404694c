// Finds due runs that can't start, by the effect rather than by a known cause. A run isn't stuck while a limit or a pause holds it, and a
// node's slots are such a limit. So a backlog is healthy, however long, if it moves or its nodes are full.

import { healthLimits } from "../../limits/health.ts";
import { targetLimits } from "../../limits/targets.ts";
import { hasRoom, sharedObstacle, type RunNeeds } from "../apply/admission.ts";
import { lastErrorOf } from "../alerts/messages.ts";
import type { State } from "../state.ts";
import { definitionOf } from "../tables/definitionrows.ts";
import { podWait } from "../views/pods.ts";
import { isAvoidedBy, type UnfitNode } from "../views/unfit-nodes.ts";
import { eligibleNodes, TARGET_WAIT, unansweredText } from "../views/waiting.ts";
import type { StuckKind, StuckRuns } from "./facts.ts";
import { withFreedSlots } from "../targets/unanswered.ts";
import { textMeans } from "../../migrations/old-errors.ts";

/** Due runs that wait for nothing but a slot. `job` is the first of them. */
export type SlotWait = {
  /** The same object for all runs that have the same needs and take turns together. */
  readonly group: object;
  /** Changes whenever the group starts a run, or yields to an older one. */
  readonly progress: number;
  readonly needs: RunNeeds;
  readonly job: number;
  readonly count: number;
  readonly dueAtMs?: number;
  /** When a rate last held the group back. */
  readonly throttledAtMs?: number;
};

export type WaitSample = {
  /** The cluster's time. */
  readonly nowMs: number;
  readonly monotonicMs: number;
  readonly slotWaits: readonly SlotWait[];
  /** Nodes that count as up, but get no new runs. */
  readonly silent: readonly string[];
  readonly unfit?: readonly UnfitNode[] | undefined;
};

type Found = { readonly job: number; readonly count: number; reason(): string };
type Stall = { readonly progress: number; readonly sinceMs: number; readonly reason: string | undefined };

const NODES_NAMED = 3;

/** One leader's memory of earlier samples. A run counts as stuck only if every sample for a while has shown it so. */
export class StuckRunWatch {
  private readonly state: State;
  private stalls = new Map<object, Stall>();
  /** Since when each attempt's pod has waited, by fencing token. */
  private podWaits: Map<number, number> | undefined;

  constructor(state: State) {
    this.state = state;
  }

  /** Returns the stuck runs by namespace, job type and kind. */
  look(sample: WaitSample): StuckRuns[] {
    const { state } = this;
    const groups = new Map<string, Found & { count: number; readonly kind: StuckKind }>();
    const kinds = {
      handed_back: this.handedBack(sample),
      pod: this.waitingPods(sample),
      target: this.awaitingTargets(sample),
      stalled: this.stalled(sample),
    };
    for (const kind of Object.keys(kinds) as StuckKind[]) {
      for (const found of kinds[kind]) {
        const key = `${kind} ${state.spaceOf(found.job).name} ${state.classOf(found.job).spec.jobType}`;
        const known = groups.get(key);
        if (known === undefined) groups.set(key, { ...found, kind });
        else known.count += found.count;
      }
    }
    const largestFirst = [...groups.values()].sort((a, b) => b.count - a.count);
    return largestFirst.map(({ kind, job, count, reason }, at) => ({
      kind,
      namespace: state.spaceOf(job).name,
      jobType: state.classOf(job).spec.jobType,
      count: Math.round(count),
      example: at < healthLimits.examplesMax ? { jobId: definitionOf(state, job).jobId, reason: reason() } : undefined,
    }));
  }

  private *handedBack({ nowMs }: WaitSample): Generator<Found> {
    const { state } = this;
    const { live } = state;
    for (const { slot, count, sinceMs, hasReason } of state.handBacks.streaks(nowMs)) {
      const job = live.job[slot] as number;
      // An alert that can't be delivered has a condition of its own, and a long wait for the next attempt has another cause.
      if (count < healthLimits.handBacksMin || nowMs - sinceMs < healthLimits.stuckMs || state.alerts.rows.has(job)) continue;
      const waitedMs = live.awaitsAttempt(slot) ? nowMs - (live.timerAtMs[slot] as number) : 0;
      const isPaused = sharedObstacle(state, state.classOf(job), undefined, nowMs)?.endsWith("paused") === true;
      if (isPaused || waitedMs > healthLimits.stuckMs) continue;
      const why = (): string => (hasReason && lastErrorOf(state, live.sequence[slot] as number)) || "its node didn't start it";
      yield { job, count: 1, reason: () => `handed back ${count} times: ${why()}` };
    }
  }

  private *waitingPods({ nowMs, monotonicMs }: WaitSample): Generator<Found> {
    const { state, podWaits: before } = this;
    const { live, pods } = state;
    this.podWaits = new Map();
    for (const sequence of pods.rows.keys()) {
      const slot = live.find(sequence);
      const wait = podWait(state, slot);
      if (wait === undefined) continue;
      // A new leader didn't see the wait begin.
      const unseenMs = before === undefined && wait.reason === "pod" ? nowMs - (live.startedAtMs[slot] as number) : 0;
      const sinceMs = before?.get(live.token[slot] as number) ?? monotonicMs - unseenMs;
      this.podWaits.set(live.token[slot] as number, sinceMs);
      if (monotonicMs - sinceMs >= healthLimits.podStuckMs) yield { job: live.job[slot] as number, count: 1, reason: () => wait.text };
    }
  }

  /** A run that is trying its target again counts too, or the problem would seem to end whenever the only one does. */
  private *awaitingTargets({ nowMs }: WaitSample): Generator<Found> {
    const { state } = this;
    const { live, jobs } = state;
    const elapsedMs = state.elapsedMs + Math.max(0, nowMs - state.clockMs);
    const byClass = new Map<number, Found & { count: number }>();
    for (const [slot, { target, sinceMs, attempt }] of state.targetWaits.rows) {
      const isTrying = state.occupies(slot);
      if (sinceMs === undefined) continue;
      if (live.attempt[slot] !== attempt + Number(isTrying) || elapsedMs - sinceMs < healthLimits.stuckMs) continue;
      if (nowMs - ((isTrying ? live.startedAtMs : live.timerAtMs)[slot] as number) > targetLimits.trialMs) continue;
      const job = live.job[slot] as number;
      const known = byClass.get(jobs.class[job] as number);
      const how = (): string =>
        textMeans("unavailable", lastErrorOf(state, live.sequence[slot] as number)) ? "unavailable" : "unreachable";
      if (known !== undefined) known.count++;
      else byClass.set(jobs.class[job] as number, { job, count: 1, reason: () => `its target ${target} is ${how()}` });
    }
    for (const found of byClass.values()) {
      if (sharedObstacle(state, state.classOf(found.job), undefined, nowMs)?.endsWith("paused") !== true) yield found;
    }
  }

  private *stalled({ monotonicMs, slotWaits, silent, unfit = [] }: WaitSample): Generator<Found> {
    const before = this.stalls;
    this.stalls = new Map();
    for (const { group, progress, needs, job, count } of slotWaits) {
      let stall = this.stalls.get(group);
      if (stall === undefined) {
        const [known, reason] = [before.get(group), this.whyStalled(needs, silent, unfit)];
        const continues = reason !== undefined && known?.reason !== undefined && known.progress === progress;
        this.stalls.set(group, (stall = { progress, reason, sinceMs: continues ? known.sinceMs : monotonicMs }));
      }
      const { reason, sinceMs } = stall;
      if (reason !== undefined && monotonicMs - sinceMs >= healthLimits.stuckMs) yield { job, count, reason: () => reason };
    }
  }

  /** Returns undefined if the nodes that can run it are busy. */
  private whyStalled(needs: RunNeeds, silent: readonly string[], unfit: readonly UnfitNode[]): string | undefined {
    const unanswered = (): string | undefined =>
      needs.jobType === "http" ? unansweredText(this.state, needs.namespace, needs.target) : undefined;
    const ownTarget = needs.target === undefined ? undefined : unanswered();
    if (ownTarget?.startsWith(TARGET_WAIT) === true) return ownTarget;
    const able = eligibleNodes(this.state, needs).map((node) => withFreedSlots(this.state, node));
    const isAvoided = (id: string): boolean => silent.includes(id) || unfit.some((node) => node.id === id && isAvoidedBy(needs, node));
    const free = able.find((node) => !isAvoided(node.id) && hasRoom(node, needs));
    if (free !== undefined) return ownTarget ?? unanswered() ?? `${free.id} has room for it, but it doesn't start`;
    // An HTTP worker may be silent while it works.
    if (able.some(({ id, running }) => running > 0 || !silent.includes(id))) return undefined;
    const names = able.slice(0, NODES_NAMED).map(({ id }) => id);
    return `${names.join(", ")} could run it, but ${able.length === 1 ? "isn't" : "aren't"} responding`;
  }
}
