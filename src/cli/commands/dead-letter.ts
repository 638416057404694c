// `pawl dead-letter`: lists, redrives and sets aside jobs whose latest run failed with no retries left.
// (D1) `--all` identifies each failure by execution id, so it skips jobs that have failed again since they were listed.

import { advice } from "../../base/values.ts";
import { Option, type Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import type { AllRedriven, Client, DeadLetter, DeadLetterErrors, DeadLetterFilter, Execution, Job, Output } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { exitCodes } from "../exitcodes.ts";
import { nothingToRedrive, refusalText } from "../format/error-messages.ts";
import { counted, plain, writeJobOutput } from "../output.ts";
import { progress } from "../progress.ts";
import { deadLetterTable, errorTable, fieldTable } from "../views.ts";
import { addLimit, limitOf, pageSize, showCount, showFirst, type LimitOptions } from "./paging.ts";
import { showDone, showStarted, showWarnings } from "../format/results.ts";
import { addStepFlags, stepChoice, type StepFlags } from "../flags/redrive.ts";
import { redriveAdvice, showSteps } from "../format/steps.ts";
import * as filters from "../flags/job-filter.ts";
import { AsideSummary, effectsText, onFailureText, sumOfEffects } from "../../descriptions/consequences.ts";
import { lettersOfJobs, tell, tellOfRedrives, tellsConsequences, timeIn } from "../format/consequences.ts";
import { withFamily, withNames } from "../format/job-names.ts";
import { makeOutputPrivate } from "../auth/private-file.ts";

type NarrowingFlags = { readonly skipPaused?: boolean; readonly skipChildren?: boolean; readonly onlyChildren?: boolean };
type FilterOptions = GlobalOptions & filters.SelectionFlags & NarrowingFlags;
type ListOptions = FilterOptions & LimitOptions & { readonly byError?: boolean; readonly byType?: boolean; readonly count?: boolean };
type TargetOptions = FilterOptions & { readonly all?: boolean; readonly dryRun?: boolean };
type RedriveOptions = TargetOptions & StepFlags;
type AsideOptions = TargetOptions & { readonly reason: string };

const examples = `
Examples:
  pawl dead-letter redrive load                          one job
  pawl dead-letter redrive --type mail --dry-run         list those of one type
  pawl dead-letter redrive --all --error "no such host"  all jobs with this error`;

export function addDeadLetter(program: Command, context: Context): void {
  const group = program.command("dead-letter").description("list jobs whose last run failed, and run them again");
  addNarrowing(addLimit(group.command("ls")))
    .description("list jobs whose last run failed and has no attempts left")
    .option("--by-error", "count the jobs by error")
    .option("--by-type", "count the jobs by type and error, with addresses, URLs and ids masked")
    .option("--count", "print only how many jobs match")
    .action(async (options: ListOptions) => {
      const filter = lettersOf(options);
      if (options.count) return showCount({ total: await countLetters(filter, options, context) }, options, context);
      if (options.byError || options.byType) return byError(filter, options, context);
      const limit = limitOf(options);
      const client = context.connect(options);
      const letters = client.deadLetters.list({ ...filter, limit: pageSize(limit) });
      await showFirst(letters, limit, options, context, (items) =>
        withNames(deadLetterTable(items, context.out), items, client, context.out),
      );
    });
  const show = group.command("show").argument("<job>").description("show a failed job's payload, attempts, output and last success");
  show.action((id: string, options: GlobalOptions) => showLetter(id, options, context));
  addTargets(addStepFlags(group.command("redrive").argument("[job...]")))
    .description("run failed jobs again; a paused one only if you name it")
    .option("--dry-run", "list the jobs without running them")
    .addHelpText("after", examples)
    .action((ids: string[], options: RedriveOptions) => redrive(ids, options, context));
  addTargets(group.command("aside").argument("[job...]"))
    .description("set dead letters aside as handled; the jobs keep their schedules")
    .option("--dry-run", "list the jobs without setting them aside")
    .requiredOption("--reason <text>", "a note for others")
    .action((ids: string[], options: AsideOptions) => setAside(ids, options, context));
}

function addNarrowing(command: Command): Command {
  return filters
    .addSelection(command, filters.filtersFor.deadLetters)
    .option("--skip-paused", "leave out paused jobs, as a redrive always does")
    .option("--skip-children", "leave out children whose parent was told of the failure")
    .addOption(new Option("--only-children", "only those children").conflicts("skipChildren"));
}

function addTargets(command: Command): Command {
  return addNarrowing(command).option("--all", "all dead letters, or all that match the filters");
}

function lettersOf(options: FilterOptions): DeadLetterFilter {
  const child = options.skipChildren ? false : options.onlyChildren;
  const filter = filters.listFilterOf(options, filters.filtersFor.deadLetters);
  return { ...filter, ...(options.skipPaused && { paused: false }), ...(child !== undefined && { child }) };
}

async function countLetters(filter: DeadLetterFilter, options: GlobalOptions, { connect }: Context): Promise<number> {
  return (await connect(options).deadLetters.errors(filter)).matching;
}

async function byError(filter: DeadLetterFilter, options: ListOptions, { connect, out }: Context): Promise<void> {
  const found = await connect(options).deadLetters.errors({ ...filter, ...(options.byType && { by: "type" }) });
  if (options.json) return out.json(found);
  if (found.errors.length === 0) return out.line("none");
  const { head, rows } = options.byType ? patternTable(found.errors, out) : errorTable(found.errors, out);
  out.table(head, rows);
}

function patternTable(errors: DeadLetterErrors["errors"], { time }: Context["out"]): ReturnType<typeof errorTable> {
  const rows = errors.map(({ count, job_type: type, newest_at: newest, oldest_at: oldest = newest, pattern }) => [
    plain(count),
    plain(type),
    time(oldest),
    time(newest),
    plain(pattern),
  ]);
  return { head: ["JOBS", "TYPE", "OLDEST", "NEWEST", "ERROR"], rows };
}

type Details = {
  readonly dead_letter: DeadLetter;
  readonly job: Job;
  readonly execution: Execution | null;
  readonly output: readonly Output[];
  readonly last_completed: Execution | null;
};

async function showLetter(id: string, options: GlobalOptions, context: Context): Promise<void> {
  const details = await detailsOf(id, context.connect(options));
  makeOutputPrivate(context.io);
  if (options.json) return context.out.json(details);
  const { dead_letter: letter, job, execution, output, last_completed: last } = details;
  const { time } = context.out;
  const fields = {
    job: letter.job_id,
    error: letter.error,
    failed_step: letter.failed_step,
    run: letter.execution_id,
    scheduled_at: letter.scheduled_at,
    ended_at: letter.ended_at,
    expires_at: letter.expires_at,
    failures: letter.failures < 2 ? undefined : `${letter.failures} unhandled, since ${time(letter.failing_since)}`,
    last_success: last === null ? "none in the history" : `${time(last.scheduled_at)} (${last.execution_id})`,
    attempts: execution?.attempts ?? [],
    hook: execution?.hook,
    held: letter.held_descendants?.join(", "),
    job_type: letter.job_type,
    payload: job.payload,
  };
  const { head, rows } = fieldTable(await withFamily(fields, id, context.connect(options), context.out), context.out);
  context.out.table(head, rows);
  if (execution !== null) await showSteps(execution, context.connect(options), context.out);
  for (const { attempt, stream, text } of output) {
    context.out.line(`\n${stream} of attempt ${attempt}:`);
    writeJobOutput(context.io.stdout, text.endsWith("\n") ? text : `${text}\n`);
  }
  const typed = letter.job_id;
  const aside = `${advice`dead-letter aside ${typed} --reason ...`} sets it aside`;
  context.io.stderr.write(`${redriveAdvice(letter, execution ?? {})}; ${aside}\n`);
  // Only a job that has finished expires. Deleting any other would end its schedule.
  if (!letter.has_on_cancel || letter.expires_at === undefined) return;
  const hook = onFailureText(letter, timeIn(context));
  tell(`${advice`job rm ${typed} --final`} gives it up and runs its onCancel hook${hook === undefined ? "" : `. ${hook}`}`, context);
}

async function detailsOf(id: string, client: Client): Promise<Details> {
  // Results are sorted by id, so an exact match comes first.
  const [letter] = (await client.deadLetters.page({ prefix: id, limit: 1 })).items;
  const job = await client.jobs.get(id);
  if (letter?.job_id !== id) throw new PawlError("not_found", nothingToRedrive(id));
  const { execution_id: executionId } = letter;
  return {
    dead_letter: letter,
    job,
    execution: executionId === null ? null : await client.executions.get(executionId).catch(ignoreLostRun),
    output: executionId === null ? [] : await client.executions.logs(executionId).catch(ignoreMissing),
    last_completed: await lastCompleted(id, client),
  };
}

/** Iterates over all pages, because a page can be empty even when more follow. */
async function lastCompleted(id: string, { executions }: Client): Promise<Execution | null> {
  for await (const run of executions.list({ job_id: id, status: "completed", limit: 1 })) return run;
  return null;
}

/** A dead letter outlasts a restore, but its run's record doesn't. */
function ignoreLostRun(error: unknown): null {
  if (error instanceof PawlError && error.code === "not_found") return null;
  throw error;
}

function ignoreMissing(error: unknown): readonly Output[] {
  if (error instanceof PawlError && (error.code === "not_found" || error.code === "unavailable")) return [];
  throw error;
}

function checkTargets(ids: readonly string[], options: TargetOptions): void {
  const isFiltered = Object.keys(lettersOf(options)).length > 0;
  if (ids.length > 0 && (options.all || isFiltered)) throw new PawlError("invalid", "job names can't be combined with --all or a filter");
  if (ids.length > 0 || options.all || filters.selectsJobs(options)) return;
  throw new PawlError("invalid", "name the jobs, or use --all or a filter like --type");
}

function checkSearch(options: TargetOptions, context: Context): Promise<void> {
  return filters.checkSearchOf(lettersOf(options), (filter) => countLetters(filter, options, context));
}

async function setAside(ids: readonly string[], options: AsideOptions, context: Context): Promise<void> {
  checkTargets(ids, options);
  await checkSearch(options, context);
  const summary = new AsideSummary();
  const tells = tellsConsequences(options, context);
  const [only, second] = ids;
  if (only === undefined || second !== undefined || options.dryRun) await setSeveralAside(ids, summary, options, context);
  else {
    const client = context.connect(options);
    for (const letter of tells ? await lettersOfJobs(ids, client) : []) summary.add(letter);
    showDone(await client.deadLetters.putAside(only, options.reason), options, context);
  }
  if (tells && !summary.isEmpty) tell(summary.text, context);
}

async function setSeveralAside(ids: readonly string[], summary: AsideSummary, options: AsideOptions, context: Context): Promise<void> {
  const { deadLetters } = context.connect(options);
  const found =
    ids.length === 0 ? deadLetters.list({ ...lettersOf(options), limit: limits.redrivesMax }) : lookUp([...new Set(ids)], deadLetters);
  if (options.dryRun) return previewAside(found, summary, options, context);
  const shown = progress(context.io, "aside", (done, perSecond) => `${done} done, ${Math.round(perSecond)} per second`);
  const refused: Refusal[] = [];
  const warnings: JobWarning[] = [];
  let count = 0;
  const setOneAside = async (letter: Target): Promise<void> => {
    const { job_id, execution_id: runId } = letter;
    try {
      const { warning } = await deadLetters.putAside(job_id, options.reason, { execution_id: runId ?? undefined });
      if (warning !== undefined) warnings.push({ job_id, message: warning });
      summary.add(letter);
      count++;
    } catch (error) {
      if (!isAboutOneJob(error)) throwPartial(error, `at least ${count} were already set aside; it's safe to repeat the command`);
      refused.push({ job_id, code: error.code, message: error.message, ...(error.reason && { reason: error.reason }) });
    }
  };
  for await (const letters of inGroups<Target>(found, limits.asidesAtOnce)) {
    await Promise.all(letters.map(setOneAside));
    shown.at(count + refused.length);
  }
  shown.end();
  printResult("put_aside", count, { refused, warnings }, options, context);
}

function isAboutOneJob(error: unknown): error is PawlError {
  return (
    error instanceof PawlError && error.outcome === "rejected" && ["not_found", "conflict", "superseded", "forbidden"].includes(error.code)
  );
}

async function previewAside(
  found: AsyncIterable<Target>,
  summary: AsideSummary,
  { json }: GlobalOptions,
  { io, out }: Context,
): Promise<void> {
  const jobs: string[] = [];
  let count = 0;
  for await (const letter of found) {
    if (letter.execution_id === undefined) continue;
    summary.add(letter);
    if (count++ < SHOWN_MAX) jobs.push(letter.job_id);
  }
  if (json) return out.json({ would_put_aside: count, jobs });
  for (const id of jobs) out.line(plain(id));
  io.stderr.write(`${count > SHOWN_MAX ? `and ${count - SHOWN_MAX} more; ` : ""}${counted(count, "dead letter")} would be set aside\n`);
}

async function redrive(ids: readonly string[], given: RedriveOptions, context: Context): Promise<void> {
  checkTargets(ids, given);
  const options = { ...given, all: ids.length === 0, skipPaused: true };
  await checkSearch(options, context);
  const { deadLetters } = context.connect(options);
  const choice = stepChoice(options);
  if (options.dryRun) {
    await previewRedrive([...new Set(ids)], deadLetters, options, context);
    return options.json ? undefined : tellOfRedrives([...new Set(ids)], options, context.connect(options), context);
  }
  const [only, second] = ids;
  if (only !== undefined && second === undefined)
    return showStarted(await deadLetters.redrive(only, { ...choice, force: options.force }), options, context);
  const targets = ids.map((id) => ({ job_id: id }));
  const found = options.all ? deadLetters.list({ ...lettersOf(options), limit: limits.redrivesMax }) : targets;
  await redriveAll(found, deadLetters, options, context);
}

type JobWarning = { readonly job_id: string; readonly message: string };

type Target = Pick<DeadLetter, "job_id"> & Partial<DeadLetter>;
type Refusal = AllRedriven["refused"][number];

async function* lookUp(
  ids: readonly string[],
  deadLetters: Client["deadLetters"],
  preview: DeadLetterFilter = {},
): AsyncGenerator<Target, void, undefined> {
  for (const id of ids) {
    const [letter] = (await deadLetters.page({ ...preview, prefix: id, limit: 1 })).items;
    yield letter?.job_id === id ? letter : { job_id: id };
  }
}

async function previewRedrive(
  ids: readonly string[],
  deadLetters: Client["deadLetters"],
  options: RedriveOptions,
  context: Context,
): Promise<void> {
  const { steps, retry } = stepChoice(options);
  const choice = {
    ...(steps && { preview_steps: steps }),
    ...(retry && { preview_retry: retry.join("\n") }),
    preview_force: options.force === true,
  };
  const preview: DeadLetterFilter = { preview: options.all ? "in_bulk" : "by_id", ...choice };
  const found = options.all
    ? deadLetters.list({ ...preview, ...lettersOf(options), limit: limits.redrivesMax })
    : lookUp(ids, deadLetters, preview);
  await printDryRun(found, options, context);
}

/** Only a job without a dead letter has no preview. */
function refusalOf({ job_id, refusal }: Target): Refusal | null {
  if (refusal === undefined) return { job_id, code: "conflict", message: "it has no dead letter", reason: "nothing_to_redrive" };
  return refusal && { job_id, ...refusal };
}

/** Counts all that is added, and keeps as many as are shown. */
class Sample<T> {
  count = 0;
  readonly first: T[] = [];

  add(item: T): void {
    if (this.count++ < SHOWN_MAX) this.first.push(item);
  }
}

async function printDryRun(found: AsyncIterable<Target>, options: RedriveOptions, context: Context): Promise<void> {
  const { io, out } = context;
  const [jobs, undone, withSteps, others] = [new Sample<string>(), new Sample<string>(), new Sample<string>(), new Sample<Refusal>()];
  let [paused, effects] = [0, sumOfEffects([])];
  for await (const letter of found) {
    const refusal = refusalOf(letter);
    if (refusal === null) jobs.add(letter.job_id);
    else if (refusal.reason === "needs_force" || (letter.needs_force !== undefined && !options.force)) undone.add(letter.job_id);
    else if (refusal.reason === "needs_steps" || refusal.reason === "needs_fresh") withSteps.add(letter.job_id);
    else others.add(refusal);
    if (refusal === null && letter.paused) paused++;
    if (refusal === null && letter.cancel_effects) effects = sumOfEffects([{ cancel_effects: effects }, letter]);
  }
  const [field, why] =
    stepChoice(options).steps === "resume"
      ? (["jobs_changed", "with a changed payload or inputs would need --fresh"] as const)
      : (["jobs_with_steps", "with stored steps would need --resume or --fresh"] as const);
  const [{ count }, left] = [jobs, withSteps.count + others.count];
  if (options.json)
    return out.json({
      would_redrive: count,
      jobs: jobs.first,
      ...(paused > 0 && { paused }),
      ...(undone.count > 0 && { would_need_force: undone.count, jobs_needing_force: undone.first }),
      ...(left > 0 && { would_refuse: left, [field]: withSteps.first }),
      ...(others.count > 0 && { other_refusals: others.first }),
    });
  for (const id of jobs.first) out.line(plain(id));
  io.stderr.write(`${count > SHOWN_MAX ? `and ${count - SHOWN_MAX} more; ` : ""}${counted(count, "job")} would run again\n`);
  if (options.all && options.fresh) tell(effectsText(effects, false), context);
  const note = (ids: Sample<string>, text: string): void => {
    if (ids.count === 0) return;
    io.stderr.write(`${counted(ids.count, "job")} ${text}: ${plain(ids.first.join(", "))}${ids.count > SHOWN_MAX ? ", ..." : ""}\n`);
  };
  note(undone, "would need --force");
  note(withSteps, why);
  if (others.count > 0) io.stderr.write(`${counted(others.count, "job")} would be refused\n`);
  for (const each of others.first) io.stderr.write(`${plain(each.job_id)}: ${plain(refusalText(each))}\n`);
}

const SHOWN_MAX = 20;

async function redriveAll(
  found: AsyncIterable<Target> | Iterable<Target>,
  deadLetters: Client["deadLetters"],
  options: RedriveOptions,
  context: Context,
): Promise<void> {
  const shown = progress(context.io, "redrive", (done, perSecond) => `${done} done, ${Math.round(perSecond)} per second`);
  const refused: Refusal[] = [];
  const warnings: JobWarning[] = [];
  const choice = { ...stepChoice(options), force: options.force };
  let redriven = 0;
  for await (const group of inGroups(found, limits.redrivesMax)) {
    // After a restore, a dead letter may have no run. The server would take it for one that was named, and only warn.
    const undone = group.filter((job) => !job.execution_id && job.may_be_undone !== undefined && !options.force);
    refused.push(...undone.map(undoneRefusal));
    const jobs = group.filter((job) => !undone.includes(job));
    if (jobs.length === 0) continue;
    // Pass the execution id, so a newer failure isn't redriven by mistake (D1). It also makes the server judge the job in bulk.
    const targets = jobs.map(({ job_id, execution_id: id }) => ({ job_id, ...(id ? { execution_id: id } : {}) }));
    const hint = `${redriven} were already redriven; it's safe to repeat the command, because nothing runs twice`;
    const done = await deadLetters.redriveAll(targets, choice).catch((error: unknown) => throwPartial(error, hint));
    redriven += done.redriven;
    refused.push(...done.refused);
    warnings.push(...(done.warnings ?? []));
    shown.at(redriven + refused.length);
  }
  shown.end();
  printResult("redriven", redriven, { refused, warnings }, options, context);
}

function undoneRefusal({ job_id, may_be_undone: why }: Target): Refusal {
  const message = `${job_id} may have been undone, because ${why}. Check that, and then redrive it with force`;
  return { job_id, code: "conflict", reason: "needs_force", message };
}

function throwPartial(error: unknown, hint: string): never {
  if (!(error instanceof PawlError)) throw error;
  throw new PawlError(error.code, `${error.message}; ${hint}`, { outcome: error.outcome, reason: error.reason, cause: error });
}

function printResult(
  status: "redriven" | "put_aside",
  count: number,
  { refused, warnings = [] }: Omit<AllRedriven, "redriven">,
  { json }: GlobalOptions,
  { io, out, exit }: Context,
): void {
  if (json) out.json({ [status]: count, refused, ...(warnings.length > 0 && { warnings }) });
  else out.line(`${status === "redriven" ? status : "set aside"} ${count}${refused.length === 0 ? "" : `, refused ${refused.length}`}`);
  if (!json) showWarnings(warnings.slice(0, SHOWN_MAX), io);
  if (refused.length === 0) return;
  exit(exitCodes.refused);
  if (json) return;
  for (const each of refused.slice(0, SHOWN_MAX)) io.stderr.write(`${plain(each.job_id)}: ${plain(refusalText(each))}\n`);
  if (refused.length > SHOWN_MAX) io.stderr.write(`and ${refused.length - SHOWN_MAX} more\n`);
}

async function* inGroups<T>(items: AsyncIterable<T> | Iterable<T>, size: number): AsyncGenerator<readonly T[], void, undefined> {
  let group: T[] = [];
  for await (const item of items) {
    group.push(item);
    if (group.length < size) continue;
    yield group;
    group = [];
  }
  if (group.length > 0) yield group;
}
