// Commands that act on jobs chosen by name or by filter. Named jobs are handled in order. If an error affects only one job, the command
// continues with the remaining jobs.

import { advice } from "../../base/values.ts";
import type { Command } from "commander";
import { PawlError } from "../../base/errors.ts";
import { JOB_PAUSED } from "../../definition/stop-waits.ts";
import type { Client, Triggered } from "../../client/index.ts";
import type { Context } from "../context.ts";
import { exitCodeOf } from "../exitcodes.ts";
import { refusalText } from "../format/error-messages.ts";
import { plain } from "../output.ts";
import { changeMany, isBulkCommand, pastTense, addBulkFlags, type BulkFlags } from "./operation.ts";
import { bestEffort, blockersOf, showDeleted, showDone, tellBlockers } from "../format/results.ts";
import { collect, setInputs } from "../flags/job-fields.ts";
import { addStepFlags, stepChoice, type StepFlags } from "../flags/redrive.ts";
import { repeatTexts, repeatWarning } from "../../descriptions/consequences.ts";
import { foreseeDeletion, jobsWithActions, tell, tellOfRedrives, tellsConsequences } from "../format/consequences.ts";
import { addSignal } from "./signal.ts";
import { isAboutUnknownId, suggestIds } from "../format/key-hints.ts";
import { dropSignalsFlag, keepSignalsFlag } from "../flags/restart.ts";

type Done = Pick<Triggered, "job_id" | "repeats"> & { readonly status: string; readonly execution_id?: string };
type JobAction = (typeof actions)[number][1];
type Options = BulkFlags & StepFlags & { readonly set?: readonly string[]; readonly restart?: true; readonly keepSignals?: boolean };
type Failure = { readonly id: string; readonly error: PawlError };

const actions = [
  ["trigger", "trigger", "run a job now, even if it is paused"],
  ["wake", "wake", "retry a job now, or end its sleep or delay, without adding a run"],
  ["pause", "pause", "stop scheduling a job until you resume it"],
  ["resume", "resume", "schedule a paused job again"],
  ["redrive", "redrive", "run a job again after its last run failed, even if it is paused"],
  ["rm", "cancel", "delete a job; it never runs again, and is listed as cancelled until its history expires"],
] as const;

const ONLY_LOOKED_UP = "this dry run only looked up the jobs. The real command can still be refused\n";
const REDRIVE_PREVIEW = "`pawl dead-letter redrive --dry-run` also checks whether they can run again\n";
/** Each hint costs a search. */
const HINTS_MAX = 5;
const perJobErrors: readonly string[] = ["not_found", "conflict", "forbidden", "has_dependants", "superseded", "invalid", "unprocessable"];

export function addSwitches(job: Command, context: Context): void {
  for (const [name, action, text] of actions) {
    const command = addBulkFlags(job.command(name).argument("[job...]").description(text)).addHelpText("after", examplesOf(name));
    if (name === "rm") {
      command.alias("delete").option("--running", "also cancel its current runs");
      command.option("--dependants", "also delete the jobs that run after it");
      command.option("--final", "keep the ids taken, and also take failed jobs; a failed workflow then runs its onCancel hook");
    }
    if (name === "redrive") addStepFlags(command);
    if (name === "trigger") command.option("--set <name=value>", "set an input for this run; repeat it for several", collect);
    if (name === "trigger") command.option("--restart", "cancel a one-off job's run first; a workflow that has begun needs this");
    if (name === "trigger") command.addOption(keepSignalsFlag()).addOption(dropSignalsFlag());
    command.action((ids: readonly string[]) => {
      const options = command.optsWithGlobals<Options>();
      if (options.set && ids.length === 0) throw new PawlError("invalid", "--set needs the job's name");
      if (options.keepSignals && !options.restart) throw new PawlError("invalid", "--keep-signals needs --restart");
      if (options.restart && ids.length === 0) throw new PawlError("invalid", "--restart needs the job's name");
      return isBulkCommand(ids, options) ? changeMany(action, options, context) : changeNamed(action, ids, options, context);
    });
  }
  addSignal(job, "job", context);
}

const wakeExamples = `
Examples:
  pawl job wake report                           end its backoff, sleep or delay
  pawl job wake --type mail                      retry these jobs now
  pawl job wake --type mail --status sleeping    end their sleeps instead
  pawl job wake --type mail --status scheduled   start the delayed ones instead`;

function examplesOf(name: string): string {
  if (name === "wake") return wakeExamples;
  return `
Examples:
  pawl job ${name} report backup                 two jobs
  pawl job ${name} --label team=a --dry-run      count the jobs with this label
  pawl job ${name} --all --rate 1000             all jobs, 1,000 per second`;
}

function change(action: JobAction, id: string, options: Options, { jobs, deadLetters }: Client): Promise<Done> {
  const { running, dependants, set, restart, force, final } = options;
  if (action === "trigger") return jobs.trigger(id, { ...(set && { inputs: setInputs(set) }), restart, keep_signals: options.keepSignals });
  if (action === "redrive") return deadLetters.redrive(id, { ...stepChoice(options), force });
  if (action !== "cancel") return jobs[action](id);
  return jobs.cancel(id, { running: running ? "cancel" : "leave", ...(dependants && { dependants: "cancel" }), ...(final && { final }) });
}

async function changeNamed(action: JobAction, named: readonly string[], options: Options, context: Context): Promise<void> {
  const client = context.connect(options);
  const ids = [...new Set(named)];
  const results: object[] = [];
  const failures: Failure[] = [];
  const foresees = action === "cancel" && tellsConsequences(options, context);
  const deletionText = foresees ? await foreseeDeletion(ids, options.final === true, client, context) : undefined;
  for (const id of ids) {
    try {
      if (options.dryRun) {
        const { status } = await client.jobs.get(id);
        const selected = { job_id: id, status: "selected", job_status: status, dry_run: true };
        results.push(selected);
        if (!options.json) context.out.line(plain(`selected ${id} (${status})`));
        else if (named.length === 1) context.out.json(selected);
        continue;
      }
      const done = await change(action, id, options, client);
      results.push(done);
      if (!options.json || named.length === 1) (action === "cancel" ? showDeleted : showDone)(done, options, context);
      if (!options.json && done.repeats !== undefined) tell(`${repeatTexts[done.repeats]} ${undoAdvice(done)}`, context);
      if (!options.json && done.status === "paused") await tellIfRunContinues(id, client, context);
      if (!options.json && action !== "pause" && action !== "cancel") tellBlockers(await blockersOf(id, client), context);
    } catch (error) {
      if (named.length === 1 || !(error instanceof PawlError)) throw error;
      results.push({ job_id: id, error: { code: error.code, message: refusalText(error), outcome: error.outcome, reason: error.reason } });
      failures.push({ id, error });
      context.complain(error);
      if (!options.json && failures.length <= HINTS_MAX && isAboutUnknownId(error, id)) await suggestIds(id, client, context.io);
      if (error.outcome === "unknown" || !perJobErrors.includes(error.code)) break;
    }
  }
  if (options.json && named.length > 1) context.out.json(results);
  const reached = ids.slice(0, results.length).filter((id) => !failures.some((failure) => failure.id === id));
  tell(deletionText?.(reached), context);
  if (options.dryRun && !options.json) await endDryRun(action, reached, options, context);
  const last = failures.at(-1);
  if (last === undefined) return;
  context.exit(exitCodeOf(last.error));
  const verb = options.dryRun ? "found" : pastTense[action];
  if (!options.json) context.io.stderr.write(`${plain(summary(verb, ids, results.length, failures))}\n`);
}

async function endDryRun(action: JobAction, ids: readonly string[], options: Options, context: Context): Promise<void> {
  const client = context.connect(options);
  if (action === "redrive") await tellOfRedrives(ids, options, client, context);
  if (action === "trigger" && !options.restart) {
    const jobs = await jobsWithActions(ids, client);
    const repeats = jobs.flatMap((job) => job.trigger_repeats ?? []);
    tell(ids.length === 1 ? repeats[0] && repeatTexts[repeats[0]] : repeatWarning(repeats.length), context);
  }
  context.io.stderr.write(action === "redrive" ? ONLY_LOOKED_UP + REDRIVE_PREVIEW : ONLY_LOOKED_UP);
}

/** A pause only keeps a job from getting new runs, so it holds nothing of a one-off job that has its run. */
async function tellIfRunContinues(id: string, client: Client, { io }: Context): Promise<void> {
  const job = await bestEffort(client.jobs.get(id));
  if (job?.status !== "queued" && job?.status !== "running") return;
  if (job.waiting_for?.text === JOB_PAUSED.text) return;
  const ways = `${advice`queue pause ${job.queue ?? "QUEUE"}`} holds it, and \`pawl execution cancel ${job.execution_id}\` stops it`;
  io.stderr.write(`${plain(`note: its run continues. ${ways}`)}\n`);
}

function undoAdvice({ execution_id: runId }: Done): string {
  return `\`pawl execution cancel ${runId}\` stops it; \`pawl job wake\` hurries a job without repeating it`;
}

/** Returns a line like "triggered 1 of 4 jobs; failed: b; unknown: c; not attempted: d". */
function summary(verb: string, ids: readonly string[], tried: number, failures: readonly Failure[]): string {
  const idsOf = (outcome: string): string[] => failures.filter(({ error }) => error.outcome === outcome).map(({ id }) => id);
  const lists = Object.entries({ failed: idsOf("rejected"), unknown: idsOf("unknown"), "not attempted": ids.slice(tried) });
  const rest = lists.filter(([, list]) => list.length > 0).map(([what, list]) => `; ${what}: ${list.join(", ")}`);
  return `${verb} ${tried - failures.length} of ${ids.length} jobs${rest.join("")}`;
}
