// Replaces synonyms (synonyms.ts) in a command line with Pawl's own names. Option values and everything after `--` stay as typed.
// `withGroup` runs first, because its result decides which commands are loaded.

import type { Command, Option } from "commander";
import { typeable } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import { nearest } from "../../base/didyoumean.ts";
import { checkQuoted } from "./unquoted-cron.ts";
import { commandPath } from "./help.ts";
import { plain } from "../output.ts";
import { everythingOptions, formatOptions, hints, nouns, options, phrases, verbs } from "./synonyms.ts";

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
