// Translates a Kubernetes CronJob's schedule and policies into a container job.

import { limits } from "../../../limits.ts";
import { definedFields, recordIn, textIn, type Fields } from "../unknown-values.ts";
import { goSchedule, inGoZone, type GoDialect } from "./go-cron.ts";
import { POD_ADVICE, podOf } from "./kubernetes-pod.ts";
import { refuseJobFeatures, splitPod, templateNameOf } from "./kubernetes-template.ts";
import {
  isYamlTrue,
  labelsOf,
  NO_TIMEOUT,
  noteOthers,
  Obstacles,
  refuseEntry,
  type AddNote,
  type TranslationOptions,
} from "./translation.ts";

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
