// Keeps targets that hang from taking the slots that their requests have freed (H58). The rules apply only while some request is slow.
// - On a node, a namespace has at most as many requests for one target as the node has slots. So a slow target gets as many as it would
//   have without freeing.
// - Targets that haven't answered lately share half of the available slots, apart from each one's first request. Otherwise each backlog
//   that hangs would take all slots in its turn.
// - Any request may hang, whatever its target did before. So each namespace has limits too, which leave slots for the others.

import { ResultCursor, resultOutcome } from "../../jobs/items.ts";
import type { State } from "../../jobs/state.ts";
import type { NodeRow } from "../../jobs/tables/nodes.ts";
import {
  freedMaxOf,
  freedSlots,
  isUnanswered,
  namespaceOfRequest,
  targetOfRequest,
  type ReadBudget,
} from "../../jobs/targets/unanswered.ts";
import { limits } from "../../limits.ts";
import { targetLimits } from "../../limits/targets.ts";
import { add, type Reserved } from "./reserved.ts";

/** Stand for a target's name: the runs of all targets that have never answered wait in one line, or the whole line waits where it is. */
export const NEW_TARGETS = "new targets";
export const ALL_TARGETS = "all targets";

/**
 * `ofSlots` is the part of a node's slots that a namespace may take while many of its requests are unanswered. Once the node can free no
 * more slots, a namespace may keep `perSlotLeft` for each one that it leaves. Each kind of request stops sooner than the one
 * above it, so that it leaves room for that one.
 */
type Allowance = { readonly ofSlots: number; readonly perSlotLeft: number };
const FOR_ANSWERED: Allowance = { ofSlots: 7 / 8, perSlotLeft: 3 };
const FOR_FIRST_REQUEST: Allowance = { ofSlots: 3 / 4, perSlotLeft: 1 };
const FOR_FURTHER_REQUESTS: Allowance = { ofSlots: 3 / 4, perSlotLeft: 1 / 3 };

type BySession = Map<number, number>;
type NamespaceLoad = { readonly byTarget: Map<string, BySession>; readonly open: BySession; readonly unanswered: BySession };
type Load = {
  readonly namespaces: Map<string, NamespaceLoad>;
  readonly open: BySession;
  /** The requests to targets that haven't answered lately, without the unanswered ones. */
  readonly doubtful: BySession;
};
type Request = { readonly namespace: string; readonly target: string; readonly session: number };

export class SlowTargets {
  isWary = false;
  private readonly state: State;
  private readonly reserved: Reserved;
  private readonly isInFlight: (item: number) => boolean;
  /** The targets that have answered and haven't hung since, the latest last. Until its time here, a target has answered lately. */
  private readonly trustedUntilMs = new Map<string, number>();
  /** By item, the starts that are proposed but not yet applied. */
  private readonly proposed = new Map<number, Request>();
  private readonly budgets = new Map<string, ReadBudget>();
  private load: Load | undefined;
  private samplesLeft = 0;
  private nowMs = 0;
  private slowAtMs = Number.NEGATIVE_INFINITY;
  private lookedAtMs = 0;

  constructor(state: State, reserved: Reserved, isInFlight: (item: number) => boolean) {
    this.state = state;
    this.reserved = reserved;
    this.isInFlight = isInFlight;
  }

  /** Called for each plan, with the results that its entry begins with. */
  begin(nowMs: number, results: Uint8Array | undefined): void {
    this.nowMs = nowMs;
    this.load = undefined;
    if (this.budgets.size > 0) this.budgets.clear();
    for (const item of this.proposed.keys()) if (!this.isInFlight(item)) this.proposed.delete(item);
    if (Math.abs(nowMs - this.lookedAtMs) >= limits.rereadMs) this.look();
    if (results !== undefined && this.state.requests.targets.size > 0) this.hear(new ResultCursor(results));
  }

  /** Each namespace has its own for each plan, so that sorting one's backlog holds up no other. */
  budgetOf(namespace: string): ReadBudget {
    return this.budgets.getOrInsertComputed(namespace, () => ({ leftBytes: targetLimits.readsPerPlanBytes }));
  }

  private look(): void {
    const { nowMs, state } = this;
    const { startedAtMs, timerAtMs } = state.live;
    this.lookedAtMs = nowMs;
    this.samplesLeft = targetLimits.samplesPerLook;
    for (const slot of state.requests.targets.keys()) {
      const timeoutMs = (timerAtMs[slot] as number) - (startedAtMs[slot] as number) - limits.timeoutGraceMs;
      if (nowMs - (startedAtMs[slot] as number) >= Math.min(targetLimits.slowMs, timeoutMs / 2)) this.slowAtMs = nowMs;
    }
    this.isWary = Math.abs(nowMs - this.slowAtMs) < targetLimits.waryMs;
  }

  /**
   * A success lets the target take any slot, for long enough that its next requests can succeed too. While no request is slow, a sample
   * tells which targets answer.
   */
  private hear(item: ResultCursor): void {
    const { state, nowMs, trustedUntilMs } = this;
    while ((this.isWary || this.samplesLeft-- > 0) && item.next()) {
      const slot = item.outcome === resultOutcome.completed || item.outcome === resultOutcome.warned ? state.live.find(item.sequence) : 0;
      if (!state.requests.targets.has(slot)) continue;
      const target = targetOfRequest(state, slot, this.budgetOf(namespaceOfRequest(state, slot)));
      if (target === undefined) continue;
      const forMs = Math.max(targetLimits.slowMs, 2 * (nowMs - (state.live.startedAtMs[slot] as number)));
      const untilMs = Math.max(nowMs + forMs, trustedUntilMs.get(target) ?? 0);
      trustedUntilMs.delete(target);
      trustedUntilMs.set(target, untilMs);
    }
    for (const oldest of trustedUntilMs.keys()) {
      if (trustedUntilMs.size <= targetLimits.answeredMax) break;
      trustedUntilMs.delete(oldest);
    }
  }

  private isTrusted(target: string): boolean {
    return (this.trustedUntilMs.get(target) ?? 0) > this.nowMs;
  }

  /** Returns undefined if the request may take a free slot of the node. Otherwise returns the target whose line it must wait in. */
  obstacle(node: NodeRow, namespace: string, target: string): string | undefined {
    const load = (this.load ??= this.count());
    const space = load.namespaces.get(namespace);
    if (space === undefined) return undefined;
    const own = space.byTarget.get(target);
    const isTrusted = this.isTrusted(target);
    if ((own?.get(node.session) ?? 0) >= node.slots) return target;
    if (own !== undefined && !isTrusted && (load.doubtful.get(node.session) ?? 0) >= this.reserved.freeOf(node)) return target;
    const hasAnswered = isTrusted || (own === undefined && this.trustedUntilMs.has(target));
    const allowance = hasAnswered ? FOR_ANSWERED : own === undefined ? FOR_FIRST_REQUEST : FOR_FURTHER_REQUESTS;
    if (this.allows(allowance, node, space, isTrusted)) return undefined;
    if (!this.allows(FOR_ANSWERED, node, space, true)) return ALL_TARGETS;
    return allowance === FOR_FIRST_REQUEST ? NEW_TARGETS : target;
  }

  private allows({ ofSlots, perSlotLeft }: Allowance, node: NodeRow, space: NamespaceLoad, isTrusted: boolean): boolean {
    const { session, slots } = node;
    const [open, unanswered] = [space.open.get(session) ?? 0, space.unanswered.get(session) ?? 0];
    const hasManyUnanswered = 2 * unanswered >= slots;
    if (hasManyUnanswered && open - unanswered >= Math.max(1, Math.floor(ofSlots * slots))) return false;
    // The slots that requests would keep if this one started, and all of them hung.
    const kept = (this.load?.open.get(session) ?? 0) + 1 - freedMaxOf(node);
    if (kept <= 0) return true;
    // A request that will probably hang must also leave some of the slots that other jobs don't fill.
    const unfilled = this.reserved.freeOf(node) - 1 + freedMaxOf(node) - freedSlots(node, this.reserved.unanswered);
    return Math.min(open, kept) <= perSlotLeft * (hasManyUnanswered && !isTrusted ? unfilled : slots - kept);
  }

  started(item: number, request: Request): void {
    this.proposed.set(item, request);
    if (this.load !== undefined) this.note(this.load, request, false);
  }

  /** A new leader may need several plans to read all targets. Until then, their namespace has no budget left for a start. */
  private count(): Load {
    const { state } = this;
    const load: Load = { namespaces: new Map(), open: new Map(), doubtful: new Map() };
    for (const [slot, known] of state.requests.targets) {
      const namespace = namespaceOfRequest(state, slot);
      const target = known ?? targetOfRequest(state, slot, this.budgetOf(namespace)) ?? "";
      this.note(load, { namespace, target, session: state.live.session[slot] as number }, isUnanswered(state, slot, this.nowMs));
    }
    for (const request of this.proposed.values()) this.note(load, request, false);
    return load;
  }

  private note(load: Load, { namespace, target, session }: Request, hasFreedSlot: boolean): void {
    const space = load.namespaces.getOrInsertComputed(namespace, () => ({ byTarget: new Map(), open: new Map(), unanswered: new Map() }));
    const own = space.byTarget.getOrInsertComputed(target, () => new Map());
    for (const counts of [load.open, space.open, own]) add(counts, session, 1);
    if (hasFreedSlot) add(space.unanswered, session, 1);
    if (this.isTrusted(target)) return;
    if (hasFreedSlot) this.trustedUntilMs.delete(target);
    else add(load.doubtful, session, 1);
  }
}
