// Owns: what `pawl dev` starts: nodes on loopback, their folders and their settings. Choosing ports is ports.ts, running them nodes.ts.

import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { PawlError, messageOf } from "../../base/errors.ts";
import { makeTemporaryFolder } from "../../base/temporary.ts";
import { makeAdminToken, readAdminToken } from "../../config/admin-token.ts";
import { clusterOf, loadConfig } from "../../config/config.ts";
import type { Config } from "../../config/config.ts";
import type { Hold } from "../../storage/disk/hold.ts";
import { choosePorts } from "./ports.ts";
import type { ChosenPorts, Ports } from "./ports.ts";

type Env = Readonly<Record<string, string | undefined>>;

export type DevOptions = {
  readonly nodes: number;
  /** API port of the first node; the others take the ports after it. 7500, or other free ports, when absent. */
  readonly port?: number | undefined;
  /** Kept at the end; a temporary folder, removed at the end, when absent. */
  readonly dataDir?: string | undefined;
  readonly shell: boolean;
  readonly container?: boolean | undefined;
};

export type DevNode = { readonly id: string; readonly api: string; readonly configFile: string; readonly logFile: string };

export type DevPlan = {
  readonly folder: string;
  readonly isTemporary: boolean;
  readonly tokenFile: string;
  readonly token: string;
  readonly nodes: readonly DevNode[];
  readonly shell: boolean;
  /** False when mail goes to a real server. */
  readonly hasInbox: boolean;
  /** The API ports that it would have used, if one of them was taken. */
  readonly takenPorts: readonly number[] | undefined;
  /** Lets another `pawl dev` have the folder and the ports. */
  release(): Promise<void>;
};

/** Takes the folder, finds ports and writes one settings file per node. Throws PawlError("config") when one of them is in use. */
export async function planDev(options: DevOptions, env: Env = {}): Promise<DevPlan> {
  const isTemporary = options.dataDir === undefined;
  const folder = isTemporary ? makeTemporaryFolder("pawl-dev-") : resolve(options.dataDir);
  const isNew = isTemporary || !existsSync(folder);
  const hold = isTemporary ? undefined : await holdFolder(folder);
  let chosen: ChosenPorts | undefined;
  const release = async (): Promise<void> => void (await Promise.all([chosen?.release(), hold?.release()]));
  try {
    chosen = await choosePorts({ ...options, before: portsBefore(folder, options) });
    const { ports, taken: takenPorts } = chosen;
    const tokenFile = join(folder, "admin.token");
    makeAdminToken(tokenFile);
    const nodes = ports.map(({ api }, at): DevNode => {
      const id = nodeId(at);
      return { id, api: `http://127.0.0.1:${api}`, configFile: join(folder, `${id}.toml`), logFile: join(folder, `${id}.log`) };
    });
    nodes.forEach((node, at) => writeFileSync(node.configFile, settingsText(folder, at, ports, options, env)));
    const token = readAdminToken(tokenFile);
    return { folder, isTemporary, tokenFile, token, nodes, shell: options.shell, hasInbox: hasInbox(env), takenPorts, release };
  } catch (error) {
    await release();
    if (isNew) rmSync(folder, { recursive: true, force: true });
    throw error;
  }
}

async function holdFolder(folder: string): Promise<Hold> {
  const { holdDirectory } = await import("../../storage/disk/hold.ts");
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    return await holdDirectory(folder);
  } catch (error) {
    const isHeld = error instanceof PawlError && error.code === "config";
    const held = "is in use by another `pawl dev` or node; stop that one, or use another folder";
    const why = isHeld ? held : `can't be used (${messageOf(error)})`;
    throw new PawlError("config", `--data-dir: ${folder} ${why}`, { cause: error });
  }
}

function hasInbox(env: Env): boolean {
  return !env["PAWL_EMAIL_URL"];
}

/** The settings of the first node of the `pawl dev` in this folder. The others differ only in their names and ports. */
export function devSettings(folder: string): Config {
  return loadConfig({ file: join(folder, `${nodeId(0)}.toml`), flags: {}, env: {} });
}

function nodeId(at: number): string {
  return `node-${String.fromCharCode("a".charCodeAt(0) + at)}`;
}

/** The settings of one node. A folder that is kept keeps the shape of its cluster, since each node has its own directory in it. */
function settingsText(folder: string, own: number, ports: readonly Ports[], { shell, container = false }: DevOptions, env: Env): string {
  // The nodes get these environment variables anyway. A worker that is started in another terminal finds their values here.
  const given = (key: string, value: string | string[] | undefined): string[] => (value ? [`${key} = ${JSON.stringify(value)}`] : []);
  const list = (name: string): string[] | undefined => env[name]?.split(",").map((each) => each.trim()).filter((each) => each !== "");
  const members = ports.map(
    ({ api, peer }, at) => `\n[[cluster.members]]\nid = "${nodeId(at)}"\npeer = "127.0.0.1:${peer}"\napi = "127.0.0.1:${api}"\n`,
  );
  return [
    "[node]",
    `id = "${nodeId(own)}"`,
    `data_dir = ${JSON.stringify(join(folder, nodeId(own)))}`,
    "\n[auth]",
    `admin_token_file = ${JSON.stringify(join(folder, "admin.token"))}`,
    "\n[shell]",
    `enabled = ${shell}`,
    "\n[container]",
    `enabled = ${container}`,
    ...(container ? [...given("socket", env["PAWL_CONTAINER_SOCKET"]), ...given("mounts", list("PAWL_CONTAINER_MOUNTS"))] : []),
    ...(container ? given("capabilities", list("PAWL_CONTAINER_CAPABILITIES")) : []),
    ...(hasInbox(env) ? ["\n[email]", ...given("inbox", join(folder, "inbox")), ...given("from", env["PAWL_EMAIL_FROM"])] : []),
    "\n# Let HTTP jobs call services on this machine.",
    "[http]",
    'allow_addresses = ["127.0.0.0/8", "::1/128"]',
    "\n[cluster]",
    'name = "dev"',
    members.join(""),
  ].join("\n");
}

/** Ports of a folder that was kept are used again, so that its nodes find each other. */
function portsBefore(folder: string, { nodes, dataDir }: DevOptions): Ports[] | undefined {
  const file = join(folder, `${nodeId(0)}.toml`);
  if (!existsSync(file)) return undefined;
  const { members } = clusterOf({ file, flags: {}, env: {} });
  if (members.length !== nodes) {
    const fix = `use --nodes ${members.length} or another folder`;
    throw new PawlError("config", `--data-dir: ${dataDir} contains a ${members.length}-node cluster; ${fix}`);
  }
  return members.map((member) => ({ api: portOf(member.api), peer: member.peer.port }));
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(":") + 1));
}
