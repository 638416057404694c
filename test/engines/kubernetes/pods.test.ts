// Tests what docs/pods.md promises, on real Kubernetes. The cases mostly wait, so they run concurrently.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { KubernetesApi } from "../../../src/worker/kubernetes/api.ts";
import { fromKubeconfig } from "../../../src/kubernetes/credentials.ts";
import { marks } from "../../../src/worker/kubernetes/pod.ts";
import { ran } from "../../support/processes.ts";
import { requires } from "../../support/requires.ts";
import { busyboxImage, control, engineControl, kubeconfig } from "../engines.ts";
import { eventually, HOLD, PodRig, reviveKubernetes } from "./pod-rig.ts";

const atMostOnce = { delivery: "at_most_once" } as const;
const helper = (...command: string[]): object => ({ name: "helper", image: busyboxImage.value, command });
const using = (template: string): { payload: object } => ({ payload: { template } });

const templates = {
  sidecar: { containers: [helper("sleep", "3600")] },
  init: { initContainers: [helper("sh", "-c", "exit 4")] },
  nowhere: { nodeSelector: { disk: "none" } },
  volume: { volumes: [{ name: "shared", configMap: { name: "late" } }] },
  typo: { securityContex: {} },
  deadline: { activeDeadlineSeconds: 3 },
  patient: { terminationGracePeriodSeconds: 600 },
};

type Cases = Record<string, (rig: PodRig, t: TestContext) => Promise<void>>;

/** These test cases share one worker. */
const jobCases: Cases = {
  async "output arrives while the pod runs, with secrets masked, and the result is kept"(rig) {
    await rig.cluster.client.secrets.set("word", "swordfish-1234");
    const script = `echo "é $WORD" >&2; ${HOLD}; printf %20000s end; echo "[\${#WORD}]" > $PAWL_RESULT`;
    await rig.hold("output", script, { keep_result: true, payload: { env: { WORD: { $secret: "word" } } } });
    await rig.printed("output", "é [secret word]\n");
    rig.release("output");
    assert.deepEqual((await rig.ended("output")).result, [14]);
    await rig.printed("output", `é [secret word]\n${"end".padStart(20_000)}`);
  },
  async "a sidecar doesn't hold the run open, and a cut result isn't kept"(rig) {
    await rig.submit("sidecar", "seq 2000 > $PAWL_RESULT", { keep_result: true, ...using("sidecar") });
    const { status, result, warning } = await rig.ended("sidecar");
    assert.deepEqual([status, result], ["completed", undefined]);
    assert.match(warning ?? "", /smaller than 4096 bytes/);
  },
  async "failures name their cause"(rig, t) {
    const registry = createServer((_, response) => response.writeHead(404).end()).listen(0, "127.0.0.1");
    t.after(() => registry.close());
    await once(registry, "listening");
    const failures = [
      ["exit 3", { exit_codes: "3=give-up" }, /^failed: exit code 3, which this job doesn't retry/],
      // Also accept a plain exit code 137, because containerd sometimes misses the kernel's out-of-memory event.
      ["sleep 1; exec tail /dev/zero", { resources: { memory_mb: 32 } }, /^failed: (ran out of memory|exit code 137)/],
      ["", { payload: { command: ["nope"] } }, /^failed: program "nope" not found/],
      [
        "true",
        { payload: { image: `127.0.0.1:${(registry.address() as AddressInfo).port}/no:1` } },
        /^failed: cannot pull .*: image not found$/,
      ],
      ["true", using("init"), /^failed: the init container helper failed with exit code 4/],
      ["true", using("typo"), /^failed: cannot create its pod: .*securityContex/],
      ["true", { namespace: "other" }, /^failed: .*doesn't allow jobs in the namespace other/],
      [HOLD, { timeout: "8s" }, /^failed: timed out after 8000 ms/],
      [HOLD, using("deadline"), /^failed: timed out after 3000 ms/],
    ] as const;
    for (const [at, [script, fields]] of failures.entries()) await rig.submit(`failure-${at}`, script, fields);
    for (const [at, [, , expected]] of failures.entries()) assert.match(await rig.outcome(`failure-${at}`), expected);
  },
  async "a cancelled run ends only when its pod has stopped"(rig) {
    await rig.hold("cancel", `echo started; ${HOLD.replace("exit 143", "echo stopping")}; exit 1`, using("patient"));
    await rig.printed("cancel", "started\n");
    await rig.cancel("cancel");
    await rig.printed("cancel", "started\nstopping\n");
    assert.equal((await rig.runOf("cancel")).status, "running");
    rig.release("cancel");
    assert.match(await rig.outcome("cancel"), /^cancelled/);
  },
  async "job why explains a pod that no node fits, and deleting that pod loses nothing"(rig) {
    await rig.submit("nowhere", "true", { ...using("nowhere"), ...atMostOnce });
    await rig.explained("nowhere", /Unschedulable.*selector/);
    await rig.kubectl(`delete pod ${await rig.podOf("nowhere", "Pending")}`);
    await rig.podOf("nowhere", "Pending");
    await rig.cancel("nowhere");
    assert.match(await rig.outcome("nowhere"), /^cancelled/);
  },
  async "job why explains a missing volume, and the pod starts once it exists"(rig) {
    await rig.submit("volume", "true", using("volume"));
    await rig.explained("volume", /FailedMount.*late/);
    await rig.kubectl("create configmap late");
    assert.equal(await rig.outcome("volume"), "completed");
  },
  async "an evicted run starts again without using a retry"(rig) {
    await rig.hold("evicted", HOLD.replace("exit 143", "exit 0"));
    await rig.evict(await rig.podOf("evicted"));
    await eventually("the second start", () => rig.starts("evicted") === 2);
    rig.release("evicted");
    assert.equal(await rig.outcome("evicted"), "completed");
  },
  async "an at-most-once run whose pod is deleted ends as unknown"(rig) {
    await rig.hold("deleted", HOLD.replace("exit 143", "exit 1"), atMostOnce);
    await rig.kubectl(`delete pod ${await rig.podOf("deleted")}`);
    assert.match(await rig.outcome("deleted"), /^unknown: .*its pod was deleted/);
    assert.equal(rig.starts("deleted"), 1);
  },
};

function gatedPod(name: string, labels: object): object {
  const spec = { containers: [helper("true")], schedulingGates: [{ name: marks.gate }] };
  return { apiVersion: "v1", kind: "Pod", metadata: { name, labels, finalizers: [marks.finalizer] }, spec };
}

/** Each of these test cases gets its own Pawl cluster and Kubernetes namespace. */
const workerCases: Cases = {
  async "jobs behave as documented, and leave nothing behind"(rig, t) {
    await rig.startWorker();
    await Promise.all(Object.entries(jobCases).map(([name, check]) => t.test(name, (inner) => check(rig, inner))));
    await rig.onlyLeft("");
  },
  async "replacing the workers doesn't disturb their pods"(rig) {
    const first = await rig.startWorker();
    const script = `echo before; ${HOLD}; echo after`;
    await Promise.all(["kept", "unwanted", "finished"].map((id) => rig.hold(id, id === "kept" ? script : `${script}; exit 5`, atMostOnce)));
    await rig.printed("kept", "before\n");
    const { fencing_token: token } = await rig.runOf("kept");
    const second = await rig.startWorker("--name", "second");
    assert.equal((await first.kill("SIGTERM")).code, 0);
    await rig.runOf("kept", ({ node_id }) => node_id === "second");

    await second.kill("SIGKILL");
    await rig.cancel("unwanted");
    rig.release("finished");
    await rig.podOf("finished", "Failed");
    await rig.startWorker("--name", "third");
    assert.equal(await rig.outcome("finished"), "failed: exit code 5");
    await rig.printed("finished", "before\nafter\n");
    assert.match(await rig.outcome("unwanted"), /^cancelled/);
    rig.release("kept");
    const { status, attempt, fencing_token, node_id } = await rig.ended("kept");
    assert.deepEqual([status, attempt, fencing_token, node_id, rig.ledger().length], ["completed", 1, token, "third", 3]);
    await rig.printed("kept", "before\nafter\n");
    await rig.onlyLeft("");
  },
  async "quotas, the start timeout and the sweep"(rig, t) {
    const impatient = await rig.startWorker("--kubernetes-start-timeout", "2s");
    await rig.submit("nowhere", "true", { ...using("nowhere"), ...atMostOnce });
    assert.match(await rig.outcome("nowhere"), /^failed: its pod didn't start within /);
    await impatient.kill("SIGTERM");

    const { execution_id: runId, fencing_token: token } = await rig.runOf("nowhere");
    const labels = { [marks.pool]: "kubernetes", [marks.cluster]: runId?.split("-")[0], [marks.token]: token };
    await rig.kubectl("create -f -", gatedPod("foreign", { ...labels, [marks.cluster]: "another" }));
    await rig.kubectl("create -f -", gatedPod("orphan", labels));
    await rig.kubectl("create quota full --hard pods=0");
    await eventually("the quota applies", () => rig.kubectl("get quota full -o jsonpath={.status.used.pods}"));
    await rig.startWorker();
    await rig.submit("patient", "true", atMostOnce);
    await rig.submit("brief", "true", { timeout: "2m", ...atMostOnce });
    await rig.explained("patient", /exceeded quota: full/);
    await rig.runOf("brief", ({ attempt }) => attempt > 1);
    await rig.kubectl("delete quota full");
    assert.deepEqual([await rig.outcome("patient"), await rig.outcome("brief")], ["completed", "completed"]);
    await rig.onlyLeft("pod/foreign");

    await t.test("a stale UID changes nothing", () => checkStaleUid(rig, "foreign"));
    assert.equal((await ran(["worker", "remove-pods", ...rig.poolFlags])).stdout, "removed 1 pod\n");
    await rig.onlyLeft("");
  },
};

async function checkStaleUid(rig: PodRig, name: string): Promise<void> {
  const api = new KubernetesApi(fromKubeconfig(rig.file("kubeconfig")));
  const stale = { namespace: rig.namespace, name, uid: crypto.randomUUID() };
  const { signal } = new AbortController();
  assert.equal(await api.read(stale, signal), undefined);
  assert.equal(await api.read({ ...stale, name: "missing" }, signal), undefined);
  await assert.rejects(api.ungate(stale, signal), /uid/i);
  await assert.rejects(api.delete({ metadata: stale, spec: {}, status: {} }), /uid/i);
  await assert.rejects(api.clearFinalizer(stale), /uid/i);
  api.close();
}

test("pods", { concurrency: true }, async (t) => {
  if (!requires(t, kubeconfig, busyboxImage, engineControl)) return;
  const cases = Object.entries(workerCases);
  await Promise.all(
    cases.map(([name, check]) => t.test(name, async (inner) => check(await PodRig.start(inner, ["n1"], templates), inner))),
  );
});

test("pods outlast the API server and the worker's token, and are lost with their node", async (t) => {
  if (!requires(t, kubeconfig, busyboxImage, engineControl)) return;
  const rig = await PodRig.start(t, ["n1"]);
  await rig.startWorker();
  await Promise.all([rig.hold("kept", `echo before; ${HOLD}; echo after`, atMostOnce), rig.hold("lost", HOLD, atMostOnce)]);
  await rig.printed("kept", "before\n");
  const lostPod = await rig.podOf("lost");

  await control("kill", "kubelet");
  await rig.evict(lostPod);
  assert.match(await rig.outcome("lost"), /^unknown: .*doesn't respond/);

  // Recreate the service account to invalidate the token that the worker has been using.
  await rig.kubectl("delete serviceaccount worker");
  await rig.kubectl("create serviceaccount worker");
  writeFileSync(rig.file("kube.token"), await rig.kubectl("create token worker"));
  await control("kill", "apiserver");
  const { nodes } = rig.cluster.client;
  await eventually("the type is withdrawn", async () => (await nodes.list()).some((node) => node.withdrawn_types?.includes("container")));
  await rig.submit("later", "true", atMostOnce);
  await rig.explained("kept", /can't reach Kubernetes/);
  rig.release("kept");

  await reviveKubernetes();
  assert.deepEqual([await rig.outcome("kept"), await rig.outcome("later")], ["completed", "completed"]);
  await rig.printed("kept", "before\nafter\n");
  await rig.onlyLeft("", "pods");
});
