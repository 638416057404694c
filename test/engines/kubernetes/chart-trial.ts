// The chart's trials that take too long for CI. `.ci/engines trial` runs them. A full run consumes 17 persistent volumes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import type { WorkerNode } from "../../../src/client/index.ts";
import { lastRelease } from "../../released/versions.ts";
import { installed, requires } from "../../support/requires.ts";
import { busyboxImage, kubeconfig, pawlImage, releasedCheckout, releasedImage } from "../engines.ts";
import { connectFromShop, loadValues, startLedger } from "./chart-load.ts";
import { Reader, requesting, valuesIn } from "./chart-page.ts";

const needs = [kubeconfig, pawlImage, busyboxImage, installed("helm")];
const LONG = { timeout: 1_800_000 };
const COMPANY = {
  ipv6: true,
  existingSecret: "vault",
  commonLabels: { team: "ops" },
  podSecurityContext: { runAsUser: 1_000_660_000, fsGroup: 1_000_660_000 },
  serviceAccount: { create: false, name: "scheduler" },
  ingress: { enabled: true, host: "pawl.example.com" },
  networkPolicy: { enabled: true, from: [{ namespaceSelector: {} }] },
};

test("with a company's values, a rollout and a scale-down repeat no run of a minute", LONG, async (t) => {
  if (!requires(t, ...needs)) return;
  const reader = new Reader(t, "chart-minute");
  await reader.createNamespace();
  await reader.sh(`PAWL_CLUSTER_NAME=production PAWL_CLUSTER_MEMBERS=a=a:7600/a:7500 pawl cluster certs --out certs
    openssl rand -hex 32 > admin.token
    kubectl -n pawl create secret generic vault --from-file={admin.token,certs/a/ca.pem,certs/ca-key.pem}
    kubectl -n pawl create serviceaccount scheduler
    kubectl create namespace ${reader.namespace}-shop
    kubectl -n shop create secret generic pawl`);
  await reader.follow("Install", 0, { ...loadValues(1), ...COMPANY });
  await reader.voters(3);
  const checkLedger = await startLedger(t, reader, [60]);
  await reader.expect("kubectl -n shop exec ledger -- cat /www/ledger", /(.+\n){8}/);
  await reader.follow("Upgrade", 0, loadValues(2));
  await reader.voters(3);
  await reader.follow("Upgrade", 0, { members: 1 });
  await reader.voters(1);
  await checkLedger();
});

test("growing to five members and 20 workers, and shrinking again, loses, repeats and holds up no run", LONG, async (t) => {
  if (!requires(t, ...needs)) return;
  const reader = new Reader(t, "chart-resize");
  const { workers, ...values } = loadValues(1);
  const resize = async (heading: string, members: number, replicas: number): Promise<void> => {
    await reader.follow(heading, 0, { ...values, members, workers: { ...workers, ...requesting("20m"), replicas } });
    await reader.voters(members);
    await reader.expect("kubectl -n pawl exec pawl-0 -- pawl node ls --json", (output) => {
      return (JSON.parse(output) as WorkerNode[]).filter(({ kind, state }) => kind === "worker" && state === "up").length === replicas;
    });
  };
  await reader.createNamespace();
  await resize("Install", 3, 2);
  await connectFromShop(reader);
  const checkLedger = await startLedger(t, reader, [1, 1, 2, 5, 5]);
  await resize("Upgrade", 5, 2);
  await resize("Upgrade", 5, 20);
  await reader.expect("kubectl -n pawl exec pawl-0 -- pawl cluster transfer pawl-4", /pawl-4 is the leader/);
  await resize("Upgrade", 3, 20);
  await resize("Upgrade", 3, 2);
  assert.ok((await checkLedger()) <= 10_000);
});

test("an upgrade from the released chart and image loses and repeats no run", LONG, async (t) => {
  if (!requires(t, ...needs, releasedCheckout, releasedImage)) return;
  const reader = new Reader(t, "chart-released");
  await reader.createNamespace();
  reader.edit({ ...loadValues(1), ...valuesIn("Add workers"), image: releasedImage.value });
  await reader.sh(`kubectl create namespace pawl-jobs
    helm install pawl ${releasedCheckout.value}/docs/install/chart -n pawl -f pawl.yaml --wait --timeout 10m`);
  await connectFromShop(reader);
  const checkLedger = await startLedger(t, reader, [1, 1, 5]);
  const checkKept = await reader.watchLongRun();
  // This is the command of the release's manual.
  const upgrade = `helm upgrade pawl docs/install/chart -n pawl --reset-then-reuse-values --set image=${pawlImage.value} --wait`;
  await reader.sh(`${upgrade} --timeout 10m`);
  await checkKept();
  await checkLedger();
  await reader.expect("kubectl -n pawl exec pawl-0 -- pawl cluster status --check", /PAWL OK/);
  await reader.follow("Uninstall");
  await reader.expect("kubectl -n pawl-jobs get pods,roles -o name", /^$/);
});

test("under a hold, `helm rollback` returns to the release, and loses and repeats no run", LONG, async (t) => {
  if (!requires(t, ...needs, releasedCheckout, releasedImage)) return;
  const reader = new Reader(t, "chart-hold");
  await reader.createNamespace();
  const values = loadValues(1);
  reader.edit({ ...values, image: releasedImage.value });
  await reader.sh(`helm install pawl ${releasedCheckout.value}/docs/install/chart -n pawl -f pawl.yaml --wait --timeout 10m`);
  await connectFromShop(reader);
  const checkLedger = await startLedger(t, reader, [1, 1, 5]);
  const env = { ...(values["env"] as object), PAWL_CLUSTER_MAX_STATE_VERSION: lastRelease.number };
  await reader.follow("Upgrade", 0, { image: pawlImage.value, env });
  await reader.expect("kubectl -n pawl exec pawl-0 -- pawl cluster status", /pawl-0, pawl-1 and pawl-2 holds the data/);
  await reader.sh("helm rollback pawl -n pawl --wait --timeout 10m");
  await reader.voters(3);
  await reader.expect("kubectl -n pawl get pod pawl-0 -o jsonpath='{.spec.containers[0].image}'", (image) =>
    image.includes(releasedImage.value),
  );
  await checkLedger();
});

test("the earlier manifest moves to the chart", async (t) => {
  if (!requires(t, ...needs)) return;
  const reader = new Reader(t, "chart-earlier");
  await reader.createNamespace();
  const manifest = readFileSync(join(import.meta.dirname, "earlier-manifest.yaml"), "utf8");
  await reader.sh((manifest.match(/(?<=^# {3}).*/gm) ?? []).join("\n").replace("kubectl", "kubectl -n pawl"));
  const small = manifest.replace("cpu: 250m, memory: 512Mi", "cpu: 50m, memory: 64Mi").replace(/(?<=image: ).*/, pawlImage.value);
  await reader.sh("kubectl -n pawl apply -f -", small);
  const { cluster_id: id } = await reader.voters(3);
  await reader.follow("Move from the earlier manifest", 0);
  await reader.follow("Move from the earlier manifest", 1);
  assert.equal((await reader.voters(3)).cluster_id, id);
  await connectFromShop(reader);
});

test("the scheduler spreads members over zones, or over hosts that have no zone", async (t) => {
  if (!requires(t, ...needs)) return;
  t.after(() => reader.sh("kubectl delete nodes -l chart-trial"));
  const reader = new Reader(t, "chart-zones");
  await reader.createNamespace();
  await reader.sh("kubectl -n pawl create serviceaccount pawl-member");
  const create = (kind: string, fields: object): Promise<string> =>
    reader.sh("kubectl -n pawl create -f -", JSON.stringify({ apiVersion: "v1", kind, ...fields }));
  for (const pool of ["zones", "hosts"]) {
    // These nodes have no kubelet. Those that start with "a" are larger, so the scheduler would otherwise prefer them.
    for (const host of pool === "zones" ? ["a1", "a2", "a3", "b1", "c1"] : ["a4", "b4", "c4"]) {
      const zone = pool === "zones" && { "topology.kubernetes.io/zone": host[0] };
      const metadata = { name: host, labels: { "chart-trial": pool, "kubernetes.io/hostname": host, ...zone } };
      await create("Node", { metadata, status: { capacity: { cpu: host < "b" ? "64" : "1", memory: "8Gi", pods: "9" } } });
    }
    reader.edit({ nodeSelector: { "chart-trial": pool }, tolerations: [{ operator: "Exists" }] });
    const objects = parseAllDocuments(await reader.sh("helm template pawl docs/install/chart -f pawl.yaml"));
    const { metadata, spec } = objects.map((each) => each.toJS()).find((each) => each?.kind === "StatefulSet").spec.template;
    spec.volumes.push({ name: "data", emptyDir: {} });
    for (const name of ["x", "y", "z"]) await create("Pod", { metadata: { ...metadata, name }, spec });
    const hosts = await reader.expect("kubectl -n pawl get pods -o 'jsonpath={.items[*].spec.nodeName}'", /\w+ \w+ \w+/);
    await reader.sh("kubectl -n pawl delete pods x y z --force");
    assert.deepEqual(hosts.match(/[a-c]/g)?.sort(), ["a", "b", "c"], pool);
  }
});
