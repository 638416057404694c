// Limits for credentials, passwords, sessions and request rates.

import { DAY_MS, MINUTE_MS } from "../base/duration.ts";

export const accessLimits = {
  /** How many `pawl dashboard` sign-in codes a node remembers. */
  signInCodesMax: 4_096,
  /**
   * How many sign-in codes one principal can request from a node per hour. Every code is audited, so without this limit a viewer could
   * flood the audit log.
   */
  signInCodesPerHourMax: 60,
  signInCodeMinutes: 10,
  loginMs: 30 * DAY_MS,
  browserLoginMs: 12 * 60 * MINUTE_MS,
  userCodeMs: 60 * MINUTE_MS,
  tokenDefaultMs: 365 * DAY_MS,
  tokenMaxMs: 3_650 * DAY_MS,
  /** We remember up to this many logged-out sessions per user, until they expire. Beyond that, all of the user's sessions end. */
  endedLoginsMax: 16,

  /** OIDC: the default `session_max`, and the time allowed to finish a login at the provider. */
  companySessionDefaultMs: 60 * MINUTE_MS,
  companyPendingMs: 10 * MINUTE_MS,
  /**
   * How many pending logins a browser may have, and how long each login's return path may be. Each login has a cookie, and all of them must
   * fit in a request's headers.
   */
  companyPendingCookiesMax: 8,
  companyBackMaxChars: 512,
  /** Limits for OIDC login steps: the timeout, the number that can run at once, and the size of the provider's response. */
  companyProviderMs: 8_000,
  companyStepsMax: 64,
  companyAnswerMaxBytes: 1_048_576,
  /**
   * Each node rate-limits OIDC login steps per client address. Anyone can start a step, and each one sends two to four requests to the
   * provider.
   */
  companyStepsPerSecond: 50,
  /** How many users OIDC logins may create. It is lower than `principalsMax`, to leave room for tokens and group mappings. */
  companyUsersMax: 9_000,
  companyClockSkewMs: MINUTE_MS,
  /** The maximum number of OIDC groups per user. Groups that aren't mapped to a role don't count toward this limit. */
  companyGroupsMax: 200,
  groupNameMaxChars: 256,

  principalsMax: 10_000,
  grantsMax: 64,
  secretsMax: 10_000,
  /** If a principal repeats an action more than this many times in a minute, the extra repeats share one audit record. */
  auditWholePerMinute: 20,
  auditRecordsMax: 100_000,

  passwordMinChars: 10,
  passwordMaxChars: 256,
  /** How many password checks may wait in the queue. Each check takes a few tenths of a second. */
  passwordsWaitingMax: 8,
  /** How long a queued password check may wait for idle CPU time. On an idle CPU, even a full queue drains faster than this. */
  passwordPatienceMs: 3_000,
  /**
   * Backoff starts after this many failed logins from one address, either for one name or in total. Failures are forgotten after
   * `wrongForgottenMs`.
   */
  wrongPerNameMax: 5,
  wrongPerAddressMax: 50,
  wrongForgottenMs: 15 * MINUTE_MS,
  backOffMinMs: 1_000,
  backOffMaxMs: 15 * MINUTE_MS,
  /** Failed logins are counted for at most this many names and addresses. */
  wrongSourcesMax: 16_384,
  /** Rejected credentials are logged for at most this many addresses per minute. */
  refusedSourcesToldMax: 100,

  /** How often the admin token is reloaded, and how often open streams are reauthorized. */
  adminTokenLookMs: 2_000,
  heldLookMs: 500,
  /** When the admin takes a backup, we wait up to this long for the audit record to be written. */
  recordPatienceMs: 2_000,
  /** A token may send this many seconds' worth of requests in a single burst. */
  rateBurstSeconds: 2,
  rateMax: 100_000,
} as const;
