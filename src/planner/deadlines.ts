// Proposes a timeout when an attempt is past its deadline and grace period, and its node still hasn't ended it (H7).

import { BUILT_IN_TYPES } from "../definition/job-types.ts";
import type { ClassSpec } from "../definition/spec.ts";
import { resultOutcome, ResultWriter } from "../jobs/items.ts";
import { lane, type State } from "../jobs/state.ts";
import { countedAttempts } from "../jobs/workflows/rules.ts";
import { liveState } from "../jobs/tables/livetable.ts";
import { limits } from "../limits.ts";
import { retryAt } from "./retry.ts";
import { planLimits } from "../limits/planning.ts";

export type DeadlineItems = {
  readonly due: { readDue(lane: number): number; rewind(lane: number): void };
  isProposed(item: number): boolean;
  note(item: number, seen: number): void;
};

export class Deadlines {
  readonly timeouts = new ResultWriter();
  /** Whether any deadlines were skipped and must be scanned again. */
  werePassed = false;
  /** False on a stopping leader, which a worker may be unable to reach with its result. */
  areEnforced = true;
  private areRead = false;
  private readonly steps = new ClockSteps();
  private readonly state: State;
  private readonly items: DeadlineItems;
  /** When this leader took over, in monotonic time. Attempts get their full timeout again after a failover. */
  private readonly electedAtMs: number;
  private readonly random: () => number;

  constructor(state: State, items: DeadlineItems, electedAtMs: number, random: () => number) {
    this.state = state;
    this.items = items;
    this.electedAtMs = electedAtMs;
    this.random = random;
  }

  lookAgain(): void {
    if (!this.werePassed || !this.areRead) return;
    this.werePassed = false;
    this.items.due.rewind(lane.deadline);
  }

  /** Plans timeouts for attempts that are past their deadline. `budget` limits how many are planned. Returns the unused budget. */
  plan(nowMs: number, monotonicMs: number, budget: number): number {
    const { live } = this.state;
    this.steps.look(nowMs, monotonicMs);
    let left = budget;
    for (let scans = 0; left > 0 && scans < planLimits.scans; scans++) {
      const item = this.items.due.readDue(lane.deadline);
      this.areRead = item === 0;
      if (item === 0) return left;
      const slot = this.state.liveOfItem(item);
      if (this.items.isProposed(item) || (live.timerAtMs[slot] as number) > nowMs || !this.state.occupies(slot)) continue;
      const spec = this.state.classOfLive(slot);
      const stopMs = this.state.pods.isBound(live.sequence[slot] as number) ? limits.podStopMs : 0;
      const overrunMs = BUILT_IN_TYPES.has(spec.jobType) ? 0 : limits.overrunGraceMs - limits.timeoutGraceMs;
      const isNewLeader = monotonicMs - this.electedAtMs < spec.timeoutMs + limits.timeoutGraceMs + stopMs + overrunMs;
      const skippedMs = this.steps.extensionMs(slot, live.startedAtMs[slot] as number, live.timerAtMs[slot] as number);
      if (!this.areEnforced || isNewLeader || nowMs < (live.timerAtMs[slot] as number) + overrunMs + skippedMs) {
        this.werePassed = true;
        continue;
      }
      this.expire(slot, spec, nowMs);
      this.items.note(item, live.timerAtMs[slot] as number);
      left--;
    }
    return left;
  }

  private expire(slot: number, { retry }: ClassSpec, nowMs: number): void {
    const { live, pods } = this.state;
    const [sequence, token] = [live.sequence[slot] as number, live.token[slot] as number];
    // If no pod has been bound to the attempt yet, the attempt never ran, so report it as not started. If a pod is bound before this result
    // is applied, the attempt isn't ended. It is only detached from its worker, so that it can be adopted (H31).
    if (pods.of(sequence) !== undefined && !pods.isBound(sequence)) {
      this.timeouts.add(sequence, token, resultOutcome.notStarted, 0, 0, 0, "");
      return;
    }
    const outcome = live.state[slot] === liveState.cancelling ? resultOutcome.cancelled : resultOutcome.timeout;
    const retryAtMs = retryAt(retry, countedAttempts(this.state, slot), nowMs, this.random());
    const error = "timeout: no result was reported by the deadline";
    this.timeouts.add(sequence, token, outcome, live.startedAtMs[slot] as number, nowMs, retryAtMs, error);
  }
}

// Remembers when the cluster's clock stepped forward under this leader, so that the skipped time doesn't count against a timeout (H7).

/** The clock had skipped `sizeMs` when it showed `toMs`. */
type Step = { readonly toMs: number; readonly sizeMs: number };

/** An attempt's deadline had passed at `seenAtMs`. It was set after `sinceMs`, and steps have moved it to `dueAtMs`. */
type Extension = { readonly startedAtMs: number; readonly seenAtMs: number; readonly sinceMs: number; readonly dueAtMs: number };

class ClockSteps {
  /** By slot. */
  private readonly extensions = new Map<number, Extension>();
  private steps: Step[] = [];
  private seenMs = 0;
  /** The clock minus the monotonic time, at its lowest since the last step, so that small steps add up. */
  private offsetMs = Number.POSITIVE_INFINITY;

  look(nowMs: number, monotonicMs: number): void {
    const sizeMs = nowMs - monotonicMs - this.offsetMs;
    const isStep = sizeMs >= limits.clockStepMinMs;
    if (isStep || sizeMs < 0) this.offsetMs = nowMs - monotonicMs;
    if (isStep) this.steps.push({ toMs: nowMs, sizeMs });
    // An operator has lowered the clock.
    if (nowMs < this.seenMs) this.steps = this.steps.filter(({ toMs }) => toMs <= nowMs);
    if (nowMs < this.seenMs) this.extensions.clear();
    if (this.steps.length > limits.clockStepsMax) this.steps.shift();
    this.seenMs = nowMs;
  }

  /** What to add to a deadline that has passed. A workflow renews its deadline, and the steps before that don't count again. */
  extensionMs(slot: number, startedAtMs: number, deadlineMs: number): number {
    const found = this.extensions.get(slot);
    const last = found?.startedAtMs === startedAtMs ? found : { seenAtMs: startedAtMs, sinceMs: startedAtMs, dueAtMs: -Infinity };
    const sinceMs = deadlineMs > last.seenAtMs ? last.seenAtMs : last.sinceMs;
    const dueAtMs = Math.max(deadlineMs + this.skippedMs(sinceMs), last.dueAtMs + this.skippedMs(last.seenAtMs));
    if (dueAtMs > deadlineMs) this.extensions.set(slot, { startedAtMs, seenAtMs: this.seenMs, sinceMs, dueAtMs });
    return dueAtMs - deadlineMs;
  }

  /** How much time the clock has skipped since it showed `sinceMs`. */
  private skippedMs(sinceMs: number): number {
    return this.steps.reduce((sum, { toMs, sizeMs }) => (toMs > sinceMs ? sum + sizeMs : sum), 0);
  }
}
