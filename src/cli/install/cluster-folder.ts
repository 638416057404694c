// Manages the folder that holds a cluster's CA, its admin token and a subfolder for each machine. `pawl cluster init` writes this folder,
// and `pawl cluster deploy` and `pawl cluster certs --ca` read it.
// (F1) The CA and the token are created with the folder and replaced only on request, so a folder always belongs to the same cluster.

import { chmodSync, constants, copyFileSync, existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { PawlError, messageOf } from "../../base/errors.ts";
import { makeAdminToken } from "../../config/admin-token.ts";
import { writeDurably } from "../../config/durable.ts";
import { makeCertificates, type Certificate, type CertificateMember } from "../../net/certificates.ts";
import { readCertFolder } from "../../net/certificatefolder.ts";
import { readClusterNotes } from "../devfile.ts";
import type { Io } from "../output.ts";
import { FOUNDERS_FILE, INSTALLED_FILES, SERVERS_FILE, serversOf, settingsFiles } from "./cluster-plan.ts";
import type { ClusterPlan, MachineAddress } from "./cluster-plan.ts";
import { fileChange } from "./file-changes.ts";
import type { Program } from "./service.ts";

export type FolderOptions = {
  readonly program: Program;
  readonly days: number;
  readonly nowMs: number;
  readonly renew: boolean;
  readonly replaceCa: boolean;
};

const PLAN_FILE = "cluster.json";
/** Exists while the CA is being replaced. Meanwhile, every ca.pem has both CAs. */
export const NEW_CA_FILE = "new-ca.pem";

/** The folders that a command may mean if it is given none. */
export function defaultFolders(env: Io["env"]): readonly string[] {
  const folders = new Set([...readClusterNotes(env).map(({ folder }) => folder), resolve("pawl-cluster")]);
  return [...folders].filter((folder) => existsSync(join(folder, PLAN_FILE)));
}

export function shownFolder(folder: string): string {
  const near = relative(".", folder);
  return near === "" || near.startsWith("..") ? folder : near;
}

/** Whether the machines' folders have an executable that differs from this program. */
export function hasOtherProgram(folder: string, { machines }: ClusterPlan, { isPacked, argv }: Program): boolean {
  const file = machines.map(({ id }) => join(folder, id, "pawl")).find((each) => existsSync(each));
  return isPacked && file !== undefined && !readFileSync(file).equals(readFileSync(argv[0] as string));
}

export function readPlan(folder: string): ClusterPlan | undefined {
  const file = join(folder, PLAN_FILE);
  if (!existsSync(file)) return undefined;
  try {
    const plan = JSON.parse(readFileSync(file, "utf8")) as ClusterPlan;
    return typeof plan.name === "string" && Array.isArray(plan.machines) ? plan : undefined;
  } catch (error) {
    throw new PawlError("config", `${file} can't be read (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
}

/** Creates the folder atomically (F1). */
export async function createFolder(folder: string, plan: ClusterPlan, options: FolderOptions): Promise<void> {
  const { ca, nodes } = await makeCertificates(plan.name, plan.machines.map(memberOf), options);
  const part = `${folder}.${process.pid}.part`;
  wrapWriteErrors(folder, () => {
    mkdirSync(dirname(folder), { recursive: true });
    mkdirSync(part, { mode: 0o700 });
    try {
      writeDurably(join(part, "ca.pem"), ca.cert);
      writeDurably(join(part, "ca-key.pem"), ca.key);
      writeDurably(join(part, ".gitignore"), "*\n");
      makeAdminToken(join(part, "admin.token"));
      writeMachines(part, plan, plan, nodes, options.program);
      renameSync(part, folder);
    } finally {
      rmSync(part, { recursive: true, force: true });
    }
  });
}

/** Writes missing and changed files, plus all certificates if `renew` is set. Returns the machines to reinstall. */
export async function updateFolder(
  folder: string,
  before: ClusterPlan,
  plan: ClusterPlan,
  options: FolderOptions,
): Promise<readonly MachineAddress[]> {
  // Refuse conflicting edits before anything is written.
  mergedFiles(folder, before, plan);
  if (options.replaceCa) await addNewCa(folder, plan, options);
  const isCertified = ({ id, host }: MachineAddress): boolean =>
    existsSync(join(folder, id, "node.pem")) && before.machines.some((each) => each.id === id && each.host === host);
  const uncertified = plan.machines.filter((each) => options.renew || !isCertified(each)).map(memberOf);
  let nodes: Readonly<Record<string, Certificate>> = {};
  if (uncertified.length > 0) {
    const { authority, expiresAtMs, members } = readCertFolder(folder);
    if (expiresAtMs <= options.nowMs) throw new PawlError("config", `the CA in ${folder} has expired; use --replace-ca`);
    const planned = [...before.machines, ...plan.machines].map(({ id }) => id);
    const added = options.renew ? members.filter(({ id }) => !planned.includes(id)) : [];
    ({ nodes } = await makeCertificates(plan.name, [...uncertified, ...added], { ...options, authority }));
  }
  const contentsOf = ({ id }: MachineAddress): string =>
    INSTALLED_FILES.map((name) => join(folder, id, name))
      .map((file) => existsSync(file) && readFileSync(file, "utf8"))
      .join();
  return wrapWriteErrors(folder, () => {
    const old = plan.machines.map(contentsOf);
    writeMachines(folder, before, plan, nodes, options.program);
    return plan.machines.filter((each, at) => contentsOf(each) !== old[at]);
  });
}

/** Needs nothing from the old CA but its certificate, since its key may be lost. */
async function addNewCa(folder: string, { name }: ClusterPlan, options: FolderOptions): Promise<void> {
  const { ca } = await makeCertificates(name, [], options);
  wrapWriteErrors(folder, () => {
    const trusted = readFileSync(join(folder, "ca.pem"), "utf8");
    writeDurably(join(folder, NEW_CA_FILE), ca.cert);
    writeDurably(join(folder, "ca.pem"), ca.cert + trusted);
    writeDurably(join(folder, "ca-key.pem"), ca.key);
  });
}

/** Call this once no machine trusts the old CA. */
export function retireOldCa(folder: string, { machines }: ClusterPlan): void {
  wrapWriteErrors(folder, () => {
    const text = readFileSync(join(folder, NEW_CA_FILE), "utf8");
    for (const { id } of machines) writeDurably(join(folder, id, "ca.pem"), text);
    renameSync(join(folder, NEW_CA_FILE), join(folder, "ca.pem"));
  });
}

/** Returns the paths and texts of the settings files that must be written. Throws if that would overwrite an edit. */
function mergedFiles(folder: string, before: ClusterPlan, plan: ClusterPlan): readonly (readonly [string, string])[] {
  return plan.machines.flatMap((machine) =>
    [...settingsFiles(plan, machine)].flatMap(([name, wanted]) => {
      const file = join(folder, machine.id, name);
      const existing = existsSync(file) ? readFileSync(file, "utf8") : undefined;
      const base = previousFiles(before, machine).get(name);
      // Older versions didn't write this line.
      const isBase = (text: string): boolean => text === base || text === base?.replace(/^PAWL_NODE_OWN_SETTINGS=.*\n/m, "");
      const { kind, text } =
        existing !== undefined && isBase(existing) ? { kind: "restart", text: wanted } : fileChange(wanted, existing, isBase);
      if (kind !== "conflict") return text === existing ? [] : [[file, text] as const];
      throw new PawlError("conflict", `${file} has been edited; make this change there by hand, or delete the file and run this again`);
    }),
  );
}

function previousFiles(before: ClusterPlan, { id }: MachineAddress): ReadonlyMap<string, string> {
  const machine = before.machines.find((each) => each.id === id);
  return machine === undefined ? new Map() : settingsFiles(before, machine);
}

function writeMachines(
  folder: string,
  before: ClusterPlan,
  plan: ClusterPlan,
  nodes: Readonly<Record<string, Certificate>>,
  { isPacked, argv }: Program,
): void {
  const shared = (name: string): string => readFileSync(join(folder, name), "utf8");
  for (const [id, { cert, key }] of Object.entries(nodes)) {
    mkdirSync(join(folder, id), { recursive: true, mode: 0o700 });
    const files = { "ca.pem": shared("ca.pem"), "node-key.pem": key, "node.pem": cert };
    for (const [name, text] of Object.entries(files)) writeDurably(join(folder, id, name), text);
  }
  for (const [file, text] of mergedFiles(folder, before, plan)) writeDurably(file, text);
  const founders = plan.machines.filter((each) => each.join !== true).map(({ id }) => id);
  for (const machine of plan.machines) {
    const at = (name: string): string => join(folder, machine.id, name);
    if (founders.length < plan.machines.length || existsSync(at(SERVERS_FILE))) {
      writeDurably(at(SERVERS_FILE), `${serversOf(plan).join("\n")}\n`);
      writeDurably(at(FOUNDERS_FILE), `${founders.join("\n")}\n`);
    }
    writeDurably(at("admin.token"), shared("admin.token"));
    if (!isPacked || argv[0] === at("pawl")) continue;
    copyFileSync(argv[0] as string, at("pawl.new"), constants.COPYFILE_FICLONE);
    chmodSync(at("pawl.new"), 0o755);
    renameSync(at("pawl.new"), at("pawl"));
  }
  const isPlanned = (name: string, { machines }: ClusterPlan): boolean => machines.some(({ id }) => id === name);
  for (const name of readdirSync(folder).filter((each) => !isPlanned(each, plan))) {
    if (isPlanned(name, before)) rmSync(join(folder, name), { recursive: true });
    // Also update the token in subfolders that the user made by hand. Otherwise, installing from them would bring back an old token.
    else if (existsSync(join(folder, name, "pawl.toml"))) writeDurably(join(folder, name, "admin.token"), shared("admin.token"));
  }
  writeDurably(join(folder, PLAN_FILE), `${JSON.stringify(plan, undefined, 2)}\n`);
}

function wrapWriteErrors<T>(folder: string, write: () => T): T {
  try {
    return write();
  } catch (error) {
    if (error instanceof PawlError) throw error;
    throw new PawlError("conflict", `${folder} can't be written (${messageOf(error)})`, { cause: error });
  }
}

function memberOf({ id, host }: MachineAddress): CertificateMember {
  return { id, hosts: [host] };
}
