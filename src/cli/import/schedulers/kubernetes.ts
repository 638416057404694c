// Translates a Kubernetes CronJob's schedule and policies into a container job.

import { limits } from "../../../limits.ts";
import { definedFields, recordIn, textIn, type Fields } from "../unknown-values.ts";
import { goSchedule, inGoZone, type GoDialect } from "./go-cron.ts";
import { isYamlTrue, podOf } from "./kubernetes-pod.ts";
import { NO_TIMEOUT, labelsOf, noteOthers, refuseEntry, type AddNote, type TranslationOptions } from "./translation.ts";

const KUBERNETES: GoDialect = { tool: "Kubernetes", five: "minutes first", hasSeconds: false, library: 3 };
const overlaps: ReadonlyMap<string, string> = new Map([
  ["Allow", "allow"],
  ["Forbid", "skip"],
  ["Replace", "cancel_running"],
]);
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

export function cronJobOf(value: Fields, { serverZone }: TranslationOptions, note: AddNote): Fields {
  const [metadata, spec, job] = [recordIn(value, "metadata"), recordIn(value, "spec"), recordIn(value, "spec", "jobTemplate", "spec")];
  const name = textIn(metadata, "name") || refuseEntry("it has no metadata.name");
  const namespace = textIn(metadata, "namespace") || "default";
  const policy = textIn(spec, "concurrencyPolicy") || "Allow";
  requireOnePod(job);
  const rule = goSchedule(textIn(spec, "schedule") ?? "", KUBERNETES);
  const deadline = textIn(spec, "startingDeadlineSeconds");
  const timeout = textIn(job, "activeDeadlineSeconds");
  const attempts = Math.min(1 + Number(textIn(job, "backoffLimit") ?? BACKOFF_LIMIT_DEFAULT), limits.attemptsMax);
  if (timeout !== undefined && attempts > 1) note("activeDeadlineSeconds now limits each attempt, not all attempts together");
  noteOthers(spec, CRON_JOB_FIELDS, note);
  noteOthers(job, JOB_FIELDS, note);
  return definedFields({
    job_id: namespace === "default" ? name : `${namespace}.${name}`,
    job_type: "container",
    schedule: inGoZone(rule, textIn(spec, "timeZone") || serverZone, KUBERNETES.tool, note),
    ...podOf(recordIn(job, "template", "spec"), note),
    overlap: overlaps.get(policy) ?? refuseEntry(`concurrencyPolicy: expected Allow, Forbid or Replace, got ${JSON.stringify(policy)}`),
    retry: { max_attempts: attempts, initial_delay: "PT10S", max_delay: "PT6M" },
    timeout: timeout === undefined ? NO_TIMEOUT : `PT${timeout}S`,
    misfire: deadline === undefined ? undefined : { policy: "skip", within: `PT${deadline}S` },
    namespace: namespace === "default" ? undefined : namespace,
    labels: labelsOf(recordIn(metadata, "labels"), note),
    paused: isYamlTrue(spec["suspend"]) ? true : undefined,
  });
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
