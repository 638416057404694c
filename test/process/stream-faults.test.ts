// Jobs that run at most once pass through three members, while connections are cut in the middle of a message, a member freezes and one is
// killed. The same play runs over streams and over HTTP.

import assert from "node:assert/strict";
import { test } from "node:test";
import { connect, defineJob } from "../../src/library/index.ts";
import { World } from "../sim/world.ts";
import { gauge, layOut, TOKEN, until, type RealNode } from "../support/processes.ts";
import { SEED } from "../support/seeds.ts";
import { Tap } from "../support/tap.ts";

const CALLERS = 4;
const JOBS_EACH = 150;
const CUT_SHARE = 0.01;

for (const transport of ["streams", "HTTP"] as const) {
  test(`over ${transport}, each confirmed job runs once`, async (t) => {
    t.diagnostic(`PAWL_SEED=${SEED}`);
    const world = new World(SEED);
    const { nodes } = await layOut(t, ["a", "b", "c"]);
    for (const node of nodes) node.start();
    await Promise.all(nodes.map((node) => node.ready()));
    const taps = await Promise.all(nodes.map((node) => Tap.open(t, node.api)));
    for (const tap of taps) {
      tap.dropsUpgrades = transport === "HTTP";
      tap.cutAfter = (bytes, isStream) =>
        isStream !== tap.dropsUpgrades && world.chance(CUT_SHARE) ? Math.floor(world.between(0, bytes)) : undefined;
    }
    const options = { servers: taps.map(({ url }) => url), token: TOKEN, retryFor: "2m", logger: { warn: () => undefined } } as const;
    const runs = new Map<number, number>();
    const pay = defineJob("pay", { delivery: "at_most_once", run: (id: number) => void runs.set(id, (runs.get(id) ?? 0) + 1) });
    await using worker = connect(options);
    void worker.work([pay], { lostAfter: "2m" });
    const [frozen, killed] = nodes as [RealNode, RealNode];
    const strikes = new Map<number, () => unknown>([
      [40, () => frozen.process?.child.kill("SIGSTOP")],
      [70, () => frozen.process?.child.kill("SIGCONT")],
      [100, () => killed.kill("SIGKILL")],
    ]);
    const play = async (caller: number): Promise<readonly string[]> => {
      await using pawl = connect(options);
      const ends: Promise<string>[] = [];
      for (let at = 0; at < JOBS_EACH; at++) {
        if (caller === 0) await strikes.get(at)?.();
        const job = await pawl.enqueue(pay, caller * JOBS_EACH + at);
        ends.push(job.result({ timeout: "3m" }).then(() => "completed", String));
      }
      return await Promise.all(ends);
    };
    const ends = (await Promise.all(Array.from({ length: CALLERS }, (_, caller) => play(caller)))).flat();
    for (const [id, end] of ends.entries()) {
      // A response that was cut may have held the start, and then nobody can know whether the handler ran.
      if (end === "completed") assert.equal(runs.get(id), 1, `job ${id}`);
      else assert.ok(/unknown/i.test(end) && (runs.get(id) ?? 0) <= 1, `job ${id} ran ${runs.get(id)} times: ${end}`);
    }
    t.diagnostic(`${ends.filter((end) => end !== "completed").length} unknown outcomes`);
    assert.ok(taps.some(({ cuts }) => cuts > 0));
  });
}

test("a worker with a standing call moves to the leader, although it gets few responses", async (t) => {
  const { nodes, client } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const { leader_id: leaderId } = await client.cluster.status();
  const [follower, , leader] = nodes.toSorted((one, other) => Number(one.id === leaderId) - Number(other.id === leaderId));
  const taps = await Promise.all([follower, leader].map((node) => Tap.open(t, (node as RealNode).api)));
  const quick = defineJob("quick", { run: () => undefined });
  await using caller = connect({ servers: (leader as RealNode).api, token: TOKEN });
  await using worker = connect({ servers: taps.map(({ url }) => url), token: TOKEN });
  void worker.work([quick]);
  await until(
    "it calls the leader",
    30_000,
    async () => {
      await (await caller.enqueue(quick)).result();
      return (taps[1] as Tap).posts > 0;
    },
    0,
  );
});

test("a busy library moves to the leader, but only if it was given that address", async (t) => {
  const { nodes, client } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const { leader_id: leaderId } = await client.cluster.status();
  const leaderLast = nodes.toSorted((one, other) => Number(one.id === leaderId) - Number(other.id === leaderId));
  const later = defineJob("later");
  const streamsAt = (): Promise<number[]> => Promise.all(leaderLast.map((node) => gauge(node, "pawl_api_streams")));
  await using all = connect({ servers: leaderLast.map(({ api }) => api), token: TOKEN });
  await using followers = connect({ servers: leaderLast.slice(0, 2).map(({ api }) => api), token: TOKEN });
  await until("one of them has a stream to the leader", 30_000, async () => {
    for (let left = 50; left > 0; left--) await Promise.all([all, followers].map((pawl) => pawl.enqueue(later, undefined, { in: "1h" })));
    return (await streamsAt())[2] === 1;
  });
});
