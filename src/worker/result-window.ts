// Limits how many bytes of large results a session has on their way to the log, so that they can't crowd out the link to the leader (H47).

import { limits } from "../limits.ts";

export class ResultWindow {
  /** Both map an execution's sequence number to the size of its result. */
  private readonly sent = new Map<number, number>();
  private readonly waiting = new Map<number, number>();
  private sentBytes = 0;

  /** Whether the result may be sent now. If not, `release` returns it later. */
  admits(sequence: number, bytes: number): boolean {
    if (this.sent.has(sequence)) return true;
    if (this.sentBytes >= limits.resultsInFlightBytes) {
      this.waiting.set(sequence, bytes);
      return false;
    }
    this.waiting.delete(sequence);
    this.sent.set(sequence, bytes);
    this.sentBytes += bytes;
    return true;
  }

  /** Called when a result is settled. Returns the results that may be sent in its place, oldest first. */
  release(sequence: number): number[] {
    this.sentBytes -= this.sent.get(sequence) ?? 0;
    this.sent.delete(sequence);
    this.waiting.delete(sequence);
    const admitted: number[] = [];
    for (const [next, bytes] of this.waiting) {
      if (!this.admits(next, bytes)) break;
      admitted.push(next);
    }
    return admitted;
  }
}
