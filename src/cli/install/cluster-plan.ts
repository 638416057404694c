// Edits the cluster plan of `pawl cluster init` and generates settings files from it.

import { isIP } from "node:net";
import { formatAddress } from "../../base/address.ts";
import { PawlError } from "../../base/errors.ts";
import { allKeys, keys } from "../../config/keys.ts";
import { isSharedSetting } from "../../config/listing.ts";
import { variableOf } from "../../config/place.ts";
import { limits } from "../../limits.ts";
import { places } from "./service.ts";

export type MachineAddress = { readonly id: string; readonly host: string };

export type PlannedMachine = MachineAddress & {
  /** The machine joins a running cluster and never bootstraps a new one. */
  readonly join?: true;
  /** An outdated member list, which earlier versions kept in this machine's settings. The next `init` drops it. */
  readonly members?: readonly MachineAddress[];
  /** Overrides the plan's settings. */
  readonly settings?: PlannedSettings | undefined;
};

export type SettingValue = string | number | boolean | readonly string[];
/** Keyed by setting path. */
export type PlannedSettings = Readonly<Record<string, SettingValue>>;

/** The user's choices. They are saved in the folder, so a later run only needs the options that change. */
export type ClusterPlan = {
  readonly name: string;
  readonly machines: readonly PlannedMachine[];
  readonly apiPort: number;
  readonly peerPort: number;
  readonly shell: boolean;
  readonly shellUser?: string | undefined;
  readonly allowAddresses?: readonly string[] | undefined;
  readonly emailUrl?: string | undefined;
  readonly emailFrom?: string | undefined;
  readonly settings?: PlannedSettings | undefined;
};

/** The files that `pawl install --from` copies from a machine's folder. */
export const INSTALLED_FILES = ["pawl.toml", "environment", "admin.token", "ca.pem", "node.pem", "node-key.pem"];

/** These files list every machine's URL, and the machines that weren't added later. `pawl install --from` only reads them. */
export const SERVERS_FILE = "servers";
export const FOUNDERS_FILE = "founders";

/** A machine's addresses, as `pawl cluster add` takes them. */
export function addressesOf({ peerPort, apiPort }: ClusterPlan, { host }: MachineAddress): { readonly peer: string; readonly api: string } {
  return { peer: formatAddress({ host, port: peerPort }), api: `https://${formatAddress({ host, port: apiPort })}` };
}

export function serversOf({ machines, apiPort }: ClusterPlan): readonly string[] {
  return machines.map(({ host }) => new URL(`https://${formatAddress({ host, port: apiPort })}`).origin);
}

export function withMachine(machines: readonly PlannedMachine[], added: MachineAddress): readonly PlannedMachine[] {
  const { id, host } = added;
  const existing = machines.find((each) => each.id.toLowerCase() === id.toLowerCase());
  if (existing?.join === true && existing.id === id && existing.host === host) return machines;
  if (existing !== undefined) {
    const hint = "To change its address, use --move. To replace it, use --remove first";
    throw new PawlError("exists", `${existing.id} already has a folder, for ${existing.host}. ${hint}`);
  }
  const others = othersThan(added, machines);
  if (others.length >= limits.nodesMax) throw new PawlError("invalid", `a cluster can have up to ${limits.nodesMax} machines`);
  return sortByName([...others, { id, host, join: true }]);
}

export function withAddress(machines: readonly PlannedMachine[], moved: MachineAddress): readonly PlannedMachine[] {
  const machine = machineNamed(moved.id, machines);
  if (machine.host === moved.host) return machines;
  const others = othersThan(moved, machines);
  return sortByName([...others, { ...machine, ...moved }]);
}

export function withoutMachine(machines: readonly PlannedMachine[], id: string): readonly PlannedMachine[] {
  const others = othersThan(machineNamed(id, machines), machines);
  if (others.length === 0) throw new PawlError("invalid", `${id} is the only machine; to remove the cluster, use \`pawl uninstall\``);
  return others;
}

export function sortByName<Machine extends MachineAddress>(machines: readonly Machine[]): readonly Machine[] {
  return machines.toSorted((a, b) => a.id.localeCompare(b.id, "en", { numeric: true }));
}

export function machineNamed(id: string, machines: readonly PlannedMachine[]): PlannedMachine {
  const found = machines.find((each) => each.id === id);
  if (found !== undefined) return found;
  throw new PawlError("not_found", `there is no machine ${id}; the machines are ${machines.map((each) => each.id).join(", ")}`);
}

/** Throws if one of them has the same address. */
function othersThan({ id, host }: MachineAddress, machines: readonly PlannedMachine[]): readonly PlannedMachine[] {
  const others = machines.filter((each) => each.id !== id);
  const neighbor = others.find((each) => each.host === host);
  if (neighbor !== undefined) throw new PawlError("exists", `${host} is the address of ${neighbor.id}; first use --remove ${neighbor.id}`);
  return others;
}

export function settingsFiles(plan: ClusterPlan, machine: PlannedMachine): ReadonlyMap<string, string> {
  const url = plan.emailUrl === undefined ? "" : `PAWL_EMAIL_URL='${new URL(plan.emailUrl).href.replaceAll("'", "%27")}'\n`;
  const variables = extraSettings(plan, machine, true).map(([path, value]) => `${variableOf(path)}='${String(value)}'\n`);
  const environment = `# Settings that contain passwords. Only root can read this file.\n${url}${variables.join("")}`;
  return new Map([
    ["pawl.toml", formatToml(plan, machine)],
    ["environment", environment + ownSettingsLine(plan, machine)],
  ]);
}

/** Marks the differences that `--only` made as intended. It isn't in pawl.toml, where an older node would refuse the unknown key. */
function ownSettingsLine(plan: ClusterPlan, { settings = {} }: PlannedMachine): string {
  const { path } = keys.ownSettings;
  const own = Object.keys(settings).filter(isSharedSetting);
  const listed = settings[path] ?? plan.settings?.[path] ?? [];
  return own.length === 0 ? "" : `${variableOf(path)}='${[listed, own].flat().join()}'\n`;
}

function extraSettings(plan: ClusterPlan, own: PlannedMachine, inEnvironment: boolean): readonly (readonly [string, SettingValue])[] {
  return allKeys.flatMap(({ path, isSecret = false, isEnvOnly = false }) => {
    const value = own.settings?.[path] ?? plan.settings?.[path];
    return value === undefined || (isSecret || isEnvOnly) !== inEnvironment ? [] : [[path, value] as const];
  });
}

function formatToml(plan: ClusterPlan, own: PlannedMachine): string {
  const { name, machines, apiPort, peerPort, shell, shellUser, allowAddresses, emailFrom } = plan;
  const tables = new Map<string, string>();
  const set = (path: string, value: SettingValue, comment = ""): void => {
    const [table = "", key] = path.split(".");
    tables.set(table, `${tables.get(table) ?? `[${table}]\n`}${comment}${key} = ${JSON.stringify(value)}\n`);
  };
  set("node.id", own.id);
  set("node.data_dir", places.data);
  set("auth.admin_token_file", places.token);
  // Listen on all interfaces. Many systems resolve their own host name to a loopback address, which other machines can't reach.
  if (isIP(own.host) === 0 && own.host !== "localhost") {
    set("api.listen", `0.0.0.0:${apiPort}`);
    set("peer.listen", `0.0.0.0:${peerPort}`);
  }
  if (allowAddresses !== undefined) set("http.allow_addresses", allowAddresses);
  if (shell) {
    set("shell.enabled", true);
    set("shell.user", shellUser ?? places.jobsUser);
  }
  if (emailFrom !== undefined) set("email.from", emailFrom, `# The mail server is in ${places.environment}.\n`);
  for (const [path, value] of extraSettings(plan, own, false)) set(path, value);
  set("cluster.name", name);
  if (own.join === true && (own.members ?? machines).length > 1) set("cluster.join", true);
  const members = (own.members ?? machines).map(({ id, host }) => {
    const [peer, api] = [peerPort, apiPort].map((port) => formatAddress({ host, port }));
    return `[[cluster.members]]\nid = "${id}"\npeer = "${peer}"\napi = "${api}"\n`;
  });
  const heading = `# Settings of ${own.id}. \`pawl start --help\` lists all settings. Restart the service after a change.`;
  return [heading, ...tables.values(), ...members].join("\n");
}
