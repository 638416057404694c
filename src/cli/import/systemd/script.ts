// Builds the shell script that does what systemd does around a service's commands (see systemd.service(5) and systemd.exec(5)).

import { commandLineOf, hasSplitVariable, shellWordsOf, type UnitCommand } from "./exec-lines.ts";
import { shellQuote } from "../../../base/values.ts";

/** `path` is quoted for sh. */
export type EnvironmentFile = { readonly path: string; readonly isOptional: boolean };

export type ServicePlan = {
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
export function isPlain({ setUp, files, mayHaveQuotes, successCodes, commands }: ServicePlan): boolean {
  const { condition, stop, stopPost } = commands;
  const steps = stepsOf(commands);
  if (files.length + condition.length + stop.length + stopPost.length > 0 || (mayHaveQuotes && steps.some(hasSplitVariable))) return false;
  return successCodes.length === 0 || steps.length + setUp.length === 1;
}

export function stepsOf({ pre, start, post }: ServicePlan["commands"]): UnitCommand[] {
  return [...pre, ...start, ...post];
}

export function scriptOf(plan: ServicePlan): string {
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
