// Tests that members agree on a single cluster key (K1-K4). It uses simulated peers, and a log that applies changes in order.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PawlError } from "../../src/base/errors.ts";
import { ClusterKey, fingerprintOf } from "../../src/cluster/members/clusterkey.ts";
import { settingNames } from "../../src/jobs/tables/settings.ts";
import { limits } from "../../src/limits.ts";
import { TestSystem } from "../worker/fixtures.ts";

/** A set of fake nodes. They all use the same state, because these tests don't cover replication. */
class Nodes {
  readonly system = new TestSystem();
  readonly files = new Map<string, readonly string[]>();
  readonly told = new Map<string, readonly string[]>();
  readonly away = new Set<string>();
  readonly ids = new Set<string>();
  readonly running = new Map<string, ClusterKey>();
  leader = "a";
  version = 8;
  text = "";
  drawn = 0;
  sent = 0;

  start(id: string, isMember = true): void {
    if (isMember) this.ids.add(id);
    this.running.get(id)?.stop();
    const key = new ClusterKey({
      system: this.system,
      self: id,
      file: {
        read: () => this.files.get(id) ?? [],
        write: (keys) => void this.files.set(id, keys),
        draw: () => `key-${id}-${++this.drawn}`,
      },
      keeper: () => ({
        state: { clusterId: "c", version: this.version, settings: { get: () => this.text } as never },
        raft: { circle: () => ({ index: 1, ids: this.ids, places: new Map() }) },
        leads: this.leader === id,
        submit: (change, _key, _bytes, answer) => {
          assert.ok(change.kind === "set" && change.name === settingNames.key);
          // Delay the change so that every node polls at least once before it is applied.
          this.system.after(1.5 * limits.clusterKeyLookMs, () => {
            const isFrom = change.from === this.text;
            if (isFrom) this.apply(JSON.stringify(change.value));
            answer(isFrom ? undefined : new PawlError("conflict", "others were quicker"));
          });
        },
      }),
      send: (to, message) => {
        this.sent++;
        const isReachable = !this.away.has(to) && !this.away.has(id) && this.running.has(to);
        if (isReachable) this.system.soon(() => void this.running.get(to)?.take(id, message));
        return isReachable;
      },
      changed: (keys) => void this.told.set(id, keys),
    });
    this.running.set(id, key);
    key.start();
  }

  private apply(text: string): void {
    this.text = text;
    for (const [id, key] of this.running) if (!this.away.has(id)) key.applied();
  }

  pass(looks = 8): void {
    for (let i = 0; i < looks; i++) {
      for (let turns = 0; turns < 8; turns++) this.system.turn();
      this.system.advance(limits.clusterKeyLookMs);
    }
  }

  /** Returns the current key of these nodes, asserting that they agree. */
  common(...ids: string[]): string {
    const found = new Set(ids.map((id) => this.told.get(id)?.[0] ?? "none"));
    assert.equal(found.size, 1, [...found].join());
    return [...found][0] as string;
  }
}

test("a key takes effect only once older data is raised, and every member is reachable and has it (K1)", () => {
  const nodes = new Nodes();
  nodes.version = 6;
  for (const id of ["a", "b", "c"]) nodes.start(id);
  nodes.pass();
  assert.equal(nodes.files.size, 0);
  nodes.version = 8;
  nodes.away.add("c");
  nodes.pass();
  assert.equal(nodes.common("a", "b", "c"), "none");
  nodes.away.clear();
  nodes.pass();
  const key = nodes.common("a", "b", "c");
  assert.equal(nodes.text, JSON.stringify({ fingerprint: fingerprintOf(key) }));
});

test("losing a leader between offer and commit still leaves one key (K2)", () => {
  const nodes = new Nodes();
  for (const id of ["a", "b", "c"]) nodes.start(id);
  nodes.away.add("c");
  nodes.pass(2);
  nodes.away.clear();
  nodes.away.add("a");
  nodes.leader = "c";
  nodes.pass(2);
  nodes.away.clear();
  nodes.pass();
  nodes.common("a", "b", "c");
});

test("restarted nodes, new members and nodes that lost the file get the key, but non-members don't", () => {
  const nodes = new Nodes();
  for (const id of ["a", "b"]) nodes.start(id);
  nodes.pass();
  const key = nodes.common("a", "b");
  nodes.files.delete("a");
  for (const id of ["a", "b", "c"]) nodes.start(id);
  nodes.start("stranger", false);
  nodes.pass();
  assert.equal(nodes.common("a", "b", "c"), key);
  assert.equal(nodes.told.has("stranger"), false);
  assert.equal(nodes.files.has("stranger"), false);
});

test("a key that all members have lost is replaced, unless an absent member may have it (K4)", () => {
  const nodes = new Nodes();
  for (const id of ["a", "b"]) nodes.start(id);
  nodes.pass();
  const key = nodes.common("a", "b");
  nodes.files.delete("a");
  nodes.told.clear();
  nodes.away.add("b");
  nodes.start("a");
  nodes.pass();
  assert.equal(nodes.told.has("a"), false);
  nodes.files.delete("b");
  nodes.start("b");
  nodes.away.clear();
  nodes.pass(6);
  assert.notEqual(nodes.common("a", "b"), key);
});

test("rotation waits until all members have the new key, and drop_earlier removes the old one, even on absent members (K3)", () => {
  const nodes = new Nodes();
  for (const id of ["a", "b", "c"]) nodes.start(id);
  nodes.pass();
  const old = nodes.common("a", "b", "c");
  const outcomes: (string | undefined)[] = [];
  const renew = (step: "replace" | "drop_earlier"): void => nodes.running.get("b")?.renew(step, (error) => outcomes.push(error?.message));
  nodes.away.add("c");
  renew("replace");
  nodes.pass(2 * (limits.proposalTimeoutMs / limits.clusterKeyLookMs));
  assert.match(outcomes[0] ?? "", /the key is unchanged: .* c did not answer/);
  assert.equal(nodes.common("a", "b"), old);
  nodes.away.clear();
  renew("replace");
  nodes.pass();
  assert.equal(outcomes[1], undefined);
  assert.notEqual(nodes.common("a", "b", "c"), old);
  for (const id of ["a", "b", "c"]) assert.ok(nodes.told.get(id)?.includes(old), id);
  nodes.start("d");
  nodes.pass();
  assert.ok(nodes.told.get("d")?.includes(old), "what is not sealed anew yet can be read by who joins");
  nodes.away.add("c");
  renew("drop_earlier");
  nodes.away.clear();
  nodes.pass();
  const only = [nodes.common("a", "b", "c", "d")];
  for (const id of ["a", "b", "c", "d"]) assert.deepEqual([nodes.told.get(id), nodes.files.get(id)], [only, only]);
  assert.equal(outcomes.length, 3);
  const { drawn } = nodes;
  nodes.away.add("c");
  renew("replace");
  nodes.pass(2);
  nodes.away.clear();
  nodes.pass();
  assert.equal(nodes.drawn, drawn + 1, "the one that was offered is in force, and none had to take its place");
  const [newest, ...earlier] = nodes.told.get("b") ?? [];
  assert.equal(nodes.common("a", "b", "c", "d"), newest, "a key that is on its way is none of those to forget");
  assert.deepEqual([earlier, outcomes.slice(3)], [only, [undefined]]);
});

test("members that all lack the key ask each other once per poll, not once per answer", () => {
  const nodes = new Nodes();
  nodes.text = JSON.stringify({ fingerprint: "lost" });
  nodes.leader = "";
  for (const id of ["a", "b", "c"]) nodes.start(id);
  nodes.pass(2);
  nodes.sent = 0;
  nodes.pass(1);
  assert.equal(nodes.sent, 12, "each of three members asks two others, which answer");
});

test("a sole member corrects a flipped bit in its key, instead of replacing the key (K4)", () => {
  const nodes = new Nodes();
  nodes.start("a");
  nodes.pass();
  const key = nodes.common("a");
  nodes.files.set("a", [key.replace("k", "j")]);
  nodes.start("a");
  nodes.pass();
  assert.deepEqual([nodes.common("a"), nodes.files.get("a")], [key, [key]]);
});
