// What the S3 store must do with unusual endpoints and bad links. process/s3.test.ts runs this on a real server, behind a relay.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { addBackupTo, listBackups, withStore, type BackupStore } from "../../src/storage/backups/catalog.ts";
import { S3Client } from "../../src/storage/backups/s3-client.ts";
import { realSystem, type System } from "../../src/system.ts";
import { ranWith, stillSystem } from "../cli/helpers.ts";
import { fakeBackup } from "../support/backups.ts";
import type { S3Server } from "../support/s3.ts";
import { nameAt, take } from "./store-contract.ts";

/** `forward` passes the request to the server, and returns its response. Without a result, that response is passed back. */
type Fault = (call: IncomingMessage, response: ServerResponse, forward: () => Promise<IncomingMessage>) => Promise<unknown> | undefined;

async function relayTo(t: TestContext, endpoint: string | undefined, fault: Fault): Promise<string> {
  const server = createServer((call, response) => {
    const forward = (): Promise<IncomingMessage> =>
      new Promise((resolve, reject) => {
        call.pipe(request(`${endpoint}${call.url}`, { method: call.method, headers: call.headers }, resolve).on("error", reject));
      });
    const handled = fault(call, response, forward) ?? forward().then((reply) => reply.pipe(withHead(response, reply)));
    handled.catch(() => response.destroy());
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function withHead(response: ServerResponse, reply: IncomingMessage): ServerResponse {
  return response.writeHead(reply.statusCode ?? 500, reply.headers);
}

async function refuse(call: IncomingMessage, response: ServerResponse, status: number, code: string, headers = {}): Promise<void> {
  await once(call.resume(), "end");
  response.writeHead(status, headers).end(`<Error><Code>${code}</Code></Error>`);
}

export async function checkEndpoints(t: TestContext, { access, env }: S3Server): Promise<void> {
  const withBucket = `${access.endpoint}/ops`;
  const at = <T>(address: string, endpoint: string | undefined, use: (store: BackupStore) => Promise<T>): Promise<T> =>
    withStore(address, { ...access, endpoint, system: realSystem }, use);
  const verify = async (address: string, endpoint = access.endpoint): Promise<string> => {
    const { stdout, stderr } = await ranWith(["backup", "verify", address, `--endpoint=${endpoint}`], { env, system: realSystem });
    return stdout + stderr;
  };

  await t.test("an endpoint may name the bucket", async () => {
    const { result } = await at("s3://ops/new", withBucket, (store) => take(store, { index: 1 }));
    assert.equal(result.location, `s3://ops/new/${nameAt(1)}`);
    for (const endpoint of [withBucket, access.endpoint]) assert.match(await verify("s3://ops/new/latest", endpoint), /is intact/);
  });

  await t.test("backups stay in the folder where 0.4.0 wrote them with such an endpoint, and latest finds them", async () => {
    for (const index of [1, 2]) await at("s3://ops/ops/old", access.endpoint, (store) => take(store, { index }));
    const { result } = await at("s3://ops/old", withBucket, (store) => take(store, { index: 3 }));
    assert.deepEqual([result.location, result.deleted], [`s3://ops/ops/old/${nameAt(3)}`, 1]);
    for (const address of ["s3://ops/old/latest", `s3://ops/old/${nameAt(3)}`, result.location]) {
      assert.match(await verify(address, withBucket), /is intact.*index 3/);
    }
    assert.match(await verify("s3://ops/old/latest"), /no scheduled backups, but s3:\/\/ops\/ops\/old\/ has/);
    await at("s3://ops/old", access.endpoint, (store) => take(store, { index: 4, takenAtMs: Date.UTC(2027, 0, 2) }));
    assert.match(await verify("s3://ops/old/latest", withBucket), /is intact.*index 4/);
    assert.match(await verify(`s3://ops/old/${nameAt(3)}`, withBucket), /is intact.*index 3/);
  });

  await t.test("an address may leave the bucket to the endpoint", async () => {
    const { result } = await at("s3://folder", withBucket, (store) => take(store, { index: 1 }));
    assert.equal(result.location, `s3://ops/folder/${nameAt(1)}`);
    assert.match(await verify("s3://folder/latest", withBucket), /is intact/);
  });
}

export async function checkLinks(t: TestContext, { access }: S3Server): Promise<void> {
  const delays: number[] = [];
  const system: System = { ...realSystem, after: (delayMs, run) => (delays.push(delayMs), stillSystem.after(delayMs, run)) };
  let stores = 0;
  const through = async <T>(fault: Fault, use: (store: BackupStore) => Promise<T>): Promise<T> =>
    withStore(`s3://ops/link-${++stores}`, { ...access, endpoint: await relayTo(t, access.endpoint, fault), system }, use);

  await t.test("a download that keeps breaking resumes, even if the server ignores ranges", async () => {
    for (const isRangeIgnored of [false, true]) {
      let breaks = 0;
      const cutting: Fault = (call, response, forward) => {
        if (call.method !== "GET" || call.url?.includes("?")) return undefined;
        if (isRangeIgnored) delete call.headers.range;
        return forward().then(async (reply) => {
          const body = Buffer.concat(await Array.fromAsync(reply));
          const end = 100_000 * (isRangeIgnored ? ++breaks : Math.sign(++breaks));
          withHead(response, reply).write(body.subarray(0, end), () => (end < body.length ? response.socket?.end() : response.end()));
        });
      };
      await through(cutting, (store) => addBackupTo(store, fakeBackup({ index: 1, mib: 2 })));
      assert.ok(breaks > 20, `${breaks} breaks`);
    }
  });

  await t.test("an upload survives the loss of each of its responses", async () => {
    const seen = new Set<string>();
    const losing: Fault = (call, response, forward) => {
      const key = `${call.method} ${call.url}`;
      if (seen.has(key)) return undefined;
      seen.add(key);
      return forward().then((reply) => once(reply.resume(), "end").then(() => response.destroy()));
    };
    await through(losing, async (store) => {
      for (const [index, mib] of [0, 9].entries()) assert.deepEqual((await take(store, { index, mib })).warnings, []);
      assert.deepEqual([(await listBackups(store)).length, await store.unfinished("")], [2, []]);
    });
  });

  await t.test("NoSuchUpload is an empty list of uploads", async () => {
    const none: Fault = (call, response) => (call.url?.includes("uploads") ? refuse(call, response, 404, "NoSuchUpload") : undefined);
    await through(none, async (store) => assert.deepEqual(await store.unfinished("pawl-"), []));
  });

  await t.test("an upload that is really gone fails", async () => {
    const gone: Fault = (call, response) => {
      return call.method === "POST" && call.url?.includes("uploadId") ? refuse(call, response, 404, "NoSuchUpload") : undefined;
    };
    await through(gone, (store) => assert.rejects(take(store, { index: 1, mib: 9 }), /NoSuchUpload/));
  });

  await t.test("a busy server gets most of a minute, and as long as it asks for", async () => {
    for (const [headers, minMs] of [[{}, 35_000] as const, [{ "retry-after": "30" }, 270_000] as const]) {
      let refusals = 0;
      delays.length = 0;
      await through((call, response) => (++refusals < 10 ? refuse(call, response, 503, "SlowDown", headers) : undefined), listBackups);
      assert.ok(delays.reduce((sum, ms) => sum + ms) >= minMs, delays.join());
    }
  });
}

export async function checkVersions(t: TestContext, { access }: S3Server): Promise<void> {
  await t.test("pruning reads only headers, and notices a bucket that keeps versions", async () => {
    const client = new S3Client("versioned", { ...access, system: realSystem });
    const body = Buffer.from("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    await client.call({ action: "create", method: "PUT", key: "" });
    await client.call({ action: "configure", method: "PUT", key: "", query: { versioning: "" }, body });
    await client.close();
    const ranges: unknown[] = [];
    const endpoint = await relayTo(t, access.endpoint, ({ method, url, headers }) => {
      if (method === "GET" && url?.endsWith(nameAt(1))) ranges.push(headers.range);
      return undefined;
    });
    await withStore("s3://versioned", { ...access, endpoint, system: realSystem }, async (store) => {
      await take(store, { index: 1 });
      const { result } = await take(store, { index: 2 }, { keep: 1 });
      assert.deepEqual([result.deleted, result.versioned, ranges], [1, true, [undefined, "bytes=0-4095"]]);
    });
  });
}
