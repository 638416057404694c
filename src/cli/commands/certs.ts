// `pawl cluster certs`: creates a CA and member certificates, and adds or renews certificates later.
// `pawl cluster prepare` does this unattended, directly in the members' data directories.
// (T1) `certs` writes only to a new folder, so keys that may be in use are never overwritten.

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { readNamedText } from "../../base/named-file.ts";
import { PawlError, assert } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { parseAddress } from "../../config/address.ts";
import { clusterOf } from "../../config/config.ts";
import { keys } from "../../config/keys.ts";
import { variableOf } from "../../config/place.ts";
import { makeCertificates, type Certificate, type CertificateMember } from "../../net/certificates.ts";
import { readCertFolder, type CertFolder } from "../../net/certificatefolder.ts";
import type { Context } from "../context.ts";
import { DAY_MS } from "../../base/duration.ts";
import { collect } from "../flags/job-fields.ts";

type Options = {
  readonly config?: string;
  readonly out?: string;
  readonly days: string;
  readonly trust?: string;
  readonly ca?: string;
  readonly add?: string;
  readonly host?: readonly string[];
  readonly renew?: boolean;
};

type PrepareOptions = Pick<Options, "config" | "host"> & { readonly ca: string; readonly out: string; readonly clients?: string };

const CONFIG_HELP = "TOML file with [cluster] and [[cluster.members]]; or set PAWL_CLUSTER_NAME and PAWL_CLUSTER_MEMBERS";
const HOST_HELP = "another name or IP address for every certificate; repeatable";

export function addCerts(cluster: Command, context: Context): void {
  cluster
    .command("certs")
    .description("create a CA and a certificate for each member; with --ca, add or renew certificates")
    .option("--config <file>", CONFIG_HELP)
    .option("--out <folder>", "a new folder for ca-key.pem and each member's ca.pem, node.pem and node-key.pem")
    .option("--days <n>", "how long the certificates are valid", "825")
    .option("--trust <file>", "the old CA's ca.pem, so that nodes trust both CAs while you replace it")
    .option("--ca <folder>", "sign with the existing CA in this folder, which an earlier --out created")
    .option("--add <node>", "with --ca: create a certificate for a new node")
    .option("--host <address>", `${HOST_HELP}. With --add, the new node's address`, collect)
    .option("--renew", "with --ca and --out: renew all certificates, keeping their names")
    .action(async (options: Options) => {
      if (options.ca === undefined) await makeAll(options, context);
      else if (options.add !== undefined) await addOne(options.ca, options.add, options, context);
      else if (options.renew === true) await renewAll(options.ca, options, context);
      else throw new PawlError("config", "--ca needs either --add NODE --host ADDRESS, or --renew --out FOLDER");
    });
  cluster
    .command("prepare")
    .description("put certificates and an admin token in each member's data directory, as in Docker Compose; safe to repeat")
    .option("--config <file>", CONFIG_HELP)
    .requiredOption("--ca <folder>", "where to keep the CA; members must not have access to it")
    .requiredOption("--out <folder>", "the folder with the data directories, each named after its member")
    .option("--clients <folder>", "also copy ca.pem to this folder, for workers and applications")
    .option("--host <address>", HOST_HELP, collect)
    .action((options: PrepareOptions) => prepare(options, context));
}

async function prepare(options: PrepareOptions, context: Context): Promise<void> {
  const { name, members } = hostedMembers(options, context);
  const { prepareCluster } = await import("../install/prepare.ts");
  const placed = members.map((member) => ({ ...member, dataDir: join(options.out, member.id) }));
  const issued = await prepareCluster({ name, members: placed, caFolder: options.ca }, options.clients, context.io);
  for (const { id } of members) context.out.line(`${id} ${issued.includes(id) ? "has a new" : "keeps its"} certificate`);
}

function hostedMembers({ config, host = [] }: Options | PrepareOptions, { io }: Context): { name: string; members: CertificateMember[] } {
  if (config === undefined && !io.env[variableOf(keys.members.path)]) {
    throw new PawlError("config", "--config is required: the settings file that lists [[cluster.members]]");
  }
  const { name, members } = clusterOf({ file: config, flags: {}, env: io.env });
  return { name, members: members.map(({ id, peer, api }) => ({ id, hosts: [peer.host, hostOf(api), ...host] })) };
}

async function makeAll(options: Options, context: Context): Promise<void> {
  const folder = newFolder("--out", options.out);
  const { name, members } = hostedMembers(options, context);
  const before = options.trust === undefined ? "" : readCaFile(options.trust);
  const { ca, nodes } = await makeCertificates(name, members, { days: parseDays(options.days), nowMs: context.io.system.wallMs() });
  writeAll(folder, ca, members, nodes, before, context);
}

async function renewAll(folder: string, { out, days, host = [] }: Options, context: Context): Promise<void> {
  const target = newFolder("--out", out);
  const made = loadCa(folder, parseDays(days), context);
  const members = made.members.map(({ id, hosts }) => ({ id, hosts: [...hosts, ...host] }));
  const { ca, nodes } = await makeCertificates(made.cluster, members, {
    days: parseDays(days),
    nowMs: context.io.system.wallMs(),
    authority: made.authority,
  });
  writeAll(target, ca, made.members, nodes, "", context);
}

async function addOne(folder: string, id: string, { host = [], days }: Options, context: Context): Promise<void> {
  if (host.length === 0) throw new PawlError("config", `--host is required: the address of ${id}, like 10.0.0.4`);
  const made = loadCa(folder, parseDays(days), context);
  const member = { id, hosts: host };
  const { nodes } = await makeCertificates(made.cluster, [member], {
    days: parseDays(days),
    nowMs: context.io.system.wallMs(),
    authority: made.authority,
  });
  writeNode(newFolder("--add", join(folder, id)), made.authority.cert, nodes[id], context);
}

/** Loads the CA and checks its expiry, because a certificate can't outlive the CA that signed it. */
function loadCa(folder: string, days: number, { io, out }: Context): CertFolder {
  const made = readCertFolder(folder);
  const nowMs = io.system.wallMs();
  const instant = formatInstant(made.expiresAtMs);
  const until = out.time(instant);
  const another = "create a new CA with --config FILE --out FOLDER --trust FILE";
  if (made.expiresAtMs <= nowMs) throw new PawlError("config", `--ca: the CA expired at ${until}; ${another}`);
  if (made.expiresAtMs < nowMs + days * DAY_MS) out.line(`valid only until ${until}, when the CA expires; ${another}`);
  return made;
}

export function parseDays(text: string): number {
  if (!/^[1-9]\d{0,4}$/.test(text)) throw new PawlError("invalid", `--days: expected 1 to 99999, got ${JSON.stringify(text)}`);
  return Number(text);
}

function newFolder(flag: string, folder: string | undefined): string {
  if (folder === undefined) throw new PawlError("config", `${flag} is required: a new folder for the certificates`);
  if (!existsSync(folder)) return folder;
  throw new PawlError("config", `${flag}: ${folder} already exists; choose a new folder, so that no keys are overwritten`);
}

function readCaFile(file: string): string {
  const text = readNamedText(file);
  if (!text.includes("-----BEGIN CERTIFICATE-----")) throw new PawlError("config", `--trust: ${file} has no certificate; use a ca.pem`);
  return text;
}

function writeAll(
  folder: string,
  ca: Certificate,
  members: readonly CertificateMember[],
  nodes: Readonly<Record<string, Certificate>>,
  trusted: string,
  context: Context,
): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const { id } of members) writeNode(join(folder, id), ca.cert + trusted, nodes[id], context);
  if (trusted !== "") writeFileSync(join(folder, "ca.pem"), ca.cert); // Use this file once the old CA is retired.
  writeFileSync(join(folder, "ca-key.pem"), ca.key, { mode: 0o600 });
  context.out.line(`keep ${join(folder, "ca-key.pem")} off the nodes: anyone who has it can join the cluster`);
}

function writeNode(folder: string, ca: string, made: Certificate | undefined, { out }: Context): void {
  assert(made !== undefined, "a certificate for every member");
  mkdirSync(folder, { mode: 0o700 });
  writeFileSync(join(folder, "ca.pem"), ca);
  writeFileSync(join(folder, "node.pem"), made.cert);
  writeFileSync(join(folder, "node-key.pem"), made.key, { mode: 0o600 });
  out.line(`copy ${folder}/* to data_dir/tls/ on ${folder.split("/").at(-1)}`);
}

function hostOf(address: string): string {
  const parsed = parseAddress(address);
  assert(parsed !== undefined, "addresses of members were checked");
  return parsed.host;
}
