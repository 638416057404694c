// The flags that select jobs, their runs and their dead letters. A command offers those that its route applies.

import { Option, type Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { joinLabels } from "../../base/label-lists.ts";
import { formatInstant } from "../../base/time.ts";
import { typeable } from "../../base/values.ts";
import type { Client } from "../../client/index.ts";
import { typedDuration } from "../durations.ts";
import { plain } from "../output.ts";
import { collect, labelList } from "./job-fields.ts";
import { pairs } from "./payload.ts";
import type { Context, GlobalOptions } from "../context.ts";

type Filter = readonly [flag: string, parameter: string, help: string];

const filters = {
  type: ["--type <type>", "job_type", "of this type"],
  queue: ["--queue <name>", "queue", "in this queue"],
  namespace: ["--namespace <name>", "namespace", "in this namespace"],
  prefix: ["--prefix <text>", "prefix", "whose id starts with this"],
  label: ["--label <key=value>", "label", "with this label; a key alone matches any value"],
  owner: ["--owner <name>", "owner", "with exactly this owner"],
  search: ["--search <text>", "search", "with this in their id, description, owner, labels, URL or command"],
  match: ["--match <text>", "match", "that --search finds, or with this in their key, type, namespace or error"],
  status: ["--status <status>", "status", "with this status"],
  countedAs: ["--counted-as <count>", "counted_as", "that count as paused, scheduled, waiting, running, retrying or sleeping"],
  lastStatus: ["--last-status <status>", "last_status", "that are active and have this last result, like failed or missed"],
  nextRun: ["--next-run <from/to>", "start_time", "whose next run is between these two times"],
  error: ["--error <text>", "error", "whose error contains this"],
  errorLike: ["--error-like <text>", "error_like", "with this whole error, as --by-error groups them"],
  errorPattern: ["--error-pattern <text>", "error_pattern", "with this masked error, as --by-type prints it"],
} as const satisfies Record<string, Filter>;

export type FilterName = keyof typeof filters;
export type FilterFlags = { readonly [Name in FilterName]?: string | undefined };
/** Of a list. Each --label or --select gives one entry. */
export type ListFlags = Omit<FilterFlags, "label"> & { readonly label?: readonly (readonly string[])[] };
/** Of a command that can require several labels. */
export type SelectionFlags = Omit<FilterFlags, "label"> & { readonly label?: readonly string[]; readonly select?: readonly string[] };

/** These only narrow a change. Alone they need --all, because unrelated jobs can have the same error. */
const byError = ["error", "errorLike", "errorPattern"] as const;
const byDefinition = ["type", "queue", "namespace", "prefix", "label", "owner", "search", "match"] as const;

export const filtersFor = {
  jobs: ["status", "countedAs", "lastStatus", ...byDefinition, "nextRun"],
  definitions: byDefinition,
  deadLetters: ["search", "match", "label", "type", "queue", ...byError, "namespace", "prefix"],
  runs: ["search", "match", "label", "namespace"],
  erasures: ["label", "prefix", "namespace", "type"],
  types: ["namespace", "queue"],
} as const satisfies Record<string, readonly FilterName[]>;

export function filterOption(name: FilterName, items = "jobs", help: string = filters[name][2]): Option {
  return new Option(filters[name][0], `only ${items} ${help}`);
}

export const ONE_LABEL = "--label: give it only once. To require several labels, use --select a=1,b=2";

/** If the last one won, as with other flags, more would be selected than was meant. */
export function once(flag: string): (value: string, before: string | undefined) => string {
  return (value, before) => {
    if (before !== undefined) throw new PawlError("invalid", `${flag}: give it only once`);
    return value;
  };
}

/** `items` is what the command selects, like "runs of jobs". */
export function addFilters(command: Command, names: readonly FilterName[], items?: string): Command {
  for (const name of Object.keys(filters) as FilterName[]) if (names.includes(name)) command.addOption(filterOption(name, items));
  return command;
}

/** Like `addFilters`, for a command that reads its flags with `listFilterOf`. */
export function addListFilters(command: Command, names: readonly FilterName[], items = "jobs"): Command {
  const entry =
    (split: (text: string) => readonly string[]) =>
    (text: string, before: ListFlags["label"] = []): ListFlags["label"] => [...before, split(text)];
  const select = new Option("--select <label=value,...>", `only ${items} with all of these labels`).argParser(entry(labelList));
  // Both flags fill one list, because the last of either counts.
  select.attributeName = () => "label";
  const others = names.filter((name) => name !== "label");
  return addFilters(command, others, items)
    .addOption(filterOption("label", items).argParser(entry((text) => [text])))
    .addOption(select);
}

/** A repeated flag keeps its released meaning, although a bulk action would require all of the labels. So that gets a warning. */
export async function listFilterOf(
  options: ListFlags & GlobalOptions,
  names: readonly FilterName[],
  { io, connect }: Pick<Context, "io" | "connect">,
): Promise<Record<string, string>> {
  const { label = [], ...flags } = options;
  const typed = label.at(-1) ?? [];
  const whyOne = typed.length > 1 ? await whyOneLabel(connect(options), typed) : undefined;
  const last = whyOne === undefined ? typed : [typed.join()];
  if (whyOne !== undefined) io.stderr.write(`warning: ${plain(typed.join())} counts as one label, since ${whyOne}\n`);
  else if (label.length > 1) warnOfLastLabel(label.flat(), last, io);
  else if (last.length === 1 && labelList(last.join()).length > 1) {
    io.stderr.write(
      `warning: ${plain(last.join())} counts as one label. To require several, use ${plain(typeable(["--select", ...last]))}\n`,
    );
  }
  return { ...filterOf(flags, names), ...labelParameters(last) };
}

/** Earlier releases took `--select` for one label, whose value may contain commas. Whatever they found or accepted still works. */
async function whyOneLabel({ jobs }: Client, labels: readonly string[]): Promise<string | undefined> {
  const whole = jobs.list({ label: labels.join(), limit: 1 })[Symbol.asyncIterator]();
  const first = await whole.next().catch(ignoreInvalid);
  if (first === undefined) return undefined;
  if (first.done !== true) return "a job has it. A bulk action would split it";
  const page = await jobs.page({ ...labelParameters(labels), limit: 1 }).catch(ignoreInvalid);
  return page === undefined ? "its parts aren't labels" : undefined;
}

function ignoreInvalid(error: unknown): undefined {
  if (error instanceof PawlError && error.code === "invalid") return undefined;
  throw error;
}

export function warnOfLastLabel(given: readonly string[], last: readonly string[], { stderr }: Context["io"]): void {
  const words = labelWords(given);
  const advice = words === undefined ? "" : `. To require all of them, use ${typeable(words)}`;
  stderr.write(`warning: ${plain(`only the last --label counts: ${last.join()}${advice}`)}\n`);
}

export function labelParameters(labels: readonly string[]): { readonly label?: string; readonly labels?: string } {
  const [label, other] = labels;
  if (other === undefined) return label === undefined ? {} : { label };
  return { labels: joinLabels(labels.map((each) => each.trim().replace(/\s*=\s*/, "="))) };
}

/** The spelling in which every command requires all of these labels. Undefined if a value would be split. */
function labelWords(labels: readonly string[]): readonly string[] | undefined {
  if (labels.length < 2) return labels.flatMap((label) => ["--label", label]);
  const text = labels.toSorted((a, b) => Number(a.includes("=")) - Number(b.includes("="))).join();
  return labelList(text).length === labels.length ? ["--select", text] : undefined;
}

/**
 * The words that give `pawl dead-letter` the filter of a bulk action, for advice. Undefined if it lacks one of the flags, because the
 * advice would then select more than was typed.
 */
export function deadLetterWords({ label = [], select = [], ...flags }: SelectionFlags): readonly string[] | undefined {
  const typed = (Object.keys(filters) as FilterName[]).flatMap((name) => (name === "label" || flags[name] === undefined ? [] : name));
  const known: readonly FilterName[] = filtersFor.deadLetters;
  const labels = labelWords([...select, ...label]);
  if (labels === undefined || typed.some((name) => !known.includes(name))) return undefined;
  const words = [...typed.flatMap((name) => [filters[name][0].replace(/ .*/, ""), flags[name] as string]), ...labels];
  return labels.length > 0 || selectsJobs(flags) ? words : ["--all", ...words];
}

/** Like `addFilters`, for a command that reads its flags with `selectionOf`. */
export function addSelection(command: Command, names: readonly FilterName[]): Command {
  const others = names.filter((name) => name !== "label");
  return addFilters(command, others)
    .addOption(filterOption("label", "jobs", "with this label; repeat it to require several").argParser(collect))
    .option("--select <label=value>", "like --label, and takes several with commas", labelList);
}

/** The API's parameters. Empty values are sent, so that the server refuses them. Dropping one would select everything. */
export function filterOf(flags: FilterFlags, names: readonly FilterName[]): Record<string, string> {
  return Object.fromEntries(names.flatMap((name) => (flags[name] === undefined ? [] : [[filters[name][1], flags[name]]])));
}

export function selectionOf(
  { label = [], select = [], ...flags }: SelectionFlags,
  names: readonly FilterName[],
): { readonly labels?: Record<string, string> } {
  const labels = new Map(Object.entries(pairs(select, "=", "--select")));
  for (const [key, value] of label.flatMap((text) => Object.entries(pairs([text], "=", "--label")))) {
    if ((labels.get(key) ?? value) !== value) throw new PawlError("invalid", `--label: no job has two values for ${key}`);
    labels.set(key, value);
  }
  return { ...(labels.size > 0 && { labels: Object.fromEntries(labels) }), ...filterOf(flags, names) };
}

/** Whether a change has a filter that needs no --all. */
export function selectsJobs(flags: { readonly [Name in FilterName | "select"]?: unknown }): boolean {
  return flags.select !== undefined || filtersFor.jobs.some((name) => flags[name] !== undefined);
}

/** An unset shell variable must not widen a change. */
export function refuseEmpty(flags: { readonly [Name in FilterName]?: unknown }): void {
  const empty = [...byDefinition, "error" as const].find((name) => flags[name] === "");
  if (empty !== undefined) throw new PawlError("invalid", `--${empty} is empty; give it a value, or leave it out`);
}

/** Reads a duration like "7d" as "7 days ago". Other values are left for the server to validate. */
export function pastInstant(text: string, flag: string, nowMs: number): string {
  return isDuration(text) ? formatInstant(nowMs - typedDuration(text, flag)) : text;
}

function isDuration(text = ""): boolean {
  return /^\d+(\.\d+)?[a-z]/.test(text);
}

/** The time from which --from and --to count back. The node is asked only if one of them is a valid duration. */
export async function nowFor(options: GlobalOptions & { readonly from?: string; readonly to?: string }, context: Context): Promise<number> {
  const relative = (["from", "to"] as const).filter((name) => isDuration(options[name]));
  for (const name of relative) typedDuration(options[name] ?? "", `--${name}`);
  return relative.length === 0 ? context.clock.nowMs() : context.clock.ask(context.connect(options));
}
