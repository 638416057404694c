// Owns: what a job of Dkron is here, as its API and its files have it: those that run a command or call a URL.

import { parseText } from "../../api/json.ts";
import type { NewJob } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import { isoOfTyped } from "../durations.ts";
import { present, recordIn, textIn } from "./fields.ts";
import type { Fields } from "./fields.ts";
import type { CronJobReading } from "./kubernetes.ts";

export function isDkron(value: Fields): boolean {
  return typeof value["schedule"] === "string" && typeof value["executor"] === "string" && !("job_type" in value);
}

export function dkronJobOf(value: Fields): CronJobReading {
  const [name = "", time = "", executor] = [textIn(value, "name"), textIn(value, "schedule"), textIn(value, "executor")];
  const config = recordIn(value, "executor_config");
  const parent = textIn(value, "parent_job") ?? "";
  if (parent === "" && /^@manually$/i.test(time)) return { reason: "it is only started by hand (@manually), and has no time" };
  const payload = executor === "shell" ? commandOf(config) : executor === "http" ? requestOf(config) : undefined;
  if (payload === undefined) return { reason: `its executor is ${executor}; shell and http are read` };
  const timeout = textIn(config, "timeout");
  const { server: _, ...tags } = recordIn(value, "tags");
  const labels = present({ owner: textIn(value, "owner") || undefined, ...recordIn(value, "metadata") });
  const job = present({
    job_id: name,
    job_type: executor,
    ...(parent === "" ? timeOf(time, textIn(value, "timezone")) : { depends_on: [{ job_id: parent }] }),
    payload,
    description: textIn(value, "displayname") || undefined,
    overlap: textIn(value, "concurrency") === "forbid" ? "skip" : "allow",
    retry: { max_attempts: 1 + Number(textIn(value, "retries") ?? 0) },
    timeout: timeout === undefined ? `P${limits.timeoutMaxMs / 86_400_000}D` : isoOfTyped(timeout, "executor_config.timeout"),
    labels: Object.keys(labels).length === 0 ? undefined : labels,
    paused: value["disabled"] === true ? true : undefined,
  }) as NewJob;
  const unused = Object.entries(tags).map(([tag, text]) => `${tag}=${String(text)}`);
  if (unused.length === 0) return { job };
  return { job, note: `${name}: its tags ${unused.join(", ")} are not taken over; placement.tags names nodes` };
}

function timeOf(time: string, timezone: string | undefined): Fields {
  const at = /^@at\s+(\S+)$/i.exec(time)?.[1];
  return at === undefined ? { schedule: present({ cron: time, timezone: timezone || undefined }) } : { schedule_time: at };
}

/** Dkron starts the words of a command itself unless `shell` says otherwise. */
function commandOf(config: Fields): Fields {
  const command = textIn(config, "command") ?? "";
  const env = (textIn(config, "env") ?? "").split(",").filter((pair) => pair.includes("="));
  return present({
    ...(textIn(config, "shell") === "true" ? { command } : { argv: wordsOf(command) }),
    cwd: textIn(config, "cwd") || undefined,
    env: env.length === 0 ? undefined : pairsOf(env, "="),
  });
}

/** ["mail", "-s", "two words"] of `mail -s "two words"`. */
function wordsOf(command: string): string[] {
  const words = command.match(/(?:[^\s"'\\]|\\.|"(?:[^"\\]|\\.)*"|'[^']*')+/g) ?? [];
  const bare = (_: string, escaped?: string, double?: string, single?: string): string =>
    escaped ?? double?.replace(/\\(.)/g, "$1") ?? single ?? "";
  return words.map((word) => word.replace(/\\(.)|"((?:[^"\\]|\\.)*)"|'([^']*)'/g, bare));
}

function requestOf(config: Fields): Fields {
  const headers = parseText(textIn(config, "headers") || "[]", "executor_config.headers");
  return present({
    url: textIn(config, "url"),
    method: textIn(config, "method"),
    body: textIn(config, "body") || undefined,
    headers: Array.isArray(headers) && headers.length > 0 ? pairsOf(headers.map(String), ":") : undefined,
  });
}

function pairsOf(texts: readonly string[], separator: string): Fields {
  return Object.fromEntries(texts.map((text) => {
    const at = text.indexOf(separator);
    return [text.slice(0, at).trim(), text.slice(at + 1).trim()];
  }));
}
