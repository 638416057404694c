// A Kubernetes CronJob becomes a container job. If the job would behave differently, the import rejects it or adds a note.

import assert from "node:assert/strict";
import { test } from "node:test";
import { normalizeJob } from "../../../src/cli/import/existing.ts";
import { checkOrder } from "../../../src/worker/container/payload.ts";
import { NOW_MS } from "../helpers.ts";
import { cronJob, onlyJob, onlyReason, read } from "./translated.ts";

const manifest = `apiVersion: batch/v1
kind: CronJob
metadata:
  name: report
  namespace: shop
  labels: {team: a}
spec:
  schedule: "0 9 */2 * 1"
  timeZone: Europe/Berlin
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 200
  suspend: yes
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 600
      template:
        spec:
          nodeSelector: {disktype: ssd, kubernetes.io/os: linux}
          imagePullSecrets: [{name: ghcr}]
          volumes: [{name: data, hostPath: {path: /srv}}]
          containers:
          - name: report
            image: busybox:1.28
            command: ["/bin/sh", "-c"]
            args: ["echo $(BOTH) $(date) $$HOME"]
            workingDir: /app
            env:
            - {name: WHO, value: me}
            - {name: BOTH, value: "$(WHO) and you"}
            - {name: KEY, valueFrom: {secretKeyRef: {name: db, key: password}}}
            volumeMounts: [{name: data, mountPath: /data, subPath: reports, readOnly: true}]
            resources: {limits: {cpu: 250m, memory: 1Gi}}
`;

test("everything that a container job can express is kept", () => {
  const { job, notes } = onlyJob(manifest);
  assert.deepEqual(job, {
    job_id: "shop.report",
    job_type: "container",
    schedule: { cron: "0 9 1-31/2 * 1", timezone: "Europe/Berlin", dst: { gap: "skip", overlap: "both" } },
    payload: {
      image: "busybox:1.28",
      entrypoint: ["/bin/sh", "-c"],
      command: ["echo me and you $(date) $HOME"],
      cwd: "/app",
      env: { WHO: "me", BOTH: "me and you", KEY: { $secret: "db.password" } },
      mounts: [{ source: "/srv/reports", target: "/data", read_only: true }],
      registry: { $secret: "ghcr" },
    },
    resources: { cpu: 0.25, memory_mb: 1024 },
    placement: { tags: ["disktype-ssd"] },
    overlap: "skip",
    retry: { max_attempts: 3, initial_delay: "PT10S", max_delay: "PT6M" },
    timeout: "PT600S",
    misfire: { policy: "fire_once_within", within: "PT200S" },
    lost_if_evicted: true,
    give_up_on_timeout: true,
    namespace: "shop",
    labels: { team: "a" },
    paused: true,
  });
  checkOrder(normalizeJob(JSON.stringify(job), NOW_MS).payload);
  for (const note of [/the Pawl secret db\.password/, /becomes the tag disktype-ssd/, /limits each attempt/]) assert.match(notes, note);
  assert.doesNotMatch(notes, /workingDir/);
});

test("an image alone is enough, and the defaults that kubectl prints add no notes", () => {
  const pod = { dnsPolicy: "ClusterFirst", restartPolicy: "OnFailure", securityContext: {}, terminationGracePeriodSeconds: 30 };
  const container = { resources: {}, imagePullPolicy: "IfNotPresent", terminationMessagePath: "/dev/termination-log" };
  const spec = { timeZone: "Etc/UTC", suspend: false, failedJobsHistoryLimit: 1 };
  const { job, notes } = onlyJob(cronJob(spec, { completions: 1, parallelism: 3 }, pod, container));
  assert.deepEqual([job["payload"], job["schedule"]], [{ image: "busybox:1.28" }, { cron: "0 9 * * *" }]);
  assert.match(notes, /^line 1: it runs in Docker or Podman[^\n]*$/);
});

test("behavior differences get a note", () => {
  const rows: readonly (readonly [object, RegExp])[] = [
    [cronJob({}, {}, { tolerations: [{ key: "a" }] }), /not imported: tolerations/],
    [cronJob({}, {}, {}, { image: "localhost:5000/tool" }), /pulls the image for every run/],
    [cronJob({}, {}, {}, { resources: { requests: { memory: "64Mi" } } }), /not imported: resources\.requests/],
  ];
  for (const [file, note] of rows) assert.match(onlyJob(file).notes, note);
  assert.deepEqual(onlyJob(cronJob({}, {}, { nodeName: "web1" })).job["placement"], { tags: ["node:web1"] });
  assert.match(JSON.stringify(onlyJob(cronJob(), "Asia/Tokyo").job["schedule"]), /Asia\/Tokyo/);
});

test("a change in work or placement is rejected", () => {
  const fromSecret = { name: "KEY", valueFrom: { secretKeyRef: { name: "s", key: "k" } } };
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{}] } } };
  const volumes = [{ name: "v", persistentVolumeClaim: { claimName: "c" } }];
  const rows: readonly (readonly [object, RegExp])[] = [
    [cronJob({}, { completions: 5, parallelism: 2 }), /each run has 5 pods \(completions: 5, parallelism: 2\)/],
    [cronJob({}, { podFailurePolicy: { rules: [{}] } }), /podFailurePolicy isn't supported/],
    [cronJob({}, {}, { serviceAccountName: "a", hostNetwork: true }), /can't honour serviceAccountName, hostNetwork/],
    [cronJob({}, {}, {}, { securityContext: { runAsUser: 7 } }), /can't honour securityContext/],
    [cronJob({}, { parallelism: 3 }), /each run has 3 pods \(parallelism: 3\)/],
    [cronJob({}, { parallelism: 0, completions: 1 }), /start no pods/],
    [cronJob({ schedule: "0 0 9 * * *" }), /Kubernetes expects 5 fields .* has 6/],
    [cronJob({ concurrencyPolicy: "forbid" }), /expected Allow, Forbid or Replace/],
    [cronJob({}, {}, { initContainers: [{ image: "a" }] }), /several containers/],
    [cronJob({}, {}, { affinity }), /nodeAffinity/],
    [cronJob({}, {}, { volumes }, { volumeMounts: [{ name: "v", mountPath: "/v" }] }), /volume v \(persistentVolumeClaim\)/],
    [cronJob({}, {}, {}, { envFrom: [{ secretRef: { name: "s" } }] }), /envFrom/],
    [cronJob({}, {}, {}, { env: [{ name: "A", valueFrom: { fieldRef: {} } }] }), /variable A comes from a fieldRef/],
    [cronJob({}, {}, {}, { env: [fromSecret], args: ["--key=$(KEY)"] }), /\$\(KEY\) puts a secret in a string/],
    [cronJob({}, {}, {}, { resources: { limits: { "nvidia.com/gpu": 1 } } }), /needs nvidia\.com\/gpu/],
    [{ apiVersion: "v1", kind: "Pod" }, /it is a Kubernetes Pod/],
  ];
  for (const [file, reason] of rows) assert.match(onlyReason(file), reason);
});

test("every entry of a list or of Helm's output is accounted for, by line", () => {
  const [good, bad] = [JSON.stringify(cronJob()), JSON.stringify(cronJob({}, { completions: 2 }))];
  const other = good.replace("report", "other");
  const list = read(`apiVersion: v1\nkind: List\nitems:\n- ${good}\n- ${bad}\n- ${good}\n- ${other}\n`);
  assert.deepEqual(
    [list.jobs.map(({ line }) => line), list.refused.map(({ line }) => line)],
    [
      [4, 7],
      [5, 6],
    ],
  );
  assert.match(list.refused[1]?.reason ?? "", /the job on line 4 has the same name/);
  assert.ok(list.notes.length > 0 && list.notes.every((note) => note.startsWith("lines 4, 7: ")));
  const helm = read(`---\n# Source: empty.yaml\n---\n${manifest}---\n`);
  assert.deepEqual([helm.jobs.map(({ line }) => line), helm.refused], [[4], []]);
});
