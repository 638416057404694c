// Owns: `pawl cluster certs`: an authority and the certificates of the members, more of them later, and all of them anew.
// (T1) Certificates are made into a new folder only: nothing that may be in use is written over.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { PawlError, assert, messageOf } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { parseAddress } from "../../config/address.ts";
import { clusterOf } from "../../config/config.ts";
import { keys } from "../../config/keys.ts";
import { variableOf } from "../../config/place.ts";
import { makeCertificates } from "../../net/certificates.ts";
import type { Certificate, CertificateMember } from "../../net/certificates.ts";
import { madeBefore } from "../../net/madecertificates.ts";
import type { MadeBefore } from "../../net/madecertificates.ts";
import type { Context } from "../context.ts";

type Options = {
  readonly config?: string;
  readonly out?: string;
  readonly days: string;
  readonly trust?: string;
  readonly ca?: string;
  readonly add?: string;
  readonly host: readonly string[];
  readonly renew?: boolean;
};

const DAY_MS = 86_400_000;

export function addCerts(cluster: Command, context: Context): void {
  cluster
    .command("certs")
    .description("make an authority and one certificate per member, from the members of a settings file; with --ca more of an earlier one")
    .option("--config <file>", "TOML file with [cluster] and [[cluster.members]]; or PAWL_CLUSTER_NAME and PAWL_CLUSTER_MEMBERS say it")
    .option("--out <folder>", "a new folder: <member>/ca.pem, node.pem, node-key.pem, and ca-key.pem")
    .option("--days <n>", "how long they are valid", "825")
    .option("--trust <file>", "an authority that the nodes believe besides the new one, while that takes its place")
    .option("--ca <folder>", "what this command has made before: its authority signs")
    .option("--add <node>", "with --ca: a certificate for one more node")
    .option("--host <address>", "with --add: where it is reached; again for more", (host: string, hosts: string[]) => [...hosts, host], [])
    .option("--renew", "with --ca and --out: all certificates anew, with the same names")
    .action(async (options: Options) => {
      if (options.ca === undefined) await makeAll(options, context);
      else if (options.add !== undefined) await addOne(options.ca, options.add, options, context);
      else if (options.renew === true) await renewAll(options.ca, options, context);
      else throw new PawlError("config", "--ca: say what its authority is to sign: --add NODE --host ADDRESS, or --renew --out FOLDER");
    });
}

async function makeAll({ config, out, days, trust }: Options, context: Context): Promise<void> {
  const folder = newFolder("--out", out);
  if (config === undefined && !context.io.env[variableOf(keys.members.path)]) {
    throw new PawlError("config", "--config: name the settings file with [[cluster.members]]");
  }
  const nowMs = context.io.system.wallMs();
  const before = trust === undefined ? "" : authorityIn(trust);
  const { name, members } = clusterOf({ file: config, flags: {}, env: context.io.env });
  const hosted = members.map(({ id, peer, api }) => ({ id, hosts: [...new Set([peer.host, hostOf(api)])] }));
  const { ca, nodes } = await makeCertificates(name, hosted, { days: daysOf(days), nowMs });
  writeAll(folder, ca, hosted, nodes, before, context);
}

async function renewAll(folder: string, { out, days }: Options, context: Context): Promise<void> {
  const target = newFolder("--out", out);
  const made = usable(folder, daysOf(days), context);
  const { ca, nodes } = await makeCertificates(made.cluster, made.members, {
    days: daysOf(days), nowMs: context.io.system.wallMs(), authority: made.authority,
  });
  writeAll(target, ca, made.members, nodes, "", context);
}

async function addOne(folder: string, id: string, { host, days }: Options, context: Context): Promise<void> {
  if (host.length === 0) throw new PawlError("config", `--host: say where ${id} is reached, as 10.0.0.4`);
  const made = usable(folder, daysOf(days), context);
  const member = { id, hosts: host };
  const { nodes } = await makeCertificates(made.cluster, [member], {
    days: daysOf(days), nowMs: context.io.system.wallMs(), authority: made.authority,
  });
  writeNode(newFolder("--add", join(folder, id)), made.authority.cert, nodes[id], context);
}

/** What an authority signs is valid no longer than itself. */
function usable(folder: string, days: number, { io, out }: Context): MadeBefore {
  const made = madeBefore(folder);
  const nowMs = io.system.wallMs();
  const instant = formatInstant(made.expiresAtMs);
  const until = out.time(instant, instant);
  const another = "make another one with --config FILE --out FOLDER --trust FILE";
  if (made.expiresAtMs <= nowMs) throw new PawlError("config", `--ca: its authority expired at ${until}; ${another}`);
  if (made.expiresAtMs < nowMs + days * DAY_MS) out.line(`valid until ${until}, as the authority is; ${another}`);
  return made;
}

export function daysOf(text: string): number {
  if (!/^[1-9]\d{0,4}$/.test(text)) throw new PawlError("invalid", `--days: expected 1 to 99999, got ${JSON.stringify(text)}`);
  return Number(text);
}

/** (T1) */
function newFolder(flag: string, folder: string | undefined): string {
  if (folder === undefined) throw new PawlError("config", `${flag}: name a new folder`);
  if (!existsSync(folder)) return folder;
  throw new PawlError("config", `${flag}: ${folder} exists; name a new folder, so that no key in use is written over`);
}

function authorityIn(file: string): string {
  let text = "";
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    throw new PawlError("config", `--trust: ${file} cannot be read (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
  if (!text.includes("-----BEGIN CERTIFICATE-----")) throw new PawlError("config", `--trust: ${file} holds no certificate; name a ca.pem`);
  return text;
}

function writeAll(
  folder: string, ca: Certificate, members: readonly CertificateMember[], nodes: Readonly<Record<string, Certificate>>, trusted: string,
  context: Context,
): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const { id } of members) writeNode(join(folder, id), ca.cert + trusted, nodes[id], context);
  if (trusted !== "") writeFileSync(join(folder, "ca.pem"), ca.cert); // for the day when the other one is believed no more
  writeFileSync(join(folder, "ca-key.pem"), ca.key, { mode: 0o600 });
  context.out.line(`keep ${join(folder, "ca-key.pem")} away from the nodes: who has it can join the cluster`);
}

function writeNode(folder: string, ca: string, made: Certificate | undefined, { out }: Context): void {
  assert(made !== undefined, "a certificate for every member");
  mkdirSync(folder, { mode: 0o700 });
  writeFileSync(join(folder, "ca.pem"), ca);
  writeFileSync(join(folder, "node.pem"), made.cert);
  writeFileSync(join(folder, "node-key.pem"), made.key, { mode: 0o600 });
  out.line(`copy ${folder}/* to data_dir/tls/ of ${folder.split("/").at(-1)}`);
}

function hostOf(address: string): string {
  const parsed = parseAddress(address);
  assert(parsed !== undefined, "addresses of members were checked");
  return parsed.host;
}
