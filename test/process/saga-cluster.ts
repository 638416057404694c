// Three real nodes and two workers that run the manual's sagas against a mock shop, for the trials that kill them.

import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { ignoreErrors } from "../../src/base/fallbacks.ts";
import type { PawlConnection } from "../../src/library/index.ts";
import { TOKEN, layOut, until, type RealNode } from "../support/processes.ts";

export const ORDERS = Number(process.env["PAWL_TEST_ORDERS"] ?? 1_000);

/** `deploy` starts the worker with this number, after killing its predecessor. */
type SagaCluster = { readonly servers: string[]; deploy(at: number): void; findLeader(): Promise<RealNode> };

export async function startSagaCluster(t: TestContext, shop: Server): Promise<SagaCluster> {
  const workers: ChildProcess[] = [];
  await once(shop.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    for (const worker of workers) worker.kill("SIGKILL");
    shop.close().closeAllConnections();
  });
  const { nodes, client } = await layOut(t, ["a", "b", "c"]);
  for (const node of nodes) node.start();
  for (const node of nodes) await node.ready();
  const servers = nodes.map(({ api }) => api);
  return {
    servers,
    deploy(at) {
      workers[at]?.kill("SIGKILL");
      const env = { PAWL_SERVER: servers.join(), PAWL_TOKEN: TOKEN, PAWL_WORKER_NAME: `w${at}` };
      const address = `http://127.0.0.1:${(shop.address() as AddressInfo).port}`;
      workers[at] = fork(join(import.meta.dirname, "saga-worker.ts"), [address], { env, execArgv: [] });
    },
    async findLeader() {
      for (const node of nodes) await node.ready();
      return until("there is a leader", 30_000, async () => {
        const status = await client.cluster.status().catch(ignoreErrors("unavailable"));
        return nodes.find(({ id }) => id === status?.leader_id);
      });
    },
  };
}

export async function untilIdle(pawl: PawlConnection): Promise<void> {
  await until("all runs and hooks have ended", 300_000, async () => {
    const { waiting, running, retrying, sleeping } = await pawl.jobs().counts();
    return waiting + running + retrying + sleeping === 0;
  });
}
