// Reads a folder written by `pawl cluster certs`.

import { X509Certificate, createPrivateKey } from "node:crypto";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { PawlError, messageOf } from "../base/errors.ts";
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
