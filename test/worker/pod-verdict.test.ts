// Tests what each state of a pod means for its attempt.

import assert from "node:assert/strict";
import { test } from "node:test";
import { marks, type ContainerStatus, type Pod } from "../../src/worker/kubernetes/pod.ts";
import { reasonInEvents, verdictOn, type PodHistory } from "../../src/worker/kubernetes/follower.ts";

type State = NonNullable<ContainerStatus["state"]>;
type Facts = Pod["status"] &
  Partial<PodHistory> & { main?: State; sidecars?: State[]; init?: State; deletedAt?: number; grace?: number; spec?: Pod["spec"] };

const at = (seconds: number): string => new Date(1_000 * seconds).toISOString();
const running = { running: {} };
const waiting = (reason: string, message = ""): State => ({ waiting: { reason, message } });
const exit = (exitCode: number, more = {}): State => ({ terminated: { exitCode, finishedAt: at(50), ...more } });
const ended = (code: number, more = {}): Facts => ({ phase: code === 0 ? "Succeeded" : "Failed", main: exit(code, more) });
const condition = (type: string, status: string, reason = "", seconds = 0): Facts => ({
  conditions: [{ type, status, reason, lastTransitionTime: at(seconds) }],
});
const evictedAt = (seconds: number): Facts => ({ deletedAt: 70, ...condition("DisruptionTarget", "True", "Drain", seconds) });

function verdictText(facts: Facts): string {
  const { main, sidecars = [], init, deletedAt, grace = 30, deletedForMs = 0, wasDeletedWhileRunning = false } = facts;
  const deletion = deletedAt !== undefined && {
    deletionTimestamp: at(deletedAt + grace),
    deletionGracePeriodSeconds: grace,
    generation: 3,
  };
  const others = sidecars.map((state) => ({ name: "sidecar", state }));
  const pod: Pod = {
    metadata: { namespace: "jobs", name: "pod", uid: "1", annotations: { [marks.container]: "job" }, ...deletion },
    spec: facts.spec ?? { nodeName: "n1", activeDeadlineSeconds: 60 },
    status: {
      ...facts,
      startTime: at(0),
      containerStatuses: main ? [...others, { name: "job", image: "app:1", state: main }] : [],
      initContainerStatuses: init ? [{ name: "setup", image: "setup:1", state: init }] : [],
    },
  };
  const verdict = verdictOn(pod, { deletedForMs, wasDeletedWhileRunning });
  if (verdict.kind !== "exited") return Object.values(verdict).join(" ").trim();
  return `exited ${verdict.code} ${Object.values(verdict.result).join("")}`.trim();
}

const kubeletEviction = (message: string) => ({ phase: "Failed", reason: "Evicted", message }) as const;

const cases: Record<string, readonly [Facts, RegExp]> = {
  gated: [{ spec: { schedulingGates: [{ name: marks.gate }] } }, /^gated$/],
  "just ungated": [condition("PodScheduled", "False", "SchedulingGated"), /^waiting$/],
  "another gate": [
    { spec: { schedulingGates: [{ name: "q" }] }, ...condition("PodScheduled", "False", "SchedulingGated") },
    /^waiting Sch/,
  ],
  unschedulable: [condition("PodScheduled", "False", "Unschedulable"), /^waiting Unschedulable$/],
  "being created": [{ main: waiting("ContainerCreating") }, /^waiting$/],
  "missing Secret": [{ main: waiting("CreateContainerConfigError", "secret: not found") }, /^waiting CreateContainerConfigError/],
  "registry down": [{ main: waiting("ErrImagePull", "connection refused") }, /^waiting ErrImagePull: connection refused$/],
  "missing image": [{ main: waiting("ImagePullBackOff", "app:1: not found") }, /^stuck cannot pull app:1: image not found$/],
  "private init image": [{ init: waiting("ErrImagePull", "pull access denied") }, /^stuck cannot pull setup:1: .*credentials/],
  initializing: [{ init: running, ...condition("Initialized", "False") }, /^initializing .* setup /],
  "only a native sidecar runs": [{ init: running, ...condition("Initialized", "True") }, /^waiting$/],
  "failed init container": [{ phase: "Failed", init: exit(4) }, /^failed .*setup.* 4$/],
  "evicted init container": [{ phase: "Failed", init: exit(4), ...evictedAt(40) }, /^lost/],
  "failed sidecar": [{ main: running, sidecars: [exit(1)] }, /^running$/],
  "exit next to a sidecar": [{ main: exit(3), sidecars: [running] }, /^exited 3$/],
  "exit before the final phase": [{ main: exit(137) }, /^running$/],
  "largest result": [ended(0, { message: "x".repeat(4_095) }), /^exited 0 x{4095}$/],
  "cut result": [ended(0, { message: "é".repeat(2_048) }), /smaller than 4096 bytes/],
  "cut result of four containers": [{ ...ended(0, { message: "x".repeat(3_072) }), sidecars: [running, running, running] }, /3072 bytes/],
  "out of memory": [ended(137, { reason: "OOMKilled" }), /^failed ran out of memory/],
  "missing program": [ended(128, { reason: "StartError", message: 'exec: "x": executable file not found' }), /^failed program "x"/],
  "interrupted start": [ended(128, { reason: "StartError", message: "failed to start containerd task: context canceled" }), /^lost/],
  "unobserved exit next to a sidecar": [{ main: exit(255, { reason: "Unknown" }), sidecars: [running] }, /^lost/],
  "clean exit at the deadline": [{ ...ended(0, { finishedAt: at(60) }), reason: "DeadlineExceeded" }, /^timed_out/],
  "exit before the deadline": [{ ...ended(3), reason: "DeadlineExceeded" }, /^exited 3$/],
  "deadline before the start": [{ phase: "Failed", reason: "DeadlineExceeded" }, /^timed_out/],
  "deleted without a node": [{ spec: {}, deletedAt: 1 }, /^unstarted/],
  "deleted while starting": [{ main: waiting("ContainerCreating"), deletedAt: 1 }, /^waiting$/],
  "deleted before its exit": [{ ...ended(1), deletedAt: 40 }, /^lost its pod was deleted$/],
  "deleted after its exit": [{ ...ended(1), deletedAt: 55 }, /^exited 1$/],
  "stopped, with its deletion time overwritten": [{ ...ended(1), deletedAt: 52, grace: 0, observedGeneration: 3 }, /^lost/],
  "deleted after its last status": [{ ...ended(0), deletedAt: 52, grace: 0, observedGeneration: 2 }, /^exited 0$/],
  "deleted at an unknown time": [{ ...ended(0), deletedAt: 52, grace: 0 }, /^lost/],
  "clean exit under node pressure": [{ ...ended(0), ...condition("DisruptionTarget", "True", "TerminationByKubelet", 51) }, /^lost/],
  "deleted and killed": [{ ...ended(137), deletedAt: 55 }, /^lost/],
  "seen running after its deletion": [{ ...ended(1), deletedAt: 55, wasDeletedWhileRunning: true }, /^lost/],
  evicted: [{ ...ended(1), ...evictedAt(40) }, /^lost its pod was evicted \(Drain\)$/],
  "evicted after its exit": [{ ...ended(1), ...evictedAt(55) }, /^exited 1$/],
  "clean exit on eviction": [{ ...ended(0), ...evictedAt(40) }, /^lost/],
  "evicted by the kubelet": [{ ...ended(137), reason: "Evicted", message: "low on disk" }, /^lost .*low on disk/],
  "over the pod's storage limit": [
    { ...ended(137), ...kubeletEviction("Pod ephemeral local storage usage exceeds the total limit") },
    /^failed/,
  ],
  "over a container's storage limit": [
    { ...ended(1), ...kubeletEviction("Container a exceeded its local ephemeral storage limit") },
    /^failed/,
  ],
  "over a volume's limit, without an exit": [kubeletEviction('Usage of EmptyDir volume "a" exceeds the limit "1Gi". '), /^failed .*"1Gi"/],
  "on a node that is low on storage": [{ ...ended(137), ...kubeletEviction("The node was low on resource: ephemeral-storage.") }, /^lost/],
  "rejected by the kubelet": [{ phase: "Failed", reason: "OutOfcpu" }, /^lost .*OutOfcpu/],
  "rebooted node": [ended(255, { reason: "Unknown" }), /^lost .*without an exit code/],
  "removed node": [{ phase: "Failed", main: running, ...condition("DisruptionTarget", "True", "DeletionByPodGC") }, /^vanished/],
  "slow node": [{ main: running, deletedAt: 1, deletedForMs: 49_999 }, /^running$/],
  "silent node": [{ main: running, deletedAt: 1, deletedForMs: 50_000 }, /^vanished .* n1 /],
};

test("the verdict on a pod", () => {
  for (const [name, [facts, expected]] of Object.entries(cases))
    assert.match(verdictText(facts), expected, `${name}: ${verdictText(facts)}`);
  assert.equal(verdictOn(undefined, { deletedForMs: 0, wasDeletedWhileRunning: false }).kind, "vanished");
});

test("only a pod's newest event explains its wait", () => {
  const warning = { type: "Warning", reason: "FailedMount", message: "no volume", lastTimestamp: at(2) };
  assert.equal(reasonInEvents([warning, { reason: "Scheduled", lastTimestamp: null }]), "FailedMount: no volume");
  assert.equal(reasonInEvents([{ reason: "Pulled", lastTimestamp: at(3) }, warning]), "");
});
