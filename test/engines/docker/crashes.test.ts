// Kills real members, workers and engines while containers run.

import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import type { NewJob } from "../../../src/client/index.ts";
import { gauge, layOut, ran, TOKEN, until } from "../../support/processes.ts";
import { requires } from "../../support/requires.ts";
import { connect, WAIT_MS } from "../../worker/engine-contract.ts";
import { busyboxImage, dockerSocket, engineControl, pawlImage, run } from "../engines.ts";
import { controlsOf, daemons } from "./daemons.ts";

/** Starts a cluster. `sockets` maps each member's id to its container engine's socket, or to "" if it runs no containers. */
async function clusterOn(t: TestContext, sockets: Readonly<Record<string, string>>) {
  const { nodes, client, folder } = await layOut(t, Object.keys(sockets));
  for (const node of nodes) {
    const socket = sockets[node.id];
    node.start(socket ? { PAWL_CONTAINER_ENABLED: "true", PAWL_CONTAINER_SOCKET: socket, PAWL_CONTAINER_CAPABILITIES: "CHOWN" } : {});
  }
  await Promise.all(nodes.map((node) => node.ready()));
  const first = nodes[0] ?? assert.fail();
  const submit = (id: string, script: string, more: Partial<NewJob> = {}) => {
    const payload = { image: busyboxImage.value, command: ["sh", "-ec", script] };
    return client.jobs.submit({
      job_id: id,
      job_type: "container",
      payload,
      schedule_time: new Date().toISOString(),
      timeout: "10m",
      ...more,
    });
  };
  const runOf = async (id: string) => {
    for await (const found of client.executions.list({ job_id: id })) return found;
    return undefined;
  };
  const endOf = (id: string) =>
    until(`${id} has ended`, WAIT_MS, async () => {
      const found = await runOf(id);
      return found && ["completed", "failed", "unknown"].includes(found.status) && found;
    });
  const pawl = (...args: string[]) => ran([...args, "--server", first.api, "--token-file", join(folder, "admin.token")], WAIT_MS);
  return { first, client, submit, endOf, pawl };
}

async function containersOf(socket: string, jobId: string) {
  const query = { all: "true", filters: JSON.stringify({ label: [`pawl.job=${jobId}`] }) };
  return (await (await connect(socket)).ask("/containers/json", { query })) as readonly { readonly Id: string; readonly State: string }[];
}

function untilRunning(socket: string, jobId: string, except?: string) {
  return until(`${jobId} runs`, WAIT_MS, async () => {
    const all = await containersOf(socket, jobId);
    return all.some(({ Id: id, State: state }) => state === "running" && id !== except) && all.map(({ Id: id }) => id);
  });
}

function untilGone(socket: string, jobId: string) {
  return until(`${jobId} has no container`, WAIT_MS, async () => (await containersOf(socket, jobId)).length === 0);
}

/** A long-running script. It fails at once unless the node grants the container the CHOWN capability. */
const LONG = "chown 7 /tmp; trap 'exit 1' TERM; sleep 600 & wait";

for (const daemon of daemons) {
  const [kind, socket] = [daemon.kind, daemon.socket.value];

  test(`${kind}: a killed member's container is removed, even if no other node is left`, async (t) => {
    if (!requires(t, daemon.socket, busyboxImage)) return;
    const { first, submit } = await clusterOn(t, { a: socket });
    await submit("of-member", LONG);
    await untilRunning(socket, "of-member");
    await first.kill("SIGKILL");
    assert.ok(await untilGone(socket, "of-member"));
  });

  test(`${kind}: a dead engine fails no runs, is reported, and is used again when it returns`, async (t) => {
    if (!requires(t, daemon.socket, daemon.otherSocket, busyboxImage, engineControl)) return;
    const { crash, restart } = controlsOf(t, daemon);
    const { first, submit, endOf, pawl } = await clusterOn(t, { a: socket, b: daemon.otherSocket.value, c: daemon.otherSocket.value });
    const once = { delivery: "at_most_once" } as const;
    const pinned = { ...once, placement: { tags: ["node:a"] } };
    // The handling of lost attempts needs a state version that a new cluster takes a moment to reach. The `user` field is rejected until
    // that same version, so set it and retry until the job is accepted.
    const payload = { image: busyboxImage.value, command: ["sh", "-ec", LONG], user: "0" };
    await until("the job is accepted", WAIT_MS, () => submit("lost", LONG, { ...pinned, payload }).catch(() => undefined));
    await untilRunning(socket, "lost");
    await crash();
    const ids = ["1", "2", "3", "4", "5", "6"];
    await Promise.all([...ids.map((id) => submit(id, "true", once)), submit("waits", "true", pinned)]);
    for (const id of ids) assert.equal((await endOf(id)).status, "completed");
    await until("the metric shows it", WAIT_MS, async () => (await gauge(first, "pawl_nodes_withdrawn")) === 1);
    assert.match((await pawl("cluster", "status", "--check")).stdout, /^PAWL WARNING - .*\ba .*container/);
    assert.match((await pawl("node", "ls")).stdout, /^a .*container \(withdrawn\)/m);
    assert.ok(first.process?.stdout.includes(`can't reach Docker or Podman at ${socket}`));
    await restart();
    assert.deepEqual([(await endOf("lost")).status, (await endOf("waits")).status], ["unknown", "completed"]);
    await untilGone(socket, "lost");
    await until("the check passes", WAIT_MS, async () => (await pawl("cluster", "status", "--check")).code === 0);
  });

  test(`${kind}: a worker's replacement removes its containers before the retry runs`, async (t) => {
    if (!requires(t, daemon.socket, dockerSocket, busyboxImage, pawlImage)) return;
    const { first, client, submit, endOf } = await clusterOn(t, { a: "" });
    const startWorker = async (): Promise<string> => {
      // With Podman, run the worker as the socket's owner, because other users may not have access to the socket.
      const { uid, gid } = statSync(socket);
      const access = [
        "--network=host",
        `--volume=${socket}:/var/run/docker.sock`,
        kind === "Docker" ? `--group-add=${gid}` : `--user=${uid}`,
      ];
      const worker = ["worker", "--join", first.api, "--name", "w", "--container", "--container-capabilities", "CHOWN"];
      const id = await run("docker", ["run", "--detach", ...access, `--env=PAWL_TOKEN=${TOKEN}`, pawlImage.value, ...worker]);
      t.after(() => run("docker", ["rm", "--force", "--volumes", id]));
      return id;
    };
    const worker = await startWorker();
    await until("the worker has joined", WAIT_MS, async () => (await client.nodes.list()).some(({ node_id: id }) => id === "w"));
    await Promise.all([submit("retried", LONG), submit("once", LONG, { delivery: "at_most_once" })]);
    const [[old]] = await Promise.all([untilRunning(socket, "retried"), untilRunning(socket, "once")]);
    await run("docker", ["kill", worker]);
    assert.deepEqual(await untilRunning(socket, "retried"), [old], "the guardian died with the worker");
    await startWorker();
    assert.equal((await untilRunning(socket, "retried", old)).length, 1);
    assert.equal((await endOf("once")).status, "unknown");
    await client.jobs.cancel("retried", { running: "cancel" });
    await Promise.all([untilGone(socket, "once"), untilGone(socket, "retried")]);
  });
}
