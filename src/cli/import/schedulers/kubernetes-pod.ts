// Translates the pod of a Kubernetes CronJob into a container job's payload, resources and placement, for Docker or Podman.

import { isObject } from "../../../base/values.ts";
import { limits } from "../../../limits.ts";
import { parseQuantity } from "../../../kubernetes/notation.ts";
import { listIn, definedFields, recordIn, textIn, type Fields } from "../unknown-values.ts";
import {
  isSet,
  isYamlTrue,
  noteOthers,
  refuseEntry,
  refuseOthers,
  tagOf,
  unlessEmpty,
  type AddNote,
  type Obstacles,
} from "./translation.ts";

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

export const POD_ADVICE = "to run it on Kubernetes, start with --print-templates";

export function podOf(pod: Fields, note: AddNote, obstacles: Obstacles): Fields {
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
