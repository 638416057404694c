// Validates a node's certificate, key and CA before startup, because a failed handshake wouldn't show which file is at fault. A certificate
// that isn't valid yet causes only a warning, because a freshly booted machine's clock may be wrong. So does an expired one on
// a sole member, which needs no certificate to run its jobs.

import { X509Certificate, createPrivateKey, sign, verify } from "node:crypto";
import { dirname, join } from "node:path";
import { createSecureContext } from "node:tls";
import { PawlError, messageOf } from "../base/errors.ts";
import { formatInstant } from "../base/time.ts";
import { limits } from "../limits.ts";
import { loadTls, type TlsMaterial } from "./certificates.ts";
import { certificateUri, serverUri } from "./identity.ts";
import { unusedCertificateWarning } from "./certificatefolder.ts";
import { DAY_MS } from "../base/duration.ts";

/** Errors point to the guide instead of giving a command, because the fix depends on the file and on the cluster's setup. */
const GUIDE = "(see docs/certificates.md)";

export type CertificateHolder = { readonly cluster: string; readonly node: string; readonly isAlone?: boolean };

/** The earliest expiry in the certificate chain, and any warning for the operator. */
export type CertificateTerm = { readonly file: "ca.pem" | "node.pem"; readonly expiresAtMs: number; readonly warning: string | undefined };

const CHAIN_MAX = 8;

export type CertificateSettings = {
  readonly tls?: { readonly ca: string } | undefined;
  readonly cluster: { readonly name: string };
  readonly node: { readonly id: string };
};

/** Returns undefined if TLS is off. If a file is invalid, throws a PawlError("config") that names it. */
export function certificateTerm({ tls, cluster, node }: CertificateSettings, nowMs: number, isAlone: boolean): CertificateTerm | undefined {
  const directory = tls && dirname(tls.ca);
  const files = directory === undefined ? undefined : loadTls(directory);
  if (directory === undefined || files === undefined) return undefined;
  return checkCertificates(directory, files, { cluster: cluster.name, node: node.id, isAlone }, nowMs);
}

export function checkCertificates(directory: string, tls: TlsMaterial, holder: CertificateHolder, nowMs: number): CertificateTerm {
  const [caFile, certFile, keyFile] = [join(directory, "ca.pem"), join(directory, "node.pem"), join(directory, "node-key.pem")];
  const authorities = parseCertificates(tls.ca, caFile);
  const [leaf, ...intermediates] = parseCertificates(tls.cert, certFile) as [X509Certificate, ...X509Certificate[]];
  checkKey(leaf, tls.key, certFile, keyFile);
  const uri = certificateUri(leaf.subjectAltName);
  const wanted = serverUri(holder.cluster, holder.node);
  if (uri !== wanted) {
    throw configError(certFile, `is for ${uri ?? "an unknown holder"}, but this node is ${wanted}`, "copy this node's own files here");
  }
  const signers = chainOf(leaf, intermediates, authorities);
  if (signers === undefined) {
    throw configError(certFile, `was not signed by the CA in ${caFile}`, "copy both from the same folder");
  }
  const terms = [{ file: certFile, certificate: leaf }, ...signers.map((certificate) => ({ file: caFile, certificate }))];
  // If the CA and a certificate that it signed expire at the same time, report the CA, because it must be renewed first.
  const first = terms.reduce((a, b) => (expiryOf(b.certificate) <= expiryOf(a.certificate) ? b : a));
  const expiresAtMs = expiryOf(first.certificate);
  let expired: PawlError | undefined;
  if (expiresAtMs <= nowMs) {
    const renew = `renew the certificates ${GUIDE}, or correct this machine's clock`;
    const next = unusedCertificateWarning(directory, holder.node) ?? renew;
    expired = configError(first.file, `expired at ${formatInstant(expiresAtMs)} (this machine's time is ${formatInstant(nowMs)})`, next);
    if (holder.isAlone !== true) throw expired;
  }
  checkUsable(tls, certFile);
  const file = first.file === certFile ? "node.pem" : "ca.pem";
  return { file, expiresAtMs, warning: expired?.message ?? warningOf(first.file, expiresAtMs, leaf, certFile, nowMs) };
}

/** Checks that the TLS library accepts the files, since it has requirements of its own, such as a minimum key size. */
function checkUsable(tls: TlsMaterial, certFile: string): void {
  try {
    createSecureContext(tls);
  } catch (error) {
    throw configError(certFile, `can't be used for TLS (${messageOf(error)})`, `create new certificates ${GUIDE}`);
  }
}

function warningOf(file: string, expiresAtMs: number, leaf: X509Certificate, certFile: string, nowMs: number): string | undefined {
  const fromMs = Date.parse(leaf.validFrom);
  if (fromMs > nowMs) return `${certFile} is not valid until ${formatInstant(fromMs)}: check this machine's clock`;
  const days = Math.floor((expiresAtMs - nowMs) / DAY_MS);
  if (days >= limits.certificateWarningDays) return undefined;
  return `${file} expires in ${days} days, at ${formatInstant(expiresAtMs)}: renew all nodes' certificates ${GUIDE}`;
}

function configError(file: string, what: string, next: string): PawlError {
  return new PawlError("config", `${file} ${what}; ${next}`);
}

function parseCertificates(text: string, file: string): X509Certificate[] {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g);
  if (blocks === null) throw configError(file, "contains no certificate", "check whether two of the files were swapped");
  return blocks.map((block) => {
    try {
      return new X509Certificate(block);
    } catch (error) {
      throw new PawlError("config", `${file} contains a damaged certificate; copy it again`, { cause: error });
    }
  });
}

function checkKey(leaf: X509Certificate, key: string, certFile: string, keyFile: string): void {
  let fits: boolean;
  try {
    const [privateKey, probe] = [createPrivateKey(key), Buffer.from("probe")];
    // The first check compares only the public halves, so a damaged key would pass it, and then fail every handshake.
    fits = leaf.checkPrivateKey(privateKey) && verify(null, probe, leaf.publicKey, sign(null, probe, privateKey));
  } catch (error) {
    const what = /ENCRYPTED/.test(key) ? "is protected by a passphrase; store it without one" : "contains no private key; copy it again";
    throw new PawlError("config", `${keyFile} ${what}`, { cause: error });
  }
  if (!fits) throw configError(keyFile, `does not match ${certFile}`, "copy both from the same folder");
}

function chainOf(
  leaf: X509Certificate,
  intermediates: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): X509Certificate[] | undefined {
  const signed = (by: X509Certificate, certificate: X509Certificate): boolean =>
    certificate.checkIssued(by) && certificate.verify(by.publicKey);
  const chain: X509Certificate[] = [];
  for (let last = leaf; chain.length <= intermediates.length;) {
    const authority = authorities.find((each) => signed(each, last));
    if (authority !== undefined) return [...chain, authority];
    const next = intermediates.find((each) => !chain.includes(each) && signed(each, last));
    if (next === undefined) return undefined;
    chain.push(next);
    last = next;
  }
  return undefined;
}

/** Whether a peer's certificate chains to one of these CAs. */
export function hangsOn(ca: string, presented: X509Certificate | undefined): boolean {
  if (presented === undefined) return false;
  const intermediates: X509Certificate[] = [];
  for (let each = presented.issuerCertificate; each !== undefined && intermediates.length < CHAIN_MAX; each = each.issuerCertificate) {
    intermediates.push(each);
  }
  return chainOf(presented, intermediates, parseCertificates(ca, "ca.pem")) !== undefined;
}

function expiryOf(certificate: X509Certificate): number {
  return Date.parse(certificate.validTo);
}
