// Tells the host which step an attempt is in: the oldest in flight, once it has taken a while. All steps of an attempt share one timer, and
// a quick step causes no report.

import { limits } from "../limits.ts";
import type { Timer } from "../system.ts";
import type { RunningStep, StepDisplay } from "./host.ts";

export class CurrentStep {
  private readonly display: StepDisplay;
  /** Oldest first. */
  private readonly running = new Set<RunningStep>();
  private shown: RunningStep | undefined;
  private timer: Timer | undefined;

  constructor(display: StepDisplay) {
    this.display = display;
  }

  begin(name: string): RunningStep {
    const step = { name, sinceMs: this.display.system.monotonicMs() };
    this.running.add(step);
    if (this.timer === undefined && this.shown === undefined) this.update();
    return step;
  }

  end(step: RunningStep | undefined): void {
    if (step !== undefined && this.running.delete(step) && step === this.shown) this.update();
  }

  /** The cluster forgets the step when its attempt ends. */
  close(): void {
    this.timer?.cancel();
    this.running.clear();
  }

  private update(): void {
    const { system, show } = this.display;
    const [oldest] = this.running;
    const waitMs = oldest === undefined ? 0 : oldest.sinceMs + limits.stepShownAfterMs - system.monotonicMs();
    this.timer = waitMs > 0 ? system.after(Math.ceil(waitMs), () => this.update()) : undefined;
    const slow = waitMs > 0 ? undefined : oldest;
    if (slow !== this.shown) show((this.shown = slow));
  }
}
