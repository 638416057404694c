// Runs the steps in docs/kubernetes.md on real Kubernetes. A full run consumes 13 persistent volumes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { parseAllDocuments } from "yaml";
import { chart, manifestFile, renderManifest } from "../../docs/chart.ts";
import { installed, requires } from "../../support/requires.ts";
import { busyboxImage, kubeconfig, pawlImage, run } from "../engines.ts";
import { Reader } from "./chart-page.ts";

const LEDGER_JOBS = ["a", "b", "c"];
/**
 * An HTTP server that records each request in a ledger file. It takes a second to respond, so that runs are in progress whenever a Pawl pod
 * is stopped.
 */
const LEDGER = `mkdir -p /www/cgi-bin; cat > /www/cgi-bin/run <<'END'
#!/bin/sh
echo "$HTTP_PAWL_JOB_ID $HTTP_PAWL_SCHEDULED_AT" >> /www/ledger
sleep 1
printf 'Content-Length: 0\\r\\n\\r\\n'
END
chmod +x /www/cgi-bin/run; exec httpd -f -p 8080 -h /www`;

async function startInShop(reader: Reader, name: string, container: object): Promise<void> {
  const containers = [{ name, volumeMounts: [{ name: "pawl", mountPath: "/pawl" }], ...container }];
  const volumes = [{ name: "pawl", secret: { secretName: "pawl" } }];
  const spec = { restartPolicy: "OnFailure", terminationGracePeriodSeconds: 1, containers, volumes };
  await reader.sh("kubectl -n shop create -f -", JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata: { name }, spec }));
}

async function connectFromShop(reader: Reader): Promise<void> {
  await reader.sh(`kubectl create namespace ${reader.namespace}-shop`);
  await reader.follow("Connect");
  await reader.expect("kubectl -n shop get serviceaccount default", /default/);
  const connection = `--server https://pawl-api.${reader.namespace}.svc:7500 --token-file /pawl/token --ca-file /pawl/ca.pem`;
  const args = `job add --id order --namespace shop --type noop --every 1h ${connection}`.split(" ");
  await startInShop(reader, "client", { image: pawlImage.value, args });
  await reader.expect("kubectl -n shop logs client", /order/);
  assert.match(await reader.pawl("job ls"), /order/);
}

async function startLedger(reader: Reader): Promise<void> {
  const readinessProbe = { tcpSocket: { port: 8080 }, periodSeconds: 1 };
  // Reserve CPU for the ledger pod. Otherwise it is starved on a busy Kubernetes node, and calls to it time out. Pawl would then retry
  // those calls, and the retries would look like duplicate runs.
  const resources = { requests: { cpu: "250m" } };
  await startInShop(reader, "ledger", { image: busyboxImage.value, command: ["sh", "-c", LEDGER], readinessProbe, resources });
  await reader.expect("kubectl -n shop get pod ledger", /1\/1/);
  const url = `http://${await reader.sh("kubectl -n shop get pod ledger -o 'jsonpath={.status.podIP}'")}:8080/cgi-bin/run`;
  for (const id of LEDGER_JOBS) {
    await reader.pawl(`job add --id ${id} --every 1s --overlap allow --misfire fire_all --url ${url}`);
  }
}

/** Checks that each job called the ledger server exactly once for every second from `fromMs` until now. */
async function checkLedger(t: TestContext, reader: Reader, fromMs: number): Promise<void> {
  const to = new Date().toISOString();
  const first = Math.ceil(fromMs / 1000) + 1;
  const seconds = Array.from({ length: Math.ceil(Date.now() / 1000) - first }, (_, at) => first + at);
  const due = LEDGER_JOBS.flatMap((id) => seconds.map((second) => `${id} ${new Date(second * 1000).toISOString().slice(0, 19)}`));
  await reader.expect("kubectl -n shop exec ledger -- cat /www/ledger", (text) => due.every((each) => text.includes(each)));
  // Wait for all runs in this period to end, because an unfinished run could still make a duplicate call.
  const list = `kubectl -n pawl exec pawl-0 -- pawl execution ls --json --type http --to ${to}`;
  for (const status of ["running", "queued"]) await reader.expect(`${list} --status ${status}`, (text) => !text.includes("job_id"));
  const lines = (await reader.sh("kubectl -n shop exec ledger -- cat /www/ledger")).split("\n");
  assert.deepEqual(
    lines.filter((line, at) => lines.indexOf(line) !== at),
    [],
  );
  t.diagnostic(`${lines.length} runs, each exactly once`);
}

async function changeUnderLoad(t: TestContext, reader: Reader): Promise<void> {
  await startLedger(reader);
  const fromMs = Date.now();
  await reader.pawl("job add --id long --timeout 1h --image busybox -- sh -c 'trap exit TERM; sleep 3600 & wait'");
  const runningPods = "kubectl -n pawl-jobs get pods --field-selector status.phase=Running -o 'jsonpath={.items[*].metadata.uid}'";
  const before = [(await reader.voters(3)).cluster_id, await reader.secrets(), await reader.expect(runningPods, /^\S+$/)];
  await reader.follow("Upgrade");
  await reader.follow("Scale", 0);
  await reader.voters(5);
  await reader.expect("kubectl -n pawl exec pawl-0 -- pawl cluster transfer pawl-4", /pawl-4 is the leader/);
  await reader.follow("Scale", 1);
  await reader.voters(3);
  await reader.follow("Replace a lost volume");
  await reader.expect("kubectl -n pawl logs pawl-0 -c prepare", /joins as a learner/);
  assert.deepEqual([(await reader.voters(3)).cluster_id, await reader.secrets(), await reader.sh(runningPods)], before);
  await checkLedger(t, reader, fromMs);
}

async function installToUninstall(t: TestContext): Promise<void> {
  const reader = new Reader(t, "chart");
  await reader.createNamespace();
  const allowed = ["env.PAWL", "workers.env.PAWL_WORKER"].map((prefix) => `${prefix}_HTTP_ALLOW_ADDRESSES=10.0.0.0/8`);
  // Give these pods more CPU than in the other tests, because a node loses its runs if it is starved for longer than its lease.
  const cpu = ["resources.requests.cpu=200m", "workers.resources.requests.cpu=150m"];
  await reader.follow("Install", 0, ...allowed, ...cpu, "workers.replicas=1", "podWorkers.replicas=1");
  await connectFromShop(reader);
  await reader.follow("Add workers", 0, "workers.enabled=true");
  await reader.pawl("job wait hello --timeout 5m");
  assert.match(await reader.pawl("job logs hello"), /^hello$/m);
  const mayCreate = "kubectl -n pawl auth can-i create pods --as system:serviceaccount:chart:pawl-pod-worker || true";
  assert.equal(await reader.sh(mayCreate), "no");
  await changeUnderLoad(t, reader);
  await reader.follow("Uninstall", 0);
  await reader.expect("kubectl -n pawl-jobs get pods,roles -o name", /^$/);
  await reader.follow("Uninstall", 1);
  assert.equal(await reader.sh("kubectl -n pawl get pvc,secrets -o name"), "");
}

async function moveAndRecover(t: TestContext): Promise<void> {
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

  await reader.expect("kubectl -n pawl exec pawl-2 -- pawl job ls", /order/);
  await reader.sh("kubectl -n pawl delete pvc/data-pawl-{0,1} pod/pawl-{0,1}");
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
  assert.match(await reader.pawl("job ls"), /order/);
}

async function applyAndRestore(t: TestContext): Promise<void> {
  const reader = new Reader(t, "chart-plain");
  await reader.createNamespace();
  await reader.follow("Without Helm");
  await reader.voters(1);
  const secrets = await reader.secrets();
  await reader.sh("helm template pawl docs/install/chart -n pawl --set image=registry.example.com/pawl:1,members=1 | kubectl apply -f -");
  await reader.expect("kubectl -n pawl get jobs", /pawl-setup-\w+ +Complete/);
  assert.equal(await reader.secrets(), secrets);
  await reader.pawl("job add --id saved --type noop --every 1h");
  await reader.follow("Back up and restore", 0);
  await reader.follow("Back up and restore", 1);
  await reader.expect("kubectl -n pawl exec pawl-0 -- pawl job ls", /saved/);
}

test("the Kubernetes page works as written", { concurrency: 2 }, async (t) => {
  if (!requires(t, kubeconfig, pawlImage, busyboxImage, installed("helm"))) return;
  await Promise.all([
    t.test("an upgrade, scaling and a lost volume lose and repeat no run", installToUninstall),
    t.test("the earlier manifest moves to the chart, and two lost volumes wait for a recovery", moveAndRecover),
    t.test("a plain manifest keeps its secrets, and restores a backup", applyAndRestore),
  ]);
});

test("the chart renders the manifest, refuses unsafe values, and gives kubectl no uninstall hook", async (t) => {
  if (!requires(t, installed("helm"))) return;
  assert.equal(renderManifest(), readFileSync(manifestFile, "utf8"));
  const render = (values: string): Promise<string> => run("helm", ["template", "pawl", chart, "-n", "own", "--set", `image=x,${values}`]);
  await assert.rejects(render("members=4"), /members/);
  await assert.rejects(render("templates.a.pod.metadata.namespace=own"), /Pawl's own namespace/);
  const text = await render("templates.a.pod.metadata.namespace=jobs,monitoring.serviceMonitor=true,monitoring.rules=true");
  assert.doesNotMatch(text, /remove-pods|kind: (Secret|ClusterRole)/);
  const byKind = new Map(parseAllDocuments(text).map((each) => [each.get("kind"), each]));
  assert.equal(byKind.get("PrometheusRule")?.getIn(["spec", "groups", 0, "name"]), "pawl");
  assert.equal(byKind.get("ServiceMonitor")?.getIn(["spec", "endpoints", 0, "port"]), "api");
});
