// Tells the leader which targets a node can't reach (H59). The report is repeated, because it can be lost and leaders don't share it.

import { targetLimits } from "../limits/targets.ts";

export type TargetReport = { readonly kind: "targets"; readonly session: number; readonly targets: readonly string[] };

export class TargetReports {
  private targets: readonly string[] = [];
  private dueAtMs = Number.POSITIVE_INFINITY;

  set(targets: readonly string[]): void {
    this.targets = targets;
    this.dueAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns the report if it is due. An empty one is sent only once, since the last one expires anyway. */
  take(session: number, nowMs: number): TargetReport | undefined {
    if (nowMs < this.dueAtMs) return undefined;
    const { targets } = this;
    this.dueAtMs = targets.length === 0 ? Number.POSITIVE_INFINITY : nowMs + targetLimits.reportMs;
    return { kind: "targets", session, targets };
  }
}
