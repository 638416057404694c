// Tests importing a CronJob as a Pawl job plus a pod template. Together, they must produce the same pod as the CronJob did.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { readDocuments } from "../../../src/cli/import/documents/documents.ts";
import type { ImportedFile } from "../../../src/cli/import/imported-jobs.ts";
import { enginesIn } from "../../../src/cli/import/pod-templates.ts";
import { unguardedIn } from "../../../src/cli/import/options.ts";
import { parseTemplates } from "../../../src/kubernetes/templates.ts";
import { NOW_MS, ranWith, type Ran } from "../helpers.ts";
import { cronJob, onlyJob, onlyReason } from "./translated.ts";

function asPods(content: object): ImportedFile {
  return readDocuments(JSON.stringify(content), "f", { serverZone: "UTC", prefix: "", nowMs: NOW_MS, engineOf: () => "kubernetes" });
}

function printed(input: string, ...flags: string[]): Promise<Ran> {
  return ranWith(["job", "import", "-", "--print-templates", ...flags], { input });
}

test("the job gets the image and command, and the template gets the rest", () => {
  const pod = { serviceAccountName: "a", volumes: [{ name: "v", hostPath: { path: "/v" } }], initContainers: [{ name: "i", image: "i" }] };
  const container = {
    env: [{ name: "A", valueFrom: { configMapKeyRef: { name: "c", key: "k" } } }],
    resources: { limits: { "a.b/gpu": 1 } },
  };
  const command = { command: ["sh", "-c"], args: ["echo $$(A) $(echo $$)"] };
  const { jobs, templates, notes } = asPods(cronJob({}, {}, { ...pod, restartPolicy: "OnFailure" }, { ...container, ...command }));
  const payload = { image: "busybox:1.28", entrypoint: ["sh", "-c"], command: ["echo $(A) $(echo $$)"], template: "default.report" };
  assert.deepEqual(jobs[0]?.job, { ...onlyJob(cronJob(), "UTC").job, payload });
  const spec = { ...pod, containers: [{ name: "c", image: "busybox:1.28", ...container }] };
  assert.deepEqual(templates, { "default.report": { namespaces: ["default"], pod: { metadata: { namespace: "default" }, spec } } });
  assert.match(notes.join("\n"), /both it and the job will run.*each attempt a new pod.*access to the node: hostPath/s);
});

test("a command that Kubernetes may expand stays in the template", () => {
  const rows = [{ env: [{ name: "A" }], args: ["$(A)"] }, { envFrom: [{}], args: ["$(b)"] }, { args: ["$(DB_SERVICE_HOST)"] }];
  for (const container of rows) {
    const { jobs, templates } = asPods(cronJob({}, {}, {}, container));
    assert.deepEqual(jobs[0]?.job.payload, { image: "busybox:1.28", template: "default.report" });
    assert.ok(JSON.stringify(templates).includes(JSON.stringify(container.args)));
  }
});

test("all obstacles are named at once, for pods and for Docker", () => {
  const env = [{ name: "JOB", valueFrom: { fieldRef: { fieldPath: "metadata.labels['job-name']" } } }];
  const pod = { containers: [{ name: "a", image: "a", env, envFrom: [{}] }, { name: "b" }], schedulingGates: [{ name: "g" }] };
  const file = cronJob({ schedule: "* *" }, { completions: 2, completionMode: "Indexed", podFailurePolicy: { rules: [] } }, pod);
  const { refused, templates } = asPods(file);
  assert.match(
    refused[0]?.reason ?? "",
    /2 pods.*5 fields.*several containers.*podFailurePolicy.*Indexed.*job-name.*\(7\).*schedulingGates/,
  );
  assert.equal(templates, undefined);
  const mistyped = { ...cronJob({}, {}, { terminationGracePeriodSeconds: "30" }), metadata: { name: "größe" } };
  assert.match(asPods(mistyped).refused[0]?.reason ?? "", /GracePeriodSeconds: expected an integer.*metadata\.name: expected/);
  assert.match(
    onlyReason(file),
    /2 pods.*5 fields.*several containers.*envFrom.*schedulingGates.*fieldRef; write its value instead.*podFailurePolicy/,
  );
  assert.match(onlyReason(cronJob({}, {}, {}, { envFrom: [{}] })), /--print-templates$/);
});

test("printed templates mean the same to Kubernetes, Helm and a worker", async () => {
  const volumes = [{ name: "v", secret: { defaultMode: "<0440>", optional: "<yes>" } }];
  const env = ["no", "0440", "1:30", "2026-01-01", "1_000", "a\n b\n"].map((value, at) => ({ name: `V${at}`, value }));
  const input = JSON.stringify(cronJob({}, {}, { volumes, nodeName: "web1" }, { env })).replace(/"<(\w+)>"/g, "$1");
  const { code, stdout } = await printed(input, "--namespace", "shop");
  const { spec, namespaces } = parseTemplates(stdout, "f").get("default.report") ?? assert.fail(stdout);
  assert.deepEqual([code, namespaces, spec.containers[0].env, spec["serviceAccountName"]], [0, ["shop"], env, "default"]);
  assert.deepEqual(spec.volumes, [{ name: "v", secret: { defaultMode: 0o440, optional: true } }]);
  assert.match(JSON.stringify(spec["affinity"]), /"metadata.name".*\["web1"\]/);
  assert.deepEqual(parse(stdout, { version: "1.1" }), parse(stdout));
});

test("long names stay distinct, and a refused CronJob doesn't hold back the others", async () => {
  const long = ["a", "b"].map((end) => ({ ...cronJob(), metadata: { namespace: "n".repeat(63), name: end } }));
  const { code, stdout, stderr } = await printed(JSON.stringify([...long, cronJob({}, { parallelism: 2 })]));
  assert.deepEqual([code, parseTemplates(stdout, "f").size], [1, 2]);
  assert.match(stderr, /report: each run has 2 pods/);
  assert.match((await printed("* * * * * true\n")).stderr, /found no CronJob/);
});

test("a CronJob runs as a pod if a worker has its template, or if its job already uses it", async () => {
  const engine = async (nodeTags: readonly string[][], tags: readonly string[] = []): Promise<string | undefined> => {
    const nodes = { list: async () => nodeTags.map((each) => ({ tags: each, types: ["container"] })) };
    const jobs = { find: async () => new Map([["a", { placement: { tags } }]]) };
    return (await enginesIn({ nodes, jobs }, ["a"]))?.("shop.a", "a");
  };
  assert.equal(await engine([[]]), undefined);
  assert.equal(await engine([[], ["template:shop.a"]]), "kubernetes");
  assert.equal(await engine([[]], ["template:shop.a"]), "kubernetes");
  assert.equal(await engine([[], ["template:default"]]), "docker");
  assert.equal(await engine([["template:default"]]), "none");
});

test("a CronJob gets its safeguards, unless its job exists without them", async () => {
  const file = JSON.stringify(cronJob({ startingDeadlineSeconds: 9 }, { backoffLimit: 0, activeDeadlineSeconds: 9 }));
  const imported = async (existing?: Record<string, unknown>): Promise<unknown[]> => {
    const cluster = { jobs: { find: async () => new Map(existing && [["report", existing]]) } };
    const whyUnguarded = await unguardedIn(cluster, ["report"], "update it");
    const { jobs, notes } = readDocuments(file, "f", { serverZone: "UTC", prefix: "", nowMs: NOW_MS, whyUnguarded });
    const { job } = jobs[0] ?? assert.fail();
    const remedy = /to change that, (.*)/.exec(notes.join("\n"))?.[1];
    return [job.misfire?.policy, job.delivery, job.lost_if_evicted, job.give_up_on_timeout, remedy].filter(Boolean);
  };
  const guarded = ["fire_once_within", "at_most_once", true, true];
  assert.deepEqual(await imported(), guarded);
  assert.deepEqual(await imported({ lost_if_evicted: true }), guarded);
  assert.deepEqual(await imported({}), ["skip", "update it"]);
});
