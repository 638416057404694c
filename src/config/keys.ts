// Owns: the table of all settings: their path, kind, bounds and example. Flags and variables are derived from it, and
// cluster.example.toml is tested against it. Reading them is src/config/config.ts.
// (K1) A setting that is not in this table does not exist: an unknown key of the file is refused.

import { isAbsolute } from "node:path";
import { parseMailAddress } from "../base/mailaddress.ts";
import { limits } from "../limits.ts";
import { isCidr, parseAddress } from "./address.ts";
import { dashboardUrlIn, isTimeZone } from "./alerts.ts";
import { isIssuer, isLoginOrigin, isProxyUrl, sessionMsIn } from "./loginvalues.ts";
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
  nodeId: key("node.id", "text", nameExpected, "node-a", "name of this node, one of the members", isName),
  dataDir: key("node.data_dir", "text", "a path", "./data/node-a", "folder of this node's data", filled),
  apiListen: key("api.listen", "text", "host:port", "127.0.0.1:7500", "address of the HTTP API", listens),
  peerListen: key("peer.listen", "text", "host:port", "127.0.0.1:7600", "address for the other nodes", dials),
  clusterName: key("cluster.name", "text", nameExpected, "production", "name of the cluster", isName),
  shards: key("cluster.shards", "integer", "1, more shards do not exist yet", "1", "number of shards, 1", between(1, 1)),
  members: key("cluster.members", "members", "id=peer/api,...", "a=10.0.0.1:7600/10.0.0.1:7500", "members, as id=peer/api,...", filled),
  join: key(
    "cluster.join", "boolean", "true or false", "false",
    "whether a new data directory joins a cluster that runs; members are then whom it asks", (value) => typeof value === "boolean",
  ),
  adminTokenFile: key("auth.admin_token_file", "text", "a path", "./admin.token", "file that holds the admin's bearer token", filled),
  slots: key(
    "worker.slots", "integer", `an integer from 1 to ${limits.slotsMax}`, "100", "executions at the same time",
    between(1, limits.slotsMax),
  ),
  tags: key("worker.tags", "list", nameExpected, "gpu,eu", "tags of this node, for placement", isName),
  cpu: key(
    "worker.cpu", "integer", "an integer from 1 to 1024", "8",
    "processors for jobs that say what they need; those of the machine when absent", between(1, 1_024),
  ),
  memoryMb: key(
    "worker.memory_mb", "integer", `an integer from 1 to ${limits.memoryMaxMib}`, "16384",
    "memory for jobs that say what they need, in MiB; 80 % of the machine's when absent", between(1, limits.memoryMaxMib),
  ),
  outputMib: key(
    "worker.output_mib", "integer", `0, or an integer from ${limits.outputFilesMinMib} to ${limits.outputFilesMaxMib}`, "1024",
    "what executions write is kept on disk up to so many MiB, the oldest goes first; 0: in memory alone",
    (value) => value === 0 || between(limits.outputFilesMinMib, limits.outputFilesMaxMib)(value),
  ),
  allowAddresses: key(
    "http.allow_addresses", "list", "networks as CIDR", "10.0.0.0/8", "networks beyond public ones that http jobs may reach",
    (value) => typeof value === "string" && isCidr(value),
  ),
  refuseAddresses: key(
    "http.refuse_addresses", "list", "networks as CIDR", "10.0.0.0/24",
    "networks that http jobs may not reach, public ones and those of `http.allow_addresses` too",
    (value) => typeof value === "string" && isCidr(value),
  ),
  httpCaFile: key(
    "http.ca_file", "text", "a path", "./company-ca.pem",
    "authorities (PEM) that http and email jobs believe besides the system's and Node's own",
    filled,
  ),
  dashboard: key(
    "api.dashboard", "boolean", "true or false", "true", "whether a browser gets the dashboard at the address of the API",
    (value) => typeof value === "boolean",
  ),
  shellEnabled: key(
    "shell.enabled", "boolean", "true or false", "false", "whether shell jobs may run here",
    (value) => typeof value === "boolean",
  ),
  shellUser: key(
    "shell.user", "text", "the name of a user", "pawl-jobs",
    "user as whom shell jobs run, who cannot read what the node can; the node's own when absent",
    (value) => typeof value === "string" && /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,63}$/.test(value),
  ),
  containerEnabled: key(
    "container.enabled", "boolean", "true or false", "false", "whether container jobs may run here",
    (value) => typeof value === "boolean",
  ),
  containerSocket: key(
    "container.socket", "text", "an absolute path", "/run/podman/podman.sock",
    "socket of Docker or Podman; its usual place when absent", (value) => typeof value === "string" && isAbsolute(value) && filled(value),
  ),
  containerMounts: key(
    "container.mounts", "list", "absolute paths", "/srv/jobs",
    "folders of which container jobs may mount any, or one inside; none when absent",
    (value) => typeof value === "string" && isAbsolute(value) && filled(value),
  ),
  emailUrl: {
    ...key(
      "email.url", "text", "smtp://user:password@host:port or smtps://...", "smtp://pawl:secret@mail.example.com:587",
      "mail server for email jobs; with its password better as a variable", (value) => parseMailServer(String(value)) !== undefined,
    ),
    isSecret: true,
  },
  emailFrom: key(
    "email.from", "text", "an address", "pawl@example.com", "sender of email jobs",
    (value) => parseMailAddress(String(value)) !== undefined,
  ),
  emailInbox: key(
    "email.inbox", "text", "a path", "./inbox",
    "for development: a folder that catches mail instead of sending it, unless `email.url` is set", filled,
  ),
  alertsOutput: key(
    "alerts.include_output", "boolean", "true or false", "true",
    "whether alerts that this node or its workers send include the last lines of a failed run's output",
    (value) => typeof value === "boolean",
  ),
  alertsDashboardUrl: key(
    "alerts.dashboard_url", "text", `an http(s) URL of up to ${limits.dashboardUrlMaxChars} characters, without a login or query`,
    "https://pawl.example.com", "address of the dashboard for links in alerts; this node's `api` in `cluster.members` when absent",
    (value) => dashboardUrlIn(String(value)) !== undefined,
  ),
  alertsTimezone: key(
    "alerts.timezone", "text", "an IANA time zone", "Europe/Berlin", "time zone of the times in alerts; the machine's when absent",
    (value) => isTimeZone(String(value)),
  ),
  loginIssuer: key(
    "login.issuer", "text", "an https URL, without /.well-known/...", "https://login.example.com",
    "issuer of your OpenID Connect provider; turns company login on", (value) => isIssuer(String(value)),
  ),
  loginClientId: key("login.client_id", "text", "a text", "pawl", "Pawl's client id at the provider", filled),
  loginClientSecret: {
    ...key("login.client_secret", "text", "a text", "secret", "the client's secret, if it has one; best set in the environment", filled),
    isSecret: true,
  },
  loginDashboardUrl: key(
    "login.dashboard_url", "text", "an https URL without a path", "https://pawl.example.com",
    "address of the dashboard that the provider knows; `alerts.dashboard_url` when absent", (value) => isLoginOrigin(String(value)),
  ),
  loginSessionMax: key(
    "login.session_max", "text", "minutes or hours, from 1m to 12h", "1h", "how long a company login lasts",
    (value) => sessionMsIn(String(value)) !== undefined,
  ),
  loginGroupsClaim: key("login.groups_claim", "text", "a claim", "groups", "claim that lists a person's groups; a.b if nested", filled),
  loginNameClaim: key(
    "login.name_claim", "text", "a claim", "email", "claim that names a new user; `preferred_username`, then `email`, when absent", filled,
  ),
  loginScopes: key(
    "login.scopes", "list", "scopes other than offline_access", "profile,email,groups",
    "scopes besides `openid`; when absent `profile`, `email`, and `groups` if the provider offers it",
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
  retentionDays: key(
    "history.retention_days", "integer", `an integer from 1 to ${limits.historyRetentionMaxDays}`, "30",
    "days that ended executions, and jobs that have ended, are kept", between(1, limits.historyRetentionMaxDays),
  ),
  logKeepMib: key(
    "storage.log_keep_mib", "integer", `an integer from 1 to ${limits.logKeepMaxMib}`, "64",
    "log kept for members that were away, in MiB; who lacks more is sent the whole state", between(1, limits.logKeepMaxMib),
  ),
  logMemoryMib: key(
    "storage.log_memory_mib", "integer", `an integer from ${limits.logMemoryMinMib} to ${limits.logKeepMaxMib}`, "128",
    "the most memory that the log takes, in MiB; less writes more to the disk; when absent a sixteenth of the machine's, at most 128",
    between(limits.logMemoryMinMib, limits.logKeepMaxMib),
  ),
  jobCapacity: key(
    "storage.job_capacity", "integer", `an integer from ${limits.jobsMax} to ${limits.jobsGrownMax}`, "10000000",
    "jobs that this node reserves room for; raise it on every member before `pawl cluster grow`",
    between(limits.jobsMax, limits.jobsGrownMax),
  ),
  logLevel: key(
    "log.level", "text", `one of ${logLevels.join(", ")}`, "info", "how much is logged",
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
