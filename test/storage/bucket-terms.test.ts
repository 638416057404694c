// Incremental backups in a bucket that expires or locks its files (H32f). The bucket is a mock on loopback, with a clock of its own.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { DAY_MS } from "../../src/base/duration.ts";
import { withStore, type BackupStore } from "../../src/storage/backups/catalog.ts";
import { realSystem } from "../../src/system.ts";
import { NOW_MS } from "../cli/helpers.ts";
import { take } from "./sharing-contract.ts";

type Rules = { readonly expiryDays?: number; readonly lockDays?: number; readonly keepsObjects?: true };
type Bucket = { day: number; use<T>(act: (store: BackupStore) => Promise<T>): Promise<T> };

function headersOf(atMs: number, { expiryDays, lockDays }: Rules): Record<string, string> {
  const after = (days: number): Date => new Date(atMs + days * DAY_MS);
  return {
    "last-modified": after(0).toUTCString(),
    ...(expiryDays && { "x-amz-expiration": `expiry-date="${after(expiryDays + 0.5).toUTCString()}", rule-id="all"` }),
    ...(lockDays && { "x-amz-object-lock-retain-until-date": after(lockDays).toISOString() }),
  };
}

/** It answers a missing file as S3 answers a key that may not list. */
async function bucketWith(t: TestContext, rules: Rules): Promise<Bucket> {
  const files = new Map<string, { readonly body: Buffer; readonly atMs: number }>();
  const listing = (prefix: string): string =>
    [...files]
      .filter(([key]) => key.startsWith(prefix) && !key.includes("/", prefix.length))
      .map(([key, { body, atMs }]) => `<Key>${key}</Key><Size>${body.length}</Size><LastModified>${new Date(atMs).toISOString()}`)
      .map((entry) => `<Contents>${entry}</LastModified></Contents>`)
      .join("");
  const server = createServer(async (call, response) => {
    const { pathname, searchParams } = new URL(call.url ?? "", "http://127.0.0.1");
    const [key, body] = [pathname.slice("/ops/".length), Buffer.concat(await Array.fromAsync(call))];
    const file = files.get(key);
    if (key === "") return response.end(`<ListBucketResult>${listing(searchParams.get("prefix") ?? "")}</ListBucketResult>`);
    const isDenied = call.method === "PUT" ? rules.keepsObjects && file : call.method === "GET" && !file;
    if (isDenied) return response.writeHead(403).end("<Error><Code>AccessDenied</Code></Error>");
    if (call.method === "PUT") files.set(key, { body, atMs: NOW_MS + bucket.day * DAY_MS });
    if (call.method === "DELETE") files.delete(key);
    return call.method === "GET" && file ? response.writeHead(200, headersOf(file.atMs, rules)).end(file.body) : response.end();
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const access = { endpoint, credentials: { accessKeyId: "key", secretAccessKey: "secret" }, system: realSystem };
  const bucket: Bucket = { day: 0, use: (act) => withStore("s3://ops", access, act) };
  return bucket;
}

test("a shared object is uploaded again before it expires or loses its lock, and otherwise never", async (t) => {
  const cases = [
    [{}, 2, [0]],
    [{ expiryDays: 8 }, 2, [0, 5, 10]],
    [{ expiryDays: 8 }, 6, [0, 3, 6, 9]],
    [{ lockDays: 6 }, 2, [0, 4, 8]],
  ] as const;
  for (const [rules, keep, expected] of cases) {
    const [bucket, uploads] = [await bucketWith(t, rules), new Array<number>()];
    for (; bucket.day <= 10; bucket.day++) {
      const { result, warnings } = await bucket.use((store) => take(store, bucket.day + 1, ["a"], { keep, laterMs: bucket.day * DAY_MS }));
      assert.deepEqual(warnings, []);
      if (result.shared?.uploadedBytes !== 0) uploads.push(bucket.day);
    }
    assert.deepEqual(uploads, expected, JSON.stringify([rules, keep]));
  }
});

test("if the bucket refuses to overwrite an object, the backup uses the old one, and warns", async (t) => {
  const bucket = await bucketWith(t, { expiryDays: 8, keepsObjects: true });
  await bucket.use((store) => take(store, 1, ["a"]));
  bucket.day = 5;
  const { warnings } = await bucket.use((store) => take(store, 2, ["a"], { laterMs: 5 * DAY_MS }));
  assert.match(warnings.join(), /^couldn't upload 1 of the shared objects again/);
});

test("a refused read names the permission to list, without which a missing object looks the same", async (t) => {
  const bucket = await bucketWith(t, {});
  await assert.rejects(
    bucket.use((store) => Array.fromAsync(store.read("absent"))),
    /s3:ListBucket/,
  );
});
