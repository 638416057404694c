// Runs 200 pods while workers, the leader, the API server and the kubelet are killed. Each pod writes to a ledger, against which Pawl's
// statuses are checked. PAWL_SEED replays the jobs and the order of the faults, and PAWL_POD_RUNS sets the number of runs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { forEachLimited } from "../../../src/base/concurrency.ts";
import type { Execution } from "../../../src/client/index.ts";
import { KubernetesApi } from "../../../src/worker/kubernetes/api.ts";
import { fromKubeconfig } from "../../../src/kubernetes/credentials.ts";
import { marks } from "../../../src/worker/kubernetes/pod.ts";
import { PodWatch } from "../../../src/worker/kubernetes/watch.ts";
import { realSystem } from "../../../src/system.ts";
import fc from "../../support/fc.ts";
import { requires } from "../../support/requires.ts";
import { busyboxImage, control, engineControl, kubeconfig } from "../engines.ts";
import { SEED } from "../../support/seeds.ts";
import { eventually, PodRig, reviveKubernetes } from "./pod-rig.ts";

const RUNS = Number(process.env["PAWL_POD_RUNS"] ?? 200);
const SLOTS = ["--slots", "15"];

type Job = { readonly isAtMostOnce: boolean; readonly code: number; readonly seconds: number };
/** `tokens` maps each pod's UID to its fencing token. `interrupted` holds the tokens of pods whose exit the kubelet missed. */
type Observed = { readonly tokens: Map<string, string | undefined>; readonly interrupted: Set<string | undefined> };

async function replaceWorker(rig: PodRig, signal: NodeJS.Signals): Promise<void> {
  await rig.workers.find(({ isRunning }) => isRunning)?.kill(signal);
  await rig.startWorker(...SLOTS);
}

async function crash(daemon: "apiserver" | "kubelet"): Promise<void> {
  await control("kill", daemon);
  await reviveKubernetes();
}

async function crashLeader({ cluster }: PodRig): Promise<void> {
  const leader = await eventually("a leader", async () => {
    const status = await cluster.client.cluster.status();
    return cluster.nodes.find(({ id }) => id === status.leader_id);
  });
  await leader.kill("SIGKILL");
  leader.start();
  await leader.ready();
}

const faults: readonly ((rig: PodRig) => Promise<unknown>)[] = [
  (rig) => replaceWorker(rig, "SIGKILL"),
  (rig) => replaceWorker(rig, "SIGTERM"),
  (rig) => crashLeader(rig),
  (rig) => Promise.all([crashLeader(rig), replaceWorker(rig, "SIGKILL")]),
  (rig) => Promise.all([crash("apiserver"), replaceWorker(rig, "SIGKILL")]),
  () => crash("kubelet"),
];

function scriptOf({ seconds, code }: Job): string {
  const record = (event: string): string => `echo "${event} $PAWL_JOB_ID $PAWL_FENCING_TOKEN $POD_UID" >> /shared/ledger`;
  return `${record("start")}; sleep ${seconds}; printf %s $POD_UID > $PAWL_RESULT; ${record("end")}; exit ${code}`;
}

/** Collects the token of every pod by UID, including pods that never start and so aren't in the ledger. */
function observePods(rig: PodRig, closed: AbortSignal): Observed {
  const api = new KubernetesApi(fromKubeconfig(rig.file("kubeconfig")));
  const watch = new PodWatch(rig.namespace, { api, closed, system: realSystem, pool: "kubernetes" }, () => undefined);
  const tokens = new Map<string, string | undefined>();
  const interrupted = new Set<string | undefined>();
  watch.pods.set = (uid, { metadata, status }) => {
    if (/StartError|Unknown/.test(JSON.stringify(status.containerStatuses ?? []))) interrupted.add(metadata.labels?.[marks.token]);
    tokens.set(uid, metadata.labels?.[marks.token]);
    return watch.pods;
  };
  closed.addEventListener("abort", () => api.close());
  void watch.run();
  return { tokens, interrupted };
}

/**
 * Checks a run against the ledger. Returns false if Kubernetes lost the run's outcome, which happens if the kubelet dies while it is
 * starting a container.
 */
function checkRun(job: Job, run: Execution, ledger: readonly string[][], { interrupted }: Observed): boolean {
  const own = ledger.filter(([, id]) => id === run.job_id);
  const about = JSON.stringify({ job, run, own });
  const startTokens = own.filter(([event]) => event === "start").map(([, , token]) => token);
  assert.equal(new Set(startTokens).size, startTokens.length, `an attempt started twice: ${about}`);
  const unexplained = startTokens.filter((token) => token !== run.fencing_token && (job.isAtMostOnce || !interrupted.has(token)));
  assert.deepEqual(unexplained, [], `a run was repeated: ${about}`);
  if (run.status === "unknown") {
    assert.ok(job.isAtMostOnce && run.reason?.includes("without an exit code"), about);
    return false;
  }
  const [, , , uid] = own.find(([event, , token]) => event === "end" && token === run.fencing_token) ?? assert.fail(`never ran: ${about}`);
  if (job.code === 0) assert.deepEqual([run.status, run.result], ["completed", uid], about);
  else assert.deepEqual([run.status, run.error], ["failed", `exit code ${job.code}`], about);
  return true;
}

test("no attempt gets two pods and no pod is left, whatever is killed", async (t) => {
  if (!requires(t, kubeconfig, busyboxImage, engineControl)) return;
  const seed = SEED;
  t.diagnostic(`replay with PAWL_SEED=${seed}`);
  const anyJob = fc.record({ isAtMostOnce: fc.boolean(), code: fc.constantFrom(0, 0, 0, 7), seconds: fc.constantFrom(0, 0, 1, 3) });
  const jobs = await fc.sample(anyJob, { seed, numRuns: RUNS });
  const [order = []] = await fc.sample(fc.shuffledSubarray([...faults], { minLength: faults.length }), { seed, numRuns: 1 });

  const rig = await PodRig.start(t, ["n1", "n2", "n3"]);
  const observed = observePods(rig, t.signal);
  const { tokens } = observed;
  await Promise.all([rig.startWorker(...SLOTS), rig.startWorker(...SLOTS)]);
  await forEachLimited(jobs.entries(), 50, async ([at, job]) => {
    await rig.submit(`job-${at}`, scriptOf(job), { keep_result: true, delivery: job.isAtMostOnce ? "at_most_once" : "at_least_once" });
  });
  for (const [at, fault] of order.entries()) {
    await eventually("more pods have run", () => rig.ledger().length > (at * RUNS) / 4);
    await fault(rig);
  }

  const runs: Execution[] = [];
  for (const at of jobs.keys()) runs.push(await rig.ended(`job-${at}`));
  await rig.onlyLeft("");
  const ledger = rig.ledger().map((line) => line.split(" "));
  const exact = jobs.filter((job, at) => checkRun(job, runs[at] as Execution, ledger, observed)).length;
  for (const [, , token, uid = ""] of ledger) tokens.set(uid, token);
  t.diagnostic(`${tokens.size} pods; ${exact} of ${RUNS} runs ended with their program's exit code`);
  assert.equal(new Set(tokens.values()).size, tokens.size, "an attempt had two pods");
  assert.ok(exact >= 0.75 * RUNS, "one crash of the kubelet can't affect that many runs");
  assert.equal(rig.workers.filter(({ isRunning }) => isRunning).length, 2, "a worker exited by itself");
});
