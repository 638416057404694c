// Owns: what the attempts of a worker write, on its way to the cluster, which keeps the beginning and the end of each stream (outputs.ts).
// (O1) What comes while the line is busy waits in a store like that of a member: who writes faster than the line carries loses the middle,
//      and not this machine's memory.
// (O2) What an attempt wrote leaves before its result: nobody takes it afterwards.

import { parseExecutionId } from "../../base/token.ts";
import type { System } from "../../system.ts";
import type { OutputSink } from "../executor.ts";
import { OutputStore } from "../outputs.ts";
import type { OutputFrame } from "./messages.ts";

/** An execution of which something waits. */
type Waiting = Pick<OutputFrame, "executionId" | "keepMs">;

export class OutgoingOutputs {
  private readonly system: Pick<System, "soon">;
  private readonly send: (outputs: readonly OutputFrame[], isAnswered: boolean) => void;
  private readonly store = new OutputStore();
  private readonly waiting = new Map<number, Waiting>();
  /** Some are on their way: `left` says when a member has taken them. */
  private isBusy = false;

  constructor(system: Pick<System, "soon">, send: (outputs: readonly OutputFrame[], isAnswered: boolean) => void) {
    this.system = system;
    this.send = send;
  }

  open(executionId: string, attempt: number, keepMs?: number): OutputSink {
    const sequence = parseExecutionId(executionId.split("-", 1)[0] ?? "", executionId) ?? 0;
    let own: Waiting | undefined;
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

  /** A member has taken what was sent last (O1). */
  left(): void {
    this.isBusy = false;
    if (this.waiting.size > 0) this.go();
  }

  /** (O2) */
  ended(sequences: Iterable<number>): void {
    if (this.waiting.size === 0) return;
    const outputs = [...sequences].flatMap((sequence) => this.take(sequence));
    if (outputs.length > 0) this.send(outputs, false);
  }
}
