// Shows a job's definition in plain English and as JSON.

import type { ComponentChildren } from "preact";
import { isObject, typeable } from "../../base/values.ts";
import { allFields, leavesOf } from "../../definition/table.ts";
import { lineOf, methodOf, textIn, type Fields } from "../editor/draft.ts";
import { limitWords } from "../cluster/queues.ts";
import { to } from "../app/router.ts";
import type { Job as Definition } from "../app/types.ts";
import { count, cronWords, isoMs, isoWords, scheduleWords } from "../format/humanize.ts";
import { Copy } from "../ui/copy-command.tsx";
import { endRows } from "../editor/exit-code-fields.tsx";
import { FactList, type FactRow } from "../ui/description-list.tsx";
import { Section } from "../ui/page-layout.tsx";
import { eventWords, matchWords } from "../alerts/describe.ts";
import { After } from "../editor/dependency-field.tsx";
import { Time } from "../ui/timestamp.tsx";
import { inputLines } from "../actions/trigger-skip.ts";

const overlaps: Readonly<Record<string, string>> = {
  skip: "skip the new run",
  queue: "queue the newest run",
  cancel_running: "cancel the previous run",
  allow: "run both",
};

/** Shows triggers other than a schedule: alert events or upstream jobs. */
function Others({ job: { depends_on: upstreams = [], alert } }: { readonly job: Definition }) {
  if (alert !== undefined)
    return (
      <>
        {eventWords({ after: null, ...alert })} ({matchWords(alert.match ?? {})})
      </>
    );
  return <After upstreams={upstreams} />;
}

/** Whether the schedule has options that the short summary omits. */
function hasMore(schedule: Definition["schedule"]): boolean {
  const more = ["any_of", "anchor", "start_at", "end_at", "jitter", "max_executions", "calendar"];
  return schedule !== null && more.some((name) => name in schedule);
}

export function About({ job }: { readonly job: Definition }) {
  const { schedule } = job;
  const json = JSON.stringify(job, null, 2);
  const settings = settingsOf(job);
  const rowsWhere = (isDefault: boolean): readonly FactRow[] => {
    return settings.flatMap(([name, value, is]): FactRow[] => (is === isDefault ? [[name, value]] : []));
  };
  const rows: readonly FactRow[] = [
    [
      job.alert !== undefined ? "Notifies when a job" : job.depends_on === undefined ? "Schedule" : "Runs after",
      job.alert !== undefined || job.depends_on !== undefined ? (
        <Others job={job} />
      ) : (
        <>
          {cronWords(schedule?.cron ?? "@daily") === undefined || hasMore(schedule) ? job.schedule_text : scheduleWords(job)}
          {schedule?.cron === undefined ? null : (
            <>
              <br />
              <code>{schedule.cron}</code> {schedule.timezone}
            </>
          )}
          {schedule === null ? (
            <>
              {" "}
              <Time at={job.schedule_time} seconds />
            </>
          ) : null}
        </>
      ),
    ],
    ["Runs", runs(job)],
    ...(job.inputs === undefined ? [] : [["Inputs", inputLines(job.inputs).join(", ")] as const]),
    ...endRows(job),
    ...rowsWhere(false),
  ];
  return (
    <Section title="Definition">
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
    </Section>
  );
}

type Setting = readonly [name: string, value: ComponentChildren, isDefault: boolean];

function settingsOf(job: Definition): readonly Setting[] {
  const { retry, misfire, labels, owner, overlap } = job;
  const isDefault = (...names: readonly string[]): boolean => names.every((name) => hasDefault(job, name));
  const usualOverlap = (job.depends_on ?? job.alert) !== undefined ? "queue" : job.schedule === null ? "allow" : "skip";
  const retries = retry.max_attempts === 1 ? "none" : `${retry.max_attempts} attempts, first retry after ${isoWords(retry.initial_delay)}`;
  const caughtUp = `${misfire.policy === "fire_once" ? "catch up the latest" : "catch up all"}, within ${isoWords(misfire.within)}`;
  const restarts = job.delivery === "at_most_once" ? "never run it twice" : "run it again";
  const hasLabels = Object.keys(labels).length > 0;
  return [
    ["Retries", retries, isDefault("retry")],
    ["Timeout", `${isoWords(job.timeout)} per attempt`, isDefault("timeout")],
    ["If still running when due", overlaps[overlap] ?? overlap, overlap === usualOverlap],
    ["Concurrency limit", limitWords(job.max_concurrent, job.concurrency_key, overlap), isDefault("max_concurrent", "concurrency_key")],
    ["Queue", <a href={to(["queues"])}>{job.queue}</a>, job.queue === job.namespace],
    ["Missed runs", misfire.policy === "skip" ? "don't catch up" : caughtUp, isDefault("misfire")],
    ["If the outcome is unknown", restarts, isDefault("delivery")],
    ["Runs on", whereWords(job), job.placement.tags.length === 0 && job.resources === undefined && job.every_node !== true],
    ["Priority", job.priority, isDefault("priority")],
    ["Namespace", job.namespace, isDefault("namespace")],
    ["Owner", owner === undefined ? "none" : <a href={to(["jobs"], { owner })}>{owner}</a>, owner === undefined],
    ["Labels", hasLabels ? labelLinks(labels) : "none", !hasLabels],
  ];
}

function hasDefault(job: Fields, name: string): boolean {
  return leavesOf(allFields.filter((field) => field.name === name)).every(({ path, omitted }) => {
    const value = path.split(".").reduce<unknown>((within, part) => (isObject(within) ? within[part] : undefined), job);
    return value === undefined || value === omitted || (typeof value === "string" && isoMs(value) === omitted);
  });
}

function labelLinks(labels: Definition["labels"]): ComponentChildren {
  return Object.entries(labels).map(([name, value], i) => (
    <span key={name}>
      {i === 0 ? "" : ", "}
      <a href={to(["jobs"], { label: `${name}=${value}` })}>
        {name}={value}
      </a>
    </span>
  ));
}

function whereWords({ placement: { tags, mode }, resources: { cpu, memory_mb: memory } = {}, every_node: isEach }: Definition): string {
  const [all, some] = isEach ? ["every member", "every node"] : ["any node", "nodes"];
  const [first = ""] = tags;
  const which = tags.length === 1 ? `the tag ${first}` : `${mode === "all" ? "all" : "any"} of ${tags.join(", ")}`;
  const isNamed = tags.length === 1 && first.startsWith("node:");
  const nodes = tags.length === 0 ? all : isNamed ? first.replace(":", " ") : `${some} with ${which}`;
  const needs = [cpu === undefined ? [] : count(cpu, "CPU"), memory === undefined ? [] : `${memory} MiB`].flat();
  return needs.length === 0 ? nodes : `${nodes} with ${needs.join(" and ")} free`;
}

/** Shows the job's command or HTTP request. */
function runs({ job_type: type, payload, alert }: Definition): ComponentChildren {
  const line = type === "container" ? "" : (lineOf(payload) ?? textIn(payload, "command"));
  const listed = (name: string): string[] => (isObject(payload) && Array.isArray(payload[name]) ? payload[name].map(String) : []);
  const words = type === "container" ? [textIn(payload, "image"), ...listed("entrypoint"), ...listed("command")] : listed("argv");
  const url = textIn(payload, "url");
  const told = line || typeable(words) || (url === "" ? "" : `${methodOf({ payload, alert })} ${url}`);
  return told === "" ? (
    type
  ) : (
    <>
      {type}
      <code class="told">{told}</code>
    </>
  );
}
