// The flags that select jobs, their runs and their dead letters. A command offers those that its route applies. Servers of every version
// refuse a filter that they don't know, and no command repeats a request without one, so an older server never widens a change.

import { Option, type Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { formatInstant } from "../../base/time.ts";
import { typedDuration } from "../durations.ts";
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
