// Owns: the shape in which the live figures report runs that wait.

export type HeldBackView = {
  /** How many runs wait, by what they wait for. Undefined while the leader isn't heard. */
  readonly reasons: Readonly<Record<string, number>> | undefined;
  /** The 99th percentile of the last minute, without jobs that a limit or a pause may have held back. */
  readonly lateMs: number | undefined;
  /** Jobs that are due with no node that can run them, and the first few with the reason. */
  readonly stranded: { readonly count: number; readonly jobs: readonly { readonly jobId: string; readonly text: string }[] };
};
