// Reads the operator's pod templates. Pawl checks the fields that it relies on, and leaves the rest of a pod to the API server.

import { posix } from "node:path";
import { LineCounter, parseDocument } from "yaml";
import { nearest } from "../base/didyoumean.ts";
import { PawlError, SettingRefusal, messageOf } from "../base/errors.ts";
import { isObject } from "../base/values.ts";
import { NAMESPACE } from "../definition/fields.ts";
import { DEFAULT_TEMPLATE, TEMPLATE_NAME, TEMPLATE_NAME_MAX_CHARS } from "../definition/pod-templates.ts";
import { limits } from "../limits.ts";
import { parseQuantity, rereadPodScalars } from "./notation.ts";

type Fields = Readonly<Record<string, unknown>>;
type Named = Fields & { readonly name: string };
type Quantities = Readonly<Record<string, string | number>>;

export type TemplateContainer = Named & {
  readonly image?: string;
  readonly env?: readonly Named[];
  readonly volumeMounts?: readonly (Named & { readonly mountPath: string })[];
  readonly resources?: { readonly limits?: Quantities; readonly requests?: Quantities };
  readonly securityContext?: Fields;
  readonly terminationMessagePath?: string;
};

export type PodTemplate = {
  readonly name: string;
  /** The Pawl namespaces whose jobs may use the template. */
  readonly namespaces: readonly string[];
  readonly images: readonly string[];
  readonly hostPaths: readonly string[];
  readonly users: readonly string[];
  readonly kubernetesNamespace: string;
  readonly labels: Fields;
  readonly annotations: Fields;
  readonly spec: Fields & {
    /** The first container is the job's. */
    readonly containers: readonly [TemplateContainer, ...Named[]];
    readonly volumes?: readonly Named[];
    readonly imagePullSecrets?: readonly Named[];
    readonly activeDeadlineSeconds?: number;
  };
};

export type PodTemplates = ReadonlyMap<string, PodTemplate>;

/** The name prefix of the volumes that Pawl adds to a pod. */
export const VOLUME_PREFIX = "pawl-attempt-";

const DNS_LABEL = new RegExp(NAMESPACE);
/** A * must follow a separator, or ghcr.io/acme* would also allow ghcr.io/acme-fake. */
const IMAGES = /^(?:\*|[\w.:/@-]+(?:[/:@]\*)?)$/;
const HOST_PATH = /^(?!.*\/\.\.(?:\/|$))\/[^*:]*$/;
const UNSUPPORTED: Readonly<Record<string, string>> = {
  nodeName: "use nodeSelector or affinity, because Pawl's pods must go through the scheduler",
  schedulingGates: "Pawl decides when the pod starts",
  ephemeralContainers: "a new pod can't have any",
};

/** Throws one error that lists every problem. `ownNamespace` is the Kubernetes namespace that the worker runs in. */
export function parseTemplates(text: string, file: string, ownNamespace?: string): PodTemplates {
  const problems: string[] = [];
  const root = new Field(valueOf(text, file), "", problems).only("templates");
  const all = root.at("templates");
  const names = Object.keys(all.object());
  if (problems.length === 0 && names.length === 0) all.refuse("needs at least one template");
  if (names.length > limits.podTemplatesMax) all.refuse(`a worker can have up to ${limits.podTemplatesMax}; split them between pools`);
  for (const name of names.filter((each) => !TEMPLATE_NAME.test(each))) {
    all.at(name).refuse(`a name can have up to ${TEMPLATE_NAME_MAX_CHARS} ASCII letters, digits or . _ -`);
  }
  const templates = new Map(names.map((name) => [name, templateOf(name, all.at(name), ownNamespace)]));
  if (problems.length > 0) throw new PawlError("invalid", problems.map((problem) => `${file}: ${problem}`).join(";\n"));
  return templates;
}

/** Lists the problems that would make a worker reject this template. */
export function templateProblems(name: string, template: unknown): string[] {
  const problems: string[] = [];
  templateOf(name, new Field(withoutNulls(template), "", problems), undefined);
  return problems;
}

export function kubernetesNamespacesOf(templates: PodTemplates): string[] {
  return [...new Set([...templates.values()].map(({ kubernetesNamespace }) => kubernetesNamespace))];
}

export function templateFor(templates: PodTemplates, name: string | undefined, namespace: string | undefined): PodTemplate {
  const [wanted, own] = [name ?? DEFAULT_TEMPLATE, namespace || "default"];
  const template = templates.get(wanted);
  if (template?.namespaces.some((each) => each === "*" || each === own)) return template;
  const why = template === undefined ? "doesn't exist on this worker" : `doesn't allow jobs in the namespace ${own}`;
  throw new SettingRefusal("pod_template", `the pod template ${wanted} ${why}`, "payload.template");
}

function valueOf(text: string, file: string): unknown {
  const lineCounter = new LineCounter();
  const options = { lineCounter, merge: true, stringKeys: true, prettyErrors: false, logLevel: "error" } as const;
  const document = parseDocument(text.replace(/\r\n?/g, "\n"), options);
  // Only the first syntax error is reported, because the later ones are misleading.
  const [error] = [...document.errors, ...document.warnings];
  if (error !== undefined) {
    const hints: Partial<Record<typeof error.code, string>> = {
      MULTIPLE_DOCS: "put all templates in one YAML document",
      BAD_ALIAS: 'put a * in quotes, as in ["*"]',
    };
    throw new PawlError("invalid", `${file}: line ${lineCounter.linePos(error.pos[0]).line}: ${hints[error.code] ?? error.message}`);
  }
  try {
    rereadPodScalars(document);
    return withoutNulls(document.toJS({ maxAliasCount: 10 * limits.podTemplatesMax }));
  } catch (cause) {
    throw new PawlError("invalid", `${file}: ${messageOf(cause).split("\n", 1)[0]}`, { cause });
  }
}

/** Kubernetes treats a null field as a missing one. */
function withoutNulls(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value), (_, inner: unknown) => inner ?? undefined);
}

function templateOf(name: string, template: Field, ownNamespace: string | undefined): PodTemplate {
  template.only("namespaces", "images", "host_paths", "users", "pod");
  const namespaces = template.at("namespaces").texts(new RegExp(`^\\*$|${NAMESPACE}`), 'a Pawl namespace or "*"');
  if (namespaces.length === 0) template.at("namespaces").refuse('list the Pawl namespaces that may use this template, or ["*"] for all');
  const images = template.at("images").texts(IMAGES, 'an image, or a pattern like "ghcr.io/acme/*", "ghcr.io/acme/app:*" or "*"');
  const paths = template.at("host_paths").texts(HOST_PATH, "an absolute path like /srv/data");
  const users = template.at("users").texts(/^\d{1,10}(?::\d{1,10})?$/, 'numeric ids like "1000" or "1000:1000"');
  const pod = template.at("pod").only("metadata", "spec");
  const metadata = pod.at("metadata").only("namespace", "labels", "annotations");
  const kubernetesNamespace = metadata.at("namespace").text(DNS_LABEL, "a Kubernetes namespace, made of a-z, 0-9 and -");
  if (kubernetesNamespace === ownNamespace) {
    metadata.at("namespace").refuse(`Pawl itself runs in ${ownNamespace}, where pods could mount its tokens; use separate namespaces`);
  }
  const [labels, annotations] = [labelsOf(metadata.at("labels")), labelsOf(metadata.at("annotations"))];
  const spec = specOf(pod.at("spec"));
  if (images.length === 0 && spec.containers[0].image === undefined) {
    template.at("images").refuse('list the images that jobs may run, or ["*"] for any');
  }
  const hostPaths = paths.map((path) => posix.resolve("/", path));
  return { name, namespaces, images, hostPaths, users, kubernetesNamespace, labels, annotations, spec };
}

function labelsOf(labels: Field): Fields {
  for (const name of Object.keys(labels.object())) {
    if (name.startsWith("pawl.dev/")) labels.at(name).refuse("is reserved for Pawl");
    labels.at(name).text(/^/, "a string in quotes");
  }
  return labels.object();
}

function specOf(spec: Field): PodTemplate["spec"] {
  for (const [name, why] of Object.entries(UNSUPPORTED)) spec.optional(name)?.refuse(`isn't supported: ${why}`);
  spec.optional("restartPolicy")?.text(/^Never$/, "Never, because Pawl does the retrying");
  for (const [name, min] of Object.entries({ activeDeadlineSeconds: 1, terminationGracePeriodSeconds: 0 })) {
    const seconds = spec.optional(name);
    if (!Number.isInteger(seconds?.value) || Number(seconds?.value) < min) seconds?.refuse(`expected an integer of ${min} or more`);
  }
  spec.at("imagePullSecrets").named();
  for (const volume of spec.at("volumes").named()) {
    if (String(volume.at("name").value).startsWith(VOLUME_PREFIX)) volume.at("name").refuse("is reserved for Pawl");
  }
  const [main, ...sidecars] = spec.at("containers").named();
  for (const other of [...sidecars, ...spec.at("initContainers").named()]) other.at("image").text(/./, "an image");
  if (main !== undefined) checkContainer(main);
  const first = (main?.object() ?? { name: "main" }) as TemplateContainer;
  return { ...spec.object(), containers: [first, ...sidecars.map((each) => each.object() as Named)] };
}

function checkContainer(container: Field): void {
  for (const name of ["restartPolicy", "restartPolicyRules"]) container.optional(name)?.refuse("isn't supported: Pawl does the retrying");
  container.optional("image")?.text(/^[^\s*]+$/, "an image");
  container.optional("terminationMessagePath")?.text(/^\//, "an absolute path");
  container.at("securityContext").object();
  for (const word of [...container.at("command").items(), ...container.at("args").items()]) word.text(/^/, "a string in quotes");
  for (const variable of container.at("env").named()) variable.optional("value")?.text(/^/, "a string in quotes");
  for (const mount of container.at("volumeMounts").named()) mount.at("mountPath").text(/./, "a path");
  const resources = container.at("resources").only("limits", "requests", "claims");
  for (const amounts of [resources.at("limits"), resources.at("requests")]) {
    for (const amount of [amounts.optional("cpu"), amounts.optional("memory")]) {
      if (Number.isNaN(parseQuantity(String(amount?.value)))) amount?.refuse("expected a quantity like 500m or 128Mi");
    }
  }
}

/** A value in the file. Reading it as the wrong type records a problem and yields an empty value, so that checking can go on. */
class Field {
  readonly value: unknown;
  private readonly path: string;
  private readonly problems: string[];

  constructor(value: unknown, path: string, problems: string[]) {
    this.value = value;
    this.path = path;
    this.problems = problems;
  }

  /** Keeps only a field's first problem. Messages never show values, which may be passwords. */
  refuse(why: string): void {
    const start = `${this.path || "the file"}: `;
    if (!this.problems.some((problem) => problem.startsWith(start))) this.problems.push(start + why);
  }

  object(): Fields {
    if (isObject(this.value)) return this.value;
    if (this.value !== undefined) this.refuse("expected keys and values");
    return {};
  }

  at(name: string): Field {
    return new Field(this.object()[name], this.path === "" ? name : `${this.path}.${name}`, this.problems);
  }

  optional(name: string): Field | undefined {
    return name in this.object() ? this.at(name) : undefined;
  }

  only(...known: readonly string[]): this {
    for (const name of Object.keys(this.object()).filter((each) => !known.includes(each))) {
      const near = nearest(name, known);
      this.at(name).refuse(`unknown field (${near === undefined ? `expected ${known.join(", ")}` : `did you mean ${near}?`})`);
    }
    return this;
  }

  items(): Field[] {
    if (Array.isArray(this.value)) return Array.from(this.value, (item, at) => new Field(item, `${this.path}.${at}`, this.problems));
    if (this.value !== undefined) this.refuse("expected a list");
    return [];
  }

  named(): Field[] {
    const items = this.items();
    for (const item of items) item.at("name").text(/./, "a name");
    return items;
  }

  text(pattern: RegExp, what: string): string {
    if (typeof this.value === "string" && pattern.test(this.value)) return this.value;
    this.refuse(`expected ${what}`);
    return "";
  }

  texts(pattern: RegExp, what: string): string[] {
    return this.items().map((item) => item.text(pattern, typeof item.value === "number" ? `${what}, in quotes` : what));
  }
}
