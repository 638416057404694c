// Tests the startup check of a node's certificates. Each error must name the file at fault.

import assert from "node:assert/strict";
import { createPrivateKey } from "node:crypto";
import { before, test } from "node:test";
import "reflect-metadata";
import { X509Certificate } from "@peculiar/x509";
import { PawlError } from "../../src/base/errors.ts";
import { checkCertificates, type CertificateTerm } from "../../src/net/certificatecheck.ts";
import { makeCertificates, type Certificate, type TlsMaterial } from "../../src/net/certificates.ts";

const NOW_MS = Date.UTC(2026, 10, 21);
const DAY_MS = 86_400_000;

type CertSet = { readonly ca: Certificate; readonly a: Certificate; readonly b: Certificate };
let own: CertSet;
let other: CertSet;

async function makeCertSet(): Promise<CertSet> {
  const members = ["a", "b"].map((id) => ({ id, hosts: [`${id}.example`] }));
  const { ca, nodes } = await makeCertificates("prod", members, { days: 100, nowMs: NOW_MS });
  return { ca, a: nodes["a"] as Certificate, b: nodes["b"] as Certificate };
}

before(async () => {
  [own, other] = await Promise.all([makeCertSet(), makeCertSet()]);
});

function check(tls: Partial<TlsMaterial>, daysLater = 0, isAlone = false): CertificateTerm {
  const files = { ca: own.ca.cert, cert: own.a.cert, key: own.a.key, ...tls };
  return checkCertificates("/d/tls", files, { cluster: "prod", node: "a", isAlone }, NOW_MS + daysLater * DAY_MS);
}

/** In its private part. The public part beside it still matches the certificate. */
function withFlippedBit(pem: string): string {
  const key = createPrivateKey(pem);
  const der = key.export({ format: "der", type: "pkcs8" });
  der[der.indexOf(Buffer.from(key.export({ format: "jwk" }).d ?? "", "base64url")) + 9]! ^= 1;
  return `-----BEGIN PRIVATE KEY-----\n${der.toString("base64")}\n-----END PRIVATE KEY-----\n`;
}

test("valid files are accepted, with a warning if near expiry or not yet valid", () => {
  assert.deepEqual(check({}), { file: "node.pem", expiresAtMs: NOW_MS + 100 * DAY_MS, warning: undefined });
  assert.equal(check({}, 70).warning, undefined);
  assert.match(check({}, 71).warning ?? "", /^\/d\/tls\/node.pem expires in 29 days, at 2027-03-01T00:00:00.000Z: renew all nodes'/);
  assert.match(check({}, -1).warning ?? "", /^\/d\/tls\/node.pem is not valid until .*: check this machine's clock$/);
  assert.equal(check({ ca: other.ca.cert + own.ca.cert }).warning, undefined, "one of several authorities signed it");
});

test("a sole member gets a warning for an expired certificate, but no other check is skipped", () => {
  assert.match(check({}, 101, true).warning ?? "", /node.pem expired at .*; renew the certificates/);
  assert.throws(() => check({ key: own.b.key }, 101, true), /does not match/);
});

test("unusable files are refused, and the error names the file", () => {
  const cases: [string, Partial<TlsMaterial>, number, RegExp][] = [
    ["expired", {}, 100, /^\/d\/tls\/node.pem expired at 2027-03-01T00:00:00.000Z \(this machine's time is .*\); renew the/],
    ["half a chain", { cert: `${own.a.cert}\n${own.ca.cert.slice(0, 200)}` }, 0, /node.pem can't be used for TLS/],
    ["another node's", { cert: own.b.cert, key: own.b.key }, 0, /node.pem is for spiffe:\/\/prod\/server\/b, but this node is .*\/a;/],
    ["another authority's", { ca: other.ca.cert }, 0, /^\/d\/tls\/node.pem was not signed by the CA in \/d\/tls\/ca.pem;/],
    ["a key with a flipped bit", { key: withFlippedBit(own.a.key) }, 0, /node-key.pem does not match/],
    ["another key", { key: own.b.key }, 0, /^\/d\/tls\/node-key.pem does not match \/d\/tls\/node.pem;/],
    ["the authority's own", { cert: own.ca.cert, key: own.ca.key }, 0, /^\/d\/tls\/node.pem is for an unknown holder,/],
    [
      "swapped",
      { cert: own.a.key, key: own.a.cert },
      0,
      /tls\/node.pem contains no certificate; check whether two of the files were swapped$/,
    ],
    ["no key", { key: own.a.cert }, 0, /^\/d\/tls\/node-key.pem contains no private key;/],
    ["cut short", { ca: own.ca.cert.replace(/\n.*\n/, "\n") }, 0, /^\/d\/tls\/ca.pem contains a damaged certificate;/],
  ];
  for (const [name, tls, daysLater, expected] of cases) {
    const isRight = (error: unknown): boolean => error instanceof PawlError && error.code === "config" && expected.test(error.message);
    assert.throws(() => check(tls, daysLater), isRight, name);
  }
});

test("certificates have the key identifiers that strict clients require", () => {
  const [SUBJECT_KEY, AUTHORITY_KEY] = ["2.5.29.14", "2.5.29.35"];
  const keyIds = (pem: string): (string | undefined)[] => {
    const certificate = new X509Certificate(pem);
    return [SUBJECT_KEY, AUTHORITY_KEY].map((type) => {
      const found = certificate.getExtension(type) as { keyId?: string } | null;
      return found?.keyId;
    });
  };
  const [caKey, caIssuer] = keyIds(own.ca.cert);
  const [nodeKey, nodeIssuer] = keyIds(own.a.cert);
  assert.ok(caKey !== undefined && nodeKey !== undefined && nodeKey !== caKey);
  assert.deepEqual([caIssuer, nodeIssuer], [caKey, caKey]);
});
