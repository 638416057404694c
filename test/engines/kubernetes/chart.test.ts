// Runs the steps in docs/kubernetes.md on real Kubernetes. A full run consumes 12 persistent volumes. chart-trial.ts has the longer trials.

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { installed, requires } from "../../support/requires.ts";
import { seaweedfs, startS3At } from "../../support/s3.ts";
import { busyboxImage, kubeconfig, pawlImage } from "../engines.ts";
import { connectFromShop, loadValues, startLedger } from "./chart-load.ts";
import { Reader, valuesIn, type Values } from "./chart-page.ts";

/** The manual's template, and one for each of these namespaces. They sort first, so that a deleted one is met before the manual's. */
function templatesWith(suffixes: readonly string[], fields: Values = {}): Values {
  const more = suffixes.map((suffix) => {
    const pod = { metadata: { namespace: `pawl-jobs-${suffix}` }, spec: { containers: [{ name: "main" }] } };
    return [suffix, { namespaces: [suffix], images: ["*"], pod, ...fields }];
  });
  return { templates: { ...(valuesIn("Add workers")["templates"] as Values), ...Object.fromEntries(more) } };
}

function withGroup(version: number): Values {
  const { workers, ...others } = loadValues(version);
  return { ...others, workerGroups: { web: workers } };
}

async function upgradeAndRevoke(reader: Reader): Promise<void> {
  const mayCreate = (namespace: string): Promise<string> =>
    reader.sh(`kubectl -n ${namespace} auth can-i create pods --as system:serviceaccount:chart:pawl-pod-worker || true`);
  assert.deepEqual([await mayCreate("pawl"), await mayCreate("pawl-jobs-c")], ["no", "yes"]);
  await reader.follow("Upgrade", 0, { ...withGroup(2), ...templatesWith(["b", "d"]) });
  assert.equal(await mayCreate("pawl-jobs-c"), "no");
  assert.doesNotMatch(await reader.sh("kubectl -n pawl get configmap pawl-pod-worker -o 'jsonpath={.data}'"), /jobs-c|host_paths/);
}

async function changeUnderLoad(t: TestContext, reader: Reader): Promise<void> {
  const checkLedger = await startLedger(t, reader, [1, 1, 1]);
  const checkKept = await reader.watchLongRun();
  await upgradeAndRevoke(reader);
  await reader.sh("kubectl delete namespace pawl-jobs-b --wait=false");
  await reader.expect("kubectl -n pawl-jobs-b get roles -o name", /^$/);
  assert.match(await reader.follow("Upgrade", 0, { members: 5 }), /the namespace chart-jobs-b is gone/);
  await reader.voters(5);
  await reader.expect("kubectl -n pawl exec pawl-0 -- pawl cluster transfer pawl-4", /pawl-4 is the leader/);
  await reader.follow("Upgrade", 0, { members: 3 });
  // The uninstall hook has now been rendered with this namespace.
  await reader.sh("kubectl delete namespace pawl-jobs-d --wait=false");
  await reader.voters(3);
  await reader.follow("Replace a lost volume");
  await reader.expect("kubectl -n pawl logs pawl-0 -c prepare", /joins as a learner/);
  await checkKept();
  await checkLedger();
}

async function installToUninstall(t: TestContext): Promise<void> {
  const reader = new Reader(t, "chart");
  await reader.createNamespace();
  await reader.follow("Install", 0, { ...withGroup(1), workerGroups: {} });
  await connectFromShop(reader);
  await reader.sh("for suffix in b c d; do kubectl create namespace pawl-jobs-$suffix; done");
  await reader.follow("Add workers", 0, { ...withGroup(1), ...templatesWith(["b", "c", "d"], { host_paths: ["/srv"] }) });
  await reader.pawl("job wait hello --timeout 5m");
  assert.match(await reader.pawl("job logs hello"), /^hello$/m);
  await changeUnderLoad(t, reader);
  await reader.follow("Uninstall", 0);
  await reader.expect("kubectl -n pawl-jobs get pods,roles -o name", /^$/);
  await reader.follow("Uninstall", 1);
  assert.equal(await reader.sh("kubectl -n pawl get pvc,secrets -o name"), "");
}

async function recover(reader: Reader): Promise<void> {
  await reader.sh("kubectl -n pawl scale statefulset pawl --replicas 3");
  await reader.voters(3);
  await reader.expect("kubectl -n pawl exec pawl-2 -- pawl job ls", /saved/);
  // Without the hold, one new pod could rejoin while the other old one is still stopping, and the majority would never be lost.
  await reader.sh("kubectl -n pawl annotate statefulset pawl pawl.dev/hold=true");
  await reader.sh("kubectl -n pawl delete pvc/data-pawl-{0,1} pod/pawl-{0,1}");
  await reader.sh("kubectl -n pawl annotate statefulset pawl pawl.dev/hold-");
  for (const pod of ["pawl-0", "pawl-1"]) await reader.expect(`kubectl -n pawl logs ${pod} -c prepare`, /has no usable data/);
  await reader.follow("Recover the cluster");
  await reader.voters(3);
  // Recovery must record the right address from the start. Otherwise a new member could get stuck dialing the wrong address.
  assert.doesNotMatch(await reader.sh("kubectl -n pawl logs pawl-2"), /member addresses changed/);
  await reader.sh("kubectl -n pawl scale statefulset pawl --replicas 1");
  await reader.voters(1);
  await reader.sh("kubectl -n pawl scale statefulset pawl --replicas 2");
  await reader.voters(2);
  await reader.expect("kubectl -n pawl exec pawl-0 -- pawl node ls", /^pawl-1 +up/m);
  assert.match(await reader.pawl("job ls"), /saved/);
}

async function applyAndRestore(t: TestContext): Promise<void> {
  const reader = new Reader(t, "chart-plain");
  await reader.createNamespace();
  await reader.follow("Without Helm");
  await reader.voters(1);
  const secrets = await reader.secrets();
  const host = await reader.sh("kubectl -n pawl get pod pawl-0 -o 'jsonpath={.status.hostIP}'");
  reader.edit({ members: 1, env: { PAWL_BACKUP_ALLOW_ADDRESSES: `${host}/32` } });
  await reader.sh("helm template pawl docs/install/chart -n pawl -f pawl.yaml | kubectl apply -f -");
  await reader.sh("cat > s3.env; kubectl -n pawl rollout status statefulset/pawl", await startS3At(t, host));
  await reader.expect("kubectl -n pawl get jobs", /pawl-setup-\w+ +Complete/);
  assert.equal(await reader.secrets(), secrets);
  await reader.pawl("job add --id saved --type noop --every 1h");
  await reader.follow("Back up and restore", 0);
  assert.match(await reader.follow("Back up and restore", 1), /the cluster key matches[^]*Wrote and verified/);
  await reader.follow("Back up and restore", 2);
  assert.match(await reader.sh("pawl backup verify monday.pawl"), /is intact/);
  await recover(reader);
}

test("the Kubernetes page works as written", { concurrency: 2 }, async (t) => {
  if (!requires(t, kubeconfig, pawlImage, busyboxImage, seaweedfs, installed("helm"))) return;
  await Promise.all([
    t.test("an upgrade, scaling and a lost volume lose and repeat no run", installToUninstall),
    t.test("a plain manifest keeps its secrets, restores a scheduled backup, and recovers from two lost volumes", applyAndRestore),
  ]);
});
