// Hands an attempt from one real worker to the next on three real nodes (H31). The test plays the part of Kubernetes.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { UNLIMITED_OFFER } from "../../src/definition/offers.ts";
import type { Executor, ExecutorHost, RunContext, RunOutcome } from "../../src/worker/executor.ts";
import { startWorker } from "../../src/workernode.ts";
import { pod } from "../jobs/pool.ts";
import { gauge, layOut, Pawl, TOKEN, until, type RealNode } from "../support/processes.ts";

async function poolWorker(t: TestContext, name: string, api: string) {
  const [opened, started] = [Promise.withResolvers<ExecutorHost>(), Promise.withResolvers<RunContext>()];
  const outcome = Promise.withResolvers<RunOutcome>();
  const containerExecutor: Executor = {
    type: "container",
    pool: "k",
    validate: () => undefined,
    open(host) {
      host.setOffered(false);
      opened.resolve(host);
    },
    run(context) {
      context.signal.addEventListener("abort", () => outcome.resolve({ ok: false, error: "aborted" }));
      started.resolve(context);
      return outcome.promise;
    },
  };
  const offer = { tags: ["template:default"], cpu: UNLIMITED_OFFER.cpu, memoryMb: 512 };
  const worker = await startWorker({ servers: [api], token: TOKEN, name, containerExecutor, ...offer });
  t.after(() => worker.stop());
  await worker.attached;
  return { worker, host: await opened.promise, started: started.promise, end: outcome.resolve };
}

test("a pod's attempt survives its worker and a restart of the cluster, and its output appears once", { timeout: 600_000 }, async (t) => {
  const { nodes, client, folder } = await layOut(t, ["n1", "n2", "n3"]);
  const restart = async (): Promise<void> => {
    await Promise.all(nodes.map((node) => node.kill("SIGTERM")));
    for (const node of nodes) node.start();
    await Promise.all(nodes.map((node) => node.ready()));
  };
  const soon = (what: RegExp, read: () => Promise<unknown>): Promise<unknown> =>
    until(String(what), 60_000, async () => what.test(JSON.stringify(await read().catch(String))) || undefined);
  const why = (): Promise<unknown> => client.jobs.why("job");
  const [n1, n2] = nodes as [RealNode, RealNode];
  const pawl = async (...args: string[]): Promise<string> => {
    const command = new Pawl([...args, "--server", n1.api, "--token-file", join(folder, "admin.token")]);
    await command.ended;
    return command.stdout;
  };
  await restart();

  const first = await poolWorker(t, "first", n1.api);
  await soon(/"withdrawn_types":\["container"\],"pool":"k"/, () => client.nodes.list());
  await soon(/0 \(no limit\) +0 of 512 .*container \(withdrawn\)/, () => pawl("node", "ls"));
  await soon(/WARNING.*first isn't taking container jobs/, () => pawl("cluster", "status", "--check"));
  await soon(/^1$/, () => gauge(n1, "pawl_nodes_withdrawn"));
  const job = { job_id: "job", job_type: "container", payload: { image: "busybox" }, delivery: "at_most_once" } as const;
  await soon(/submitted/, () => client.jobs.submit({ ...job, timeout: "PT1H", schedule_time: new Date().toISOString() }));
  await soon(/first could run it, but the engine/, why);
  first.host.setOffered(true);
  const { executionId, token, output, pod: link } = await first.started;
  assert.equal(await link?.bind(pod), true);
  link?.waiting("ImagePullBackOff");
  await soon(/It is waiting for its pod: ImagePullBackOff.*kubectl describe pod -n jobs pawl-1/, why);
  output.write("stdout", "one\n");
  await first.worker.stop();
  assert.equal(link?.released.aborted, true);
  await restart();
  await soon(/It is waiting for a worker to take over its pod/, why);
  await soon(/waits for a worker to take over.*jobs\/pawl-1/, () => pawl("execution", "get", executionId));
  await soon(/^1$/, () => gauge(n1, "pawl_pods_without_worker"));
  await soon(/WARNING.*the pool k has pods, but no worker/, () => pawl("cluster", "status", "--check"));
  await soon(/"one\\n"/, () => client.executions.logs(executionId));

  const second = await poolWorker(t, "second", n2.api);
  await soon(/"ended":\[\]/, () => second.host.endedTokens([token]));
  second.host.setOffered(true);
  const adopted = await second.started;
  assert.deepEqual([adopted.token, adopted.attempt, adopted.pod?.adopted], [token, 1, pod]);
  await soon(/"node_id":"second".*"uid":"u1","pool":"k"/, () => client.executions.get(executionId));
  await soon(/PAWL OK/, () => pawl("cluster", "status", "--check"));
  adopted.output.write("stdout", "one\ntwo\n");

  const third = await poolWorker(t, "third", n1.api);
  second.host.setOffered(false);
  third.host.setOffered(true);
  (await third.started).output.write("stdout", "one\ntwo\n");
  await soon(/true/, async () => adopted.pod?.released.aborted);
  third.end({ ok: true });
  await soon(new RegExp(`"ended":\\["${token}"`), () => second.host.endedTokens([token]));
  await Promise.all([second.worker.stop(), third.worker.stop()]);
  await restart();
  await soon(/"status":"completed"/, () => client.executions.get(executionId));
  await soon(/two/, () => client.executions.logs(executionId));
  assert.deepEqual(await client.executions.logs(executionId), [{ attempt: 1, stream: "stdout", text: "one\ntwo\n", truncated: false }]);
});
