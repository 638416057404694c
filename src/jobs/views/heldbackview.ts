// The view type for waiting runs in the live statistics.

export type HeldBackView = {
  /** Counts of waiting runs by reason. Undefined while the leader is unreachable. */
  readonly reasons: Readonly<Record<string, number>> | undefined;
  /** The p99 start delay over the last minute, excluding jobs that a limit or a pause may have held back. */
  readonly lateMs: number | undefined;
  /** The number of due jobs that no node can run, and the first few with the reason. */
  readonly stranded: { readonly count: number; readonly jobs: readonly { readonly jobId: string; readonly text: string }[] };
};
