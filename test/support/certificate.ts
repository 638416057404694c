// Certificates with names of a test's choice, which Pawl's own `makeCertificates` wouldn't give.

import "reflect-metadata";
import { createPrivateKey, KeyObject } from "node:crypto";
import { isIP } from "node:net";
import { SubjectAlternativeNameExtension, X509Certificate, X509CertificateGenerator } from "@peculiar/x509";
import { DAY_MS } from "../../src/base/duration.ts";

const KEY = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

type KeyAndCertificate = { readonly key: string; readonly cert: string };

/** `names` are hosts, IP addresses or URIs. Without a `ca`, the certificate signs itself. */
export async function testCertificate(
  commonName: string,
  names: readonly string[] = [],
  ca?: KeyAndCertificate,
): Promise<KeyAndCertificate> {
  const { publicKey, privateKey } = await crypto.subtle.generateKey(KEY, true, ["sign", "verify"]);
  const subject = [{ CN: [commonName] }];
  const altNames = names.map((value) => ({ type: isIP(value) ? "ip" : value.includes(":") ? "url" : "dns", value }) as const);
  const certificate = await X509CertificateGenerator.create({
    subject,
    issuer: ca === undefined ? subject : new X509Certificate(ca.cert).subjectName,
    notBefore: new Date(Date.now() - DAY_MS),
    notAfter: new Date(Date.now() + 365 * DAY_MS),
    signingAlgorithm: KEY,
    publicKey,
    signingKey: ca === undefined ? privateKey : createPrivateKey(ca.key).toCryptoKey(KEY, false, ["sign"]),
    extensions: names.length === 0 ? [] : [new SubjectAlternativeNameExtension(altNames)],
  });
  return { key: String(KeyObject.from(privateKey).export({ type: "pkcs8", format: "pem" })), cert: `${certificate.toString("pem")}\n` };
}
