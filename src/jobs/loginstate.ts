// The state that a login's validity depends on, besides the user's row: the cluster's epoch and the admin's logouts.

/** The id prefix of a restored or recovered cluster. A brand-new cluster's id never starts with it. */
export const RESTORED_PREFIX = "r-";

export type LoginState = {
  /** Goes into the signature of every login and the hash of every password code. */
  readonly epoch: string;
  /** The raw value of the setting that lists the admin's ended sessions. They are kept there because the admin has no user row. */
  readonly adminLogouts: string;
};

/**
 * Returns the epoch for login signatures. A restored cluster uses its id, as it may have the old cluster's keys but not its logouts. Other
 * clusters use "", as released versions do. A node that doesn't know its cluster yet uses an epoch that matches no login.
 */
export function epochOf(clusterId: string): string {
  if (clusterId === "") return "unknown";
  return clusterId.startsWith(RESTORED_PREFIX) ? clusterId : "";
}
