// Runs bulk commands such as `pawl job pause --select team=a` and shows their progress. `pawl operation` checks on them later.
// (B1) Operations run on the cluster. Ctrl-C stops only the progress display, and prints how to check on or cancel the operation.

import type { Command } from "commander";
import { backoffMs } from "../../base/backoff.ts";
import { PawlError } from "../../base/errors.ts";
import { ignoreErrors } from "../../base/fallbacks.ts";
import type { BulkAction, Client, NewOperation, Operation } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { exitCodes } from "../exitcodes.ts";
import { numberOf } from "../flags/job-fields.ts";
import { refusalText } from "../format/error-messages.ts";
import { counted, plain } from "../output.ts";
import { progress } from "../progress.ts";
import { operationTable } from "../views.ts";
import { showOne, showWarnings } from "../format/results.ts";
import { bulkStepChoice, type StepFlags } from "../flags/redrive.ts";
import {
  addSelection,
  deadLetterWords,
  filterOption,
  filtersFor,
  selectionOf,
  selectsJobs,
  type SelectionFlags,
} from "../flags/job-filter.ts";
import { advice, typeable } from "../../base/values.ts";
import { deletionText } from "../../descriptions/consequences.ts";
import { tell, tellsConsequences } from "../format/consequences.ts";
import { howToHold } from "../format/key-hints.ts";

export type BulkFlags = GlobalOptions &
  SelectionFlags & {
    readonly all?: boolean;
    readonly skipPaused?: boolean;
    readonly dryRun?: boolean;
    readonly rate?: string;
    readonly running?: boolean;
    readonly dependants?: boolean;
    readonly final?: boolean;
  };

/** Tells the user to check the results. A backfill ends once it has created all its runs, without waiting for them to finish. */
export const BACKFILL_RESULTS =
  "check the results with `pawl job history`. A regular run that is due while one of these is in progress may be skipped";

export const pastTense: Readonly<Record<Operation["action"], string>> = {
  pause: "paused",
  resume: "resumed",
  cancel: "deleted",
  trigger: "triggered",
  redrive: "redriven",
  wake: "woken",
  put_aside: "set aside",
  backfill: "added",
};

const startsRuns = (action: string): boolean => action === "trigger" || action === "redrive" || action === "wake";

const BULK_FILTERS = [...filtersFor.jobs, "error"] as const;
/** A redrive selects dead letters, and a deletion searches more narrowly. */
const LEFT_OUT: Readonly<Record<string, readonly string[]>> = { redrive: ["countedAs"], rm: ["error", "match", "search"] };

export function addBulkFlags(command: Command): Command {
  const names = BULK_FILTERS.filter((name) => !(LEFT_OUT[command.name()] ?? ["error"]).includes(name));
  addSelection(command, names);
  if (command.name() === "rm") command.addOption(filterOption("search", "jobs", "that contain this as one text; check with --dry-run"));
  if (startsRuns(command.name())) command.option("--skip-paused", "leave out paused jobs, as every filter but --status paused does");
  return command
    .option("--all", "all jobs")
    .option("--dry-run", "only show which jobs are selected, and change nothing")
    .option("--rate <n>", "with a filter or --all: jobs per second");
}

/** Returns true if the command selects jobs by filter. Throws if it has both a filter and job names, or neither. */
export function isBulkCommand([jobId]: readonly string[], options: BulkFlags): boolean {
  const isSelected = options.all === true || selectsJobs(options);
  if (jobId === undefined && !isSelected) throw new PawlError("invalid", "name the jobs, or use --select label=value or --all");
  const given = { "a filter": isSelected || options.error, "--rate": options.rate, "--skip-paused": options.skipPaused };
  const [extra] = Object.entries(given).find(([, value]) => value !== undefined) ?? [];
  if (jobId !== undefined && extra !== undefined) throw new PawlError("invalid", `give either job names or ${extra}, not both`);
  return jobId === undefined;
}

export async function changeMany(action: BulkAction, options: BulkFlags & StepFlags, context: Context): Promise<void> {
  const { all, dryRun, rate, running, dependants, final, skipPaused } = options;
  const request: NewOperation = {
    action,
    select: { ...selectionOf(options, BULK_FILTERS), ...(skipPaused && { paused: false }) },
    ...(all && { all }),
    ...(dryRun && { dry_run: true }),
    ...(rate !== undefined && { rate: numberOf(rate, "--rate") }),
    ...(running && { running: "cancel" }),
    ...(dependants && { dependants: "cancel" }),
    ...(final && { final }),
    ...bulkStepChoice(options),
  };
  const client = context.connect(options);
  const tellsOfDeletion = action === "cancel" && tellsConsequences(options, context);
  const hasPreview = !options.json && (dryRun === true || tellsOfDeletion);
  // If the request is wrong, the operation's own refusal explains why.
  const refusals = ignoreErrors("invalid", "forbidden", "overloaded");
  const preview = hasPreview ? await client.operations.preview(request).catch(refusals) : undefined;
  await follow(await client.operations.begin(request), client, options, context);
  if (action === "pause" && !options.json) await tellWhatStillRuns(options, client, context);
  if (tellsOfDeletion && preview?.total) tell(deletionText(preview.cancel_effects ?? {}, final === true), context);
  if (action === "cancel" && !options.json && !final && (options.status === "failed" || options.status === "unknown")) {
    context.io.stderr.write(`${plain(failedJobsAdvice(options))}\n`);
  }
  if (!dryRun || preview === undefined) return;
  if (action === "cancel" && !final && (options.status ?? options.countedAs) === undefined && context.io.stderr.isTTY === true) {
    context.io.stderr.write("unlike a list, this leaves out finished jobs; --final takes the failed ones too\n");
  }
  const { sample, total } = preview;
  if (total > 0)
    context.io.stderr.write(`${plain(sample.join(", "))}${total > sample.length ? ` and ${total - sample.length} more` : ""}\n`);
  if (total > 0 && dependants) context.io.stderr.write("any other jobs that run after these would be deleted too\n");
}

function failedJobsAdvice(options: BulkFlags): string {
  // A deletion's search is narrower than that of dead letters, and those can't be selected by an unknown outcome.
  const filter =
    options.search === undefined && options.status === "failed" ? deadLetterWords({ ...options, status: undefined }) : undefined;
  const aside = filter && `. To only mark them as handled, use \`${typeable(["pawl", "dead-letter", "aside", ...filter])} --reason ...\``;
  return `a filter doesn't delete failed jobs unless you add --final, which runs a workflow's onCancel hook${aside ?? ""}`;
}

/** Somebody who pauses a whole type, queue or namespace usually wants all of its work to stop. */
async function tellWhatStillRuns({ type, queue, namespace }: BulkFlags, client: Client, { io }: Context): Promise<void> {
  if ((type ?? queue ?? namespace) === undefined) return;
  const ofType = type === undefined || queue !== undefined ? undefined : await howToHold(type, namespace, client);
  const way = ofType ?? `${advice`queue pause ${queue ?? "QUEUE"}`} holds everything in that queue`;
  io.stderr.write(`note: new jobs still run, and so do runs that are retrying or sleeping. ${way}\n`);
}

export async function follow(started: Operation, client: Client, options: GlobalOptions, context: Context): Promise<void> {
  const { io, onSignal, exitNow } = context;
  const { operation_id: id, action } = started;
  onSignal(["SIGINT", "SIGTERM"], () => {
    io.stderr.write(`\nthe operation continues: \`pawl operation get ${id}\` shows progress, \`pawl operation cancel ${id}\` stops it\n`);
    exitNow(exitCodes.ok);
  });
  const word = started.dry_run ? "found" : action === "backfill" ? "done" : pastTense[action];
  const shown = progress(io, action, (count, perSecond) => `${count} ${word}, ${Math.round(perSecond)} per second`);
  const operation = await waitForOperation(started, client, io, shown.at);
  shown.end();
  printResult(operation, options, context);
}

export async function waitForOperation(
  started: Operation,
  client: Client,
  io: Context["io"],
  onProgress: (done: number) => void,
): Promise<Operation> {
  let operation = started;
  for (let polls = 0; operation.status === "running"; polls++) {
    await new Promise<void>(
      (resolve) => void io.system.after(backoffMs(polls, limits.operationPollMinMs, limits.operationPollMs), resolve),
    );
    operation = await client.operations.get(started.operation_id).catch((error: unknown) => {
      throw error instanceof PawlError ? lostTrackOf(started, error) : error;
    });
    onProgress(operation.done);
  }
  return operation;
}

/** The error's own advice is to try again, which would begin a second operation. */
function lostTrackOf({ operation_id: id }: Operation, cause: PawlError): PawlError {
  const next = `Don't repeat the command: \`pawl operation get ${id}\` shows how far it got`;
  return new PawlError(cause.code, `operation ${id} has begun, but its progress can't be read. ${next}`, { outcome: "unknown", cause });
}

function printResult(operation: Operation, { json }: GlobalOptions, { io, out, exit }: Context): void {
  const { action, dry_run: isDry, done: count, refused, refusals, reason, warnings = [], released_summaries: released } = operation;
  if (refused > 0 || reason !== null) exit(exitCodes.refused);
  if (json) return out.json(operation);
  const what = counted(count, action === "backfill" ? "run" : "job");
  const text = isDry ? `${what} would be ${pastTense[action]}` : `${pastTense[action]} ${what}`;
  out.line(`${text}${refused === 0 ? "" : `, refused ${refused}`}`);
  const { left_running: running } = operation;
  if (running !== undefined) out.line(`left running, without retries: ${counted(running, "job")}`);
  if (action === "backfill" && !isDry && count > 0) out.line(BACKFILL_RESULTS);
  showWarnings(warnings, io);
  if (released !== undefined) {
    const names = `${plain(released.job_ids.join(", "))}${released.count > released.job_ids.length ? ", ..." : ""}`;
    io.stderr.write(`this releases the summary of ${counted(released.count, "group")}: ${names}\n`);
  }
  if (reason !== null) io.stderr.write(`the operation stopped early: ${plain(reason)}\n`);
  for (const each of refusals) io.stderr.write(`${plain(each.job_id)}: ${plain(refusalText(each))}\n`);
  if (refused > refusals.length) io.stderr.write(`and ${refused - refusals.length} more\n`);
}

export function addOperation(program: Command, context: Context): void {
  const group = program.command("operation").description("follow and cancel bulk changes and backfills");
  group
    .command("ls")
    .description("list current and recent operations")
    .action(async (options: GlobalOptions) => {
      const operations = await context.connect(options).operations.list();
      if (options.json) return context.out.json(operations);
      const { head, rows } = operationTable(operations, context.out);
      context.out.table(head, rows);
    });
  for (const [name, text] of [
    ["get", "show an operation's progress"],
    ["cancel", "stop an operation; its changes stay"],
  ] as const) {
    group
      .command(name)
      .argument("<operation>")
      .description(text)
      .action(async (id: string, options: GlobalOptions) => {
        showOne(await context.connect(options).operations[name](id), options, context);
      });
  }
}
