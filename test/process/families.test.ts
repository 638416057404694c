// Bulk actions on workflows and their children, from the command line and on three real nodes, while the leader is killed (H44).

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ignoreErrors } from "../../src/base/fallbacks.ts";
import { connect, defineJob, defineWorkflow } from "../../src/library/index.ts";
import { sized } from "../support/depth.ts";
import { TOKEN, layOut, ran, until } from "../support/processes.ts";

const ORDERS = sized(100, 400);
const unserved = defineJob<number>("unserved", {});

test("a bulk cancel takes parents first through a failover, and a bulk redrive leaves a refunded order", async (t) => {
  const seen = { caught: 0, cancelled: new Set<number>(), isDown: true };
  const waiting = defineWorkflow("waiting", {
    run: (id: number, { call }) => call("it", unserved, id).catch(() => seen.caught++),
    onCancel: (id) => seen.cancelled.add(id),
  });
  const ship = defineJob("ship", { retry: { attempts: 1 }, run: (_payload: void) => (seen.isDown ? assert.fail("503") : "sent") });
  const order = defineWorkflow("order", { run: (_: number, { call }) => call("ship", ship), onFailure: () => undefined });
  const { nodes, client, folder } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  const servers = nodes.map(({ api }) => api);
  writeFileSync(join(folder, "token"), TOKEN, { mode: 0o600 });
  const typed = async (line: string): Promise<string> => {
    const { stdout, stderr } = await ran([...line.split(" "), "--server", servers.join(), "--token-file", join(folder, "token")], 120_000);
    return stdout + stderr;
  };
  await using pawl = connect({ servers, token: TOKEN, retryFor: "2m" });
  await until("the cluster takes force in bulk", 60_000, () => pawl.jobs().redrive({ force: true }).catch(ignoreErrors("upgrade_pending")));

  // The children reuse the rows of these jobs, which come before their parents'.
  const ids = [...Array(ORDERS).keys()];
  await pawl.enqueueMany(unserved, ids, { in: "1d" });
  await pawl.enqueueMany(waiting, ids, { labels: { team: "a" } });
  await pawl.jobs(unserved).cancel();
  void pawl.work([waiting, order, ship]);
  await until("all wait for their child", 120_000, async () => (await pawl.jobs(waiting).counts()).sleeping === ORDERS);
  const cancelling = typed(`job rm --select team=a --rate ${ORDERS / 2}`);
  await until("the first is cancelled", 60_000, () => seen.cancelled.size > 0);
  const leader = await until("there is a leader", 30_000, async () => {
    const status = await client.cluster.status().catch(ignoreErrors("unavailable"));
    return nodes.find(({ id }) => id === status?.leader_id);
  });
  await leader.kill("SIGKILL");
  await cancelling;
  await until("all have heard", 120_000, () => seen.cancelled.size + seen.caught >= ORDERS);
  assert.equal(seen.caught, 0);

  const { items } = await pawl.enqueueMany(order, [1, 2, 3]);
  await Promise.allSettled(items.map((item) => item.result()));
  const [first, second, third] = await Promise.all(items.map(async ({ id }) => `${(await client.jobs.get(id)).execution_id}:ship`));
  seen.isDown = false;
  assert.match(await typed("dead-letter redrive --all --type ship"), /^redriven 0, refused 3\n.*has an onFailure hook/);
  assert.match(await typed(`dead-letter redrive ${first} ${second}`), /^redriven 0.*may have been undone/s);
  assert.match(await typed(`dead-letter redrive ${first} ${second} --force`), /^redriven 2/);
  assert.match(await typed(`dead-letter aside ${third} --reason twice`), /warning: .* with --retry ship/);
  assert.match(await typed("job redrive --type order --resume --force"), /^redriven 2 jobs, refused 1\n.*resume with --retry ship/);
  assert.match(await typed(`dead-letter show ${items[2]?.id}`), /repeats its work; to do so, resume with --retry ship --force/);
  assert.match(await typed(`job rm ${items[2]?.id} --final`), /^deleted/);
  for (const { id } of items.slice(0, 2)) await pawl.result(id);
  assert.equal((await pawl.jobs().counts()).failed, 0);
});
