// Owns: the bounds of a node that a service manager runs.

export const serviceLimits = {
  /** Asks that the core thread leaves unanswered, one each limits.coreAskMs, before systemd is not told any more that the node lives. */
  coreLateMax: 2,
  /** How long one message to systemd may take. */
  systemdNotifyMs: 10_000,
  /** How long `pawl install` waits for a command, such as `systemctl start`. */
  installCommandMs: 300_000,
  /** How long `pawl install --from` waits for a cluster whose machines answer. */
  installWaitMs: 30_000,
  /** How long it waits if too few of them answer: a firewall may block only their API. */
  installAloneMs: 5_000,
  /** How long a worker service gets to stop beyond its grace, to kill what still runs and report it. */
  workerStopMs: 25_000,
} as const;
