// Owns: the table of all settings: their path, kind, bounds and example. Flags and variables are derived from it, and
// cluster.example.toml is tested against it. Reading them is src/config/config.ts.
// (K1) A setting that is not in this table does not exist: an unknown key of the file is refused.

import { isAbsolute } from "node:path";
import { parseMailAddress } from "../base/mailaddress.ts";
import { NEWEST_STATE_VERSION, OLDEST_SERVED_STATE_VERSION } from "../base/state-versions.ts";
import { limits } from "../limits.ts";
import { isCidr, parseAddress } from "./address.ts";
import { dashboardUrlIn, isTimeZone } from "./alerts.ts";
import { isCapability } from "./capabilities.ts";
import { isIssuer, isLoginOrigin, isProxyUrl, isTokenUrl, sessionMsIn } from "./loginvalues.ts";
import { parseMailServer } from "./mailserver.ts";

export type KeyKind = "text" | "integer" | "boolean" | "list" | "members" | "plugins";

export type KeySpec = {
  readonly path: string;
  readonly kind: KeyKind;
  /** Completes "expected ...". */
  readonly expected: string;
  /** A good value as a flag or variable carries it, and as the file does. */
  readonly example: string;
  readonly toml: string;
  readonly describe: string;
  /** A refusal does not repeat its value. */
  readonly isSecret?: true;
  /** It has no flag and no key in the file, because an older release refuses those, but ignores an unknown environment variable. */
  readonly isEnvOnly?: true | undefined;
  /** Whether a value of the right kind is acceptable; for lists, each element. */
  readonly accepts: (value: string | number | boolean) => boolean;
};

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;
export const nameExpected = "1 to 63 letters, digits, '.', '_' or '-', starting with a letter or digit";
export const logLevels = ["trace", "debug", "info", "warn", "error", "fatal", "silent"] as const;
export type LogLevel = (typeof logLevels)[number];

export function isName(value: unknown): boolean {
  return typeof value === "string" && NAME.test(value);
}

const filled = (value: unknown): boolean => typeof value === "string" && value.trim() !== "" && !value.includes("\0");
const listens = (value: unknown): boolean => typeof value === "string" && parseAddress(value, 0) !== undefined;
const dials = (value: unknown): boolean => typeof value === "string" && parseAddress(value) !== undefined;
const between = (low: number, high: number) => (value: unknown): boolean =>
  typeof value === "number" && Number.isInteger(value) && value >= low && value <= high;

function key(path: string, kind: KeyKind, expected: string, example: string, describe: string, accepts: KeySpec["accepts"]): KeySpec {
  const list = example.split(",").map((part) => JSON.stringify(part)).join(", ");
  const toml = kind === "text" ? JSON.stringify(example) : kind === "list" ? `[${list}]` : example;
  return { path, kind, expected, example, toml, describe, accepts };
}

export const keys = {
  nodeId: key("node.id", "text", nameExpected, "node-a", "name of this node; must be one of the members", isName),
  dataDir: key("node.data_dir", "text", "a path", "./data/node-a", "this node's data directory", filled),
  ownSettings: key(
    "node.own_settings", "list", "names of settings", "http.allow_addresses",
    "settings that differ from the other members' on purpose, and so cause no warning",
    (value): boolean => allKeys.some(({ path }) => path === value),
  ),
  graceSeconds: key(
    "node.grace_seconds", "integer", `an integer from 0 to ${limits.workerGraceMaxMs / 1_000}`, "90",
    "how long a stopping node waits for its runs; default 10. Its service or container must allow 35 seconds more to stop",
    between(0, limits.workerGraceMaxMs / 1_000),
  ),
  apiListen: key("api.listen", "text", "host:port", "127.0.0.1:7500", "address that the HTTP API listens on", listens),
  peerListen: key("peer.listen", "text", "host:port", "127.0.0.1:7600", "address to listen on for other nodes", dials),
  clusterName: key("cluster.name", "text", nameExpected, "production", "name of the cluster", isName),
  shards: key("cluster.shards", "integer", "1 (multiple shards aren't supported)", "1", "number of shards; must be 1", between(1, 1)),
  members: key("cluster.members", "members", "id=peer/api,...", "a=10.0.0.1:7600/10.0.0.1:7500", "members, as id=peer/api,...", filled),
  join: key(
    "cluster.join", "boolean", "true or false", "false",
    "join a running cluster through the listed members, if the data directory is new", (value) => typeof value === "boolean",
  ),
  maxStateVersion: {
    ...key(
      "cluster.max_state_version", "integer", `a state version from ${OLDEST_SERVED_STATE_VERSION} to ${NEWEST_STATE_VERSION}`, "8",
      "holds the data format at this state version, so that you can roll back an upgrade; default: no hold",
      // A lower hold gets a refusal of its own.
      between(1, NEWEST_STATE_VERSION),
    ),
    isEnvOnly: true,
  },
  adminTokenFile: key("auth.admin_token_file", "text", "a path", "./admin.token", "file with the admin token", filled),
  slots: key(
    "worker.slots", "integer", `an integer from 1 to ${limits.slotsMax}`, "100", "how many runs this node handles at once; default 100",
    between(1, limits.slotsMax),
  ),
  tags: key("worker.tags", "list", nameExpected, "gpu,eu", "tags of this node, for placement", isName),
  cpu: key(
    "worker.cpu", "integer", "an integer from 1 to 1024", "8",
    "processors for jobs that declare `resources`; default: all", between(1, 1_024),
  ),
  memoryMb: key(
    "worker.memory_mb", "integer", `an integer from 1 to ${limits.memoryMaxMib}`, "16384",
    "memory in MiB for jobs that declare `resources`; default: 80% of the machine's", between(1, limits.memoryMaxMib),
  ),
  outputMib: key(
    "worker.output_mib", "integer", `0, or an integer from ${limits.outputFilesMinMib} to ${limits.outputFilesMaxMib}`, "1024",
    "MiB of disk for runs' output, oldest deleted first; 0 uses memory only; default 1024",
    (value) => value === 0 || between(limits.outputFilesMinMib, limits.outputFilesMaxMib)(value),
  ),
  allowAddresses: key(
    "http.allow_addresses", "list", "networks as CIDR", "10.0.0.0/8", "non-public networks that HTTP jobs may reach; default: none",
    (value) => typeof value === "string" && isCidr(value),
  ),
  refuseAddresses: key(
    "http.refuse_addresses", "list", "networks as CIDR", "10.0.0.0/24",
    "networks that HTTP jobs must not reach, even if public or in `http.allow_addresses`",
    (value) => typeof value === "string" && isCidr(value),
  ),
  httpCaFile: key(
    "http.ca_file", "text", "a path", "./company-ca.pem",
    "extra CAs (PEM) that HTTP and email jobs trust, besides those of the system and Node.js",
    filled,
  ),
  dashboard: key(
    "api.dashboard", "boolean", "true or false", "true", "serve the dashboard at the API's address; default true",
    (value) => typeof value === "boolean",
  ),
  trustedProxies: key(
    "api.trusted_proxies", "list", "IP addresses, or networks as CIDR", "10.0.0.9",
    "proxies whose X-Forwarded-For header names the caller; default: none",
    (value) => typeof value === "string" && isCidr(value.includes("/") ? value : `${value}/32`),
  ),
  shellEnabled: key(
    "shell.enabled", "boolean", "true or false", "false", "allow shell jobs on this node; default false",
    (value) => typeof value === "boolean",
  ),
  shellUser: key(
    "shell.user", "text", "a user name", "pawl-jobs",
    "user that shell jobs run as, isolated from the node's files; default: the node's user",
    (value) => typeof value === "string" && /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,63}$/.test(value),
  ),
  containerEnabled: key(
    "container.enabled", "boolean", "true or false", "false", "allow container jobs on this node; default false",
    (value) => typeof value === "boolean",
  ),
  containerSocket: key(
    "container.socket", "text", "an absolute path", "/run/podman/podman.sock",
    "Docker or Podman socket; default: its usual path", (value) => typeof value === "string" && isAbsolute(value) && filled(value),
  ),
  containerMounts: key(
    "container.mounts", "list", "absolute paths", "/srv/jobs",
    "folders that container jobs may mount, including subfolders, and named volumes as /volume:NAME; default: none",
    (value) => typeof value === "string" && isAbsolute(value) && filled(value),
  ),
  containerCapabilities: key(
    "container.capabilities", "list", "Linux capabilities", "CHOWN",
    "Linux capabilities that containers get; default: none", isCapability,
  ),
  emailUrl: {
    ...key(
      "email.url", "text", "smtp://user:password@host:port or smtps://...", "smtp://pawl:secret@mail.example.com:587",
      "mail server for email jobs; with a password, best set in the environment", (value) => parseMailServer(String(value)) !== undefined,
    ),
    isSecret: true,
  },
  emailFrom: key(
    "email.from", "text", "an email address", "pawl@example.com", "sender of email jobs",
    (value) => parseMailAddress(String(value)) !== undefined,
  ),
  emailOauthTokenUrl: key(
    "email.oauth_token_url", "text", "an https URL", "https://login.example.com/token",
    "token endpoint, to log in to the mail server with OAuth", (value) => isTokenUrl(String(value)),
  ),
  emailOauthClientId: key("email.oauth_client_id", "text", "a string", "pawl", "OAuth client id for the mail server", filled),
  emailOauthClientSecret: {
    ...key("email.oauth_client_secret", "text", "a string", "secret", "that client's secret; best set in the environment", filled),
    isSecret: true,
  },
  emailOauthRefreshToken: {
    ...key(
      "email.oauth_refresh_token", "text", "a string", "token",
      "refresh token; without one, Pawl uses the client credentials grant; best set in the environment", filled,
    ),
    isSecret: true,
  },
  emailOauthScope: key(
    "email.oauth_scope", "text", "a string", "https://outlook.office365.com/.default", "scope of the access token; default: none", filled,
  ),
  emailOauthUser: key(
    "email.oauth_user", "text", "a user name", "pawl@example.com", "mailbox to log in to with OAuth; default: the address in `email.from`",
    (value) => /^[^\s\p{Cc}]+$/u.test(String(value)),
  ),
  emailInbox: key(
    "email.inbox", "text", "a path", "./inbox",
    "for development: a folder that catches email instead of sending it, unless `email.url` is set", filled,
  ),
  alertsOutput: key(
    "alerts.include_output", "boolean", "true or false", "true",
    "include a failed run's last lines of output in alerts, unless any member says false; default true",
    (value) => typeof value === "boolean",
  ),
  alertsDashboardUrl: key(
    "alerts.dashboard_url", "text", `an http(s) URL of up to ${limits.dashboardUrlMaxChars} characters, without a login or query`,
    "https://pawl.example.com", "dashboard address for links in alerts; default: this node's `api` in `cluster.members`",
    (value) => dashboardUrlIn(String(value)) !== undefined,
  ),
  alertsTimezone: key(
    "alerts.timezone", "text", "an IANA time zone", "Europe/Berlin", "time zone for times in alerts; default: the machine's",
    (value) => isTimeZone(String(value)),
  ),
  loginIssuer: key(
    "login.issuer", "text", "an https URL, without /.well-known/...", "https://login.example.com",
    "issuer of your OpenID Connect provider; turns company login on", (value) => isIssuer(String(value)),
  ),
  loginClientId: key("login.client_id", "text", "a string", "pawl", "Pawl's client id at the provider", filled),
  loginClientSecret: {
    ...key("login.client_secret", "text", "a string", "secret", "the client's secret, if it has one; best set in the environment", filled),
    isSecret: true,
  },
  loginDeviceClientId: key(
    "login.device_client_id", "text", "a string", "pawl-cli", "client id for logins by code (SSH); default: the client above", filled,
  ),
  loginDeviceClientSecret: {
    ...key("login.device_client_secret", "text", "a string", "secret", "secret of `login.device_client_id`, if it has one", filled),
    isSecret: true,
  },
  loginDashboardUrl: key(
    "login.dashboard_url", "text", "an https URL without a path", "https://pawl.example.com",
    "dashboard address registered with the provider; default: `alerts.dashboard_url`", (value) => isLoginOrigin(String(value)),
  ),
  loginSessionMax: key(
    "login.session_max", "text", "minutes or hours, from 1m to 12h", "1h", "how long a company login lasts; default 1h",
    (value) => sessionMsIn(String(value)) !== undefined,
  ),
  loginGroupsClaim: key("login.groups_claim", "text", "a claim", "groups", "claim that lists a user's groups; a.b if nested", filled),
  loginNameClaim: key(
    "login.name_claim", "text", "a claim", "email", "claim that names a new user; default: `preferred_username`, then `email`", filled,
  ),
  loginScopes: key(
    "login.scopes", "list", "scopes other than offline_access", "profile,email,groups",
    "scopes besides `openid`; default: `profile`, `email`, and `groups` if the provider offers it",
    (value) => typeof value === "string" && /^[!-~]+$/.test(value) && value !== "offline_access",
  ),
  loginProxy: {
    ...key(
      "login.proxy", "text", "an http(s) URL", "http://proxy.example.com:3128", "proxy for requests to the provider",
      (value) => isProxyUrl(String(value)),
    ),
    isSecret: true,
  },
  loginCaFile: key("login.ca_file", "text", "a path", "./company-ca.pem", "private CA of the provider or the proxy", filled),
  backupFolders: key(
    "backup.folders", "list", "absolute paths", "/var/backups/pawl",
    "folders that scheduled backups may go to, including subfolders; default: none",
    (value) => typeof value === "string" && isAbsolute(value) && !/\p{Cc}/u.test(value),
  ),
  backupAllowAddresses: key(
    "backup.allow_addresses", "list", "networks as CIDR", "10.0.5.0/24",
    "non-public networks that scheduled backups may reach, besides `http.allow_addresses`; default: none",
    (value) => typeof value === "string" && isCidr(value),
  ),
  retentionDays: key(
    "history.retention_days", "integer", `an integer from 1 to ${limits.historyRetentionMaxDays}`, "30",
    "days to keep finished runs and finished jobs; the longest that any member sets applies; default 30",
    between(1, limits.historyRetentionMaxDays),
  ),
  logKeepMib: key(
    "storage.log_keep_mib", "integer", `an integer from 1 to ${limits.logKeepMaxMib}`, "64",
    "MiB of log to keep, for up to two days, for members that fall behind; then they get a snapshot; default 64, less on a tiny disk",
    between(1, limits.logKeepMaxMib),
  ),
  logMemoryMib: key(
    "storage.log_memory_mib", "integer", `an integer from ${limits.logMemoryMinMib} to ${limits.logKeepMaxMib}`, "128",
    "MiB of log to keep in memory; less means more disk writes; default: 1/16 of the machine's memory, up to 128, less on a tiny disk",
    between(limits.logMemoryMinMib, limits.logKeepMaxMib),
  ),
  jobCapacity: key(
    "storage.job_capacity", "integer", `an integer from ${limits.jobsMax} to ${limits.jobsGrownMax}`, "10000000",
    "number of jobs this node reserves room for; raise it on every member before `pawl cluster grow`",
    between(limits.jobsMax, limits.jobsGrownMax),
  ),
  logLevel: key(
    "log.level", "text", `one of ${logLevels.join(", ")}`, "info", "log level; default info",
    (value) => logLevels.some((level) => level === value),
  ),
  plugins: key("plugins", "plugins", "type=module,...", "report=./report.js", "plugins, as type=module,...", filled),
} as const satisfies Record<string, KeySpec>;

export const allKeys: readonly KeySpec[] = Object.values(keys);

/** Fields of the arrays of tables. */
export const memberFields = ["id", "peer", "api"] as const;
export const pluginFields = ["type", "module"] as const;

/** Keys of each table of the file, "" being its top: what may stand in it (K1). */
export function keysOfTable(table: string): string[] {
  if (table === keys.members.path) return [...memberFields];
  if (table === keys.plugins.path) return [...pluginFields];
  const inside = allKeys.map(({ path }) => path.split(".")).filter((parts) => table === "" || parts[0] === table);
  return [...new Set(inside.map((parts) => (table === "" ? parts[0] : parts[1]) as string))];
}
