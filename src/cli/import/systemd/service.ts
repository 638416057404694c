// Converts a systemd service to a shell job. dropped.ts decides about the settings that aren't read here.

import { formatDuration } from "../../../base/time.ts";
import { keepingBackground } from "../../../definition/background.ts";
import { limits } from "../../../limits.ts";
import { unreadable } from "../cron-fields.ts";
import { onceWithoutLimit } from "../crontab/variables.ts";
import type { Fields } from "../unknown-values.ts";
import { argvOf, parseUnitCommands, unitText, variablesIn, type UnitCommand } from "./exec-lines.ts";
import { timeSpanMs } from "./on-calendar.ts";
import { isPlain, scriptOf, stepsOf, type ServicePlan } from "./script.ts";
import { guardsOf, surroundingsOf } from "./surroundings.ts";
import type { UnitReader } from "./unit-reader.ts";

/** Exit code names from sysexits.h, starting at 64. */
const EXIT_NAMES = "USAGE DATAERR NOINPUT NOUSER NOHOST UNAVAILABLE SOFTWARE OSERR OSFILE CANTCREAT IOERR TEMPFAIL PROTOCOL NOPERM CONFIG";
/** The variables that systemd sets, and a job doesn't have. */
const SYSTEMDS_VARIABLE =
  /^(?:MAINPID|MANAGERPID|INVOCATION_ID|SYSTEMD_EXEC_PID|JOURNAL_STREAM|NOTIFY_SOCKET|TRIGGER_\w+|XDG_RUNTIME_DIR|DBUS_SESSION_\w+)$/;
const ROOT = /^(?:root|0)$/;
/** systemd's defaults. */
const RESTART = { delayMs: 100, burst: 5, intervalMs: 10_000 } as const;

/** `before` lists shell commands to run before the service's own commands. */
export function serviceFieldsOf(service: UnitReader, before: readonly string[]): Fields {
  const type = typeOf(service);
  const guards = guardsOf(service);
  const { env: own, names, cwd, files, setUp } = surroundingsOf(service);
  const commands = commandsOf(service, type, names);
  const mayHaveQuotes = names.some((name) => /["'\\]/.test(own[name] ?? "'"));
  const plan = { setUp: [...before, ...guards, ...setUp], files, mayHaveQuotes, successCodes: successCodesOf(service), commands };
  const [only, ...others] = stepsOf(commands);
  const argv = isPlain(plan) && only !== undefined && others.length + plan.setUp.length === 0 ? argvOf(only) : undefined;
  const isKept = /^(?:process|none)$/.test(service.last("Service", "KillMode") ?? "");
  const env = { ...own, ...(isKept && keepingBackground) };
  const user = namedUserOf(service);
  return {
    job_type: "shell",
    payload: { ...(argv ? { argv } : { command: scriptOf(plan) }), ...(Object.keys(env).length > 0 && { env }), cwd },
    ...onceWithoutLimit,
    ...retryOf(service),
    ...timeoutOf(service, type),
    ...(isPlain(plan) && plan.successCodes.length > 0 && { exit_codes: plan.successCodes.map((code) => `${code}=ok`).join(" ") }),
    ...(user !== undefined && { labels: { user } }),
  };
}

function typeOf(service: UnitReader): string {
  const { name } = service.unit;
  const type = service.last("Service", "Type") ?? "simple";
  if (!/^(?:oneshot|simple|exec|idle)$/.test(type)) throw unreadable(`${name} has Type=${type}, but a run ends when its command exits`);
  if (service.flag("Service", "RemainAfterExit")) throw unreadable(`${name} has RemainAfterExit=yes, so systemd runs it only once`);
  const root = ["RootDirectory", "RootImage"].find((key) => service.last("Service", key) !== undefined);
  if (root !== undefined) throw unreadable(`${name} has ${root}=, so it runs programs from another root file system`);
  return type;
}

/** `names` are the variables that the unit sets. */
function commandsOf(service: UnitReader, type: string, names: readonly string[]): ServicePlan["commands"] {
  const { unit } = service;
  const isRoot = unit.isOfUser || ROOT.test(namedUserOf(service) ?? "root");
  const parse = (line: string): UnitCommand[] => {
    const commands = parseUnitCommands(line, unit);
    if (!isRoot && commands.some(({ isPrivileged }) => isPrivileged)) throw unreadable("a job can't run just one of its commands as root");
    const missing = commands.flatMap(variablesIn).find((name) => SYSTEMDS_VARIABLE.test(name) && !names.includes(name));
    if (missing !== undefined) throw unreadable(`only systemd sets $${missing}`);
    return commands;
  };
  const of = (key: string): UnitCommand[] => service.all("Service", `Exec${key}`, parse).flat();
  const [start, post] = [of("Start"), of("StartPost")];
  if (start.length === 0) throw unreadable(`${unit.name} has no ExecStart=`);
  if (type !== "oneshot" && post.length > 0)
    throw unreadable(`${unit.name} runs ExecStartPost= beside its command; set Type=oneshot to run it afterward`);
  return { condition: of("Condition"), pre: of("StartPre"), start, post, stop: of("Stop"), stopPost: of("StopPost") };
}

/** A group of the user's name is taken for its primary group. Any other stays unused. */
function namedUserOf(service: UnitReader): string | undefined {
  const user = service.last("Service", "User");
  service.matching("Service", "Group", new RegExp(`^${(user ?? "root").replace(/\W/g, "\\$&")}$`));
  return user === undefined ? undefined : (unitText(user, service.unit).literal ?? user);
}

/** As whom systemd ran the service. A user's unit doesn't say whose it is. */
export function formerUserOf(service: UnitReader): string | undefined {
  return namedUserOf(service) ?? (service.unit.isOfUser ? undefined : "root");
}

/** Throws if --run-as would give root to a service that didn't run as root. */
export function checkRunAs(service: UnitReader, runAs: string): void {
  if (runAs === "root" && formerUserOf(service) === undefined) {
    throw unreadable(`${service.unit.name} didn't run as root; import it separately, with --run-as and another user`);
  }
}

/** systemd restarts a failed service until it has started too often within an interval. Its delay may rule that out. */
function retryOf(service: UnitReader): Fields {
  const delayMs = service.all("Service", "RestartSec", timeSpanMs).at(-1) ?? RESTART.delayMs;
  if (service.matching("Service", "Restart", /^(?:no|on-failure)$/) !== "on-failure") return {};
  const limitOf = (keys: readonly string[], read: (text: string) => number): number | undefined =>
    ["Unit", "Service"].flatMap((section) => keys.flatMap((key) => service.all(section, key, read))).at(-1);
  const burst = limitOf(["StartLimitBurst"], Number) ?? RESTART.burst;
  const intervalMs = limitOf(["StartLimitInterval", "StartLimitIntervalSec"], timeSpanMs) ?? RESTART.intervalMs;
  const attempts = burst > 0 && burst * delayMs < intervalMs ? Math.min(burst, limits.attemptsMax) : limits.attemptsMax;
  return { retry: { max_attempts: attempts, backoff: "fixed", initial_delay: formatDuration(Math.ceil(delayMs)), jitter: 0 } };
}

/** Uses the start timeout for a oneshot service, because systemd considers it "starting" for as long as it runs. */
function timeoutOf(service: UnitReader, type: string): Fields {
  const spanOf = (key: string): number | undefined => service.all("Service", key, timeSpanMs).at(-1);
  const [startMs, runMs] = [[spanOf("TimeoutSec"), spanOf("TimeoutStartSec")].findLast((ms) => ms !== undefined), spanOf("RuntimeMaxSec")];
  const limitMs = (type === "oneshot" ? startMs : runMs) ?? 0;
  return limitMs > 0 && limitMs < limits.timeoutMaxMs ? { timeout: formatDuration(limitMs) } : {};
}

function successCodesOf(service: UnitReader): number[] {
  const codeOf = (word: string): number => {
    const at = EXIT_NAMES.split(" ").indexOf(word);
    if (at >= 0) return 64 + at;
    if (/^\d+$/.test(word) && Number(word) < 256) return Number(word);
    throw unreadable(`${word} isn't an exit code, and a command that a signal ends always fails`);
  };
  const codes = service.all("Service", "SuccessExitStatus", (line) => line.split(/\s+/).map(codeOf));
  return [...new Set(codes.flat())].filter((code) => code !== 0);
}
