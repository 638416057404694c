// Builds a command's environment from cron's defaults, the job's variables and the PAWL_* variables.
// (V1) A command inherits only PATH and TZ from this process. If it runs as another user, it inherits only TZ.

import fs from "node:fs";
import os from "node:os";
import { formatInstant } from "../../base/time.ts";
import type { RunContext } from "../executor.ts";
import { messageForm } from "../alerts/message.ts";
import { wordsOf } from "../alerts/templates.ts";
import { upstreamText } from "../upstream.ts";

export type Environment = Readonly<Record<string, string>>;

const DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const ZONES = "/usr/share/zoneinfo";

/** The environment that cron would set for `account` (default: this process's user), plus this process's time zone. */
export function cronEnvironment(account?: { readonly name: string; readonly home: string }): Environment {
  const { username, homedir } = account === undefined ? processUser() : { username: account.name, homedir: account.home };
  const zone = process.env["TZ"] ?? systemTimeZone();
  return {
    PATH: (account === undefined ? process.env["PATH"] : undefined) ?? DEFAULT_PATH,
    LANG: "C.UTF-8",
    HOME: homedir,
    USER: username,
    LOGNAME: username,
    SHELL: "/bin/sh",
    ...(zone === undefined ? {} : { TZ: zone }),
  };
}

export type RunFiles = Readonly<Partial<Record<"result" | "checkpoint" | "upstream", string | undefined>>>;

export function environmentOf(base: Environment, declared: Environment, context: RunContext, files: RunFiles = {}): Environment {
  return {
    ...base,
    ...declared,
    ...context.inputs,
    PAWL_EXECUTION_ID: context.executionId,
    PAWL_FENCING_TOKEN: context.token,
    PAWL_ATTEMPT: String(context.attempt),
    PAWL_JOB_ID: context.jobId,
    PAWL_SCHEDULED_AT: formatInstant(context.scheduledAtMs),
    ...(context.eventTimeMs !== undefined && { PAWL_EVENT_TIME: formatInstant(context.eventTimeMs) }),
    ...(context.upstream !== undefined && { PAWL_UPSTREAM: upstreamText(context.upstream) }),
    ...(files.upstream !== undefined && { PAWL_UPSTREAM_FILE: files.upstream }),
    ...(files.result !== undefined && { PAWL_RESULT: files.result }),
    ...(files.checkpoint !== undefined && { PAWL_CHECKPOINT: files.checkpoint }),
    ...alertVariables(context),
  };
}

function alertVariables({ news, executionId }: RunContext): Environment {
  if (news === undefined) return {};
  const { text, details, title, severity } = wordsOf(news, executionId);
  const events = JSON.stringify(messageForm(news));
  return { PAWL_TEXT: text, PAWL_DETAILS: details, PAWL_TITLE: title, PAWL_SEVERITY: severity, PAWL_EVENTS: events };
}

/** Returns this process's user. Falls back to the uid and $HOME, because in a container the uid may have no passwd entry. */
export function processUser(): Pick<os.UserInfo<string>, "username" | "homedir"> {
  try {
    return os.userInfo();
  } catch {
    return { username: String(process.getuid?.() ?? ""), homedir: process.env["HOME"] ?? "/" };
  }
}

/** Returns this process's time zone. If the zone has no zoneinfo file, returns undefined so that programs use their default. */
function systemTimeZone(): string | undefined {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return timeZone === "UTC" || fs.existsSync(`${ZONES}/${timeZone}`) ? timeZone : undefined;
}
