// What every backup store must do. stores.test.ts runs this on a folder, and process/s3.test.ts on a real S3 server.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { S3Access } from "../../src/base/backup-address.ts";
import { PawlError } from "../../src/base/errors.ts";
import { storeLimits } from "../../src/limits/stores.ts";
import { addBackupTo, listBackups, pruneBackups, withStore, type BackupStore } from "../../src/storage/backups/catalog.ts";
import { takeBackup, type BackupAttempt, type TakenBackup } from "../../src/storage/backups/scheduled.ts";
import { ArchivedError, DeniedError } from "../../src/storage/backups/store.ts";
import { realSystem } from "../../src/system.ts";
import { ranWith, stillSystem, type Ran } from "../cli/helpers.ts";
import { fakeBackup } from "../support/backups.ts";
import { isMinio } from "../support/s3.ts";
import { sharingContract } from "./sharing-contract.ts";

type Fixture = { readonly store: BackupStore; readonly cancel: () => void; readonly pawl: (...argv: string[]) => Promise<Ran> };

export const nameAt = (index: number, clusterId = "one"): string => `pawl-20270101T000000Z-${clusterId}-${index}.pawl`;
const bytesOf = async (pieces: AsyncIterable<Uint8Array>): Promise<Buffer> => Buffer.concat(await Array.fromAsync(pieces));
const namesOf = (files: readonly { readonly name: string }[]): string[] => files.map(({ name }) => name).toSorted();

async function put(store: BackupStore, name: string, bytes: Uint8Array): Promise<void> {
  const upload = await store.create(name);
  await upload.write(bytes);
  await upload.finish();
}

/** Takes a scheduled backup. */
export function take(store: BackupStore, shape: Parameters<typeof fakeBackup>[0], more: Partial<BackupAttempt> = {}): Promise<TakenBackup> {
  const [source, { signal }] = [() => Promise.resolve(fakeBackup(shape)), new AbortController()];
  return takeBackup(store, { node: "a", keep: 2, revision: 1, last: undefined, system: stillSystem, signal, source, log() {}, ...more });
}

type Check = (fixture: Fixture) => Promise<void>;

const contract: Readonly<Record<string, Check>> = {
  ...sharingContract,

  "a backup of several parts comes back unchanged": async ({ store }) => {
    const { name, bytes, location } = await addBackupTo(store, fakeBackup({ index: 7, mib: 17 }));
    assert.ok((await bytesOf(store.read(name))).equals(await bytesOf(fakeBackup({ index: 7, mib: 17 }))));
    assert.deepEqual(await listBackups(store), [{ name, bytes, location, index: 7, clusterId: "one", takenAtMs: Date.UTC(2027, 0, 1) }]);
    await assert.rejects(bytesOf(store.read("absent")), { code: "not_found" });
    await store.remove("absent");
  },

  "pruning deletes only older backups of the same cluster, whatever their clocks said": async ({ store }) => {
    const future = await addBackupTo(store, fakeBackup({ index: 8, takenAtMs: Date.UTC(2040, 0, 1) }));
    for (const index of [9, 10, 30]) await addBackupTo(store, fakeBackup({ index }));
    await addBackupTo(store, fakeBackup({ index: 1, clusterId: "two" }));
    for (const name of ["monday.pawl", `${nameAt(2)}.keep`]) await put(store, name, await bytesOf(fakeBackup({ index: 2 })));
    await put(store, nameAt(3), await bytesOf(fakeBackup({ index: 3, clusterId: "two" })));
    for (const index of [4, 11]) await put(store, nameAt(index), Buffer.from("somebody's notes"));
    const written = await addBackupTo(store, fakeBackup({ index: 20 }));
    const before = namesOf(await store.list(""));
    const deleted = await pruneBackups(store, written, 2);
    assert.deepEqual(deleted, [nameAt(9), future.name]);
    assert.deepEqual([...namesOf(await store.list("")), ...deleted].toSorted(), before);
  },

  "a file that can't be deleted is reported, and the others are pruned": async ({ store }) => {
    for (const index of [1, 2, 3]) await addBackupTo(store, fakeBackup({ index }));
    const remove = (name: string): Promise<void> =>
      name === nameAt(2) ? Promise.reject(new PawlError("io", "locked")) : store.remove(name);
    const deleted: string[] = [];
    await assert.rejects(pruneBackups({ ...store, remove }, await addBackupTo(store, fakeBackup({ index: 4 })), 1, deleted), /locked/);
    assert.deepEqual(deleted, [nameAt(3), nameAt(1)]);
  },

  "an unfinished upload isn't a backup, and only a later backup of its cluster clears it": async ({ store }) => {
    const others = [nameAt(9), nameAt(1, "two")];
    const uploads = await Promise.all([nameAt(1), ...others].map((name) => store.create(name)));
    for (const upload of uploads) await upload.write(Buffer.alloc(storeLimits.s3PartBytes + 1));
    assert.deepEqual(await listBackups(store), []);
    await pruneBackups(store, await addBackupTo(store, fakeBackup({ index: 5 })), 1);
    assert.deepEqual(namesOf(await store.unfinished("")), others);
    for (const upload of uploads) await upload.abandon();
  },

  "a backup that ends early leaves nothing": async ({ store }) => {
    async function* cutShort(): AsyncGenerator<Uint8Array> {
      yield (await bytesOf(fakeBackup({ index: 1, mib: 9 }))).subarray(0, -1);
    }
    await assert.rejects(addBackupTo(store, Object.assign(cutShort(), { index: 1 })), /unexpected end of file/);
    assert.deepEqual([await store.list(""), await store.unfinished("")], [[], []]);
  },

  "a cancelled backup ends its source": async ({ store, cancel }) => {
    const source = fakeBackup({ index: 1, mib: 20 });
    cancel();
    await assert.rejects(addBackupTo(store, source), { code: "unavailable" });
    assert.deepEqual(await Array.fromAsync(source), []);
  },

  "a backup that comes back damaged fails, and is removed": async ({ store }) => {
    async function* read(name: string): AsyncGenerator<Uint8Array> {
      yield (await bytesOf(store.read(name))).fill(0, 200, 210);
    }
    await assert.rejects(addBackupTo({ ...store, read }, fakeBackup({ index: 1 })), /damaged or missing when Pawl read it back/);
    assert.deepEqual(await store.list(""), []);
  },

  "a backup is verified, and older ones are deleted, only once latest finds it": async ({ store }) => {
    for (const index of [1, 2]) await take(store, { index });
    const lagging = (lists: number): BackupStore => ({
      ...store,
      list: (prefix) => (lists-- > 0 ? Promise.resolve([]) : store.list(prefix)),
    });
    await assert.rejects(take(lagging(Infinity), { index: 3 }), /but a restore won't find it: the listing of .* doesn't show it/);
    const denied = await take({ ...store, list: () => Promise.reject(new DeniedError("config", "AccessDenied")) }, { index: 4 });
    assert.deepEqual([denied.result.problem, (await listBackups(store)).length], ["unverified", 4]);
    const late = await take(lagging(3), { index: 5 });
    assert.deepEqual([late.result.deleted, late.warnings], [3, []]);
    // As after the machines were set back to a snapshot.
    await assert.rejects(take(store, { index: 1, takenAtMs: Date.UTC(2027, 0, 2) }), /`latest` means .*one-5\.pawl/);
    for (const index of [1, 2]) await take(store, { index, clusterId: "two" });
    const shared = await take(store, { index: 3, clusterId: "two" });
    assert.deepEqual([shared.result.ambiguous, shared.result.deleted], [true, 1]);
    assert.match(shared.warnings.join(), /isn't verified.*must name its file instead of `latest`/);
  },

  "archived backups are pruned by their names, and don't hide the latest": async ({ store }) => {
    const archiving: BackupStore = {
      ...store,
      async *read(name, maxBytes) {
        if (/one-[12]\./.test(name)) throw new ArchivedError("config", "InvalidObjectState");
        yield* store.read(name, maxBytes);
      },
    };
    for (const index of [1, 2]) await take(store, { index });
    const { result, warnings } = await take(archiving, { index: 3 });
    assert.deepEqual([result.deleted, warnings], [1, []]);
    await store.remove(nameAt(3));
    assert.deepEqual((await take(archiving, { index: 4, clusterId: "r-two", takenAtMs: Date.UTC(2027, 0, 2) })).warnings, []);
  },

  "latest follows a restored cluster, unless the original kept writing": async ({ store, pawl }) => {
    const after = async (clusterId: string, index: number): Promise<Ran> => {
      await addBackupTo(store, fakeBackup({ clusterId, index, takenAtMs: Date.UTC(2027, 0, index) }));
      return pawl("backup", "verify", store.locationOf("latest"));
    };
    await after("one", 1);
    assert.match((await after("r-two", 2)).stdout, /r-two-2\.pawl is intact/);
    assert.match((await after("one", 3)).stderr, /2 cluster ids/);
    assert.match((await after("r-two", 4)).stderr, /2 cluster ids/);
  },

  "latest is the newest backup or an error, never another one": async ({ store, pawl }) => {
    const verify = async (name = "latest"): Promise<string> => {
      const { code, stdout, stderr } = await pawl("backup", "verify", store.locationOf(name));
      return `${code} ${stdout}${stderr}`;
    };
    assert.match(await verify(), /^4 /);
    for (const index of [9, 10]) await addBackupTo(store, fakeBackup({ index }));
    assert.match(await verify(), /^0 .*one-10\.pawl is intact/);
    assert.match(await verify(""), /^2 .*use .*\/latest/);
    await put(store, nameAt(11), (await bytesOf(fakeBackup({ index: 11 }))).subarray(0, -1));
    assert.match(await verify(), /^74 .*one-11\.pawl, byte .*The one before it is .*one-10\.pawl/);
    await put(store, nameAt(12), await bytesOf(fakeBackup({ index: 12, clusterId: "two" })));
    assert.match(await verify(), /^74 .*isn't the backup that its name says/);
    await addBackupTo(store, fakeBackup({ index: 1, cluster: "copy", clusterId: "r-two", takenAtMs: Date.UTC(2028, 0, 1) }));
    assert.match(await verify(), /^1 .*2 cluster ids.*r-two-1\.pawl .*one-12\.pawl\n$/);
    assert.match(await verify(nameAt(9)), /^0 .*as of index 9,/);
    const { stdout } = await pawl("backup", "ls", store.locationOf(""));
    assert.deepEqual(stdout.match(/\d+(?=\.pawl)/g), ["1", "12", "11", "10", "9"]);
  },
};

export async function checkStore(t: TestContext, root: string, access: S3Access, env: Readonly<Record<string, string>>): Promise<void> {
  const pawl = (...argv: string[]): Promise<Ran> => ranWith(argv, { env, system: realSystem });
  for (const [at, [name, check]] of Object.entries(contract).entries()) {
    // MinIO lists uploads only by their exact name, and expires them itself.
    if (isMinio && root.startsWith("s3:") && name.startsWith("an unfinished upload")) continue;
    const stop = new AbortController();
    const options = { ...access, system: realSystem, signal: stop.signal };
    await t.test(name, () => withStore(`${root}/a b+ü&(c)/${at}`, options, (store) => check({ store, pawl, cancel: () => stop.abort() })));
  }
}
