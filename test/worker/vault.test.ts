// Tests that a secret can be decrypted only under the name it was encrypted with (V1). Also tests that a secret is masked in output, even
// when it is split across chunks (M1, M2).

import assert from "node:assert/strict";
import { test } from "node:test";
import { Mask, MaskedOutput } from "../../src/worker/secrets/mask.ts";
import { Vault } from "../../src/worker/secrets/vault.ts";
import fc from "../support/fc.ts";

const keys = ["A", "B"].map((letter) => letter.repeat(43));
const nonce = new Uint8Array(12);

function vaultOf(...own: readonly string[]): Vault {
  const vault = new Vault();
  vault.take(own);
  return vault;
}

test("a secret decrypts only with its own name and key, even after a key rotation", () => {
  const [old = "", fresh = ""] = keys;
  const sealed = vaultOf(old).encrypt("reports", "stripe", "sk_live_ä", nonce);
  assert.ok(!sealed.includes("sk_live"));
  assert.equal(vaultOf(old).decrypt("reports", "stripe", sealed), "sk_live_ä");
  assert.equal(vaultOf(fresh, old).decrypt("reports", "stripe", sealed), "sk_live_ä");
  assert.equal(vaultOf(fresh).decrypt("reports", "stripe", sealed), undefined);
  assert.equal(vaultOf(old).decrypt("reports", "other", sealed), undefined);
  assert.equal(vaultOf(old).decrypt("default", "stripe", sealed), undefined);
  const changed = sealed.slice(0, 40) + (sealed[40] === "x" ? "y" : "x") + sealed.slice(41);
  assert.equal(vaultOf(old).decrypt("reports", "stripe", changed), undefined);
  assert.throws(() => vaultOf().encrypt("a", "b", "12345678", nonce), { code: "upgrade_pending" });
});

const VALUE = 'p4ss/wörd+"x" 1';

function maskChunks(pieces: readonly Uint8Array[], secrets: ReadonlyMap<string, string>): string {
  const written: Uint8Array[] = [];
  const output = new MaskedOutput(new Mask(secrets), { write: (_, data) => void written.push(Buffer.from(data as Uint8Array)) });
  for (const piece of pieces) output.write("stdout", piece);
  output.end();
  return Buffer.concat(written).toString();
}

test("a secret shows its name in place of its value, as it is and in the usual encodings", () => {
  const mask = new Mask(new Map([["db", VALUE]]));
  const inForm = new URLSearchParams({ a: VALUE }).toString().slice(2);
  const forms = [VALUE, encodeURIComponent(VALUE), inForm, JSON.stringify(VALUE).slice(1, -1)];
  for (const form of forms) assert.equal(mask.text(`a ${form} b`), "a [secret db] b", form);
  for (const before of ["", "u", "u:", "usr:"]) {
    for (const encoding of ["base64", "base64url"] as const) {
      const text = Buffer.from(`${before}${VALUE};end`).toString(encoding);
      assert.match(mask.text(text), /^[\w+/-]{0,8}\[secret db\][\w+/=-]{0,8}$/, text);
    }
  }
  assert.equal(mask.text("nothing of it"), "nothing of it");
});

test("writes that split a secret do not show it, and nothing else is lost", async () => {
  const secrets = new Map([
    ["a", "abcabcabd"],
    ["b", "abcabcabdxyz"],
    ["c", "cabdabcab"],
  ]);
  const part = fc.constantFrom("abcabcabd", "abcabcabdxyz", "cabdabcab", "abc", "ab", "x", "-", "ü");
  await fc.assert(
    fc.property(fc.array(part, { maxLength: 12 }), fc.array(fc.nat(80), { maxLength: 12 }), (parts, cuts) => {
      const bytes = Buffer.from(parts.join(""));
      const places = [0, ...cuts.map((cut) => Math.min(cut, bytes.length)).sort((x, y) => x - y), bytes.length];
      const pieces = places.slice(1).map((end, at) => bytes.subarray(places[at], end));
      const text = maskChunks(pieces, secrets);
      assert.equal(text, maskChunks([bytes], secrets));
      for (const value of secrets.values()) assert.ok(!text.includes(value), text);
      if (![...secrets.values()].some((value) => bytes.includes(value))) assert.ok(text.startsWith(bytes.toString().slice(0, -12)), text);
    }),
  );
});

test("a truncated secret is masked too, unless only a few characters remain", () => {
  const secrets = new Map([["db", "secretvalue"]]);
  assert.equal(maskChunks([Buffer.from("x secretva")], secrets), "x [secret db]");
  assert.equal(maskChunks([Buffer.from("x sec")], secrets), "x sec");
});
