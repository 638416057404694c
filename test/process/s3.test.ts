// Tests the S3 store against a real server, and against servers that misbehave.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { listBackups, withStore } from "../../src/storage/backups/catalog.ts";
import { S3Client } from "../../src/storage/backups/s3-client.ts";
import { realSystem } from "../../src/system.ts";
import { ranWith, stillSystem } from "../cli/helpers.ts";
import { checkStore, nameAt } from "../storage/store-contract.ts";
import { linux, requires } from "../support/requires.ts";
import { seaweedfs, startS3 } from "../support/s3.ts";

test("a bucket is a backup store", async (t) => {
  if (!requires(t, linux, seaweedfs)) return;
  const { access, env } = await startS3(t);
  await checkStore(t, "s3://ops", access, env);

  await t.test("a list continues after its first page, and leaves out subfolders", () =>
    withStore("s3://ops", { ...access, system: realSystem }, async (store) => {
      const client = new S3Client("ops", { ...access, system: realSystem });
      const keys = [`pawl-old/${nameAt(1)}`, ...Array.from({ length: 1_002 }, (_, index) => nameAt(index))];
      while (keys.length > 0) await Promise.all(keys.splice(0, 20).map((key) => client.call({ action: "write", method: "PUT", key })));
      await client.close();
      assert.equal((await listBackups(store)).length, 1_002);
    }),
  );

  await t.test("mistakes are explained", async () => {
    for (const [line, wrong, message] of [
      ["ls s3://ops", { AWS_SECRET_ACCESS_KEY: "wrong" }, /check the secret key/],
      ["ls s3://ops", { AWS_ACCESS_KEY_ID: "wrong" }, /check the access key/],
      ["ls s3://ops", { AWS_ACCESS_KEY_ID: "" }, /set AWS_ACCESS_KEY_ID/],
      ["ls s3://absent", {}, /NoSuchBucket/],
      ["verify s3://ops/pawl-old", {}, /use s3:\/\/ops\/pawl-old\/latest/],
    ] as const) {
      assert.match((await ranWith(["backup", ...line.split(" ")], { env: { ...env, ...wrong }, system: realSystem })).stderr, message);
    }
  });
});

test("a server that fails, hangs or isn't S3 never passes for an empty bucket", async (t) => {
  let respond: (response: ServerResponse) => unknown;
  const server = createServer((_, response) => void respond(response)).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = { endpoint, credentials: { accessKeyId: "a", secretAccessKey: "b" }, system: stillSystem };
  const list = (how: typeof respond, timeoutMs?: number): Promise<unknown> => {
    respond = how;
    return withStore("s3://ops", { ...options, timeoutMs }, listBackups);
  };
  const failures: readonly (readonly [typeof respond, RegExp, number?])[] = [
    [(response) => response.end("<html>Welcome</html>"), /isn't from an S3 server/],
    [(response) => response.end("<Error><Code>InternalError</Code></Error>"), /InternalError/],
    [(response) => response.writeHead(307, { location: endpoint }).end(), /status 307/],
    [(response) => response.end("<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"), /over 100 pages/],
    [(response) => response.write("<"), /Timeout/, 1],
    [() => "no response", /Timeout/, 1],
  ];
  for (const [how, message, timeoutMs] of failures) await assert.rejects(list(how, timeoutMs), message);
  let calls = 0;
  assert.deepEqual(await list((response) => response.writeHead(++calls < 3 ? 503 : 200).end("<ListBucketResult/>")), []);
});
