// The sizes and waits of one run of the `aged` benchmark.

export const PAYLOAD_BYTES = 1_024;

export type Plan = {
  /** The built checkout that is measured. */
  readonly build: string;
  readonly jobs: number;
  readonly deadLetters: number;
  /** How long a node gets to come to rest, and the least that it gets to free an expired day's space. */
  readonly patienceMs: number;
  /** How long a node gets for compactions after a load. With 0, nothing waits for background work, and nothing restarts. */
  readonly settleMs: number;
};
