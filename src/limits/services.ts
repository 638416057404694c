// Limits for running under a service manager.

export const serviceLimits = {
  /** How many pings (one per limits.coreAskMs) the core thread may miss before the node stops notifying systemd's watchdog. */
  coreLateMax: 2,
  systemdNotifyMs: 10_000,
  /** How long `pawl install` waits for a command, such as `systemctl start`. */
  installCommandMs: 300_000,
  /** How long `pawl install --from` waits for the cluster to come up if its machines are reachable. */
  installWaitMs: 30_000,
  /** The shorter wait that applies if too few machines respond. They may still be up, behind a firewall that blocks their API. */
  installAloneMs: 5_000,
  /** Extra time after a worker service's grace period, to kill and report its remaining runs. */
  workerStopMs: 25_000,
} as const;
