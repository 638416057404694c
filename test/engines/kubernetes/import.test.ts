// Imports a real CronJob, and checks that the pod started by Pawl sees the same environment as the CronJob's own pod. Then checks a pod
// template's restrictions against the real kubelet.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Client } from "../../../src/client/index.ts";
import { Pawl, TOKEN, layOut, program, until } from "../../support/processes.ts";
import { requires } from "../../support/requires.ts";
import { listed } from "../../support/listed.ts";
import { busyboxImage, kubeconfig, run } from "../engines.ts";

const WAIT_MS = 60_000;
const image = busyboxImage.value;
const namespace = `import-${randomUUID().slice(0, 8)}`;
const hostPath = `/run/${namespace}`;

const PROBE = `id; pwd; printf '<%s>' "$0" "$@"; echo
env | grep -v -e ^PAWL_ -e ^HOSTNAME= | sort
stat -L -c '%n %a %g' /keys/password /settings/region
grep '' /keys/password /settings/region /work/ready /var/run/secrets/kubernetes.io/serviceaccount/namespace
grep -e CapBnd -e NoNewPrivs /proc/self/status
cut -d ' ' -f 2,4 /proc/mounts | cut -d , -f 1 | sort`;

const cronJob = (name: string, argument: string): string => `
apiVersion: batch/v1
kind: CronJob
metadata: {name: ${name}}
spec:
  schedule: "0 0 29 2 *"
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        metadata: {labels: {team: "no"}}
        spec:
          restartPolicy: Never
          serviceAccountName: reporter
          terminationGracePeriodSeconds: 1
          securityContext: {runAsUser: 1234, runAsGroup: 2345, fsGroup: 3456}
          volumes:
          - {name: keys, secret: {secretName: db, defaultMode: 0440}}
          - {name: settings, configMap: {name: settings}}
          - {name: work, emptyDir: {}}
          initContainers:
          - {name: prepare, image: ${image}, command: [sh, -c, "echo yes > /w/ready"], volumeMounts: [{name: work, mountPath: /w}]}
          - {name: sidecar, image: ${image}, command: [sleep, "600"], restartPolicy: Always}
          containers:
          - name: job
            image: ${image}
            command: [sh, -c, ${JSON.stringify(PROBE)}]
            args: ["${argument}", "$$$$", "$(echo $$)"]
            workingDir: /work
            envFrom: [{prefix: app_, configMapRef: {name: settings}}]
            env:
            - {name: KEY, valueFrom: {secretKeyRef: {name: db, key: password}}}
            - {name: URL, value: "db://$(KEY)@$(app_region)"}
            - {name: ACCOUNT, valueFrom: {fieldRef: {fieldPath: spec.serviceAccountName}}}
            - {name: TEAM, valueFrom: {fieldRef: {fieldPath: "metadata.labels['team']"}}}
            - {name: MEMORY, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
            resources: {limits: {memory: 100M}, requests: {memory: 10M}}
            securityContext: {readOnlyRootFilesystem: yes, allowPrivilegeEscalation: no, capabilities: {drop: [ALL]}}
            volumeMounts: [{name: keys, mountPath: /keys}, {name: settings, mountPath: /settings}, {name: work, mountPath: /work}]`;

const MANIFESTS = [
  `apiVersion: v1\nkind: Namespace\nmetadata: {name: ${namespace}}`,
  "{apiVersion: v1, kind: ServiceAccount, metadata: {name: reporter}}",
  "{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: hunter2}}",
  "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {region: north}}",
  cronJob("literal", "$$(KEY)"),
  cronJob("expanded", "$(KEY)"),
];

const HOST_TEMPLATE = `
  host: &host {namespaces: [${namespace}], images: [${image}], host_paths: [${hostPath}/allowed], users: ["7:8"],
    pod: {metadata: {namespace: ${namespace}}}}`;
/** Copies of the `host` template. They push the number of templates above the limit on an ordinary worker's tags. */
const COPIES = Array.from({ length: 400 }, (_, at) => `\n  copy-${at}: *host`).join("");

function kubectl(line: string, input = ""): Promise<string> {
  return run("kubectl", ["-n", namespace, ...line.split(" ")], input === "" ? {} : { input });
}

async function ownOutput(name: string): Promise<string> {
  await kubectl(`create job ${name} --from cronjob/${name}`);
  await kubectl(`wait job/${name} --for condition=Complete --timeout 300s`);
  return kubectl(`logs job/${name} -c job`);
}

/** Runs a job, and returns its output, or its record if it failed. */
async function outputOf(client: Client, jobId: string): Promise<string> {
  return outputOfRun(client, (await client.jobs.trigger(jobId)).execution_id ?? "");
}

async function outputOfRun(client: Client, id: string): Promise<string> {
  const ended = await until(`${id} ends`, WAIT_MS, async () => {
    const execution = await client.executions.get(id);
    return (execution.status === "completed" || execution.status === "failed") && execution;
  });
  if (ended.status === "failed") return JSON.stringify(ended);
  return (await client.executions.logs(id))
    .map(({ text }) => text)
    .join("")
    .trim();
}

/**
 * Checks that the container can't see the registry credentials, even though they are in the same Kubernetes Secret as its environment
 * variables and the details of its upstream runs.
 */
async function checkSecret(client: Client): Promise<void> {
  const command = ["sh", "-c", "echo $(id -u):$(id -g) $(ls /.pawl) $(env | grep -c hunter2) $(cat $PAWL_UPSTREAM_FILE)"];
  const payload = { image, template: "host", user: "7:8", registry: { $secret: "login" }, memory_mb: 64, command };
  await client.jobs.submit({ job_id: "first", job_type: "noop", namespace, schedule_time: "2040-01-01T00:00:00Z" });
  await client.jobs.submit({ job_id: "second", job_type: "container", namespace, depends_on: [{ job_id: "first" }], payload });
  await client.jobs.update("first", { schedule_time: new Date() });
  const second = await until("it starts", WAIT_MS, async () => (await listed(client.executions, { job_id: "second" }))[0]);
  assert.match(await outputOfRun(client, second.execution_id ?? ""), /^7:8 upstream 0 \[\{"job_id":"first"/);
}

async function checkLimits(client: Client): Promise<void> {
  const add = async (id: string, source: string, script: string, own = namespace): Promise<string> => {
    const payload = {
      image,
      template: "host",
      command: ["sh", "-c", script],
      env: { A: "$(PAWL_ATTEMPT)" },
      mounts: [{ source, target: "/m" }],
    };
    const schedule = { cron: "0 0 29 2 *" };
    await client.jobs.submit({ job_id: id, job_type: "container", namespace: own, schedule, retry: { max_attempts: 1 }, payload });
    return id;
  };
  const script = `ln -s ${hostPath} /m/up; test -e /var/run/secrets || echo "no token, $A"`;
  assert.equal(await outputOf(client, await add("link", `${hostPath}/allowed`, script)), "no token, $(PAWL_ATTEMPT)");
  assert.match(await outputOf(client, await add("dots", `${hostPath}/allowed/..`, "true")), /allows only/);
  assert.match(
    await outputOf(client, await add("stranger", `${hostPath}/allowed`, "true", "other")),
    /doesn't allow jobs in the namespace/,
  );
  await client.jobs.submit({ job_id: "plain", job_type: "container", payload: { image } });
  await until("it waits", WAIT_MS, async () => /names no pod template/.test(JSON.stringify(await client.jobs.why("plain"))));
  const { execution_id: id } = await client.jobs.trigger(await add("follow", `${hostPath}/allowed/up`, "true"));
  await until("the kubelet refuses the symlink", WAIT_MS, async () => /subPath/.test(JSON.stringify(await client.jobs.why("follow"))));
  await client.executions.cancel(id ?? "");
}

test("an imported CronJob sees what its own pod sees, and other jobs stay within their template", async (t) => {
  if (!requires(t, kubeconfig, busyboxImage)) return;
  let stopWorker = async (): Promise<unknown> => undefined;
  t.after(async () => {
    await stopWorker();
    await kubectl(`delete namespace ${namespace} --wait=false`);
  });
  const {
    nodes: [node = assert.fail()],
    folder,
    client,
  } = await layOut(t, ["a"]);
  const env = { PAWL_SERVER: node.api, PAWL_TOKEN: TOKEN };
  const pawl = (args: readonly string[], input = ""): Promise<string> =>
    run(program[0] ?? "", [...program.slice(1), ...args], { env, input });
  node.start();
  await kubectl("apply -f -", MANIFESTS.join("\n---\n"));
  const exported = await kubectl("get cronjobs -o yaml");
  const file = join(folder, "templates.yaml");
  writeFileSync(file, (await pawl(["job", "import", "-", "--print-templates"], exported)) + HOST_TEMPLATE + COPIES);
  await node.ready();
  const flags = ["--kubeconfig", kubeconfig.value, "--kubernetes-templates", file, "--kubernetes-pool", namespace];
  const worker = new Pawl(["worker", "--join", node.api, "--kubernetes", "--slots", "4", ...flags], env);
  stopWorker = () => worker.kill("SIGKILL").then(() => pawl(["worker", "remove-pods", ...flags]));
  await until("the worker attaches", WAIT_MS, async () => {
    assert.ok(worker.isRunning, worker.tail);
    return (await client.nodes.list()).some(({ types }) => types?.includes("container"));
  });

  assert.equal(await pawl(["job", "import", "-"], exported), "submitted 2");
  assert.equal(await pawl(["job", "import", "-"], await kubectl("get cronjobs -o json")), "submitted 0, unchanged 2");
  await pawl(["secret", "set", "login", "--namespace", namespace], "me:hunter2");
  const compare = async (name: string, argument: string): Promise<void> => {
    const [own, imported] = await Promise.all([ownOutput(name), outputOf(client, `${namespace}.${name}`)]);
    assert.equal(imported, own);
    for (const part of [argument, "ACCOUNT=reporter", "URL=db://hunter2@north", "password 440 3456"]) assert.ok(own.includes(part), own);
  };
  await Promise.all([compare("literal", "<$(KEY)><$$>"), compare("expanded", "<hunter2><$$>"), checkLimits(client), checkSecret(client)]);
});
