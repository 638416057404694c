// Sends finished steps to the cluster. Steps that finish in the same turn of the event loop share a batch. Each step is resent until the
// cluster responds or the step's attempt ends.

import type { StepRecord, StepWrite } from "../definition/steps.ts";
import { limits } from "../limits.ts";
import type { System } from "../system.ts";
import type { StepRefusal, StoreVerdict } from "./host.ts";

/** The writes that the cluster refused, or answered with news. `at` is a write's index in its batch. */
export type StoreVerdicts = readonly (NonNullable<StoreVerdict> & { readonly at: number })[];

/** Resolves once the batch is applied. If it rejects or resolves with undefined, the outcome is unknown. */
export type SendSteps<Write = StepWrite> = (writes: readonly Write[]) => Promise<StoreVerdicts | undefined>;

type Waiting<Write> = { readonly write: Write; readonly resolve: (verdict: StoreVerdict) => void };

export const ATTEMPT_OVER: StepRefusal = { code: "stale_token", message: "this attempt is no longer running" };

/** With two batches in flight, the worker and the cluster can work at the same time. Allowing more would only make batches smaller. */
const IN_FLIGHT_MAX = 2;
/** Small enough that a batch fits into any request, frame or log entry, even if every character takes three bytes. */
const BATCH_MAX_CHARS = 131_072;
const RESEND_MS = 100;

export function allRefused(writes: readonly unknown[]): StoreVerdicts {
  return writes.map((_, at) => ({ at, ...ATTEMPT_OVER }));
}

export class StepBatches<Write extends { readonly step?: StepRecord | undefined } = StepWrite> {
  private readonly system: Pick<System, "soon" | "after">;
  private readonly send: SendSteps<Write>;
  private readonly isRunning: (write: Write) => boolean;
  private readonly waiting = new Set<Waiting<Write>>();
  private inFlight = 0;
  private isScheduled = false;

  constructor(system: Pick<System, "soon" | "after">, send: SendSteps<Write>, isRunning: (write: Write) => boolean) {
    this.system = system;
    this.send = send;
    this.isRunning = isRunning;
  }

  store(write: Write): Promise<StoreVerdict> {
    return new Promise((resolve) => {
      this.waiting.add({ write, resolve });
      this.schedule();
    });
  }

  private schedule(): void {
    if (this.isScheduled || this.waiting.size === 0) return;
    this.isScheduled = true;
    this.system.soon(() => {
      this.isScheduled = false;
      while (this.waiting.size > 0 && this.inFlight < IN_FLIGHT_MAX) void this.deliver(this.nextBatch());
    });
  }

  private nextBatch(): Waiting<Write>[] {
    const batch: Waiting<Write>[] = [];
    let chars = 0;
    for (const each of this.waiting) {
      const { step } = each.write;
      if (step !== undefined)
        chars += step.name.length + step.value.length + ("stops" in step ? JSON.stringify(step.stops ?? []).length : 0);
      if (batch.length === limits.takeBatchMax || (batch.length > 0 && chars > BATCH_MAX_CHARS)) {
        // Waits that begin together must share a batch, so that the oldest early signal wins (H40b).
        if (step?.kind === "signal") batch.length = batch.findLastIndex(({ write }) => write.step?.kind !== "signal") + 1 || batch.length;
        break;
      }
      batch.push(each);
    }
    for (const each of batch) this.waiting.delete(each);
    return batch;
  }

  private async deliver(all: readonly Waiting<Write>[]): Promise<void> {
    this.inFlight++;
    for (let batch = this.withoutEnded(all); batch.length > 0; batch = this.withoutEnded(batch)) {
      const verdicts = await this.send(batch.map(({ write }) => write)).catch(() => undefined);
      if (verdicts !== undefined) {
        const byPlace = new Map(verdicts.map((verdict) => [verdict.at, verdict]));
        batch.forEach(({ resolve }, at) => resolve(byPlace.get(at)));
        break;
      }
      await new Promise<void>((resolve) => this.system.after(RESEND_MS, resolve));
    }
    this.inFlight--;
    this.schedule();
  }

  private withoutEnded(batch: readonly Waiting<Write>[]): Waiting<Write>[] {
    return batch.filter(({ write, resolve }) => this.isRunning(write) || resolve(ATTEMPT_OVER));
  }
}
