// The errors of recently retried attempts, keyed by fencing token. They are kept here because the state holds only a run's last error. Like
// events, they aren't replicated: a node knows only the errors from log entries that it has applied since it started.

import { limits } from "../../limits.ts";

export class AttemptErrors {
  // Errors are kept in two generations and evicted a generation at a time, so eviction costs nothing per attempt.
  private newer = new Map<number, string>();
  private older = new Map<number, string>();

  add(token: number, error: string): void {
    if (this.newer.size >= limits.attemptErrorsPerGeneration) [this.older, this.newer] = [this.newer, new Map<number, string>()];
    this.newer.set(token, error);
  }

  of(token: number): string | undefined {
    return this.newer.get(token) ?? this.older.get(token);
  }
}
