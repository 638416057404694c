// Owns: the settings of one node: what they are, what they must be together, and where they come from (flags, environment,
// file). Nothing is created or changed here: a refused setting leaves no trace.
// (F1) Every refusal is a PawlError("config") of one line that names the place and the fix (src/config/place.ts).
// (F2) A node that other machines can reach has TLS files and an admin token, or it is refused.
// (F3) A data directory that belongs to another cluster or node is refused.

import { existsSync, statSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { whyHoldIsTooLow } from "../base/state-versions.ts";
import { PawlError, messageOf } from "../base/errors.ts";
import { limits } from "../limits.ts";
import { formatAddress, isLoopback, isUnspecified } from "../base/address.ts";
import type { Address } from "../base/address.ts";
import type { CompanySettings } from "../base/oidc.ts";
import { usableMemoryBytes } from "../base/machine.ts";
import { parseMailAddress } from "../base/mailaddress.ts";
import type { MailAddress } from "../base/mailaddress.ts";
import { parseAddress } from "./address.ts";
import { accountOf } from "./account.ts";
import type { Account } from "../base/children.ts";
import { readAdminToken } from "./admin-token.ts";
import { dashboardUrlIn, memberUrl } from "./alerts.ts";
import { readAuthorities } from "./authorities.ts";
import { checkIdentity, hasJoined } from "./identity.ts";
import { isName, keys, nameExpected } from "./keys.ts";
import { listSettings, type SettingsListing } from "./listing.ts";
import { loginOf } from "./login.ts";
import { withOAuth } from "./mailoauth.ts";
import { parseMailServer } from "./mailserver.ts";
import type { MailServer } from "./mailserver.ts";
import type { KeySpec, LogLevel } from "./keys.ts";
import { pathFrom, refuseUnreadable } from "./paths.ts";
import { refuse, shown, written } from "./place.ts";
import type { Place } from "./place.ts";
import { checkShape, memberRows, placeIn, pluginRows, requireAll, requiredSetting, settingOf } from "./settings.ts";
import type { Row, Setting, Sources } from "./settings.ts";
import { readToml } from "./toml.ts";

export type { Address } from "../base/address.ts";

export type MemberConfig = {
  readonly id: string;
  readonly peer: Address;
  /** "host:port". */
  readonly api: string;
  /** This node, which the settings do not list: its addresses are those that it listens on, which others may not reach. */
  readonly isImplied?: true;
};

export type TlsFiles = { readonly ca: string; readonly certificate: string; readonly key: string };

export type Config = {
  /** dataDir is absolute, like every path here. */
  readonly node: { readonly id: string; readonly dataDir: string };
  /** Port 0 means any free one. */
  readonly api: Address;
  readonly peer: Address;
  /** Whether the dashboard is served beside the API. */
  readonly dashboard: boolean;
  readonly trustedProxies?: readonly string[];
  /**
   * Members hold this node; a node without [[cluster.members]] is a cluster of itself. With `join` a new data directory joins a
   * cluster that runs, and members are whom it asks.
   */
  readonly cluster: {
    readonly name: string;
    readonly shards: number;
    readonly members: readonly MemberConfig[];
    readonly join: boolean;
    /** The state version at which this member holds the cluster. */
    readonly heldVersion?: number;
  };
  /** The file exists and is sound; or it is absent, the API is on loopback or self-signed, and `pawl start` makes it. */
  readonly auth: { readonly adminTokenFile: string };
  readonly worker: {
    readonly slots: number;
    readonly tags: readonly string[];
    readonly cpu: number;
    readonly memoryMb: number;
    readonly outputMib: number;
    readonly graceMs: number;
  };
  /** Networks (CIDR) that http jobs may reach beyond public addresses. */
  readonly http: {
    readonly allowAddresses: readonly string[];
    /** Networks that they may not reach, whatever is allowed. */
    readonly refuseAddresses: readonly string[];
    /** Certificates of authorities that their targets may have besides the usual ones; can be read. */
    readonly caFile?: string | undefined;
  };
  /** `account`: as whom commands run; as the node itself when undefined. */
  readonly shell: { readonly enabled: boolean; readonly account?: Account };
  /** How container jobs run; undefined where they are off. */
  readonly container?: {
    readonly socket: string | undefined; readonly mounts: readonly string[]; readonly capabilities?: readonly string[];
  } | undefined;
  /** The mail server for email jobs, and their sender; undefined where such jobs are off. */
  readonly email?: { readonly server: MailServer; readonly from: MailAddress } | undefined;
  /** The folder that catches mail where there is no mail server, and the sender. */
  readonly inbox?: { readonly folder: string; readonly from: MailAddress } | undefined;
  /** What the messages of alerts contain. `timeZone` is undefined for the machine's. */
  readonly alerts: { readonly includesOutput: boolean; readonly dashboardUrl: string | undefined; readonly timeZone: string | undefined };
  /** Undefined where company login is off. */
  readonly login?: CompanySettings | undefined;
  /** Where scheduled backups may go; undefined if neither is set. */
  readonly backup?: { readonly folders: readonly string[]; readonly allowAddresses: readonly string[] } | undefined;
  /** How long ended executions and ended jobs are kept; that of the leader counts. */
  readonly history: { readonly retentionDays: number | undefined };
  /** How much of the log is kept behind a checkpoint, in MiB, and how many jobs there is room for. */
  readonly storage: { readonly logKeepMib: number; readonly logMemoryMib: number; readonly jobCapacity: number };
  readonly log: { readonly level: LogLevel };
  /** `module` is an absolute path or the name of a package. */
  readonly plugins: readonly { readonly type: string; readonly module: string }[];
  /** Present when the data directory has them; then API and links use TLS, on loopback too. */
  readonly tls?: TlsFiles | undefined;
  readonly listing?: SettingsListing;
};

export type ConfigSources = {
  /** Path of the TOML file; relative paths in it are relative to its folder. */
  readonly file?: string | undefined;
  /**
   * By flag name without dashes ("api-listen"); "data-dir" stands for "node-data-dir", "join" for "cluster-join". Relative paths start at
   * the working directory.
   */
  readonly flags: Readonly<Record<string, string | undefined>>;
  readonly env: Readonly<Record<string, string | undefined>>;
};

const API_DEFAULT: Address = { host: "127.0.0.1", port: 7500 };
const PEER_DEFAULT: Address = { host: "127.0.0.1", port: 7600 };
const INBOX_SENDER: MailAddress = { name: "Pawl", address: "pawl@localhost" };
const OUTPUT_MIB_DEFAULT = 1_024;
const SLOTS_DEFAULT = 100;
const builtInTypes = ["http", "shell", "noop"];

/** Name and members alone, for what is done once for all machines. Throws like loadConfig; at least one member is needed. */
export function clusterOf(given: ConfigSources): { readonly name: string; readonly members: readonly MemberConfig[] } {
  const sources = sourcesOf(given);
  const name = requiredSetting(sources, keys.clusterName).value;
  const members = checkedMembers(memberRows(sources, keys.members)).map(memberOf);
  const place = placeIn(sources.toml);
  if (members.length === 0) refuse(place, keys.members, "missing", "add [[cluster.members]] with id, peer and api for each machine");
  return { name, members };
}

/** Where a command on the node's machine reaches its API, and the APIs of all members. Needs no access to the node's data or token. */
export function apiUrlsOf(given: ConfigSources, hasTls: boolean): { readonly own: string; readonly members: readonly string[] } {
  const sources = sourcesOf(given);
  const rows = checkedMembers(memberRows(sources, keys.members));
  const id = settingOf<string>(sources, keys.nodeId)?.value;
  const own = rows.find((row) => row.fields.id === id);
  const api = listenOf(settingOf(sources, keys.apiListen), own, "api", sources, API_DEFAULT).value;
  const scheme = hasTls || !isLoopback(api.host) ? "https" : "http";
  // Settings accept host names that URLs don't, such as node.1.
  const urlOf = (address: string): string => URL.parse(`${scheme}://${address}`)?.origin ?? `${scheme}://${address}`;
  const reached = isUnspecified(api.host) ? (own?.fields.api ?? `127.0.0.1:${api.port}`) : formatAddress(api);
  return { own: urlOf(reached), members: rows.map(({ fields }) => urlOf(fields.api)) };
}

/** The user that shell jobs are to run as, whether or not it exists yet. */
export function shellUserOf(given: ConfigSources): string | undefined {
  const sources = sourcesOf(given);
  return settingOf<boolean>(sources, keys.shellEnabled)?.value === true ? settingOf<string>(sources, keys.shellUser)?.value : undefined;
}

export function graceSecondsOf(given: ConfigSources): number | undefined {
  return settingOf<number>(sourcesOf(given), keys.graceSeconds)?.value;
}

function sourcesOf({ file, flags, env }: ConfigSources): Sources {
  const toml = file === undefined ? undefined : readToml(file);
  if (toml) checkShape(toml);
  const long = { "node-data-dir": flags["node-data-dir"] ?? flags["data-dir"], "cluster-join": flags["cluster-join"] ?? flags["join"] };
  return { toml, env, flags: { ...flags, ...long } };
}

/** The settings of a node, complete and checked; throws PawlError("config") with one line (F1). Reads files, writes none. */
export function loadConfig(given: ConfigSources): Config {
  const sources = sourcesOf(given);
  requireAll(sources, [keys.nodeId, keys.dataDir, keys.clusterName]);
  const nodeId = requiredSetting(sources, keys.nodeId);
  const name = requiredSetting(sources, keys.clusterName).value;
  settingOf(sources, keys.shards);
  const dataDirSetting = requiredSetting(sources, keys.dataDir);
  const dataDir = pathOf(dataDirSetting);
  const rows = checkedMembers(memberRows(sources, keys.members));
  const join = joinOf(sources, rows, nodeId.value, dataDir);
  const own = join ? rows.find((row) => row.fields.id === nodeId.value) : ownRow(rows, nodeId);
  const api = listenOf(settingOf(sources, keys.apiListen), own, "api", sources, API_DEFAULT);
  const peer = listenOf(settingOf(sources, keys.peerListen), own, "peer", sources, PEER_DEFAULT);
  const isSelfSigned = given.flags["self-signed"] !== undefined;
  if (isSelfSigned && (join || rows.length > 1)) {
    throw new PawlError("config", "--self-signed is for a single node; members need certificates from one CA: run pawl cluster certs");
  }
  const tls = isSelfSigned ? tlsIn(dataDir) : tlsOf(dataDir, nodeId.value, given.file, [[keys.apiListen, api], [keys.peerListen, peer]]);
  const auth = adminToken(sources, dataDir, api.value, isSelfSigned);
  const plugins = checkedPlugins(pluginRows(sources, keys.plugins));
  const members = rows.map(memberOf);
  if (!own) members.push({ id: nodeId.value, peer: peer.value, api: formatAddress(api.value), isImplied: true });
  const dashboard = settingOf<boolean>(sources, keys.dashboard)?.value ?? true;
  const config: Config = {
    node: { id: nodeId.value, dataDir },
    api: api.value,
    peer: peer.value,
    dashboard,
    trustedProxies: settingOf<readonly string[]>(sources, keys.trustedProxies)?.value ?? [],
    cluster: { name, shards: 1, members, join, ...holdOf(sources) },
    auth,
    worker: {
      slots: settingOf<number>(sources, keys.slots)?.value ?? SLOTS_DEFAULT,
      tags: tagsOf(sources),
      cpu: settingOf<number>(sources, keys.cpu)?.value ?? availableParallelism(),
      memoryMb: settingOf<number>(sources, keys.memoryMb)?.value ?? usualMemoryMb(),
      outputMib: settingOf<number>(sources, keys.outputMib)?.value ?? OUTPUT_MIB_DEFAULT,
      graceMs: 1_000 * (settingOf<number>(sources, keys.graceSeconds)?.value ?? limits.drainMs / 1_000),
    },
    http: {
      allowAddresses: settingOf<readonly string[]>(sources, keys.allowAddresses)?.value ?? [],
      refuseAddresses: settingOf<readonly string[]>(sources, keys.refuseAddresses)?.value ?? [],
      caFile: caFileOf(sources),
    },
    shell: shellOf(sources),
    ...containerOf(sources),
    ...emailOf(sources),
    ...backupOf(sources),
    ...loginOf(sources, pathOf),
    alerts: alertsOf(sources, dashboard ? memberUrl(own?.fields.api ?? formatAddress(api.value), tls !== undefined) : undefined),
    history: { retentionDays: settingOf<number>(sources, keys.retentionDays)?.value },
    storage: {
      logKeepMib: settingOf<number>(sources, keys.logKeepMib)?.value ?? limits.logKeepDefaultMib,
      logMemoryMib: settingOf<number>(sources, keys.logMemoryMib)?.value ?? usualLogMemoryMib(usableMemoryMib()),
      jobCapacity: settingOf<number>(sources, keys.jobCapacity)?.value ?? limits.jobsMax,
    },
    log: { level: settingOf<LogLevel>(sources, keys.logLevel)?.value ?? "info" },
    plugins, tls, listing: listSettings(sources),
  };
  checkDataDir(dataDirSetting, config);
  return config;
}

const MIB = 1024 * 1024;
const MEMORY_SHARE = 0.8;
const LOG_MEMORY_SHARE = 1 / 16;

function usableMemoryMib(): number {
  return usableMemoryBytes() / MIB;
}

/** The rest is for Pawl and the system. */
function usualMemoryMb(): number {
  return Math.max(1, Math.floor(MEMORY_SHARE * usableMemoryMib()));
}

/** On a machine of less than 2 GiB, a sixteenth of what it has. */
export function usualLogMemoryMib(memoryMib: number): number {
  return Math.max(limits.logMemoryMinMib, Math.min(limits.logHeldMaxBytes / MIB, Math.floor(memoryMib * LOG_MEMORY_SHARE)));
}

function pathOf(setting: Setting<string>): string {
  return pathFrom(setting.place.kind === "file" ? dirname(setting.place.file) : ".", setting.value);
}

type MemberRow = Row<"id" | "peer" | "api">;

function checkedMembers(rows: readonly MemberRow[]): readonly MemberRow[] {
  const key = keys.members;
  const excess = rows[limits.nodesMax];
  if (excess) refuse(excess.place, key, "too many members", `use at most ${limits.nodesMax}`);
  const seen = new Map<string, Place>();
  for (const row of rows) {
    if (!isName(row.fields.id)) {
      refuse(row.place, key, `expected ${nameExpected}, got ${shown(row.fields.id)}`, 'set id = "node-a"', "id");
    }
    for (const field of ["peer", "api"] as const) {
      if (!parseAddress(row.fields[field])) {
        const example = field === "peer" ? keys.peerListen.example : keys.apiListen.example;
        refuse(row.place, key, `expected host:port, got ${shown(row.fields[field])}`, `set ${field} = "${example}"`, field);
      }
    }
    for (const field of ["id", "peer", "api"] as const) refuseTwice(seen, row, field);
  }
  return rows;
}

function refuseTwice(seen: Map<string, Place>, row: MemberRow, field: "id" | "peer" | "api"): void {
  const value = row.fields[field];
  const kind = field === "id" ? "id" : "address";
  const before = seen.get(`${kind} ${value}`);
  seen.set(`${kind} ${value}`, row.place);
  if (!before) return;
  const where = before.kind === "file" ? ` in #${before.row}` : "";
  refuse(row.place, keys.members, `${shown(value)} is already used${where}`, `give each member its own ${field}`, field);
}

/** Whether the node joins, or has joined with this data directory. To join, somebody else must be there to ask. */
function joinOf(sources: Sources, rows: readonly MemberRow[], nodeId: string, dataDir: string): boolean {
  if (hasJoined(dataDir)) return true;
  if (settingOf<boolean>(sources, keys.join)?.value !== true) return false;
  if (rows.some((row) => row.fields.id !== nodeId)) return true;
  const place = placeIn(sources.toml);
  refuse(place, keys.members, "joining requires a member to contact", "add [[cluster.members]] with id, peer and api of a running one");
}

/** This node's entry; undefined when there are no members at all. */
function ownRow(rows: readonly MemberRow[], nodeId: Setting<string>): MemberRow | undefined {
  if (rows.length === 0) return undefined;
  const own = rows.find((row) => row.fields.id === nodeId.value);
  if (own) return own;
  const ids = rows.map((row) => row.fields.id).join(", ");
  const fix = "use one of them, or add [[cluster.members]] with this id";
  refuse(nodeId.place, keys.nodeId, `${shown(nodeId.value)} is not one of the members ${ids}`, fix);
}

function listenOf(
  setting: Setting<string> | undefined, own: MemberRow | undefined, field: "api" | "peer", sources: Sources, otherwise: Address,
): Setting<Address> {
  if (setting) return { value: parseAddress(setting.value, 0) ?? otherwise, place: setting.place };
  if (own) return { value: parseAddress(own.fields[field]) ?? otherwise, place: own.place };
  return { value: otherwise, place: placeIn(sources.toml) };
}

function memberOf({ fields }: MemberRow): MemberConfig {
  return { id: fields.id, peer: parseAddress(fields.peer) ?? PEER_DEFAULT, api: fields.api };
}

function tlsIn(dataDir: string, isRequired = true): TlsFiles {
  const folder = join(dataDir, "tls");
  const tls = { ca: join(folder, "ca.pem"), certificate: join(folder, "node.pem"), key: join(folder, "node-key.pem") };
  for (const path of Object.values(tls)) if (isRequired || existsSync(path)) refuseUnreadable(path);
  return tls;
}

/** The TLS files of the data directory: all or none, and all of them beyond loopback (F2). */
function tlsOf(
  dataDir: string, nodeId: string, file: string | undefined, listens: readonly (readonly [KeySpec, Setting<Address>])[],
): TlsFiles | undefined {
  const folder = join(dataDir, "tls");
  const tls = tlsIn(dataDir, listens.some(([, { value }]) => !isLoopback(value.host)));
  const missing = Object.values(tls).find((path) => !existsSync(path));
  if (missing === undefined) return tls;
  const make = `run pawl cluster certs --config ${file ?? "FILE"} --out DIR and copy DIR/${nodeId}/ to ${folder}/`;
  for (const [key, { value, place }] of listens) {
    if (isLoopback(value.host)) continue;
    const problem = `${formatAddress(value)} is not a loopback address, so it requires TLS, but ${missing} does not exist`;
    refuse(place, key, problem, `${make}, or ${written(place, key)}; a single node can use pawl start --self-signed`);
  }
  if (Object.values(tls).some((path) => existsSync(path))) {
    throw new PawlError("config", `${missing}: missing, but other TLS files exist; ${make}, or remove ${folder}`);
  }
  return undefined;
}

function adminToken(sources: Sources, dataDir: string, api: Address, isSelfSigned: boolean): Config["auth"] {
  const setting = settingOf<string>(sources, keys.adminTokenFile);
  const adminTokenFile = setting ? pathOf(setting) : join(dataDir, "admin.token");
  const place = setting?.place ?? placeIn(sources.toml);
  const make = `create one with: (umask 077; openssl rand -hex 32 > ${adminTokenFile})`;
  refuseUnreadable(adminTokenFile);
  if (!existsSync(adminTokenFile)) {
    if (setting) refuse(place, keys.adminTokenFile, `${adminTokenFile} does not exist`, make);
    if (isLoopback(api.host) || isSelfSigned) return { adminTokenFile };
    const fix = `${written(place, keys.adminTokenFile)} and ${make.replace(adminTokenFile, "admin.token")}`;
    refuse(place, keys.adminTokenFile, `required because the API address ${formatAddress(api)} is not a loopback address`, fix);
  }
  try {
    readAdminToken(adminTokenFile);
  } catch (error) {
    refuse(place, keys.adminTokenFile, messageOf(error), make);
  }
  return { adminTokenFile };
}

function caFileOf(sources: Sources): string | undefined {
  const key = keys.httpCaFile;
  const setting = settingOf<string>(sources, key);
  if (setting === undefined) return undefined;
  const caFile = pathOf(setting);
  try {
    readAuthorities(caFile);
  } catch (error) {
    refuse(setting.place, key, messageOf(error), "use a PEM file with the certificate of your targets' CA");
  }
  return caFile;
}

function shellOf(sources: Sources): Config["shell"] {
  const enabled = settingOf<boolean>(sources, keys.shellEnabled)?.value ?? false;
  const user = settingOf<string>(sources, keys.shellUser);
  if (user === undefined || !enabled) return { enabled };
  try {
    return { enabled, account: accountOf(user.value) };
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    refuse(user.place, keys.shellUser, error.message, "use a dedicated user, and start the node as root (see docs/commands.md)");
  }
}

function containerOf(sources: Sources): Pick<Config, "container"> {
  if (settingOf<boolean>(sources, keys.containerEnabled)?.value !== true) return {};
  const socket = settingOf<string>(sources, keys.containerSocket)?.value;
  const mounts = settingOf<readonly string[]>(sources, keys.containerMounts)?.value ?? [];
  const capabilities = settingOf<readonly string[]>(sources, keys.containerCapabilities)?.value;
  return { container: { socket, mounts, ...(capabilities && { capabilities }) } };
}

function holdOf(sources: Sources): Pick<Config["cluster"], "heldVersion"> {
  const hold = settingOf<number>(sources, keys.maxStateVersion);
  if (hold === undefined) return {};
  const tooLow = whyHoldIsTooLow(hold.value);
  return tooLow === undefined ? { heldVersion: hold.value } : refuse(hold.place, keys.maxStateVersion, tooLow, "see docs/upgrades.md");
}

function backupOf(sources: Sources): Pick<Config, "backup"> {
  const folders = settingOf<readonly string[]>(sources, keys.backupFolders)?.value ?? [];
  const allowAddresses = settingOf<readonly string[]>(sources, keys.backupAllowAddresses)?.value ?? [];
  return folders.length + allowAddresses.length === 0 ? {} : { backup: { folders, allowAddresses } };
}

function emailOf(sources: Sources): Pick<Config, "email" | "inbox"> {
  const server = parseMailServer(settingOf<string>(sources, keys.emailUrl)?.value ?? "");
  const from = parseMailAddress(settingOf<string>(sources, keys.emailFrom)?.value ?? "");
  const inbox = settingOf<string>(sources, keys.emailInbox);
  if (server === undefined) return inbox ? { inbox: { folder: pathOf(inbox), from: from ?? INBOX_SENDER } } : {};
  if (from === undefined) refuse(placeIn(sources.toml), keys.emailFrom, "required when email.url is set");
  return { email: { server: withOAuth(sources, server, from), from } };
}

function alertsOf(sources: Sources, ownUrl: string | undefined): Config["alerts"] {
  const url = settingOf<string>(sources, keys.alertsDashboardUrl)?.value;
  return {
    includesOutput: settingOf<boolean>(sources, keys.alertsOutput)?.value ?? true,
    dashboardUrl: url === undefined ? ownUrl : dashboardUrlIn(url),
    timeZone: settingOf<string>(sources, keys.alertsTimezone)?.value,
  };
}

function tagsOf(sources: Sources): readonly string[] {
  const setting = settingOf<readonly string[]>(sources, keys.tags);
  const tags = [...new Set(setting?.value ?? [])];
  if (setting && tags.length > limits.tagsMax) refuse(setting.place, keys.tags, `${tags.length} tags`, `use at most ${limits.tagsMax}`);
  return tags;
}

function checkedPlugins(rows: readonly Row<"type" | "module">[]): Config["plugins"] {
  const key = keys.plugins;
  const types = new Set(builtInTypes);
  return rows.map((row) => {
    const { type, module } = row.fields;
    if (!isName(type)) refuse(row.place, key, `expected ${nameExpected}, got ${shown(type)}`, 'set type = "report"', "type");
    if (types.has(type)) refuse(row.place, key, `${shown(type)} is already a job type`, "give each plugin its own type", "type");
    types.add(type);
    if (!isAbsolute(module) && !/^\.\.?\//.test(module)) return { type, module };
    const path = pathOf({ value: module, place: row.place });
    if (!isFile(path)) refuse(row.place, key, `${path} is not a file`, "use an existing JavaScript module", "module");
    return { type, module: path };
  });
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
}

function checkDataDir(setting: Setting<string>, { node, cluster }: Config): void {
  try {
    checkIdentity(node.dataDir, cluster.name, node.id);
  } catch (error) {
    if (!(error instanceof PawlError)) throw error;
    refuse(setting.place, keys.dataDir, error.message, "use another data_dir, or the node id and cluster name that it belongs to");
  }
}
