// Runs `pawl job import`. Reads the file, sends its jobs to the cluster, and handles the jobs that already exist. If the import stops
// partway, tells the user how to resume it.

import { randomUUID } from "node:crypto";
import { statSync } from "node:fs";
import { typeable } from "../../base/values.ts";
import { PawlError } from "../../base/errors.ts";
import type { Client, ImportOptions, ImportProgress, Job, ListedJob, RefusedLine } from "../../client/index.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { plain } from "../output.ts";
import { bar, progress, type Words } from "../progress.ts";
import { readingWords, type ReadingFlags } from "../flags/import-options.ts";
import { RefusedFile } from "./imported-jobs.ts";
import type { OnExisting, Settled } from "./existing.ts";
import { matchedWithCluster, placeNotes, type MatchedFile } from "./match-ids.ts";
import { readOptionsOf, unguardedIn, zoneNotes } from "./options.ts";
import type { EngineOf, WhyUnguarded } from "./schedulers/translation.ts";
import { sourceOf, withEachLine, type Source } from "./source.ts";
import { ImportTally } from "./report.ts";
import { bothWouldRun, stemOf } from "./vanished-lines.ts";
import { CRONTAB_ID } from "./derive-ids.ts";
import { textIn, type Fields } from "./unknown-values.ts";
import { jobInLine, tagsOf } from "./placement.ts";

export type ImportFlags = GlobalOptions &
  ReadingFlags & {
    readonly key?: string;
    readonly from?: string;
    readonly parallel?: string;
    readonly dryRun?: boolean;
    readonly printTemplates?: boolean;
    readonly update?: boolean;
    readonly keep?: boolean;
  };

type SendOptions = { readonly file: string; readonly source: Source; readonly from: number; readonly parallel: number };

const LINES_MAX = 999_999_999_999;

export async function runImport(file: string, flags: ImportFlags, context: Context): Promise<void> {
  const from = numberOf(flags.from ?? "0", "--from", 0, LINES_MAX);
  const parallel = numberOf(flags.parallel ?? "", "--parallel", 1, limits.importRequestsMax);
  const askCluster = async (jobIds: readonly string[]): Promise<EngineOf | undefined> => {
    const { client } = tryConnect(flags, context);
    return client && (await import("./pod-templates.ts")).enginesIn(client, jobIds);
  };
  const askSafeguards = async (jobIds: readonly string[]): Promise<WhyUnguarded | undefined> => {
    const { client } = tryConnect(flags, context);
    return client && unguardedIn(client, flags.update ? [] : jobIds, "import it with --update");
  };
  const options = { ...readOptionsOf(flags), ...(flags.printTemplates ? { isPods: true } : { askCluster, askSafeguards }) };
  if (file !== "-" && statSync(file, { throwIfNoEntry: false })?.isDirectory() === true) {
    throw new PawlError("config", `${file} is a folder; import its files one at a time`);
  }
  const read = await sourceOf(file, flags.crontab === true, options, context).catch((error: unknown) => refuseFile(error, flags, context));
  if (flags.printTemplates) return (await import("./pod-templates.ts")).printTemplates(read, flags, context);
  const { client, notes } = tryConnect(flags, context);
  if ("brought" in read && read.isEmpty === true) {
    notes.push(`${file === "-" ? "standard input" : file} is empty or has only comments, so nothing was imported`);
  }
  const found =
    client !== undefined && "brought" in read ? await matchedWithCluster(read, options, flags.update === true, client) : undefined;
  if (found !== undefined) refuseEditedLines(found, flags);
  const matched = found === undefined ? read : { ...read, brought: found.imported };
  const inFile = flags.update ? new JobsOfFile(matched) : undefined;
  const source = inFile?.source ?? matched;
  const tally = new ImportTally(source, from);
  if (client !== undefined) notes.push(...(await placeNotes(options.place, "brought" in source ? source.brought.jobs : [], client)));
  for (const note of [...(flags.tz === undefined ? zoneNotes(source, options.timezone) : []), ...notes]) tally.note(note);
  const trial = flags.dryRun ? await (await import("./dry-run/dry-run.ts")).dryRunImport(source, tally, client, flags, context) : undefined;
  if (client !== undefined && trial === undefined) await send({ file, source, from, parallel }, tally, client, flags, context);
  if (client !== undefined) for (const note of (await inFile?.notes(file, options.prefix, client)) ?? []) tally.note(note);
  if (trial === undefined) tally.tell(flags, context);
  else tally.tellTrial(trial.sum, trial.jobs, flags, context);
}

/** A plain import of a file that has nothing in common with the stored jobs is taken for a second crontab. */
function refuseEditedLines({ imported, added, vanished: all }: MatchedFile, { update, keep }: ImportFlags): void {
  const vanished = all.filter((job) => !job.managed_by);
  if (keep || added.length === 0 || vanished.length === 0) return;
  const isAlike = (job: Job): boolean =>
    added.some((each) => stemOf(each.job) === stemOf(job) || each.job.schedule?.cron === job.schedule?.cron);
  if (!update && added.length === imported.jobs.length && !vanished.some(isAlike)) return;
  const problem = bothWouldRun(
    added.map(({ job }) => String(job.job_id)),
    vanished.map((job) => job.job_id),
  );
  const ways = "Delete old jobs with `pawl job rm`, add --keep to leave them running, or manage the file with `pawl apply --prune`";
  throw new PawlError("conflict", `${problem}; nothing was imported. ${ways}`);
}

/** Also validates the jobs in a rejected file, so the user sees all problems at once. */
async function refuseFile(error: unknown, flags: ImportFlags, context: Context): Promise<never> {
  if (!(error instanceof RefusedFile) || flags.printTemplates) throw error;
  const source = { brought: error.readable, isCrontab: false };
  const tally = new ImportTally(source, 0);
  const { checkEach } = await import("./dry-run/dry-run.ts");
  await checkEach(source, tally, tryConnect({ ...flags, dryRun: true }, context).client, context.io.system.wallMs());
  const problems = [...error.message.split(";\n"), ...tally.refusals()];
  if (flags.json || problems.length === 1) throw new PawlError("config", problems.join(";\n"), { cause: error });
  context.io.stderr.write(problems.map((problem) => `${plain(problem)}\n`).join(""));
  throw new PawlError("config", "nothing was imported", { cause: error });
}

/** Connects to the cluster if possible. A dry run can go ahead without a connection. */
function tryConnect(flags: ImportFlags, context: Context): { readonly client: Client | undefined; readonly notes: string[] } {
  try {
    return { client: context.connect(flags), notes: [] };
  } catch (error) {
    if (!(error instanceof PawlError) || !flags.dryRun || flags.server !== undefined) throw error;
    return { client: undefined, notes: [`not compared with a cluster: ${error.message}`] };
  }
}

async function send(
  { file, source, from, parallel }: SendOptions,
  tally: ImportTally,
  client: Client,
  flags: ImportFlags,
  context: Context,
): Promise<void> {
  const stop = new AbortController();
  context.onSignal(["SIGINT", "SIGTERM"], () => stop.abort());
  const shown = progress(context.io, "import", progressText(tally, source));
  const importOptions = { from, parallel, idempotencyKey: flags.key, run: randomUUID(), signal: stop.signal };
  try {
    for await (const step of stepsOf(source, client, importOptions)) {
      await recordStep(step, tally, flags, client, context);
      shown.at(step.cursor - from);
    }
    if (stop.signal.aborted) throw new PawlError("unavailable", "the import was interrupted");
  } catch (error) {
    shown.end();
    throw withResumeHint(error, file, flags, tally);
  }
  shown.end();
}

function numberOf(text: string, flag: string, min: number, max: number): number {
  const value = Number(text);
  if (/^\d{1,12}$/.test(text) && value >= min && value <= max) return value;
  throw new PawlError("invalid", `${flag}: expected a number from ${min} to ${max}, got ${JSON.stringify(text)}`);
}

function stepsOf(source: Source, { jobs }: Client, options: ImportOptions): AsyncGenerator<ImportProgress, void> {
  if ("listed" in source) return jobs.importLines(source.listed.text, options);
  return jobs.import(
    source.brought.jobs.map(({ job }) => job),
    options,
  );
}

/** Adds one batch of import results to the tally, after handling the lines whose jobs already exist. */
async function recordStep(step: ImportProgress, tally: ImportTally, flags: ImportFlags, client: Client, { io }: Context): Promise<void> {
  const existing = step.errors.filter(({ code }) => code === "exists");
  const settled = existing.length === 0 ? [] : await settleAll(existing, flags, client, io.system.wallMs());
  tally.add(
    step,
    step.errors.filter(({ code }) => code !== "exists"),
    settled,
  );
}

/** Imports the comparison code lazily, because it needs the API's validators, which are slow to load. */
async function settleAll(
  lines: readonly RefusedLine[],
  { update, keep }: ImportFlags,
  client: Client,
  nowMs: number,
): Promise<(Settled | RefusedLine)[]> {
  const onExisting: OnExisting = update ? "update" : keep ? "keep" : "refuse";
  const { settle } = await import("./existing.ts");
  return settle(lines, onExisting, client, nowMs);
}

function progressText(tally: ImportTally, source: Source): Words {
  const bytes = "listed" in source ? source.listed.bytes : undefined;
  return (lines, perSecond) => {
    const { cursor, refused } = tally;
    const rate = `${cursor} lines, ${Math.round(perSecond)} per second${refused === 0 ? "" : `, ${refused} refused`}`;
    if (bytes === undefined || bytes === 0 || tally.bytes === 0) return rate;
    const linesLeft = (cursor / tally.bytes) * (bytes - tally.bytes);
    const left = lines === 0 ? "" : `, ${Math.ceil(linesLeft / perSecond)} s left`;
    return `${bar(Math.min(1, tally.bytes / bytes))}, ${rate}${left}`;
  };
}

function withResumeHint(error: unknown, file: string, flags: ImportFlags, { cursor, submitted, refused }: ImportTally): unknown {
  if (!(error instanceof PawlError)) return error;
  const own = [...(flags.key ? ["--key", flags.key] : []), ...(flags.update ? ["--update"] : []), ...(flags.keep ? ["--keep"] : [])];
  const again = typeable(["pawl", "job", "import", file, ...own, ...readingWords(flags), "--from", String(cursor)]);
  const done = `everything up to line ${cursor} is done (submitted ${submitted}, refused ${refused})`;
  const details = { outcome: error.outcome, reason: error.reason, cause: error };
  return new PawlError(error.code, `${error.message}; ${done}. To continue: ${again}`, details);
}

// Reports jobs that were removed from an import file, because --update leaves those jobs running. A job doesn't record which file it came
// from, so this module guesses from the job's namespace. For a crontab or timer, the guess also uses the job's id prefix, type and
// placement.

const IDS_SHOWN = 5;
const alive: ReadonlySet<string> = new Set(["scheduled", "waiting", "paused", "queued", "running"]);

export class JobsOfFile {
  /** Callers must read from this wrapper instead of the original source, so that it can record the job ids. */
  readonly source: Source;
  private readonly ids = new Set<string>();
  private readonly namespaces = new Set<string>();
  /** Whether `ids` is complete. False if a job has no id, or there are too many ids to keep. */
  private isKnown = true;

  constructor(source: Source) {
    const record = (line: string): string => {
      if (this.isKnown) this.add(jobInLine(line));
      return line;
    };
    this.source = "listed" in source ? { listed: { ...source.listed, text: withEachLine(source.listed.text, record) } } : source;
    if ("brought" in source) for (const { job } of source.brought.jobs) this.add(job);
  }

  private add(job: Fields | undefined): void {
    if (job === undefined) return;
    const id = textIn(job, "job_id");
    if (id === undefined || this.ids.size >= limits.importIdsKeptMax) this.isKnown = false;
    else this.ids.add(id);
  }

  /** Reports the cluster's jobs that aren't in the file. A failed lookup isn't fatal, since the import has already finished. */
  async notes(file: string, prefix: string, client: Client): Promise<string[]> {
    if (!this.isKnown || this.ids.size === 0) return [];
    try {
      const { others, isComplete } = await this.others(prefix, client);
      if (others.length === 0) return [];
      const count = `${isComplete ? "" : "at least "}${others.length} ${others.length === 1 ? "job that isn't" : "jobs that aren't"}`;
      const shown = `${others.slice(0, IDS_SHOWN).join(", ")}${others.length > IDS_SHOWN ? ", ..." : ""}`;
      const apply = typeable(["pawl", "apply", file === "-" ? "FILE" : file, "--name", "NAME", "--prune"]);
      const hint = `use \`pawl job rm\`. To delete jobs when you remove them from a file, manage the file with \`${apply}\``;
      return [`the cluster has ${count} in this file: ${shown}. An import never deletes jobs; ${hint}`];
    } catch (error) {
      if (!(error instanceof PawlError)) throw error;
      return [`couldn't look for jobs that aren't in this file: ${error.message}`];
    }
  }

  private async others(prefix: string, client: Client): Promise<{ readonly others: string[]; readonly isComplete: boolean }> {
    const isLikeFile = this.likeness();
    const filter = "brought" in this.source && this.source.isCrontab ? { job_type: "shell", ...(prefix === "" ? {} : { prefix }) } : {};
    const listed: Pick<ListedJob, "job_id" | "namespace">[] = [];
    let scanned = 0;
    for await (const job of client.jobs.list({ ...filter, limit: limits.pageMax })) {
      if (++scanned > limits.importJobsListedMax) break;
      if (this.ids.has(job.job_id)) this.namespaces.add(job.namespace);
      // Skip the copies of every-node jobs, like logrotate@web1.
      else if (alive.has(job.status) && !job.job_id.includes("@") && isLikeFile(job)) listed.push(job);
    }
    const others = listed.filter(({ namespace }) => this.namespaces.size === 0 || this.namespaces.has(namespace));
    return { others: others.map((job) => job.job_id).sort(), isComplete: scanned <= limits.importJobsListedMax };
  }

  private likeness(): (job: ListedJob) => boolean {
    const { source } = this;
    if ("listed" in source || !source.isCrontab) return () => true;
    const tags = tagsOf(source.brought.jobs[0]?.job ?? {}).join();
    // Only jobs from a crontab have ids that end in a hash. Jobs from systemd timers or anacron can't be recognized by their ids.
    const isHashed = [...this.ids].every((id) => CRONTAB_ID.test(id));
    return (job) => tagsOf(job).join() === tags && CRONTAB_ID.test(job.job_id) === isHashed && !("alert" in job);
  }
}
