// Owns: what is spared where nothing happens: wakes, and memory that a thread gives back. Part of `limits`.

const MIB = 1024 * 1024;

export const restLimits = {
  /** How often a node makes sure of what it was told of, or has told, when that changed. */
  settledLookMs: 10_000,
  /** A node hears no more often that its lease was renewed, which lasts for limits.leaseNodeMs. */
  leaseToldMs: 2_000,
  /** How often a thread checks whether it has rested. It gives memory back between one and two such periods after its work ends. */
  restingLookMs: 5_000,
  /** Of the time since the last look. */
  restingShare: 0.97,
  /** And the whole process has used less than this share of one processor. */
  restingProcessBusyShare: 0.1,
  /** A larger heap is left alone, and one with less to spare. */
  restingHeapMaxBytes: 64 * MIB,
  restingHeapSpareBytes: 16 * MIB,
  /** By so much the whole process has grown since it last gave back. */
  restingProcessSpareBytes: 24 * MIB,
} as const;
