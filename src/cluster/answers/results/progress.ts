// Keeps the progress and current step of running attempts in memory. The member that receives a report passes it on, outside the log.
// A report can arrive before this member has applied its attempt's start, so the fencing token is checked when progress is read.

import { hashText } from "../../../base/checksum.ts";
import { parseExecutionId } from "../../../base/token.ts";
import type { OutcomeView, LiveReport } from "../../../jobs/results.ts";
import type { State } from "../../../jobs/state.ts";
import type { ExecutionView } from "../../../jobs/views.ts";
import { limits } from "../../../limits.ts";
import type { System, Timer } from "../../../system.ts";

const FRAME = "progress";
const STEP_SUFFIX = " step";

type Kept = { readonly report: LiveReport; readonly seen: string; readonly isOwn: boolean };

export class ProgressBoard {
  /** Sends a message to all other members. */
  broadcast: ((message: readonly unknown[]) => void) | undefined;
  private readonly state: State;
  private readonly system: Pick<System, "after">;
  /** The latest report for each `keyOf`. The least recently updated comes first. */
  private readonly kept = new Map<string, Kept>();
  private readonly unsent = new Set<string>();
  private timer: Timer | undefined;

  constructor(state: State, system: Pick<System, "after">) {
    this.state = state;
    this.system = system;
  }

  of(executionId: string): Pick<OutcomeView, "progress" | "seen"> | undefined {
    const kept = this.kept.get(executionId);
    return kept && "text" in kept.report && this.slotOf(kept.report) !== 0 ? { progress: kept.report.text, seen: kept.seen } : undefined;
  }

  withStep(run: ExecutionView): ExecutionView {
    const report = run.endAtMs === undefined ? this.kept.get(run.executionId + STEP_SUFFIX)?.report : undefined;
    if (report === undefined || !("step" in report) || report.step === null || this.slotOf(report) === 0) return run;
    return { ...run, currentStep: { name: report.step.name, startedAtMs: Math.max(report.step.startedAtMs, run.startAtMs ?? 0) } };
  }

  /** Takes a report from this node's handlers or workers. */
  report(report: LiveReport): void {
    if (this.keep(report, true)) this.share(keyOf(report));
  }

  /** Handles a peer's message. Returns false if it isn't about progress. */
  take(message: readonly unknown[]): boolean {
    if (message[0] !== FRAME) return false;
    for (const report of JSON.parse(String(message[1])) as LiveReport[]) this.keep(report, false);
    return true;
  }

  /** Resends this node's own reports, so that a member that has just connected receives them too. */
  shareAgain(): void {
    for (const [key, { isOwn }] of this.kept) if (isOwn) this.share(key);
  }

  /** Returns the slot in `state.live` of the attempt that sent this report, or 0 if that attempt isn't running. */
  private slotOf({ executionId, token }: LiveReport): number {
    const { state } = this;
    const slot = state.live.find(parseExecutionId(state.idSpace, executionId) ?? 0);
    return slot !== 0 && state.live.token[slot] === token && state.occupies(slot) ? slot : 0;
  }

  private isObsolete(report: LiveReport): boolean {
    return report.token <= this.state.tokenCounter && this.slotOf(report) === 0;
  }

  private keep(report: LiveReport, isOwn: boolean): boolean {
    const { state, kept } = this;
    if (this.isObsolete(report)) return false;
    kept.delete(keyOf(report));
    for (const [key, oldest] of kept) {
      if (kept.size < limits.progressKeptMax && !this.isObsolete(oldest.report)) break;
      kept.delete(key);
      this.unsent.delete(key);
    }
    // Callers send `seen` back to say which report they already have. It is derived from the report alone, so it is valid on any member.
    kept.set(keyOf(report), { report, isOwn, seen: "text" in report ? `${report.token}-${hashText(report.text).toString(36)}` : "" });
    const slot = "text" in report ? this.slotOf(report) : 0;
    if (slot !== 0) state.onRunChange?.(state.live.job[slot] as number);
    return true;
  }

  private share(key: string): void {
    if (this.broadcast === undefined) return;
    this.unsent.add(key);
    if (this.timer === undefined) this.flush();
  }

  private flush(): void {
    const texts: string[] = [];
    let chars = 0;
    for (const key of this.unsent) {
      if (chars >= limits.progressShareMaxChars) break;
      this.unsent.delete(key);
      const kept = this.kept.get(key);
      if (kept?.isOwn !== true || this.isObsolete(kept.report)) continue;
      const text = JSON.stringify(kept.report);
      texts.push(text);
      chars += text.length;
    }
    this.timer = texts.length === 0 ? undefined : this.system.after(limits.progressShareMs, () => this.flush());
    if (texts.length > 0) this.broadcast?.([FRAME, `[${texts.join(",")}]`]);
  }
}

function keyOf(report: LiveReport): string {
  return "step" in report ? report.executionId + STEP_SUFFIX : report.executionId;
}
