// Shows a job's definition in plain English and as JSON.

import type { ComponentChildren } from "preact";
import { isObject, typeable } from "../../base/values.ts";
import { allFields, leavesOf } from "../../definition/table.ts";
import { shellScriptOf, methodOf, textIn, type Fields } from "../editor/draft.ts";
import { describeKeyRate, describeLimit } from "../cluster/queues.ts";
import { to } from "../app/router.ts";
import type { Job } from "../app/types.ts";
import { count, cronSummary, isoMs, formatIsoDuration, scheduleSummary } from "../../descriptions/humanize.ts";
import { Copy } from "../ui/copy-command.tsx";
import { outcomeRows } from "../editor/exit-code-fields.tsx";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { describeEvents, describeMatch } from "../alerts/describe.ts";
import { UpstreamList } from "../editor/upstream-list.tsx";
import { Time } from "../ui/timestamp.tsx";
import { inputLines } from "../actions/trigger-skip.ts";
import { urlSecretOf } from "../../definition/secret-addresses.ts";

const overlaps: Readonly<Record<string, string>> = {
  skip: "skip the new run",
  queue: "queue the newest run",
  cancel_running: "cancel the previous run",
  allow: "run both",
};

/** Shows triggers other than a schedule: alert events or upstream jobs. */
function EventTriggers({ job: { depends_on: upstreams = [], alert } }: { readonly job: Job }) {
  if (alert !== undefined)
    return (
      <>
        {describeEvents({ after: null, ...alert })} ({describeMatch(alert.match ?? {})})
      </>
    );
  return <UpstreamList upstreams={upstreams} />;
}

/** Whether the schedule has options that the short summary omits. */
function hasExtraOptions(schedule: Job["schedule"]): boolean {
  const more = ["rrule", "before", "any_of", "anchor", "start_at", "end_at", "jitter", "max_executions", "calendar"];
  return schedule !== null && more.some((name) => name in schedule);
}

/** What the job does, when and for whom. */
export function JobSummary({ job }: { readonly job: Job }) {
  const { schedule, namespace, owner, description } = job;
  const command = commandOf(job) || job.job_type;
  const isShort = cronSummary(schedule?.cron ?? "@daily", job.schedule_warning) !== undefined && !hasExtraOptions(schedule);
  return (
    <div class="job-summary">
      {description === "" ? null : <p>{description}</p>}
      <code title={command}>{command}</code>
      <span>
        {isShort ? scheduleSummary(job) : job.schedule_text} {schedule === null ? <Time at={job.schedule_time} worded /> : null}
      </span>
      <span class="soft">
        Namespace <a href={to(["jobs"], { namespace })}>{namespace}</a>
      </span>
      {owner === undefined ? null : (
        <span class="soft">
          Owner <a href={to(["jobs"], { owner })}>{owner}</a>
        </span>
      )}
    </div>
  );
}

export function JobDefinition({ job }: { readonly job: Job }) {
  const { schedule } = job;
  const json = JSON.stringify(job, null, 2);
  const settings = settingsOf(job);
  const rowsWhere = (isDefault: boolean): readonly FactRow[] =>
    settings.flatMap(([name, value, is]): FactRow[] => (is === isDefault ? [[name, value]] : []));
  const rows: readonly FactRow[] = [
    ["Type", job.job_type],
    ...(schedule?.cron === undefined ? [] : [["Cron", <code>{schedule.cron}</code>] as const]),
    ...(schedule?.rrule === undefined ? [] : [["Rule", <code>{[schedule.rrule].flat().join(" ")}</code>] as const]),
    ...(schedule?.timezone === undefined ? [] : [["Time zone", schedule.timezone] as const]),
    ...((job.alert ?? job.depends_on) ? [[job.alert ? "Notifies when a job" : "Runs when", <EventTriggers job={job} />] as const] : []),
    ...(job.inputs === undefined ? [] : [["Inputs", inputLines(job.inputs).join(", ")] as const]),
    ...outcomeRows(job),
    ...rowsWhere(false),
  ];
  return (
    <>
      <FactList rows={rows} />
      <details class="commands">
        <summary>Defaults and revision</summary>
        <FactList rows={[...rowsWhere(true), ["Revision", job.revision]]} />
      </details>
      <details class="commands">
        <summary>As JSON</summary>
        <Copy text={json} />
        <pre tabIndex={0} aria-label="Definition as JSON">
          {json}
        </pre>
      </details>
    </>
  );
}

type Setting = readonly [name: string, value: ComponentChildren, isDefault: boolean];

function settingsOf(job: Job): readonly Setting[] {
  const { retry, misfire, labels, overlap } = job;
  const isDefault = (...names: readonly string[]): boolean => names.every((name) => hasDefault(job, name));
  const defaultOverlap =
    (job.depends_on ?? job.alert) !== undefined ? "queue" : job.schedule === null || job.schedule.before ? "allow" : "skip";
  const retries =
    retry.max_attempts === 1 ? "none" : `${retry.max_attempts} attempts, first retry after ${formatIsoDuration(retry.initial_delay)}`;
  const catchUp = `${misfire.policy === "fire_all" ? "catch up all" : "catch up the latest"}, within ${formatIsoDuration(misfire.within)}`;
  const restarts = job.delivery === "at_most_once" ? "never run it twice" : "run it again";
  const hasLabels = Object.keys(labels).length > 0;
  return [
    ["Retries", retries, isDefault("retry")],
    ["Timeout", `${formatIsoDuration(job.timeout)} per attempt`, isDefault("timeout")],
    ["Expires", job.expires ? `${formatIsoDuration(job.expires)} after it is due` : "never", isDefault("expires")],
    ["If still running when due", overlaps[overlap] ?? overlap, overlap === defaultOverlap],
    ["Concurrency limit", describeLimit(job.max_concurrent, job.concurrency_key, overlap), isDefault("max_concurrent", "concurrency_key")],
    ["Rate limit", describeKeyRate(job), isDefault("rate")],
    ["Queue", <a href={to(["queues"])}>{job.queue}</a>, job.queue === job.namespace],
    ["Missed runs", misfire.policy === "skip" ? "don't catch up" : catchUp, isDefault("misfire")],
    ["If the outcome is unknown", restarts, isDefault("delivery")],
    ["Runs on", describePlacement(job), job.placement.tags.length === 0 && job.resources === undefined && job.every_node !== true],
    ["Priority", job.priority, isDefault("priority")],
    ["Labels", hasLabels ? labelLinks(labels) : "none", !hasLabels],
  ];
}

function hasDefault(job: Fields, name: string): boolean {
  return leavesOf(allFields.filter((field) => field.name === name)).every(({ path, omitted }) => {
    const value = path.split(".").reduce<unknown>((within, part) => (isObject(within) ? within[part] : undefined), job);
    return value === undefined || value === omitted || (typeof value === "string" && isoMs(value) === omitted);
  });
}

export function labelLinks(labels: Job["labels"]): ComponentChildren {
  return Object.entries(labels).map(([name, value], i) => (
    <span key={name}>
      {i === 0 ? "" : ", "}
      <a href={to(["jobs"], { label: `${name}=${value}` })}>
        {name}={value}
      </a>
    </span>
  ));
}

function describePlacement({ placement: { tags, mode }, resources: { cpu, memory_mb: memory } = {}, every_node: isEach }: Job): string {
  const [all, some] = isEach ? ["every member", "every node"] : ["any node", "nodes"];
  const [first = ""] = tags;
  const which = tags.length === 1 ? `the tag ${first}` : `${mode === "all" ? "all" : "any"} of ${tags.join(", ")}`;
  const isNamed = tags.length === 1 && first.startsWith("node:");
  const nodes = tags.length === 0 ? all : isNamed ? first.replace(":", " ") : `${some} with ${which}`;
  const needs = [cpu === undefined ? [] : count(cpu, "CPU"), memory === undefined ? [] : `${memory} MiB`].flat();
  return needs.length === 0 ? nodes : `${nodes} with ${needs.join(" and ")} free`;
}

function commandOf({ job_type: type, payload, alert }: Job): string {
  const line = type === "container" ? "" : (shellScriptOf(payload) ?? textIn(payload, "command"));
  const listed = (name: string): string[] => (isObject(payload) && Array.isArray(payload[name]) ? payload[name].map(String) : []);
  const words = type === "container" ? [textIn(payload, "image"), ...listed("entrypoint"), ...listed("command")] : listed("argv");
  const secret = urlSecretOf(payload);
  const url = secret === undefined ? textIn(payload, "url") : `[secret ${secret}]`;
  return line || typeable(words) || (url === "" ? "" : `${methodOf({ payload, alert })} ${url}`);
}
