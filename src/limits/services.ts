// Limits for running under a service manager.

export const serviceLimits = {
  /** How many pings (one per limits.coreAskMs) the core thread may miss before the node stops notifying systemd's watchdog. */
  coreLateMax: 2,
  systemdNotifyMs: 10_000,
  /** How long `pawl install --from` waits for the cluster to come up. This applies when enough of its machines are reachable. */
  installCommandMs: 300_000,
  /** How long `pawl install --from` waits for the cluster to come up if its machines are reachable. */
  installWaitMs: 30_000,
  /** A shorter wait, used if too few machines respond. The others may be running behind a firewall that blocks their API. */
  installAloneMs: 5_000,
  /** After its grace period, a worker service gets this much extra time to kill its remaining runs and report them. */
  workerStopMs: 25_000,
  /** How long unattended certificates last. They are renewed once half of this has passed. */
  preparedCertificateDays: 825,
  /** How long `pawl token add --ensure` waits for a cluster that is starting. */
  tokenEnsureMs: 120_000,
  /** How long `pawl health` waits for the worker in its container to respond. */
  workerHealthMs: 5_000,
  /** How long the chart's containers wait before they exit and are restarted. It leaves time to restore a backup in one. */
  podWaitMs: 86_400_000,
  /** How long a pod that is scaled away tries to leave the cluster. This and the node's stop must fit into the chart's grace period. */
  podLeaveMs: 80_000,
} as const;
