// The flags that select jobs, their runs and their dead letters. A command offers those that its route applies.

import { Option, type Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { joinLabels } from "../../base/label-lists.ts";
import { formatInstant } from "../../base/time.ts";
import { typedDuration } from "../durations.ts";
import { collect, labelList } from "./job-fields.ts";
import { pairs } from "./payload.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { neverEmpty } from "../parser/option-values.ts";
import { checkExactSearch } from "../../protocol/exact-search.ts";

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

/** An unset shell variable must not widen a selection. Only the pattern of an error can really be empty. */
export function filterOption(name: FilterName, items = "jobs", help: string = filters[name][2]): Option {
  const option = new Option(filters[name][0], `only ${items} ${help}`);
  return name === "errorPattern" ? option : neverEmpty(option);
}

/** `items` is what the command selects, like "runs of jobs". */
export function addFilters(command: Command, names: readonly FilterName[], items?: string): Command {
  for (const name of Object.keys(filters) as FilterName[]) if (names.includes(name)) command.addOption(filterOption(name, items));
  return command;
}

/** The parameters of a list. Unlike in a bulk action, a label's key alone matches any value. */
export function listFilterOf({ label = [], select = [], ...flags }: SelectionFlags, names: readonly FilterName[]): Record<string, string> {
  return { ...filterOf(flags, names), ...labelParameters([...select, ...label]) };
}

/** For a command that lists jobs, and then changes them one by one. */
export function checkSearchOf<Filter extends { readonly search?: string | undefined; readonly match?: string | undefined }>(
  filter: Filter,
  count: (filter: Filter) => Promise<number>,
): Promise<void> {
  const name = filter.match === undefined ? "search" : "match";
  return checkExactSearch(filter[name], (text) => count({ ...filter, [name]: text }));
}

function labelParameters(labels: readonly string[]): { readonly label?: string; readonly labels?: string } {
  const [label, other] = labels;
  if (other === undefined) return label === undefined ? {} : { label };
  return { labels: joinLabels(labels.map((each) => each.trim().replace(/\s*=\s*/, "="))) };
}

/**
 * The words that give `pawl dead-letter` the filter of a bulk action, for advice. Undefined if it lacks one of the flags, because the
 * advice would then select more than was typed.
 */
export function deadLetterWords({ label = [], select = [], ...flags }: SelectionFlags): readonly string[] | undefined {
  const typed = (Object.keys(filters) as FilterName[]).flatMap((name) => (name === "label" || flags[name] === undefined ? [] : name));
  const known: readonly FilterName[] = filtersFor.deadLetters;
  const labels = [...select, ...label].flatMap((each) => ["--label", each]);
  if (typed.some((name) => !known.includes(name))) return undefined;
  const words = [...typed.flatMap((name) => [filters[name][0].replace(/ .*/, ""), flags[name] as string]), ...labels];
  return labels.length > 0 || selectsJobs(flags) ? words : ["--all", ...words];
}

/** Like `addFilters`, for a command that can require several labels. */
export function addSelection(command: Command, names: readonly FilterName[], items = "jobs"): Command {
  const others = names.filter((name) => name !== "label");
  return addFilters(command, others, items)
    .addOption(filterOption("label", items, "with this label; repeat it to require several").argParser(collect))
    .addOption(neverEmpty(new Option("--select <label=value,...>", "like --label, and takes several with commas").argParser(labelList)));
}

/** The API's parameters. */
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
