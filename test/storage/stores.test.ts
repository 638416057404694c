// Tests the folder store and the addresses of stores.

import assert from "node:assert/strict";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { parseEndpoint, parseStoreAddress } from "../../src/base/backup-address.ts";
import { addBackupTo } from "../../src/storage/backups/catalog.ts";
import { folderStore } from "../../src/storage/backups/folder.ts";
import { bucketUrl } from "../../src/storage/backups/s3-client.ts";
import { folder } from "../cli/helpers.ts";
import { fakeBackup } from "../support/backups.ts";
import { checkStore } from "./store-contract.ts";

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
