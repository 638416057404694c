// Whether a login is still valid depends on the user's row and on the state defined here: the cluster's epoch, and the admin sessions that
// have been logged out.

/** The id prefix of a restored or recovered cluster. A brand-new cluster's id never starts with it. */
export const RESTORED_PREFIX = "r-";

export type LoginState = {
  /** This value is included when a login is signed and when a password code is hashed. */
  readonly epoch: string;
  /** The sessions that the admin has logged out of, as raw text. They are stored in a setting because the admin has no user row. */
  readonly adminLogouts: string;
};

/**
 * Returns the epoch, a value that goes into every login's signature. It is normally "", for compatibility. A restored cluster may have lost
 * recent logouts, so it invalidates all old logins by using its id as the epoch. A node that doesn't know its cluster yet uses an epoch
 * that matches no login.
 */
export function epochOf(clusterId: string): string {
  if (clusterId === "") return "unknown";
  return clusterId.startsWith(RESTORED_PREFIX) ? clusterId : "";
}
