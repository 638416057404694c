// Owns: what a CronJob of Kubernetes is as a job: its schedule, its policies, and the command of its one container.
// - A command runs on the node itself, without image and volumes: what needs more than a command and its variables is refused.

import type { NewJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { isRecord, listIn, present, recordIn, textIn } from "./fields.ts";
import type { Fields } from "./fields.ts";

/** Or the reason why it is none. */
export type CronJobReading = { readonly job: NewJob; readonly note?: string } | { readonly reason: string };

const overlaps: Readonly<Record<string, string>> = { Allow: "allow", Forbid: "skip", Replace: "cancel_running" };
const BACKOFF_LIMIT_DEFAULT = 6;
const LABEL_KEY = new RegExp(`^[A-Za-z0-9._/-]{1,${limits.labelKeyMaxChars}}$`);

export function isCronJob(value: Fields): boolean {
  return value["kind"] === "CronJob" && typeof value["apiVersion"] === "string";
}

export function cronJobOf(value: Fields): CronJobReading {
  const [metadata, spec, job] = [recordIn(value, "metadata"), recordIn(value, "spec"), recordIn(value, "spec", "jobTemplate", "spec")];
  const pod = recordIn(job, "template", "spec");
  const [container, ...others] = listIn(pod, "containers");
  if (!isRecord(container)) return { reason: "it has no container" };
  const needs = others.length > 0 || listIn(pod, "initContainers").length > 0 ? "several containers" : neededBy(container);
  if (needs !== undefined) return { reason: `it needs ${needs}, which a command on a node does not have; write it as a job of your own` };
  const image = textIn(container, "image") ?? "its image";
  const argv = [...listIn(container, "command"), ...listIn(container, "args")].map(String);
  if (listIn(container, "command").length === 0) return { reason: `it runs what ${image} starts by itself; name that under command` };
  const env = variablesOf(container);
  const [name = "", namespace = "default"] = [textIn(metadata, "name"), textIn(metadata, "namespace")];
  const deadline = textIn(spec, "startingDeadlineSeconds");
  const timeout = textIn(job, "activeDeadlineSeconds");
  return {
    note: `${name}: runs on the nodes themselves, not in ${image}`,
    job: present({
      job_id: namespace === "default" ? name : `${namespace}.${name}`,
      job_type: "shell",
      schedule: present({ cron: textIn(spec, "schedule"), timezone: textIn(spec, "timeZone") }),
      payload: present({
        argv: argv.map((text) => withVariables(text, env)),
        env: Object.keys(env).length === 0 ? undefined : env,
        cwd: textIn(container, "workingDir"),
      }),
      overlap: overlaps[textIn(spec, "concurrencyPolicy") ?? "Allow"],
      retry: { max_attempts: 1 + Number(textIn(job, "backoffLimit") ?? BACKOFF_LIMIT_DEFAULT), initial_delay: "PT10S", max_delay: "PT6M" },
      timeout: timeout === undefined ? `P${limits.timeoutMaxMs / 86_400_000}D` : `PT${timeout}S`,
      misfire: deadline === undefined ? undefined : { policy: "skip", within: `PT${deadline}S` },
      namespace: namespace === "default" ? undefined : namespace,
      labels: labelsOf(recordIn(metadata, "labels")),
      paused: spec["suspend"] === true ? true : undefined,
    }) as NewJob,
  };
}

/** What only a pod has. */
function neededBy(container: Fields): string | undefined {
  if (listIn(container, "envFrom").length > 0) return "variables from a ConfigMap or a Secret (envFrom)";
  const foreign = listIn(container, "env").find((each) => isRecord(each) && each["valueFrom"] !== undefined);
  if (isRecord(foreign)) return `the variable ${textIn(foreign, "name")} from somewhere else (valueFrom)`;
  return listIn(container, "volumeMounts").length > 0 ? "volumes" : undefined;
}

function variablesOf(container: Fields): Readonly<Record<string, string>> {
  const pairs = listIn(container, "env").filter(isRecord).map((each) => [textIn(each, "name") ?? "", textIn(each, "value") ?? ""] as const);
  return Object.fromEntries(pairs);
}

/** $(NAME) stands for a variable, and $$ for a dollar sign. */
function withVariables(text: string, env: Readonly<Record<string, string>>): string {
  return text.replace(/\$\$|\$\(([\w.-]+)\)/g, (whole, name?: string) => (name === undefined ? "$" : (env[name] ?? whole)));
}

function labelsOf(labels: Fields): Fields | undefined {
  const own = Object.entries(labels).filter(([name, value]) => LABEL_KEY.test(name) && typeof value === "string");
  return own.length === 0 ? undefined : Object.fromEntries(own);
}
