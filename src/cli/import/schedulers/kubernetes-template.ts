// Splits a CronJob's pod in two, for Kubernetes workers. The job gets the image and the command, and a pod template gets the rest.

import { hash } from "node:crypto";
import { isObject } from "../../../base/values.ts";
import { TEMPLATE_NAME_MAX_CHARS } from "../../../definition/pod-templates.ts";
import { referencesIn, unescaped } from "../../../kubernetes/notation.ts";
import { templateProblems } from "../../../kubernetes/templates.ts";
import { limits } from "../../../limits.ts";
import { definedFields, listIn, recordIn, textIn, type Fields } from "../unknown-values.ts";
import { isSet, isYamlTrue, noteOthers, unlessEmpty, type AddNote, type Obstacles } from "./translation.ts";

export type TemplateTarget = { readonly name: string; readonly kubernetesNamespace: string; readonly pawlNamespace: string };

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
export function templateNameOf(namespace: string, cronJob: string): string {
  const name = `${namespace}.${cronJob}`;
  if (name.length <= TEMPLATE_NAME_MAX_CHARS) return name;
  return `${name.slice(0, TEMPLATE_NAME_MAX_CHARS - HASH_CHARS - 1)}_${hash("sha256", name).slice(0, HASH_CHARS)}`;
}

/** Returns the job's fields, and its template as it appears in the templates file. */
export function splitPod(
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

export function refuseJobFeatures(job: Fields, obstacles: Obstacles): void {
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
