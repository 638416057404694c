// Owns: the folder that `pawl cluster init` writes: the CA, the admin token, and one subfolder per machine, which fromfolder.ts installs.
// `pawl cluster certs --ca` can read it too.
// (F1) The CA and the token are created once, with the folder. Nothing replaces them, so a folder always stands for the same cluster.

import { chmodSync, constants, copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { isIP } from "node:net";
import { dirname, join } from "node:path";
import { formatAddress } from "../../base/address.ts";
import { PawlError, messageOf } from "../../base/errors.ts";
import { makeAdminToken } from "../../config/admin-token.ts";
import { writeDurably } from "../../config/durable.ts";
import { makeCertificates } from "../../net/certificates.ts";
import type { Certificate, CertificateMember } from "../../net/certificates.ts";
import { madeBefore } from "../../net/madecertificates.ts";
import { places } from "./form.ts";
import type { Program } from "./form.ts";

export type PlannedMachine = { readonly id: string; readonly host: string };

/** What the user asked for. It is kept in the folder, so that a later run needs only what changes. */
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
};

export type Writing = { readonly program: Program; readonly days: number; readonly nowMs: number; readonly renew: boolean };

const PLAN = "cluster.json";

export function planIn(folder: string): ClusterPlan | undefined {
  const file = join(folder, PLAN);
  if (!existsSync(file)) return undefined;
  try {
    const plan = JSON.parse(readFileSync(file, "utf8")) as ClusterPlan;
    return typeof plan.name === "string" && Array.isArray(plan.machines) ? plan : undefined;
  } catch (error) {
    throw new PawlError("config", `${file} can't be read (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
}

export function serversOf({ machines, apiPort }: ClusterPlan): readonly string[] {
  return machines.map(({ host }) => new URL(`https://${formatAddress({ host, port: apiPort })}`).origin);
}

/** The folder appears whole or not at all (F1). */
export async function createFolder(folder: string, plan: ClusterPlan, writing: Writing): Promise<void> {
  const { ca, nodes } = await makeCertificates(plan.name, plan.machines.map(memberOf), writing);
  const part = `${folder}.${process.pid}.part`;
  writingTo(folder, () => {
    mkdirSync(dirname(folder), { recursive: true });
    mkdirSync(part, { mode: 0o700 });
    try {
      writeDurably(join(part, "ca.pem"), ca.cert);
      writeDurably(join(part, "ca-key.pem"), ca.key);
      writeDurably(join(part, ".gitignore"), "*\n");
      makeAdminToken(join(part, "admin.token"));
      writeMachines(part, plan, plan, nodes, writing.program);
      renameSync(part, folder);
    } finally {
      rmSync(part, { recursive: true, force: true });
    }
  });
}

/** Writes what is missing, what differs between the two plans, and with `renew` all certificates. */
export async function updateFolder(folder: string, before: ClusterPlan, plan: ClusterPlan, writing: Writing): Promise<void> {
  refuseLostEdits(folder, before, plan);
  const lacking = plan.machines.filter(({ id }) => writing.renew || !existsSync(join(folder, id, "node.pem"))).map(memberOf);
  let nodes: Readonly<Record<string, Certificate>> = {};
  if (lacking.length > 0) {
    const { authority, expiresAtMs, members } = madeBefore(folder);
    if (expiresAtMs <= writing.nowMs) throw new PawlError("config", `the CA in ${folder} has expired; see docs/certificates.md`);
    const added = writing.renew ? members.filter(({ id }) => !plan.machines.some((each) => each.id === id)) : [];
    ({ nodes } = await makeCertificates(plan.name, [...lacking, ...added], { ...writing, authority }));
  }
  writingTo(folder, () => writeMachines(folder, before, plan, nodes, writing.program));
}

function refuseLostEdits(folder: string, before: ClusterPlan, plan: ClusterPlan): void {
  for (const machine of plan.machines) {
    const old = settingsFiles(before, machine);
    for (const [name, text] of settingsFiles(plan, machine)) {
      const file = join(folder, machine.id, name);
      if (text === old.get(name) || !existsSync(file) || [text, old.get(name)].includes(readFileSync(file, "utf8"))) continue;
      throw new PawlError("conflict", `${file} has been edited; make this change there by hand, or delete the file and run this again`);
    }
  }
}

function writeMachines(
  folder: string, before: ClusterPlan, plan: ClusterPlan, nodes: Readonly<Record<string, Certificate>>, { isPacked, argv }: Program,
): void {
  const shared = (name: string): string => readFileSync(join(folder, name), "utf8");
  for (const [id, { cert, key }] of Object.entries(nodes)) {
    mkdirSync(join(folder, id), { recursive: true, mode: 0o700 });
    const files = { "ca.pem": shared("ca.pem"), "node-key.pem": key, "node.pem": cert };
    for (const [name, text] of Object.entries(files)) writeDurably(join(folder, id, name), text);
  }
  for (const machine of plan.machines) {
    const at = (name: string): string => join(folder, machine.id, name);
    const old = settingsFiles(before, machine);
    for (const [name, text] of settingsFiles(plan, machine)) {
      if (text !== old.get(name) || !existsSync(at(name))) writeDurably(at(name), text);
    }
    writeDurably(at("admin.token"), shared("admin.token"));
    if (!isPacked || argv[0] === at("pawl")) continue;
    copyFileSync(argv[0] as string, at("pawl.new"), constants.COPYFILE_FICLONE);
    chmodSync(at("pawl.new"), 0o755);
    renameSync(at("pawl.new"), at("pawl"));
  }
  writeDurably(join(folder, PLAN), `${JSON.stringify(plan, undefined, 2)}\n`);
}

function writingTo(folder: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (error instanceof PawlError) throw error;
    throw new PawlError("conflict", `${folder} can't be written (${messageOf(error)})`, { cause: error });
  }
}

function memberOf({ id, host }: PlannedMachine): CertificateMember {
  return { id, hosts: [host] };
}

function settingsFiles(plan: ClusterPlan, machine: PlannedMachine): ReadonlyMap<string, string> {
  const url = plan.emailUrl === undefined ? "" : `PAWL_EMAIL_URL='${new URL(plan.emailUrl).href.replaceAll("'", "%27")}'\n`;
  const environment = `# Settings that contain passwords. Only root can read this file.\n${url}`;
  return new Map([["pawl.toml", settingsOf(plan, machine)], ["environment", environment]]);
}

function settingsOf(plan: ClusterPlan, own: PlannedMachine): string {
  const { name, machines, apiPort, peerPort, shell, shellUser, allowAddresses, emailFrom } = plan;
  const members = machines.map(({ id, host }) => {
    const [peer, api] = [peerPort, apiPort].map((port) => formatAddress({ host, port }));
    return `[[cluster.members]]\nid = "${id}"\npeer = "${peer}"\napi = "${api}"\n`;
  });
  // Many systems resolve their own host name to a loopback address, where no other machine would reach the node.
  const isName = isIP(own.host) === 0 && own.host !== "localhost";
  return [
    `# Settings of ${own.id}. \`pawl start --help\` lists all settings. Restart the service after a change.`,
    `[node]\nid = "${own.id}"\ndata_dir = "${places.data}"\n`,
    `[auth]\nadmin_token_file = "${places.token}"\n`,
    ...(isName ? [`[api]\nlisten = "0.0.0.0:${apiPort}"\n`, `[peer]\nlisten = "0.0.0.0:${peerPort}"\n`] : []),
    ...(allowAddresses === undefined ? [] : [`[http]\nallow_addresses = ${JSON.stringify(allowAddresses)}\n`]),
    ...(shell ? [`[shell]\nenabled = true\nuser = "${shellUser ?? places.jobsUser}"\n`] : []),
    ...(emailFrom === undefined ? [] : [`[email]\n# The mail server is in ${places.environment}.\nfrom = ${JSON.stringify(emailFrom)}\n`]),
    `[cluster]\nname = "${name}"\n`,
    ...members,
  ].join("\n");
}
