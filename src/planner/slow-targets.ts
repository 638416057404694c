// Keeps targets that hang from taking the slots that their requests have freed (H58). It reads no target until some request is slow.
// - A target has at most as many requests on a node as the node has slots. So a slow one gets as many as it would have without freeing.
// - Targets that haven't answered lately share half of the available slots, apart from each one's first request. Otherwise each backlog
//   that hangs would take all slots in its turn.

import { supports } from "../base/state-versions.ts";
import { ResultCursor, resultOutcome } from "../jobs/items.ts";
import type { State } from "../jobs/state.ts";
import type { NodeRow } from "../jobs/tables/nodes.ts";
import { freedSlots, isUnanswered, targetOfRequest } from "../jobs/unanswered.ts";
import { limits } from "../limits.ts";
import { targetLimits } from "../limits/targets.ts";
import { add, type Reserved } from "./reserved.ts";

type Load = {
  /** For each target, its requests by session. */
  readonly requests: Map<string, Map<number, number>>;
  /** By session, the requests to targets that haven't answered lately, without the unanswered ones. */
  readonly doubtful: Map<number, number>;
};

export class SlowTargets {
  isWary = false;
  private readonly state: State;
  private readonly reserved: Reserved;
  private readonly isInFlight: (item: number) => boolean;
  private readonly trustedUntilMs = new Map<string, number>();
  /** By item, the starts that are proposed but not yet applied. */
  private readonly proposed = new Map<number, { readonly target: string; readonly session: number }>();
  private load: Load | undefined;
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
    for (const item of this.proposed.keys()) if (!this.isInFlight(item)) this.proposed.delete(item);
    if (Math.abs(nowMs - this.lookedAtMs) >= limits.rereadMs) this.look();
    if (this.isWary && results !== undefined) this.hear(new ResultCursor(results));
  }

  private look(): void {
    const { nowMs, state } = this;
    const { startedAtMs, timerAtMs } = state.live;
    this.lookedAtMs = nowMs;
    for (const slot of state.requests.targets.keys()) {
      const timeoutMs = (timerAtMs[slot] as number) - (startedAtMs[slot] as number) - limits.timeoutGraceMs;
      if (nowMs - (startedAtMs[slot] as number) >= Math.min(targetLimits.slowMs, timeoutMs / 2)) this.slowAtMs = nowMs;
    }
    this.isWary = Math.abs(nowMs - this.slowAtMs) < targetLimits.waryMs && supports(state, "freedSlots");
    for (const [target, untilMs] of this.trustedUntilMs) if (untilMs <= nowMs) this.trustedUntilMs.delete(target);
  }

  /** A success lets the target take any slot, for long enough that its next requests can succeed too. */
  private hear(item: ResultCursor): void {
    const { state, nowMs, trustedUntilMs } = this;
    while (item.next()) {
      const slot = item.outcome === resultOutcome.completed || item.outcome === resultOutcome.warned ? state.live.find(item.sequence) : 0;
      if (!state.requests.targets.has(slot)) continue;
      const target = targetOfRequest(state, slot);
      const forMs = Math.max(targetLimits.slowMs, 2 * (nowMs - (state.live.startedAtMs[slot] as number)));
      trustedUntilMs.set(target, Math.max(nowMs + forMs, trustedUntilMs.get(target) ?? 0));
    }
  }

  /** Whether a request for this target may take a free slot of the node. */
  admits(node: NodeRow, target: string): boolean {
    const { requests, doubtful } = (this.load ??= this.count());
    const own = requests.get(target);
    if (own === undefined) return true;
    if ((own.get(node.session) ?? 0) >= node.slots) return false;
    if (this.trustedUntilMs.has(target)) return true;
    const { unanswered } = this.reserved;
    const beyondBound = (unanswered.get(node.session) ?? 0) - freedSlots(node, unanswered);
    return (doubtful.get(node.session) ?? 0) + beyondBound < this.reserved.freeOf(node);
  }

  started(item: number, target: string, session: number): void {
    this.proposed.set(item, { target, session });
    if (this.load !== undefined) this.note(this.load, target, session, true);
  }

  private count(): Load {
    const { state } = this;
    const load: Load = { requests: new Map(), doubtful: new Map() };
    for (const slot of state.requests.targets.keys()) {
      this.note(load, targetOfRequest(state, slot), state.live.session[slot] as number, !isUnanswered(state, slot, this.nowMs));
    }
    for (const { target, session } of this.proposed.values()) this.note(load, target, session, true);
    return load;
  }

  private note({ requests, doubtful }: Load, target: string, session: number, holdsSlot: boolean): void {
    const own = requests.get(target) ?? new Map<number, number>();
    requests.set(target, own);
    add(own, session, 1);
    if (holdsSlot && !this.trustedUntilMs.has(target)) add(doubtful, session, 1);
  }
}
