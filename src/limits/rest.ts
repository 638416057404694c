// Limits that make an idle node wake up less often and use less memory.

const MIB = 1024 * 1024;

export const restLimits = {
  /** How often a node rechecks values that are already in sync, such as the cluster key and its own resources. */
  settledLookMs: 10_000,
  /** The minimum interval between lease renewal notices. A lease lasts for limits.leaseNodeMs. */
  leaseToldMs: 2_000,
  /** How often a thread checks whether it is idle. It releases memory one to two intervals after its work ends. */
  restingLookMs: 5_000,
  /** A thread counts as idle if it spent this fraction of the last interval waiting. */
  restingShare: 0.97,
  /** A thread counts as idle only if the whole process also used less than this fraction of one CPU. */
  restingProcessBusyShare: 0.1,
  /**
   * An idle thread collects garbage only if its heap usage, including garbage, is below this size. The heap must also have grown by
   * `restingHeapSpareBytes` since the last idle collection.
   */
  restingHeapMaxBytes: 128 * MIB,
  restingHeapSpareBytes: 16 * MIB,
  /** How long a thread must be idle before it also shrinks its heap. */
  restingShrinkMs: 90_000,
  /** After releasing memory, the process must grow by this much before it releases memory again. */
  restingProcessSpareBytes: 24 * MIB,
} as const;
