// Translates a Kubernetes CronJob's schedule and policies into a container job.

import { limits } from "../../../limits.ts";
import { definedFields, listIn, recordIn, textIn, type Fields } from "../unknown-values.ts";
import { goSchedule, inGoZone, type GoDialect } from "./go-cron.ts";
import {
  isSet,
  isYamlTrue,
  labelsOf,
  NO_TIMEOUT,
  noteOthers,
  Obstacles,
  refuseEntry,
  refuseOthers,
  tagOf,
  unlessEmpty,
  type AddNote,
  type TranslationOptions,
} from "./translation.ts";
import { isObject } from "../../../base/values.ts";
import { parseQuantity, referencesIn, unescaped } from "../../../kubernetes/notation.ts";
import { hash } from "node:crypto";
import { TEMPLATE_NAME_MAX_CHARS } from "../../../definition/pod-templates.ts";
import { templateProblems } from "../../../kubernetes/templates.ts";

const KUBERNETES: GoDialect = { tool: "Kubernetes", five: "minutes first", hasSeconds: false, library: 3 };
const overlaps: ReadonlyMap<string, string> = new Map([
  ["Allow", "allow"],
  ["Forbid", "skip"],
  ["Replace", "cancel_running"],
]);
const BOTH_RUN =
  "unless you suspend the CronJob, both it and the job will run: " +
  `kubectl patch cronjob NAME -n NAMESPACE -p '{"spec":{"suspend":true}}'`;
const BACKOFF_LIMIT_DEFAULT = 6;
/** These only control how long Kubernetes keeps finished pods. */
const POD_HISTORY = ["successfulJobsHistoryLimit", "failedJobsHistoryLimit"];
const CRON_JOB_FIELDS = ["schedule", "timeZone", "concurrencyPolicy", "startingDeadlineSeconds", "suspend", "jobTemplate", ...POD_HISTORY];
const JOB_FIELDS = [
  "template",
  "backoffLimit",
  "activeDeadlineSeconds",
  "completions",
  "parallelism",
  "suspend",
  "ttlSecondsAfterFinished",
];

export function isCronJob(value: Fields): boolean {
  return value["kind"] === "CronJob" && typeof value["apiVersion"] === "string";
}

/** Adds the job's pod template to `templates`, if it needs one. */
export function cronJobOf(value: Fields, options: TranslationOptions, note: AddNote, templates: Map<string, Fields>): Fields {
  const [metadata, spec] = [recordIn(value, "metadata"), recordIn(value, "spec")];
  const name = textIn(metadata, "name") || refuseEntry("it has no metadata.name");
  const kubernetesNamespace = textIn(metadata, "namespace") || "default";
  const namespace = kubernetesNamespace === "default" ? undefined : kubernetesNamespace;
  const jobId = namespace === undefined ? name : `${namespace}.${name}`;
  const pawlNamespace = namespace ?? options.namespace ?? "default";
  const target = { name: templateNameOf(kubernetesNamespace, name), kubernetesNamespace, pawlNamespace };
  const engine = options.engineOf?.(target.name, jobId) ?? "docker";
  const obstacles = new Obstacles();
  const remedy = options.whyUnguarded?.(jobId);
  if (remedy !== undefined) note(`it doesn't treat evictions, timeouts and missed runs as Kubernetes does; to change that, ${remedy}`);
  const { schedule, ...policies } = policiesOf(spec, options, remedy === undefined, note, obstacles);
  const paused = isYamlTrue(spec["suspend"]) || undefined;
  const labels = labelsOf(recordIn(metadata, "labels"), note);
  // Warn that both Kubernetes and Pawl may run the job. A uid shows that the CronJob was exported from a cluster, where it may still run.
  if (!paused && (engine !== "docker" || "uid" in metadata)) note(BOTH_RUN);
  const jobOf = (fields: Fields | undefined): Fields =>
    definedFields({ job_id: jobId, job_type: "container", schedule, ...fields, ...policies, namespace, labels, paused });
  if (engine === "docker") {
    const asPod = new Obstacles();
    splitPod(recordIn(spec, "jobTemplate"), target, () => undefined, asPod);
    const advice = obstacles.count + asPod.count === 0 ? POD_ADVICE : undefined;
    const fields = obstacles.check(() => podOf(recordIn(spec, "jobTemplate", "spec", "template", "spec"), note, obstacles));
    refuseJobFeatures(recordIn(spec, "jobTemplate", "spec"), obstacles);
    obstacles.refuseIfAny(advice);
    return jobOf(fields);
  }
  const { fields, template } = splitPod(recordIn(spec, "jobTemplate"), target, note, obstacles);
  if (!/^[\w.-]+$/.test(name)) obstacles.add("metadata.name: expected ASCII letters, digits or . _ -");
  if (engine === "none") obstacles.add("no worker has its pod template: write it with --print-templates, and give it to the workers");
  obstacles.refuseIfAny();
  if (!textIn(metadata, "namespace")) note("it has no metadata.namespace, so its template puts the pods in the namespace default");
  // If two CronJobs have the same name, keep the first one's template, because the second CronJob will be rejected.
  if (!templates.has(target.name)) templates.set(target.name, template);
  return jobOf(fields);
}

function policiesOf(spec: Fields, { serverZone }: TranslationOptions, isGuarded: boolean, note: AddNote, obstacles: Obstacles): Fields {
  const job = recordIn(spec, "jobTemplate", "spec");
  const policy = textIn(spec, "concurrencyPolicy") || "Allow";
  if (!overlaps.has(policy)) obstacles.add(`concurrencyPolicy: expected Allow, Forbid or Replace, got ${JSON.stringify(policy)}`);
  obstacles.check(() => requireOnePod(job));
  const zone = textIn(spec, "timeZone") || serverZone;
  const deadline = textIn(spec, "startingDeadlineSeconds");
  const timeout = textIn(job, "activeDeadlineSeconds");
  const attempts = Math.min(1 + Number(textIn(job, "backoffLimit") ?? BACKOFF_LIMIT_DEFAULT), limits.attemptsMax);
  if (timeout !== undefined && attempts > 1) note("activeDeadlineSeconds now limits each attempt, not all attempts together");
  noteOthers(spec, CRON_JOB_FIELDS, note);
  noteOthers(job, JOB_FIELDS, note);
  return {
    schedule: obstacles.check(() => inGoZone(goSchedule(textIn(spec, "schedule") ?? "", KUBERNETES), zone, KUBERNETES.tool, note)),
    overlap: overlaps.get(policy),
    retry: { max_attempts: attempts, initial_delay: "PT10S", max_delay: "PT6M" },
    timeout: timeout === undefined ? NO_TIMEOUT : `PT${timeout}S`,
    // The deadline only limits when Kubernetes creates the Job. `expires` would also drop a run that waits for a node, and its retries.
    misfire: deadline === undefined ? undefined : { policy: isGuarded ? "fire_once_within" : "skip", within: `PT${deadline}S` },
    ...(isGuarded && {
      lost_if_evicted: true,
      give_up_on_timeout: timeout !== undefined || undefined,
      // Kubernetes counts an eviction against backoffLimit, whereas Pawl repeats a lost attempt for free.
      delivery: attempts === 1 ? "at_most_once" : undefined,
    }),
  };
}

/** Rejects a job unless it runs exactly one pod. The pod count is `completions` if set, or else `parallelism`. */
function requireOnePod(job: Fields): void {
  const [completions, parallelism] = [textIn(job, "completions"), textIn(job, "parallelism")];
  if (parallelism === "0" || isYamlTrue(job["suspend"])) refuseEntry("its jobs start no pods (parallelism: 0, or suspend in jobTemplate)");
  if ((completions ?? parallelism ?? "1") === "1") return;
  const named = Object.entries(definedFields({ completions, parallelism }))
    .map(([name, count]) => `${name}: ${String(count)}`)
    .join(", ");
  refuseEntry(`each run has ${completions ?? parallelism} pods (${named}), but a run in Pawl is one container; add a job for each pod`);
}

// Translates the pod of a Kubernetes CronJob into a container job's payload, resources and placement, for Docker or Podman.

type SecretReference = { readonly $secret: string };
type Variables = ReadonlyMap<string, string | SecretReference>;

// oxfmt-ignore
/** The known pod fields, including those that Kubernetes adds to every pod by default. */
const POD_FIELDS = [
  "containers", "volumes", "nodeSelector", "nodeName", "imagePullSecrets", "restartPolicy",
  "dnsPolicy", "schedulerName", "terminationGracePeriodSeconds",
];
// oxfmt-ignore
const CONTAINER_FIELDS = [
  "name", "image", "command", "args", "workingDir", "env", "resources", "volumeMounts", "imagePullPolicy",
  "terminationMessagePath", "terminationMessagePolicy",
];
/** These only guide Kubernetes in placing a pod, or concern its API and services. */
// oxfmt-ignore
const HARMLESS_IN_POD = [
  "affinity", "tolerations", "topologySpreadConstraints", "priority", "priorityClassName", "preemptionPolicy",
  "automountServiceAccountToken", "enableServiceLinks",
];

const POD_ADVICE = "to run it on Kubernetes, start with --print-templates";

function podOf(pod: Fields, note: AddNote, obstacles: Obstacles): Fields {
  const [container, ...others] = listIn(pod, "containers");
  if (!isObject(container)) refuseEntry("it has no container");
  if (others.length > 0 || isSet(pod["initContainers"])) obstacles.add("its pod has several containers, but a container job runs one");
  if (isSet(container["envFrom"])) obstacles.add("it takes environment variables from a ConfigMap or Secret (envFrom); list them in env");
  const image = textIn(container, "image") ?? "";
  if (image === "") obstacles.add("its container has no image");
  note(`it runs in Docker or Podman on a node, without the services, service account and Linux capabilities of a pod; ${POD_ADVICE}`);
  const policy = textIn(container, "imagePullPolicy") ?? (/:latest$|^(?:.*\/)?[^/:]+$/.test(image) ? "Always" : "IfNotPresent");
  if (policy === "Always") note("Kubernetes pulls the image for every run, but Pawl pulls it only if the node doesn't have it");
  if (policy === "Never") note("Kubernetes never pulls the image, but Pawl pulls it if the node doesn't have it");
  obstacles.check(() => refuseOthers(pod, [...POD_FIELDS, ...HARMLESS_IN_POD, "initContainers"]));
  noteOthers(
    pod,
    Object.keys(pod).filter((name) => !HARMLESS_IN_POD.includes(name)),
    note,
  );
  noteIgnored(pod, note);
  obstacles.check(() => refuseOthers(container, [...CONTAINER_FIELDS, "envFrom", "ports"]));
  const env = variablesOf(container, note, obstacles);
  const words = (name: string): string[] | undefined =>
    unlessEmpty(listIn(container, name).map((word) => expanded(String(word), env, obstacles)));
  const tags = obstacles.check(() => tagsOf(pod, note)) ?? [];
  return {
    payload: definedFields({
      image,
      entrypoint: words("command"),
      command: words("args"),
      cwd: textIn(container, "workingDir") || undefined,
      env: unlessEmpty(Object.fromEntries(env)),
      mounts: unlessEmpty(listIn(container, "volumeMounts").map((mount) => obstacles.check(() => mountOf(recordIn(mount), pod, note)))),
      registry: registryOf(pod, note),
    }),
    resources: resourcesOf(recordIn(container, "resources"), note, obstacles),
    placement: tags.length === 0 ? undefined : { tags },
  };
}

/** Adds notes for pod settings that Pawl ignores. Default values get no note, because every export includes them. */
function noteIgnored(pod: Fields, note: AddNote): void {
  const grace = textIn(pod, "terminationGracePeriodSeconds") ?? "30";
  const own = `a stopped run is killed after ${limits.killGraceMs / 1000} seconds`;
  if (grace !== "30") note(`not imported: terminationGracePeriodSeconds: ${grace}; ${own}`);
  for (const [name, usual] of [
    ["dnsPolicy", "ClusterFirst"],
    ["schedulerName", "default-scheduler"],
  ] as const) {
    const value = textIn(pod, name) ?? usual;
    if (value !== usual) note(`not imported: ${name}: ${value}`);
  }
}

function variablesOf(container: Fields, note: AddNote, obstacles: Obstacles): Variables {
  const env = new Map<string, string | SecretReference>();
  for (const each of listIn(container, "env").filter(isObject)) {
    const name = textIn(each, "name") ?? "";
    const [source] = Object.keys(recordIn(each, "valueFrom"));
    if (source === undefined) env.set(name, expanded(textIn(each, "value") ?? "", env, obstacles));
    else if (source === "secretKeyRef") {
      const reference = recordIn(each, "valueFrom", source);
      const secret = `${textIn(reference, "name")}.${textIn(reference, "key")}`;
      note(`${name} comes from the Pawl secret ${secret}, in the job's namespace`);
      env.set(name, { $secret: secret });
    } else obstacles.add(`the environment variable ${name} comes from a ${source}; write its value instead`);
  }
  return env;
}

/** $(NAME) stands for an environment variable, and $$ for a dollar sign. */
function expanded(text: string, env: Variables, obstacles: Obstacles): string {
  return text.replace(/\$\$|\$\(([\w.-]+)\)/g, (whole, name?: string) => {
    const value = name === undefined ? "$" : (env.get(name) ?? whole);
    if (typeof value === "string") return value;
    obstacles.add(`${whole} puts a secret in a string; read the environment variable instead`);
    return whole;
  });
}

function mountOf(mount: Fields, pod: Fields, note: AddNote): Fields {
  const name = textIn(mount, "name");
  const volume = recordIn(listIn(pod, "volumes").find((each) => recordIn(each)["name"] === name));
  const path = textIn(recordIn(volume, "hostPath"), "path");
  if (path === undefined || isSet(mount["subPathExpr"])) {
    const kind = path === undefined ? (Object.keys(volume).find((key) => key !== "name") ?? "undefined") : "subPathExpr";
    refuseEntry(`it mounts the volume ${name} (${kind}); only a fixed hostPath can be imported`);
  }
  const source = [path, textIn(mount, "subPath")].filter(Boolean).join("/");
  note(`it mounts ${source}, which container.mounts must allow on the node`);
  refuseOthers(mount, ["name", "mountPath", "subPath", "subPathExpr", "readOnly"], "volumeMounts.");
  return definedFields({ source, target: textIn(mount, "mountPath"), read_only: isYamlTrue(mount["readOnly"]) ? true : undefined });
}

function registryOf(pod: Fields, note: AddNote): SecretReference | undefined {
  const [name, ...others] = listIn(pod, "imagePullSecrets").map((each) => textIn(recordIn(each), "name") ?? "");
  if (name === undefined) return undefined;
  note(`the image is pulled with the Pawl secret ${name}, in the job's namespace; its value must be user:password`);
  if (others.length > 0) note(`not imported: the imagePullSecrets ${others.join(", ")}`);
  return { $secret: name };
}

/** Uses the pod's `limits` rather than its `requests`, because Pawl kills a run that uses more than it reserved. */
function resourcesOf(resources: Fields, note: AddNote, obstacles: Obstacles): Fields | undefined {
  const limited = recordIn(resources, "limits");
  const devices = Object.keys(limited).filter((name) => name.includes("/"));
  if (devices.length > 0) obstacles.add(`it needs ${devices.join(", ")}, and a container job has no access to devices`);
  if (isSet(resources["requests"])) note("not imported: resources.requests; a node reserves what resources.limits allows");
  noteOthers(limited, ["cpu", "memory"], note, "resources.limits.");
  const [cpu, bytes] = ["cpu", "memory"].map((name) => obstacles.check(() => quantityOf(limited, name)));
  return unlessEmpty(definedFields({ cpu: cpu && Math.round(cpu * 1000) / 1000, memory_mb: bytes && Math.ceil(bytes / 2 ** 20) }));
}

function quantityOf(limited: Fields, name: string): number | undefined {
  const text = textIn(limited, name);
  if (text === undefined) return undefined;
  const value = parseQuantity(text);
  if (Number.isNaN(value)) refuseEntry(`resources.limits.${name}: expected a quantity like 500m or 128Mi, got ${JSON.stringify(text)}`);
  return value === 0 ? undefined : value;
}

function tagsOf(pod: Fields, note: AddNote): string[] {
  if (isSet(recordIn(pod, "affinity", "nodeAffinity")["requiredDuringSchedulingIgnoredDuringExecution"])) {
    refuseEntry("it chooses its nodes with nodeAffinity; use nodeSelector, which becomes tags");
  }
  const selector = recordIn(pod, "nodeSelector");
  const nodes = [textIn(pod, "nodeName"), textIn(selector, "kubernetes.io/hostname")].filter(Boolean);
  for (const node of nodes) note(`it only runs on a node named ${node}`);
  const labels = Object.keys(selector).filter((name) => name !== "kubernetes.io/hostname");
  const own = labels.filter((name) => name !== "kubernetes.io/os" || selector[name] !== "linux");
  return [...new Set([...nodes.map((node) => `node:${node}`), ...own.map((name) => tagOf(name, textIn(selector, name) ?? "", note))])];
}

// Splits a CronJob's pod in two, for Kubernetes workers. The job gets the image and the command, and a pod template gets the rest.

type TemplateTarget = { readonly name: string; readonly kubernetesNamespace: string; readonly pawlNamespace: string };

const HASH_CHARS = 12;
/** The kubelet defines these environment variables for Services. */
const SERVICE_VARIABLE = /^[A-Z][A-Z\d_]*_(?:SERVICE_HOST|PORT)[A-Z\d_]*$/;
const JOB_LABEL = /"fieldPath":"metadata\.labels\['((?:batch\.kubernetes\.io\/)?(?:job-name|controller-uid))'\]"/g;
const JOB_POLICIES: Readonly<Record<string, string>> = {
  podFailurePolicy: "remove it, and set the job's exit_codes after the import",
  successPolicy: "the container's exit code decides",
  managedBy: "Pawl creates the pods itself",
};

/**
 * Returns the name of a CronJob's pod template. The name always includes the namespace, because otherwise the template of a CronJob named
 * "default" would become the default template.
 */
function templateNameOf(namespace: string, cronJob: string): string {
  const name = `${namespace}.${cronJob}`;
  if (name.length <= TEMPLATE_NAME_MAX_CHARS) return name;
  return `${name.slice(0, TEMPLATE_NAME_MAX_CHARS - HASH_CHARS - 1)}_${hash("sha256", name).slice(0, HASH_CHARS)}`;
}

/** Returns the job's fields, and its template as it appears in the templates file. */
function splitPod(
  jobTemplate: Fields,
  { name, kubernetesNamespace, pawlNamespace }: TemplateTarget,
  note: AddNote,
  obstacles: Obstacles,
): { readonly fields: Fields; readonly template: Fields } {
  const job = recordIn(jobTemplate, "spec");
  const { restartPolicy, nodeName, serviceAccount, ...spec } = recordIn(job, "template", "spec");
  const { labels, annotations, finalizers } = recordIn(job, "template", "metadata");
  const [first, ...others] = listIn(spec, "containers");
  const container = recordIn(first);
  const image = textIn(container, "image");
  if (!image) obstacles.add(isObject(first) ? "its container has no image" : "it has no container");
  if (others.length > 0) {
    obstacles.add("its pod has several containers, but Pawl waits for one: move sidecars to initContainers, with restartPolicy: Always");
  }
  if (isSet(finalizers)) obstacles.add("its pod has finalizers, which would keep Pawl from deleting it");
  refuseJobFeatures(job, obstacles);
  if (restartPolicy === "OnFailure") note("restartPolicy: OnFailure retries inside one pod, but Pawl gives each attempt a new pod");
  noteOthers(recordIn(jobTemplate, "metadata"), ["name", "namespace", "creationTimestamp"], note, "jobTemplate.metadata.");
  const { program, rest } = splitContainer(container, note);
  const pod = {
    metadata: definedFields({ namespace: kubernetesNamespace, labels, annotations }),
    spec: {
      ...spec,
      // Always name a service account. A CronJob's pod gets the default account's token automatically, but a pod that Pawl creates gets a
      // token only if its template names an account.
      serviceAccountName: spec["serviceAccountName"] || serviceAccount || "default",
      ...(isSet(nodeName) && { affinity: { nodeAffinity: onlyNode(nodeName) } }),
      containers: [rest],
    },
  };
  if (isSet(nodeName)) note("nodeName becomes the pod's only affinity, so the node's taints now apply");
  const template = { namespaces: [pawlNamespace], pod };
  if (image) for (const problem of templateProblems(name, template)) obstacles.add(problem);
  const stopSeconds = limits.podStopMs / 1_000;
  if (Number(spec["terminationGracePeriodSeconds"]) > stopSeconds) {
    note(`a run that Pawl cancels or times out gets ${stopSeconds} seconds to exit, less than its terminationGracePeriodSeconds`);
  }
  noteHostAccess(spec, note);
  return { fields: { payload: definedFields({ image, ...program, template: name }) }, template };
}

function refuseJobFeatures(job: Fields, obstacles: Obstacles): void {
  for (const [name, why] of Object.entries(JOB_POLICIES)) if (isSet(job[name])) obstacles.add(`${name} isn't supported: ${why}`);
  if (job["completionMode"] === "Indexed") obstacles.add("completionMode: Indexed isn't supported");
  for (const [, label] of JSON.stringify(job).matchAll(JOB_LABEL)) {
    obstacles.add(`it reads the label ${label}, which only a Job's pods have: use metadata.name or $PAWL_EXECUTION_ID`);
  }
}

/**
 * Splits a container into the command, which goes into the job, and the rest, which goes into the template. Pawl doesn't expand variables
 * in a job's command, so a command that relies on the kubelet to expand $(NAME) stays in the template.
 */
function splitContainer(container: Fields, note: AddNote): { readonly program: Fields; readonly rest: Fields } {
  const { command, args, ...rest } = container;
  // If `command` or `args` isn't a list of strings, leave both in the template. Validating the template will report the error.
  if (![command ?? [], args ?? []].every((words) => Array.isArray(words) && words.every((word) => typeof word === "string"))) {
    return { program: {}, rest: container };
  }
  const words = (name: string): string[] => listIn(container, name).map(String);
  const defined = listIn(container, "env").map((each) => textIn(recordIn(each), "name"));
  const used = [...words("command"), ...words("args")]
    .flatMap(referencesIn)
    .find((name) => defined.includes(name) || SERVICE_VARIABLE.test(name) || (isSet(container["envFrom"]) && /^[\w.-]+$/.test(name)));
  if (used !== undefined) {
    note(`its command stays in the template, so that Kubernetes can expand $(${used})`);
    return { program: {}, rest: container };
  }
  return {
    program: { entrypoint: unlessEmpty(words("command").map(unescaped)), command: unlessEmpty(words("args").map(unescaped)) },
    rest,
  };
}

function onlyNode(name: unknown): Fields {
  const matchFields = [{ key: "metadata.name", operator: "In", values: [name] }];
  return { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchFields }] } };
}

function noteHostAccess(spec: Fields, note: AddNote): void {
  const containers = [...listIn(spec, "containers"), ...listIn(spec, "initContainers")];
  const contexts = containers.map((each) => recordIn(each, "securityContext"));
  const access = [
    ...["hostNetwork", "hostPID", "hostIPC"].filter((name) => isYamlTrue(spec[name])),
    ...(listIn(spec, "volumes").some((each) => "hostPath" in recordIn(each)) ? ["hostPath"] : []),
    ...(contexts.some((each) => isYamlTrue(each["privileged"])) ? ["privileged"] : []),
    ...(contexts.some((each) => isSet(recordIn(each, "capabilities")["add"])) ? ["added capabilities"] : []),
  ];
  if (access.length > 0) note(`review its template, which gives jobs access to the node: ${access.join(", ")}`);
}
