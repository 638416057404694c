// Limits for container jobs that run as Kubernetes pods.

export const podLimits = {
  /** Longer than an admission webhook may take. */
  kubernetesRequestMs: 35_000,
  kubernetesResponseMaxBytes: 32 * 2 ** 20,
  kubernetesPageSize: 200,
  /** The mean delay before a failed request is repeated. */
  kubernetesRetryMs: 1_000,
  /** The API server ends a watch after this long, so one that stays silent much longer is dead. */
  kubernetesWatchMs: 25_000,

  /** The default for how long a pod may wait for a node, an image or a volume. */
  podStartMs: 600_000,
  /** How often an unchanged pod is judged again, and how long it must wait before its events are read. */
  podPollMs: 3_000,
  /** How long after its grace period a deleted pod counts as lost, if its kubelet hasn't reported. */
  podLostMs: 20_000,
  /** How long an attempt waits for room in a quota before it frees its slot, and the longest delay before it comes back. */
  podQuotaWaitMs: 30_000,
  /** How long a log stream gets to end by itself after the program has exited. */
  podLogEndMs: 3_000,
  /** How long Pawl tries to read the rest of a finished pod's log. */
  podLogRestMs: 15_000,
  /** The interval between sweeps starts at the minimum whenever an attempt ends, and then doubles. */
  podSweepMinMs: 200,
  podSweepMaxMs: 10_000,
  podRemovalsAtOnce: 8,
  /** The CPUs that a Kubernetes worker offers by default. */
  podWorkerCpus: 100_000,
} as const;
