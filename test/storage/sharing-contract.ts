// What incremental backups must do in every store (H32e to H32g). store-contract.ts runs this.

import assert from "node:assert/strict";
import type { ClosedBodies } from "../../src/base/backup-address.ts";
import { utf8Bytes } from "../../src/base/bytes.ts";
import { PawlError } from "../../src/base/errors.ts";
import { firstPlaceOf, segmentOf } from "../../src/jobs/finished/bodies.ts";
import { listBackups, objectsOf, sourceIn } from "../../src/storage/backups/catalog.ts";
import { takeBackup, type BackupAttempt, type TakenBackup } from "../../src/storage/backups/scheduled.ts";
import { ArchivedError, DeniedError, type BackupStore } from "../../src/storage/backups/store.ts";
import { encodeFrame } from "../../src/storage/bodies/bodyframe.ts";
import { lostObjects } from "../../src/storage/copies/backup-objects.ts";
import { NOW_MS, stillSystem } from "../cli/helpers.ts";
import { fakeBackup } from "../support/backups.ts";

const [FOLDER, TIMEOUT_MS, JOBS] = ["shared-bodies/one/", 1000, 4];

type Variant = {
  readonly keep?: number;
  readonly frameJobs?: number;
  readonly laterMs?: number;
  readonly clusterId?: string;
  readonly onRead?: () => void;
  readonly predecessors?: BackupAttempt["predecessors"];
};

/** Keeps one backup by default. Each text is the payload of one segment's jobs. Without texts, the backup isn't incremental. */
export function take(store: BackupStore, index: number, texts: readonly string[] | undefined, variant: Variant = {}): Promise<TakenBackup> {
  const { keep = 1, frameJobs = JOBS, laterMs = 0, clusterId = "one", onRead, predecessors } = variant;
  const segments = (texts ?? []).map((stamp, at) => ({ stamp, places: [{ from: firstPlaceOf(at + 1), to: firstPlaceOf(at + 1) + JOBS }] }));
  const read: ClosedBodies["read"] = async ({ from }) => {
    const body = { jobId: "j", terms: [7], definition: utf8Bytes(texts?.[segmentOf(from) - 1] ?? ""), details: new Uint8Array(0) };
    onRead?.();
    return encodeFrame(from, new Array(frameJobs).fill(body));
  };
  const source: BackupAttempt["source"] = async (share) =>
    fakeBackup({ index, clusterId, takenAtMs: NOW_MS + laterMs, objects: await share?.({ clusterId, index, segments, read }) });
  const [system, { signal }] = [{ ...stillSystem, wallMs: () => NOW_MS + laterMs }, new AbortController()];
  const incremental = texts && { timeoutMs: TIMEOUT_MS, digests: new Map() };
  return takeBackup(store, { node: "a", keep, revision: 1, last: undefined, predecessors, system, signal, source, incremental, log() {} });
}

async function assertWhole(store: BackupStore, note?: string): Promise<void> {
  const backups = await listBackups(store);
  assert.ok(backups.length > 0, note);
  for (const { name } of backups) {
    assert.deepEqual(await lostObjects(sourceIn(store, name), await objectsOf(store, name), () => undefined), [], note);
  }
}

async function namesIn(store: BackupStore, folder = FOLDER): Promise<string[]> {
  return (await store.list(folder)).map(({ name }) => name).sort();
}

async function overwrite(store: BackupStore, name: string, bytes: Uint8Array): Promise<void> {
  const file = await store.create(name, "test");
  await file.write(bytes);
  await file.finish();
}

/** Awaits `before` ahead of each listing, and of each file's start and completion. */
function pausing(store: BackupStore, before: () => Promise<void>): BackupStore {
  return {
    ...store,
    list: (prefix) => before().then(() => store.list(prefix)),
    async create(...args) {
      await before();
      const file = await store.create(...args);
      return { write: (bytes) => file.write(bytes), abandon: () => file.abandon(), finish: () => before().then(() => file.finish()) };
    },
  };
}

type Contract = Readonly<Record<string, (fixture: { readonly store: BackupStore }) => Promise<void>>>;

const alone: Contract = {
  "a segment is uploaded once, however it is framed, and goes with the last backup that names it": async ({ store }) => {
    await take(store, 1, ["a", "b"]);
    const first = await namesIn(store);
    const { result, warnings } = await take(store, 2, ["a", "b"], { frameJobs: 2 });
    assert.deepEqual([result.shared?.uploadedBytes, warnings, first.length], [0, [], 2]);
    await take(store, 3, ["a", "erased"]);
    assert.deepEqual(
      (await namesIn(store)).map((name) => first.includes(name)),
      [true, false],
    );
    await assertWhole(store);
    await take(store, 1, ["a"], { clusterId: "two" });
    await overwrite(store, `${FOLDER}notes`, Uint8Array.of(1));
    await take(store, 4, undefined);
    assert.deepEqual([await namesIn(store), (await namesIn(store, "shared-bodies/two/")).length], [[`${FOLDER}notes`], 1]);
  },

  "an erased object goes although the store fails every other chore": async ({ store }) => {
    for (const [at, code] of (["config", "io", "unavailable"] as const).entries()) {
      const refuse = (): Promise<never> => Promise.reject(new PawlError(code, "no chores"));
      const isChore = (name: string): boolean => !name.startsWith(FOLDER) && !name.startsWith("pawl-") && !name.startsWith("latest");
      const failing: BackupStore = {
        ...store,
        unfinished: refuse,
        list: (prefix) => (isChore(prefix) ? refuse() : store.list(prefix)),
        create: (name, writer) => (isChore(name) ? refuse() : store.create(name, writer)),
      };
      await take(store, 2 * at + 1, [`secret ${at}`]);
      const before = await namesIn(store);
      const { warnings } = await take(failing, 2 * at + 2, ["erased"]);
      assert.match(warnings.join(), /no chores/);
      assert.deepEqual(
        (await namesIn(store)).map((name) => before.includes(name)),
        [false],
      );
      await assertWhole(store);
    }
  },

  "an object stays while only an older backup names it": async ({ store }) => {
    for (const [at, text] of ["a", "b", "c"].entries()) {
      await take(store, at + 1, [text], { keep: 2 });
      await assertWhole(store);
    }
    assert.deepEqual([(await listBackups(store)).length, (await namesIn(store)).length], [2, 2]);
  },

  "a segment that is rewritten during its upload gets the new name": async ({ store }) => {
    const texts = ["a"];
    await take(store, 1, texts, { onRead: () => void (texts[0] = "erased") });
    await assertWhole(store);
    assert.equal((await take(store, 2, texts)).result.shared?.uploadedBytes, 0);
  },

  "a missing, cut or archived object is replaced at once, and a damaged one in its turn": async ({ store }) => {
    const texts = ["a", "b", "c"];
    await take(store, 1, texts);
    const [, second = "", third = ""] = await namesIn(store);
    const flipped = Buffer.concat(await Array.fromAsync(store.read(second))).fill(1, 20, 21);
    await overwrite(store, second, flipped);
    assert.deepEqual((await take(store, 2, texts)).warnings, []);
    assert.match((await take(store, 3, texts)).warnings.join(), /replace 1 of/);
    await Promise.all([store.remove(third), overwrite(store, second, flipped.subarray(1))]);
    assert.match((await take(store, 4, texts)).warnings.join(), /replace 2 of/);
    let listings = 0;
    const list: BackupStore["list"] = async (prefix) => {
      const files = await store.list(prefix);
      return prefix === FOLDER && listings++ === 0 ? files.map((file) => ({ ...file, isArchived: true })) : files;
    };
    assert.match((await take({ ...store, list }, 5, texts)).warnings.join(), /replace 3 of/);
    await assertWhole(store);
  },

  "no object is deleted while a backup's list can't be read": async ({ store }) => {
    await take(store, 1, ["a"]);
    const [{ name } = assert.fail()] = await listBackups(store);
    await overwrite(store, name, Uint8Array.of(1));
    assert.match((await take(store, 2, ["b"])).warnings.join(), /shared objects stay until .*-1\.pawl can be read/);
    assert.equal((await namesIn(store)).length, 2);
  },
};

const replaced = (clusterId: string, laterMs: number) => ({ clusterId, untilMs: NOW_MS + laterMs, reason: "forced" }) as const;

async function backupsIn(store: BackupStore): Promise<string[]> {
  return (await listBackups(store)).map(({ clusterId, index }) => `${clusterId} ${index}`).sort();
}

const underRules: Contract = {
  "a predecessor's backups and objects age out, but not a stranger's": async ({ store }) => {
    await take(store, 1, ["a"], { clusterId: "other" });
    for (const index of [8, 9]) await take(store, index, [`erased ${index}`], { keep: 2 });
    const heir = { keep: 2, clusterId: "r-two", laterMs: 2000, predecessors: [replaced("one", 1000)] };
    await take(store, 3, ["b"], heir);
    assert.deepEqual([await backupsIn(store), (await namesIn(store)).length], [["one 9", "other 1", "r-two 3"], 1]);
    await assertWhole(store);
    await take(store, 4, undefined, heir);
    const left = [...(await namesIn(store)), ...(await namesIn(store, `${FOLDER}lists/`))];
    assert.deepEqual([await backupsIn(store), left], [["other 1", "r-two 3", "r-two 4"], []]);
  },

  "a predecessor's objects go once a rule has expired its backups": async ({ store }) => {
    await take(store, 1, ["erased"]);
    for (const { name } of await listBackups(store)) await store.remove(name);
    await take(store, 2, ["b"], { clusterId: "r-two", laterMs: 2000, predecessors: [replaced("one", 1000)] });
    assert.deepEqual(await namesIn(store), []);
  },

  "a copy deletes nothing of an original that has written since, or of that one's predecessor": async ({ store }) => {
    await take(store, 1, ["a"]);
    for (const index of [2, 4]) await take(store, index, [`b ${index}`], { keep: 9, clusterId: "r-two", laterMs: 1000 * index });
    await take(store, 5, ["c"], { clusterId: "r-copy", laterMs: 5000, predecessors: [replaced("one", 1000), replaced("r-two", 3000)] });
    assert.deepEqual(await backupsIn(store), ["one 1", "r-copy 5", "r-two 2", "r-two 4"]);
    await assertWhole(store);
  },

  "a marker or an object that can't be deleted keeps no other object": async ({ store }) => {
    // At 0, the next backup starts before the marker has expired.
    for (const [at, stepMs] of [0, TIMEOUT_MS].entries()) {
      let kept = "";
      const remove = (name: string): Promise<void> =>
        name === kept || name.includes("/attempt-") ? Promise.reject(new DeniedError("config", "retained")) : store.remove(name);
      await take({ ...store, remove }, 10 * at + 1, ["a", "b"]);
      const objects = async (): Promise<string[]> => (await namesIn(store)).filter((name) => !name.includes("/attempt-"));
      const before = await objects();
      kept = before[0] ?? "";
      const { warnings } = await take({ ...store, remove }, 10 * at + 2, ["c"], { laterMs: stepMs });
      assert.deepEqual([(await objects()).filter((name) => before.includes(name)), /retained/.test(warnings.join())], [[kept], true]);
    }
    await take(store, 30, ["c"], { laterMs: TIMEOUT_MS });
    assert.equal((await namesIn(store)).length, 1);
  },

  "if a rule archives each backup, objects are still uploaded once, and pruned": async ({ store }) => {
    await take(store, 0, ["a", "erased"]);
    for (const [index, text] of ["b", "b", "b"].entries()) {
      const archived = new Set((await listBackups(store)).map(({ name }) => name));
      const read: BackupStore["read"] = async function* (name, maxBytes) {
        if (archived.has(name)) throw new ArchivedError("config", "InvalidObjectState");
        yield* store.read(name, maxBytes);
      };
      const { result, warnings } = await take({ ...store, read }, index + 1, ["a", text], { keep: 2 });
      assert.deepEqual([result.shared?.uploadedBytes === 0, warnings], [index > 0, []]);
      await assertWhole(store);
    }
    assert.deepEqual([(await namesIn(store)).length, (await namesIn(store, `${FOLDER}lists/`)).length], [2, 2]);
  },
};

const overlapping: Contract = {
  "a deletion that arrives late takes nothing from a later backup": async ({ store }) => {
    for (const [at, successors] of [["a"], ["b", "a"]].entries()) {
      let index = 10 * at;
      await take(store, ++index, ["a"]);
      const [object] = await namesIn(store);
      const remove = async (name: string): Promise<void> => {
        if (name === object) for (const text of successors) await take(store, ++index, [text], { laterMs: TIMEOUT_MS });
        await store.remove(name);
      };
      await take({ ...store, remove }, ++index, undefined);
      await assertWhole(store);
    }
  },

  "an attempt that has lost its marker fails, and leaves its objects to the next, even if an earlier one prunes": async ({ store }) => {
    await overwrite(store, `${FOLDER}notes`, Uint8Array.of(1));
    const unmarked = pausing(store, async () => {
      for (const name of await namesIn(store, `${FOLDER}attempt-`)) await store.remove(name);
    });
    await assert.rejects(take(unmarked, 2, ["a"]), /went missing/);
    await take(store, 1, undefined);
    assert.equal((await take(store, 3, ["a"])).result.shared?.uploadedBytes, 0);
    await take(store, 4, ["a", "b"]);
    await assertWhole(store);
  },

  "an attempt that pauses at any step, and wakes after its successor, leaves only whole backups": async ({ store }) => {
    let index = 1;
    await take(store, index, ["old"]);
    for (const laterMs of [0, TIMEOUT_MS]) {
      for (let [step, left] = [1, 0]; left <= 0; step++) {
        left = step;
        const paused = pausing(store, async () => void (--left === 0 && (await take(store, ++index, ["old"], { laterMs }))));
        await take(paused, ++index, [`new ${index}`]).catch((error: unknown) => {
          // Within its time, an attempt fails only if its marker wasn't there yet, or its file was pruned.
          if (laterMs === 0 && step > 3) assert.match(String(error), /pawl-\d+T/);
        });
        await assertWhole(store, `step ${step}`);
      }
    }
    assert.deepEqual([(await namesIn(store)).length, await store.unfinished(FOLDER)], [1, []]);
  },
};

export const sharingContract: Contract = { ...alone, ...underRules, ...overlapping };
