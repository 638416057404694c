// Finds the queues whose runs hold the slots that other runs wait for in vain. A backlog that moves is no news, however long it is.

import { healthLimits } from "../../limits/health.ts";
import type { RunNeeds } from "../apply/admission.ts";
import type { State } from "../state.ts";
import { rowsBySession } from "../tables/sessionrows.ts";
import { eligibleNodes } from "../views/waiting.ts";
import type { SlotHolder } from "./facts.ts";
import type { WaitSample } from "./stuck-runs.ts";
import { withFreedSlots } from "../unanswered.ts";

type Standstill = { readonly progress: number; readonly sinceMs: number };

/** One leader's memory of since when each group of waiting runs has started none. */
export class FullSlotWatch {
  private readonly state: State;
  private standstills = new Map<object, Standstill>();

  constructor(state: State) {
    this.state = state;
  }

  /** For each set of nodes whose slots are stuck, returns the queue that holds the most of them. */
  look({ nowMs, monotonicMs, slotWaits }: WaitSample): SlotHolder[] {
    const before = this.standstills;
    const waiting = new Map<object, RunNeeds>();
    this.standstills = new Map();
    for (const { group, progress, needs } of slotWaits) {
      const known = before.get(group);
      const sinceMs = known?.progress === progress ? known.sinceMs : monotonicMs;
      this.standstills.set(group, { progress, sinceMs });
      if (monotonicMs - sinceMs >= healthLimits.stuckMs) waiting.set(group, needs);
    }
    const full = new Map<string, readonly number[]>();
    for (const needs of waiting.values()) {
      const nodes = eligibleNodes(this.state, needs).map((node) => withFreedSlots(this.state, node));
      const sessions = nodes.map(({ session }) => session);
      if (nodes.every(({ running, slots }) => running >= slots)) full.set(sessions.join(), sessions);
    }
    if (full.size === 0) return [];
    const rows = rowsBySession(this.state.live);
    const rowsOf = (session: number): number[] => rows.get(session) ?? [];
    return [...full.values()].flatMap((sessions) => this.holderOf(sessions.flatMap(rowsOf), nowMs) ?? []).sort((a, b) => b.held - a.held);
  }

  /** Returns undefined if one of these attempts began lately, since a slot came free for it. An alert needs none. */
  private holderOf(rows: readonly number[], nowMs: number): SlotHolder | undefined {
    const { state } = this;
    const held = new Map<string, number>();
    let total = 0;
    for (const row of rows) {
      const job = state.live.job[row] as number;
      if (state.alerts.rows.has(job)) continue;
      if (nowMs - (state.live.startedAtMs[row] as number) < healthLimits.stuckMs) return undefined;
      const { name } = state.classOf(job).queue;
      held.set(name, (held.get(name) ?? 0) + 1);
      total++;
    }
    const [largest] = [...held].sort(([, one], [, other]) => other - one);
    return largest && { queue: largest[0], held: largest[1], total };
  }
}
