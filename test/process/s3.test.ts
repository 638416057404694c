// Tests the S3 store against a real server, and against servers that misbehave.

import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { makeCertificates } from "../../src/net/certificates.ts";
import { listBackups, withStore } from "../../src/storage/backups/catalog.ts";
import { S3Client } from "../../src/storage/backups/s3-client.ts";
import { realSystem } from "../../src/system.ts";
import { ranWith, stillSystem } from "../cli/helpers.ts";
import { checkStore, nameAt } from "../storage/store-contract.ts";
import { checkEndpoints, checkLinks, checkVersions } from "../storage/s3-checks.ts";
import { temporaryFolder } from "../support/processes.ts";
import { linux, requires } from "../support/requires.ts";
import { seaweedfs, startS3 } from "../support/s3.ts";

test("a bucket is a backup store", async (t) => {
  if (!requires(t, linux, seaweedfs)) return;
  const { access, env } = await startS3(t);
  await checkStore(t, "s3://ops", access, env);
  for (const check of [checkEndpoints, checkLinks, checkVersions]) await check(t, { access, env });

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
    [(response) => response.writeHead(301, { "x-amz-bucket-region": "eu-west-1" }).end(), /region is eu-west-1/],
    [(response) => response.writeHead(400).end("<Error><Region>eu-west-1</Region></Error>"), /region is eu-west-1/],
    [
      (response) => response.writeHead(403).end("<Error><Code>AccessDenied</Code><Message>No kms:Decrypt.</Message></Error>"),
      /AccessDenied: No kms:Decrypt; check/,
    ],
    [(response) => response.write("<"), /Timeout/, 1],
    [() => "no response", /Timeout/, 1],
  ];
  for (const [how, message, timeoutMs] of failures) await assert.rejects(list(how, timeoutMs), message);
  let calls = 0;
  assert.deepEqual(await list((response) => response.writeHead(++calls < 3 ? 503 : 200).end("<ListBucketResult/>")), []);
});

test("an upload gets more time after each timeout, for what is still in the link's buffers", async (t) => {
  const server = createServer((call) => call.resume()).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const timeouts: unknown[] = [];
  const note = (message: unknown): void => void timeouts.push((message as { request: { headersTimeout: number } }).request.headersTimeout);
  subscribe("undici:request:create", note);
  t.after(() => unsubscribe("undici:request:create", note));
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const credentials = { accessKeyId: "a", secretAccessKey: "b" };
  const client = new S3Client("ops", { endpoint, credentials, system: stillSystem, timeoutMs: 1 });
  t.after(() => client.close());
  await assert.rejects(client.call({ action: "write", method: "PUT", key: "a", body: Buffer.alloc(200_000) }), /Timeout/);
  assert.deepEqual(timeouts, [1, 2, 4]);
});

test("commands trust the storage's private CA, wherever it is named", async (t) => {
  const { ca, nodes } = await makeCertificates("storage", [{ id: "s3", hosts: ["127.0.0.1"] }], { days: 1, nowMs: Date.now() });
  const server = https.createServer({ ...nodes["s3"] }, (_, response) => response.end("<ListBucketResult/>")).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const dir = temporaryFolder(t);
  const [caFile, config, s3Env] = [join(dir, "ca.pem"), join(dir, "pawl.toml"), join(dir, "s3.env")];
  const endpoint = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const keys = { AWS_ACCESS_KEY_ID: "a", AWS_SECRET_ACCESS_KEY: "b" };
  writeFileSync(caFile, ca.cert);
  writeFileSync(config, `node.id = "a"\nnode.data_dir = "data"\ncluster.name = "test"\nhttp.ca_file = "ca.pem"\n`);
  writeFileSync(s3Env, `AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\nAWS_CA_BUNDLE=${caFile}\n`);
  const cases = [
    ["backup ls s3://ops", {}, /^pawl: .*isn't from a trusted CA.*--ca-file, AWS_CA_BUNDLE, or http\.ca_file/],
    [`restore s3://ops/latest --running --config ${config}`, {}, /no scheduled backups/],
    [`backup ls s3://ops --ca-file ${caFile}`, {}, /no scheduled backups/],
    [`backup ls s3://ops --s3-env ${s3Env}`, {}, /no scheduled backups/],
    ["backup verify s3://ops/latest", { AWS_CA_BUNDLE: caFile }, /no scheduled backups/],
    [
      "backup ls s3://ops",
      { PAWL_HTTP_CA_FILE: caFile, AWS_CA_BUNDLE: join(dir, "absent") },
      /no scheduled backups\nwarning: ignoring.*\n$/,
    ],
  ] as const;
  for (const [line, env, expected] of cases) {
    const { stdout, stderr } = await ranWith([...line.split(" "), "--endpoint", endpoint], { env: { ...keys, ...env } });
    assert.match(stdout + stderr, expected);
  }
});
