// `backup verify`, `restore` and `recover` on rows that differ from their checkpoint, and on damaged tables (H10g).

import assert from "node:assert/strict";
import fs, { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { introducedIn } from "../../src/base/state-versions.ts";
import { applyAll } from "../../src/cluster/recovery/outlook.ts";
import { claimIdentity } from "../../src/config/identity.ts";
import { writeKnownMembers } from "../../src/config/known-members.ts";
import { readStandstill, writeStandstill } from "../../src/config/standstill.ts";
import { refOfJob } from "../../src/jobs/every-node/rules.ts";
import { coldKeys } from "../../src/jobs/tables/cold.ts";
import { findJob } from "../../src/jobs/tables/job-ids.ts";
import { limits } from "../../src/limits.ts";
import { backupLimits } from "../../src/limits/backups.ts";
import { BackupFile, writeBackup } from "../../src/storage/copies/backup.ts";
import { StateCopy } from "../../src/storage/copies/statecopy.ts";
import { written } from "../../src/storage/copies/statestage.ts";
import { LevelDisk } from "../../src/storage/disk/leveldisk.ts";
import { sealed } from "../../src/storage/quarantine.ts";
import type { Chunk } from "../../src/storage/state/copychunk.ts";
import { StateScrub } from "../../src/storage/state/scrub.ts";
import { Kept } from "../cluster/kept.ts";
import { fieldsOf, hourly, spec } from "../jobs/machine.ts";
import { atOnce } from "../storage/bench.ts";
import { flipBit, regionOf, type BlockKind } from "../support/table-damage.ts";
import { folder, NOW_MS, ranWith } from "./helpers.ts";

const ROWS = 2_000;
const RECOVER = "recover --force-new-cluster --yes";

async function opened<T>(dataDir: string, use: (kept: Kept) => Promise<T>): Promise<T> {
  const disk = new LevelDisk(dataDir, atOnce);
  const capacity = { jobsMax: limits.jobsMax, liveMax: limits.liveExecutionsMax };
  return Kept.open(disk, capacity, NOW_MS - 60_000)
    .then(use)
    .finally(() => disk.close());
}

/** Its rows are in a table, but the last change of two of them is only in the write-ahead file. */
async function soleNode(t: TestContext): Promise<string> {
  const dataDir = join(folder(t), "data");
  writeFileSync(`${dataDir}.toml`, '[node]\nid = "a"\ndata_dir = "data"\n[cluster]\nname = "test"\n');
  claimIdentity(dataDir, "test", "a");
  await opened(dataDir, (kept) => {
    for (let at = 0; at <= ROWS; at++) kept.stored.cold.put(`zz/${at}`, Uint8Array.of(at));
    return kept.found((delivery) => spec(hourly, { delivery }));
  });
  await opened(dataDir, (kept) => {
    kept.stored.cold.del("zz/0");
    kept.stored.cold.put("zz/1", Uint8Array.of(7));
    return kept.checkpoint();
  });
  return dataDir;
}

function damage(dataDir: string, database: string, kind: BlockKind): void {
  const path = join(dataDir, database, readdirSync(join(dataDir, database)).find((name) => name.endsWith(".ldb")) ?? "");
  const { start, end } = regionOf(path, kind);
  for (let at = 0; at < 8; at++) flipBit(path, 8 * (at + Math.max(start, end - 1000)));
  writeStandstill(dataDir, { atMs: NOW_MS, reason: "a table is damaged", by: "damage" });
}

async function expect(dataDir: string, line: string, wanted: number, text: RegExp): Promise<void> {
  const { code, stdout, stderr } = await ranWith([...line.split(" "), "--config", `${dataDir}.toml`]);
  assert.match(stdout + stderr, text);
  assert.equal(code, wanted, stderr);
}

function rowsAfterScrub(dataDir: string): Promise<number> {
  assert.deepEqual([readStandstill(dataDir), existsSync(join(dataDir, "rebuilt"))], [undefined, false]);
  return opened(dataDir, async ({ stored }) => {
    for (const scrub = new StateScrub(stored.store); !(await scrub.step(1e6)););
    return (await stored.cold.page({ gte: "zz/", limit: 2 * ROWS })).length;
  });
}

test("recover loses nothing to damage outside the data blocks, and needs no option", async (t) => {
  for (const kind of ["filter", "metaindex", "index", "footer"] as const) {
    const dataDir = await soleNode(t);
    for (const database of ["state-1", "log-1"]) damage(dataDir, database, kind);
    await expect(dataDir, RECOVER, 0, /database: rebuilt, with every row/);
    assert.equal(await rowsAfterScrub(dataDir), ROWS);
  }
});

test("recover gives rows up only with the option, and never entries of the log", async (t) => {
  const dataDir = await soleNode(t);
  damage(dataDir, "state-1", "data");
  await expect(dataDir, RECOVER, 74, /Nothing was changed.*--accept-damage/);
  await expect(dataDir, `${RECOVER} --accept-damage --dry-run`, 0, /can be rebuilt/);
  assert.deepEqual([readStandstill(dataDir)?.by, existsSync(join(dataDir, "rebuilt"))], ["damage", false]);
  await expect(dataDir, `${RECOVER} --accept-damage`, 0, /finished jobs may run again, and you must repeat any erasures/);
  const rows = await rowsAfterScrub(dataDir);
  assert.ok(rows < ROWS && rows > ROWS - 300, `${rows}`);
  damage(dataDir, "log-1", "data");
  await expect(dataDir, `${RECOVER} --accept-damage`, 74, /has lost entries of the log; .*restore a backup/);
});

test("after accepted damage, finished jobs are counted and expire, and no new member can replay the old log", async (t) => {
  const dataDir = await soleNode(t);
  const keysUnder = async ({ stored }: Kept, gte: string): Promise<string[]> =>
    (await stored.cold.page({ gte, lt: `${gte}~`, limit: ROWS })).map(([key]) => key);
  await opened(dataDir, async (kept) => {
    await kept.entry([{ kind: "raiseVersion", to: introducedIn.endedCounts }]);
    for (const jobId of ["a", "b", "c"]) {
      await kept.entry([{ kind: "create", key: undefined, jobId, nextDueMs: NOW_MS, ...fieldsOf(spec(hourly)) }]);
      const ref = refOfJob(kept.stored.state, findJob(kept.stored.state, jobId));
      await kept.entry([{ kind: "cancel", key: undefined, ref, jobId, cancelRunning: true }]);
    }
    kept.stored.state.segments.closeAll();
    await kept.checkpoint();
    await kept.entry([{ kind: "create", key: undefined, jobId: "late", nextDueMs: NOW_MS, ...fieldsOf(spec(hourly)) }]);
    // A lost deletion brings back the row of an id that is in use again.
    const put = `x/${coldKeys.ended("at_most_once")}`;
    await written(kept.stored.store.kv, [{ put, value: sealed(put, kept.stored.cold.get(coldKeys.ended("a")) ?? assert.fail()) }]);
    const lost = [coldKeys.ended("a"), coldKeys.endedBy("cancelled", "b"), ...(await keysUnder(kept, coldKeys.idLists))];
    await written(
      kept.stored.store.kv,
      lost.map((key) => ({ del: `x/${key}` })),
    );
  });
  await expect(dataDir, `${RECOVER} --accept-damage --json`, 0, /"jobs": ?3/);
  await rowsAfterScrub(dataDir);
  await opened(dataDir, async (kept) => {
    const { state, log } = kept.stored;
    const found = [state.endedJobs, state.endedCounts.total, await keysUnder(kept, "by/"), log.firstIndex];
    assert.deepEqual(found, [2, 2, ["by/cancelled/b", "by/cancelled/c"], state.appliedIndex + 1]);
    applyAll(state, log.entries(log.firstIndex, log.lastIndex, Infinity));
    kept.term++;
    await kept.entry([
      { kind: "dropHistory", beforeDay: 1e6 },
      { kind: "forget", keys: await keysUnder(kept, coldKeys.idLists) },
    ]);
    assert.deepEqual([state.endedJobs, await keysUnder(kept, coldKeys.ended(""))], [0, []]);
  });
});

test("recover says when it leaves a member's many rows unchecked, and always checks a sole member's", async (t) => {
  const [dataDir, usual] = [await soleNode(t), { ...backupLimits }];
  t.after(() => Object.assign(backupLimits, usual));
  const isUnchecked = async (recoveryCheckedJobsMax: number): Promise<boolean> => {
    Object.assign(backupLimits, { recoveryCheckedJobsMax });
    const { stdout } = await ranWith([...RECOVER.split(" "), "--dry-run", "--json", "--config", `${dataDir}.toml`]);
    return (JSON.parse(stdout) as { rows_checked?: boolean }).rows_checked === false;
  };
  assert.equal(await isUnchecked(-1), false);
  writeKnownMembers(dataDir, ["127.0.0.1:7501"]);
  assert.deepEqual([await isUnchecked(0), await isUnchecked(-1)], [false, true]);
  await expect(dataDir, `${RECOVER} --dry-run`, 0, /too large to check now/);
});

test("H8: one failed read of a write-ahead file stops a start or a recovery, and loses nothing", async (t) => {
  const [dataDir, { readFileSync: read }] = [await soleNode(t), fs];
  let failing: RegExp | undefined;
  const mock = t.mock.method(fs, "readFileSync", (...args: Parameters<typeof read>) => {
    if (failing?.test(String(args[0])) !== true) return read(...args);
    failing = undefined;
    throw Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" });
  });
  syncBuiltinESMExports();
  t.after(() => (mock.mock.restore(), syncBuiltinESMExports()));
  for (const database of ["log-1", "state-1"]) {
    const [before, file] = [readdirSync(join(dataDir, database)), new RegExp(`${database}/\\d+\\.log$`)];
    failing = file;
    await assert.rejects(rowsAfterScrub(dataDir), { code: "io", message: new RegExp(`${database} cannot be read: EIO`) });
    failing = file;
    await expect(dataDir, RECOVER, 74, /cannot be read: EIO/);
    assert.deepEqual(readdirSync(join(dataDir, database)), before);
  }
  assert.equal(await rowsAfterScrub(dataDir), ROWS);
});

test("recover finishes a swap that a crash interrupted", async (t) => {
  const dataDir = await soleNode(t);
  mkdirSync(join(dataDir, "rebuilt"));
  renameSync(join(dataDir, "state-1"), join(dataDir, "rebuilt", "state-1"));
  writeStandstill(dataDir, { atMs: NOW_MS, reason: "cut", by: "recover", aside: "damaged-1" });
  await expect(dataDir, `${RECOVER} --dry-run`, 1, /didn't finish/);
  assert.ok(existsSync(join(dataDir, "rebuilt", "state-1")));
  await expect(dataDir, RECOVER, 0, /recovered/);
  assert.equal(await rowsAfterScrub(dataDir), ROWS);
});

test("a backup with a stale row isn't intact; a restore refuses it, and it passes the scrub once accepted", async (t) => {
  const dataDir = await soleNode(t);
  const path = `${dataDir}.pawl`;
  await opened(dataDir, async ({ stored }) => {
    const [copy, file] = [new StateCopy(stored.store, "a"), await BackupFile.create(path)];
    const stale = { put: "x/zz/1", value: sealed("x/zz/1", Uint8Array.of(1)) };
    const next = async (): Promise<Chunk | undefined> => {
      const chunk = await copy.next();
      return chunk && { ...chunk, ops: chunk.ops.map((op) => ("put" in op && op.put === stale.put ? stale : op)) };
    };
    await writeBackup(file, { cluster: "test", clusterId: "old", version: "0.6.0", takenAtMs: NOW_MS }, { next });
    await file.finish();
  });
  const { code, stderr } = await ranWith(["backup", "verify", path]);
  assert.deepEqual([code, /isn't intact/.test(stderr)], [74, true], stderr);
  await expect(dataDir, `restore ${path} --running --replace`, 74, /Nothing was changed.*--accept-damage/);
  assert.equal(await rowsAfterScrub(dataDir), ROWS);
  await expect(dataDir, `restore ${path} --running --accept-damage --json --data-dir ${dataDir}2`, 0, /"rows_match": ?false/);
  assert.equal(await rowsAfterScrub(`${dataDir}2`), ROWS);
});

test("recover refuses a stale row that nothing has noticed yet, with or without other members", async (t) => {
  const dataDir = await soleNode(t);
  await opened(dataDir, ({ stored }) => written(stored.store.kv, [{ put: "x/zz/1", value: sealed("x/zz/1", Uint8Array.of(1)) }]));
  await expect(dataDir, RECOVER, 74, /Nothing was changed.*--accept-damage/);
  writeKnownMembers(dataDir, ["127.0.0.1:7501"]);
  await expect(dataDir, RECOVER, 74, /If no other member has good data, add --accept-damage/);
  await expect(dataDir, `${RECOVER} --accept-damage`, 0, /finished jobs may run again/);
  assert.equal(await rowsAfterScrub(dataDir), ROWS);
});

function fileIn(dataDir: string, database: string, pattern: RegExp): string {
  return join(dataDir, database, readdirSync(join(dataDir, database)).find((name) => pattern.test(name)) ?? assert.fail(`no ${pattern}`));
}

const flipIn = (path: string, share: number): void => flipBit(path, 8 * Math.floor(share * statSync(path).size));
const harms: Readonly<Record<string, (dataDir: string) => void>> = {
  "a bit in the state's write-ahead file": (dataDir) => flipIn(fileIn(dataDir, "state-1", /\.log$/), 0.5),
  "a bit in the manifest": (dataDir) => flipIn(fileIn(dataDir, "state-1", /^MANIFEST/), 0.7),
  "a bit in CURRENT": (dataDir) => flipIn(fileIn(dataDir, "state-1", /^CURRENT/), 0.9),
  "no CURRENT": (dataDir) => rmSync(fileIn(dataDir, "state-1", /^CURRENT/)),
};

for (const [name, harm] of Object.entries(harms)) {
  test(`H8: with ${name}, the data isn't opened, and recover loses nothing`, async (t) => {
    const dataDir = await soleNode(t);
    harm(dataDir);
    await assert.rejects(
      opened(dataDir, () => Promise.resolve()),
      { code: "quarantined", message: /-1\S* is damaged/ },
    );
    await expect(dataDir, `${RECOVER} --dry-run`, 0, /can be rebuilt, with every row/);
    await expect(dataDir, RECOVER, 0, /rebuilt, with every row/);
    assert.equal(await rowsAfterScrub(dataDir), ROWS);
  });
}

test("lock files that are missing or damaged lose nothing", async (t) => {
  const dataDir = await soleNode(t);
  await expect(dataDir, `${RECOVER} --dry-run`, 0, /./);
  flipIn(fileIn(dataDir, "lock", /^MANIFEST/), 0.2);
  for (const database of ["log-1", "state-1"]) rmSync(join(dataDir, database, "LOCK"));
  assert.deepEqual(new LevelDisk(dataDir, atOnce).databases(), ["lock", "log-1", "state-1"]);
  await expect(dataDir, RECOVER, 0, /recovered/);
  assert.equal(await rowsAfterScrub(dataDir), ROWS);
});
