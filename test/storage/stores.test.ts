// Tests the folder store and the addresses of stores.

import assert from "node:assert/strict";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { parseEndpoint, parseStoreAddress } from "../../src/base/backup-address.ts";
import { addBackupTo, folderStore, listBackups } from "../../src/storage/backups/catalog.ts";
import { bucketUrl, refusalError } from "../../src/storage/backups/s3-client.ts";
import { layoutInEndpoint } from "../../src/migrations/s3-layout.ts";
import { partBytesFor } from "../../src/storage/backups/s3.ts";
import type { BackupAttempt } from "../../src/storage/backups/scheduled.ts";
import { ArchivedError, type BackupStore } from "../../src/storage/backups/store.ts";
import { folder } from "../cli/helpers.ts";
import { fakeBackup } from "../support/backups.ts";
import { checkStore, take } from "./store-contract.ts";

test("a folder is a backup store", (t) => checkStore(t, folder(t), {}, {}));

test("an address can't leave its bucket or contain a login", () => {
  assert.deepEqual(parseStoreAddress("s3://ops"), { kind: "s3", bucket: "ops", prefix: "" });
  assert.deepEqual(parseStoreAddress("s3://ops/a/b/"), { kind: "s3", bucket: "ops", prefix: "a/b/" });
  for (const text of ["", "s3://", "s3://ops/../other", "s3://key:secret@ops", "gs://ops", "/a\nb"]) {
    assert.throws(() => parseStoreAddress(text), { code: "invalid" }, text);
  }
  for (const text of ["host:9000", "https://key:secret@host"]) assert.throws(() => parseEndpoint(text), { code: "invalid" }, text);
});

test("Amazon's URL depends on the bucket and region", () => {
  assert.equal(bucketUrl("ops", "eu-west-1", undefined), "https://ops.s3.eu-west-1.amazonaws.com");
  assert.equal(bucketUrl("ops.a", "eu-west-1", undefined), "https://s3.eu-west-1.amazonaws.com/ops.a");
  assert.throws(() => bucketUrl("ops", "example.com/", undefined), { code: "invalid" });
});

test("an endpoint may name a bucket in its path or host", () => {
  const cases = [
    ["https://s3.example.com", undefined],
    ["https://s3.example.com/ops/", "https://s3.example.com/ops ops pawl/,ops/pawl/"],
    ["https://ops.s3.example.com", "https://ops.s3.example.com ops pawl/,ops/pawl/"],
    ["https://example.com/v1/s3/ops", "https://example.com/v1/s3/ops ops pawl/,ops/pawl/"],
    ["https://s3.example.com/ops/a b", "https://s3.example.com/ops ops pawl/,a b/ops/pawl/"],
    ["https://s3.example.com/other", "https://s3.example.com/other other ops/pawl/"],
  ] as const;
  for (const [endpoint, expected] of cases) {
    const layout = layoutInEndpoint({ kind: "s3", bucket: "ops", prefix: "pawl/" }, endpoint);
    assert.equal(layout && `${layout.url} ${layout.bucket} ${layout.folders.join()}`, expected);
  }
});

test("parts grow with the node's data, so that 10,000 of them hold its backup", () => {
  assert.deepEqual(
    [0, 30e9, 100e9, 3e12, 1e15].map((bytes) => partBytesFor(bytes) / 2 ** 20),
    [8, 8, 24, 576, 1024],
  );
});

test("a member reports that its backups are missing, until they are back or the schedule is set again", async (t) => {
  const [share, disk, other] = [folder(t), folder(t), folder(t)];
  let [last, index]: [BackupAttempt["last"], number] = [undefined, 0];
  const steps = [
    ["a", share, 1, ""],
    ["a", disk, 2, "missing"],
    ["a", disk, 2, "missing"],
    ["a", disk, 2, "missing"],
    ["b", share, 2, "unshared"],
    ["b", share, 2, ""],
    ["a", disk, 2, "missing"],
    ["a", share, 2, ""],
    ["b", other, 2, "missing"],
    ["b", other, 3, ""],
    ["a", share, 3, "unshared"],
  ] as const;
  for (const [node, to, revision, expected] of steps) {
    const { result, warnings } = await take(folderStore(to, undefined), { index: ++index }, { node, revision, last });
    last = { node, result };
    const warned = warnings.map((text) => text.replace(/.*are missing.*/, "missing").replace(/.*is shared by all.*/, "unshared"));
    assert.deepEqual([warned.join(), result.problem === "missing"], [expected, expected === "missing"], `backup ${index}`);
  }
});

test("a folder without hard links takes backups, and never overwrites one", async (t) => {
  const link = t.mock.method(fs, "link", () => Promise.reject(Object.assign(new Error("no links"), { code: "ENOTSUP" })));
  syncBuiltinESMExports();
  t.after(() => {
    link.mock.restore();
    syncBuiltinESMExports();
  });
  const store = folderStore(folder(t), undefined);
  await addBackupTo(store, fakeBackup({ index: 1 }));
  await assert.rejects(addBackupTo(store, fakeBackup({ index: 1 })), /no links/);
});

test("H34: a backup without bodies never displaces one with them", async (t) => {
  const store = folderStore(folder(t), undefined);
  const kept = async (): Promise<number[]> => (await listBackups(store)).map(({ index }) => index);
  for (const index of [1, 2, 3]) await take(store, { index });
  for (const index of [4, 5, 6]) await take(store, { index, withoutBodies: true });
  assert.deepEqual(await kept(), [6, 5, 3, 2]);
  for (const index of [7, 8]) await take(store, { index });
  assert.deepEqual(await kept(), [8, 7]);
});

test("H34: an archived backup may lack bodies, so it displaces none that has them", async (t) => {
  const store = folderStore(folder(t), undefined);
  const archiving = (archived: RegExp): BackupStore => ({
    ...store,
    async *read(name, maxBytes) {
      if (archived.test(name)) throw new ArchivedError("config", "InvalidObjectState");
      yield* store.read(name, maxBytes);
    },
  });
  for (const index of [1, 2]) await take(store, { index });
  for (const index of [3, 4]) await take(store, { index, withoutBodies: true });
  await take(archiving(/one-[134]\./), { index: 5, withoutBodies: true });
  assert.deepEqual(
    (await listBackups(store)).map(({ index }) => index),
    [5, 4, 3, 2, 1],
  );
});

test("a server that doesn't implement listings still gets its backup, unverified", async (t) => {
  const store = folderStore(folder(t), undefined);
  const list = (): Promise<never> => Promise.reject(refusalError("list", { status: 501, xml: undefined }));
  const { result } = await take({ ...store, list }, { index: 1 });
  assert.deepEqual([result.problem, (await listBackups(store)).length], ["unverified", 1]);
});
