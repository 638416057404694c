// Uploads a worker's output to the cluster, which keeps the head and tail of each stream.
// (O1) While the connection is busy, output waits in a bounded store. A job that writes too fast loses the middle of its output instead of
//      exhausting memory.
// (O2) An attempt's output is sent before its result, because after that the cluster accepts only what commands left running write.

import { parseExecutionId } from "../../base/token.ts";
import type { System } from "../../system.ts";
import type { OutputSink } from "../executor.ts";
import { OutputStore } from "../outputs.ts";
import type { OutputFrame } from "./messages.ts";

type PendingOutput = Pick<OutputFrame, "executionId" | "keepMs">;

export class OutputUploader {
  private readonly system: Pick<System, "soon">;
  private readonly send: (outputs: readonly OutputFrame[], wantsAck: boolean) => void;
  private readonly store = new OutputStore();
  private readonly waiting = new Map<number, PendingOutput>();
  /** True while a batch of output awaits acknowledgement. `left()` clears the flag. */
  private isBusy = false;

  constructor(system: Pick<System, "soon">, send: (outputs: readonly OutputFrame[], wantsAck: boolean) => void) {
    this.system = system;
    this.send = send;
  }

  open(executionId: string, attempt: number, keepMs?: number): OutputSink {
    const sequence = parseExecutionId(executionId.split("-", 1)[0] ?? "", executionId) ?? 0;
    let own: PendingOutput | undefined;
    let sink = this.store.open(executionId, attempt);
    return {
      write: (stream, data) => {
        if (own === undefined || this.waiting.get(sequence) !== own) {
          own = this.waiting.get(sequence) ?? { executionId, ...(keepMs !== undefined && { keepMs }) };
          this.waiting.set(sequence, own);
          sink = this.store.open(executionId, attempt);
        }
        sink.write(stream, data);
        this.go();
      },
    };
  }

  private go(): void {
    if (this.isBusy) return;
    this.isBusy = true;
    this.system.soon(() => {
      const outputs = [...this.waiting.keys()].flatMap((sequence) => this.take(sequence));
      if (outputs.length > 0) this.send(outputs, true);
      else this.isBusy = false;
    });
  }

  private take(sequence: number): OutputFrame[] {
    const waiting = this.waiting.get(sequence);
    this.waiting.delete(sequence);
    if (waiting === undefined) return [];
    return this.store.take(waiting.executionId).map((written) => ({ kind: "output", ...waiting, ...written }));
  }

  /** Called when a member has acknowledged the last batch (O1). */
  left(): void {
    this.isBusy = false;
    if (this.waiting.size > 0) this.go();
  }

  /** Flushes the output of finished attempts ahead of their results (O2). */
  ended(sequences: Iterable<number>): void {
    if (this.waiting.size === 0) return;
    const outputs = [...sequences].flatMap((sequence) => this.take(sequence));
    if (outputs.length > 0) this.send(outputs, false);
  }
}
