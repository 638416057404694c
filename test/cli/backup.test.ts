// `pawl backup`: what comes is kept only when it is whole; what went wrong is told by its exit code, and leaves no file.

import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { opBytes } from "../../src/storage/state/copychunk.ts";
import { backupBytes } from "../../src/storage/copies/backup.ts";
import { fakeBackup } from "../support/backups.ts";
import { NOW_MS, fakeServer, folder, ranWith } from "./helpers.ts";
import type { Canned, Ran } from "./helpers.ts";

test("what is no backup, is refused or cannot be written leaves no file", async (t) => {
  const dir = folder(t);
  const file = join(dir, "a.pawl");
  const route = "GET /api/v1/cluster/backup";
  const told = async (status: number, body: unknown, at = file): Promise<unknown[]> => {
    const fake = await fakeServer(t, { [route]: { status, body } });
    const { code, stderr } = await ranWith(["backup", at], { env: fake.env });
    return [code, stderr.trimEnd().replaceAll(dir, ""), readdirSync(dir)];
  };
  const [code, message, left] = await told(200, { not: "a backup" });
  assert.deepEqual([code, left], [74, []]);
  assert.match(String(message), /a\.pawl\.part, byte 0: not a Pawl backup/);
  const busy = { code: "overloaded", detail: "2 backups are running on this node" };
  assert.deepEqual(await told(429, busy), [5, "pawl: 2 backups are running on this node", []]);
  assert.equal((await told(200, {}, join(dir, "none", "a")))[0], 74);
  assert.equal((await ranWith(["backup"])).code, 2);
});

test("a file that is there stays as it is", async (t) => {
  const dir = folder(t);
  const file = join(dir, "text");
  writeFileSync(file, "not a backup");
  const { code, stderr } = await ranWith(["backup", "verify", file]);
  assert.deepEqual([code, /byte 0: not a Pawl backup/.test(stderr)], [74, true], stderr);
  assert.equal((await ranWith(["backup", "verify", join(dir, "none")])).code, 74);
});

test("a backup goes through a pipe whole, or says that it did not", async (t) => {
  const header = { cluster: "prod", clusterId: "c-1", version: "0.1.0", takenAtMs: NOW_MS };
  const put = { put: "x/ended/a", value: Buffer.alloc(100_000, "x") };
  const end = { checkpoint: 1, index: 7, term: 1, membership: { index: 0, bytes: new Uint8Array(0) }, ops: 1, bytes: opBytes(put) };
  const chunks = [{ copy: "c", number: 0, ops: [put], end }];
  const pieces: Uint8Array[] = [];
  for await (const piece of backupBytes(header, { next: async () => chunks.shift() })) pieces.push(piece);
  const whole = Buffer.concat(pieces);
  const run = async (bytes: Buffer, argv = ["backup", "-"], isTTY = false): Promise<Ran> => {
    const server = await fakeServer(t, { "GET /api/v1/cluster/backup": { body: bytes } });
    return ranWith(argv, { env: server.env, input: bytes.toString("latin1"), encoding: "latin1", isTTY });
  };
  const told = /^the backup is intact: .*, cluster prod \(c-1\) as of index 7, 2026-11-21 09:30:00Z\n$/;
  const done = await run(whole);
  assert.deepEqual([done.code, done.stdout === whole.toString("latin1")], [0, true], done.stderr);
  assert.match(done.stderr, told);
  assert.match((await run(whole, ["backup", "verify", "-"])).stdout, told);
  const cut = whole.subarray(0, -1);
  for (const argv of [["backup", "-"], ["backup", "verify", "-"]]) {
    const broken = await run(cut, argv);
    assert.deepEqual([broken.code, /byte \d+: unexpected end of file/.test(broken.stderr)], [74, true], broken.stderr);
  }
  assert.match((await run(whole, ["backup", "-"], true)).stderr, /pawl backup - > FILE/);
});

test("a node that is cut off is used only with --stale", async (t) => {
  const dir = folder(t);
  const node = async (index: number, hasMajority: boolean): Promise<string> => {
    const body = Buffer.concat(await Array.fromAsync(fakeBackup({ index })));
    const backup = (url: string): Canned =>
      hasMajority || url.endsWith("=stale") ? { body } : { status: 503, body: { code: "no_quorum" } };
    return (await fakeServer(t, { "GET /api/v1/cluster/backup": backup })).url;
  };
  const [cutOff, current] = [await node(5, false), await node(9, true)];
  const backUp = (name: string, servers: string, ...flags: string[]): Promise<Ran> =>
    ranWith(["backup", join(dir, name), ...flags], { env: { PAWL_SERVER: servers, PAWL_TOKEN: "a-token-for-tests" } });
  const refused = await backUp("a", cutOff);
  assert.deepEqual([refused.code, /use --stale/.test(refused.stderr), readdirSync(dir)], [5, true, []], refused.stderr);
  assert.match((await backUp("b", `${cutOff},${current}`)).stdout, /as of index 9,/);
  const stale = await backUp("c", cutOff, "--stale");
  assert.match(stale.stderr + stale.stdout, /recent changes may be missing.*as of index 5,/s);
});

test("ls doesn't take a local folder for the one that the cluster writes to", async (t) => {
  const to = folder(t);
  const location = join(to, "pawl-20270101T000000Z-one-7.pawl");
  const { env } = await fakeServer(t, { "GET /api/v1/cluster/backup/schedule": { body: { to, last_backup: { location, node_id: "b" } } } });
  assert.match((await ranWith(["backup", "ls"], { env })).stderr, /run `sudo pawl backup ls .*` on b/);
  writeFileSync(location, "");
  assert.match((await ranWith(["backup", "ls"], { env })).stdout, /2027-01-01 00:00:00Z .*one-7\.pawl/);
  const unscheduled = await fakeServer(t, { "GET /api/v1/cluster/backup/schedule": { body: {} } });
  assert.match((await ranWith(["backup", "ls"], { env: unscheduled.env })).stderr, /no backups are scheduled; name the/);
});
