// Whose data directory it is.

import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { checkIdentity, claimIdentity, hasJoined, logEndNote, noteAccepted } from "../../src/config/identity.ts";
import { flipBit } from "../support/table-damage.ts";
import { folder, load, put, refusal } from "./helpers.ts";

test("each start raises the incarnation, and the directory stays its first owner's (I1, I2)", (t) => {
  const dir = folder(t);
  const data = join(dir, "deep", "data");
  checkIdentity(data, "prod", "a");
  assert.equal(existsSync(data), false, "a check makes nothing");
  assert.deepEqual([1, 2, 3].map(() => claimIdentity(data, "prod", "a").incarnation), [1, 2, 3]);
  const before = readFileSync(join(data, "identity.json"), "utf8");
  assert.equal(
    refusal(dir, () => claimIdentity(data, "test", "a")),
    'deep/data belongs to node "a" of cluster "prod", not node "a" of cluster "test"',
  );
  assert.equal(
    refusal(dir, () => claimIdentity(data, "prod", "b")),
    'deep/data belongs to node "a" of cluster "prod", not node "b" of cluster "prod"',
  );
  assert.equal(readFileSync(join(data, "identity.json"), "utf8"), before);
});

test("the settings of another node or cluster are refused with the line of data_dir", (t) => {
  const dir = folder(t);
  const text = '[node]\nid = "a"\ndata_dir = "data"\n[cluster]\nname = "test"\n';
  const file = put(join(dir, "c.toml"), text);
  claimIdentity(join(dir, "data"), "prod", "b");
  const said = refusal(dir, () => load(file)).replaceAll(dir, "");
  assert.equal(
    said,
    'c.toml: [node] data_dir: data belongs to node "b" of cluster "prod", not node "a" of cluster "test"; '
    + "use another data_dir, or the node id and cluster name that it belongs to",
  );
  assert.equal(load(file, { flags: { "node-id": "b", "cluster-name": "prod" } }).node.id, "b");
});

test("a damaged identity or a file instead of a folder is refused, never overwritten", (t) => {
  const dir = folder(t);
  for (const text of ["", "null", '{"cluster":"prod"}', '{"cluster":"prod","node":"a","incarnation":"1"}',
    '{"cluster":"prod","node":"a","incarnation":1,"joined":1}']) {
    const file = put(join(dir, "data", "identity.json"), text);
    assert.match(refusal(dir, () => claimIdentity(join(dir, "data"), "prod", "a")), /identity\.json is damaged/);
    assert.equal(readFileSync(file, "utf8"), text);
  }
  const plain = put(join(dir, "plain"), "");
  assert.equal(refusal(dir, () => checkIdentity(plain, "prod", "a")), "plain is not a directory");
});

test("a directory that was made to join stays one that joined, and counts from the clock (I3)", (t) => {
  const dir = folder(t);
  const [joined, founded] = [join(dir, "joined"), join(dir, "founded")];
  assert.deepEqual(claimIdentity(joined, "prod", "a", 1_700_000_000_999), { incarnation: 1_700_000_001, joined: true });
  assert.deepEqual(claimIdentity(joined, "prod", "a"), { incarnation: 1_700_000_002, joined: true });
  assert.deepEqual(claimIdentity(joined, "prod", "a", 1_900_000_000_000), { incarnation: 1_700_000_003, joined: true });
  assert.deepEqual(claimIdentity(founded, "prod", "a"), { incarnation: 1, joined: false, isNew: true });
  assert.deepEqual(claimIdentity(founded, "prod", "a"), { incarnation: 2, joined: false, isNew: true });
  noteAccepted(founded);
  assert.deepEqual(claimIdentity(founded, "prod", "a"), { incarnation: 3, joined: false });
  const before = readFileSync(join(founded, "identity.json"), "utf8");
  assert.equal(
    refusal(dir, () => claimIdentity(founded, "prod", "a", 1_700_000_000_000)),
    "can't join a cluster with the existing data in founded; start it without --join, or with an empty data_dir",
  );
  assert.equal(readFileSync(join(founded, "identity.json"), "utf8"), before);
});

test("a joining node needs no entry of its own among the members, nor the flag once it has joined", (t) => {
  const dir = folder(t);
  const own = '[node]\nid = "d"\ndata_dir = "data"\n[peer]\nlisten = "127.0.0.1:7604"\n[cluster]\nname = "prod"\n';
  const others = '[[cluster.members]]\nid = "a"\npeer = "127.0.0.1:7601"\napi = "127.0.0.1:7501"\n';
  const file = put(join(dir, "c.toml"), own + others);
  assert.match(refusal(dir, () => load(file)), /"d" is not one of the members a/);
  for (const flags of [{ join: "true" }, { "cluster-join": "true" }]) {
    const { cluster } = load(file, { flags });
    assert.deepEqual([cluster.join, cluster.members.map(({ id, peer }) => `${id} ${peer.port}`)], [true, ["a 7601", "d 7604"]]);
  }
  const lonely = put(join(dir, "lonely.toml"), own);
  assert.equal(
    refusal(dir, () => load(lonely, { flags: { join: "true" } })),
    "lonely.toml: [[cluster.members]]: joining requires a member to contact; "
      + "add [[cluster.members]] with id, peer and api of a running one",
  );
  claimIdentity(join(dir, "data"), "prod", "d", 1_700_000_000_000);
  assert.deepEqual([file, lonely].map((each) => load(each).cluster.join), [true, true]);
});

test("no flipped bit changes an identity, and worse damage is refused (I2, I3)", (t) => {
  const data = join(folder(t), "data");
  claimIdentity(data, "prod", "a", 7_000);
  const file = join(data, "identity.json");
  const text = readFileSync(file, "utf8");
  for (let bit = 0; bit < 8 * text.length; bit++) {
    flipBit(file, bit);
    checkIdentity(data, "prod", "a");
    assert.ok(hasJoined(data), `bit ${bit}`);
    flipBit(file, bit);
  }
  put(file, text.replace(":8,", ":0,"));
  assert.equal(claimIdentity(data, "prod", "a").incarnation, 9);
  put(file, text.replace(":8,", ":1,"));
  assert.throws(() => claimIdentity(data, "prod", "a"), /identity\.json is damaged/);
});

test("the note of the log's end outlives starts, keeps what was written meanwhile, and puts a deleted file back", async (t) => {
  const data = folder(t);
  claimIdentity(data, "prod", "a");
  const note = logEndNote(data);
  const written = note.write({ segment: 2, write: 7 });
  noteAccepted(data);
  await written;
  assert.deepEqual([claimIdentity(data, "prod", "a"), note.read()], [{ incarnation: 2, joined: false }, { segment: 2, write: 7 }]);
  rmSync(join(data, "identity.json"));
  await note.write({ segment: 2, write: 8 });
  assert.deepEqual([claimIdentity(data, "prod", "a").incarnation, note.read()?.write], [3, 8]);
});
