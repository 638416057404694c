// Creates an attempt's pod and Secret. A scheduling gate keeps the pod from running yet, so if a request's outcome is unknown, the run can
// safely be handed back to the cluster. The run is then dispatched with a new fencing token, and sweep.ts removes whatever was created for
// the old token.

import { pause } from "../../base/pause.ts";
import type { PodRef } from "../../jobs/pods/types.ts";
import { requestFailure, type KubernetesError } from "../../kubernetes/client.ts";
import { limits } from "../../limits.ts";
import type { System } from "../../system.ts";
import { parseContainerSpec, type ContainerSpec, type RegistryLogin } from "../container/payload.ts";
import { failedWith, type RunContext, type RunOutcome } from "../executor.ts";
import { missingSecret } from "../secrets/references.ts";
import type { KubernetesApi } from "./api.ts";
import { marks } from "./pod.ts";
import { templateFor, VOLUME_PREFIX, type PodTemplate, type PodTemplates, type TemplateContainer } from "../../kubernetes/templates.ts";
import { posix } from "node:path";
import { SettingRefusal } from "../../base/errors.ts";
import { registryOf } from "../container/pull.ts";
import { environmentOf } from "../shell/environment.ts";
import { upstreamJson } from "../upstream.ts";
import { escaped, parseQuantity, referencesIn } from "../../kubernetes/notation.ts";

export type CreateOptions = {
  readonly api: KubernetesApi;
  readonly system: System;
  readonly pool: string;
  readonly templates: PodTemplates;
};

/** Hands the run back to the cluster. The delay grows with each attempt, because the number of hand-backs is limited. */
export function handedBack(error: string, { attempt }: RunContext): RunOutcome {
  return { ok: false, error, isGivenBack: true, waitMs: Math.min(attempt * limits.kubernetesRetryMs, limits.podQuotaWaitMs) };
}

/** Throws if the templates don't allow the job. */
export function planFor(context: RunContext, { templates, pool, system }: CreateOptions): PodPlan {
  const { executionId, redriveId = executionId, token, jobId } = context;
  const spec = parseContainerSpec(context.payload, context.secretOf ?? missingSecret);
  const template = templateFor(templates, spec.template, context.namespace);
  const [idSpace = ""] = executionId.split("-");
  const name = `pawl-${idSpace}-${token}`;
  return planPod(template, spec, context, {
    name,
    secretName: `${name}-${Math.floor(system.random() * 2 ** 48).toString(36)}`,
    labels: { [marks.cluster]: idSpace, [marks.pool]: pool, [marks.run]: redriveId, [marks.token]: token },
    annotations: { [marks.job]: jobId, [marks.container]: template.spec.containers[0].name },
    finalizer: marks.finalizer,
    gate: marks.gate,
  });
}

/** Creates the pod and its Secret, and returns a reference to the pod. If either can't be created, returns the attempt's outcome. */
export async function createPod(plan: PodPlan, context: RunContext, { api, system }: CreateOptions): Promise<PodRef | RunOutcome> {
  const { signal, timeoutMs } = context;
  // Wait only briefly for quota, because the wait counts against the attempt's timeout. Handing the run back resets the timeout.
  const lastTryAtMs = system.monotonicMs() + Math.min(limits.podQuotaWaitMs, timeoutMs / 20) - limits.podPollMs;
  let ref: PodRef | undefined;
  for (;;) {
    try {
      ref ??= await api.create(plan.namespace, "pods", plan.pod, signal);
      if (plan.secret !== undefined) await api.create(plan.namespace, "secrets", plan.secret(ref.uid), signal);
      return ref;
    } catch (error) {
      const failure = requestFailure(error);
      signal.throwIfAborted();
      const quota = fullQuotaIn(failure);
      // Treat permission errors as temporary. An API server that has just started denies every request, and even if the Role really is
      // missing, that isn't the job's fault.
      const mayPass = failure.isTransient || /cannot create resource|not yet ready to handle request/.test(failure.message);
      const why = `cannot create its pod: ${failure.message}`;
      if (quota === undefined) return mayPass ? handedBack(why, context) : failedWith(why);
      if (system.monotonicMs() > lastTryAtMs) return handedBack(quota, context);
      context.pod?.waiting(quota);
      await pause(system, limits.podPollMs, signal);
    }
  }
}

/**
 * Returns the quota message if the request should wait for room in a resource quota. A "failed quota" error doesn't match, because it means
 * that the pod lacks a resource limit, which waiting won't fix.
 */
function fullQuotaIn({ status, message }: KubernetesError): string | undefined {
  return status === 403 ? /(?:exceeded|status unknown for) quota: .*/.exec(message)?.[0] : undefined;
}

// Builds an attempt's pod and Secret from a template and a job.
// (T1) A job fills in only what its template leaves open or lists as allowed. Anything else is refused, never dropped.
// (T2) A job's environment variables and registry login appear only in the Secret, because more people can read pods.

type Texts = Readonly<Record<string, string>>;

/** The names and metadata that the worker uses to find and control the pod. They override the template's values. */
type PodIdentity = {
  readonly name: string;
  readonly secretName: string;
  readonly labels: Texts;
  readonly annotations: Texts;
  readonly finalizer: string;
  readonly gate: string;
};

type PodPlan = {
  readonly namespace: string;
  /** The name of the job's container. */
  readonly container: string;
  readonly pod: object;
  /** Undefined if the pod needs no Secret. */
  readonly secret: ((podUid: string) => object) | undefined;
};

/** Records that the template doesn't allow a job's field. `why` continues "the pod template NAME ...". */
type Refuse = (field: string, why: string) => void;
type Volume = { readonly source: object; readonly mount: object };

const FOLDER = "/.pawl";
const UPSTREAM = "upstream";
const LOGIN = ".dockerconfigjson";
const RESERVED_PATHS = [FOLDER, "/proc", "/sys", "/dev", "/var/run/secrets", "/run/secrets"];
const PUBLIC_VARIABLES = /^PAWL_(?:EXECUTION_ID|FENCING_TOKEN|ATTEMPT|JOB_ID|SCHEDULED_AT|EVENT_TIME|RESULT|UPSTREAM_FILE)$/;

/** Throws one error that names everything that the template doesn't allow. */
export function planPod(template: PodTemplate, job: ContainerSpec, context: RunContext, identity: PodIdentity): PodPlan {
  const problems: string[] = [];
  const refuse: Refuse = (field, why) => void problems.push(`${field}: the pod template ${template.name} ${why}`);
  const { spec, kubernetesNamespace: namespace } = template;
  const [main, ...sidecars] = spec.containers;
  const { secretName } = identity;
  const { env, data } = variablesOf(main, job, context, secretName, refuse);
  const volumes = hostVolumes(template, job, refuse);
  if (job.login !== undefined) data[LOGIN] = dockerConfig(job.image, job.login);
  if (context.upstream !== undefined) {
    data[UPSTREAM] = upstreamJson(context.upstream);
    const source = { secret: { secretName, items: [{ key: UPSTREAM, path: UPSTREAM }] } };
    volumes.push({ source, mount: { mountPath: FOLDER, readOnly: true } });
  }
  const added = (part: keyof Volume): object[] => volumes.map((volume, at) => ({ name: VOLUME_PREFIX + at, ...volume[part] }));
  const container = {
    ...main,
    ...programOf(template, job, refuse),
    env,
    volumeMounts: [...(main.volumeMounts ?? []), ...added("mount")],
    // The job's resource settings win, because they may be newer than its payload.
    resources: resourcesOf(main, context.cpu ?? job.cpu, context.memoryMib ?? job.memoryMib, refuse),
    terminationMessagePath: resultPath(main),
    terminationMessagePolicy: "File",
  };
  if (problems.length > 0) throw new SettingRefusal("pod_template", problems.join("; "));
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: identity.name,
      namespace,
      labels: { ...template.labels, ...identity.labels },
      annotations: { ...template.annotations, ...identity.annotations },
      finalizers: [identity.finalizer],
    },
    spec: {
      ...(!spec["serviceAccountName"] && !spec["serviceAccount"] && { automountServiceAccountToken: false }),
      ...spec,
      containers: [container, ...sidecars],
      volumes: [...(spec.volumes ?? []), ...added("source")],
      ...(job.login !== undefined && { imagePullSecrets: [...(spec.imagePullSecrets ?? []), { name: secretName }] }),
      restartPolicy: "Never",
      schedulingGates: [{ name: identity.gate }],
      activeDeadlineSeconds: Math.min(Math.ceil(context.timeoutMs / 1000), spec.activeDeadlineSeconds ?? Infinity),
    },
  };
  const secret = Object.keys(data).length === 0 ? undefined : (uid: string) => secretOf(data, namespace, identity, uid);
  return { namespace, container: main.name, pod, secret };
}

function resultPath(main: TemplateContainer): string {
  return main.terminationMessagePath ?? "/dev/termination-log";
}

function programOf({ spec, images, users }: PodTemplate, { image, entrypoint, command, cwd, user }: ContainerSpec, refuse: Refuse): object {
  const [main] = spec.containers;
  const allowed = [...new Set([...images, ...(main.image === undefined ? [] : [main.image])])];
  if (!allowed.some((pattern) => matchesImage(image, pattern))) refuse("payload.image", allowsOnly(allowed, "image"));
  if (entrypoint !== undefined && ("command" in main || "args" in main)) refuse("payload.entrypoint", "sets the command");
  if (command !== undefined && "args" in main) refuse("payload.command", "sets the arguments");
  if (cwd !== undefined && "workingDir" in main) refuse("payload.cwd", "sets the working directory");
  if (user !== undefined && !users.includes(user)) refuse("payload.user", allowsOnly(users, "other user"));
  const [runAsUser, runAsGroup] = user?.split(":").map(Number) ?? [];
  return {
    image,
    ...(entrypoint && { command: entrypoint.map(escaped) }),
    ...(command && { args: command.map(escaped) }),
    ...(cwd !== undefined && { workingDir: cwd }),
    ...(user !== undefined && { securityContext: { ...main.securityContext, runAsUser, ...(runAsGroup !== undefined && { runAsGroup }) } }),
  };
}

function allowsOnly(allowed: readonly string[], what: string): string {
  return allowed.length === 0 ? `allows no ${what}` : `allows only ${allowed.join(", ")}`;
}

function matchesImage(image: string, pattern: string): boolean {
  if (!pattern.endsWith("*")) return image === pattern;
  const prefix = pattern.slice(0, -1);
  // The pattern app:* allows any tag of "app". It must not match app:5000/other, which is an image on the registry app:5000.
  return image.startsWith(prefix) && !(prefix.endsWith(":") && image.includes("/", prefix.length));
}

/** Returns the container's environment variables, and the Secret's entries for them (T2). */
function variablesOf(
  main: TemplateContainer,
  job: ContainerSpec,
  context: RunContext,
  secretName: string,
  refuse: Refuse,
): { readonly env: readonly object[]; readonly data: Record<string, string> } {
  const { env: fixed = [], ...rest } = main;
  // A job may not set an environment variable that the template sets or refers to. Otherwise the job could change the template through a
  // reference such as `subPathExpr: $(TEAM)`.
  const taken = new Set([...fixed.map(({ name }) => name), ...textsIn(rest).flatMap(referencesIn)]);
  for (const [field, values] of Object.entries({ "payload.env": job.env, inputs: context.inputs ?? {} })) {
    for (const name of Object.keys(values)) if (taken.has(name)) refuse(`${field}.${name}`, "sets or uses this environment variable");
  }
  const files = { result: context.keepsResult ? resultPath(main) : undefined, upstream: context.upstream && `${FOLDER}/${UPSTREAM}` };
  const values = environmentOf({}, job.env, context, files);
  const data: Record<string, string> = {};
  const own = Object.entries(values).map(([name, value], at) => {
    if (PUBLIC_VARIABLES.test(name)) return { name, value: escaped(value) };
    data[`env-${at}`] = value;
    return { name, valueFrom: { secretKeyRef: { name: secretName, key: `env-${at}` } } };
  });
  // Put the job's variables last, so that the template's values can't refer to them. Kubernetes expands only earlier variables.
  return { env: [...fixed.filter(({ name }) => !Object.hasOwn(values, name)), ...own], data };
}

function textsIn(value: unknown): string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(textsIn) : [];
}

/**
 * Builds the volumes for a job's host mounts. A hostPath volume follows symlinks wherever they lead, and the worker can't check them on the
 * Kubernetes node. So the volume is the outermost allowed directory, and the rest of the path is a subPath, which the kubelet keeps inside
 * the volume.
 */
function hostVolumes({ hostPaths, spec }: PodTemplate, { mounts }: ContainerSpec, refuse: Refuse): Volume[] {
  const [main] = spec.containers;
  const taken = [...RESERVED_PATHS, resultPath(main), ...(main.volumeMounts ?? []).map(({ mountPath }) => mountPath)].map(normalized);
  return mounts.flatMap(({ source, target, isReadOnly }, at) => {
    const mountPath = normalized(target);
    const clash = taken.find((each) => isWithin(each, mountPath) || isWithin(mountPath, each));
    if (clash !== undefined) refuse(`payload.mounts.${at}.target`, `already uses ${clash}`);
    const [path] = hostPaths.filter((each) => isWithin(normalized(source), each)).sort();
    if (!source.startsWith("/")) refuse(`payload.mounts.${at}.source`, "must mount this volume itself, because pods have no named volumes");
    else if (path === undefined) refuse(`payload.mounts.${at}.source`, allowsOnly(hostPaths, "host paths"));
    else return { source: { hostPath: { path } }, mount: { mountPath, subPath: posix.relative(path, source), readOnly: isReadOnly } };
    return [];
  });
}

function normalized(path: string): string {
  return posix.resolve("/", path);
}

function isWithin(path: string, folder: string): boolean {
  return folder === "/" || `${path}/`.startsWith(`${folder}/`);
}

/**
 * A job can lower the template's resource limits. If a resource request would then exceed its limit, the request is lowered too, because
 * Kubernetes would reject the pod.
 */
function resourcesOf({ resources }: TemplateContainer, cpu: number | undefined, memoryMib: number | undefined, refuse: Refuse): object {
  const [limits, requests] = [{ ...resources?.limits }, { ...resources?.requests }];
  const thousandths = (quantity: string | number): number => Math.round(1000 * parseQuantity(String(quantity)));
  const lower = (name: string, field: string, wanted: string): void => {
    const [limit, request] = [limits[name], requests[name]];
    if (limit !== undefined && thousandths(wanted) > thousandths(limit)) refuse(field, `allows up to ${limit}`);
    if (request !== undefined && thousandths(wanted) < thousandths(request)) requests[name] = wanted;
    limits[name] = wanted;
  };
  // Set at least 1 millicore, because Kubernetes treats a limit of zero as no limit.
  if (cpu) lower("cpu", "resources.cpu", `${Math.max(1, Math.round(cpu * 1000))}m`);
  if (memoryMib) lower("memory", "resources.memory_mb", `${memoryMib}Mi`);
  return { ...resources, limits, requests };
}

function dockerConfig(image: string, { user, password }: RegistryLogin): string {
  return JSON.stringify({ auths: { [registryOf(image)]: { username: user, password } } });
}

function secretOf(data: Texts, namespace: string, { name, secretName, labels }: PodIdentity, uid: string): object {
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: secretName, namespace, labels, ownerReferences: [{ apiVersion: "v1", kind: "Pod", name, uid }] },
    type: LOGIN in data ? "kubernetes.io/dockerconfigjson" : "Opaque",
    immutable: true,
    data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, Buffer.from(value).toString("base64")])),
  };
}
