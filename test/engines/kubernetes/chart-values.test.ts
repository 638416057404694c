// Checks what the chart renders. This needs Helm, but no Kubernetes.

import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isCollection, parse, parseAllDocuments } from "yaml";
import { chart, manifestFile, renderManifest } from "../../docs/chart.ts";
import { temporaryFolder } from "../../support/processes.ts";
import { installed, requires } from "../../support/requires.ts";
import { run } from "../engines.ts";
import { valuesIn, type Values } from "./chart-page.ts";

const helm = installed("helm");
const POD = "spec.template.spec";
const everyKind = { ...valuesIn("Add workers"), ...valuesIn("Add workers", 1), workers: { enabled: true }, argoCD: true };
const owners = [
  "StatefulSet/pawl",
  "Job/pawl-setup",
  "Job/pawl-uninstall",
  ...["worker", "worker-gpu", "pod-worker"].map((name) => `Deployment/pawl-${name}`),
];

function textOf(values: Values, from = chart): Promise<string> {
  return run("helm", ["template", "pawl", from, "-n", "own", "-f", "-"], { input: JSON.stringify({ image: "x", ...values }) });
}

/** Returns a function that reads a field of a rendered object. */
async function objectsOf(values: Values): Promise<(object: string, path: string) => unknown> {
  const documents = parseAllDocuments(await textOf(values));
  assert.deepEqual(
    documents.flatMap(({ errors }) => errors),
    [],
  );
  const byName = new Map(documents.map((each) => [[each.get("kind"), each.getIn(["metadata", "name"])].join("/"), each]));
  return (object, path) => {
    const value = byName.get(object)?.getIn(path.split("."));
    return isCollection(value) ? value.toJSON() : value;
  };
}

test("the chart renders the manifest, refuses unsafe values, and gives kubectl no uninstall hook", async (t) => {
  if (!requires(t, helm)) return;
  assert.equal(renderManifest(), readFileSync(manifestFile, "utf8"));
  const render = (values: string): Promise<string> => run("helm", ["template", "pawl", chart, "-n", "own", "--set", `image=x,${values}`]);
  await assert.rejects(render("members=4"), /members/);
  await assert.rejects(render("templates.a.pod.metadata.namespace=own"), /Pawl's own namespace/);
  await assert.rejects(render("workerGroups.a.nodeSelecter.a=b"), /nodeSelecter/);
  await assert.rejects(render("env.PAWL_NODE_GRACE_SECONDS=600"), /set graceSeconds/);
  const text = await render("templates.a.pod.metadata.namespace=jobs,monitoring.serviceMonitor=true,monitoring.rules=true");
  assert.doesNotMatch(text, /uninstall|kind: (Secret|ClusterRole)/);
  const byKind = new Map(parseAllDocuments(text).map((each) => [each.get("kind"), each]));
  assert.equal(byKind.get("PrometheusRule")?.getIn(["spec", "groups", 0, "name"]), "pawl");
  assert.equal(byKind.get("ServiceMonitor")?.getIn(["spec", "endpoints", 0, "port"]), "api");
});

test("pod values reach every kind of pod, unless it has its own", async (t) => {
  if (!requires(t, helm)) return;
  const labels = { commonLabels: { team: "ops" }, podLabels: { app: "other" }, podAnnotations: { mesh: "on" } };
  const security = { openShift: true, podSecurityContext: { fsGroup: 1_000_660_000 }, securityContext: { readOnlyRootFilesystem: false } };
  const placement = { priorityClassName: "high", nodeSelector: { disk: "ssd" }, setup: { nodeSelector: {} } };
  const at = await objectsOf({ ...everyKind, ...labels, ...security, ...placement });
  for (const owner of owners) {
    assert.deepEqual(at(owner, "spec.template.metadata.labels"), { app: owner.split("/")[1], team: "ops" });
    assert.equal(at(owner, "spec.template.metadata.annotations.mesh"), "on");
    const paths = ["priorityClassName", "securityContext.runAsUser", "securityContext.fsGroup", "securityContext.runAsNonRoot"];
    assert.deepEqual(
      paths.map((path) => at(owner, `${POD}.${path}`)),
      ["high", undefined, 1_000_660_000, true],
    );
    assert.equal(at(owner, `${POD}.containers.0.securityContext.readOnlyRootFilesystem`), false);
  }
  const ssd = placement.nodeSelector;
  assert.deepEqual(
    owners.map((owner) => at(owner, `${POD}.nodeSelector`)),
    [ssd, undefined, undefined, ssd, { pool: "gpu" }, ssd],
  );
  assert.equal(at("Deployment/pawl-worker-reports", `${POD}.serviceAccountName`), "reports");
  assert.equal(at("Deployment/pawl-worker-gpu", `${POD}.terminationGracePeriodSeconds`), 635);
});

test("the members' placement, environment and grace period can be changed", async (t) => {
  if (!requires(t, helm)) return;
  const valueFrom = { secretKeyRef: { name: "a", key: "b" } };
  const env = { PAWL_API_LISTEN: "[::]:7500", PASSWORD: { valueFrom } };
  const at = await objectsOf({ ...everyKind, ...valuesIn("Fit your cluster"), affinity: { nodeAffinity: {} }, env, graceSeconds: 0 });
  const member = (path: string): unknown => at("StatefulSet/pawl", `${POD}.${path}`);
  assert.match(JSON.stringify(member("affinity")), /nodeAffinity.*preferred.*topology.kubernetes.io\/zone/);
  assert.match(JSON.stringify(member("topologySpreadConstraints")), /"app":"pawl".*DoNotSchedule/);
  assert.equal(at("Job/pawl-setup", `${POD}.affinity`), undefined);
  assert.deepEqual(
    (member("containers.0.env") as { name: string }[]).filter(({ name }) => /API_LISTEN|PASSWORD|GRACE/.test(name)),
    [
      { name: "PAWL_NODE_GRACE_SECONDS", value: "0" },
      { name: "PASSWORD", valueFrom },
      { name: "PAWL_API_LISTEN", value: "[::]:7500" },
    ],
  );
});

test("existing accounts and Secrets are used, and the network lets the chart's own pods in", async (t) => {
  if (!requires(t, helm)) return;
  const network = { ingress: { enabled: true, host: "pawl.example.com" }, networkPolicy: { enabled: true } };
  const own = { existingSecret: "vault", podWorkers: { serviceAccount: { create: false, name: "ours" } } };
  const values = { ...everyKind, ...network, ...own, monitoring: { serviceMonitor: true } };
  assert.doesNotMatch(await textOf(values), /secretName: pawl$|secret: { name: pawl,|Account(, n|N)ame: pawl-pod-worker|^ +name: ours/m);
  const at = await objectsOf(values);
  assert.equal(at("Ingress/pawl", "spec.rules.0.http.paths.0.backend.service.name"), "pawl-api");
  const apps = at("NetworkPolicy/pawl", "spec.ingress.1.from.0.podSelector.matchExpressions.0.values");
  assert.deepEqual(apps, ["pawl", "pawl-setup", "pawl-pod-worker", "pawl-worker", "pawl-worker-gpu", "pawl-worker-reports"]);
});

test("for Argo CD, both Jobs are hooks, and nothing expires", async (t) => {
  if (!requires(t, helm)) return;
  const at = await objectsOf(everyKind);
  const hookOf = (object: string): unknown => (at(object, "metadata.annotations") as Values)["argocd.argoproj.io/hook"];
  assert.deepEqual(["Job/pawl-setup", "Job/pawl-uninstall", "Role/pawl-uninstall"].map(hookOf), ["Sync", "PreDelete", "PreDelete"]);
  assert.equal(at("Job/pawl-setup", "spec.ttlSecondsAfterFinished"), undefined);
});

test("with only the values that 0.4.0 had, as under --reuse-values, the chart renders the same", async (t) => {
  if (!requires(t, helm)) return;
  const copy = temporaryFolder(t);
  cpSync(chart, copy, { recursive: true });
  const all = parse(readFileSync(join(chart, "values.yaml"), "utf8")) as Values;
  const released = "members clusterName storage env resources service hosts clusterDomain workers podWorkers monitoring".split(" ");
  writeFileSync(join(copy, "values.yaml"), JSON.stringify(Object.fromEntries(released.map((key) => [key, all[key]]))));
  assert.equal(await textOf(everyKind, copy), await textOf(everyKind));
});

test("a preferred anti-affinity is added to that for zones", async (t) => {
  if (!requires(t, helm)) return;
  const preferredDuringSchedulingIgnoredDuringExecution = [{ weight: 1, podAffinityTerm: { topologyKey: "rack" } }];
  const at = await objectsOf({ affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution } } });
  assert.match(JSON.stringify(at("StatefulSet/pawl", `${POD}.affinity`)), /kubernetes.io\/zone.*"rack"/);
});

test("fullnameOverride renders what a release of that name would", async (t) => {
  if (!requires(t, helm)) return;
  const input = JSON.stringify({ image: "x", ...everyKind, fullnameOverride: "pawl" });
  assert.equal(await run("helm", ["template", "shop", chart, "-n", "own", "-f", "-"], { input }), await textOf(everyKind));
});
