// The state that a login's validity depends on, besides the user's row: the cluster's epoch and the admin's logouts.

/** The id prefix of a restored or recovered cluster. A brand-new cluster's id never starts with it. */
export const RESTORED_PREFIX = "r-";

export type LoginState = {
  /** Goes into the signature of every login and the hash of every password code. */
  readonly epoch: string;
  /** The setting that lists the admin's ended sessions, as stored. The admin has no row. */
  readonly adminLogouts: string;
};

/**
 * A restored cluster may have the old cluster's keys but not its logouts, so it adds its own id to login signatures. Other clusters add
 * nothing, like released versions. A node that doesn't know its cluster yet accepts neither kind.
 */
export function epochOf(clusterId: string): string {
  if (clusterId === "") return "unknown";
  return clusterId.startsWith(RESTORED_PREFIX) ? clusterId : "";
}
