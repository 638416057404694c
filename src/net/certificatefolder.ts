// Reads a folder written by `pawl cluster certs`.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { messageOf, PawlError } from "../base/errors.ts";
import { authorityName, type Certificate, type CertificateMember } from "./certificates.ts";
import { certificateUri, serverUri } from "./identity.ts";

export type CertFolder = {
  readonly cluster: string;
  readonly authority: Certificate;
  readonly expiresAtMs: number;
  readonly members: readonly CertificateMember[];
};

/** Throws a PawlError("config") that names what is missing. */
export function readCertFolder(folder: string): CertFolder {
  const keyFile = join(folder, "ca-key.pem");
  const key = readText(keyFile);
  const nodes = readdirSync(folder).filter((name) => existsSync(join(folder, name, "node.pem")));
  // Also look in the per-node subfolders, which usually hold the only copies of ca.pem.
  const files = [join(folder, "ca.pem"), ...nodes.map((name) => join(folder, name, "ca.pem"))].filter((file) => existsSync(file));
  const authority = files.flatMap((file) => parseCertificates(readText(file))).find((each) => belongsTo(each, key, keyFile));
  const refused = (why: string): PawlError => new PawlError("config", `${folder}: ${why}`);
  if (authority === undefined) throw refused("no ca.pem there matches ca-key.pem; use the folder that has both");
  const cluster = clusterOf(authority);
  if (cluster === undefined) throw refused("its CA was not created by `pawl cluster certs`");
  const members = nodes
    .flatMap((name) => parseCertificates(readText(join(folder, name, "node.pem"))).slice(0, 1))
    .flatMap((certificate) => memberOf(certificate, cluster));
  return { cluster, authority: { cert: String(authority), key }, expiresAtMs: Date.parse(authority.validTo), members };
}

function readText(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    throw new PawlError("config", `${file} cannot be read (${messageOf(error).split(":", 1)[0]})`, { cause: error });
  }
}

function parseCertificates(text: string): X509Certificate[] {
  return (text.match(/-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g) ?? []).map((block) => new X509Certificate(block));
}

function belongsTo(certificate: X509Certificate, key: string, keyFile: string): boolean {
  try {
    return certificate.checkPrivateKey(createPrivateKey(key));
  } catch (error) {
    throw new PawlError("config", `${keyFile} contains no private key`, { cause: error });
  }
}

function clusterOf({ subject }: X509Certificate): string | undefined {
  const name = /^CN=([A-Za-z0-9._-]+) authority$/m.exec(subject)?.[1];
  return name !== undefined && subject.includes(authorityName(name)) ? name : undefined;
}

function memberOf({ subjectAltName }: X509Certificate, cluster: string): CertificateMember[] {
  const id = certificateUri(subjectAltName)?.slice(serverUri(cluster, "").length);
  const hosts = [...(subjectAltName ?? "").matchAll(/(?:DNS|IP Address):([^,\s]+)/g)].map(([, host]) => host as string);
  return id === undefined ? [] : [{ id, hosts }];
}

// Detects a renewed certificate that was copied to the wrong folder, as happens when `cp -r certs/node-b tls` is run a second time.

const FOLDERS_MAX = 32;

/** Warns if this node's renewed certificate was put in the wrong folder. `directory` is the node's tls/ folder. */
export function unusedCertificateWarning(directory: string, node: string): string | undefined {
  const used = certificateIn(directory);
  if (!(used instanceof X509Certificate)) return undefined;
  const near = [...entriesOf(directory), dirname(directory)].flatMap((folder) => [folder, join(folder, node)]);
  for (const folder of near) {
    const found = certificateIn(folder);
    // Also warn if the folder has the node's name but can't be read. This happens when it was copied with `sudo cp -r`.
    const isUnused = found === "denied" ? folder === join(directory, node) : isRenewal(found, used);
    if (!isUnused) continue;
    const then = found === "denied" ? ", then delete that folder" : "";
    return `the certificate in ${folder} is not in use. To use it: cp ${folder}/*.pem ${directory}/${then}`;
  }
  return undefined;
}

/** Compares issue dates rather than expiry dates, because a renewed certificate can have a shorter lifetime. */
function isRenewal(found: X509Certificate | undefined, used: X509Certificate): boolean {
  if (found?.subject !== used.subject) return false;
  const newerByMs = Date.parse(found.validFrom) - Date.parse(used.validFrom);
  return newerByMs > 0 || (newerByMs === 0 && found.fingerprint256 !== used.fingerprint256);
}

function certificateIn(folder: string): X509Certificate | "denied" | undefined {
  try {
    return new X509Certificate(readFileSync(join(folder, "node.pem")));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EACCES" ? "denied" : undefined;
  }
}

/** Skips hidden entries, where Kubernetes stages its updates. */
function entriesOf(directory: string): string[] {
  try {
    return readdirSync(directory)
      .filter((name) => !/^\.|\.pem$/.test(name))
      .slice(0, FOLDERS_MAX)
      .map((name) => join(directory, name));
  } catch {
    return [];
  }
}
