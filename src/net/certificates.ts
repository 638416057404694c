// Owns: certificates of a cluster: one authority, and one certificate per node that names it by a URI (identity.ts I1). Made
// once by an operator's command; read from files at start.

import type { Extension, JsonGeneralNames, X509Certificate } from "@peculiar/x509";
import { KeyObject, createPrivateKey, webcrypto } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import { PawlError, messageOf } from "../base/errors.ts";
import { isLinkName, serverUri } from "./identity.ts";

/** PEM texts: the authority that signs every node, and this node's certificate and key. */
export type TlsMaterial = { readonly ca: string; readonly cert: string; readonly key: string };

export type Certificate = { readonly cert: string; readonly key: string };

/** `hosts`: IP addresses or names under which a node is reached. */
export type CertificateMember = { readonly id: string; readonly hosts: readonly string[] };

export type CertificateOptions = {
  readonly days: number;
  readonly nowMs: number;
  /** Signs them; a new one when absent. Nothing that it signs is valid for longer than itself. */
  readonly authority?: Certificate | undefined;
};

/** In every node's certificate, because a proxy verifies all its upstreams against one name. Peers check only the URI. */
const SHARED_NAME = "member.pawl.internal";

const DAY_MS = 86_400_000;
/** An authority outlives what it signs, so that it can sign anew. */
const AUTHORITY_DAYS = 3_650;
/** A node whose clock is behind the maker's takes them at once. */
export const BACKDATED_MS = 3_600_000;

/**
 * An authority and one certificate per member (elliptic curve P-256), valid for `days`. Throws PawlError("invalid") for names
 * that do not fit into a certificate, and "config" for an authority whose key is of another kind.
 */
export async function makeCertificates(
  clusterName: string,
  members: readonly CertificateMember[],
  options: CertificateOptions,
): Promise<{ ca: Certificate; nodes: Record<string, Certificate> }> {
  checkNames(clusterName, members);
  // Loaded only here: no node needs them to run. The library needs the polyfill.
  await import("reflect-metadata");
  const x509 = await import("@peculiar/x509");
  const make = maker(x509, options);
  const sign = x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign;
  const forAuthority = [new x509.BasicConstraintsExtension(true, 0, true), new x509.KeyUsagesExtension(sign, true)];
  const given = options.authority;
  const authority = given ? await signerOf(x509, given) : await make(authorityName(clusterName), undefined, forAuthority);
  const nodes: Record<string, Certificate> = {};
  for (const { id, hosts } of members) {
    const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
    const node = await make(id, authority, [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]),
      new x509.SubjectAlternativeNameExtension(alternativeNames(serverUri(clusterName, id), hosts)),
    ]);
    nodes[id] = pemOf(node);
  }
  return { ca: options.authority ?? pemOf(authority), nodes };
}

/** Not wording: certificates that are in use carry it in their subject, and certificatefolder.ts reads it back. */
const CA_NAME_SUFFIX = "authority";

export function authorityName(clusterName: string): string {
  return `${clusterName} ${CA_NAME_SUFFIX}`;
}

async function signerOf(x509: X509, { cert, key }: Certificate): Promise<Made> {
  const certificate = new x509.X509Certificate(cert);
  try {
    const bytes = createPrivateKey(key).export({ type: "pkcs8", format: "der" });
    const privateKey = await webcrypto.subtle.importKey("pkcs8", bytes, KEY, false, ["sign"]);
    return { certificate, keys: { privateKey, publicKey: await certificate.publicKey.export(KEY, ["verify"]) } };
  } catch (error) {
    throw new PawlError("config", "the CA key was not created by `pawl cluster certs`", { cause: error });
  }
}

type X509 = typeof import("@peculiar/x509");
type Made = { readonly certificate: X509Certificate; readonly keys: webcrypto.CryptoKeyPair };

const KEY = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

/** Makes a certificate with a key of its own, signed by `issuer` or by itself. Strict readers want to find the issuer by its key's mark. */
function maker(x509: X509, { days, nowMs }: CertificateOptions) {
  x509.cryptoProvider.set(webcrypto);
  const ownEndMs = nowMs + Math.max(days, AUTHORITY_DAYS) * DAY_MS;
  return async (name: string, issuer: Made | undefined, extensions: readonly Extension[]): Promise<Made> => {
    const keys = await webcrypto.subtle.generateKey(KEY, true, ["sign", "verify"]);
    const signer = issuer?.keys ?? keys;
    const subject = [{ CN: [name] }];
    const certificate = await x509.X509CertificateGenerator.create({
      subject,
      issuer: issuer?.certificate.subjectName.toJSON() ?? subject,
      notBefore: new Date(nowMs - BACKDATED_MS),
      notAfter: new Date(issuer === undefined ? ownEndMs : Math.min(nowMs + days * DAY_MS, issuer.certificate.notAfter.getTime())),
      signingAlgorithm: KEY,
      publicKey: keys.publicKey,
      signingKey: signer.privateKey,
      extensions: [
        ...extensions,
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
        await x509.AuthorityKeyIdentifierExtension.create(signer.publicKey),
      ],
    });
    return { certificate, keys };
  };
}

function pemOf({ certificate, keys }: Made): Certificate {
  const key = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" });
  return { cert: `${certificate.toString("pem")}\n`, key: String(key) };
}

function alternativeNames(uri: string, hosts: readonly string[]): JsonGeneralNames {
  const distinct = [...new Set([...hosts, "localhost", "127.0.0.1", SHARED_NAME])];
  return [{ type: "url", value: uri }, ...distinct.map((value) => ({ type: isIP(value) ? ("ip" as const) : ("dns" as const), value }))];
}

function checkNames(clusterName: string, members: readonly CertificateMember[]): void {
  for (const name of [clusterName, ...members.map(({ id }) => id)]) {
    if (isLinkName(name)) continue;
    throw new PawlError("invalid", `${JSON.stringify(name)} is not allowed in a certificate: use letters, digits, '.', '-' and '_'`);
  }
  for (const host of members.flatMap(({ hosts }) => hosts)) {
    if (isIP(host) !== 0 || /^(?:\*\.)?[A-Za-z0-9.-]{1,253}$/.test(host)) continue;
    throw new PawlError("invalid", `${JSON.stringify(host)} is neither an IP address nor a host name`);
  }
}

/**
 * Reads ca.pem, node.pem and node-key.pem of `directory`; undefined if there is none of them. Throws PawlError("config") if only
 * some are there or one cannot be read: a node never falls back to an open port because a file is missing.
 */
export function loadTls(directory: string): TlsMaterial | undefined {
  const files = ["ca.pem", "node.pem", "node-key.pem"].map((name) => join(directory, name));
  const missing = files.filter((file) => !existsSync(file));
  if (missing.length === files.length) return undefined;
  if (missing.length > 0) {
    const gap = `${missing.join(" and ")} ${missing.length === 1 ? "is" : "are"} missing`;
    throw new PawlError("config", `TLS requires ca.pem, node.pem and node-key.pem, but ${gap}; add what is missing or remove the rest`);
  }
  const [ca, cert, key] = files.map(readPem) as [string, string, string];
  return { ca, cert, key };
}

function readPem(file: string): string {
  try {
    const text = readFileSync(file, "utf8");
    if (text.includes("-----BEGIN ")) return text;
  } catch (error) {
    throw new PawlError("config", `cannot read ${file}: ${messageOf(error)}; make it readable by this user`, { cause: error });
  }
  throw new PawlError("config", `${file} is not a PEM file; replace it`);
}

/** Revoking a node covers every certificate that was issued to it up to that time. */
export function wasIssuedUntil(certificate: { readonly valid_from: string }, untilMs: number | undefined): boolean {
  return untilMs !== undefined && Date.parse(certificate.valid_from) + BACKDATED_MS <= untilMs;
}
