// A worker outlives the only member that it was given. test/docs/setups/workers.sh shows the same under systemd.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { listed } from "../support/listed.ts";
import { layOut, Pawl, TOKEN, until, type RealNode } from "../support/processes.ts";

test("a worker follows changes of members, and finds them after a restart", async (t) => {
  const { nodes, folder, client } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.ready()));
  const { leader_id: leaderId } = await client.cluster.status();
  const [given, other] = nodes.filter(({ id }) => id !== leaderId) as [RealNode, RealNode];
  const file = join(folder, "members.json");
  const remembers = ({ api }: RealNode): boolean => readFileSync(file, "utf8").includes(`"${api}"`);
  const attach = async (name: string): Promise<Pawl> => {
    const worker = new Pawl(["worker", "--join", given.api, "--members-file", file, "--name", name, "--tags", name], { PAWL_TOKEN: TOKEN });
    t.after(() => worker.kill("SIGKILL"));
    await until(`${name} has attached`, 30_000, () => worker.tail.includes('"attached"'));
    return worker;
  };
  const remove = async (node: RealNode): Promise<void> => {
    await until(`${node.id} is removed`, 30_000, async () => {
      await client.cluster.remove(node.id, { force: true }).catch(() => undefined);
      return (await client.cluster.status()).members.every(({ id }) => id !== node.id);
    });
    await node.kill("SIGKILL");
  };

  writeFileSync(file, "damaged");
  const first = await attach("first");
  await until("it knows all members", 20_000, () => nodes.every(remembers));
  await remove(other);
  await until("it has heard of the change", 20_000, () => !remembers(other));
  await first.kill("SIGKILL");
  await remove(given);

  await attach("second");
  await client.jobs.submit({ job_id: "after", job_type: "noop", placement: { tags: ["second"] } });
  await until("the job has run", 20_000, async () => (await client.jobs.get("after")).status === "completed");
  assert.equal((await listed(client.executions, { job_id: "after" }))[0]?.node_id, "second");
});
