// Owns: what decides whether a login counts, besides its user's row: the cluster that it was made for, and the admin's logouts.

/** Begins the id of a cluster that was restored or recovered from another one. No founder draws such an id. */
export const RESTORED_PREFIX = "r-";

export type LoginState = {
  /** Goes into the signature of every login and the hash of every password code. */
  readonly epoch: string;
  /** The setting that lists the admin's ended sessions, as stored. The admin has no row. */
  readonly adminLogouts: string;
};

/**
 * A restored cluster can have all the keys of the old one and lack its logouts, so it signs under its own id. Other clusters sign without
 * one, as released versions do. A node that doesn't know its cluster yet accepts the logins of neither.
 */
export function epochOf(clusterId: string): string {
  if (clusterId === "") return "unknown";
  return clusterId.startsWith(RESTORED_PREFIX) ? clusterId : "";
}
