// Creates and renews certificates unattended, for `pawl cluster prepare` and `pawl start --self-signed`.
// (R1) An existing CA or admin token is never replaced. Neither is a certificate that another CA issued.
// (R2) If the command is interrupted, running it again completes the work.
// (R3) Once any member has data, a member with an empty data directory can't start until it is resynced. Otherwise two empty members would
//      bootstrap a second cluster.

import { X509Certificate, createPrivateKey } from "node:crypto";
import { chmodSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { isIP } from "node:net";
import { dirname, join } from "node:path";
import { isUnspecified } from "../../base/address.ts";
import { DAY_MS } from "../../base/duration.ts";
import { PawlError, assert, messageOf } from "../../base/errors.ts";
import { orElse } from "../../base/values.ts";
import { makeAdminToken } from "../../config/admin-token.ts";
import type { Config } from "../../config/config.ts";
import { writeDurably } from "../../config/durable.ts";
import { isClaimed, isEstablished } from "../../config/identity.ts";
import { readStandstill, writeStandstill } from "../../config/standstill.ts";
import { serviceLimits } from "../../limits/services.ts";
import { readCertFolder } from "../../net/certificatefolder.ts";
import { makeCertificates, type Certificate, type CertificateMember } from "../../net/certificates.ts";
import type { Io } from "../output.ts";

type Member = CertificateMember & { readonly dataDir: string };
type Cluster = { readonly name: string; readonly members: readonly Member[]; readonly caFolder: string };

/** Creates or renews the members' certificates, and gives each member the admin token. Returns the ids of those with a new certificate. */
export async function prepareCluster(cluster: Cluster, clientFolder: string | undefined, io: Io): Promise<readonly string[]> {
  const [first] = cluster.members;
  assert(first !== undefined, "a cluster has a member");
  return explainingFileErrors(async () => {
    // Block the empty members before issuing certificates, because a member can start as soon as it has a certificate.
    blockEmptyMembers(cluster, io);
    const issued = await ensureCertificates(cluster, io);
    const files = cluster.members.map(({ dataDir }) => join(dataDir, "admin.token"));
    const source = files.find((file) => existsSync(file)) ?? join(first.dataDir, "admin.token");
    makeAdminToken(source);
    for (const file of files) if (!existsSync(file)) writeDurably(file, readFileSync(source, "utf8"));
    if (clientFolder !== undefined) writeCa(clientFolder, readFileSync(tlsFile(first, "ca.pem"), "utf8"));
    return issued;
  });
}

/**
 * If any member has data, prevents the members with empty data directories from starting (R3). If the node identity stored in a directory
 * can't be read, the directory is assumed to have data.
 */
function blockEmptyMembers({ members }: Cluster, { system, stderr }: Io): void {
  if (!members.some(({ dataDir }) => orElse(() => isEstablished(dataDir), true))) return;
  for (const { id, dataDir } of members) {
    if (orElse(() => isClaimed(dataDir), true) || readStandstill(dataDir) !== undefined) continue;
    const reason = `${id} is empty, but another member has data`;
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    writeStandstill(dataDir, { atMs: system.wallMs(), reason, by: "loss" });
    stderr.write(`warning: ${reason}, so it won't start until it is resynced\n`);
  }
}

/** Creates or renews a single node's certificate, using its own CA. `names` is a comma-separated list of host names and IP addresses. */
export async function selfSign({ node, cluster, api }: Config, names: string, io: Io): Promise<void> {
  const hosts = [api.host, ...names.split(",").map((name) => name.trim())].filter((host) => host !== "" && !isUnspecified(host));
  const alone = { name: cluster.name, members: [{ ...node, hosts }], caFolder: join(node.dataDir, "ca") };
  await explainingFileErrors(() => ensureCertificates(alone, io));
}

async function ensureCertificates(cluster: Cluster, { system, stderr }: Io): Promise<readonly string[]> {
  const { name, members, caFolder } = cluster;
  const nowMs = system.wallMs();
  const authority = existingCa(cluster, nowMs);
  const states = members.map((member) => stateOf(member, authority, nowMs));
  const foreign = members.find((_, at) => states[at] === "foreign");
  if (foreign !== undefined) {
    const problem = `${tlsFile(foreign, "node.pem")} isn't from the CA in ${caFolder}`;
    const fix = "restore that folder, or delete every member's tls folder to start over";
    // Fail if a member has no certificate. Issuing one wouldn't help, because members that use a different CA wouldn't trust it.
    if (states.includes("missing")) throw new PawlError("config", `${problem}; ${fix}`);
    stderr.write(`warning: ${problem}, so certificates aren't renewed; ${fix}\n`);
    return [];
  }
  const due = members.filter((_, at) => states[at] !== "current");
  if (due.length === 0) return [];
  const { ca, nodes } = await makeCertificates(name, due, { days: serviceLimits.preparedCertificateDays, nowMs, authority });
  // The next invocation checks for ca-key.pem and node.pem to see what is already done, so each is written last in its folder (R2).
  if (authority === undefined) {
    writeCa(caFolder, ca.cert);
    writeDurably(join(caFolder, "ca-key.pem"), ca.key);
  }
  for (const member of due) {
    const file = tlsFile(member, "node.pem");
    const issued = nodes[member.id];
    assert(issued !== undefined, "a certificate for every member");
    writeCa(dirname(file), ca.cert);
    writeDurably(tlsFile(member, "node-key.pem"), issued.key);
    writeDurably(file, issued.cert);
  }
  return due.map(({ id }) => id);
}

function existingCa({ name, caFolder }: Cluster, nowMs: number): Certificate | undefined {
  if (!existsSync(join(caFolder, "ca-key.pem"))) return undefined;
  const { cluster, authority, expiresAtMs } = readCertFolder(caFolder);
  if (cluster !== name) throw new PawlError("config", `the CA in ${caFolder} belongs to the cluster ${cluster}, not ${name}`);
  if (expiresAtMs <= nowMs) throw new PawlError("config", `the CA in ${caFolder} has expired; see docs/certificates.md`);
  return authority;
}

function stateOf(member: Member, authority: Certificate | undefined, nowMs: number): "missing" | "foreign" | "outdated" | "current" {
  const file = tlsFile(member, "node.pem");
  if (!existsSync(file)) return "missing";
  const text = readFileSync(file);
  const certificate = orElse(() => new X509Certificate(text), undefined);
  if (authority === undefined || certificate?.verify(new X509Certificate(authority.cert).publicKey) !== true) return "foreign";
  const hasKey = orElse(() => certificate.checkPrivateKey(createPrivateKey(readFileSync(tlsFile(member, "node-key.pem")))), false);
  const hasNames = member.hosts.every((host) =>
    isIP(host) === 0 ? certificate.checkHost(host, { wildcards: false }) : certificate.checkIP(host),
  );
  const daysLeft = (Date.parse(certificate.validTo) - nowMs) / DAY_MS;
  return hasKey && hasNames && daysLeft > serviceLimits.preparedCertificateDays / 2 ? "current" : "outdated";
}

function tlsFile({ dataDir }: Member, name: string): string {
  return join(dataDir, "tls", name);
}

function writeCa(folder: string, text: string): void {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  writeDurably(join(folder, "ca.pem"), text);
  // Make the CA certificate world-readable. It isn't secret, and the clients that need it may run as other users.
  chmodSync(join(folder, "ca.pem"), 0o644);
}

async function explainingFileErrors<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof Error && "syscall" in error)) throw error;
    throw new PawlError("config", `user ${process.getuid?.()} can't set up the certificates (${messageOf(error)})`, { cause: error });
  }
}
