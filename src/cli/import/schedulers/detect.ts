// Detects other schedulers' files by looking for features that Pawl jobs never have. Suggests alternatives for unsupported formats.

import { isObject } from "../../../base/values.ts";
import { PawlError } from "../../../base/errors.ts";
import { textIn, type Fields } from "../unknown-values.ts";
import { parseText } from "../../../api/json.ts";
import { lenientText, utf8Bytes } from "../../../base/bytes.ts";
import { unlessRefused } from "../../../base/fallbacks.ts";
import { isDkron } from "./dkron.ts";
import { JsonValues } from "../documents/json-values.ts";

const EXAMPLE = '{"job_id": "report", "job_type": "http", "schedule": {"cron": "0 9 * * 1-5"}, "payload": {"url": "https://..."}}';
const INSTEAD = `write one JSON job per line, like ${EXAMPLE}`;

export function isOfeliaIni(text: string): boolean {
  const first = /^[ \t]*([^;#\s].*)/m.exec(text)?.[1] ?? "";
  return /^\[\s*(?:global\s*\]|job-[\w-]+[\s\]])/i.test(first) && /^[ \t]*\[\s*job-/im.test(text);
}

export function isQuartzXml(text: string): boolean {
  return /^\s*</.test(text) && /<job-scheduling-data[\s>]/.test(text);
}

/** Recognizes ofelia INI, Quartz XML and EventBridge lists by how the file starts. The usual YAML and JSON checks miss them. */
export function startsLikeOtherFormat(start: string): boolean {
  return isOfeliaIni(start) || isQuartzXml(start) || /^\{\s*"(?:Rules|Schedules)"\s*:/.test(start);
}

export function isEventBridge(value: Fields): boolean {
  return "ScheduleExpression" in value || /^arn:[\w-]+:(?:events|scheduler):/.test(textIn(value, "Arn") ?? "");
}

const WORKFLOW =
  "it is a GitHub Actions workflow, which needs GitHub's runners; " +
  "to run its commands here, add a job with `pawl job add --cron SCHEDULE --tz UTC -- COMMAND`";

const tools: readonly (readonly [string, (value: Fields) => boolean])[] = [
  ["a CloudFormation template", (value) => "AWSTemplateFormatVersion" in value || isObject(value["Resources"])],
  ["a Serverless Framework file", (value) => "provider" in value && "functions" in value],
  ["a GitLab CI or Azure Pipelines file", (value) => Array.isArray(value["stages"]) || ("pool" in value && "steps" in value)],
  ["a CircleCI file", (value) => "workflows" in value && "version" in value],
  ["an Ansible playbook", (value) => "hosts" in value && ("tasks" in value || "roles" in value)],
  ["a list of Vercel cron jobs", (value) => Array.isArray(value["crons"])],
  ["an App Engine cron.yaml", (value) => Array.isArray(value["cron"])],
];

/** Explains why a value from another tool can't be imported. Returns undefined if the tool isn't recognized. */
export function foreignValue(value: Fields): string | undefined {
  if ("job_type" in value) return undefined;
  if (isEventBridge(value)) return "it is an Amazon EventBridge schedule";
  if ("httpTarget" in value || "pubsubTarget" in value) return `it is a Google Cloud Scheduler job; ${INSTEAD}`;
  if (typeof value["apiVersion"] === "string") return `it is a Kubernetes ${String(value["kind"])}; only CronJobs can be imported`;
  if (isObject(value["jobs"]) && ("on" in value || "name" in value)) return WORKFLOW;
  if (isObject(value["services"])) return "this Docker Compose file has no ofelia jobs in its service labels";
  if ("job_id" in value) return undefined;
  const tool = tools.find(([, matches]) => matches(value))?.[0];
  return tool && `it is ${tool}, which can't be imported; ${INSTEAD}`;
}

const formats: readonly (readonly [RegExp, string])[] = [
  [/^\s*```/, "Markdown (remove the lines with ```)"],
  [/^\s*(?:\/\/|\/\*)/, "JSON with comments (remove them)"],
  [/(?!\s)\p{Cc}\[/u, "text with terminal color codes (save it without them)"],
  [/<plist[\s>]/, "a launchd property list"],
  [/^\s*<\?xml|^\s*<[A-Za-z]/, "XML, such as a Windows Task Scheduler export"],
  [/^\[(?:Timer|Unit|Service)\]/m, "a systemd unit"],
  [/^START_HOURS_RANGE|^\d+\s+\d+\s+[\w.-]+\s+\S+.*$/m, "an anacrontab, whose lines have no time of day"],
  [/^(?:from|import) \S+/m, "a Python program"],
  [/^\s*(?:pipeline|node)\s*\{/m, "a Jenkinsfile"],
  [/^(?:job|resource) "[^"]+".*\{/m, "a Nomad or Terraform file"],
  [/^\[\[?[\w.-]+\]\]?\s*$|^job_(?:id|type)\s*=/m, "a TOML or INI file"],
];

/** Returns the column count if the first two lines look like CSV, or 1 otherwise. */
function columnsOf(text: string): number {
  const [head = "", row = ""] = text.split("\n").filter((line) => line.trim() !== "");
  const counts = [",", ";", "\t"].map((separator) => [head, row].map((line) => line.replace(/"[^"]*"/g, "").split(separator).length));
  return Math.max(...counts.map(([first = 1, second = first]) => (first > 2 && Math.abs(first - second) <= 1 ? first : 1)));
}

export function refuseForeign(text: string, name: string): never {
  const known = formats.find(([pattern]) => pattern.test(text))?.[1];
  const columns = columnsOf(text);
  const what = known ?? (columns > 2 ? `a table with ${columns} columns (CSV)` : undefined);
  if (what !== undefined) throw new PawlError("config", `${name} is ${what}, which can't be imported; ${INSTEAD}`);
  const read = "JSON (one job per line, or a list); YAML; a crontab (--crontab); Kubernetes CronJobs; Dkron jobs; ofelia jobs";
  throw new PawlError("config", `${name} isn't in a supported format: ${read}`);
}

// Detects another tool's JSON from the start of a file, so the full document reader is loaded only when needed.

/** Whether the JSON begins with another tool's job. `start` may be truncated, so Kubernetes objects are detected by their first field. */
export function isForeign(start: string): boolean {
  if (/^\[?\s*\{\s*"(?:apiVersion|kind)"\s*:/.test(start)) return true;
  const value = firstValue(start);
  return isObject(value) && !("job_type" in value) && (isDkron(value) || foreignValue(value) !== undefined);
}

/** Returns undefined if the first value is incomplete or invalid. Errors are reported later. */
function firstValue(start: string): unknown {
  return unlessRefused(() => {
    const lines = lenientText(new JsonValues("").cut(utf8Bytes(start)));
    return lines.includes("\n") ? parseText(lines.slice(0, lines.indexOf("\n")), "") : undefined;
  });
}
