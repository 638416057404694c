// Translates a shell or HTTP job from Dkron's API format.

import { isUtf8 } from "node:buffer";
import { parseText } from "../../../api/json.ts";
import { formatDuration, parseInstant } from "../../../base/time.ts";
import { keepingBackground } from "../../../definition/background.ts";
import { definedFields, recordIn, textIn, type Fields } from "../unknown-values.ts";
import { goDurationMs, goSchedule, inGoZone, type GoDialect } from "./go-cron.ts";
import { jobAsUser } from "../run-as.ts";
import { DKRON_PLACE_ADVICE } from "../placement.ts";
import {
  NO_TIMEOUT,
  isSet,
  labelsOf,
  noteOthers,
  pairsOf,
  refuseEntry,
  refuseOthers,
  safeName,
  tagOf,
  unlessEmpty,
} from "./translation.ts";
import type { AddNote, TranslationOptions } from "./translation.ts";

const DKRON: GoDialect = { tool: "Dkron", hasSeconds: true, library: 3 };
// oxfmt-ignore
const READ = [
  "name", "displayname", "schedule", "timezone", "owner", "owner_email", "disabled", "tags", "metadata", "retries", "parent_job",
  "processors", "concurrency", "executor", "executor_config", "ephemeral", "starts_at", "expires_at",
];
/** Fields that Dkron computes or records itself. */
const DERIVED = ["id", "success_count", "error_count", "last_success", "last_error", "dependent_jobs", "status", "next"];
const BOUNDS = ["starts_at", "expires_at", "ephemeral"];
/**
 * A Pawl job needs a time to run, so Dkron's @manually jobs are scheduled in the far future. If they were imported as paused jobs instead,
 * resuming them would make them run.
 */
const NEVER = "9999-01-01T00:00:00Z";
const HTTP_TIMEOUT_SECONDS = 30;
// oxfmt-ignore
/** The values that Dkron's "~" can stand for in each schedule field, as [lowest value, number of values]. */
const HASH_RANGES = [[0, 60], [0, 60], [0, 24], [1, 28], [1, 12], [0, 7]] as const;

export function isDkron(value: Fields): boolean {
  const hasTime = typeof value["schedule"] === "string" || typeof value["parent_job"] === "string";
  return hasTime && typeof value["executor"] === "string" && !("job_type" in value);
}

export function dkronJobOf(value: Fields, options: TranslationOptions, note: AddNote): Fields {
  const executor = textIn(value, "executor");
  if (executor !== "shell" && executor !== "http") refuseEntry(`its \`executor\` is ${executor}; only shell and http can be imported`);
  const name = textIn(value, "name") || refuseEntry("it has no name");
  const parent = textIn(value, "parent_job") ?? "";
  const config = recordIn(value, "executor_config");
  const place = placeOf(recordIn(value, "tags"), options, note);
  if (parent !== "" && place["every_node"] === true) {
    refuseEntry("it runs after its parent on every node, which Pawl can't do; for one node, add --one-node");
  }
  const job = definedFields({
    job_id: safeName(name),
    job_type: executor,
    ...(parent === "" ? timeOf(value, name, options, note) : afterParent(value, parent, note)),
    ...(executor === "shell" ? commandOf(config, name, note) : requestOf(config, note)),
    ...place,
    description: textIn(value, "displayname") || undefined,
    owner: textIn(value, "owner") || undefined,
    overlap: textIn(value, "concurrency") === "forbid" ? "skip" : "allow",
    retry: { max_attempts: 1 + Number(textIn(value, "retries") ?? 0) },
    labels: labelsOf(recordIn(value, "metadata"), note),
    paused: isTrue(textIn(value, "disabled")) ? true : undefined,
  });
  const processors = Object.keys(recordIn(value, "processors"));
  if (processors.length > 0) note(`not imported: the processors ${processors.join(", ")}; \`pawl job logs\` shows a run's output`);
  if (isSet(value["owner_email"])) note("not imported: owner_email; to get email: `pawl alert add --on failed --email ADDRESS`");
  noteOthers(value, [...READ, ...DERIVED], note);
  return executor === "shell" && options.runAs !== undefined ? jobAsUser(job, textIn(config, "su") || options.runAs) : job;
}

function isTrue(text: string | undefined): boolean {
  return /^(?:1|t|true)$/i.test(text ?? "");
}

/** Dkron ignores the schedule of a job that has a parent. */
function afterParent(value: Fields, parent: string, note: AddNote): Fields {
  const bound = BOUNDS.find((name) => isSet(value[name]));
  if (bound !== undefined) refuseEntry(`a job that runs after another one can't have ${bound}`);
  if (!/^(?:@manually)?$/.test(textIn(value, "schedule") ?? "")) note("as in Dkron, it runs after its parent and not on its own schedule");
  return { depends_on: [{ job_id: safeName(parent) }] };
}

function timeOf(value: Fields, name: string, { serverZone, nowMs }: TranslationOptions, note: AddNote): Fields {
  const time = (textIn(value, "schedule") ?? "").trim();
  if (time === "@manually") return onlyTriggered(value, note);
  const [start, end] = [textIn(value, "starts_at") || undefined, textIn(value, "expires_at") || undefined];
  const [, at, grace] = /^@at\s+(\S+)$/.exec(time) ?? /^@after\s+(\S+)\s+<?\+?([^\s>]+)>?$/.exec(time) ?? [];
  if (at !== undefined) {
    const atMs = parseInstant(at, "schedule");
    if (atMs + (grace === undefined ? 0 : goDurationMs(grace, "@after")) < nowMs) refuseEntry(`its only run, at ${at}, is in the past`);
    const isOutside = (start && atMs < parseInstant(start, "starts_at")) || (end && atMs > parseInstant(end, "expires_at"));
    return isOutside ? refuseEntry(`its only run, at ${at}, isn't between starts_at and expires_at`) : { schedule_time: at };
  }
  const rule = goSchedule(time === "@minutely" ? "0 * * * * *" : withHash(time, name), DKRON);
  const own = textIn(value, "timezone") || undefined;
  const isIgnored = own !== undefined && rule.cron !== undefined && time.startsWith("@");
  if (isIgnored && own !== serverZone) note("Dkron ignores a job's timezone with a schedule like @daily, and so does the import");
  const isEphemeral = isTrue(textIn(value, "ephemeral"));
  if (isEphemeral) note("ephemeral: the job finishes after its first run, even if that run fails");
  const bounds = { start_at: start, end_at: end, max_executions: isEphemeral ? 1 : undefined };
  const zoned = inGoZone(rule, isIgnored ? serverZone : (own ?? serverZone), DKRON.tool, note);
  return { schedule: definedFields({ ...zoned, ...bounds }), misfire: { policy: "skip" } };
}

function onlyTriggered(value: Fields, note: AddNote): Fields {
  note("@manually becomes a one-off job in the year 9999, so it only runs when you use `pawl job trigger`");
  const bounds = BOUNDS.filter((name) => isSet(value[name]));
  if (bounds.length > 0) note(`not imported: ${bounds.join(", ")}; you can trigger the job at any time, and more than once`);
  return { schedule_time: NEVER };
}

/** Replaces each ~ with a number derived from the job's name, as Dkron does. */
function withHash(time: string, name: string): string {
  const sum = Array.from(name).reduce((total, char) => total + (char.codePointAt(0) ?? 0), 0);
  const words = time.split(/\s+/);
  const skipped = /^(?:CRON_)?TZ=/.test(time) ? 1 : 0;
  return words
    .map((word, at) => {
      const [lowest, count] = HASH_RANGES[at - skipped] ?? [0, 1];
      return word.replaceAll("~", String(lowest + (sum % count)));
    })
    .join(" ");
}

/** Dkron runs a job on every node that has the job's tags. "web:1" limits it to one node. The lowest such limit wins. */
function placeOf(wanted: Fields, { isOneNode }: TranslationOptions, note: AddNote): Fields {
  const pairs = Object.keys(wanted).map((name) => {
    const [, value = "", count = "Infinity"] = /^(.*?)(?::(\d+))?$/s.exec(textIn(wanted, name) ?? "") ?? [];
    return { name, value, count: Number(count) };
  });
  const min = Math.min(...pairs.map((pair) => pair.count));
  const count = isOneNode === true && min === Infinity ? 1 : min;
  if (count !== 1 && Number.isFinite(count)) {
    refuseEntry(`it runs on ${count} nodes at a time; a job in Pawl runs on one node (a count of 1) or on all of them (no count)`);
  }
  // Dkron automatically tags every node with role=dkron, and members with server=true.
  const own = pairs.filter(({ name, value }) => !["role=dkron", "server=true"].includes(`${name}=${value}`));
  const tags = own.map(({ name, value }) => tagOf(name, value, note));
  const isForServers = pairs.some(({ name, value }) => name === "server" && value === "true");
  if (isForServers && (count === 1 || tags.length > 0))
    refuseEntry("Pawl can't keep a job with server=true on members; give those a tag of their own, and use that");
  if (count !== 1 && tags.length === 0) note(DKRON_PLACE_ADVICE);
  return { placement: tags.length === 0 ? undefined : { tags }, every_node: count === 1 ? undefined : true };
}

function commandOf(config: Fields, name: string, note: AddNote): Fields {
  const command = textIn(config, "command")?.trim() || refuseEntry("it has no command");
  const input = Buffer.from(textIn(config, "payload") ?? "", "base64");
  if (!isUtf8(input)) refuseEntry("its payload is binary, and a command's input must be text");
  if (isSet(config["su"])) note({ formerUser: textIn(config, "su") });
  refuseOthers(config, ["command", "shell", "env", "cwd", "timeout", "payload", "su", "mem_limit"], "executor_config.");
  return {
    payload: definedFields({
      ...(isTrue(textIn(config, "shell")) ? { command } : { argv: splitCommand(command) }),
      cwd: textIn(config, "cwd") || undefined,
      env: { ...pairsOf((textIn(config, "env") ?? "").split(","), "=", "env"), ENV_JOB_NAME: name, ...keepingBackground },
      stdin: input.toString() || undefined,
    }),
    timeout: timeoutOf(textIn(config, "timeout") || "0"),
    resources: memoryOf(textIn(config, "mem_limit") || undefined),
  };
}

/** A number without a unit means seconds. Zero means no limit. */
function timeoutOf(text: string): string {
  const ms = /^\d+$/.test(text) ? Number(text) * 1000 : goDurationMs(text, "timeout");
  return ms === 0 ? NO_TIMEOUT : formatDuration(Math.ceil(ms));
}

function memoryOf(text: string | undefined): Fields | undefined {
  if (text === undefined) return undefined;
  const [, amount, unit = ""] = /^(\d+(?:\.\d+)?)\s*([KMGT]?)B?$/.exec(text.trim().toUpperCase()) ?? [];
  if (amount === undefined) refuseEntry(`mem_limit: expected a size like 512MB, got ${JSON.stringify(text)}`);
  return { memory_mb: Math.ceil(Number(amount) * 1024 ** (["", "K", "M", "G", "T"].indexOf(unit) - 2)) };
}

/** Splits a command into arguments: `mail -s "two words"` becomes ["mail", "-s", "two words"]. */
function splitCommand(command: string): string[] {
  const quoted = /\\(.)|"((?:[^"\\]|\\.)*)"|'([^']*)'/gs;
  const syntax = /["';&|<>`(]/.exec(command.replace(quoted, ""))?.[0];
  if (syntax === '"' || syntax === "'") refuseEntry(`a ${syntax} in its command isn't closed`);
  if (syntax !== undefined) refuseEntry(`its command has a ${syntax}, but Dkron runs it without a shell; add "shell": "true" or remove it`);
  const words = command.match(/(?:[^\s"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')+/gs) ?? [];
  const bare = (_: string, escaped?: string, double?: string, single?: string): string =>
    escaped ?? double?.replace(/\\(.)/gs, "$1") ?? single ?? "";
  return words.map((word) => word.replace(quoted, bare));
}

function requestOf(config: Fields, note: AddNote): Fields {
  if (isSet(config["tlsCertificateFile"])) refuseEntry("it sends a client certificate (tlsCertificateFile), which HTTP jobs don't support");
  const given = config["headers"];
  const headers = typeof given === "string" ? parseText(given || "[]", "executor_config.headers") : (given ?? []);
  if (!Array.isArray(headers)) refuseEntry('headers: expected a list like ["Accept: text/html"]');
  const codes = (textIn(config, "expectCode") ?? "")
    .split(",")
    .filter((code) => code.trim() !== "")
    .map(Number);
  if (codes.some(Number.isNaN)) refuseEntry("expectCode: expected status codes like 200,206");
  note("Dkron follows redirects, and Pawl doesn't");
  if (codes.length === 0) note("without expectCode, an error status counts as success, as in Dkron; status_codes changes that");
  if (isSet(config["expectBody"])) refuseEntry("only the status decides whether a run succeeds; remove expectBody if that is enough");
  if (isTrue(textIn(config, "tlsNoVerifyPeer")) || isSet(config["tlsRootCAsFile"])) {
    note("not imported: tlsNoVerifyPeer and tlsRootCAsFile; Pawl always checks certificates, and http.ca_file adds your own CA");
  }
  const known = ["url", "method", "headers", "body", "timeout", "expectCode", "debug", "tlsNoVerifyPeer", "tlsRootCAsFile"];
  refuseOthers(config, known, "executor_config.");
  const pairs = Object.entries(pairsOf(headers.map(String), ":", "headers")).map(([name, text]) => [name, text.trim()] as const);
  return {
    payload: definedFields({
      url: textIn(config, "url"),
      method: textIn(config, "method") || undefined,
      body: textIn(config, "body") || undefined,
      headers: unlessEmpty(Object.fromEntries(pairs)),
      expected_status: unlessEmpty(codes),
    }),
    // If expectCode isn't set, accept any status except a redirect. A redirect means that the request didn't reach its target.
    status_codes: codes.length === 0 ? "200-299=ok 400-599=ok" : undefined,
    timeout: timeoutOf(textIn(config, "timeout") || String(HTTP_TIMEOUT_SECONDS)),
  };
}
