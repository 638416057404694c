// Tests that all problems in a pod templates file are reported together, and that no job gets more than its template allows.

import assert from "node:assert/strict";
import { posix } from "node:path";
import { test } from "node:test";
import { unlessRefused } from "../../src/base/fallbacks.ts";
import { parseContainerSpec } from "../../src/worker/container/payload.ts";
import type { RunContext } from "../../src/worker/executor.ts";
import { planPod } from "../../src/worker/kubernetes/create.ts";
import { parseTemplates, templateFor } from "../../src/kubernetes/templates.ts";
import { sized } from "../support/depth.ts";
import fc from "../support/fc.ts";
import { contextOf } from "./fixtures.ts";

type Container = {
  image: string;
  command?: string[];
  args?: string[];
  workingDir?: string;
  env: { name: string; value?: string; valueFrom?: { secretKeyRef: { name: string; key: string } } }[];
  volumeMounts: { name: string; mountPath: string; subPath: string }[];
  resources: Record<"limits" | "requests", { cpu: string; memory: string }>;
  securityContext: { runAsUser: number; runAsGroup?: number };
};
type Pod = { metadata: object; spec: Record<string, unknown> & { containers: [Container, ...object[]]; volumes: object[] } };
type Secret = { type: string; metadata: { ownerReferences: object[] }; data: Record<string, string> };

const FILE = `templates:
  default:
    namespaces: [shop]
    images: ["ghcr.io/acme/*", "tool:*"]
    host_paths: [/srv/data/in, /srv/data/]
    users: ["1000", "1001:1002"]
    pod:
      metadata: {namespace: jobs, labels: {team: shop}}
      spec:
        activeDeadlineSeconds: 100
        volumes: [{name: shared, emptyDir: {}}, {name: keys, secret: {secretName: proxy, defaultMode: 0400}}]
        containers:
        - name: job
          env: [{name: MODE, value: $(LATE)}]
          envFrom: [{configMapRef: {name: team}}]
          volumeMounts: [{name: shared, mountPath: /mnt/shared/, subPathExpr: $(TEAM), readOnly: yes}]
          resources: {limits: {cpu: 700m, memory: 256Mi}, requests: {cpu: 200m, memory: 64Mi}}
          securityContext: {runAsUser: 7, allowPrivilegeEscalation: false}
        - {name: proxy, image: proxy, volumeMounts: [{name: keys, mountPath: /keys}]}
  fixed:
    namespaces: [default]
    pod:
      metadata: {namespace: ops}
      spec: {serviceAccountName: backup, containers: [{name: job, image: "tool:1", args: [backup], workingDir: /w}]}
`;
const templates = parseTemplates(FILE, "f");
const identity = { name: "p", secretName: "s", labels: { "pawl.dev/token": "451" }, annotations: {}, finalizer: "f", gate: "g" };

function plan(payload: object, overrides: Partial<RunContext> = {}): { pod: Pod; secret: Secret | undefined } {
  const { context } = contextOf({ image: "tool:1", ...payload }, { namespace: "shop", ...overrides });
  const job = parseContainerSpec(context.payload, () => "me:hunter2");
  const { pod, secret } = planPod(templateFor(templates, job.template, context.namespace), job, context, identity);
  return { pod: pod as Pod, secret: secret?.("uid") as Secret | undefined };
}

/** Picks from `usual` most of the time, so that many generated jobs are valid and the invalid jobs tend to have only one fault. */
function mostly<T>(usual: readonly T[], ...rare: T[]): fc.Arbitrary<T> {
  return fc.oneof({ weight: 6, arbitrary: fc.constantFrom(...usual) }, { weight: 1, arbitrary: fc.constantFrom(...rare) });
}

const text = fc.string({ unit: fc.constantFrom("$", "(", ")", "MODE", "$(MODE)", "$$", " "), maxLength: 5 });
const words = fc.array(text, { minLength: 1, maxLength: 2 });
const variables = fc.dictionary(mostly(["A", "LATE", "__proto__"], "MODE", "TEAM"), text, { maxKeys: 2 });
const pathFrom = (start: fc.Arbitrary<string>): fc.Arbitrary<string> =>
  fc.tuple(start, fc.array(mostly(["/a", "/.", "/"], "/..", "/../..", "2"), { maxLength: 3 })).map((parts) => parts.flat().join(""));
const mount = fc.record({
  source: pathFrom(mostly(["/srv/data", "/srv/data/in"], "/srv", "/srv/data2", "keys")),
  target: pathFrom(mostly(["/in"], "/mnt", "/mnt/shared", "/in/../mnt/shared", "/proc", "/.pawl")),
});
const payloads = fc.record(
  {
    image: mostly(["tool:2", "ghcr.io/acme/a/b:1"], "tool:5000/other", "ghcr.io/acme-fake/a", "ghcr.io/acme/../a", "proxy"),
    entrypoint: words,
    command: words,
    cwd: fc.constant("/w"),
    env: variables,
    mounts: fc.array(mount, { maxLength: 2 }),
    user: mostly(["1000", "1001:1002"], "0", "1000:0", "1001", "root"),
    cpu: mostly([0.001, 0.7], 0.701),
    memory_mb: mostly([32, 256], 257),
    template: mostly(["default"], "fixed", "constructor"),
  },
  { requiredKeys: [] },
);
const contexts = fc.record(
  {
    namespace: mostly<string | undefined>(["shop"], "shop2", "", undefined),
    inputs: variables,
    labels: fc.constant({ team: "ops" }),
    cpu: mostly([0, 0.5], 8),
    memoryMib: mostly([0, 128], 4096),
    timeoutMs: fc.integer({ min: 1, max: 200_000 }),
  },
  { requiredKeys: ["namespace"] },
);

function assertMountsAllowed({ spec: { containers, volumes } }: Pod): void {
  const [own, ...added] = containers[0].volumeMounts;
  assert.deepEqual(own, { name: "shared", mountPath: "/mnt/shared/", subPathExpr: "$(TEAM)", readOnly: true });
  assert.deepEqual(volumes, [
    { name: "shared", emptyDir: {} },
    { name: "keys", secret: { secretName: "proxy", defaultMode: 0o400 } },
    ...added.map((_, at) => ({ name: `pawl-attempt-${at}`, hostPath: { path: "/srv/data" } })),
  ]);
  for (const { name, mountPath, subPath } of added) {
    assert.match(name, /^pawl-attempt-/);
    assert.doesNotMatch(subPath, /^\/|(?:^|\/)\.\.(?:\/|$)/);
    assert.doesNotMatch(posix.normalize(`${mountPath}/`), /^\/(?:mnt\/)?$|^\/(?:mnt\/shared|proc|\.pawl)\//);
  }
}

function assertWithinTemplate(pod: Pod): void {
  const { containers, volumes: _, activeDeadlineSeconds, ...spec } = pod.spec;
  const [{ image, command = [], args = [], workingDir: __, volumeMounts: ___, env, resources, securityContext, ...rest }] = containers;
  const labels = { team: "shop", ...identity.labels };
  assert.deepEqual(pod.metadata, { name: "p", namespace: "jobs", labels, annotations: {}, finalizers: ["f"] });
  assert.deepEqual(spec, { automountServiceAccountToken: false, restartPolicy: "Never", schedulingGates: [{ name: "g" }] });
  assert.ok(Number(activeDeadlineSeconds) >= 1 && Number(activeDeadlineSeconds) <= 100);
  assert.deepEqual(containers.slice(1), [{ name: "proxy", image: "proxy", volumeMounts: [{ name: "keys", mountPath: "/keys" }] }]);
  assert.deepEqual(Object.keys(rest), ["name", "envFrom", "terminationMessagePath", "terminationMessagePolicy"]);
  assert.match(image, /^(?:tool:\d|ghcr\.io\/acme\/a\/b:1)$/);
  for (const word of [...command, ...args]) assert.match(word, /^(?:[^$]|\$\$)*$/);
  assert.deepEqual(env[0], { name: "MODE", value: "$(LATE)" });
  for (const { name, valueFrom } of env.slice(1)) {
    assert.doesNotMatch(name, /^(?:MODE|TEAM)$/);
    assert.equal(valueFrom?.secretKeyRef.name, name.startsWith("PAWL_") ? undefined : "s");
  }
  const { runAsUser, runAsGroup = "", ...security } = securityContext;
  assert.match(`${runAsUser}:${runAsGroup}`, /^(?:7:|1000:|1001:1002)$/);
  assert.deepEqual(security, { allowPrivilegeEscalation: false });
  for (const name of ["cpu", "memory"] as const) {
    const limit = Number.parseInt(resources.limits[name]);
    assert.ok(limit > 0 && limit <= { cpu: 700, memory: 256 }[name]);
    assert.equal(Number.parseInt(resources.requests[name]), Math.min(limit, { cpu: 200, memory: 64 }[name]));
  }
  assertMountsAllowed(pod);
}

test("no job gets anything beyond its template (T1)", async () => {
  let accepted = 0;
  const property = fc.property(payloads, contexts, (payload, context) => {
    fc.pre(payload.template !== "fixed" || Boolean(context.namespace));
    const planned = unlessRefused(() => plan(payload, context));
    if (planned === undefined) return;
    accepted++;
    assert.equal(context.namespace, "shop");
    assertWithinTemplate(planned.pod);
  });
  await fc.assert(property, { numRuns: sized(1_000, 20_000) });
  assert.ok(accepted > 50, `only ${accepted} jobs were accepted`);
  assert.deepEqual(templates, parseTemplates(FILE, "f"));
});

test("a refusal names every field that the template doesn't allow", () => {
  const mounts = [{ source: "/srv", target: "/dev/a" }];
  const payload = { template: "fixed", image: "tool:2", entrypoint: ["sh"], command: ["x"], cwd: "/", user: "0", mounts };
  const message = /0\.target: .*0\.source: .*image: the pod template fixed allows only tool:1; .*entrypoint: .*command: .*cwd: .*user: /;
  assert.throws(() => plan(payload, { namespace: undefined }), { code: "unprocessable", message });
  assert.throws(() => plan(payload), /fixed doesn't allow jobs in the namespace shop/);
});

test("a template that names a service account leaves the token to that account's settings", () => {
  const { pod, secret } = plan({ template: "fixed" }, { namespace: undefined });
  assert.deepEqual([pod.spec["serviceAccountName"], pod.spec["automountServiceAccountToken"], secret], ["backup", undefined, undefined]);
});

test("variables, inputs, upstream results and the registry login are only in the Secret (T2)", () => {
  const upstream = [{ jobId: "up", status: "completed", result: '"hunter2"' }] as RunContext["upstream"];
  const payload = { image: "ghcr.io/acme/a", env: { KEY: { $secret: "k" } }, registry: { $secret: "k" } };
  const { pod, secret } = plan(payload, { inputs: { DAY: "hunter2" }, upstream });
  const stored = (key = ""): string => Buffer.from(secret?.data[key] ?? "", "base64").toString();
  const valueOf = (wanted: string): string =>
    stored(pod.spec.containers[0].env.find(({ name }) => name === wanted)?.valueFrom?.secretKeyRef.key);
  assert.doesNotMatch(JSON.stringify(pod), /hunter2/);
  assert.deepEqual([valueOf("KEY"), valueOf("DAY")], ["me:hunter2", "hunter2"]);
  assert.match(stored("upstream"), /"result":"hunter2"/);
  assert.deepEqual(JSON.parse(stored(".dockerconfigjson")), { auths: { "ghcr.io": { username: "me", password: "hunter2" } } });
  assert.deepEqual([secret?.type, pod.spec["imagePullSecrets"]], ["kubernetes.io/dockerconfigjson", [{ name: "s" }]]);
  assert.deepEqual(secret?.metadata.ownerReferences, [{ apiVersion: "v1", kind: "Pod", name: "p", uid: "uid" }]);
});

test("every problem of a file is reported at once", () => {
  const changes = [
    ["namespaces: [shop]", "namespace: [shop]", "default.namespace: unknown field (did you mean namespaces?)"],
    ["acme/*", "acme*", "default.images.0: expected an image"],
    ["/srv/data/in", "/srv/../etc", "default.host_paths.0: expected an absolute path"],
    ['"1000"', "root", "default.users.0: expected numeric ids"],
    ["team: shop", "pawl.dev/pool: a", "pawl.dev/pool: is reserved"],
    ["activeDeadlineSeconds: 100", "restartPolicy: OnFailure", "spec.restartPolicy: expected Never"],
    ["256Mi", "256MB", "limits.memory: expected a quantity"],
    ["{name: shared, emptyDir", "{name: pawl-attempt-0, emptyDir", "volumes.0.name: is reserved"],
    ["namespace: ops", "namespace: pawl", "fixed.pod.metadata.namespace: Pawl itself runs in pawl"],
    ["serviceAccountName", "nodeName", "fixed.pod.spec.nodeName: isn't supported"],
    ["workingDir: /w", "restartPolicy: Always", "containers.0.restartPolicy: isn't supported"],
    ['image: "tool:1", ', "", "fixed.images: list the images"],
  ] as const;
  const file = changes.reduce<string>((whole, [from, to]) => whole.replace(from, to), FILE);
  for (const [, , problem] of changes) {
    assert.throws(
      () => parseTemplates(file, "f", "pawl"),
      ({ message }: Error) => message.includes(problem),
      problem,
    );
  }
});

test("a file of the wrong shape is refused with a reason", () => {
  const rows = [
    ["", /needs at least one template/],
    ["- a", /the file: expected keys and values/],
    ["templates: {a: {pod: {spec: {containers: [null]}}}}", /containers\.0\.name: expected a name/],
    ["templates:\n  a: {}\n  a: {}", /line 3: .*unique/],
    ["templates: {a: {namespaces: [*]}}", /put a \* in quotes/],
    ["templates: &a {b: *a}", /circular/],
    [`${FILE}---\n${FILE}`, /one YAML document/],
  ] as const;
  for (const [file, message] of rows) assert.throws(() => parseTemplates(file, "f"), { code: "invalid", message });
});
