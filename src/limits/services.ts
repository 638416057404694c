// Limits for running under a service manager.

export const serviceLimits = {
  /** How many pings (one per limits.coreAskMs) the core thread may miss before the node stops notifying systemd's watchdog. */
  coreLateMax: 2,
  /** An embedded node's backoff between restarts. It starts over once a node has lasted for the longest delay. */
  restartMinMs: 500,
  restartMaxMs: 30_000,
  /** How long a failed embedded node waits for its last writes and handlers to end. */
  discardMaxMs: 600_000,
  /** When `createNode` says what it is waiting for. */
  waitReportFirstMs: 5_000,
  waitReportEveryMs: 60_000,
  systemdNotifyMs: 10_000,
  /** The timeout for each system command that the installer runs. */
  installCommandMs: 300_000,
  /** How long `pawl install --from` waits for the cluster to come up if its machines are reachable. */
  installWaitMs: 30_000,
  /** A shorter wait, used if too few machines respond. The others may be running behind a firewall that blocks their API. */
  installAloneMs: 5_000,
  /** How long `pawl cluster deploy` waits for a leader, or for a member to come up. */
  deployWaitMs: 60_000,
  /** How long it waits for an upload, a command on a machine, or a member that is catching up. */
  deployStepMs: 1_800_000,
  /** After waiting this long, it prints what it is waiting for, and polls less often. */
  deployQuietMs: 5_000,
  deploySlowPollMs: 2_000,
  deployOutputMaxChars: 4_000_000,
  /** After its grace period, a worker service gets this much extra time to stop its remaining runs and report them. */
  workerStopMs: 35_000,
  /** The same for a member, which also writes a checkpoint. */
  memberStopMs: 35_000,
  /**
   * The lifetime of automatically issued certificates, such as those from `pawl cluster prepare`. They are due for renewal halfway through
   * their lifetime.
   */
  preparedCertificateDays: 825,
  /** How long `pawl token add --ensure` waits for a cluster that is starting. */
  tokenEnsureMs: 120_000,
  /** How long `pawl health` waits for the worker in its container to respond. */
  workerHealthMs: 5_000,
  /**
   * How long a container in the Helm chart keeps retrying a blocked step before it exits and is restarted. The wait is long so that an
   * operator has time to restore a backup inside the container.
   */
  podWaitMs: 86_400_000,
  /**
   * After a scale-down, a pod that is being removed tries for this long to leave the cluster, besides waiting for its runs. The Helm
   * chart's termination grace period must cover both, and the node's shutdown.
   */
  podLeaveMs: 70_000,
} as const;
