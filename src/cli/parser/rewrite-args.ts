// Replaces synonyms in a command line with Pawl's own names. Option values and everything after `--` stay as typed.
// `withGroup` runs first, because its result decides which commands are loaded.

import type { Command, Option } from "commander";
import { typeable } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import { nearest } from "../../base/didyoumean.ts";
import { checkQuoted } from "./unquoted-cron.ts";
import { commandPath } from "./help.ts";
import { plain } from "../output.ts";

// Lets users type the commands and options that they know from kubectl, gh and docker. A real Pawl name always wins over a synonym. Some
// words are ambiguous, or could destroy more than the user expects. For those words, Pawl only prints a hint.

type Table<Value> = ReadonlyMap<string, Value>;

/** Inverts `{ name: "synonym, synonym" }` into a map from each synonym to its possible names, in order. */
function invertTable(rows: Readonly<Record<string, string>>): Table<readonly string[]> {
  const table = new Map<string, readonly string[]>();
  for (const [canonical, texts] of Object.entries(rows)) {
    for (const typed of texts.split(", ")) table.set(typed, [...(table.get(typed) ?? []), canonical]);
  }
  return table;
}

/** Synonyms for each command group. A plural on its own, as in `pawl jobs`, runs `ls`. */
export const nouns = invertTable({
  job: "job, jobs, cronjob, cronjobs, cj",
  execution: "execution, executions, runs",
  "dead-letter": "dead-letter, dead-letters, deadletter, deadletters, dlq",
  alert: "alert, alerts",
  schedule: "schedule",
  cluster: "cluster",
  node: "node, nodes, workers",
  queue: "queue, queues",
  operation: "operation, operations",
  namespace: "namespace, namespaces, ns",
  secret: "secret, secrets",
  calendar: "calendar, calendars",
  user: "user, users",
  token: "token, tokens",
  audit: "audit",
});

/** Subcommands. If a synonym has several meanings, the first one that exists in the group wins. */
const verbs = invertTable({
  get: "describe, inspect, view, show, info, status",
  show: "get, describe, inspect, view, info",
  ls: "list, ps",
  status: "get, describe, inspect, view, show, info, ls, list, members",
  add: "create, new, submit",
  update: "edit, patch, set",
  set: "update, edit, patch",
  rm: "delete, del, remove",
  trigger: "run",
  redrive: "retry, rerun",
  pause: "suspend, disable",
  resume: "unpause, unsuspend, enable, uncordon",
  drain: "cordon",
  logs: "log, output",
  history: "runs, executions",
});

/** Synonyms for whole commands, matched at the start of the line. */
export const phrases = invertTable({
  "--version": "version, -v",
  "cluster status": "status, info, cluster-info, members",
  "job ls": "ls, list, ps, get all, schedules, schedule ls, schedule list",
  "job get": "get, describe, inspect, show",
  "job add": "add, create",
  "job update": "update",
  "job logs": "logs, log",
  "job history": "history",
  "job why": "why",
  "job trigger": "trigger, run",
  "job pause": "pause",
  "job resume": "resume, unpause",
  "job import": "import",
  "job export": "export",
  apply: "job apply",
  "execution ls": "run list, run ls",
  "execution get": "run view",
  "execution logs --follow": "run watch",
  "execution cancel": "run cancel",
  "schedule next": "next",
  "node drain": "drain, cordon",
  "node resume": "uncordon",
  top: "stats",
  dashboard: "ui, browse",
  login: "auth login",
  logout: "auth logout",
  whoami: "auth status, auth whoami",
});

/** If a synonym has several meanings, the first one that the command supports wins. */
export const options = invertTable({
  "--id": "--name",
  "--cron": "--schedule",
  "--every": "--interval",
  "--tz": "--timezone, --time-zone",
  "--file": "-f, --filename",
  "--config": "-c",
  "--header": "-H",
  "--method": "-X",
  "--namespace": "-n",
  "--count": "-n",
  "--label": "-l, --selector, --labels, --select",
  "--limit": "-L",
  "--status": "--state",
  "--yes": "-y, --auto-approve",
});

const formatOptions: readonly string[] = ["-o", "--output", "--format"];
/** `ls` ignores these options, because it already lists everything. */
const everythingOptions: readonly string[] = ["-a", "-A", "--all", "--all-namespaces"];

/**
 * Each entry pairs a hint with the mistaken commands that trigger it. A hint takes precedence over a synonym. In the lists of commands,
 * "job -e" means -e on any `job` command, and NAME means any unexpected argument.
 */
export const hints = invertTable({
  "To stop a run: pawl execution cancel ID. To stop scheduling a job: pawl job pause JOB. To delete it: pawl job rm JOB":
    "stop, kill, cancel, job stop, job kill, job cancel, execution stop, execution kill, execution rm, execution delete",
  "To run a job now: pawl job trigger JOB. To resume a paused job: pawl job resume JOB": "restart, start NAME, job start, job restart",
  "Specify what to delete, for example: pawl job rm JOB": "rm, delete, remove",
  "Give the folder or file without a flag: pawl apply PATH": "apply -f, apply --file, apply --filename",
  "To see what an apply would change: pawl apply PATH --dry-run": "plan, diff",
  "To import your crontab: crontab -l | pawl job import - --dry-run. To list jobs: pawl job ls": "cron, crontab, -l, -e",
  "To change a job: pawl job update JOB --cron ...": "edit",
  "To run a command once: pawl job add -- COMMAND": "exec, job exec",
  "To try Pawl: pawl dev. To run a node: pawl start": "up, serve, server, agent, daemon",
  "To run a job again: pawl job redrive JOB, or pawl job trigger JOB": "execution retry, execution rerun",
  "To create a secret or replace its value: pawl secret set NAME": "secret add, secret create",
  "Pawl never shows a secret's value. To list secrets: pawl secret ls": "secret get, secret show, secret describe",
  "A queue is created when a job first uses it: pawl job add --queue NAME": "queue add, queue create",
  "A namespace is created when a job first uses it: pawl job add --namespace NAME": "namespace add, namespace create",
  "To take a node out of service: pawl node drain ID. To remove a member: pawl cluster remove ID": "node rm, node delete, node remove",
  "To add a member: pawl cluster add ID. To set up a cluster: pawl cluster init": "cluster create, cluster new",
  "To remove a member: pawl cluster remove ID": "cluster rm, cluster delete",
  "To show one job: pawl job get JOB. To filter the list, use --search": "job ls NAME",
  "To run a container once: pawl job add --image IMAGE -- COMMAND": "job trigger --rm, job trigger -d, job trigger -i, job trigger --image",
  "To run an existing job now: pawl job trigger JOB": "job add --from",
  "Change the directory in the command: -- sh -c 'cd DIRECTORY && COMMAND'": "job --cwd, job --workdir",
  "Commands run as the node's user, or as the one in its shell.user setting": "job --user, job -u",
  "To cancel the job's current runs as well, use --running": "job rm -f, job rm --force",
  "Pipe the output instead: | tail": "job logs --tail, job logs -n, execution logs --tail, execution logs -n",
  "To find an older run: pawl job history JOB. To see its output: pawl execution logs ID":
    "job logs --previous, job logs -p, job logs --since",
  "Job ids are unique across namespaces, so leave it out": "job get -n, job get --namespace, job logs --namespace",
  "Put the command last, after --, as in: -- sh -c 'date >> log'": "job --command, job --cmd, job --shell, job --exec",
  "Set environment variables in the command: -- env NAME=value COMMAND": "job -e, job --env",
  "Use --max-attempts, which counts the first attempt too": "job --retries, job --retry, job --restart",
  "To get an email when a job fails: pawl alert add --on failed --email ADDRESS": "job --mailto, job --email",
  "To run a job on one node, use --node; on all of them, --every-node": "job add --host, job add --all-nodes",
  "For a live view, use pawl top or pawl dashboard": "job -w, job --watch, execution -w, execution --watch",
  "For scripts, use --json": "job -q, job --quiet, execution -q, execution --quiet",
  "Give the file without a flag: pawl job import FILE": "job import -f, job import --file",
  "To see when an expression fires, without adding a job: pawl schedule next EXPRESSION": "job add --dry-run",
  "To wait for the run and see its output: pawl job logs -f JOB": "job trigger --wait, job trigger -f, job add --wait",
});

type Words = readonly string[];

export type TypedLine = {
  /** The words of the command line, starting with the Pawl command if there is one. */
  readonly words: Words;
  /** The global options that were typed before the command or in the middle of it. */
  readonly globals: Words;
  /** True if the user typed something like `pawl jobs` or `pawl get job`. Without a name, these commands list everything. */
  readonly listsByDefault: boolean;
  readonly typed: Words;
};

const globalsWithValue: Words = ["--server", "--token-file", "--ca-file", "-n", "--namespace", ...formatOptions];
const READING_VERBS: Words = ["get", "describe", "show"];
/** Verbs that take a job name. In `pawl logs audit`, "audit" is a job, not the `audit` command group. */
const JOB_VERBS: Words = ["logs", "log", "run", "trigger", "why", "history", "pause", "resume"];
const COMMAND_WORDS = 2;

/** Moves the command group to the front. `groups` lists the real top-level commands. */
export function withGroup(argv: Words, groups: Words): TypedLine {
  const { words: typed, globals } = withoutGlobals(argv);
  const [first = "", second = "", ...rest] = typed;
  const line = (words: Words, listsByDefault = false): TypedLine => ({ words, globals, listsByDefault, typed });
  const [twoWordMatch] = phrases.get(`${first} ${second}`) ?? [];
  if (twoWordMatch !== undefined) return line([...twoWordMatch.split(" "), ...rest]);
  if (second === "help" && nouns.has(first)) return line(["help", first, ...rest]);
  if (first === "schedule" && /^[\d*@]/.test(second)) return line([first, "next", ...typed.slice(1)]);
  if (groups.includes(first)) return line(typed);
  const [noun] = nouns.get(first) ?? [];
  if (noun !== undefined) return line([noun, ...typed.slice(1)], first.endsWith("s"));
  // The verb comes first in `get jobs` and `describe job/backup`.
  const [, kind = "", name] = /^([^/]+)(?:\/(.+))?$/.exec(second) ?? [];
  const isJobName = JOB_VERBS.includes(first) && name === undefined && isAbsent(rest[0]);
  const [object] = /^[a-z]/.test(first) && !isJobName ? (nouns.get(kind) ?? []) : [];
  if (object !== undefined) return line([object, first, ...(name === undefined ? [] : [name]), ...rest], READING_VERBS.includes(first));
  const [oneWordMatch] = phrases.get(first) ?? [];
  return line(oneWordMatch === undefined ? typed : [...oneWordMatch.split(" "), ...typed.slice(1)]);
}

function isAbsent(operand: string | undefined): boolean {
  return operand === undefined || operand.startsWith("-");
}

function withoutGlobals(argv: Words): Pick<TypedLine, "words" | "globals"> {
  const words: string[] = [];
  const globals: string[] = [];
  let at = 0;
  for (; at < argv.length && words.length < COMMAND_WORDS; at++) {
    const word = argv[at] ?? "";
    const [flag, value] = splitFlag(word);
    if (word === "--json" || (globalsWithValue.includes(flag) && value !== undefined)) globals.push(word);
    else if (globalsWithValue.includes(word) && at + 1 < argv.length) globals.push(word, argv[++at] ?? "");
    else if (word.startsWith("-")) break;
    else words.push(word);
  }
  return { words: [...words, ...argv.slice(at)], globals };
}

/** Splits "--output=json", "-o=json" and "-ojson". */
function splitFlag(word: string): readonly [flag: string, value: string | undefined] {
  const [, flag = word, value] = /^(--[^=]+)=(.*)$/s.exec(word) ?? /^(-[a-zA-Z])=?(.+)$/s.exec(word) ?? [];
  return [flag, value];
}

export function subcommand(group: Command, word: string): Command | undefined {
  const named = (name: string): Command | undefined => group.commands.find((each) => [each.name(), ...each.aliases()].includes(name));
  const hasSynonyms = isGroup(group) && !hints.has(`${commandPath(group)} ${word}`);
  return [word, ...(hasSynonyms ? (verbs.get(word) ?? []) : [])].map(named).find((found) => found !== undefined);
}

/** True if the command takes only subcommands. `pawl backup` isn't a group, because it also takes a file argument. */
function isGroup(command: Command): boolean {
  return command.parent !== null && command.commands.length > 0 && command.registeredArguments.length === 0;
}

/** Resolves the command and rewrites its arguments. Known mistakes are rejected with a hint. */
export function reworded(root: Command, line: TypedLine): { readonly command: Command; readonly argv: Words } {
  const { command, rest } = resolveCommand(root, line);
  const name = commandPath(command);
  const path = name === "" ? [] : name.split(" ");
  const { words, operands, literal } = rewriteOptions(command, [...line.globals, ...rest]);
  if (command.registeredArguments[0]?.name() === "expression" && operands.length > 1) checkQuoted(operands, "");
  if (operands.length > command.registeredArguments.length) refuseWithHint(`\`pawl ${name}\` doesn't take a name`, `${name} NAME`);
  const argv = [...path, ...words, ...literal];
  const isSynonym = line.typed[0] !== path[0] || ![command.name(), ...command.aliases()].includes(line.typed[1] ?? "");
  if (isSynonym && operands.length === 0) checkUnnamed(command, argv, literal);
  return { command, argv };
}

/**
 * Rejects commands that name no job, like `run -- date` and `delete jobs`. In other tools, `delete jobs` without a name deletes nothing, so
 * the user wouldn't expect it to delete every matching job.
 */
function checkUnnamed(command: Command, argv: Words, literal: Words): void {
  const path = commandPath(command);
  if (path === "job trigger" && literal.length > 1) {
    throw new PawlError("invalid", `to run a command once: ${typeable(["pawl", "job", "add", ...literal])}`);
  }
  if (path === "job rm" && argv.length > COMMAND_WORDS && literal.length === 0 && !asksForHelp(argv)) {
    throw new PawlError("invalid", `specify the jobs to delete. To delete every job that matches: ${typeable(["pawl", ...argv])}`);
  }
}

function asksForHelp(words: Words): boolean {
  return words.includes("--help") || words.includes("-h");
}

function resolveCommand(root: Command, { words, listsByDefault }: TypedLine): { readonly command: Command; readonly rest: Words } {
  const [first = "", second, third] = words;
  const group = subcommand(root, first);
  if (group === undefined) {
    refuseWithHint(`there is no \`pawl ${first}\``, first);
    return { command: root, rest: words };
  }
  const list = listsByDefault ? subcommand(group, "ls") : undefined;
  if (second === undefined || isAbsent(second)) return { command: (asksForHelp(words) ? undefined : list) ?? group, rest: words.slice(1) };
  const rest = words.slice(COMMAND_WORDS);
  if (list !== undefined && READING_VERBS.includes(second) && isAbsent(third)) return { command: list, rest };
  const command = subcommand(group, second);
  if (command !== undefined) return { command, rest };
  // Like other parse errors, this is printed as plain text even with --json.
  if (isGroup(group) && second !== "help") group.error(`pawl: ${plain(noSuchCommand(group, second).message)}`);
  return { command: group, rest: words.slice(1) };
}

export function commandAt(root: Command, names: Words): Command {
  return withGroup(
    names,
    root.commands.map((each) => each.name()),
  ).words.reduce((command, name) => {
    const found = subcommand(command, name);
    if (found === undefined) throw noSuchCommand(command, name);
    return found;
  }, root);
}

function noSuchCommand(group: Command, word: string): PawlError {
  const line = `pawl ${commandPath(group)}`.trim();
  const problem = `there is no \`${line} ${word}\``;
  refuseWithHint(problem, `${commandPath(group)} ${word}`.trim());
  const known = group
    .createHelp()
    .visibleCommands(group)
    .map((each) => each.name());
  const near = nearest(word, known);
  if (near !== undefined) return new PawlError("invalid", `${problem}; did you mean \`${line} ${near}\`?`);
  return new PawlError("invalid", `${problem}${known.length === 0 ? "" : `; \`${line}\` has ${known.join(", ")}`}`);
}

function refuseWithHint(problem: string, ...keys: Words): void {
  const [hint] = keys.flatMap((key) => hints.get(key) ?? []);
  if (hint !== undefined) throw new PawlError("invalid", `${problem}. ${hint}`);
}

function findOption(command: Command | null, flag: string): Option | undefined {
  if (command === null) return undefined;
  return command.options.find(({ long, short }) => flag === long || flag === short) ?? findOption(command.parent, flag);
}

/** The returned `literal` holds `--` and everything after it, or is empty if there is no `--`. */
function rewriteOptions(command: Command, typed: Words): { readonly words: Words; readonly operands: Words; readonly literal: Words } {
  const words: string[] = [];
  const operands: string[] = [];
  let at = 0;
  for (; at < typed.length && typed[at] !== "--"; at++) {
    const word = typed[at] ?? "";
    const [flag, attached] = splitFlag(word);
    const own = findOption(command, flag);
    const option = own ?? synonymOf(command, flag);
    if (own === undefined && /^-[a-zA-Z]/.test(word) && !typed.includes("--")) checkCommandOption(command, flag, operands, typed[at - 1]);
    if (!/^-./.test(word)) {
      operands.push(word);
      words.push(word);
    } else if (option !== undefined) {
      const isValueNext = attached === undefined && (option.required || (option.optional && typed[at + 1]?.startsWith("-") === false));
      const value = isValueNext ? typed.slice(++at, at + 1) : [];
      if (option.long === "--cron") checkQuoted([...(attached === undefined ? value : [attached]), ...typed.slice(at + 1)], "--cron ");
      words.push(own === undefined ? `${option.long}${attached === undefined ? "" : `=${attached}`}` : word, ...value);
    } else if (formatOptions.includes(flag)) words.push(...formatOf(command, flag, attached ?? typed[++at] ?? ""));
    else if (command.name() !== "ls" || !everythingOptions.includes(word)) {
      const path = commandPath(command);
      if (path !== "") refuseWithHint(`\`pawl ${path}\` has no ${flag}`, `${path} ${flag}`, `${path.split(" ", 1)[0]} ${flag}`);
      words.push(word);
    }
  }
  return { words, operands, literal: typed.slice(at) };
}

/** Rejects an option that belongs to the job's command, like -l in `pawl job add ls -l`, and suggests using `--`. */
function checkCommandOption(command: Command, flag: string, operands: Words, previous: string | undefined): void {
  const place = command.registeredArguments.findIndex((each) => each.name() === "command");
  if (place < 0 || operands.length <= place || previous !== operands.at(-1) || flag === "-h") return;
  const example = place === 0 ? "--id NAME" : "JOB";
  throw new PawlError("invalid", `the command and its options go after --: pawl ${commandPath(command)} ${example} -- COMMAND`);
}

/** Resolves an option's synonym. Commands that support --all get no synonyms, because a bad guess could change the wrong jobs. */
function synonymOf(command: Command, flag: string): Option | undefined {
  if (findOption(command, "--all") !== undefined) return undefined;
  return options
    .get(flag)
    ?.map((long) => findOption(command, long))
    .find((found) => found !== undefined);
}

function formatOf(command: Command, flag: string, format: string): Words {
  if (format === "json") return ["--json"];
  if (["wide", "table", "text"].includes(format)) return [];
  const toFile = findOption(command, "--out") === undefined ? "" : ". To write a file, use --out";
  throw new PawlError("invalid", `${flag}: expected json or table, got ${JSON.stringify(format)}${toFile}`);
}
