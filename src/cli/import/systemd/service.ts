// Converts a systemd service to a shell job. systemd/unit-reader.ts decides about the settings that aren't read here.

import { formatDuration } from "../../../base/time.ts";
import { keepingBackground } from "../../../definition/background.ts";
import { limits } from "../../../limits.ts";
import { unreadable } from "../cron-fields.ts";
import { onceWithoutLimit } from "../crontab/variables.ts";
import type { Fields } from "../unknown-values.ts";
import {
  argvOf,
  commandLineOf,
  hasSplitVariable,
  parseUnitCommands,
  shellWordsOf,
  unitText,
  unitWords,
  variablesIn,
  type UnitCommand,
} from "./exec-lines.ts";
import { timeSpanMs } from "./on-calendar.ts";
import type { UnitReader } from "./unit-reader.ts";
import { unitValues } from "./unit-files.ts";
import { shellQuote } from "../../../base/values.ts";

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

// Converts what systemd checks and prepares before it starts a service's commands: conditions, directories, environment and output.

type Surroundings = {
  readonly env: Readonly<Record<string, string>>;
  /** The names of all variables that the unit sets itself. */
  readonly names: readonly string[];
  readonly cwd: string;
  readonly files: readonly EnvironmentFile[];
  readonly setUp: readonly string[];
};

type Variable = readonly [name: string, value: ReturnType<typeof unitText>];

const fileTests: Readonly<Record<string, (path: string) => string>> = {
  PathExists: (path) => `test -e ${path}`,
  PathIsDirectory: (path) => `test -d ${path}`,
  PathIsSymbolicLink: (path) => `test -L ${path}`,
  PathIsMountPoint: (path) => `mountpoint -q ${path}`,
  DirectoryNotEmpty: (path) => `{ test -d ${path} && test -n "$(ls -A ${path})"; }`,
  FileNotEmpty: (path) => `{ test -f ${path} && test -s ${path}; }`,
  FileIsExecutable: (path) => `{ test -f ${path} && test -x ${path}; }`,
};
const directoryRoots = { State: "/var/lib", Cache: "/var/cache", Logs: "/var/log", Configuration: "/etc" } as const;

/** Shell commands that exit early if a file condition isn't met: with status 0 for a Condition, or 1 for an Assert. */
export function guardsOf(reader: UnitReader): string[] {
  const { unit } = reader;
  return ["Condition", "Assert"].flatMap((kind) =>
    Object.entries(fileTests).flatMap(([name, testOf]) => {
      const key = `${kind}${name}`;
      // One of the conditions that start with | is enough for systemd. They stay unused, so the timer is refused.
      if (unitValues(unit, "Unit", key).some((text) => text.startsWith("|"))) return [];
      return reader
        .all("Unit", key, (text) => {
          const path = unitText(text.replace(/^!\s*/, ""), unit).shell;
          const test = text.startsWith("!") ? `! ${testOf(path)}`.replace(/^! test/, "test !") : testOf(path);
          const seen = name === "DirectoryNotEmpty" ? `${path}/` : path;
          return [...failIfHidden(reader, seen, name !== "DirectoryNotEmpty"), `${test} || exit ${kind === "Assert" ? 1 : 0}`];
        })
        .flat();
    }),
  );
}

/** systemd looks as root. To the service's user, a file in a closed directory would seem to be missing. */
function failIfHidden({ unit }: UnitReader, path: string, isItself = true): string[] {
  if (/^(?:root|0)$/.test(unitValues(unit, "Service", "User").at(-1) ?? "root")) return [];
  return [`if LC_ALL=C ls ${isItself ? "-dL " : ""}${path} 2>&1 >/dev/null | grep 'Permission denied' >&2; then exit 1; fi`];
}

function surroundingsOf(service: UnitReader): Surroundings {
  const directories = directoriesOf(service);
  const variables = [...new Map([...directories.variables, ...variablesOf(service)])];
  const files = service.all("Service", "EnvironmentFile", (text) => {
    if (/[*?[]/.test(text)) throw unreadable("wildcards aren't supported; list each file");
    return { path: unitText(text.replace(/^-/, ""), service.unit).shell, isOptional: text.startsWith("-") };
  });
  const { cwd, change } = workingDirectory(service);
  const mask = service.matching("Service", "UMask", /^[0-7]{1,4}$/);
  return {
    env: Object.fromEntries(variables.flatMap(([name, { literal }]) => (literal === undefined ? [] : [[name, literal]]))),
    names: variables.map(([name]) => name),
    // The working directory may be one of those that are yet to be created.
    cwd: directories.creations.length === 0 || cwd === "~" ? cwd : "/",
    files,
    setUp: [
      ...files.flatMap(({ path, isOptional }) => (isOptional ? failIfHidden(service, path) : [])),
      ...directories.creations,
      ...variables.flatMap(([name, { literal, shell }]) => (literal === undefined ? [`export ${name}=${shell}`] : [])),
      ...(directories.creations.length === 0 || cwd === "~" || cwd === "/"
        ? []
        : [`cd ${unitText(cwd.replaceAll("%", "%%"), service.unit).shell} || exit`]),
      ...change,
      ...(mask === undefined ? [] : [`umask ${mask}`]),
      ...redirectionsOf(service),
    ],
  };
}

function variablesOf(service: UnitReader): Variable[] {
  const lines = service.all("Service", "Environment", (line) =>
    unitWords(line).map((word): Variable => {
      const [, name, value = ""] = /^([A-Za-z_]\w*)=(.*)$/s.exec(word) ?? [];
      if (name === undefined) throw unreadable(`${word} isn't NAME=value; put quotes around a value with spaces`);
      return [name, unitText(value, service.unit)];
    }),
  );
  return lines.flat();
}

/** Where a user's units keep these directories depends on systemd's version, so there the settings stay unused. */
function directoriesOf(service: UnitReader): { readonly variables: readonly Variable[]; readonly creations: readonly string[] } {
  const { unit } = service;
  const kinds = (unit.isOfUser ? [] : Object.entries(directoryRoots)).map(([kind, root]) => {
    const names = service.all("Service", `${kind}Directory`, (line) => {
      if (line.includes(":")) throw unreadable("links and flags after a colon aren't supported");
      return unitWords(line);
    });
    const mode = service.matching("Service", `${kind}DirectoryMode`, /^[0-7]{3,4}$/) ?? "0755";
    return {
      kind,
      mode,
      paths: names
        .flat()
        .toSorted()
        .map((name) => `${root}/${name.replace(/\/+$/, "")}`),
    };
  });
  const used = kinds.filter(({ paths }) => paths.length > 0);
  return {
    variables: used.map(({ kind, paths }) => [`${kind.toUpperCase()}_DIRECTORY`, unitText(paths.join(":"), unit)]),
    creations: used.map(({ mode, paths }) => `mkdir -p -m ${mode} ${paths.map((path) => unitText(path, unit).shell).join(" ")} || exit`),
  };
}

function workingDirectory(service: UnitReader): { readonly cwd: string; readonly change: readonly string[] } {
  const defaultCwd = service.unit.isOfUser ? "~" : "/";
  const folders = service.all("Service", "WorkingDirectory", (text) => {
    const { literal, shell } = unitText(text.replace(/^-/, ""), service.unit);
    const isOptional = text.startsWith("-");
    if (literal === "~" || (literal !== undefined && !isOptional)) return { cwd: literal, change: [] };
    return { cwd: defaultCwd, change: [isOptional ? `cd ${shell} 2>/dev/null` : `cd ${shell} || exit`] };
  });
  return folders.at(-1) ?? { cwd: defaultCwd, change: [] };
}

/** Pawl's logs take the place of the journal. */
function redirectionsOf(service: UnitReader): string[] {
  const form = /^(?:(?:journal|syslog|kmsg)(?:\+console)?|inherit|null|append:\/.*)$/;
  const [output = "journal", error = "inherit"] = ["StandardOutput", "StandardError"].map((key) => service.matching("Service", key, form));
  const targetOf = (value: string): string | undefined => {
    if (value.startsWith("append:")) return `>>${unitText(value.slice("append:".length), service.unit).shell}`;
    return value === "null" ? ">/dev/null" : undefined;
  };
  const toOutput = targetOf(output);
  const toError = error === "inherit" && toOutput !== undefined ? ">&1" : targetOf(error);
  return toOutput === undefined && toError === undefined ? [] : [["exec", toOutput, toError && `2${toError}`].filter(Boolean).join(" ")];
}

// Builds the shell script that does what systemd does around a service's commands (see systemd.service(5) and systemd.exec(5)).

/** `path` is quoted for sh. */
type EnvironmentFile = { readonly path: string; readonly isOptional: boolean };

type ServicePlan = {
  /** Shell commands that run once, before the service's own. */
  readonly setUp: readonly string[];
  readonly files: readonly EnvironmentFile[];
  /** Whether a variable may contain quotes or backslashes, which count when systemd splits it into arguments. */
  readonly mayHaveQuotes: boolean;
  readonly successCodes: readonly number[];
  readonly commands: Readonly<Record<"condition" | "pre" | "start" | "post" | "stop" | "stopPost", readonly UnitCommand[]>>;
};

const AWK_QUOTE = String.raw`function quoted(s) { gsub("\047", "\047\"\047\"\047", s); return "\047" s "\047" }`;

/** Prints an environment file as `export` commands. `n` is the length of the value without its trailing blanks. */
const READ_FILE = String.raw`pawl_read() { LC_ALL=C command -p awk '${AWK_QUOTE}
function put() { if (k ~ /^[A-Za-z_][A-Za-z0-9_]*[ \t]*$/) { sub(/[ \t]+$/, "", k); print "export " k "=" quoted(substr(v, 1, n)) } }
function add(s) { v = v s; n = length(v) }
{ for (i = 1; i <= length($0) + 1; i++) { c = i > length($0) ? "\n" : substr($0, i, 1)
  if (escaped) { escaped = 0; if (c == "\n" || (c == "\r" && at != "\"")) continue; add(at == "\"" && !index("\"\\$\140", c) ? "\\" c : c) }
  else if (at == "\"" || at == "\047") { if (c == at) at = "gap"; else if (c == "\\" && at == "\"") escaped = 1; else add(c) }
  else if (c == "\n" || c == "\r") { if (at == "gap" || at == "text") put(); at = k = v = ""; n = 0 }
  else if (at == "" || at == "key") { if (c == "=") at = "gap"; else if (at == "" && index("#;", c)) at = "comment"
    else if (at == "key" || !index(" \t", c)) { at = "key"; k = k c } }
  else if (at == "comment" || (at == "gap" && index(" \t", c))) continue
  else if (at == "gap" && index("\"\047", c)) at = c
  else { at = "text"; if (c == "\\") { escaped = 1; add("") } else if (index(" \t", c)) v = v c; else add(c) } } }
END { if (at != "") put() }'; }`;

/** Prints the words of its argument, each quoted for sh. */
const SPLIT_WORDS = String.raw`pawl_words() { TEXT=$1 LC_ALL=C command -p awk '${AWK_QUOTE}
BEGIN { s = ENVIRON["TEXT"]; for (i = 1; i <= length(s); i++) { c = substr(s, i, 1)
  if (q == "" && index(" \t\r\n", c)) { if (begun) printf "%s ", quoted(w); begun = 0; w = ""; continue }
  begun = 1; if (c == "\\") w = w substr(s, ++i, 1); else if (c == q) q = ""; else if (q == "" && index("\"\047", c)) q = c; else w = w c }
  if (begun) printf "%s", quoted(w) }'; }
pawl_words "" || exit`;

/** Like any shell, sh reports a signal as 128 plus its number. */
const RECORD_EXIT = `pawl_signalled() { [ "$1" -gt 128 ] && [ "$1" -lt 160 ]; }
pawl_record() { pawl_how=exited pawl_status=$1
  if pawl_signalled "$1"; then pawl_how=killed pawl_status=$(kill -l "$1"); fi; return "$1"; }`;
const CHECK_CONDITION = `pawl_met() { pawl_check "$1" && return
  if [ "$1" -lt 255 ] && [ "$pawl_result" = exit-code ]; then pawl_result=exec-condition pawl_code=0; fi; return 1; }`;
const EXPORT_RESULT =
  'export SERVICE_RESULT="${pawl_result:-success}"; [ -z "$pawl_how" ] || export EXIT_CODE="$pawl_how" EXIT_STATUS="$pawl_status"';

/** Whether the commands only have to run one after the other. Then the job itself can judge a single command's exit code. */
function isPlain({ setUp, files, mayHaveQuotes, successCodes, commands }: ServicePlan): boolean {
  const { condition, stop, stopPost } = commands;
  const steps = stepsOf(commands);
  if (files.length + condition.length + stop.length + stopPost.length > 0 || (mayHaveQuotes && steps.some(hasSplitVariable))) return false;
  return successCodes.length === 0 || steps.length + setUp.length === 1;
}

function stepsOf({ pre, start, post }: ServicePlan["commands"]): UnitCommand[] {
  return [...pre, ...start, ...post];
}

function scriptOf(plan: ServicePlan): string {
  if (!isPlain(plan)) return fullScriptOf(plan);
  const steps = stepsOf(plan.commands);
  // systemd doesn't expand a * in the value of a variable.
  return [...(steps.some(hasSplitVariable) ? ["set -f"] : []), ...plan.setUp, steps.map(commandLineOf).join(" && ")].join("; ");
}

function fullScriptOf({ setUp, files, successCodes, commands }: ServicePlan): string {
  const { condition, pre, start, post, stop, stopPost } = commands;
  // systemd reads the files before each command, so one command can write them for the next.
  const [load, apply] = files.length === 0 ? ["", ""] : ["pawl_load; ", 'eval "$pawl_variables"; '];
  const step = (command: UnitCommand, record = "", check = "pawl_check"): string =>
    `{ ${load}(${apply}${execOf(command)}); ${record}${check} ${command.mayFail ? "0" : "$?"}; }`;
  const chainOf = (list: readonly UnitCommand[]): string[] => list.map((command) => step(command));
  const main = [
    ...condition.map((command) => step(command, "", "pawl_met")),
    ...chainOf(pre),
    ...start.map((command) => step(command, "pawl_record $?; ")),
    ...chainOf(post),
    ...(stop.length === 0 ? [] : ["pawl_export", ...chainOf(stop)]),
  ];
  const reads = files.map(({ path, isOptional }) => (isOptional ? `{ test ! -e ${path} || pawl_read <${path}; }` : `pawl_read <${path}`));
  return [
    // Lists and previews show a command's beginning.
    `# ${start.map(commandLineOf).join(" && ").replaceAll("\n", " ")}`,
    ...(files.length === 0 ? [] : [READ_FILE, `pawl_load() { pawl_variables=$(${reads.join(" && ")}) || exit; }`]),
    ...(Object.values(commands).flat().some(hasSplitVariable) ? [SPLIT_WORDS] : []),
    RECORD_EXIT,
    `pawl_check() { case $1 in ${[0, ...successCodes].join("|")}) ;; *) pawl_code=$1`,
    '  if pawl_signalled "$1"; then : "${pawl_result:=signal}"; else : "${pawl_result:=exit-code}"; fi ;; esac; [ -z "$pawl_result" ]; }',
    ...(condition.length === 0 ? [] : [CHECK_CONDITION]),
    ...(stop.length + stopPost.length === 0 ? [] : [`pawl_export() { ${EXPORT_RESULT}; }`]),
    ...setUp,
    // The trap lets ExecStopPost run after Pawl has signalled the command.
    "pawl_code=0; trap pawl_result=timeout TERM",
    main.join(" &&\n"),
    ...(stopPost.length === 0 ? [] : ["pawl_export; pawl_result=", chainOf(stopPost).join(" &&\n")]),
    'exit "$pawl_code"',
  ].join("\n");
}

function execOf(command: UnitCommand): string {
  const words = shellWordsOf(command);
  if (!hasSplitVariable(command)) return `exec ${words.map(({ text }) => text).join(" ")}`;
  return `eval exec ${words.map(({ text, isSplit }) => (isSplit ? `"$(pawl_words "${text}")"` : shellQuote(text))).join(" ")}`;
}
