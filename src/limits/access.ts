// Owns: the bounds of who may come in: credentials, passwords, sessions, rates. Part of `limits`.

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

export const accessLimits = {
  /** Codes of `pawl dashboard` that a node remembers. */
  signInCodesMax: 4_096,
  /** Of one user or token at one node. Each is an audit record, and a viewer must not be able to push out the others. */
  signInCodesPerHourMax: 60,
  signInCodeMinutes: 10,
  /** Of the command line, of a browser, and of a code that is good for one new password. */
  loginMs: 30 * DAY_MS,
  browserLoginMs: 12 * 60 * MINUTE_MS,
  userCodeMs: 60 * MINUTE_MS,
  tokenDefaultMs: 365 * DAY_MS,
  tokenMaxMs: 3_650 * DAY_MS,
  /** Of one user: logins that were ended before their time, each remembered until then. One more ends all of them. */
  endedLoginsMax: 16,

  /** Company login: the default of `session_max`, and the time to finish a login at the provider. */
  companySessionDefaultMs: 60 * MINUTE_MS,
  companyPendingMs: 10 * MINUTE_MS,
  /** Unfinished logins of one browser, and the path that each returns to. Together they must fit into a request's headers. */
  companyPendingCookiesMax: 8,
  companyBackMaxChars: 512,
  /** For all requests to the provider in one step of a login; steps at the same time; the size of one answer. */
  companyProviderMs: 8_000,
  companyStepsMax: 64,
  companyAnswerMaxBytes: 1_048_576,
  /** Steps from one address at one node. Anybody can start one, and each is two to four requests to the provider. */
  companyStepsPerSecond: 50,
  /** Logins create users without an admin, so they leave part of `principalsMax` for tokens and mappings. */
  companyUsersMax: 9_000,
  companyClockSkewMs: MINUTE_MS,
  /** Mapped groups of one person. Groups that aren't mapped don't count. */
  companyGroupsMax: 200,
  groupNameMaxChars: 256,

  /** Users and tokens, grants of one, and secrets. */
  principalsMax: 10_000,
  grantsMax: 64,
  secretsMax: 10_000,
  /** Records of the same change by the same one; others of that minute are counted in one. */
  auditWholePerMinute: 20,
  /** Of each book. */
  auditRecordsMax: 100_000,

  passwordMinChars: 10,
  passwordMaxChars: 256,
  /** Passwords that wait to be looked at, each for a few tenths of a second. */
  passwordsWaitingMax: 8,
  /** How long one of several may wait for processor time that nothing else wants: longer than all of them take where there is some. */
  passwordPatienceMs: 3_000,
  /** Wrong ones for one name from one address, and from one address for any, before it is told to wait; and how long they count. */
  wrongPerNameMax: 5,
  wrongPerAddressMax: 50,
  wrongForgottenMs: 15 * MINUTE_MS,
  backOffMinMs: 1_000,
  backOffMaxMs: 15 * MINUTE_MS,
  /** Names and addresses whose wrong ones are counted. */
  wrongSourcesMax: 16_384,
  /** Addresses of refused credentials that get a line of the log in one minute. */
  refusedSourcesToldMax: 100,

  /** How soon a new admin's token counts, and how often what is held open for a caller is looked at. */
  adminTokenLookMs: 2_000,
  heldLookMs: 500,
  /** A backup that the admin makes waits no longer than that for its record. */
  recordPatienceMs: 2_000,
  /** In how many seconds' worth of its requests a token may come at once. */
  rateBurstSeconds: 2,
  rateMax: 100_000,
} as const;
