// Nodes exchange the expiry dates of their certificates.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CertificateTerms } from "../../src/cluster/members/certificateexpiry.ts";
import type { CertificateEnd } from "../../src/jobs/views.ts";

const first: CertificateEnd = { file: "node.pem", expiresAtMs: 1_000 };
const second: CertificateEnd = { file: "ca.pem", expiresAtMs: 2_000 };

test("a node sends its expiry on connect and on renewal, and a disconnected peer keeps the last one", () => {
  const nodes = new Map<string, CertificateTerms>();
  const delivered: string[] = [];
  const node = (id: string, own?: CertificateEnd): CertificateTerms => {
    const terms = new CertificateTerms(id, own, (to, message) => {
      delivered.push(`${id} to ${to}`);
      assert.equal(nodes.get(to)?.take(id, message), true);
    });
    nodes.set(id, terms);
    return terms;
  };
  const [a, b] = [node("a", first), node("b")];
  a.up("b");
  b.up("a");
  assert.deepEqual([a.of("a"), a.of("b"), b.of("a"), delivered], [first, undefined, first, ["a to b"]], "b has no TLS");
  a.replaced(second);
  assert.deepEqual([a.of("a"), b.of("a")], [second, second]);
  a.down("b");
  a.replaced(first);
  assert.deepEqual(b.of("a"), second);
});

test("malformed messages are dropped, and other kinds are left unhandled", () => {
  const terms = new CertificateTerms("a", undefined, () => assert.fail("nothing to tell"));
  for (const message of [["tls"], ["tls", "key.pem", 1], ["tls", "ca.pem", "1"], ["tls", "ca.pem", 1.5]]) {
    assert.equal(terms.take("b", message), true);
  }
  assert.equal(terms.of("b"), undefined);
  assert.equal(terms.take("b", ["key?", "x"]), false);
});
